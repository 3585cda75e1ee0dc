usage: hapair vm stop VM --force
title: "Cut the power of {{ vm }}"
why: |
  Forces off a guest that hangs. The guest gets no time to shut down, so what it has not synced is lost. The
  VM stays off until you start it, and does not count as crashed. The command takes no lock, so it also works while
  another run waits for the guest. If that run is `hapair vm restart`, it continues and starts the VM.
refused:
  - a pool is full, because the stop would hang and the node would be fenced
  - the VM's node can't be reached, or is lost and has not been fenced yet
  - the cluster does not manage the VM, as in maintenance mode
example: { limit: 900, begins_stop: true }
actions:
  - on: "{{ host }}"
    if: host
    script:
      title: "keep the cluster from asking {{ vm }} to shut down"
      files: [no_button.sh]
      args: ["{{ vm }}"]
  - on: "{{ cluster_node }}"
    if: begins_stop
    script:
      title: "tell the cluster to keep {{ vm }} off"
      files: [keep_off.sh]
      args: ["{{ vm }}"]
  - on: "{{ host }}"
    if: host
    script:
      title: "cut the power of {{ vm }}"
      files: [locate.sh, power_off.sh]
      args: ["{{ vm }}", "{{ kvm }}", "{{ begins_stop }}"]
      wait: "300"
  - include: vm-stop
    if: begins_stop
summary: "{% if not begins_stop %}If a restart was waiting for {{ vm }}, that restart starts the VM again.{% endif %}"
