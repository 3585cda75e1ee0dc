id: network
title: Create the bridges for the VMs, one node after the other
section: Xen system
why: |
  A VM reaches the network through a bridge, which must have the same name on both nodes. hapair adds the bridge to the
  node's network configuration (ifupdown, systemd-networkd or netplan), and moves the interface's addresses and its MAC
  address to the bridge. The node applies the change itself, and restores its old files unless a new SSH connection
  confirms the change within two minutes. If the node loses power meanwhile, it restores the old files when it boots.
  Bonds are created before the bridges, in the same way.
tutorial: |
  The page leaves this to xend, which built a bridge on eth0 at each start. Today's Xen and libvirt don't.
warnings:
  - An interface that has addresses is silent for a few seconds. If it carries DRBD for a running cluster, that node's VMs move away first.
trouble:
  - "`the node has restored its old network configuration`: the message says what no longer worked; `journalctl -u hapair-bridge` on the node has the details."
  - "The node works, but its guests get no answer: the switch or the provider allows only one MAC address on this port."
verify: "`ip -br link show master br0` lists the interface, and `ip -br address show br0` its former addresses"
needs: [hosts]
when: { networks: set }
on: in-turn
takes: half a minute for each bridge and node
actions:
  - packages:
      names: "{{ platform.packages.bridge }}"
  - file:
      path: /usr/local/sbin/hapair-bridge
      template: network/bridge.tera
      mode: "0755"
  - file:
      path: /etc/systemd/system/hapair-bridge-restore.service
      template: network/restore.service.tera
  - service:
      name: hapair-bridge-restore
      enabled: "true"
  - bridge:
      name: "{{ bond.name }}"
      interface: "{{ bond.first }}"
      vlan: "0"
      bond_mode: "{{ bond.mode }}"
      bond_others: "{{ bond.others }}"
      cluster_address: &cluster_address "{{ node.address }}"
      can_leave: &can_leave "{{ storage.layout == 'drbd-per-vm' or storage.start == 'cluster' }}"
      vms: &vms "{% for vm in vms %}{{ vm.name }} {% endfor %}"
      neighbours: &neighbours "{{ peer.address }} {{ peer.second_address }} {{ fencing.bmc_addresses }}"
      readdressed: &readdressed "{% for interface in interfaces %}{{ interface.name }} {% endfor %}"
    for: bonds
  - bridge:
      name: "{{ network.bridge }}"
      interface: "{{ network.interface }}"
      vlan: "{{ network.vlan }}"
      cluster_address: *cluster_address
      can_leave: *can_leave
      vms: *vms
      neighbours: *neighbours
      readdressed: *readdressed
      bonds: "{% for bond in bonds %}{{ bond.name }} {% endfor %}"
    for: networks
