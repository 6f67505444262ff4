//! What a running program has for itself alone: listening TCP ports and exclusive locks on files. A
//! second run of the program cannot have them at the same time. Read from `/proc` (proc(5)).

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use super::process::ProcessId;
use super::wait::Patience;

/// Time for the system to close the sockets of a process that has ended.
const RELEASE: Duration = Duration::from_secs(3);
/// The state of a listening socket in `/proc/net/tcp`.
const LISTEN: &str = "0A";

/// The ports and locks of a process and its group.
#[derive(Debug, Default)]
pub(super) struct Held {
    /// By the inode of their socket.
    ports: BTreeMap<u64, u16>,
    /// The locked files.
    locks: Vec<String>,
}

impl Held {
    /// Nothing for a process that has ended.
    pub(super) fn of(process: ProcessId) -> Held {
        let mut held = Held::default();
        if !process.is_running() {
            return held;
        }
        let listening = listening();
        for pid in process.group() {
            let descriptors =
                fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
            for descriptor in descriptors {
                let Ok(target) = fs::read_link(descriptor.path()) else { continue };
                if let Some(inode) = socket_inode(&target) {
                    held.ports.extend(listening.get(&inode).map(|port| (inode, *port)));
                    continue;
                }
                // A JVM locks a file that is named after its process, and so is nobody else's.
                let is_its_own = target.ends_with(pid.to_string());
                let number = descriptor.file_name();
                let info = Path::new("/proc").join(pid.to_string()).join("fdinfo").join(number);
                if !is_its_own && has_exclusive_lock(&fs::read_to_string(info).unwrap_or_default())
                {
                    held.locks.push(target.display().to_string());
                }
            }
        }
        held.locks.sort();
        held.locks.dedup();
        held
    }

    /// Without the ports that `weft up` chose, which differ from run to run.
    pub(super) fn without_ports(mut self, is_chosen: impl Fn(u16) -> bool) -> Held {
        self.ports.retain(|_, port| !is_chosen(*port));
        self
    }

    /// Whether this can be why a second run failed with that output.
    pub(super) fn may_explain(&self, output: &str) -> bool {
        let mut numbers = output.split(|character: char| !character.is_ascii_digit());
        let is_held = |number: &str| self.ports.values().any(|port| port.to_string() == number);
        !self.locks.is_empty() || says_port_is_taken(output) || numbers.any(is_held)
    }

    /// Whether a second run, which has `second` and printed `output`, runs on without something of
    /// this. As many other ports do not count: the system or a new setting may have chosen them.
    pub(super) fn is_missed_by(&self, second: &Held, output: &str) -> bool {
        let has_port = |port: &u16| second.ports.values().any(|own| own == port);
        let lacks_port = !self.ports.values().all(has_port);
        let has_fewer =
            second.ports.len() < self.ports.len() || second.locks.len() < self.locks.len();
        has_fewer || (lacks_port && says_port_is_taken(output))
    }

    /// Waits until the ports are free, which is a moment after the process counts as ended.
    pub(super) async fn await_release(&self) {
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
pub(super) fn says_port_is_taken(output: &str) -> bool {
    let output = output.to_lowercase();
    let texts = ["addrinuse", "address already in use", "address in use"];
    texts.iter().any(|text| output.contains(text))
}

/// The ports of all listening sockets, by inode.
fn listening() -> BTreeMap<u64, u16> {
    let socket = |line: &str| -> Option<(u64, u16)> {
        let columns: Vec<&str> = line.split_whitespace().collect();
        let (_, port) = columns.get(1)?.rsplit_once(':')?;
        let found = (columns.get(9)?.parse().ok()?, u16::from_str_radix(port, 16).ok()?);
        (columns.get(3) == Some(&LISTEN)).then_some(found)
    };
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"];
    let tables = tables.map(|table| fs::read_to_string(table).unwrap_or_default());
    tables.iter().flat_map(|table| table.lines()).filter_map(socket).collect()
}

fn socket_inode(target: &Path) -> Option<u64> {
    target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
}

/// `info` is that of a descriptor, with lines such as `lock: 1: FLOCK ADVISORY WRITE …`.
fn has_exclusive_lock(info: &str) -> bool {
    info.lines().any(|line| line.starts_with("lock:") && line.contains(" WRITE "))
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
}
