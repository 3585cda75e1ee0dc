# Bridges, a cloud image, and installers.
cluster: web
nodes:
  - { name: node1, ssh: root@192.0.2.1, address: 10.0.0.1 }
  - { name: node2, ssh: root@192.0.2.2, address: 10.0.0.2 }
storage: { device: /dev/sda3, layout: drbd-per-vm }
hypervisor: { kind: kvm }
fencing: { method: ssh, accept_unsafe: ssh }
networks:
  - { bridge: br0, interface: eno1 }
  - { bridge: dmz, interface: eno1, vlan: 20 }
vms:
  - name: web
    from: node1:/srv/debian.qcow2
    disk: 20G
    bridge: br0
    cloud_init:
      ssh_keys: ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@desk"]
      address: 192.0.2.10/24
      gateway: 192.0.2.254
  - { name: dc01, os: windows, firmware: uefi, tpm: true, image: blank, disk: 64G, bridge: dmz, iso: ["node1:/srv/windows.iso", "node2:/srv/virtio.iso"] }
