id: addresses
title: Give the network cards their static addresses, one node after the other
section: Network configuration
why: |
  DRBD and Corosync are bound to their addresses, so a new lease from DHCP would cut the pair in two. And Debian's
  installer leaves a second card without any address. hapair writes the addresses of `interfaces` to the node's own
  /etc/network/interfaces, and keeps the name servers that DHCP had given. The node applies the change by itself, and
  restores its old files unless a new SSH connection confirms it within two minutes. If it loses power meanwhile, it
  restores them when it boots.
tutorial: |
  The page begins with machines that have their addresses.
warnings:
  - A card that had its address from DHCP is down for some seconds, and your own sessions through it end if the address changes.
trouble:
  - "`the address is in use`: another machine answers for it. Choose one outside the range of the DHCP server."
  - "`no new connection confirmed it`: `ssh` of that node must name an address that this machine reaches afterwards."
verify: "`ip address show` lists the address without the word `dynamic`, after a reboot too"
when: { interfaces: set }
on: in-turn
takes: up to a minute for each card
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
