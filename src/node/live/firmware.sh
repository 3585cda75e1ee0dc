# shellcheck shell=sh
# Prints a sentence for each network card whose driver has asked for missing firmware, and that has no interface that is up.
# The live system brings every interface up when it starts.
cards_without_firmware() {
    dmesg | sed -n 's/.* \([0-9a-f]\{4\}:[0-9a-f:.]\{7\}\): firmware: failed to load \([^ ]*\).*/\1 \2/p' | sort -u -k 1,1 |
        while read -r slot file; do
            card=/sys/bus/pci/devices/$slot
            grep -qs '^0x02' "$card/class" || continue
            grep -qs '[13579bdf]$' "$card"/net/*/flags || echo "the network card in the PCI slot $slot lacks its firmware, $file"
        done
}
