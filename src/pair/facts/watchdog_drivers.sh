# shellcheck shell=sh
# The drivers of the watchdogs that this machine has, the most reliable first. Ubuntu's blacklist must not hide them.
watchdog_drivers() {
	[ ! -e /sys/firmware/acpi/tables/WDAT ] || echo wdat_wdt
	cat /sys/bus/platform/devices/*/modalias /sys/bus/pci/devices/*/modalias 2>/dev/null | sort -u | while read -r alias; do
		modprobe -C /dev/null -R "$alias" 2>/dev/null
	done | grep -E 'wdt$|_tco$|^i6300esb$' | sort -u
	[ ! -e /sys/class/ipmi/ipmi0 ] || echo ipmi_watchdog
}
