# shellcheck shell=sh
# Makes the pair of a bench one that is configured by hand: DRBD's and Corosync's defaults, LINBIT's agent and fence handler,
# VirtualDomain, and the same fencing devices. `files` on each node, then `cluster VM...` on one. The timeouts and the intervals are
# long: these agents start many processes, and with the usual ones their monitors would keep a lab node's one processor from the takeover.
set -eu

if [ "$1" = files ]; then
	sed -i '/^ *\(token\|consensus\):/d' /etc/corosync/corosync.conf
	sed -i '/^ *\(timeout\|ping-timeout\|ping-int\|ko-count\) /d' /etc/drbd.d/vm-*.res
	sed -i 's|^\( *fence-peer\) .*|\1 "/usr/lib/drbd/crm-fence-peer.sh";|; s|^\( *\)unfence-peer .*|\1after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";|' \
		/etc/drbd.d/fencing.res
	sed -i '/ join$/d' /etc/systemd/system/pacemaker.service.d/50-hapair.conf
	rm -f /etc/systemd/system/libvirtd.service.d/50-hapair.conf
	systemctl disable --quiet hapair-drbd
	systemctl daemon-reload
	drbdadm adjust all
	exit
fi

shift
corosync-cfgtool -R >/dev/null
# The guests keep running, and the new agents find them.
crm_attribute --name maintenance-mode --update true
crm_resource --wait
cibadmin --delete-all --force --xpath '//rsc_order' 2>/dev/null || :
for vm; do
	crm_resource -r "$vm" --get-parameter config >"/run/config-$vm"
	cibadmin -Q --xpath "//rsc_location[@id='loc-$vm']" | sed 's/.* node="\([^"]*\)".*/\1/' >"/run/home-$vm"
	cibadmin -D --xpath "//rsc_location[@id='loc-$vm']"
done
cibadmin --delete-all --force --xpath '//primitive[@provider="hapair"]'
crm_resource --wait
crm_resource --refresh >/dev/null
for vm; do
	cibadmin -M -c -o configuration --xml-pipe <<END
<configuration>
  <resources>
    <clone id="ms-$vm">
      <meta_attributes id="ms-$vm-meta">
        <nvpair id="ms-$vm-promotable" name="promotable" value="true"/>
        <nvpair id="ms-$vm-notify" name="notify" value="true"/>
        <nvpair id="ms-$vm-clone-max" name="clone-max" value="2"/>
      </meta_attributes>
      <primitive id="drbd-$vm" class="ocf" provider="linbit" type="drbd">
        <instance_attributes id="drbd-$vm-params"><nvpair id="drbd-$vm-resource" name="drbd_resource" value="vm-$vm"/></instance_attributes>
        <operations>
          <op id="drbd-$vm-promoted" name="monitor" interval="290s" role="Promoted" timeout="300s"/>
          <op id="drbd-$vm-unpromoted" name="monitor" interval="310s" role="Unpromoted" timeout="300s"/>
          <op id="drbd-$vm-start" name="start" interval="0s" timeout="300s"/>
          <op id="drbd-$vm-promote" name="promote" interval="0s" timeout="300s"/>
          <op id="drbd-$vm-notify" name="notify" interval="0s" timeout="300s"/>
          <op id="drbd-$vm-stop" name="stop" interval="0s" timeout="300s"/>
        </operations>
      </primitive>
    </clone>
    <primitive id="$vm" class="ocf" provider="heartbeat" type="VirtualDomain">
      <instance_attributes id="$vm-params">
        <nvpair id="$vm-config" name="config" value="$(cat "/run/config-$vm")"/>
        <nvpair id="$vm-hypervisor" name="hypervisor" value="qemu:///system"/>
      </instance_attributes>
      <operations>
        <op id="$vm-monitor" name="monitor" interval="300s" timeout="300s"/>
        <op id="$vm-start" name="start" interval="0s" timeout="300s"/>
        <op id="$vm-stop" name="stop" interval="0s" timeout="300s"/>
      </operations>
    </primitive>
  </resources>
  <constraints>
    <rsc_location id="loc-$vm" rsc="$vm" node="$(cat "/run/home-$vm")" score="100"/>
    <rsc_colocation id="$vm-on-drbd" rsc="$vm" with-rsc="ms-$vm" with-rsc-role="Promoted" score="INFINITY"/>
    <rsc_order id="$vm-after-drbd" first="ms-$vm" first-action="promote" then="$vm" then-action="start"/>
  </constraints>
</configuration>
END
done
crm_resource --wait
crm_attribute --name maintenance-mode --delete >/dev/null
sleep 2
crm_resource --wait
crm_attribute --name load-threshold --delete >/dev/null
