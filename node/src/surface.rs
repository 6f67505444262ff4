//! What `.ci/surface` records of this program.

#[path = "../../.ci/surface/describe.rs"]
mod describe;

use clap::CommandFactory;

#[test]
fn the_command_line_is_consistent() {
    describe::command_line(crate::Cli::command());
}
