<domain type="kvm">
  <name>_move-proof</name>
  <memory unit="MiB">8</memory>
  <os><type arch="x86_64" machine="pc-q35-7.2">hvm</type></os>
  <!-- The nodes' own processor, which is the same on both. -->
  <cpu mode="host-model"/>
  <devices>
    <controller type="usb" model="none"/>
    <memballoon model="none"/>
  </devices>
</domain>
