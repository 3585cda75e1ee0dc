# shellcheck shell=sh disable=SC2016,SC2154
# Makes the lab's fresh machines what Debian's installer leaves: standard packages; an ordinary user, who becomes root by su on one and by sudo on the other;
# DHCP with allow-hotplug; a card with a cable and no address; other names for the cards of each; the DVD as a source; a volume group with
# free space. Root keeps the lab's key, for the scenario to look. After lib.sh.

# card NODE office|cable
card() { case $1.$2 in 1.office) echo eno1 ;; 1.cable) echo eno2 ;; 2.office) echo enp1s0 ;; 2.cable) echo enp2s0 ;; esac; }
lease() { echo "198.18.77.6$1"; }

# on_lease 1|2 COMMAND
on_lease() {
	ssh -F /dev/null -o BatchMode=yes -o ConnectTimeout=5 -o "HostKeyAlias=198.18.77.$1" -o "UserKnownHostsFile=$LAB_KNOWN_HOSTS" \
		-i "$LAB_IDENTITY" "root@$(lease "$1")" "$2" </dev/null
}

dhcp_server() {
	cat >"$work/udhcpd.conf" <<END
interface manage
start 198.18.77.70
end 198.18.77.79
lease_file $work/leases
static_lease 02:68:61:70:02:01 $(lease 1)
static_lease 02:68:61:70:02:02 $(lease 2)
option subnet 255.255.255.0
option router $here
option dns 198.18.77.253
END
	: >"$work/leases"
	busybox udhcpd -f "$work/udhcpd.conf" >"$work/udhcpd.log" 2>&1 &
	servers="$servers $!"
}

convert() { # convert NODE
	offer "$1" standard
	on "$1" "node=$1 office=$(card "$1" office) cable=$(card "$1" cable) sh -e" <<'END'
. /etc/os-release
packages=$(sed -n 's/^Package: //p' /srv/standard/Packages)
# One of them is left without an NTP client.
[ $node = 1 ] || packages="$(echo "$packages" | grep -vx systemd-timesyncd) sudo"
DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends --no-upgrade -o DPkg::Options::=--force-unsafe-io install $packages </dev/null
rm -r /srv/standard /etc/apt/sources.list.d/standard.list
if [ $node = 1 ]; then useradd -m anna && echo root:of-root | chpasswd; else useradd -m -G sudo anna; fi
echo anna:of-anna | chpasswd
for link in vec0:$cable vec2:$office; do
	printf '[Match]\nOriginalName=%s\n[Link]\nName=%s\n' "${link%:*}" "${link#*:}" >"/etc/systemd/network/10-${link%:*}.link"
done
printf '%s\n' 'source /etc/network/interfaces.d/*' '' 'auto lo' 'iface lo inet loopback' '' '# The primary network interface' \
	"allow-hotplug $office" "iface $office inet dhcp" >/etc/network/interfaces
sed -i "1i deb cdrom:[Debian GNU/Linux $VERSION_ID]/ $VERSION_CODENAME contrib main non-free-firmware" /etc/apt/sources.list
: >/etc/systemd/system/display-manager.service
echo ipv6 >>/etc/modules
echo , | sfdisk -q --append /dev/ubdb
vgcreate -q -y node$node-vg /dev/ubdb3 >/dev/null
# What a volume that was removed has left in the free space.
lvcreate -q -y -L 8M -n home node$node-vg && lvcreate -q -y -L 8M -n old node$node-vg
mkfs.ext4 -q /dev/node$node-vg/home && mkfs.ext4 -q /dev/node$node-vg/old && lvremove -q -y node$node-vg/old
systemd-run --quiet --on-active=1 systemctl reboot
END
}

as_installed() {
	# A cable has no address of its own.
	for it in cluster cluster1 cluster2 cluster1m cluster2m; do ip -6 address flush dev $it; done
	# The only cable between the unused cards is to be the one.
	switch 'cut second'
	convert 1 >"$work/convert1" 2>&1 &
	convert 2 >"$work/convert2" 2>&1 || fail "node2: $(tail "$work/convert2")"
	wait $! || fail "node1: $(tail "$work/convert1")"
	for node in 1 2; do within 300 "the lease of node$node" on_lease $node true 2>/dev/null; done
	shown "both machines are as Debian's installer leaves them"
}
