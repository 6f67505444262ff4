//! The crate and the script keep one list and the same rules.

use std::path::Path;
use std::process::{Command, Output};
use std::{env, fs};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../../.ci/skip");
const TEST: &str = "tests::skips_are_listed_and_required_tools_fail";
/// Set for the process in which the test skips.
const CHILD: &str = "WEFT_TEST_SKIPS";

fn run(command: &mut Command, list: &Path, require_tools: &str) -> Output {
    command.env("WEFT_SKIPS", list).env("WEFT_REQUIRE_TOOLS", require_tools);
    command.output().expect("it starts")
}

#[test]
fn skips_are_listed_and_required_tools_fail() {
    if env::var_os(CHILD).is_some() {
        assert!(super::has_program("sh"));
        super::unavailable("it needs root");
        assert!(!super::has_program("absent-tool"));
        return;
    }
    let list = env::temp_dir().join(format!("weft-skips-{}", std::process::id()));
    for (require_tools, may_skip_tools) in [("", true), ("1", false)] {
        let script = |args: &[&str]| run(Command::new(SCRIPT).args(args), &list, require_tools);
        let listed = || String::from_utf8(script(&["--list"]).stdout).expect("it is text");
        assert_eq!(listed(), "No check skipped itself.\n");

        let mut child = Command::new(env::current_exe().expect("the test's program"));
        child.args([TEST, "--exact"]).env(CHILD, "1");
        assert_eq!(run(&mut child, &list, require_tools).status.success(), may_skip_tools);
        assert_eq!(script(&["--tool", "lint", "absent-tool"]).status.success(), may_skip_tools);
        assert!(script(&["advisories", "there is no database"]).status.success());

        let text = listed();
        fs::remove_file(&list).expect("the list exists");
        assert!(text.contains(&format!("{TEST} ({}): it needs root\n", file!())), "{text}");
        assert!(text.contains("advisories: there is no database\n"), "{text}");
        let skipped_tools = text.matches(": absent-tool is not installed\n").count();
        assert_eq!(skipped_tools, if may_skip_tools { 2 } else { 0 }, "{text}");
    }
}
