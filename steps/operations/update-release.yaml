usage: hapair update --release ID
title: "Download {{ release }}"
why: |
  Shows what the upgrade would install and remove, and downloads the packages on both nodes. The nodes are
  then upgraded one after the other, as `hapair explain update-release-node` describes. Once both run the new
  release, the install brings them up to date, and each node is fenced once to prove its fencing. The upgrade
  can't be undone.
consent: >-
  One node after the other is upgraded to {{ release }}, which can't be undone.{% if xen %} Xen can't
  migrate between these releases: EVERY GUEST IS SHUT DOWN AND STARTED ONCE.{% endif %}
refused:
  - "`hapair update` would be refused, or has packages to upgrade"
  - "`hapair install` has something to do"
  - a package source lacks the new release
example: { run: "1", release: debian-13, xen: false, suites: [bookworm, trixie], packages: [] }
actions:
  - script:
      title: download the packages
      files: [apt.sh, next_release.sh, download_release.sh]
      args: ["{{ run }}", "{{ suites[0] }}", "{{ suites[1] }}"]
      more_args: packages
      timeout: 14400
