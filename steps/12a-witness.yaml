id: witness
title: Give a third machine a vote
section: Heartbeat 2
why: |
  Two nodes that have lost contact can't tell a dead peer from a failed link. A witness on a third machine gives its
  vote to one of them, and only that node has quorum. This step installs corosync-qnetd on the witness, and gives the
  nodes a certificate: the connection is encrypted, and both sides authenticate each other. The vote counts from the
  step `messaging` on. If you delete `witness` from the answers, this step removes the witness's configuration from the
  nodes.
trouble:
  - "`Connect failed` in `corosync-qdevice-tool -s`: the node does not reach TCP port 5403 of the witness."
verify: "`corosync-quorumtool -s` says `Total votes: 3`, and `corosync-qnetd-tool -l` on the witness lists both nodes"
needs: [hosts]
when: { witness: [set, removed] }
takes: about a minute
actions:
  - command:
      title: check that the votes can be changed now
      run: &may-change
        - sh
        - -c
        - |
          live() { corosync-cmapctl -g "$1" 2>/dev/null | sed 's/.* = //'; }
          [ "$(live totem.cluster_name)" = "$3" ] && [ "$(live quorum.device.net.host)" != "$1" ] || exit 0
          corosync-quorumtool -s | grep -qE '^Nodes: +2$' ||
              { echo "a node that is alone would lose quorum: start the cluster on the other one first" >&2; exit 1; }
          [ -n "$1" ] || ! pidof sbd >/dev/null || grep -qs '^SBD_DEVICE=' "$2" ||
              { echo "SBD runs without a disk, and without a witness it would reset the survivor: run hapair witness remove" >&2; exit 1; }
        - sh
        - "{{ witness }}"
        - "{{ platform.paths.sbd_default }}"
        - "{{ cluster }}"
      unless: *may-change

  - witness-server: &witness
      cluster: "{{ cluster }}"
      address: "{{ witness }}"
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
    when: &set { witness: set }
  # Must be set before the votes can change. A new cluster gets this property in the step `cib-bootstrap`.
  - command:
      title: keep the VMs running while the quorum is lost for a moment
      run: [crm_attribute, --type, crm_config, --name, no-quorum-policy, --update, freeze]
      unless: [sh, -c, '[ "$(crm_attribute --type crm_config --name no-quorum-policy --query --quiet 2>/dev/null)" != stop ]']
      scope: pair
    when: *set
  - packages:
      names: corosync-qdevice
    when: *set
  - witness-certificate: *witness
    when: *set
  - file:
      path: &heuristics /usr/local/sbin/hapair-runs-vms
      template: corosync/heuristics.tera
      mode: "0755"
    when: *set
  - file:
      path: &unit /etc/systemd/system/pacemaker.service.d/60-hapair-witness.conf
      template: boot/witness.conf.tera
    when: *set
  - file:
      path: &wait /etc/systemd/system/corosync-qdevice.service.d/60-hapair.conf
      template: boot/qdevice.conf.tera
    when: *set
  - file:
      path: &votes /etc/systemd/system/corosync.service.d/60-hapair.conf
      template: boot/votes.conf.tera
    when: *set

  # Without a witness, both nodes keep quorum when they lose contact, and each tries to fence the other.
  - fencing-delay: { device: "{{ fencing.delayed }}", fast: "{{ timing.fast }}", witness: "false" }
    when: &removed { witness: removed }
  - command:
      title: disconnect from the witness
      run:
        - sh
        - -c
        - 'systemctl disable --now corosync-qdevice && rm -rf /etc/corosync/qdevice/net/* /run/hapair/no-vote /run/hapair/without-witness /var/lib/hapair/last-node "$@" && systemctl daemon-reload'
        - sh
        - *heuristics
        - *wait
        - *votes
        - *unit
      unless: [test, "!", -e, *unit]
    when: *removed
