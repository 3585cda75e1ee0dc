usage: hapair node replace NODE, hapair node replace-disk NODE
title: "Prepare for the new hardware of {{ node }}"
why: |
  Checks that the other node has all data, records what differs in the answers, and runs the install, which
  copies from the other node and never the other way. A new machine is then fenced once, to prove its fencing.
  The other node and the witness no longer accept the old machine's SSH keys, and the pair gets new keys, as
  with `hapair config rotate-keys`. At the end a running VM is moved to the node and back.
refused:
  - the node is a healthy member of the pair
  - the other node is down, has no quorum, or lacks a good copy
  - the new host key has not been confirmed
  - the new device is smaller than the other node's, or holds anything and --erase does not name it
actions:
  - on: "{{ peer }}"
    script:
      title: "end the standby of {{ node }}"
      files: [unstandby.sh]
      args: ["{{ node }}"]
      wait: 30
