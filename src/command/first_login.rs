//! Instructions for logging in to a new VM.

use crate::answers::{HypervisorKind, Os, Vm};
use crate::run::setup::Setup;

/// Returns the instructions for a VM made from a cloud image or with an installer, and `None` for other VMs.
pub(super) fn advice(setup: &Setup, vm: &Vm) -> Option<String> {
    let (name, own) = (&vm.name, &vm.provisioning);
    if !own.iso.is_empty() {
        let drivers =
            own.os == Some(Os::Windows) && own.iso.len() == 1 && setup.answers.hypervisor.kind == HypervisorKind::Kvm;
        return Some(format!(
            "The installer of {name} is starting.{} To see its screen, and to take the CD out when it is done:\n  {}\n  {}",
            if drivers { " Windows finds its disk only with the virtio drivers, from a second `iso`." } else { "" },
            setup.command(&format!("vm console {name} --vnc")),
            setup.command(&format!("vm change {name} --eject")),
        ));
    }
    let cloud = own.cloud_init.as_ref()?;
    let (user, list) = (&cloud.user, setup.command("vm list"));
    Some(match cloud.address {
        Some((address, _)) => format!("{name} needs a minute for its first boot. Then log in:\n  ssh {user}@{address}"),
        None if setup.answers.hypervisor.kind == HypervisorKind::Kvm => {
            format!(
                "{name} needs a few minutes for its first boot. Then look up its address, and log in:\n  {list}\n  ssh {user}@ADDRESS"
            )
        }
        None => format!(
            "{name} needs a minute for its first boot. Then log in, at the address that your DHCP server has given it:\n  ssh {user}@ADDRESS"
        ),
    })
}
