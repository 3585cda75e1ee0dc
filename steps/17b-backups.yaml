id: backups
title: Set up the backups of the VMs
section: Backups
why: |
  A mirror is not a backup: what a guest deletes is deleted on both nodes. With `backup` in the answers, each node gets
  restic, the repository's password, and a timer. The repository is created unless it exists. If you delete `backup`
  from the answers, this step removes what it installed; the repository stays as it is.
warnings:
  - Keep a copy of the repository's password outside the pair. Without it, no backup can be read.
trouble:
  - "`the nodes don't see the same repository`: a repository that is a folder has to be on storage that both nodes mount, such as NFS."
  - "`the server refuses the login`: add the public key of each node's root, which the message shows, to the server's authorized_keys."
verify: "`hapair backup run`, then `hapair backup verify VM`"
needs: [vms]
when: { backup: [set, removed] }
takes: a minute
actions:
  - packages:
      names: restic ca-certificates
    when: &set { backup: set }
  - packages:
      names: guestfish libguestfs-xfs fuse3
    when: { backup_files: set }
  - own-program: { path: /usr/local/bin/hapair }
    when: *set
  # Runs this check before the backup program of an earlier release is replaced.
  - command:
      title: check that hapair runs on the node
      run: [sh, -c, "echo 'the backups need this release of hapair on the node; install its package there' >&2; exit 1"]
      unless: [sh, -c, "PATH=/usr/local/bin:/usr/bin hapair backup-node --help"]
    when: *set
  - file: { path: /etc/hapair/backup/config.json, template: backup/config.json.tera }
    when: *set
  - file: { path: /usr/local/lib/hapair/backup/ssh, template: backup/ssh.tera, mode: "0755" }
    when: *set
  # This file tells a later install that there is something to remove.
  - file: { path: /usr/local/sbin/hapair-backup, template: backup/program.tera, mode: "0755" }
    when: *set
  - file:
      path: /etc/hapair/backup/wanted
      content: "{{ backup.settings }}"
      mode: "0600"
      secret: "true"
    when: *set
  # Runs on one node first, so that only one node creates the repository.
  - command:
      title: open the repository, or create it
      run: &connect [/usr/local/sbin/hapair-backup, connect]
      unless: &connected [/usr/local/sbin/hapair-backup, is_connected]
      timeout: "900"
      scope: pair
    when: *set
  - command:
      title: check that both nodes reach the same repository
      run: *connect
      unless: *connected
      undo:
        - sh
        - -c
        - |
          for pool in /dev/hapair /dev/hapair_*; do [ ! -d "$pool" ] || lvremove -q -y --select 'lv_name =~ ^_backup' "${pool#/dev/}" || exit; done
          rm -rf /var/lib/hapair/last-backup /etc/hapair/backup/settings
      timeout: "900"
    when: *set
  - file:
      path: "/etc/hapair/backup/vms/{{ vm.name }}"
      template: backup/vm.tera
      mode: "0600"
      secret: "true"
    when: { backup: set, image: [demo, file, from, blank] }
    for: vms
  - file: { path: /etc/systemd/system/hapair-backup.service, template: backup/backup.service.tera }
    when: *set
  - file: { path: /etc/systemd/system/hapair-backup.timer, template: backup/backup.timer.tera }
    when: *set
  - file: { path: /etc/systemd/system/hapair-backup-room.service, template: backup/room.service.tera }
    when: &thin { backup: set, layout: drbd-per-vm }
  - file: { path: /etc/systemd/system/hapair-backup-room.timer, template: backup/room.timer.tera }
    when: *thin
  - service: { name: hapair-backup-room.timer, enabled: "true", active: "true" }
    when: *thin
  - service: { name: hapair-backup.timer, enabled: "true", active: "true" }
    when: *set
  - command:
      title: stop the backups
      run:
        - sh
        - -c
        - |
          for timer in hapair-backup hapair-backup-room; do systemctl disable --now $timer.timer; done
          systemctl stop 'hapair-backup*.service'
          # After a power failure, the timer would have removed the temporary volumes and files of the last job.
          for list in /var/lib/hapair/scratch-*; do
            [ ! -e "$list" ] || /usr/local/sbin/hapair-backup clean "${list#*/scratch-}"
          done
          for pool in /dev/hapair /dev/hapair_*; do [ ! -d "$pool" ] || lvremove -q -y --select 'lv_name =~ ^_backup' "${pool#/dev/}" || exit; done
          rm -rf /etc/hapair/backup /var/cache/hapair-backup /var/lib/hapair/backup-* /var/lib/hapair/last-backup \
            /usr/local/lib/hapair/backup /etc/systemd/system/hapair-backup* /usr/local/sbin/hapair-backup
      unless: [test, "!", -e, /usr/local/sbin/hapair-backup]
    when: { backup: removed }
