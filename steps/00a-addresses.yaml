id: addresses
title: Give the network interfaces static addresses, one node after the other
section: Network configuration
why: |
  DRBD and Corosync are bound to their addresses, so a new address from DHCP would disconnect the nodes from each other.
  Debian's installer also leaves a second network interface without an address. hapair writes the addresses of
  `interfaces` to the node's /etc/network/interfaces, and keeps the name servers that DHCP had supplied. The node
  applies the change itself, and restores its old files unless a new SSH connection confirms the change within two
  minutes. If the node loses power meanwhile, it restores the old files when it boots.
tutorial: |
  The page begins with machines whose addresses are already configured.
warnings:
  - A network interface that had its address from DHCP is down for some seconds, and your own sessions through it end if the address changes.
trouble:
  - "`the address is in use`: another machine already has that address. Choose an address outside the range of the DHCP server."
  - "`no new connection confirmed it`: that node's `ssh` in the answers must name an address that this machine can reach after the change."
verify: "`ip address show` lists the address without the word `dynamic`, after a reboot too"
when: { interfaces: set }
on: in-turn
takes: up to a minute for each network interface
actions:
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
  - address:
      interface: "{{ interface.name }}"
      address: "{{ interface.address }}"
      gateway: "{{ interface.gateway }}"
    for: interfaces
