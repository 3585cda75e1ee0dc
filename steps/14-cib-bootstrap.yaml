id: cib-bootstrap
title: Load the cluster's properties
section: bootstrap.xml
why: |
  The cluster properties say what the cluster does when something goes wrong: fence a node that it has lost, stop
  everything without quorum, leave a VM where it is when its old node comes back. hapair loads the properties with the
  cluster's own tool and reads them back; the CIB file on disk must never be edited while the cluster runs.
tutorial: |
  The page loads ten properties with `cibadmin -C crm_config -x bootstrap.xml`. Without `-o` that prints the help (a
  reader asked why), and a second `-C` says "File exists". hapair uses `cibadmin -M -c -o crm_config`, create or
  modify, which can be repeated without an error. The ten properties today:
    transition-idle-timeout=60           was unknown even then (the name was cluster-delay): cluster-delay=60s
    default-resource-stickiness          now a resource default: resource-stickiness; INFINITY means that nothing moves back by itself
    default-resource-failure-stickiness  now migration-threshold, the number of failures that move a resource. With INFINITY and -500 nothing
                                         ever moved, since INFINITY minus 500 is INFINITY; with hapair three failures are enough.
    stonith-enabled=true                 unchanged, and never false. Until a fencing device exists the cluster starts nothing, and rightly so
    stonith-action=reboot                unchanged
    symmetric-cluster=true               unchanged
    no-quorum-policy=stop                unchanged; with Corosync it needs two_node (step messaging), or one node of two never has quorum
    stop-orphan-resources=true           unchanged
    stop-orphan-actions=true             unchanged
    is-managed-default=true              now a resource default: is-managed=true
  Added: stonith-timeout=120s (a reboot takes time), failure-timeout=120s (failures expire: a VM that failed on one node
  must not stay down when the other is lost), and a default timeout of 120 s for operations, since 20 s are too short
  for a busy dom0. With load-threshold=0%, busy guests don't make the cluster do one thing at a time.
trouble:
  - "cibadmin prints its help, or `Required section was missing`: `-o` is missing in front of crm_config."
  - "`The object already exists` (21; 108 today): load the file with `-M` (modify) instead of `-C`."
  - "A property has no effect: check its spelling, since no version reports an unknown property name."
verify: "`cibadmin -Q -o crm_config` shows the properties; `crm_attribute -G -n stonith-enabled` says value=true (Ubuntu 7.10: `cibadmin -Q -o crm_config`)"
needs: [messaging]
takes: a few seconds
actions:
  - cib:
      title: the cluster's properties
      section: crm_config
      template: cib/crm_config.xml.tera
    when: { messaging: corosync }
  - cib:
      title: the resource defaults
      section: rsc_defaults
      template: cib/rsc_defaults.xml.tera
    when: { messaging: corosync }
  - cib:
      title: the operation defaults
      section: op_defaults
      template: cib/op_defaults.xml.tera
    when: { messaging: corosync }

  - file:
      path: /root/cluster/load.sh
      template: heartbeat/load.sh.tera
      mode: "0755"
    when: { messaging: heartbeat }
  - file:
      path: /root/cluster/bootstrap.xml
      template: cib/0.6/bootstrap.xml.tera
    when: { messaging: heartbeat }
  - command:
      title: load the cluster's properties
      run: [sh, /root/cluster/load.sh, load, crm_config, /root/cluster/bootstrap.xml]
      unless: [sh, /root/cluster/load.sh, check, crm_config, /root/cluster/bootstrap.xml]
      # The CIB accepts no changes until a controller (DC) is elected.
      wait: "120"
      scope: pair
    when: { messaging: heartbeat }
