# What the counter of a drill needs on a pair where each VM has its own mirror: a mirror too, and an agent.
id: counter
title: Start the counter, with its own mirror
section: ""
why: A drill does not open the disks of the VMs. The counter's disk is mirrored in the same way as theirs.
actions:
  - file:
      path: "/etc/drbd.d/{{ vm.mirror }}.res"
      template: drbd/vm.res.tera
      mode: "0600"
      secret: "true"
    for: vms
  - thin-volumes:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      volumes: "{% for vm in vms %}{% for volume in vm.volumes %}{{ volume.backing }} {{ volume.backing_mib }} {% endfor %}{% endfor %}"
  - drbd-connection:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ vm.mirror }}"
      minor: "{{ vm.number }}"
      dialect: "{{ drbd.dialect }}"
      port: "{{ vm.port }}"
      files: ["/etc/drbd.d/{{ vm.mirror }}.res", "{{ platform.paths.drbd_fencing }}"]
    for: vms
  - drbd-sync:
      nodes: ["{{ nodes[0].name }}", "{{ nodes[1].name }}"]
      resource: "{{ vm.mirror }}"
      minor: "{{ vm.number }}"
      dialect: "{{ drbd.dialect }}"
      mode: skip
      demote: "true"
      link_bytes_per_second: "{{ drbd.link_bytes_per_second }}"
    for: vms
  - file:
      path: /usr/local/sbin/hapair-stand-in
      template: vm/stand-in.tera
      mode: "0755"
  - file:
      path: "{{ platform.paths.agents }}/counter"
      template: vm/counter-agent.tera
      mode: "0755"
  - file:
      path: "{{ vm.config }}"
      template: "{{ vm.definition }}"
    for: vms
  - file:
      path: "{{ vm.dir }}/counter"
      content: "10 /run/hapair/drill.acks\n"
    for: vms
  - cib:
      title: "the counter {{ vm.name }}"
      section: configuration
      template: cib/mirrored-vm.xml.tera
    for: vms
