# The operations of the page and the API. src/web/buttons.rs describes the keys.

- id: vm-start
  verb: Start
  command: vm start
  given: name
  happens: "{{ name }} boots on the node that the cluster chooses."
- id: vm-stop
  verb: Shut down
  command: vm stop
  given: name
  left_out: force
  happens: "{{ name }} is asked to shut down, and stays off until you start it."
  pauses: "{{ name }} is off."
  lost: Nothing, unless the guest ignores the request. It is then forced off, and loses what it has not synced.
- id: vm-power-off
  verb: Cut power
  command: vm stop --force
  given: name
  happens: "{{ name }} is forced off at once, even if another operation is waiting for it."
  pauses: "{{ name }} is off."
  lost: Everything that the guest has not synced to its disks.
- id: vm-restart
  verb: Restart
  command: vm restart
  given: name
  left_out: force
  happens: "{{ name }} shuts down and starts again, which applies its pending changes."
  pauses: "{{ name }} is off until it has booted."
  lost: Nothing, unless the guest ignores the request. It is then forced off, and loses what it has not synced.
- id: vm-move
  verb: Move
  command: vm move
  given: name node
  happens: "{{ name }} migrates to {{ node }} while it runs. If the migration fails, the guest stays where it is."
  pauses: "{{ name }} pauses for a moment at the end."
- id: vm-snapshot
  verb: Take snapshot
  command: vm snapshot
  given: name
  left_out: remove
  happens: The current content of the disks of {{ name }} is kept on one node, so that you can roll back to it.
  pauses: Nothing. Only while a node is down, a guest with several disks pauses for a moment.
- id: vm-snapshot-remove
  verb: Remove snapshot
  command: vm snapshot --remove
  given: name label
  happens: The snapshot {{ label }} of {{ name }} is deleted, which frees its space in the pool.
  lost: The snapshot. The VM's current disks don't change.
- id: vm-rollback
  verb: Roll back
  command: vm rollback
  given: name label
  happens: The disks of {{ name }} get the content of the snapshot {{ label }}. The VM stays off.
  lost: Everything that {{ name }} has written since the snapshot.
- id: vm-grow
  verb: Grow disk
  command: vm grow
  given: name
  happens: The disk of {{ name }} grows to {{ size }} on both nodes. Afterwards, enlarge the file system inside the guest.
- id: vm-disk-add
  verb: Add disk
  command: vm disk add
  given: name
  happens: "{{ name }} gets an empty, mirrored disk of {{ size }}."
- id: vm-disk-move
  verb: Move disk
  command: vm disk move
  given: name number
  happens: Disk {{ number }} of {{ name }} is copied to the pool {{ pool }}, on one node after the other. The disk has only one current copy meanwhile.
- id: vm-disk-change
  verb: Change disk
  command: vm disk change
  given: name number
  happens: Later backups of {{ name }} {% if backup == "true" %}include{% else %}leave out{% endif %} disk {{ number }}.
- id: vm-disk-remove
  verb: Delete disk
  command: vm disk remove
  given: name number
  happens: Disk {{ number }} is detached from {{ name }}, and deleted on both nodes.
  lost: All data on that disk.
- id: vm-nic-add
  verb: Add network interface
  command: vm nic add
  given: name
  labels: { bridge: &network [Network, The bridge that the VM is connected to] }
  happens: "{{ name }} gets a network interface on {{ bridge }}."
- id: vm-nic-remove
  verb: Remove network interface
  command: vm nic remove
  given: name card
  happens: The network interface {{ card }} is removed from {{ name }}.
  lost: The guest's connections through that interface.
- id: vm-clone
  verb: Clone
  command: vm clone
  given: name
  labels:
    new: [Name of the clone, ""]
    bridge: [Network, "Without a network, the clone can't disturb the original, whose addresses it may have"]
  happens: A new VM {{ new }} starts with a copy of {% if snapshot %}the snapshot {{ snapshot }}{% else %}the disks{% endif %} of {{ name }}.
  pauses: "{% if snapshot %}Nothing.{% else %}{{ name }} pauses for a moment if it runs.{% endif %}"
- id: vm-change
  verb: Change
  command: vm change
  given: name
  usual: memory vcpus prefer shutdown-timeout cd
  labels:
    bridge: *network
    cd: [CD, An ISO to insert]
    os: [System, The operating system that the virtual hardware is tailored to]
    prefer: [Preferred node, The node on which the VM runs whenever it can]
    after: [Starts after, "VMs that must start before this VM, separated by commas; or none"]
    backup: [Backup schedule, "hourly, daily, weekly or never. Without a value, the pair's schedule applies"]
    check: [Health check, "agent, HOST:PORT, or none"]
    snapshots: [Snapshot schedule, How often a snapshot is taken]
  happens: >-
    {% if eject %}The CDs of {{ name }} are ejected, and their copies on the nodes are deleted.{% else %}The settings of {{ name }} change.
    A new CD and the cluster's options apply at once. New hardware applies when the VM is next started or restarted from here.{% endif %}
- id: vm-add
  verb: Add VM
  command: vm add
  usual: name os memory vcpus disk pool bridge ssh-key
  labels:
    name: [Name, "Letters, digits, dots and hyphens"]
    os: [System, The operating system that the virtual hardware is tailored to]
    memory: [Memory, "Default: 2G, or 4G for Windows"]
    vcpus: [Processors, "Default: 1, or 2 for Windows"]
    disk: [Disk, "Default: 20G, or 64G for Windows, or the size of the image"]
    pool: [Pool, Where the disk is stored]
    bridge: *network
    ssh-key: [SSH key, "Only for a cloud image: paste your public key, and log in as cloud-user"]
    cd: [Second CD, "An additional ISO, such as the virtio drivers for Windows"]
  happens: >-
    A VM {{ name }} is created and started.
    {% if iso %}It boots the installer from the ISO, and has an empty, mirrored disk.{% elif from %}Its mirrored disk gets a copy of the image.{% endif %}
- id: vm-import
  verb: Import
  command: vm import
  happens: >-
    {% if not guests %}The guests of {{ source }} are listed.{% elif discard %}The unfinished import is deleted.{% else %}The disks are copied
    from {{ source }} while the guests run there.{% endif %}{% if cut_over %} Each guest is then shut down there, and started on this pair.{% endif %}
  pauses: "{% if cut_over %}Each guest is off from its shutdown until it has booted here.{% else %}Nothing.{% endif %}"
- id: vm-remove
  verb: Remove
  command: vm remove
  given: name
  labels: { delete-disk: ["", Also delete the VM's disks and snapshots on both nodes] }
  happens: "{{ name }} is no longer a VM of the pair. {% if delete_disk %}Its disks are deleted on both nodes.{% else %}Its disks stay, and are listed under Storage.{% endif %}"
  pauses: If {{ name }} runs, it is shut down.
  lost: "{% if delete_disk %}All data and snapshots of {{ name }}. Its backups stay.{% else %}Nothing.{% endif %}"
- id: node-drain
  verb: Drain
  command: node drain
  given: name
  happens: The VMs of {{ name }} migrate to the other node, and {{ name }} goes into standby. No VM can fail over until you resume the node.
  pauses: &migration Each VM that migrates pauses for a moment.
- id: node-resume
  verb: Resume
  command: node resume
  given: name
  happens: "{{ name }} leaves standby, catches up with its peer's data, and can run VMs again."
  pauses: *migration
- id: node-reboot
  verb: Reboot
  command: node reboot
  given: name
  happens: "{{ name }} is drained, rebooted and resumed. No VM can fail over meanwhile."
  pauses: *migration
- id: node-replace
  verb: Replace machine
  command: node replace
  given: name
  happens: A new machine takes the place of {{ name }}, and gets a copy of all data. At the end, the new machine is fenced once as a test.
  pauses: One VM migrates to the new machine and back.
  lost: &erased Whatever the new disk contains.
- id: node-replace-disk
  verb: Replace disk
  command: node replace-disk
  given: name
  happens: The new disk of {{ name }} gets a copy of the other node's data.
  lost: *erased
- id: recover-retry
  verb: Try again
  command: recover retry
  given: name
  happens: The cluster forgets the failures of {{ name }}, and starts it if it should run.
- id: recover-dismiss
  verb: Dismiss
  command: recover dismiss
  given: name
  happens: The report that {{ name }} was forced off disappears. The History keeps the event.
- id: recover-alone
  verb: Run alone
  command: recover alone
  given: name
  happens: "{{ name }} is told that its peer is off, and runs all VMs alone."
  lost: If the peer is in fact running, both nodes write to the same disks, and data is destroyed. Check the peer's power first.
- id: recover-copies
  verb: Repair the copies
  command: recover copies
  happens: The blocks in which the two copies differ get the version of {{ keep }}.
  lost: The other node's version of those blocks.
- id: recover-split-brain
  verb: End the split brain
  command: recover split-brain
  happens: The data of {{ keep }} overwrites the other node's copy.
  pauses: A VM that runs on the discarded copy is stopped.
  lost: What was written on the other node since the split. With a mirror for each VM, that copy stays as a snapshot.
- id: install
  verb: Install
  command: install
  left_out: continue-after-reboot skip-fencing-proof
  happens: Whatever differs from the pair's configuration is set up again on both nodes.
  pauses: &fencing_test Nothing, unless the fencing has to be tested again, which switches each node off once.
- id: step
  verb: Run the step
  command: step
  given: id
  left_out: skip-fencing-proof with-needs
  happens: The step {{ id }} of the install runs again.
  pauses: *fencing_test
- id: update
  verb: Update
  command: update
  happens: One node after the other is drained, updated and restarted. No VM can fail over meanwhile.
  pauses: Each VM that migrates pauses for a moment.{% if release %} Under Xen, each guest is restarted once.{% endif %}
- id: config-rotate-keys
  verb: Replace the keys
  command: config rotate-keys
  happens: The keys of Corosync, DRBD, the encrypted link and the nodes' SSH are replaced.
- id: encryption-unlock
  verb: Unlock
  command: encryption unlock
  given: name
  left_out: key-file
  input: recovery-key
  happens: The encrypted disks of {{ name }} are unlocked with the recovery key, and the node joins the cluster.
- id: backup-vm
  verb: Back up
  command: backup run
  given: name
  happens: "{{ name }} is backed up to the repository."
  pauses: &backup The guest's writes wait for a moment while the backup's snapshot is taken.
- id: backup-run
  verb: Back up VMs
  command: backup run
  labels: { vms: [VMs, "Names, separated by spaces. Without names, all VMs are backed up"] }
  happens: One VM after the other is backed up to the repository.
  pauses: *backup
- id: backup-verify
  verb: Verify a backup
  command: backup verify
  given: name
  happens: A backup of {{ name }} is booted on the idle node, without a network, and is then discarded.
- id: backup-restore
  verb: Restore
  command: backup restore
  given: name
  left_out: all
  labels:
    as: [Restore as, "The name of a new VM. With the name of an existing VM, that VM's disks are overwritten; shut the VM down first"]
    bridge: [Network, "By default as in the backup. A copy of a VM that still exists gets no network"]
  happens: &restore The backup is written to the VM {% if new_name %}{{ new_name }}{% else %}of the same name{% endif %}. If there is no such VM, it is created.
  lost: &overwritten If that VM exists, everything on its disks. You are then asked for its name.
- id: backup-restore-any
  verb: Restore
  command: backup restore
  happens: *restore
  lost: *overwritten
- id: alerts-test
  verb: Test the alerts
  command: alerts test
  happens: Each node sends a test message to every recipient.
- id: pool-add
  verb: Add pool
  command: pool add
  happens: A pool {{ name }} is created on {{ devices }}.
  lost: &device "{% if erase %}All data on the devices that you have named for erasing.{% else %}Nothing. A device that holds data is refused.{% endif %}"
- id: pool-grow
  verb: Grow pool
  command: pool grow
  happens: The pool is enlarged by {{ devices }} on each node.
  lost: *device
- id: pool-remove
  verb: Remove pool
  command: pool remove
  given: name
  happens: The empty pool {{ name }} is removed, and its devices are released.
- id: witness-add
  verb: Add witness
  command: witness add
  usual: login host-key
  happens: The witness gets a vote.{% if not vote_only %} Each node is then drained, reset by its watchdog, and fenced once as a test.{% endif %}
  pauses: *migration
- id: witness-remove
  verb: Remove witness
  command: witness remove
  happens: The witness loses its vote. If the pair was fenced by watchdogs, each node is drained and fenced once as a test.
  pauses: *migration
- id: shutdown
  verb: Shut the pair down
  command: shutdown
  happens: All VMs shut down, and both nodes are powered off.
  pauses: Everything, until both nodes are switched on again.
- id: startup
  verb: Start the pair
  command: startup
  happens: Both nodes are switched on, and the VMs start.
- id: settings-backup
  verb: Save
  title: Backups
  command: config set
  section: backup
  usual: repository password schedule at keep-last keep-daily keep-weekly keep-monthly files
  labels:
    at: [Start time, "By the nodes' clocks. An hourly schedule uses only the minute"]
    files: [Restore single files, Installs libguestfs on the nodes]
  happens: >-
    {% if delete %}The nodes stop making backups. The repository keeps the backups that it has.{% else %}The settings are stored as a new
    revision, and are applied on both nodes.{% endif %}
  lost: >-
    {% if delete or password or copy_password %}The pair forgets any password that it no longer uses. Without your own copy of that password, you
    can't restore the backups that were made with it. {% endif %}
    {%- if keep_last or keep_daily or keep_weekly or keep_monthly %}Backups that the new rules don't keep are removed later.
    {%- elif not (delete or password or copy_password) %}Nothing.{% endif %}
- id: settings-alerts
  verb: Save
  title: Alerts
  command: config set
  section: alerts
  usual: mail smtp webhook heartbeat
  labels:
    mail: [Recipients, "Email addresses, separated by commas"]
    smtp: [Mail server, "smtp://HOST or smtps://USER:PASSWORD@HOST. Without a server, the nodes use sendmail"]
  happens: &settings >-
    {% if delete %}These settings are removed{% else %}The settings are stored{% endif %} in a new revision, which is applied on both nodes.
- id: settings-network
  verb: Save
  title: Networks
  command: config set
  section: networks[]
  happens: >-
    {% if delete %}hapair stops managing this bridge. The bridge stays on the nodes; the manual's page on networks says how to remove it
    there.{% else %}The bridge is set up on both nodes, and the settings are stored as a new revision.{% endif %}
  pauses: >-
    {% if delete %}Nothing.{% else %}If the interface has addresses, they move to the bridge, which interrupts their connections for a
    moment.{% endif %}
- id: settings-ups
  verb: Save
  title: UPS
  command: config set
  section: ups[]
  usual: driver port server feeds
  happens: *settings
