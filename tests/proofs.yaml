# The catalogue of proofs. `make prove` runs them, and `make docs` makes docs/proofs.md of this file and tests/passes.yaml.
#
#   name      for `make prove NAME=` and `make matrix PART=`; a name in `part_of` runs all proofs that list it
#   claim     what a pass shows
#   pair      the machines that it needs: one of `pairs`
#   command   for `sh -e`, once `make test-programs` has run
#   inputs    what has to be proved again when it changes: groups and paths. src/web is src/web.rs and src/web/; a path may end in *.
#             The pair's inputs are added, and so are the scenarios and the files in tests/ that the command names.
#   minutes   the measured time on two cores, or else an estimate; at most 60, except under Xen
#   shorter   the proof that CI runs instead, if its host is too slow for this one
#
# `make prove NAME=release-set` covers each layout, hypervisor, Debian release, fencing method and feature. Keep that set within 8 hours.
# Of the proofs without a record, the first here runs first.

# These change what a command does. A run with one of them set is not recorded.
variables: [ARGS, AWAY, CASES, CUTS, EVENTS, FRESH, FROM, GENERATED, GUESTS, HARDWARE, KEEP, LAYOUT, MACHINES, MANAGERS, PLATFORM, PROGRAM, RELEASED,
  REPLAY, ROUNDS, SEED, SEEDS, STAGES, UPDATE_DOCS, UPDATE_GOLDEN, WITH, WITNESS]

groups:
  ENGINE: [src/node, src/run, src/change.rs, src/folder.rs, src/random.rs]
  INSTALL: [steps/00*, steps/01*, steps/02*, steps/03*, steps/04*, steps/05*, steps/06*, steps/07*, steps/08*, steps/09*,
    steps/10*, steps/11*, steps/12-*, steps/12b*, steps/13*, steps/14*, steps/15*, steps/16*, steps/17-*, steps/17c*,
    steps/17d*, steps/17e*, steps/17f*, steps/17g*, steps/18*, steps/platform, src/plan, src/command/install, src/pair/device, src/pair/facts,
    src/pair/lvm]
  FENCING: [src/pair/fencing, src/plan/action/fencing*, src/command/prove, templates/cib/fencing*, templates/corosync/corosync.conf,
    templates/corosync/sbd, templates/corosync/watchdog, steps/15*, steps/16*]
  QUORUM: [src/command/quorum, src/features/witness/votes, src/features/witness/without_witness, src/pair/quorum,
    src/plan/action/watchdog*, steps/04a*]
  PER_VM: [src/features/copies/node/resync.rs, src/disk.rs, templates/vm, templates/drbd/8*, templates/drbd/9*, templates/drbd/fenc*,
    templates/drbd/global*, templates/drbd/resync*, templates/drbd/state*, templates/drbd/vm*, templates/kvm, templates/boot/addresses*,
    templates/boot/drbd*, templates/boot/libvirtd*, templates/boot/m*, templates/boot/o2*, templates/boot/pacemaker*, templates/boot/quorum*,
    templates/boot/thin*, templates/boot/volume*, templates/cib, templates/corosync/corosync.conf, templates/corosync/sbd,
    templates/corosync/watchdog]
  OCFS2: [src/plan/action/ocfs2*, templates/ocfs2, templates/drbd/8*, templates/drbd/9*, templates/drbd/fenc*, templates/drbd/global*,
    templates/drbd/resync*, templates/drbd/state*, templates/drbd/vm*, templates/kvm, templates/boot/addresses*, templates/boot/drbd*,
    templates/boot/libvirtd*, templates/boot/m*, templates/boot/o2*, templates/boot/pacemaker*, templates/boot/quorum*, templates/boot/thin*,
    templates/boot/volume*, templates/cib, templates/corosync/corosync.conf, templates/corosync/sbd, templates/corosync/watchdog]
  STATUS: [src/diagnosis/status, src/command/status, src/pair/cluster, src/pair/drbd, src/pair/health, src/pair/unfit, src/pair/crashes,
    src/features/backup/status, src/features/copies/status, src/features/witness/status]
  OPERATIONS: [steps/operations/address*, steps/operations/allow*, steps/operations/apt*, steps/operations/attach*, steps/operations/block*,
    steps/operations/c*, steps/operations/d*, steps/operations/e*, steps/operations/f*, steps/operations/h*, steps/operations/k*,
    steps/operations/l*, steps/operations/m*, steps/operations/n*, steps/operations/p*, steps/operations/readdress*, steps/operations/recover-dismiss*,
    steps/operations/recover-retry*, steps/operations/release*, steps/operations/remove*, steps/operations/rename*, steps/operations/resize*,
    steps/operations/ro*, steps/operations/s*, steps/operations/un*, steps/operations/upd*, steps/operations/upg*, steps/operations/vm-attach*,
    steps/operations/vm-clone*, steps/operations/vm-detach*, steps/operations/vm-grow*, steps/operations/vm-move*, steps/operations/vm-power*,
    steps/operations/vm-r*, steps/operations/vm-s*, src/plan/operation, src/command/operation, src/command/consent, src/command/node,
    src/pair/cluster, src/pair/refusal]
  VMS: [src/command/vm, src/plan/vm, src/plan/variables, src/plan/action/thin*, src/plan/action/vm*, src/plan/action/disk*, src/pair/guest,
    src/pair/lvm, src/pair/vm_id, steps/17-vms.yaml, templates/kvm]
  NETWORK: [src/pair/network, src/plan/action/address, src/plan/action/bridge, src/plan/action/network_change, steps/00a*, steps/01a*,
    templates/network]
  WIZARD: [src/ui, src/terminal, src/command/ask, src/command/answers_file, src/command/first_login, src/command/root_key,
    src/features/alerts/wizard, src/features/backup/wizard, src/features/witness/wizard]
  DRILL: [src/drill, src/command/drill, templates/drill]
  SOAK: [src/command/events, src/command/recover, src/command/pool, src/command/power*, src/command/replace, src/command/update,
    src/plan/recover, src/diagnosis/timeline]
  XEN: [templates/xen, steps/03*, steps/04-*, src/plan/action/boot_entry, src/plan/action/reboot, src/pair/guest/xl.rs]
  # Optional features. List these groups only in the proofs that use the feature.
  ALERTS: [src/features/alerts, steps/17a*, steps/operations/alerts*, steps/operations/test_alert.sh, templates/alerts/alerts*,
    templates/alerts/run*]
  BACKUP: [src/features/backup, src/command/vm/copy, steps/17b*, steps/operations/backup*, steps/operations/restore_note.sh, templates/backup]
  COPIES: [src/features/copies, steps/17f*, steps/operations/recover-copies*, steps/operations/repair_copies.sh, templates/drbd/copies*,
    templates/alerts/verify*]
  IMAGE: [src/features/image, src/answers/system, src/command/system, src/command/bootstrap, src/node/live, src/run/setup/live, src/cache.rs,
    src/plan/action/system*, src/plan/variables/system, src/diagnosis/preflight/live, steps/0-*, steps/platform, templates/system]
  IMPORT: [src/features/import, steps/operations/vm-import*]
  UPS: [src/features/ups, steps/17h*, steps/operations/ups*, templates/ups]
  WITNESS: [src/features/witness, steps/12a*, templates/corosync/heuristics*, templates/boot/qdevice*, templates/boot/votes*,
    templates/boot/witness*]

pairs:
  - name: none
    title: Without a pair of machines
    about: "[The guide for contributors](../CONTRIBUTING.md#the-test-programs) explains which components are real in each test program."
    inputs: []
  - name: fresh
    title: On two User-Mode Linux machines
    about: The machines run a real kernel, DRBD, OCFS2, Corosync, Pacemaker, systemd, SSH and libvirt. They have small emulated guests, and each
      machine has a simulated BMC (ipmi_sim). Unless a claim says otherwise, the machines run Debian 12 with one mirror per VM. In the proofs
      `in-use`, `per-vm-*`, `wizard` and `upgrade-killed`, a small service stands in for each VM.
    inputs: [src/lab, tests/lab, tests/rehearsal]
  - name: saved
    title: On a saved pair of such machines
    about: The pair's guests write records and sync them to disk. [The soak test's rules](soak.md#the-rules) are checked after each
      [scenario](scenarios.md) and event.
    inputs: [tests/lab, tests/soak]
  - name: qemu
    title: On two QEMU machines
    about: In addition to the software on the User-Mode Linux machines, these machines have GRUB, nftables, and Xen or KVM. When QEMU 10.0.2
      emulates the machines, Xen's guests are PV guests, and are stopped and restarted instead of live-migrated.
    inputs: [src/lab, tests/lab, tests/rehearsal]
  - name: bare
    title: On two QEMU servers with blank disks
    about: The servers boot from hapair's image, and reach only each other, their simulated BMCs and the proof. They run Debian 12 with KVM.
    inputs: [tests/bare]

proofs:
  - name: test
    part_of: [release-set]
    claim: all unit tests, integration tests, cases of the simulated pair and lints pass, and the real parsers accept every rendered file
    pair: none
    command: make test
    inputs: [src, steps, templates, tests, Cargo.toml, Cargo.lock, build.rs, Makefile]
    minutes: 35
  - name: install-everyday
    part_of: [release-set]
    claim: an installation completes although it is killed twice; each node fences its peer; a guest is live-migrated, and keeps its synced data
      through the loss of one node and of both nodes; the scenario `everyday` passes
    pair: fresh
    command: cargo test --offline --test rehearsal -- --ignored --nocapture two_fresh_machines
    inputs: [ENGINE, INSTALL, FENCING, PER_VM, STATUS, OPERATIONS, VMS, BACKUP, NETWORK, src/diagnosis/preflight, src/command/check,
      src/command/config, src/command/plan, tests/scenarios/everyday]
    minutes: 26
    shorter: install-plain
  - name: install-plain
    claim: the installation, fencing and a live migration work, and a second installation changes nothing; CI runs this proof on a slow host
    pair: fresh
    command: tests/rehearsal/run --engine uml --layout drbd-per-vm --no-outage
    inputs: [ENGINE, INSTALL, FENCING, PER_VM, src/diagnosis/preflight]
    minutes: 15
  - name: install-ocfs2
    part_of: [release-set]
    claim: with OCFS2 on Debian 13, the installation, fencing and a live migration work, and a second installation changes nothing
    pair: fresh
    command: cargo test --offline --test rehearsal -- --ignored --nocapture the_tutorials_own_design
    inputs: [ENGINE, INSTALL, FENCING, OCFS2, src/diagnosis/preflight]
    minutes: 17
  - name: rehearse
    claim: "`hapair rehearse` passes when run as a user would run it; the rehearsal uses QEMU instead if KVM works on the host"
    pair: fresh
    command: make rehearse
    inputs: [ENGINE, INSTALL, FENCING, PER_VM, src/answers, src/cli, src/command.rs, src/exit.rs, src/diagnosis.rs, src/lib.rs, src/main.rs,
      src/features.rs, src/command/invocation, src/command/ignore, src/command/load, src/pair.rs, src/ui/report, templates/guest, templates/ssh,
      src/command/explain, src/command/render, src/command/steps]
    minutes: 20
  - name: kills
    claim: on the simulated pair, each operation is killed before each command that changes a node, and still ends with the same result as an
      uninterrupted run
    pair: none
    command: make kills
    inputs: [ENGINE, INSTALL, OPERATIONS, VMS, BACKUP, QUORUM, WITNESS, SOAK, tests/cases, tests/simulator, tests/soak, ALERTS, COPIES, IMPORT]
    minutes: 33
  - name: histories-1
    part_of: [histories]
    claim: on the simulated pair, sequences of 25 random events break none of the soak test's rules, for seeds 1 to 25
    pair: none
    command: make histories SEEDS=1-25 EVENTS=25
    inputs: [PER_VM, OPERATIONS, STATUS, ALERTS, VMS, QUORUM, WITNESS, SOAK, tests/simulator, tests/soak]
    minutes: 23
  - name: histories-2
    part_of: [histories]
    claim: on the simulated pair, sequences of 25 random events break none of the soak test's rules, for seeds 26 to 50
    pair: none
    command: make histories SEEDS=26-50 EVENTS=25
    inputs: [PER_VM, OPERATIONS, STATUS, ALERTS, VMS, QUORUM, WITNESS, SOAK, tests/simulator, tests/soak]
    minutes: 25
  - name: replay
    claim: five cases of the simulated pair produce the same log on rehearsal machines as in the simulation
    pair: saved
    command: make replay NAME='mirror-link split-brain old-copy poweroff takeover'
    inputs: [PER_VM, STATUS, tests/cases, tests/simulator]
    minutes: 12
  - name: update
    part_of: [maintenance]
    claim: "`update` restarts no guest, even if hapair is killed halfway through or a package fails to configure"
    pair: saved
    command: tests/lab/run update update-killed update-faults
    inputs: [OPERATIONS, PER_VM, src/command/update, templates/upgrades]
    minutes: 13
  - name: replace
    part_of: [maintenance]
    claim: a failed disk is replaced; a node is replaced, once with hapair killed halfway through and once with a new BMC
    pair: saved
    command: tests/lab/run disk-fail:1 replace-disk:1 power-cut:2 replace-node-killed:2 new-bmc
    inputs: [OPERATIONS, INSTALL, FENCING, src/command/replace]
    minutes: 28
  - name: shutdown
    part_of: [maintenance, own-configuration]
    claim: "`shutdown` and `startup` work, even if hapair is killed, a backup is running, the cluster is in maintenance mode, or the peer cannot
      be fenced"
    pair: saved
    command: tests/lab/run shutdown shutdown-killed shutdown-during-backup shutdown-direct
    inputs: [OPERATIONS, PER_VM, BACKUP, src/command/power*]
    minutes: 26
  - name: own-configuration
    claim: outdated answers files are refused, and commands work when run on a node; the stored configuration is repaired if hapair is killed, or
      a node loses power, between the writes to the two nodes
    pair: saved
    command: tests/lab/run own-configuration
    inputs: [ENGINE, OPERATIONS, src/command/config, src/command/update, BACKUP, ALERTS]
    minutes: 37
  - name: survivor
    claim: while its peer is down, one node adds, enlarges, clones, rolls back, removes and restores VMs; the peer returns and catches up
      automatically, and the VMs then fail over to the peer
    pair: saved
    command: tests/lab/run survivor
    inputs: [VMS, OPERATIONS, PER_VM, BACKUP, INSTALL, src/command/alone, src/pair/unfinished, templates/health]
    minutes: 45
  - name: dead-server
    claim: in a pair without a witness, a node and its BMC lose power; the surviving node's guest resumes writing within five minutes, `recover
      alone` starts the other guest within 30 s, and the failed node rejoins without any command
    pair: saved
    command: tests/lab/run dead-server
    inputs: [QUORUM, FENCING, PER_VM, src/command/recover, src/plan/recover]
    minutes: 25
  - name: hot-swap
    claim: a failed disk is replaced while its node and the guest keep running; the pair then survives the loss of the other node
    pair: saved
    command: tests/lab/run hot-swap power-cut:2 power-on:2
    inputs: [PER_VM, OPERATIONS, src/command/replace, src/plan/action/thin*]
    minutes: 6
  - name: pools
    part_of: [release-set]
    claim: on a pair of 0.3.0, a disk moves to a second pool under a writing guest although hapair is killed twice; a backup leaves a disk
      out; the failure of that pool does not affect a VM in the main pool
    pair: saved
    command: FROM=cf20755c WITNESS=levels tests/lab/run install pools power-cut:1 power-on:1
    inputs: [PER_VM, VMS, BACKUP, src/command/pool, src/command/replace, steps/operations/pool*, steps/operations/vm-disk-move.yaml,
      steps/operations/move*, steps/operations/release_pool.sh, steps/operations/remove_pool.sh, tests/lab/disks.sh]
    minutes: 20
  - name: link-encryption
    part_of: [release-set]
    claim: a pair of 0.3.0 gets an encrypted link under a writing guest; captures of writes and of a live migration show the guest's records
      before and not afterwards, even while strongSwan is stopped; the drill's link tests and a change of address work on that link
    pair: saved
    command: FROM=cf20755c WITNESS=levels tests/lab/run install link-encryption one-new-address
    inputs: [PER_VM, src/drill/link.sh, src/command/readdress, steps/operations/tunnel_off.sh, steps/06a*, templates/link, src/pair/link_encryption,
      src/command/rotate_keys, tests/lab/disks.sh]
    minutes: 60
  - name: link-encryption-ocfs2
    claim: a pair of 0.3.0 with OCFS2 is upgraded and gets an encrypted link in one install, under a writing guest; DRBD and OCFS2 stay
      connected, and a failover works on that link
    pair: saved
    command: FROM=cf20755c LAYOUT=ocfs2 tests/lab/run shared-tunnel power-cut:1 power-on:1
    inputs: [OCFS2, steps/06a*, templates/link, src/pair/link_encryption, tests/lab/disks.sh]
    minutes: 26
  - name: encryption
    part_of: [release-set]
    claim: a pair of 0.3.0 is encrypted under a writing guest although hapair is killed twice, and its raw disks then show no record; both
      nodes unlock through Tang after a power failure, and one with the recovery key while Tang is down
    pair: saved
    command: FROM=cf20755c WITNESS=levels tests/lab/run install encryption
    inputs: [PER_VM, src/features/encryption, steps/01b*, steps/operations/encrypt*, steps/operations/will_unlock.sh, templates/encryption,
      tests/lab/disks.sh]
    minutes: 25
  - name: real-servers
    claim: a thin pool is activated although its metadata check was killed; `install` repairs identical libvirt host UUIDs while a guest runs; an
      ordinary user cannot forge a cluster event
    pair: saved
    command: tests/lab/run real-servers
    inputs: [PER_VM, steps/03-xen.yaml, src/pair/facts, src/diagnosis/timeline]
    minutes: 5
  - name: bad-block
    part_of: [release-set]
    claim: a corrupted block on either node is repaired while the guest runs, even after DRBD has copied the block to the peer; a busy guest is
      live-migrated with a pause of only seconds
    pair: saved
    command: tests/lab/run bad-block busy-move
    inputs: [PER_VM, STATUS, src/command/recover, COPIES]
    minutes: 6
  - name: bad-shared-block
    claim: with OCFS2, a corrupted block is found while the guest runs, and is repaired once the guest is stopped
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run bad-shared-block
    inputs: [OCFS2, src/command/recover, COPIES]
    minutes: 14
  - name: soak-servers
    claim: on machines with 4096-byte sectors, md RAID 1, identical UUIDs and a slow simulated Redfish BMC, 25 events break none of the soak
      test's rules; the events include failed disks and corrupted blocks on each node
    pair: saved
    command: HARDWARE=server SEED=1 EVENTS=25 WITH='bad-block disk-fail:1 large-sectors disk-fail:2' tests/lab/run
    inputs: [PER_VM, FENCING, STATUS, SOAK, COPIES]
    minutes: 41
  - name: soak-power
    part_of: [release-set]
    claim: 25 events break none of the soak test's rules; the events include five kinds of power failure with NUT's `dummy-ups`, a bond, new
      keys, a new BMC password, new addresses, disk limits and scheduled snapshots
    pair: saved
    command: SEED=1 EVENTS=25 WITH='bond ups-empty ups-during new-addresses rotate-keys ups-one bmc-password ups-after ups-flicker
      disk-policy power-cut:1' tests/lab/run
    inputs: [PER_VM, FENCING, STATUS, SOAK, NETWORK, OPERATIONS, src/command/readdress, src/command/rotate_keys, src/command/former_keys,
      src/command/vm, UPS]
    minutes: 49
  - name: new-login
    claim: the address at which hapair logs in to a node is changed while a guest runs; a change that would lock hapair out is rolled back
    pair: saved
    command: tests/lab/run new-login
    inputs: [NETWORK, src/command/readdress, steps/operations/address*, steps/operations/readdress*]
    minutes: 8
  - name: import
    part_of: [release-set]
    claim: hapair starts on one machine, and imports guests from libvirt on the second machine and from stand-ins for Proxmox and ESXi; the
      second machine is reinstalled, joins the pair and takes over the guests. No record is lost, although the link fails and hapair is killed
    pair: fresh
    command: tests/lab/run import
    inputs: [IMPORT, src/features/backup/node, src/disk.rs, src/pair/guest, src/command/vm, src/command/join, src/plan/single, OPERATIONS]
    minutes: 30
  - name: import-identity
    claim: a guest imported from libvirt, or from the stand-ins for Proxmox and ESXi, keeps its UUID and the MAC address and udev name of its
      network interface; guests from libvirt and Proxmox also keep their UEFI variables, and a guest from Proxmox keeps its TPM state
    pair: saved
    command: tests/lab/run import-identity
    inputs: [IMPORT, src/features/backup/node, src/pair/guest, src/command/vm]
    minutes: 18
  - name: vmx
    claim: virt-v2v and hapair find the same disks, memory, CPUs, firmware and MAC addresses in three `.vmx` files that were written for the test
    pair: none
    command: |
      tests/tools vmx
      cargo test --offline --test files -- --ignored virt_v2v
    inputs: [src/pair/guest/imported/vmx.rs, tests/files/vmx.rs]
    minutes: 1
  - name: bond-managers
    claim: under ifupdown, systemd-networkd and netplan, LACP and active-backup bonds survive the loss of a cable, below both a new and an
      existing bridge
    pair: saved
    command: tests/lab/run bond-managers
    inputs: [NETWORK]
    minutes: 12
  - name: office
    claim: a failed migration restarts no guest; the node that runs the VMs survives when the nodes lose contact; the start order, guest checks,
      crash handling and restarts work; planned maintenance causes no alert
    pair: saved
    command: tests/lab/run failed-move drained-split several-vms daily-work
    inputs: [PER_VM, OPERATIONS, VMS, ALERTS, FENCING, src/command/crash_check, src/command/guest_check, src/command/events,
      src/pair/guest_check, src/diagnosis/timeline, templates/health]
    minutes: 52
  - name: devices
    claim: a running guest keeps its added disks, network interfaces and CDs through a migration, a failover and a restore; cloning works; usage
      samples reach Prometheus; the output of `report` contains no secret
    pair: saved
    command: tests/lab/run devices usage
    inputs: [VMS, OPERATIONS, PER_VM, src/command/sample, src/command/report, src/pair/metrics, templates/health, BACKUP]
    minutes: 44
  - name: backups
    claim: backups are verified and restored, including those of a guest with UEFI and a TPM; killed backups and faulty repositories are handled;
      scheduled backups and alerts work
    pair: saved
    command: tests/lab/run backup-killed backup-faults backup-guest backup-schedule alerts-killed
    inputs: [BACKUP, ALERTS]
    minutes: 60
  - name: backup-rounds
    claim: 30 backups are made between writes, discards, disk enlargements, rollbacks, migrations, power failures and prunes, and each restored
      backup has the checksum of its original disk
    pair: saved
    command: tests/lab/run backup-rounds
    inputs: [BACKUP]
    minutes: 36
  - name: backup-fire
    claim: a node cannot delete a backup from an append-only server; a new pair restores all guests, and individual files, using only the second
      copy of the backups
    pair: saved
    command: |
      tests/lab/run before-the-fire
      tests/lab/run after-the-fire
    inputs: [BACKUP]
    minutes: 32
  - name: witness-added
    part_of: [witness]
    claim: a witness and the fencing level `watchdog` are added and removed while a guest runs, even if hapair is killed
    pair: saved
    command: tests/lab/run witness power-cut:1 power-on:1
    inputs: [QUORUM, WITNESS, FENCING]
    minutes: 24
  - name: witness-nas
    part_of: [witness]
    claim: one command adds a witness in a container and sets up the watchdogs; when a node loses power, its guest fails over within 60 s; the
      pair survives a witness failure ten minutes after a node failure, and ten minutes before one; the last running node reboots alone and
      starts the guests
    pair: saved
    command: tests/lab/run nas
    inputs: [QUORUM, WITNESS, FENCING, PER_VM]
    minutes: 60
  - name: witness-unplugged
    part_of: [witness]
    claim: a pair with a witness survives a loss of contact between the nodes, and a power failure of a node together with its BMC; no guest
      starts on a stale copy
    pair: saved
    command: WITNESS=levels tests/lab/run drained-split unplug:1 power-on:1 unplug:2 power-on:2 stale-copy:1
    inputs: [QUORUM, WITNESS, FENCING, PER_VM]
    minutes: 26
  - name: release
    claim: the nodes are upgraded to Debian 13 while a guest runs, although hapair is killed while dpkg is running; the pair then survives the
      loss of each node
    pair: saved
    command: tests/lab/run release power-cut:1 power-on:1 power-cut:2 power-on:2
    inputs: [OPERATIONS, src/command/update, steps/platform, templates/upgrades]
    minutes: 45
  - name: upgrade-8546e3b
    part_of: [upgrade]
    claim: a pair that 8546e3b installed is upgraded while its guest runs
    pair: saved
    command: FROM=8546e3b tests/lab/run install poweroff:1 power-on:1
    inputs: [ENGINE, INSTALL, PER_VM]
    minutes: 12
  - name: upgrade-9818e2a
    part_of: [upgrade]
    claim: a pair that 9818e2a installed, with backups and alerts, is upgraded from an empty state directory while its guest runs, and its old
      backup is restored
    pair: saved
    command: FROM=9818e2a tests/lab/run take-over
    inputs: [ENGINE, INSTALL, PER_VM, BACKUP, ALERTS]
    minutes: 20
  - name: upgrade-75a30890
    part_of: [upgrade]
    claim: a pair that 75a30890 installed, with backups and alerts, is upgraded from an empty state directory while its guest runs, and its old
      backup is restored
    pair: saved
    command: FROM=75a30890 tests/lab/run take-over
    inputs: [ENGINE, INSTALL, PER_VM, BACKUP, ALERTS]
    minutes: 24
  - name: upgrade-cf20755c
    part_of: [upgrade, release-set]
    claim: a pair that cf20755c installed, with backups and alerts, is upgraded from an empty state directory while its guest runs, and its old
      backup is restored. Both layouts are tested, and the answers file for OCFS2 names no layout. After the upgrade, a split brain with OCFS2
      discards no data automatically
    pair: saved
    command: |
      FROM=cf20755c tests/lab/run take-over
      FROM=cf20755c LAYOUT=ocfs2 tests/lab/run take-over shared-split-brain
    inputs: [ENGINE, INSTALL, PER_VM, OCFS2, BACKUP, ALERTS, src/plan/recover]
    minutes: 60
  - name: everyday-ocfs2
    part_of: [everyday, new-blocks]
    claim: with OCFS2, the scenario `everyday` passes; synced writes to new blocks survive a power failure; a guest that keeps crashing is
      started on the other node
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run everyday new-blocks crashes
    inputs: [OCFS2, VMS, OPERATIONS, BACKUP, src/command/crash_check, src/pair/crashes, templates/health]
    minutes: 28
  - name: slow-stop-ocfs2
    claim: with OCFS2, no node is fenced when a guest ignores its power button and its forced stop is slow
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run slow-stop
    inputs: [OCFS2, templates/kvm, steps/17-vms.yaml]
    minutes: 5
  - name: shutdown-ocfs2
    claim: with OCFS2, `shutdown` works during a backup, in maintenance mode, and when the peer cannot be fenced, even if the peer is lost
      halfway through the shutdown
    pair: saved
    command: LAYOUT=ocfs2 tests/lab/run shutdown-during-backup shutdown-direct
    inputs: [OCFS2, OPERATIONS, BACKUP, src/command/power*]
    minutes: 22
  - name: login
    claim: the wizard installs root's key through an ordinary user, by su and by sudo
    pair: saved
    command: tests/lab/run login
    inputs: [WIZARD, src/node]
    minutes: 3
  - name: web
    claim: in Chromium, the web page handles a live migration, a snapshot, a disk enlargement, a power failure, a drain and a new VM; both
      consoles follow the VM through the migration
    pair: saved
    command: tests/lab/run --command cargo test --offline --test program -- --ignored --nocapture web::machines
    inputs: [src/web, STATUS, VMS, tests/program/web]
    minutes: 11
  - name: web-team
    part_of: [release-set]
    claim: in Chromium, a user of each role logs in to the web page that the nodes serve over HTTPS; both consoles work, and also work on the
      other node after a power failure; a guest is installed from an uploaded ISO, and another boots an ISO from a URL
    pair: saved
    command: |
      tests/tools guests
      tests/guests/build target/guests
      tests/lab/packages web nginx,node-xterm,novnc,curl,ca-certificates
      tests/lab/run --command cargo test --offline --test program -- --ignored --nocapture web::team_machines
    inputs: [src/web, src/features/users, src/time.rs, steps/17i*, templates/web, tests/program/web, tests/guests]
    minutes: 40
  - name: web-api
    claim: on the simulated pair, schemathesis finds no deviation of the API from its OpenAPI description; only a user with the operator role can
      start operations; a client that is generated from the description manages a VM from its creation to its removal
    pair: none
    command: |
      python3 -m venv target/tools/schemathesis
      target/tools/schemathesis/bin/pip -q install 'schemathesis==4.*' openapi-python-client
      cargo test --offline --test program -- --ignored --nocapture the_api_keeps a_generated_client
    inputs: [src/web, src/cli, tests/program/web]
    minutes: 6
  - name: web-routine
    claim: on the simulated pair, an administrator's routine work is done in Chromium at 400 pixels by clicking, and at 1300 pixels by keyboard alone
    pair: none
    command: |
      WIDTH=400 cargo test --offline --test program -- web::routine web::accounts
      KEYBOARD=1 cargo test --offline --test program -- web::routine web::accounts
    inputs: [src/web, src/features/users, tests/program/web]
    minutes: 10
  - name: web-daily
    claim: in Chromium, the web page manages devices, restarts, clones and CDs, and provides the History and the report
    pair: saved
    command: |
      tests/lab/full-kernel
      tests/lab/run --command cargo test --offline --test program -- --ignored --nocapture web::daily
    inputs: [src/web, VMS, tests/program/web]
    minutes: 19
  - name: cuts-12
    part_of: [cuts]
    claim: "with `timing: fast`, all links are disconnected ten times, and exactly one node survives each time"
    pair: saved
    command: CUTS=10 tests/lab/run cuts power-cut:1 power-on:1
    inputs: [FENCING, PER_VM, src/answers/timing.rs]
    minutes: 16
  - name: saturation
    claim: "with `timing: fast`, no node is fenced while the processors, disks and links are saturated for 45 minutes"
    pair: saved
    command: MINUTES=45 tests/lab/run saturation power-cut:1 power-on:1
    inputs: [src/answers/timing.rs, templates/corosync/corosync.conf, templates/drbd/global*, templates/drbd/vm*, templates/boot/addresses*,
      templates/boot/drbd*, templates/boot/libvirtd*, templates/boot/m*, templates/boot/o2*, templates/boot/pacemaker*, templates/boot/quorum*,
      templates/boot/thin*, templates/boot/volume*]
    minutes: 50
  - name: soak-2a
    part_of: [soak]
    claim: with four guests on Debian 13, the soak test's rules hold when guests fail over to a node whose root file system is full, and when a
      node loses power during a migration
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 tests/lab/run second-admin fill-root:2 power-cut:1 power-on:1 power-cut:1 power-on:1 free-root:2
      move+power-cut:1 power-on:1
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 16
  - name: soak-4b
    part_of: [soak]
    claim: with four guests and OCFS2 on Debian 13, the soak test's rules hold when a node loses power during `update`; running the command again
      completes the update
    pair: saved
    command: GUESTS=4 PLATFORM=debian-13 LAYOUT=ocfs2 tests/lab/run power-cut:1 power-on:1 update+power-cut:1 power-on:1 fill-root:1
      standby:2 free-root:1 cut:cluster restore:cluster online:2
    inputs: [SOAK, OCFS2, STATUS, OPERATIONS, ALERTS, VMS]
    minutes: 23
  - name: soak-49
    part_of: [soak, release-set]
    claim: on a pair with a witness and watchdog fencing, 30 random events (seed 49) break none of the soak test's rules; the events include a
      failure of the witness
    pair: saved
    command: SEED=49 EVENTS=30 WITNESS=watchdog tests/lab/run
    inputs: [SOAK, PER_VM, STATUS, OPERATIONS, QUORUM, WITNESS]
    minutes: 26
  - name: undo
    claim: the installation and `undo` are killed in each step; a new installation then recreates the pair, with its data intact
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault kill-steps --no-outage --undo
    inputs: [ENGINE, INSTALL, src/command/undo]
    minutes: 24
  - name: power-disks
    claim: each machine loses power in each installation step before `cib-bootstrap`, and running the command again completes the installation
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --fault power --fault-in ..cib-bootstrap
    inputs: [ENGINE, INSTALL]
    minutes: 31
  - name: power-packages
    claim: the power fails while dpkg unpacks packages and while dpkg configures them, and running the command again completes the installation
    pair: fresh
    command: tests/rehearsal/run --engine uml --with-apt --layout "${LAYOUT:-drbd-per-vm}" --cut-dpkg-in xen,drbd-module
    inputs: [src/plan/action/packages, steps/03*, steps/05*, steps/platform]
    minutes: 28
  - name: silence
    claim: with OCFS2, an installation continues after a node is unreachable for five seconds; if the node is unreachable for five minutes, the
      installation ends with exit code 5 and can be resumed
    pair: fresh
    command: |
      tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --no-outage --fault silence
      tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --no-outage --fault long-silence --fault-in drbd-resource,messaging
    inputs: [ENGINE]
    minutes: 37
  - name: mixed-up-bmcs
    claim: "with OCFS2: swapped BMCs are reported before any VM is defined"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --swap-bmcs
    inputs: [FENCING]
    minutes: 24
  - name: by-hand
    claim: with OCFS2, the installation script that hapair prints builds a pair; the pair's keys are then replaced while its VM runs
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --by-hand
    inputs: [INSTALL, src/command/manual, src/command/script]
    minutes: 28
  - name: on-node
    claim: with OCFS2, the installation runs on one of the nodes, and resumes automatically after each reboot of that node
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --on-node
    inputs: [ENGINE]
    minutes: 20
  - name: in-use
    claim: "with OCFS2: VMs are added, changed, imported and removed"
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --in-use --no-outage
    inputs: [OCFS2, VMS, OPERATIONS, src/pair/image, src/plan/action/image_import, templates/stand-in]
    minutes: 16
  - name: per-vm-13
    part_of: [per-vm]
    claim: on Debian 13 with one mirror per VM, VMs are added, changed, imported and removed; both copies are identical after a snapshot, a
      rollback and a disk enlargement
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/per-vm.yaml --in-use --platform debian-13
    inputs: [PER_VM, VMS, OPERATIONS, src/pair/image, src/plan/action/image_import, templates/stand-in]
    minutes: 16
  - name: agent
    part_of: [release-set]
    claim: a rehearsal with OCFS2 passes on Debian 13, with fencing by a fence agent (fence_ipmilan)
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/agent.yaml --platform debian-13
    inputs: [FENCING, steps/platform]
    minutes: 19
  - name: sbd
    claim: a rehearsal with OCFS2 passes on Debian 13, with fencing by SBD and softdog
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/sbd.yaml --platform debian-13
    inputs: [FENCING, steps/platform]
    minutes: 23
  - name: ssh
    part_of: [release-set]
    claim: a rehearsal with OCFS2 passes on Debian 13, with fencing by SSH
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/ssh.yaml --platform debian-13
    inputs: [FENCING, steps/platform]
    minutes: 20
  - name: levels-13
    part_of: [levels, away-with-bmc, release-set]
    claim: with OCFS2 and two fencing levels on Debian 13, a node and its BMC lose power for ten minutes, and the peer stays in service
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --answers tests/answers/good/levels.yaml --away mains --away-for 600 --platform
      debian-13
    inputs: [FENCING, OCFS2, steps/platform]
    minutes: 35
  - name: away-12
    claim: with OCFS2 on Debian 12, the pair keeps working while a node is absent for ten minutes, after a disconnected DRBD link and after a
      shutdown
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout ocfs2 --away cable,halt --away-for 600 --platform debian-12
    inputs: [OCFS2]
    minutes: 39
  - name: drill-nodes
    part_of: [drill, per-vm]
    claim: the parts of [the drill](drill.md) that migrate a VM or stop a node pass
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --no-outage --drill
      migrate,standby,halt,power,panic,kill,move-power
    inputs: [DRILL, PER_VM]
    minutes: 27
  - name: drill-links
    part_of: [drill, per-vm]
    claim: the parts of [the drill](drill.md) that test links, fencing and disks pass
    pair: fresh
    command: tests/rehearsal/run --engine uml --preinstalled --layout "${LAYOUT:-drbd-per-vm}" --no-outage --drill
      cluster-link,replication-link,both-links,fencing-dead,disk-error,pool-full
    inputs: [DRILL, PER_VM]
    minutes: 25
  - name: upgrade-killed
    part_of: [upgrade]
    claim: with OCFS2, the current hapair completes an interrupted installation that fd1e3de or 8546e3b started, and no data is lost
    pair: fresh
    command: |
      FROM=fd1e3de tests/lab/run upgrade
      FROM=8546e3b tests/lab/run upgrade
    inputs: [ENGINE, INSTALL, FENCING, OCFS2]
    minutes: 19
  - name: wizard
    claim: the wizard handles Ctrl-C, invalid input and going back at every question, and then installs a working pair
    pair: fresh
    command: FRESH='--engine uml --lab stand-in --preinstalled' tests/lab/run --command cargo test --offline --test program -- --ignored
      --nocapture two_machines
    inputs: [WIZARD, tests/program/wizard]
    minutes: 11
  - name: bridges
    claim: "under ifupdown, systemd-networkd and netplan: bridges are made, rolled back and undone"
    pair: fresh
    command: |
      tests/tools guests
      tests/lab/run bridges
    inputs: [NETWORK, src/command/step, tests/guests]
    minutes: 30
  - name: first-vm
    claim: the wizard leads to a login in a guest with a cloud image; an installer ISO, the consoles and a TPM work; a bridge is added on the
      link that DRBD uses
    pair: fresh
    command: |
      tests/tools guests
      tests/lab/run first-vm
    inputs: [WIZARD, VMS, PER_VM, NETWORK, src/pair/image, tests/guests]
    minutes: 24
  - name: vm-sources-ocfs2
    part_of: [new-vms]
    claim: "with OCFS2, a guest boots from each kind of source: a disk image, a backup, the demo guest, a libvirt definition, an ISO and a cloud
      image; a failed start reports libvirt's reason, and `install` repairs directories that QEMU cannot access"
    pair: fresh
    command: |
      tests/tools guests
      LAYOUT=ocfs2 tests/lab/run vm-sources
    inputs: [VMS, OCFS2, BACKUP, src/plan/action/image_import, src/pair/image, tests/guests]
    minutes: 50
  - name: installed-12
    part_of: [installed]
    claim: machines as the installer of Debian 12 leaves them become a pair whose guest survives a failover, and `undo` then reverts the
      installation
    pair: fresh
    command: |
      tests/tools guests
      PLATFORM=debian-12 tests/lab/run installed
    inputs: [WIZARD, NETWORK, steps/00*, templates/prepare, src/diagnosis/preflight, src/command/undo, tests/guests]
    minutes: 47
  - name: heartbeat
    claim: the real Heartbeat accepts the files that hapair generates for the platform `ubuntu-7.10`
    pair: fresh
    command: cargo test --offline --test machines -- --ignored --nocapture heartbeat_takes
    inputs: [templates/heartbeat, steps/platform/ubuntu-7.10.yaml, tests/machines/heartbeat.rs]
    minutes: 2
  - name: guards
    claim: on real block devices, hapair overwrites nothing unless the answers file consents by naming the device; every combination of existing
      content, destructive action and consent is tested
    pair: none
    command: cargo test --offline --test machines -- --ignored --nocapture nothing_is_overwritten
    inputs: [src/pair/device, src/plan/action/partition, src/plan/action/drbd_metadata, src/plan/action/filesystem, tests/machines/guards]
    minutes: 9
  - name: figures
    claim: hapair either reads or cleanly refuses each of 10,000 damaged journals and 34,000 generated answers files
    pair: none
    command: |
      GENERATED=10000 cargo test --lib journal:: -- --nocapture
      GENERATED=34000 cargo test --test files answers:: -- --nocapture
    inputs: [src/run/journal, src/answers, src/encoding.rs, tests/files/answers]
    minutes: 2
  - name: redfish
    part_of: [release-set]
    claim: hapair's BMC login test and Debian's `fence_redfish` work against the Redfish emulator sushy-tools from PyPI
    pair: none
    command: |
      tests/lab/redfish-tools
      cargo test --offline --test scripts -- --ignored --nocapture redfish::
    inputs: [src/pair/fencing/redfish, src/pair/fencing/pinned_redfish.py, src/pair/fencing/login, tests/scripts/redfish.rs]
    minutes: 1
  - name: backup-s3
    claim: S3 works both as the backup repository and as its second copy; the proof needs `minio` in `PATH`
    pair: none
    command: cargo test --offline --test scripts -- --ignored --nocapture backup::servers::s3
    inputs: [src/features/backup, tests/scripts/backup]
    minutes: 2
  - name: try-deb
    part_of: [release-set]
    claim: the package installs in a new Debian 12 and 13, starts the wizard, and is removed
    pair: none
    command: make try-deb
    inputs: [Cargo.toml, Cargo.lock, build.rs, Makefile, src/cli, src/main.rs, src/features.rs, src/command/invocation, src/command/ignore,
      src/command/load, tests/package]
    minutes: 12
  - name: kvm-13
    part_of: [release-set]
    claim: under KVM on Debian 13 with one mirror per VM, the installation, fencing and a migration work, and the pair recovers from the loss of
      one node and of both nodes
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --preinstalled --answers tests/answers/good/kvm-per-vm.yaml --platform debian-13
    inputs: [INSTALL, PER_VM, templates/network]
    minutes: 28
  - name: bare-unattended
    part_of: [release-set]
    claim: hapair boots both servers through Redfish (sushy-tools), one with Secure Boot and one with a BIOS, and installs Debian on RAID 1
      although the power fails in each step; a resync makes used disks equal; either disk boots alone after a new kernel was installed; the
      pair's guest keeps its synced records through a failover
    pair: bare
    command: make bare NAME=unattended
    inputs: [IMAGE, src/file_server.rs, src/pair/fencing/redfish]
    minutes: 55
  - name: bare-console
    claim: the wizard on one server's serial console installs a pair from USB sticks, without DHCP, and continues across the reboots with the
      sticks left in; the pair's guest keeps its synced records through a failover
    pair: bare
    command: make bare NAME=console
    inputs: [IMAGE, WIZARD, src/run/continuation]
    minutes: 45
  - name: bare-encrypted
    part_of: [release-set]
    claim: servers with software TPMs get encrypted systems, pools and link, and their disks show neither the guest's records nor a password;
      both unlock by themselves after a power failure; with a cleared TPM and Tang down, the recovery key brings a server back
    pair: bare
    command: make bare NAME=encrypted
    inputs: [IMAGE, src/features/encryption, steps/01b*, steps/06a*, steps/17j*, templates/encryption, templates/link]
    minutes: 60
  - name: bare-refusals
    claim: two servers that claim one node, a disk with data, the stick, a small disk, a wrong or used code and a network card without firmware are
      refused with their cause, and no disk changes
    pair: bare
    command: make bare NAME=refusals
    inputs: [IMAGE]
    minutes: 8
  - name: bare-replace
    claim: a server with a blank disk that was booted from the image replaces a node, and the guest keeps running
    pair: bare
    command: make bare NAME=replace
    inputs: [IMAGE, src/command/replace]
    minutes: 60
  - name: own-kernel
    claim: under KVM and AppArmor, a guest with UEFI, a TPM and a CD keeps running through a live migration and an `update` to a new kernel; on a
      host without KVM, set `QEMU=PATH` to [a patched QEMU 10.0](rehearsal.md#qemu-without-kvm)
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/lab/run own-kernel
    inputs: [PER_VM, OPERATIONS, src/command/update]
    minutes: 27
  - name: rehearse-xen
    claim: under Xen, the installation, fencing and a migration work, and the pair recovers from the loss of one node and of both nodes
    pair: qemu
    command: make rehearse-xen
    inputs: [XEN, INSTALL, PER_VM]
    minutes: 53
  - name: xen-guest
    claim: under Xen, a guest runs on a bridge that hapair has created, its console works, and pygrub boots a guest's own kernel
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/tools guests
      tests/lab/run xen
    inputs: [XEN, VMS, NETWORK]
    minutes: 11
  - name: xen-sbd-outages
    part_of: [release-set]
    claim: with the tutorial's design (Xen and OCFS2) and SBD fencing, the pair recovers when one node stays off, and when both nodes then lose
      power
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/rehearsal/run --engine qemu --preinstalled --answers tests/answers/good/sbd.yaml
    inputs: [XEN, OCFS2, FENCING]
    minutes: 55
  - name: large-pool
    claim: on one machine with Debian's initramfs, a thin pool on md RAID 1 with 4 TiB of mapped data is activated after a power failure
    pair: qemu
    command: |
      tests/tools rehearse-xen
      tests/large-pool/run
    inputs: [templates/boot/addresses*, templates/boot/drbd*, templates/boot/libvirtd*, templates/boot/m*, templates/boot/o2*,
      templates/boot/pacemaker*, templates/boot/quorum*, templates/boot/thin*, templates/boot/volume*, tests/large-pool]
    minutes: 10

by_hand:
  - With `HARDWARE=server`, a guest that keeps rewriting its memory is live-migrated with a pause of 0.8 s.
  - On Debian 12, libguestfs reads a file from a backup while its QEMU runs as an unprivileged user.
  - With OCFS2 on Debian 13, the nodes reach each other over the second link while SSH is blocked on the first link. Disconnecting the second
    link causes one alert.
  - "A pair that 8546e3b installed gets `timing: fast` and a witness while its guest runs, and then survives a power failure."
  - Under Xen on Debian 12 with one mirror per VM, the installation script that hapair prints builds a pair, and live migration and failover
    work. pygrub runs as a dedicated user when it boots a guest.
  - Under KVM, the drill's tests `migrate`, `halt` and `kill` pass. On Debian 13, `vm add --from` imports guests from qcow2 images and from
    libvirt, including guests with UEFI.

not_proved:
  - "Physical hardware: a server, a BMC, a watchdog or any other fence device, a disk's SMART data, and a bond of physical network interfaces or
    with a physical switch."
  - "UPS: a physical UPS, a UPS that is monitored over SNMP, and a UPS on a NUT server that hapair does not manage."
  - "Alerts: delivery to a real chat service. On rehearsal machines, no proof shows that a slow failover causes no alert."
  - "Fencing, on rehearsal machines: a fencing level's timeout that is derived from the measured time of its device, a change of a BMC's
    address, and a change of a BMC's password over Redfish."
  - "Fencing on Debian 12: the method `ssh`, the method `agent` with fence_ipmilan, and fencing levels with OCFS2."
  - "Fencing on Debian 13: repeated disconnection of all links with `timing: fast`."
  - "The witness: watchdog fencing on a pair that an older release installed, and the witness's vote when the nodes lose contact while both run
    VMs. On rehearsal machines, no proof changes the witness's address, or uses a witness with Debian 13 or with four guests."
  - "Power failures during an installation, on rehearsal machines: the proofs cover only dpkg and the steps before `cib-bootstrap`, with one
    mirror per VM, and not under Xen. Except in dpkg, the power fails only at the first change of a step. Steps that the rehearsal skips, such
    as `backups` and `web`, are not covered."
  - "A killed installation, on rehearsal machines: hapair is killed once in each step, but not in each action, and not while apt is running."
  - "Preparation of a node: Debian's package sources on the network, loading a watchdog's driver, installing root's key in `node replace`,
    `preseed.cfg` beyond its syntax, routes in the `up` commands of ifupdown, and machines as the installer of Debian 13 leaves them."
  - "The image: a vendor's BMC, a physical server and its screen, a network with DHCP, Debian 13, Xen, OCFS2, a build by a user other than root,
    `hapair update` on the installed system (tried once by hand), and the manual's commands that replace a disk of the RAID."
  - "Encrypted disks: a real TPM, `unlock: tpm` without Tang, Debian 13, Xen, an initramfs with all drivers, and the wizard's questions."
  - "The encrypted link: Debian 13 and Xen. With OCFS2, a node that returns after a power failure may need `hapair recover retry fs-r0`; the cause
    is unknown."
  - "Updates, on rehearsal machines: the order of the stages of `update --release`."
  - "Comparison of the copies, on rehearsal machines: the timer that starts the comparison."
  - "The soak test, on rehearsal machines: a random sequence with four guests or on Debian 13; a link failure during a backup; a live migration
    during a resynchronization; a power failure during `vm add` or `vm grow`; both nodes in standby with copies that differ; and the events that
    add or remove a device or clone a guest."
  - "OCFS2: `node replace`, `vm show`, `vm restart`, `vm stop --force`, `events`, the scenario `own-configuration`, and the manual's procedure
    for a larger disk."
  - "OCFS2: a node that returns with a stale copy while its peer is in standby, and an installation on QEMU machines under KVM. A node's absence
    for ten minutes is proved on Debian 13 only after a power failure, and on Debian 12 only after a disconnected DRBD link or a shutdown."
  - "One mirror per VM: the scenario `vm-sources`, which boots a guest from each kind of source. That scenario runs only with OCFS2."
  - "Xen, commands: `node replace`, `vm show`, `vm restart`, `vm stop --force`, `events`, `recover copies`, `update`, `shutdown`, `drill`, and
    the manual's procedure for a larger disk."
  - "Xen, installation: an installation that runs on one of the nodes, and the installation script that hapair prints."
  - "Xen, features: backups, including the login prompt in a backup's test boot; alerts; the scenario `own-configuration`; a guest that keeps
    crashing; a guest's graphical console on a Unix socket; and live migration through hapair's nftables table."
  - "Backups in the current format (`hapair-backup 2`): Debian 13, a node that stays down or in standby, an interrupted restore from the second
    copy, `backup files` on a file system other than ext4, and a backup in which a program is killed for lack of memory."
  - "`vm import`: real Proxmox VE and ESXi hosts, Windows guests, and a source host with AppArmor or SELinux."
  - "Adding and removing devices: a guest with a `definition`, with the guest agent or with `initial_sync: full`."
  - "Cloning: the timer that resumes a paused guest if the clone is interrupted."
  - "Windows guests: the Hyper-V timers and, on rehearsal machines, the VM generation ID."
  - "Guests: AppArmor on Debian 13 or Ubuntu, swtpm running as a dedicated user on Debian 13, a gateway outside the guest's network, a guest's
    user who has the name of an existing group, and a migration to a node whose disk is full."
