//! What `.ci/surface` records of `weft` and `kubectl-weft`.

#[path = "../../.ci/surface/describe.rs"]
mod describe;

use crate::args::Name;

#[test]
fn the_command_lines_are_consistent() {
    describe::command_line(Name::Weft.command());
    describe::command_line(Name::KubectlWeft.command());
}
