id: firewall
title: Admit the cluster's ports only from the peer
section: Network configuration
why: |
  Linux accepts packets for any of its addresses on any interface, so a guest or a PC in the office can reach DRBD,
  Corosync, OCFS2 and an incoming migration even if these services use a dedicated link. The nftables table `hapair`
  drops packets to their ports from anyone but the peer. The table accepts nothing that your own rules refuse, and
  leaves your rules unchanged. A second table, on the bridges, keeps guests from using the address of a node or a BMC.
tutorial: |
  The page has no packet filter.
trouble:
  - "The table is gone: somebody has run `nft flush ruleset`. `systemctl reload hapair-firewall` or `hapair install` brings it back."
  - "A migration does not start: it has to come from the peer's `address`, through the interface that leads there. The table's counter shows what it drops."
verify: "`nft list table inet hapair` on both nodes"
when: { init: systemd, nftables: "true" }
takes: a few seconds
actions:
  - packages:
      names: nftables
  - file:
      path: /etc/hapair/firewall.nft
      template: network/firewall.nft.tera
    on_rejoin: messaging
  - file:
      path: /etc/systemd/system/hapair-firewall.service
      template: network/firewall.service.tera
    on_rejoin: messaging
  - service:
      name: hapair-firewall
      enabled: "true"
      active: "true"
  - command:
      title: load the table hapair
      run: [systemctl, reload, hapair-firewall]
      # Your own copy of the template may still make a table for IPv4 alone.
      unless: [sh, -c, 'cmp -s /etc/hapair/firewall.nft /run/hapair-firewall.nft && { nft list table inet hapair || nft list table ip hapair; }']
