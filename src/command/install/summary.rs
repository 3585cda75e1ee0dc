//! The closing lines of an install.

use crate::answers::Layout;
use crate::command::plan::NOTHING_TO_DO;
use crate::run::setup::Setup;

/// Returns the closing lines: what was built, and what to do next. `messaging` is the platform's cluster messaging
/// layer.
pub(super) fn summary(setup: &Setup, messaging: &str, changed: usize, single: bool) -> Vec<String> {
    if changed == 0 {
        return vec![NOTHING_TO_DO.to_owned()];
    }
    if single {
        return Vec::new();
    }
    let ([first, second], storage) = (&setup.answers.nodes, &setup.answers.storage);
    if second.later {
        return vec![
            format!("{} is ready for VMs. NOTHING IS REDUNDANT until {} has joined.", first.name, second.name),
            format!("To list the guests of another host: {}", setup.command("vm import HOST")),
            format!(
                "When {} is free: {}, and install again.",
                second.name,
                crate::diagnosis::status::single::HOW_TO_JOIN
            ),
        ];
    }
    let vms: Vec<&str> = setup.answers.vms.iter().map(|vm| vm.name.as_str()).collect();
    let (shared, vms) = match storage.layout {
        Layout::Ocfs2 => (format!("{} on both, mirrored by DRBD ({})", storage.mount, storage.resource), vms),
        Layout::DrbdPerVm => ("a separate mirror for each VM".to_owned(), vms),
    };
    let fencing = match setup.answers.fencing.method.name() {
        "ssh" => "fenced over SSH, which can't stop a machine that hangs".to_owned(),
        method => format!("fenced by {method}"),
    };
    let vms = if vms.is_empty() { "no VM yet".to_owned() } else { format!("with {}", vms.join(", ")) };
    let mut lines = vec![
        format!("{} and {} are a pair: {shared}, {fencing}, {vms}.", first.name, second.name),
        "To check it, from here or on one of the nodes:".to_owned(),
        format!("  {}", setup.command("status")),
        "  crm_mon -1".to_owned(),
    ];
    if let Some(web) = &setup.answers.web {
        lines.push(format!("The web page is on port {} of both, over HTTPS. To let somebody in:", web.port));
        lines.push(format!("  {}", setup.command("user add NAME --role administrator")));
    }
    // A drill must run on a third machine.
    if setup.local().is_none() && messaging == "corosync" {
        lines.push("Before you rely on it, test how it handles failures:".to_owned());
        lines.push(format!("  {}", setup.command("drill")));
    }
    if let Some(file) = setup.file() {
        lines.push(format!(
            "The answers are in {}: another install with them changes only what no longer matches.",
            file.display()
        ));
    }
    lines.push(
        "Both nodes keep the answers and the keys: there, hapair needs no file, and elsewhere only --host root@NODE."
            .to_owned(),
    );
    lines
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::run::setup::GlobalOptions;

    #[test]
    fn the_end_names_what_was_built_and_what_to_do_next() {
        let global_options = GlobalOptions { state_dir: Some("/s".into()), ..GlobalOptions::default() };
        let load = |name: &str| {
            let file = Path::new("tests/examples").join(name);
            Setup::load(&file, global_options.clone(), crate::answers::load::Secrets::Leave).expect(name)
        };
        let lines = summary(&load("tutorial.yaml"), "corosync", 3, false);
        assert!(
            lines[0].starts_with("node1 and node2 are a pair: /drbd0 on both, mirrored by DRBD (r0), fenced by "),
            "{lines:#?}"
        );
        assert!(lines[0].ends_with("with vm01."), "{lines:#?}");
        let commands: Vec<&str> = lines.iter().filter_map(|line| line.strip_prefix("  ")).collect();
        let options = "--answers tests/examples/tutorial.yaml --state-dir /s";
        assert_eq!(commands, [&format!("hapair status {options}"), "crm_mon -1", &format!("hapair drill {options}")]);
        assert!(
            lines.iter().any(|line| line.starts_with("The answers are in tests/examples/tutorial.yaml:")),
            "{lines:#?}"
        );
        // The recommended layout has a drill too.
        let mut own = load("tutorial.yaml");
        own.answers.storage.layout = Layout::DrbdPerVm;
        assert!(summary(&own, "corosync", 3, false).iter().any(|line| line.contains("hapair drill")));
        // Heartbeat 2 has no drill, a second install has nothing to do, and a single step does not complete a pair.
        assert!(!summary(&load("ubuntu-7.10.yaml"), "heartbeat", 3, false).iter().any(|line| line.contains("drill")));
        assert_eq!(summary(&load("tutorial.yaml"), "corosync", 0, false).len(), 1);
        assert!(summary(&load("tutorial.yaml"), "corosync", 3, true).is_empty());
    }
}
