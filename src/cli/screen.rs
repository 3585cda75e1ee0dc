//! The output of `hapair -h`: the commands grouped by purpose, on one screen.

use std::fmt::Write as _;

use clap::Command;

/// The commands in groups, in the order in which you need them for a pair.
pub const GROUPS: &[(&str, &[&str])] = &[
    ("Set up", &["image", "ask", "install", "step", "schema"]),
    ("Inspect", &["check", "plan", "render", "steps", "explain"]),
    ("Try out", &["rehearse"]),
    ("Operate", &["status", "events", "web", "vm", "node", "recover", "drill"]),
    (
        CONDENSED_GROUP,
        &[
            "config",
            "backup",
            "update",
            "pool",
            "encryption",
            "shutdown",
            "startup",
            "alerts",
            "witness",
            "report",
            "user",
            "undo",
        ],
    ),
];

/// The group that the short help lists by command name only.
const CONDENSED_GROUP: &str = "Maintain";

/// Commands to start with.
pub const EXAMPLES: &[(&str, &str)] =
    &[("hapair", "asks, previews, installs"), ("hapair install --answers hapair.yaml", "unattended")];

/// What a command does, in one line.
pub(super) fn about(command: &Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

/// The help screen, generated from the definitions of the commands.
pub fn text(cli: &Command) -> String {
    commands(cli, true)
}

fn commands(cli: &Command, short: bool) -> String {
    let mut text = format!("{}\nUsage: hapair [COMMAND] [OPTIONS]      without a command: the wizard\n", about(cli));
    for (group, names) in GROUPS {
        if short && *group == CONDENSED_GROUP {
            for (group, names) in [group, ""].into_iter().zip(names.chunks(names.len().div_ceil(2))) {
                let _ = writeln!(text, "{group:9} {}", names.join(" "));
            }
            continue;
        }
        let commands = names.iter().filter_map(|name| cli.find_subcommand(name));
        for (index, command) in commands.enumerate() {
            let group = if index == 0 { group } else { "" };
            let _ = writeln!(text, "{group:9} {:9} {}", command.get_name(), about(command));
        }
    }
    // The short help has room only for the way to more help.
    let examples = EXAMPLES.iter().filter(|_| !short).chain([&("hapair COMMAND --help", "options of a command")]);
    for (index, (command, what)) in examples.enumerate() {
        let _ = writeln!(text, "{:9} {command:36}  {what}", if index == 0 { "Examples" } else { "" });
    }
    text
}

/// The output of `hapair --help`: the grouped commands, then the options of `hapair` without a command.
pub fn with_options(cli: &Command) -> String {
    let options = Command::new("hapair").version(super::VERSION).args(cli.get_arguments().cloned());
    format!("{}\n{}", commands(cli, false), options.max_term_width(100).help_template("{all-args}").render_long_help())
}

#[cfg(test)]
mod tests {
    use super::super::command;
    use super::*;

    #[test]
    fn the_long_help_has_the_options_of_the_wizard() {
        let text = with_options(&command());
        for option in ["--version", "--ignore", "--identity", "--state-dir"] {
            assert!(text.contains(option), "{text}");
        }
    }

    #[test]
    fn every_command_is_on_one_screen() {
        let cli = command();
        let text = text(&cli);
        // Leaves a line for the next prompt.
        assert!(text.lines().count() < 24, "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        let grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        for command in cli.get_subcommands().filter(|command| !command.is_hide_set()) {
            assert!(grouped.contains(&command.get_name()), "{} is in no group", command.get_name());
        }
        assert!(grouped.iter().all(|name| cli.find_subcommand(name).is_some()));
    }
}
