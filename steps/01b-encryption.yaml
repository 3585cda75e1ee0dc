id: encryption
title: Give the nodes the key of their encrypted disks
section: Disc partition
why: |
  Every device that a pool gets from now on is encrypted with LUKS2. All devices of the pair have one key, which is also
  your recovery key. Each node stores that key only sealed by Clevis, so the node needs its TPM, the Tang server or both to
  unlock its disks. At boot, hapair-unlock.service keeps trying until the node is unlocked; until then, the node stays out
  of the cluster. This step does not encrypt existing pools: `hapair encryption enable` does.
tutorial: |
  The page encrypts nothing.
trouble:
  - "`this node has no TPM 2.0`: turn the TPM on in the firmware's setup, or use `unlock: tang`."
  - "`the Tang server does not answer`: start the server, and open its port for both nodes."
verify: "`hapair-crypt test` succeeds on both nodes, and `lsblk` shows a device of the type crypt below each pool"
needs: [hosts]
when: { init: systemd, encryption: [set, removed] }
takes: half a minute
actions:
  - command:
      title: check that the node has a TPM
      run: ["false"]
      unless: [sh, -c, '[ -c /dev/tpmrm0 ] || { echo "this node has no TPM 2.0: turn it on in the firmware, or use unlock: tang" >&2; exit 121; }']
    when: { unlock_by_tpm: set }
  - packages:
      names: cryptsetup-bin clevis curl
    when: &set { encryption: set }
  - packages:
      names: clevis-tpm2
    when: { unlock_by_tpm: set }
  - tang-server: {}
    when: { tang_on_witness: set }
  - file: { path: &script /usr/local/sbin/hapair-crypt, template: encryption/script.tera, mode: "0755" }
    when: *set
  - disk-key: { stage: offer }
    when: *set
  - disk-key: { stage: copy }
    when: *set
  - command:
      title: seal the disk key as the answers say
      run: [*script, reseal]
      unless: [*script, is-sealed]
    when: *set
  - file: { path: &unlock /etc/systemd/system/hapair-unlock.service, template: encryption/unlock.service.tera }
    when: *set
  - file: { path: &resume /etc/systemd/system/hapair-encrypt.service, template: encryption/encrypt.service.tera }
    when: *set
  - file: { path: &test /etc/systemd/system/hapair-unlock-test.service, template: encryption/test.service.tera }
    when: *set
  - file: { path: &timer /etc/systemd/system/hapair-unlock-test.timer, template: encryption/test.timer.tera }
    when: *set
  - command:
      title: unlock the encrypted devices
      run: [*script, unlock]
      unless: [*script, is-unlocked]
    when: *set
  - service: { name: hapair-unlock, enabled: "true" }
    when: *set
  - service: { name: hapair-encrypt, enabled: "true" }
    when: *set
  - service: { name: hapair-unlock-test.timer, enabled: "true", active: "true" }
    when: *set

  - command:
      title: remove the disk key, which no device uses
      run:
        - sh
        - -c
        - 'systemctl disable --now hapair-unlock-test.timer hapair-encrypt hapair-unlock; rm -f "$@" /var/lib/hapair/recovery-key-given /etc/hapair/disk-key.*'
        - sh
        - *script
        - *unlock
        - *resume
        - *test
        - *timer
      unless:
        - sh
        - -c
        - |
          [ -e /etc/hapair/disk-key.jwe ] || exit 0
          lsblk -nro FSTYPE,LABEL | grep -qxE "crypto_LUKS hapair(-system)?:$1" || exit 1
          echo "the pools are encrypted, and hapair does not decrypt them: put the section encryption back into the answers" >&2
          exit 121
        - sh
        - "{{ cluster }}"
    when: { encryption: removed }
