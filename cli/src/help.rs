//! The first page of `--help`, which lists the commands by task. Clap has only one heading for them.

use clap::Command;

/// The headings, each with its commands in the order in which a user needs them.
const GROUPS: [(&str, &[&str]); 11] = [
    ("Start a project", &["init", "validate", "pack", "schema"]),
    ("Run a network on this machine", &["up", "down", "checkpoint", "bench"]),
    ("Call contracts", &["invoke", "query", "replay", "wallet", "connection-profile"]),
    (
        "Inspect a network",
        &[
            "console",
            "status",
            "logs",
            "state",
            "index",
            "block",
            "tx",
            "erasure",
            "ledger",
            "proof",
            "verify-proof",
        ],
    ),
    ("Manage channels and chaincodes", &["channel", "approve", "chaincode", "genesis", "snapshot"]),
    ("Share a channel with other companies", &["member", "proposal"]),
    ("Move from Fabric", &["migrate"]),
    ("Manage identities and keys", &["identity", "key", "ca", "rollover"]),
    (
        "Operate a network in a cluster",
        &["diff", "top", "report", "restart", "pause", "resume", "hibernate", "wake"],
    ),
    ("Back up a network in a cluster", &["backup", "restore"]),
    ("Other commands", &["lab", "completions"]),
];

/// Replaces the program's list of commands by the groups.
pub(crate) fn grouped(program: Command) -> Command {
    let name = program.get_bin_name().unwrap_or(program.get_name());
    let header = program.get_styles().get_header();
    let literal = program.get_styles().get_literal();
    let width = program.get_subcommands().map(|command| command.get_name().len()).max();
    let width = width.unwrap_or_default();

    let mut template = format!(
        "New to Weft? `{name} init` writes a first project, and says how to run it.\n\n\
         {{about}}\n\n{{usage-heading}} {{usage}}\n"
    );
    for (heading, commands) in GROUPS {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for command in commands.iter().filter_map(|command| program.find_subcommand(command)) {
            let word = command.get_name();
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            template += &format!("  {literal}{word:width$}{literal:#}  {about}\n");
        }
    }
    template += &format!(
        "\n{header}Options:{header:#}\n{{options}}\n\n`{name} help COMMAND` describes a command.\n"
    );
    program.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Name;

    #[test]
    fn every_visible_command_is_in_exactly_one_group() {
        let program = Name::Weft.command();
        let visible = program.get_subcommands().filter(|command| !command.is_hide_set());
        let mut visible: Vec<&str> = visible.map(Command::get_name).collect();
        let mut listed: Vec<&str> = GROUPS.iter().flat_map(|(_, all)| *all).copied().collect();
        visible.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, visible, "GROUPS must list each command once");
    }

    #[test]
    fn the_help_of_both_programs_leads_to_init_and_shows_the_groups() {
        for (name, called) in [(Name::Weft, "weft"), (Name::KubectlWeft, "kubectl weft")] {
            let help = name.command().render_help().to_string();
            assert!(help.lines().next().unwrap().contains(&format!("`{called} init`")), "{help}");
            assert!(help.contains("\nCall contracts:\n  invoke  "), "{help}");
            assert!(help.contains("--namespace"), "{help}");
        }
    }
}
