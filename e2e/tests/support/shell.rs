//! Runs the commands of a page, as written and in one shell.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};
use weft_e2e::page::{Step, keeps};
use weft_local::process::logs::tail;

/// Runs the command that follows with ports and mounts of its own: the pages name fixed ports.
const APART: [&str; 6] = ["unshare", "-rnm", "sh", "-c", "ip link set lo up && exec \"$@\"", "sh"];
/// The line between the outputs of two commands.
const NEXT: &str = "--- next command";

pub fn can_run_apart() -> bool {
    let tried = Command::new("env").args(APART).args(["mount", "--bind", "/etc", "/etc"]).output();
    tried.unwrap().status.success()
}

/// Runs `before` and the steps in a folder, and compares what they print with the page.
pub fn follow(folder: &Path, before: &str, steps: &[Step]) {
    let commands = steps.iter().map(|step| format!("echo {NEXT}\n{}\n", step.command));
    let script = format!("exec >said 2>&1\n{before}\n{}", String::from_iter(commands));
    let programs = weft_e2e::programs().unwrap();
    let mut shell = Command::new("timeout");
    shell.arg("300").args(if can_run_apart() { &APART[..] } else { &[] });
    shell.args(["bash", "-euo", "pipefail", "-c", &script]).current_dir(folder).env_clear();
    shell.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
    let mut shell = shell.stdin(Stdio::null()).process_group(0).spawn().unwrap();
    let status = shell.wait().unwrap();
    let is_any_left = kill_process_group(Pid::from_child(&shell), Signal::KILL).is_ok();

    for path in folder.read_dir().unwrap().map(|entry| entry.unwrap().path()) {
        if path.extension().is_some_and(|ending| ending == "log") {
            println!("--- {}\n{}", path.display(), tail(&path, 30));
        }
    }
    let all = fs::read_to_string(folder.join("said")).unwrap();
    for (step, said) in steps.iter().zip(all.split(NEXT).skip(1)) {
        println!("$ {}{}", step.command.lines().next().unwrap(), said.trim_end());
        for promise in &step.printed {
            assert!(said.lines().any(|line| keeps(promise, line)), "the page promises {promise:?}");
        }
    }
    assert!(status.success(), "{status}: {:?}", all.lines().last());
    assert!(!is_any_left, "the page leaves a process running");
}
