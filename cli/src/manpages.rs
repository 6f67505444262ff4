//! `weft manpages`: the man pages that packages install.

use std::path::Path;

use clap_mangen::Man;

use crate::answer::{CommandError, create_shared_directory, save};

/// Writes a page of section 1 for a program, and one for each subcommand that is not hidden:
/// `weft.1`, `weft-channel.1`, `weft-channel-join.1`.
///
/// # Errors
/// When the directory or a page cannot be written.
pub fn write(program: clap::Command, directory: &Path) -> Result<(), CommandError> {
    let mut program = program.disable_help_subcommand(true);
    // Gives subcommands their full names and the global flags.
    program.build();
    create_shared_directory(directory)?;
    write_pages(&program, directory)
}

fn write_pages(command: &clap::Command, directory: &Path) -> Result<(), CommandError> {
    let source = concat!("Weft ", env!("CARGO_PKG_VERSION"));
    let described = command.clone().override_usage(synopsis(command));
    let page = Man::new(described).source(source).manual("Weft Manual");
    let mut roff = Vec::new();
    page.render(&mut roff)?;
    save(&directory.join(page.get_filename()), &roff, true)?;
    let mut visible = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    visible.try_for_each(|subcommand| write_pages(subcommand, directory))
}

/// The usage line of `--help` with every option in it. clap_mangen's own omits the options' values.
fn synopsis(command: &clap::Command) -> String {
    let is_optional_flag =
        |flag: &&clap::Arg| !flag.is_positional() && !flag.is_required_set() && !flag.is_hide_set();
    let flags = command.get_arguments().filter(is_optional_flag);
    let flags: Vec<String> = flags.map(|flag| format!("[{flag}]")).collect();
    let usage = command.clone().render_usage().to_string();
    usage.trim_start_matches("Usage:").replace("[OPTIONS]", &flags.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Name;

    #[test]
    fn each_program_and_visible_subcommand_has_a_page() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path().join("man/man1");
        write(Name::Weft.command(), &directory).unwrap();
        write(Name::KubectlWeft.command(), &directory).unwrap();
        let page = |name: &str| std::fs::read_to_string(directory.join(name)).unwrap();
        assert!(page("weft.1").contains(r"weft\-channel(1)"));
        assert!(page("weft-up.1").contains(r"\-\-detach"));
        assert!(page("weft-up.1").contains(r"[\-\-file <FILE>]"), "{}", page("weft-up.1"));
        assert!(page("weft-channel-join.1").contains("weft channel join"));
        assert!(page("kubectl-weft.1").contains(r"kubectl\-weft\-status(1)"));
        assert!(page("kubectl-weft-status.1").contains("kubectl weft status"));
        for hidden in ["weft-supervise.1", "weft-manpages.1", "weft-help.1"] {
            assert!(!directory.join(hidden).exists(), "{hidden}");
        }
    }
}
