# The catalogue of proofs. `make prove` runs them, and `make docs` makes docs/proofs.md of this file and tests/passes.yaml.
#
#   name      for `make prove NAME=` and `make matrix PART=`; a name in `part_of` runs all proofs that list it
#   claim     what a pass shows
#   pair      the machines that it needs: one of `pairs`
#   command   for `sh -e`, once `make test-programs` has run
#   inputs    what has to be proved again when it changes: groups and paths. src/web is src/web.rs and src/web/; a path may end in *.
#             The pair's inputs are added, and so are the scenarios and the files in tests/ that the command names.
#   minutes   an estimate for two idle cores; at most 60, except under Xen
#
# Of the proofs without a record, the first here runs first.

# These change what a command does. A run with one of them set is not recorded.
variables: [ARGS, AWAY, CASES, CUTS, EVENTS, FRESH, FROM, GENERATED, GUESTS, HARDWARE, KEEP, LAYOUT, MACHINES, MANAGERS, PLATFORM, PROGRAM, RELEASED,
  REPLAY, ROUNDS, SEED, SEEDS, STAGES, UPDATE_DOCS, UPDATE_GOLDEN, WITH, WITNESS]

groups:
  ENGINE: [src/node, src/run, src/change.rs, src/folder.rs, src/random.rs]
  INSTALL: [steps/0*, steps/1*, steps/platform, src/plan, src/command/install, src/pair/device, src/pair/facts, src/pair/lvm]
  FENCING: [src/pair/fencing, src/plan/action/fencing*, src/command/prove, templates/cib/fencing*, templates/corosync, steps/15*, steps/16*]
  PER_VM: [src/copies, src/disk.rs, src/pair/copies, templates/vm, templates/drbd, templates/kvm, templates/boot, templates/cib,
    templates/corosync]
  OCFS2: [src/plan/action/ocfs2*, templates/ocfs2, templates/drbd, templates/kvm, templates/boot, templates/cib, templates/corosync]
  STATUS: [src/judge/status, src/command/status, src/pair/cluster, src/pair/drbd, src/pair/health, src/pair/unfit,
    src/pair/crashes]
  OPERATIONS: [steps/operations, src/plan/operation, src/command/operation, src/command/consent, src/command/node, src/pair/cluster,
    src/pair/refusal]
  VMS: [src/command/vm, src/plan/vm, src/plan/variables, src/plan/action/thin*, src/plan/action/vm*, src/plan/action/disk*, src/pair/guest,
    src/pair/lvm, src/pair/vm_id, steps/17-vms.yaml, templates/kvm]
  BACKUP: [src/backup, src/pair/backup, src/command/backup, src/command/job_results,
    src/plan/action/backup_job, steps/17b*, steps/operations/backup*,
    templates/backup]
  ALERTS: [src/command/alerts, steps/17a*, templates/alerts]
  NETWORK: [src/pair/network, src/plan/action/address, src/plan/action/bridge, src/plan/action/network_change, steps/00a*, steps/01a*,
    templates/network]
  WIZARD: [src/ui, src/terminal, src/command/ask, src/command/answers_file, src/command/first_login, src/command/root_key]
  WITNESS: [src/command/quorum, src/pair/quorum, src/command/witness, src/node/witness, src/plan/action/witness, src/plan/action/watchdog*, steps/04a*, steps/12a*,
    templates/corosync]
  DRILL: [src/drill, src/command/drill, templates/drill]
  SOAK: [src/command/events, src/command/recover, src/command/pool, src/command/power*, src/command/replace, src/command/update,
    src/plan/recover, src/judge/timeline]
  XEN: [templates/xen, steps/03*, steps/04-*, src/plan/action/boot_entry, src/plan/action/reboot, src/pair/guest/xl.rs]

pairs:
  - name: none
    title: Without a pair of machines
    about: "[Contributing](../CONTRIBUTING.md#the-test-programs) says what is real in each test program."
    inputs: []
  - name: fresh
    title: On two User-Mode Linux machines
    about: They have the real kernel, DRBD, OCFS2, Corosync, Pacemaker, systemd, SSH and libvirt, small emulated guests, and a BMC each
      (ipmi_sim). Unless a claim says otherwise, they run Debian 12 with one mirror per VM. In `in-use`, `per-vm-*`, `wizard` and
      `upgrade-killed` a small service stands in for each VM.
    inputs: [src/lab, tests/lab, tests/rehearsal]
  - name: saved
    title: On a saved pair of such machines
    about: Its guests write synced records, and [the soak's rules](soak.md#the-rules) are checked after each [scenario](scenarios.md) and
      event.
    inputs: [tests/lab, tests/soak]
  - name: qemu
    title: On two QEMU machines
    about: They also have GRUB, nftables, and Xen or KVM. Where QEMU 10.0.2 emulates them, Xen's guests are PV, and move by a stop and a
      start.
    inputs: [src/lab, tests/lab, tests/rehearsal]

proofs:
  - name: test
    claim: all unit and integration tests, the real parsers on every rendered file, the cases of the simulated pair, and the lints
    pair: none
    command: make test
    inputs: [src, steps, templates, tests, Cargo.toml, Cargo.lock, build.rs, Makefile]
    minutes: 15
  - name: install-everyday
    claim: an install that is killed twice; each node fences the other; a guest moves live, and keeps what it synced through the loss of one
      node and of both; then the scenario `everyday`
    pair: fresh
    command: cargo test --offline --test rehearsal -- --ignored --nocapture two_fresh_machines
    inputs: [ENGINE, INSTALL, FENCING, PER_VM, STATUS, OPERATIONS, VMS, BACKUP, NETWORK, src/judge/preflight, src/command/check,
      src/command/config, src/command/plan, tests/scenarios/everyday]
    minutes: 30
  - name: install-ocfs2
    claim: "with OCFS2 on Debian 13: the install, fencing and a live move; a second install changes nothing"
    pair: fresh
    command: cargo test --offline --test rehearsal -- --ignored --nocapture the_tutorials_own_design
    inputs: [ENGINE, INSTALL, FENCING, OCFS2, src/judge/preflight]
    minutes: 15
  - name: rehearse
    claim: "`hapair rehearse` as a user runs it; it takes QEMU where KVM works"
    pair: fresh
    command: make rehearse
    inputs: [ENGINE, INSTALL, FENCING, PER_VM, src/answers, src/cli, src/command.rs, src/exit.rs, src/judge.rs, src/lib.rs, src/main.rs, src/command/ignore, src/command/load,
      src/pair.rs, src/ui/report, templates/guest, templates/ssh]
    minutes: 15
  - name: kills
    claim: on the simulated pair, each operation is killed before each of its orders, and ends as it does without that
    pair: none
    command: make kills
    inputs: [ENGINE, INSTALL, OPERATIONS, VMS, BACKUP, WITNESS, SOAK, tests/cases, tests/simulator, tests/soak]
    minutes: 30
  - name: histories-1
    part_of: [histories]
    claim: "on the simulated pair, 25 drawn events break none of the soak's rules: seeds 1 to 25"
    pair: none
    command: make histories SEEDS=1-25 EVENTS=25
    inputs: [PER_VM, OPERATIONS, STATUS, ALERTS, VMS, WITNESS, SOAK, tests/simulator, tests/soak]
    minutes: 25
  - name: histories-2
    part_of: [histories]
    claim: "on the simulated pair, 25 drawn events break none of the soak's rules: seeds 26 to 50"
    pair: none
    command: make histories SEEDS=26-50 EVENTS=25
    inputs: [PER_VM, OPERATIONS, STATUS, ALERTS, VMS, WITNESS, SOAK, tests/simulator, tests/soak]
    minutes: 25
  - name: histories-3
    part_of: [histories]
    claim: "on the simulated pair, 25 drawn events break none of the soak's rules: seeds 51 to 75"
    pair: none
    command: make histories SEEDS=51-75 EVENTS=25
    inputs: [PER_VM, OPERATIONS, STATUS, ALERTS, VMS, WITNESS, SOAK, tests/simulator, tests/soak]
    minutes: 25
  - name: histories-4
    part_of: [histories]
    claim: "on the simulated pair, 25 drawn events break none of the soak's rules: seeds 76 to 100"
    pair: none
    command: make histories SEEDS=76-100 EVENTS=25
    inputs: [PER_VM, OPERATIONS, STATUS, ALERTS, VMS, WITNESS, SOAK, tests/simulator, tests/soak]
    minutes: 25
  - name: replay
    claim: five cases of the simulated pair have the same log on machines
    pair: saved
    command: make replay NAME='mirror-link split-brain old-copy poweroff takeover'
    inputs: [PER_VM, STATUS, tests/cases, tests/simulator]
    minutes: 20
  - name: update
    part_of: [maintenance]
    claim: "`update`, also killed half way and with a package that fails, restarts no guest"
    pair: saved
    command: tests/lab/run update update-killed update-faults
    inputs: [OPERATIONS, PER_VM, src/command/update, templates/upgrades]
    minutes: 35
  - name: replace
    part_of: [maintenance]
    claim: a failed disk is replaced, and a node, with hapair killed half way and with a new BMC
    pair: saved
    command: tests/lab/run disk-fail:1 replace-disk:1 power-cut:2 replace-node-killed:2 new-bmc
    inputs: [OPERATIONS, INSTALL, FENCING, src/command/replace]
    minutes: 40
  - name: shutdown
    part_of: [maintenance, own-configuration]
    claim: "`shutdown` and `startup`: also killed, during a backup, in maintenance mode and with an unfenced peer"
    pair: saved
    command: tests/lab/run shutdown shutdown-killed shutdown-during-backup shutdown-direct
    inputs: [OPERATIONS, PER_VM, BACKUP, src/command/power*]
    minutes: 40
  - name: own-configuration
    claim: stale files are refused; commands work on a node; a kill or a power cut between the nodes' writes is repaired
    pair: saved
    command: tests/lab/run own-configuration
    inputs: [ENGINE, OPERATIONS, src/command/config, src/command/update]
    minutes: 40
  - name: survivor
    claim: one node adds, grows, clones, rolls back, removes and restores VMs; its peer returns, catches up by itself, and takes them over
    pair: saved
    command: tests/lab/run survivor
    inputs: [VMS, OPERATIONS, PER_VM, BACKUP, INSTALL, src/command/alone, src/pair/unfinished, templates/health]
    minutes: 45
  - name: dead-server
    claim: without a witness, a node loses its power with its BMC; the survivor's guest writes again within five minutes, `recover alone`
      starts the other within 30 s, and the node's return needs no command
    pair: saved
    command: tests/lab/run dead-server
    inputs: [WITNESS, FENCING, PER_VM, src/command/recover, src/plan/recover]
    minutes: 25
  - name: hot-swap
    claim: a failed disk is replaced while its node and the guest keep running; then the other node is lost
    pair: saved
    command: tests/lab/run hot-swap power-cut:2 power-on:2
    inputs: [PER_VM, OPERATIONS, src/command/replace, src/plan/action/thin*]
    minutes: 15
  - name: real-servers
    claim: a pool comes up after its check was killed; `install` repairs equal UUIDs under a running guest; no ordinary user can forge an event
    pair: saved
    command: tests/lab/run real-servers
    inputs: [PER_VM, steps/03-xen.yaml, templates/boot, src/pair/facts, src/judge/timeline]
    minutes: 10
  - name: bad-block
    claim: a bad block on either side is repaired under the guest, also after DRBD has spread it; a busy guest moves with a pause of seconds
    pair: saved
    command: tests/lab/run bad-block busy-move
    inputs: [PER_VM, STATUS, steps/17f*, steps/operations, src/command/recover]
    minutes: 15
  - name: bad-shared-block
    claim: with OCFS2, a bad block is found under the guest, and repaired
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run bad-shared-block
    inputs: [OCFS2, src/copies, src/command/recover]
    minutes: 10
  - name: soak-servers
    claim: with 4096-byte sectors, md RAID 1, equal UUIDs and a slow stand-in for a Redfish BMC, 25 events break no rule, failed disks and
      bad blocks on either side among them
    pair: saved
    command: HARDWARE=server SEED=1 EVENTS=25 WITH='bad-block disk-fail:1 large-sectors disk-fail:2' tests/lab/run
    inputs: [PER_VM, FENCING, STATUS, SOAK]
    minutes: 60
  - name: soak-power
    claim: 25 events break no rule, among them five kinds of power cut under NUT's `dummy-ups`, a bond, new keys, a new BMC password, new
      addresses, disk limits and scheduled snapshots
    pair: saved
    command: SEED=1 EVENTS=25 WITH='bond ups-empty ups-during new-addresses rotate-keys ups-one bmc-password ups-after ups-flicker
      disk-policy power-cut:1' tests/lab/run
    inputs: [PER_VM, FENCING, STATUS, SOAK, NETWORK, OPERATIONS, src/command/ups, src/pair/ups, steps/17h*, templates/ups,
      src/command/readdress, src/command/rotate_keys, src/command/former_keys, src/command/vm]
    minutes: 60
  - name: new-login
    claim: the address of a node's login changes under a guest; one that would cut hapair off is taken back
    pair: saved
    command: tests/lab/run new-login
    inputs: [NETWORK, src/command/readdress, steps/operations]
    minutes: 10
  - name: import
    claim: hapair begins on one machine; guests move in from the other's libvirt, and from stand-ins for Proxmox and ESXi; that one is
      reinstalled, joins and takes over. No record is lost, although the link breaks and hapair is killed
    pair: fresh
    command: tests/lab/run import
    inputs: [src/backup, src/disk.rs, src/pair/import, src/pair/guest, src/command/vm, src/command/join, src/plan/single, steps/operations]
    minutes: 45
  - name: import-identity
    claim: from libvirt and both stand-ins, a guest keeps its UUID, and its card the address and the name that udev gives it; from the first
      two also its UEFI variables, and from Proxmox the state of its TPM
    pair: saved
    command: tests/lab/run import-identity
    inputs: [src/backup, src/pair/import, src/pair/guest, src/command/vm]
    minutes: 25
  - name: vmx
    claim: virt-v2v finds the same disks, memory, CPUs, firmware and MAC addresses in three `.vmx` files that were written for the test
    pair: none
    command: |
      tests/tools vmx
      cargo test --offline --test files -- --ignored virt_v2v
    inputs: [src/pair/guest/taken/vmx.rs, tests/files/vmx.rs]
    minutes: 5
  - name: bond-managers
    claim: "under ifupdown, systemd-networkd and netplan: LACP and active-backup bonds, below a new and an existing bridge, outlast a cable"
    pair: saved
    command: tests/lab/run bond-managers
    inputs: [NETWORK]
    minutes: 15
  - name: office
    claim: a failed move restarts no guest; the node with the VMs wins a split; order, checks, crashes, restarts and quiet alerts
    pair: saved
    command: tests/lab/run failed-move drained-split several-vms daily-work
    inputs: [PER_VM, OPERATIONS, VMS, ALERTS, FENCING, src/command/crash_check, src/command/guest_check, src/command/events,
      src/pair/guest_check, src/judge/timeline, templates/health]
    minutes: 60
  - name: devices
    claim: disks, cards and CDs of a running guest last through a move, a takeover and a restore; clones; samples reach Prometheus; `report`
      has no secret
    pair: saved
    command: tests/lab/run devices usage
    inputs: [VMS, OPERATIONS, PER_VM, src/command/sample, src/command/report, src/pair/metrics, templates/health]
    minutes: 55
  - name: backups
    claim: backups are verified and restored, also with UEFI and a TPM, when killed, and with faulty repositories; schedule and alerts
    pair: saved
    command: tests/lab/run backup backup-killed backup-faults backup-guest backup-schedule alerts alerts-killed
    inputs: [BACKUP, ALERTS]
    minutes: 60
  - name: backup-rounds
    claim: 30 backups between writes, discards, growth, rollbacks, moves, power cuts and prunes each have their disk's checksum
    pair: saved
    command: tests/lab/run backup-rounds
    inputs: [BACKUP]
    minutes: 55
  - name: backup-fire
    claim: a node can't remove a backup from a server that only appends; a new pair restores all guests, and single files, from the copy
      alone
    pair: saved
    command: |
      tests/lab/run before-the-fire
      tests/lab/run after-the-fire
    inputs: [BACKUP]
    minutes: 45
  - name: witness-added
    part_of: [witness]
    claim: a witness and the level `watchdog` are added and removed under a guest, also with hapair killed
    pair: saved
    command: tests/lab/run witness power-cut:1 power-on:1
    inputs: [WITNESS, FENCING]
    minutes: 30
  - name: witness-nas
    part_of: [witness]
    claim: one command adds a container as witness, and the watchdogs; a node without power is taken over within 60 s; the witness fails
      ten minutes after a node, and ten minutes before one; the last node reboots alone
    pair: saved
    command: tests/lab/run nas
    inputs: [WITNESS, FENCING, PER_VM]
    minutes: 60
  - name: witness-unplugged
    part_of: [witness]
    claim: "with a witness: a split; a node is unplugged with its BMC; a stale copy stays unused"
    pair: saved
    command: WITNESS=levels tests/lab/run drained-split unplug:1 power-on:1 unplug:2 power-on:2 stale-copy:1
    inputs: [WITNESS, FENCING, PER_VM]
    minutes: 45
  - name: release
    claim: the upgrade to Debian 13 under a running guest, killed while dpkg works; then the loss of each node
    pair: saved
    command: tests/lab/run release power-cut:1 power-on:1 power-cut:2 power-on:2
    inputs: [OPERATIONS, src/command/update, steps/platform, templates/upgrades]
    minutes: 60
  - name: upgrade-8546e3b
    part_of: [upgrade]
    claim: a pair of that release is brought up to date while its guest runs
    pair: saved
    command: FROM=8546e3b tests/lab/run install poweroff:1 power-on:1
    inputs: [ENGINE, INSTALL, PER_VM]
    minutes: 35
  - name: upgrade-9818e2a
    part_of: [upgrade]
    claim: the same with backups and alerts, from an empty state folder; its old backup is restored
    pair: saved
    command: FROM=9818e2a tests/lab/run take-over
    inputs: [ENGINE, INSTALL, PER_VM, BACKUP, ALERTS]
    minutes: 40
  - name: upgrade-75a30890
    part_of: [upgrade]
    claim: the same with a pair of 75a30890
    pair: saved
    command: FROM=75a30890 tests/lab/run take-over
    inputs: [ENGINE, INSTALL, PER_VM, BACKUP, ALERTS]
    minutes: 40
  - name: upgrade-cf20755c
    part_of: [upgrade]
    claim: "the same with a pair of cf20755c of each layout, where the answers for OCFS2 name no layout; afterwards a split brain with OCFS2
      discards nothing by itself"
    pair: saved
    command: |
      FROM=cf20755c tests/lab/run take-over
      FROM=cf20755c LAYOUT=ocfs2 tests/lab/run take-over shared-split-brain
    inputs: [ENGINE, INSTALL, PER_VM, OCFS2, BACKUP, ALERTS, src/plan/recover]
    minutes: 60
  - name: everyday-ocfs2
    part_of: [everyday, new-blocks]
    claim: "with OCFS2: the scenario `everyday`; synced writes to new blocks survive a power cut; a guest that keeps crashing changes nodes"
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run everyday new-blocks crashes
    inputs: [OCFS2, VMS, OPERATIONS, BACKUP, src/command/crash_check, src/pair/crashes, templates/health]
    minutes: 55
  - name: slow-stop-ocfs2
    claim: "with OCFS2: a guest that ignores its power button, and is slow to end, gets no node fenced"
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run slow-stop
    inputs: [OCFS2, templates/kvm, steps/17-vms.yaml]
    minutes: 10
  - name: own-configuration-ocfs2
    claim: "`own-configuration` with OCFS2"
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run own-configuration
    inputs: [OCFS2, ENGINE, OPERATIONS, src/command/config, src/command/update]
    minutes: 60
  - name: shutdown-ocfs2
    claim: "with OCFS2: `shutdown` during a backup, in maintenance mode, and with an unfenced peer, also one lost half way"
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run shutdown-during-backup shutdown-direct
    inputs: [OCFS2, OPERATIONS, BACKUP, src/command/power*]
    minutes: 40
  - name: login
    claim: the wizard installs root's key through an ordinary user, by su and by sudo
    pair: saved
    command: tests/lab/run login
    inputs: [WIZARD, src/node]
    minutes: 10
  - name: web
    claim: "in Chromium: a move that both consoles follow, a snapshot, a larger disk, a power cut, a drain and a new VM"
    pair: saved
    command: tests/lab/run --command cargo test --offline --test program -- --ignored --nocapture web::machines
    inputs: [src/web, STATUS, VMS, tests/program/web]
    minutes: 30
  - name: web-team
    claim: "in Chromium, over the nodes' own HTTPS: each role logs in; both consoles work, also at the other node after a power cut"
    pair: saved
    command: |
      tests/lab/packages web nginx,node-xterm,novnc
      tests/lab/run --command cargo test --offline --test program -- --ignored --nocapture web::team_machines
    inputs: [src/web, src/command/user*, src/command/grants, src/pair/users, src/time.rs, steps/17i*, templates/web, tests/program/web]
    minutes: 20
  - name: web-api
    claim: schemathesis finds nothing against the OpenAPI description, on the simulated pair; only an operator starts runs
    pair: none
    command: |
      python3 -m venv target/tools/schemathesis
      target/tools/schemathesis/bin/pip -q install 'schemathesis==4.*'
      cargo test --offline --test program -- --ignored --nocapture the_api_keeps
    inputs: [src/web, src/cli, tests/program/web]
    minutes: 20
  - name: web-daily
    claim: "in Chromium: devices, restarts, clones, CDs, the History and the report"
    pair: saved
    command: |
      tests/lab/full-kernel
      tests/lab/run --command cargo test --offline --test program -- --ignored --nocapture web::daily
    inputs: [src/web, VMS, tests/program/web]
    minutes: 40
  - name: cuts-12
    part_of: [cuts]
    claim: "with `timing: fast`, all links are cut ten times, and exactly one node survives each time"
    pair: saved
    command: CUTS=10 tests/lab/run cuts power-cut:1 power-on:1
    inputs: [FENCING, PER_VM, src/answers/timing.rs]
    minutes: 45
  - name: cuts-13
    part_of: [cuts]
    claim: the same on Debian 13
    pair: saved
    command: PLATFORM=debian-13 CUTS=10 tests/lab/run cuts power-cut:1 power-on:1
    inputs: [FENCING, PER_VM, src/answers/timing.rs]
    minutes: 45
  - name: saturation
    claim: "with `timing: fast`, 45 minutes of saturated processors, disks and links fence nobody"
    pair: saved
    command: MINUTES=45 tests/lab/run saturation power-cut:1 power-on:1
    inputs: [src/answers/timing.rs, templates/corosync, templates/drbd, templates/boot]
    minutes: 60
  # Seeds 1 to 4 of `make soak EVENTS=25`, each cut in two where the pair is healthy.
  - name: soak-1a
    part_of: [soak]
    claim: "four guests on Debian 13: both nodes in standby with copies that differ; power cuts with a cable broken"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 tests/lab/run cut:cluster standby:2 snapshot power-cut:2 restore:cluster standby:1 power-on:2
      online:1 cut:second power-cut:2 restore:second power-on:2 online:2
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 60
  - name: soak-1b
    part_of: [soak]
    claim: "the same pair: a second administrator; a cable breaks during a backup; a move during a resync"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 tests/lab/run second-admin fill-root:2 free-root:2 cut:second poweroff:1 power-on:1 power-cut:2
      restore:second power-on:2 backup+cut:cluster restore:cluster resync move
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS, BACKUP]
    minutes: 60
  - name: soak-2a
    part_of: [soak]
    claim: "the same pair: a node with a full root file system takes over; a power cut during a move"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 tests/lab/run second-admin fill-root:2 power-cut:1 power-on:1 power-cut:1 power-on:1 free-root:2
      move+power-cut:1 power-on:1
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 60
  - name: soak-2b
    part_of: [soak]
    claim: "the same pair: a cable breaks during a move; a failed disk and its replacement"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 tests/lab/run fill-root:1 guest-reboot guest-reboot standby:1 free-root:1 online:1 disk-add
      move+cut:cluster restore:cluster cluster-stop:1 disk-fail:1 cut:second cluster-start:1 standby:2 restore:second online:2
      replace-disk:1
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 60
  - name: soak-3a
    part_of: [soak]
    claim: "that pair with a witness: power cuts while a VM grows, is added or moves"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 WITNESS=levels tests/lab/run nic-add grow+power-cut:1 power-on:1 add+power-cut:1 power-on:1
      add+power-cut:1 power-on:1 fill-root:2 free-root:2 move+power-cut:1 power-on:1
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS, WITNESS]
    minutes: 60
  - name: soak-3b
    part_of: [soak]
    claim: "the same pair: a backup makes no alert; moves without the witness"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 WITNESS=levels tests/lab/run move move+power-cut:2 power-on:2 cut:cluster restore:cluster disk-add
      backup witness-off move guest-reboot move witness-on move+cut:cluster restore:cluster
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS, WITNESS, BACKUP]
    minutes: 60
  - name: soak-4a
    part_of: [soak]
    claim: "four guests with OCFS2 on Debian 13: a node returns with an old copy while its peer is in standby"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 LAYOUT=ocfs2 tests/lab/run move fill-root:1 free-root:1 second-admin power-cut:1 standby:2
      power-on:1 power-cut:1 power-on:1 cluster-stop:2 cluster-start:2 cut:cluster reboot:2 restore:cluster online:2
    inputs: [SOAK, OCFS2, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 60
  - name: soak-4b
    part_of: [soak]
    claim: "the same pair: a power cut during `update`, which the same command then finishes"
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 LAYOUT=ocfs2 tests/lab/run power-cut:1 power-on:1 update+power-cut:1 power-on:1 fill-root:1
      standby:2 free-root:1 cut:cluster restore:cluster online:2
    inputs: [SOAK, OCFS2, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 60
  - name: soak-5
    part_of: [soak]
    claim: among drawn events, a guest keeps an added disk and card; a clone has its records
    pair: saved
    command: SEED=5 EVENTS=16 WITH='disk-add nic-add vm-restart vm-kill clone disk-remove nic-remove' tests/lab/run
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, VMS]
    minutes: 45
  - name: soak-7
    part_of: [soak]
    claim: eight drawn events break no rule
    pair: saved
    command: SEED=7 EVENTS=8 tests/lab/run
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS]
    minutes: 30
  - name: soak-12
    part_of: [soak]
    claim: 30 drawn events with a witness and watchdogs, in which the witness fails too
    pair: saved
    command: SEED=12 EVENTS=30 WITNESS=watchdog tests/lab/run
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, WITNESS]
    minutes: 60
  - name: soak-49
    part_of: [soak]
    claim: the same with another seed
    pair: saved
    command: SEED=49 EVENTS=30 WITNESS=watchdog tests/lab/run
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, WITNESS]
    minutes: 60
  - name: soak-57
    part_of: [soak]
    claim: the same with two fencing levels, on Debian 13
    pair: saved
    command: SEED=57 EVENTS=30 WITNESS=levels PLATFORM=debian-13 tests/lab/run
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, WITNESS]
    minutes: 60
  - name: kill-actions
    claim: the installer is killed in each action; the same command finishes the pair
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault kill-actions
    inputs: [ENGINE, INSTALL]
    minutes: 60
  - name: undo
    claim: the installer and `undo` are killed in each step; an install then creates the pair again, with its data
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault kill-steps --no-outage --undo
    inputs: [ENGINE, INSTALL, src/command/undo]
    minutes: 45
  - name: power-disks
    claim: each machine's power is cut in each step before `cib-bootstrap`; the same command finishes the pair
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault power --fault-in ..cib-bootstrap
    inputs: [ENGINE, INSTALL]
    minutes: 50
  - name: power-mount
    claim: the same with OCFS2, from `o2cb` to `mount`
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --fault power --fault-in o2cb..ssh-keys
    inputs: [ENGINE, INSTALL, OCFS2]
    minutes: 50
  - name: power-cluster
    claim: the same with one mirror per VM, from `cib-bootstrap` to the fencing proof
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault power --fault-in
      cib-bootstrap..shutdown-limits
    inputs: [ENGINE, INSTALL, FENCING]
    minutes: 50
  - name: power-vms
    claim: the same from there to the end
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault power --fault-in shutdown-limits..
    inputs: [ENGINE, INSTALL, VMS]
    minutes: 50
  - name: power-packages
    claim: the power is cut while dpkg unpacks and while it configures; the same command finishes the pair
    pair: fresh
    command: tests/rehearsal/run --engine uml --with-apt --layout "${LAYOUT:-drbd-per-vm}" --cut-dpkg-in xen,drbd-module
    inputs: [src/plan/action/packages, steps/03*, steps/05*, steps/platform]
    minutes: 40
  - name: kill-packages
    claim: the installer is killed while apt works
    pair: fresh
    command: tests/rehearsal/run --engine uml --with-apt --layout "${LAYOUT:-drbd-per-vm}" --fault kill-actions --fault-in drbd-module
    inputs: [src/plan/action/packages, steps/05*, steps/platform]
    minutes: 35
  - name: silence
    claim: "with OCFS2: an install waits out five seconds of silence; after five minutes it has ended with exit code 5, and is resumed"
    pair: fresh
    command: |
      tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --no-outage --fault silence
      tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --no-outage --fault long-silence --fault-in drbd-resource,messaging
    inputs: [ENGINE]
    minutes: 45
  - name: mixed-up-bmcs
    claim: "with OCFS2: swapped BMCs are reported before any VM is defined"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --swap-bmcs
    inputs: [FENCING]
    minutes: 30
  - name: by-hand
    claim: "with OCFS2: the printed script builds a pair, whose keys are then replaced under its VM"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --by-hand
    inputs: [INSTALL, src/command/manual, src/command/script]
    minutes: 40
  - name: on-node
    claim: "with OCFS2: hapair runs on a node, and continues by itself after that node's boots"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --on-node
    inputs: [ENGINE]
    minutes: 30
  - name: in-use
    claim: "with OCFS2: VMs are added, changed, imported and removed"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --in-use --no-outage
    inputs: [OCFS2, VMS, OPERATIONS, src/pair/image, src/plan/action/image_import, templates/stand-in]
    minutes: 30
  - name: per-vm-12
    part_of: [per-vm]
    claim: the same with one mirror per VM; both copies are equal after a snapshot, a rollback and a larger disk
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/per-vm.yaml --in-use --platform debian-12
    inputs: [PER_VM, VMS, OPERATIONS, src/pair/image, src/plan/action/image_import, templates/stand-in]
    minutes: 35
  - name: per-vm-13
    part_of: [per-vm]
    claim: the same on Debian 13
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/per-vm.yaml --in-use --platform debian-13
    inputs: [PER_VM, VMS, OPERATIONS, src/pair/image, src/plan/action/image_import, templates/stand-in]
    minutes: 35
  - name: agent
    claim: the rehearsal with OCFS2 and a fence agent (fence_ipmilan), on Debian 12 and 13
    pair: fresh
    command: |
      tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/agent.yaml --platform debian-12
      tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/agent.yaml --platform debian-13
    inputs: [FENCING, steps/platform]
    minutes: 55
  - name: sbd
    claim: the same with SBD and softdog
    pair: fresh
    command: |
      tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/sbd.yaml --platform debian-12
      tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/sbd.yaml --platform debian-13
    inputs: [FENCING, steps/platform]
    minutes: 55
  - name: ssh
    claim: the same with fencing by SSH
    pair: fresh
    command: |
      tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/ssh.yaml --platform debian-12
      tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/ssh.yaml --platform debian-13
    inputs: [FENCING, steps/platform]
    minutes: 55
  - name: levels-12
    part_of: [levels, away-with-bmc]
    claim: "with OCFS2 and two fencing levels: a node and its BMC lose power for ten minutes, and the other stays in service"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/levels.yaml --away mains --away-for 600 --platform
      debian-12
    inputs: [FENCING, OCFS2, steps/platform]
    minutes: 35
  - name: levels-13
    part_of: [levels, away-with-bmc]
    claim: the same on Debian 13
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/levels.yaml --away mains --away-for 600 --platform
      debian-13
    inputs: [FENCING, OCFS2, steps/platform]
    minutes: 35
  - name: away-12
    claim: "with OCFS2: a node is away for ten minutes, after a power cut, a cut of the mirror's cable and a shutdown"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --away power,cable,halt --away-for 600 --platform debian-12
    inputs: [OCFS2]
    minutes: 60
  - name: away-13
    claim: the same on Debian 13
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --away power,cable,halt --away-for 600 --platform debian-13
    inputs: [OCFS2]
    minutes: 60
  - name: drill-nodes
    part_of: [drill, per-vm]
    claim: the parts of [the drill](drill.md) that move a VM or stop a node
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --no-outage --drill
      migrate,standby,halt,power,panic,kill,move-power
    inputs: [DRILL, PER_VM]
    minutes: 50
  - name: drill-links
    part_of: [drill, per-vm]
    claim: its parts for links, fencing and disks
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --no-outage --drill
      cluster-link,replication-link,both-links,fencing-dead,disk-error,pool-full
    inputs: [DRILL, PER_VM]
    minutes: 40
  - name: upgrade-killed
    part_of: [upgrade]
    claim: "with OCFS2: an install that fd1e3de or 8546e3b began is finished, and the data stays"
    pair: fresh
    command: |
      FROM=fd1e3de tests/lab/run upgrade
      FROM=8546e3b tests/lab/run upgrade
    inputs: [ENGINE, INSTALL, FENCING, OCFS2]
    minutes: 50
  - name: wizard
    claim: Ctrl-C, wrong input and back at every question; then on to the finished pair
    pair: fresh
    command: FRESH='--engine uml --lab stand-in --preinstalled' tests/lab/run --command cargo test --offline --test program -- --ignored
      --nocapture two_machines
    inputs: [WIZARD, tests/program/wizard]
    minutes: 30
  - name: bridges
    claim: "under ifupdown, systemd-networkd and netplan: bridges are made, rolled back and undone"
    pair: fresh
    command: |
      tests/tools guests
      tests/lab/run bridges
    inputs: [NETWORK, src/command/step, tests/guests]
    minutes: 40
  - name: first-vm
    claim: from the wizard to a login in a cloud guest; an installer's ISO, consoles and a TPM; a bridge on DRBD's link
    pair: fresh
    command: |
      tests/tools guests
      tests/lab/run first-vm
    inputs: [WIZARD, VMS, PER_VM, NETWORK, src/pair/image, tests/guests]
    minutes: 55
  - name: vm-sources
    part_of: [new-vms]
    claim: "a guest boots from each source: an image, a backup, the demo, a definition, an ISO and a cloud image"
    pair: fresh
    command: |
      tests/tools guests
      tests/lab/run vm-sources
    inputs: [VMS, PER_VM, BACKUP, src/plan/action/image_import, src/pair/image, tests/guests]
    minutes: 50
  - name: vm-sources-ocfs2
    part_of: [new-vms]
    claim: "the same with OCFS2; a failed start names libvirt's reason, and `install` opens folders that were closed to QEMU"
    pair: fresh
    command: |
      tests/tools guests
      LAYOUT=ocfs2 tests/lab/run vm-sources
    inputs: [VMS, OCFS2, BACKUP, src/plan/action/image_import, src/pair/image, tests/guests]
    minutes: 50
  - name: installed-12
    part_of: [installed]
    claim: from machines as Debian's installer leaves them to a guest that survives a failover, and back by `undo`
    pair: fresh
    command: |
      tests/tools guests
      PLATFORM=debian-12 tests/lab/run installed
    inputs: [WIZARD, NETWORK, steps/00*, templates/prepare, src/judge/preflight, src/command/undo, tests/guests]
    minutes: 60
  - name: installed-13
    part_of: [installed]
    claim: the same on Debian 13
    pair: fresh
    command: |
      tests/tools guests
      PLATFORM=debian-13 tests/lab/run installed
    inputs: [WIZARD, NETWORK, steps/00*, templates/prepare, src/judge/preflight, src/command/undo, tests/guests]
    minutes: 60
  - name: heartbeat
    claim: Heartbeat itself accepts the files of `ubuntu-7.10`
    pair: fresh
    command: cargo test --offline --test machines -- --ignored --nocapture heartbeat_takes
    inputs: [templates/heartbeat, steps/platform/ubuntu-7.10.yaml, tests/machines/heartbeat.rs]
    minutes: 10
  - name: guards
    claim: "on real devices, nothing is overwritten without consent that names it: every content, action and consent"
    pair: none
    command: cargo test --offline --test machines -- --ignored --nocapture nothing_is_overwritten
    inputs: [src/pair/device, src/plan/action/partition, src/plan/action/drbd_metadata, src/plan/action/filesystem, tests/machines/guards]
    minutes: 10
  - name: figures
    claim: 10,000 damaged journals and 34,000 generated answers are read or refused
    pair: none
    command: |
      GENERATED=10000 cargo test --lib journal:: -- --nocapture
      GENERATED=34000 cargo test --test files answers:: -- --nocapture
    inputs: [src/run/journal, src/answers, src/encoding.rs, tests/files/answers]
    minutes: 10
  - name: command-line
    claim: of `test`, the commands that explain, list and render, as typed
    pair: none
    command: "cargo test --test program -- cli:: commands::"
    inputs: [src/cli, src/main.rs, src/command/ignore, src/command/load, src/command/explain, src/command/render, src/command/step, src/command/steps, tests/program/cli,
      tests/program/commands]
    minutes: 2
  - name: redfish
    claim: the test of a login and Debian's `fence_redfish`, against sushy-tools from PyPI
    pair: none
    command: |
      tests/lab/redfish-tools
      cargo test --offline --test scripts -- --ignored --nocapture redfish::
    inputs: [src/pair/fencing/redfish, src/pair/fencing/pinned_redfish.py, src/pair/fencing/login, tests/scripts/redfish.rs]
    minutes: 5
  - name: backup-s3
    claim: S3 as the repository and as the copy; needs `minio` in `PATH`
    pair: none
    command: cargo test --offline --test scripts -- --ignored --nocapture backup::servers::s3
    inputs: [src/backup, tests/scripts/backup]
    minutes: 5
  - name: try-deb
    claim: the package installs in a new Debian 12 and 13, starts the wizard, and is removed
    pair: none
    command: make try-deb
    inputs: [Cargo.toml, Cargo.lock, build.rs, Makefile, src/cli, src/main.rs, src/command/ignore, src/command/load, tests/package]
    minutes: 25
  - name: rehearse-kvm
    claim: "under KVM: the install, fencing, a move, and the loss of one node and of both"
    pair: qemu
    command: make rehearse-kvm
    inputs: [INSTALL, OCFS2, PER_VM, templates/network, tests/examples/kvm.yaml]
    minutes: 45
  - name: kvm-13
    claim: the same on Debian 13, with one mirror per VM
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --preinstalled --answers tests/answers/good/kvm-per-vm.yaml --platform debian-13
    inputs: [INSTALL, PER_VM, templates/network]
    minutes: 60
  - name: own-kernel
    claim: under KVM and AppArmor, a guest with UEFI, a TPM and a CD runs through a move and an `update` to a new kernel; emulation needs
      [a patched QEMU 10.0](rehearsal.md#qemu-without-kvm) in `QEMU=PATH`
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/lab/run own-kernel
    inputs: [PER_VM, OPERATIONS, src/command/update]
    minutes: 60
  - name: rehearse-xen
    claim: "under Xen: the install, fencing, a move, and the loss of one node and of both"
    pair: qemu
    command: make rehearse-xen
    inputs: [XEN, INSTALL, PER_VM]
    minutes: 120
  - name: xen-guest
    claim: a guest on a bridge that hapair has made, its console, and pygrub
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/tools guests
      tests/lab/run xen
    inputs: [XEN, VMS, NETWORK]
    minutes: 120
  - name: xen-power-boot
    part_of: [xen-power]
    claim: "with OCFS2: apt installs every package; power cuts in the step that boots into Xen"
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --layout ocfs2 --no-outage --fault power --fault-in xen-boot
    inputs: [XEN, OCFS2, ENGINE]
    minutes: 130
  - name: xen-power-vms
    part_of: [xen-power]
    claim: "with OCFS2: power cuts in the step that makes the VMs"
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --layout ocfs2 --preinstalled --no-outage --fault power --fault-in vms
    inputs: [XEN, OCFS2, ENGINE]
    minutes: 130
  - name: xen-sbd
    claim: "with OCFS2: SBD with a watchdog (i6300esb); the drill's `migrate`"
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --preinstalled --answers tests/answers/good/sbd.yaml --drill migrate --no-outage
    inputs: [XEN, OCFS2, FENCING, DRILL]
    minutes: 140
  - name: xen-sbd-outages
    claim: "with OCFS2 and SBD: a node stays off, then both lose power"
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --preinstalled --answers tests/answers/good/sbd.yaml
    inputs: [XEN, OCFS2, FENCING]
    minutes: 140
  - name: xen-on-node
    claim: "with OCFS2: hapair on one of the nodes; the drill's `kill`"
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --layout ocfs2 --preinstalled --on-node --drill kill
    inputs: [XEN, OCFS2, ENGINE, DRILL]
    minutes: 120
  - name: xen-by-hand
    claim: "with OCFS2: a pair built from the printed script"
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --layout ocfs2 --preinstalled --by-hand
    inputs: [XEN, INSTALL, src/command/manual, src/command/script]
    minutes: 120
  - name: large-pool
    claim: on one machine with Debian's initramfs, a pool on md RAID 1 that maps 4 TiB comes up after a power cut
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/large-pool/run
    inputs: [templates/boot, tests/large-pool]
    minutes: 25

by_hand:
  - With `HARDWARE=server`, a busy guest moves with a pause of 0.8 s.
  - On Debian 12, libguestfs reads a file from a backup while its QEMU runs as an unprivileged user.
  - With SSH blocked on the first link, the nodes reach each other over the second, whose cut makes one alert (OCFS2, Debian 13).
  - "A pair of 8546e3b gets `timing: fast` and a witness while its guest runs, and survives a power cut."
  - "Under Xen on Debian 12, with one mirror per VM: a pair from the printed script, live migration and a takeover. pygrub boots a guest as
    a user of its own."
  - "Under KVM: the drill's `migrate`, `halt` and `kill`. On Debian 13, `vm add --from` takes over guests from qcow2 and libvirt, also with
    UEFI."

not_proved:
  - "On machines: a measured limit for a fencing level; the generation id; the comparison's timer; `recover copies` with Xen; a new address
    of the witness or of a BMC; a new password over Redfish."
  - "Power cuts in an install, on machines: later in a step than its first change, except in the fencing proof; in steps that the rehearsal
    skips, such as `backups` and `web`."
  - Hyper-V's timers in a Windows guest; a backup one of whose programs is killed for memory.
  - A real UPS, and one over SNMP or on a foreign NUT server; a bond of real cards, or with a real switch.
  - "`vm import`: Proxmox VE and ESXi themselves, Windows, a source with AppArmor or
    SELinux."
  - "Hardware: a real server, BMC, watchdog or other fence device; SMART of a real disk; an alert to a chat
    service."
  - "OCFS2: `node replace`, `vm show`, `vm restart`, `vm stop --force` and `events`; the manual's steps for a larger disk."
  - "Xen: those, and updates, `shutdown`, backups, alerts, `own-configuration`, a guest that keeps crashing, and live migration through
    hapair's nftables table."
  - "Xen: a screen on a socket; the login prompt of a backup's test boot."
  - "Backups of format 2: Debian 13, a node that stays down or in standby, an interrupted restore from the copy, `backup files` on anything
    but ext4."
  - "Devices: a guest with a `definition`, an agent or `initial_sync: full`; the soak's device events with several guests; the timer that
    wakes a guest during a clone."
  - "Guests: AppArmor on Debian 13 or Ubuntu; swtpm as its own user on Debian 13; a gateway outside their network; a user named like a
    group; a move to a node whose disk is full."
  - "Preparation: Debian's sources from the network, a watchdog's driver, root's key in `node replace`, `preseed.cfg` beyond its syntax,
    routes in `up` commands."
  - "The witness: watchdog fencing on a pair of an older release; its vote in a split with VMs on both nodes."
  - "On machines: the order of the stages of `update --release`; a drawn soak with four guests on Debian 12; that a long takeover makes no
    alert."
