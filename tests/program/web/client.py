"""Manages a VM from its creation to its removal, with a client that was generated from the OpenAPI description."""

import sys
import time

from hapair_client import AuthenticatedClient, models
from hapair_client.api.administrator import run_vm_add, run_vm_change, run_vm_remove
from hapair_client.api.default import events, job, nodes, pools, snapshots, status, vm, vms
from hapair_client.api.operator import run_vm_move, run_vm_power_off, run_vm_snapshot

client = AuthenticatedClient(base_url=sys.argv[1], token=sys.argv[2], verify_ssl=False)


def finish(started: models.Job) -> None:
    while (current := job.sync(started.id, client=client)).exit_code is None:
        time.sleep(0.2)
    assert current.exit_code == 0, current.output


def shop() -> models.VmWithAddresses:
    return vm.sync("shop", client=client)


finish(run_vm_add.sync(client=client, body=models.VmAdd(name="shop", vcpus=2, image="blank", bridge="none")))
assert (shop().state, shop().hardware.vcpus) == ("runs", 2)
assert "shop" in pools.sync(client=client)[0].vms
other = next(node.name for node in nodes.sync(client=client) if "shop" not in node.vms)
finish(run_vm_move.sync(client=client, body=models.VmMove(name="shop", node=other)))
assert shop().node == other
finish(run_vm_change.sync(client=client, body=models.VmChange(name="shop", memory="1G")))
assert shop().hardware.memory_mib == 1024 and shop().pending
finish(run_vm_snapshot.sync(client=client, body=models.VmSnapshot(name="shop", label="one")))
assert [snapshot.name for snapshot in snapshots.sync("shop", client=client)] == ["one"]
finish(run_vm_power_off.sync(client=client, body=models.VmPowerOff(name="shop")))
assert shop().state == "off"
finish(run_vm_remove.sync(client=client, body=models.VmRemove(name="shop", delete_disk=True, confirm="shop")))
assert "shop" not in [each.name for each in vms.sync(client=client)]
assert events.sync(client=client, vm="shop") and status.sync(client=client).healthy
