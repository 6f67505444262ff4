//! What a running program has for itself alone: listening TCP ports and exclusive locks on files. A
//! second run of the program cannot have them at the same time. Read from `/proc` (proc(5)).

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use procfs::net::{self, TcpState};
use procfs::process::{FDTarget, Process};

use super::ProcessId;
use crate::wait::Patience;

/// Time for the system to close the sockets of a process that has ended.
const RELEASE: Duration = Duration::from_secs(3);

/// The ports and locks of a process and its group.
#[derive(Debug, Default)]
pub(crate) struct Held {
    /// By the inode of their socket.
    ports: BTreeMap<u64, u16>,
    /// The locked files.
    locks: Vec<String>,
}

impl Held {
    /// Nothing for a process that has ended.
    pub(crate) fn of(process: ProcessId) -> Held {
        let mut held = Held::default();
        if !process.is_running() {
            return held;
        }
        let listening = listening();
        for member in process.group() {
            for descriptor in member.fd().into_iter().flatten().flatten() {
                match descriptor.target {
                    FDTarget::Socket(inode) => {
                        held.ports.extend(listening.get(&inode).map(|port| (inode, *port)));
                    }
                    // A JVM locks a file that is named after its process, and so is nobody else's.
                    FDTarget::Path(path) if path.ends_with(member.pid.to_string()) => {}
                    FDTarget::Path(path) if has_exclusive_lock(&member, descriptor.fd) => {
                        held.locks.push(path.display().to_string());
                    }
                    _ => {}
                }
            }
        }
        held.locks.sort();
        held.locks.dedup();
        held
    }

    /// Without the ports that `weft up` chose, which differ from run to run.
    pub(crate) fn without_ports(mut self, is_chosen: impl Fn(u16) -> bool) -> Held {
        self.ports.retain(|_, port| !is_chosen(*port));
        self
    }

    /// Whether this can be why a second run failed with that output.
    pub(crate) fn may_explain(&self, output: &str) -> bool {
        let mut numbers = output.split(|character: char| !character.is_ascii_digit());
        let is_held = |number: &str| self.ports.values().any(|port| port.to_string() == number);
        !self.locks.is_empty() || says_port_is_taken(output) || numbers.any(is_held)
    }

    /// Whether a second run, which has `second` and printed `output`, runs on without something of
    /// this. As many other ports do not count: the system or a new setting may have chosen them.
    pub(crate) fn is_missed_by(&self, second: &Held, output: &str) -> bool {
        let has_port = |port: &u16| second.ports.values().any(|own| own == port);
        let lacks_port = !self.ports.values().all(has_port);
        let has_fewer =
            second.ports.len() < self.ports.len() || second.locks.len() < self.locks.len();
        has_fewer || (lacks_port && says_port_is_taken(output))
    }

    /// Waits until the ports are free, which is a moment after the process counts as ended.
    pub(crate) async fn await_release(&self) {
        let mut patience = Patience::new(RELEASE);
        while !self.ports.is_empty()
            && listening().keys().any(|inode| self.ports.contains_key(inode))
        {
            if !patience.lasts().await {
                return;
            }
        }
    }
}

/// Whether output has `EADDRINUSE`, by its name or by the C library's text for it.
pub(crate) fn says_port_is_taken(output: &str) -> bool {
    let output = output.to_lowercase();
    let texts = ["addrinuse", "address already in use", "address in use"];
    texts.iter().any(|text| output.contains(text))
}

/// The ports of all listening sockets, by inode.
fn listening() -> BTreeMap<u64, u16> {
    let sockets = [net::tcp(), net::tcp6()].into_iter().flatten().flatten();
    let sockets = sockets.filter(|socket| socket.state == TcpState::Listen);
    sockets.map(|socket| (socket.inode, socket.local_address.port())).collect()
}

/// A descriptor's `fdinfo`, which `procfs` does not read, has lines such as
/// `lock: 1: FLOCK ADVISORY WRITE …`.
fn has_exclusive_lock(process: &Process, descriptor: i32) -> bool {
    let info = fs::read_to_string(format!("/proc/{}/fdinfo/{descriptor}", process.pid));
    info.unwrap_or_default()
        .lines()
        .any(|line| line.starts_with("lock:") && line.contains(" WRITE "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ports(ports: &[u16]) -> Held {
        let ports = ports.iter().map(|port| (u64::from(*port), *port)).collect();
        Held { ports, locks: Vec::new() }
    }

    #[test]
    fn a_second_run_misses_a_port_unless_it_has_another_one_in_its_place() {
        let debugged = ports(&[9229]);
        assert!(debugged.is_missed_by(&ports(&[]), ""));
        assert!(debugged.is_missed_by(&ports(&[9230]), "address already in use, trying 9230"));
        assert!(!debugged.is_missed_by(&ports(&[41_000]), ""));
        // Another organization's process has the port.
        assert!(!ports(&[]).is_missed_by(&ports(&[]), "address already in use"));
    }

    #[test]
    fn a_port_explains_only_a_failure_that_speaks_of_it() {
        let held = ports(&[9090]);
        assert!(held.may_explain("transport error 202: bind failed: Address already in use"));
        assert!(held.may_explain("cannot serve metrics at :9090"));
        assert!(!held.may_explain("SyntaxError at 190901"));
        assert!(Held { locks: vec!["lock".to_owned()], ..Held::default() }.may_explain(""));
    }

    #[test]
    fn the_port_and_the_lock_of_a_program_are_found() {
        use std::os::fd::OwnedFd;
        use std::os::unix::process::CommandExt as _;

        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let [locked, unlocked] = [(); 2].map(|()| tempfile::NamedTempFile::new().unwrap());
        locked.as_file().lock().unwrap();
        let mut child = std::process::Command::new("sleep")
            .arg("60")
            .stdin(OwnedFd::from(listener))
            .stdout(locked.as_file().try_clone().unwrap())
            .stderr(unlocked.as_file().try_clone().unwrap())
            .process_group(0)
            .spawn()
            .unwrap();
        let held = Held::of(ProcessId::of(child.id()).unwrap());
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(held.ports.into_values().collect::<Vec<_>>(), [port]);
        let path = |file: &tempfile::NamedTempFile| file.path().canonicalize().unwrap();
        assert!(held.locks.contains(&path(&locked).display().to_string()));
        assert!(!held.locks.contains(&path(&unlocked).display().to_string()));
    }
}
