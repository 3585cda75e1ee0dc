<domain type="kvm">
  <name>vm01</name>
  <uuid>32f73c83-998c-899b-8ea4-8eefaa82f434</uuid>
  <memory unit="MiB">128</memory>
  <vcpu>1</vcpu>
  <os>
    <type arch="x86_64" machine="pc-q35-7.2">hvm</type>
    <kernel>/drbd0/kvm/vm01/vmlinuz</kernel>
    <initrd>/drbd0/kvm/vm01/initrd.img</initrd>
    <cmdline>console=ttyS0 panic=10</cmdline>
    <boot dev="hd"/>
  </os>
  <features><acpi/></features>
  <!-- The nodes' own processor, which is the same on both. -->
  <cpu mode="host-model"/>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>restart</on_crash>
  <devices>
    <disk type="file" device="disk">
      <!-- Without the host's cache: the other node reads the same file after a migration. -->
      <driver name="qemu" type="raw" cache="none"/>
      <source file="/drbd0/kvm/vm01/vm01-disk0.img"/>
      <target dev="vda" bus="virtio"/>
    </disk>
    <serial type="pty"/>
    <console type="pty"/>
    <disk type="file" device="cdrom">
      <driver name="qemu" type="raw"/>
      <target dev="sdf" bus="sata"/>
      <readonly/>
    </disk>
    <!-- Each disk or card that is added to the running guest takes a free port. -->
    <controller type="pci" index="0" model="pcie-root"/>
    <controller type="pci" index="1" model="pcie-root-port"/>
    <controller type="pci" index="2" model="pcie-root-port"/>
    <controller type="pci" index="3" model="pcie-root-port"/>
    <controller type="pci" index="4" model="pcie-root-port"/>
    <controller type="pci" index="5" model="pcie-root-port"/>
    <controller type="pci" index="6" model="pcie-root-port"/>
    <controller type="pci" index="7" model="pcie-root-port"/>
    <controller type="pci" index="8" model="pcie-root-port"/>
    <controller type="pci" index="9" model="pcie-root-port"/>
    <controller type="pci" index="10" model="pcie-root-port"/>
    <controller type="pci" index="11" model="pcie-root-port"/>
    <controller type="pci" index="12" model="pcie-root-port"/>
    <!-- On a socket that only root can open: `hapair vm console` relays it. -->
    <graphics type="vnc"><listen type="socket"/></graphics>
    <video><model type="vga"/></video>
    <input type="tablet" bus="usb"/>
    <channel type="unix"><target type="virtio" name="org.qemu.guest_agent.0"/></channel>
    <rng model="virtio"><backend model="random">/dev/urandom</backend></rng>
    <!-- A guest is reset when its kernel panics, or when it stops feeding a watchdog that it has started. Without an address of
         its own the watchdog would need a PCI bridge, which renumbers the slots, and so the guest's network interfaces. -->
    <panic model="isa"/>
    <watchdog model="i6300esb" action="reset">
      <address type="pci" domain="0x0000" bus="0x00" slot="0x10" function="0x0"/>
    </watchdog>
  </devices>
</domain>
