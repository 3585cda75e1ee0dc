#!/bin/sh
# room.sh SIMULATOR HAPAIR SAVED-PAIR IMAGE: the folders and cables of two nodes and a witness, in the simulator's own namespaces.
set -eu
mkdir -p bin desk/.ssh machines shared
for program in ssh ssh-keyscan ipmitool; do ln -s "$4/usr/lib/fake" bin/$program; done
: >shared/simulator && mount --bind "$1" shared/simulator
: >shared/hapair && mount --bind "$2" shared/hapair
mount -t tmpfs tmpfs machines
mount -t tmpfs tmpfs /run
for number in 1 2 3; do mount --mkdir -t tmpfs -o size=20G tmpfs machines/$number/disk; done
[ ! -e "$3" ] || tar --xattrs -xf "$3"

{
	printf '%s\n' 'link set lo up' 'address add 198.18.80.0/24 dev lo' 'link add lan up type bridge' 'address add 198.18.77.254/24 dev lan'
	for number in 1 2 3; do
		printf '%s\n' "netns add $number" "link add port$number up master lan type veth peer eth0 netns $number"
	done
	for bmc in 11 12; do echo "address add 198.18.77.$bmc/24 dev lan"; done
	for card in eth1 eth2; do echo "link add $card netns 1 type veth peer $card netns 2"; done
} | ip -batch -
for number in 1 2 3; do
	{
		printf '%s\n' 'link set lo up' 'link set eth0 up' "address add 198.18.77.$number/24 dev eth0" 'route add default via 198.18.77.254'
		[ $number = 3 ] || printf '%s\n' 'link set eth1 up' "address add 10.77.0.$number/24 dev eth1" \
			'link set eth2 up' "address add 10.78.0.$number/24 dev eth2" 'link add br0 up type bridge'
	} | nsenter --net=/run/netns/$number ip -batch -
done
