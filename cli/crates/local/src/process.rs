//! Child processes that may outlive the `weft` that started them.
//!
//! Each runs in a process group of its own, so that Ctrl-C reaches `weft` alone, which then stops
//! the nodes in order, and that what a start script leaves behind ends with it. A process is known
//! by its id *and* its start time: an id that the system has reused is never signalled. Neither is a
//! group whose first process has ended, unless its members have the variable that every program of
//! ours is started with.

pub(crate) mod held;
pub mod logs;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use procfs::process::{Process, Stat, all_processes};
use rustix::process::{Pid, Signal, kill_process_group};
use serde::{Deserialize, Serialize};
use weft_package::host::steers_runtimes;

use crate::files::{self, FileError};
use crate::wait::Patience;

/// Variable that marks our programs, and what they start, in `/proc/PID/environ`.
const MARK: &str = "STARTED_BY_WEFT";
/// Time for a killed process to go.
const KILLED: Duration = Duration::from_secs(5);

/// A program that could not be started or stopped.
#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    /// The log cannot be opened.
    #[error("failed to open the log of {name}")]
    Log {
        /// Node or chaincode.
        name: String,
        /// Why.
        #[source]
        source: FileError,
    },
    /// The program cannot be run.
    #[error("failed to start {name}: {}", program.display())]
    Start {
        /// Node or chaincode.
        name: String,
        /// What was to be run.
        program: PathBuf,
        /// What the system said.
        #[source]
        source: std::io::Error,
    },
    /// The process does not end, not even when killed.
    #[error("failed to stop {name} (process {pid})")]
    Stop {
        /// Node or chaincode.
        name: String,
        /// Its id.
        pid: u32,
    },
}

/// A process, distinct from a later one with the same id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProcessId {
    /// The system's id.
    pub pid: u32,
    /// When it started, in clock ticks since boot (proc(5), `/proc/PID/stat`, field 22).
    pub started: u64,
}

/// The entry of a process in `/proc`, until it is reaped.
fn entry(pid: u32) -> Option<Process> {
    Process::new(pid.try_into().ok()?).ok()
}

fn stat(pid: u32) -> Option<Stat> {
    entry(pid)?.stat().ok()
}

/// In the program and in the kernel.
fn cpu(stat: &Stat) -> Duration {
    Duration::from_millis((stat.utime + stat.stime) * 1000 / procfs::ticks_per_second().max(1))
}

/// `state` describes the first thread. Ports and locks are free only when the others have ended too.
fn has_ended(stat: &Stat) -> bool {
    matches!(stat.state, 'Z' | 'X') && stat.num_threads <= 1
}

impl ProcessId {
    /// The process of that id, if there is one that has not ended.
    pub fn of(pid: u32) -> Option<ProcessId> {
        let stat = stat(pid).filter(|stat| !has_ended(stat))?;
        Some(ProcessId { pid, started: stat.starttime })
    }

    /// This process.
    pub fn current() -> Option<ProcessId> {
        ProcessId::of(std::process::id())
    }

    /// Whether this very process is still there.
    pub fn is_running(self) -> bool {
        ProcessId::of(self.pid) == Some(self)
    }

    /// What the process has used so far, or `None` when it has ended.
    pub fn usage(self) -> Option<Usage> {
        if !self.is_running() {
            return None;
        }
        let stat = stat(self.pid)?;
        Some(Usage { cpu: cpu(&stat), resident_bytes: stat.rss * procfs::page_size() })
    }

    /// The most that it had resident, in bytes.
    pub fn peak_bytes(self) -> Option<u64> {
        Some(entry(self.pid)?.status().ok()?.vmhwm? * 1024)
    }

    /// How many bytes it has read from files.
    pub(crate) fn bytes_read(self) -> Option<u64> {
        Some(entry(self.pid)?.io().ok()?.rchar)
    }

    /// The name and the CPU time of each thread that it has now.
    pub fn threads(self) -> Vec<(String, Duration)> {
        let tasks = entry(self.pid).and_then(|process| process.tasks().ok());
        let stats = tasks.into_iter().flatten().flatten().filter_map(|task| task.stat().ok());
        stats.map(|stat| (stat.comm.trim_end().to_owned(), cpu(&stat))).collect()
    }

    /// Whether the process, or anything that it started in its group, is still there.
    fn is_group_running(self) -> bool {
        if self.is_running() {
            return true;
        }
        match stat(self.pid) {
            // The id belongs to another process: the system gives it away once the group is empty.
            Some(stat) if stat.starttime != self.started => return false,
            _ => {}
        }
        self.group().any(|process| is_marked(&process))
    }

    /// The processes in the group that it began.
    pub(crate) fn group(self) -> impl Iterator<Item = Process> {
        let is_member = move |stat: Stat| !has_ended(&stat) && stat.pgrp.try_into() == Ok(self.pid);
        let processes = all_processes().into_iter().flatten().flatten();
        processes.filter(move |process| process.stat().is_ok_and(is_member))
    }

    /// Asks the process and its group to end, without waiting.
    pub(crate) fn terminate(self) {
        self.signal(Signal::TERM);
    }

    fn signal(self, signal: Signal) {
        let pid = i32::try_from(self.pid).ok().and_then(Pid::from_raw);
        if let Some(pid) = pid
            && self.is_group_running()
        {
            // It may end before the signal arrives; then there is nothing left to do.
            let _ = kill_process_group(pid, signal);
        }
    }

    /// Asks the process and its group to end, and kills what has not after `patience`.
    ///
    /// # Errors
    /// [`ProcessError`] when it does not end.
    pub async fn stop(self, name: &str, patience: Duration) -> Result<(), ProcessError> {
        for (signal, patience) in [(Signal::TERM, patience), (Signal::KILL, KILLED)] {
            self.signal(signal);
            let mut patience = Patience::new(patience);
            while self.is_group_running() {
                if !patience.lasts().await {
                    break;
                }
            }
            if !self.is_group_running() {
                return Ok(());
            }
        }
        Err(ProcessError::Stop { name: name.to_owned(), pid: self.pid })
    }
}

fn is_marked(process: &Process) -> bool {
    process.environ().is_ok_and(|variables| variables.contains_key(OsStr::new(MARK)))
}

/// What a process has used (proc(5), `/proc/PID/stat`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    /// CPU time, user and system.
    pub cpu: Duration,
    /// Resident memory, bytes.
    pub resident_bytes: u64,
}

/// What to run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Program {
    /// Node or chaincode, for messages.
    pub name: String,
    /// Program and arguments.
    pub command: Vec<String>,
    /// Environment beside the inherited one.
    pub env: Vec<(String, String)>,
    /// Working folder.
    pub folder: PathBuf,
    /// Where standard output and error go, appended.
    pub log: PathBuf,
}

impl Program {
    /// Starts the program; it outlives this process.
    ///
    /// The child is reaped by a task of the current runtime, so that an ended node is not
    /// taken for a running one while this process lives.
    ///
    /// # Errors
    /// [`ProcessError`] when the program or its log cannot be opened.
    pub fn spawn(&self) -> Result<ProcessId, ProcessError> {
        self.spawn_with(std::env::vars_os())
    }

    /// The same for a contract, whose results must not depend on this machine's settings.
    pub(crate) fn spawn_contract(&self) -> Result<ProcessId, ProcessError> {
        self.spawn_with(std::env::vars_os().filter(|(name, _)| !steers_runtimes(name)))
    }

    fn spawn_with(
        &self,
        inherited: impl Iterator<Item = (OsString, OsString)>,
    ) -> Result<ProcessId, ProcessError> {
        let log_error = |source| ProcessError::Log { name: self.name.clone(), source };
        let output = files::open_log(&self.log).map_err(log_error)?;
        let program = self.command.first().map(PathBuf::from).unwrap_or_default();
        let start_error = |source| ProcessError::Start {
            name: self.name.clone(),
            program: program.clone(),
            source,
        };
        let errors = output.try_clone().map_err(start_error)?;
        let mut command = Command::new(&program);
        command
            .args(self.command.iter().skip(1))
            .env_clear()
            .envs(inherited)
            .env(MARK, "1")
            .envs(self.env.iter().map(|(key, value)| (key, value)))
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(errors)
            .process_group(0);
        let mut child = tokio::process::Command::from(command).spawn().map_err(start_error)?;
        // One that has ended already is not reaped yet, and has an id like others.
        let id = child.id().and_then(|pid| Some(ProcessId { pid, started: stat(pid)?.starttime }));
        let id = id.ok_or_else(|| start_error(std::io::ErrorKind::NotFound.into()))?;
        tokio::spawn(async move { child.wait().await });
        Ok(id)
    }

    /// Length and time (seconds since 1970) of the program's file, which change when it is built
    /// again; `None` for a program that is found on the path.
    pub fn build(&self) -> Option<(u64, u64)> {
        let file = fs::metadata(self.command.first()?).ok()?;
        let modified = file.modified().ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
        Some((file.len(), modified.as_secs()))
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::process::logs::tail;

    fn sleeper(folder: &Path, script: &str) -> Program {
        Program {
            name: "sleeper".to_owned(),
            command: ["/bin/sh", "-c", script].map(str::to_owned).to_vec(),
            env: vec![("GREETING".to_owned(), "hello".to_owned())],
            folder: folder.to_owned(),
            log: folder.join("logs/sleeper.log"),
        }
    }

    /// Starts a script and waits for its first word.
    async fn started(program: &Program) -> (ProcessId, String) {
        let id = program.spawn().unwrap();
        let mut patience = Patience::new(Duration::from_secs(10));
        while tail(&program.log, 1).is_empty() {
            assert!(patience.lasts().await, "it says nothing");
        }
        (id, tail(&program.log, 1))
    }

    #[test]
    fn a_process_ends_with_its_last_thread() {
        let mut zombie = stat(std::process::id()).unwrap();
        zombie.state = 'Z';
        zombie.num_threads = 2;
        assert!(!has_ended(&zombie));
        zombie.num_threads = 1;
        assert!(has_ended(&zombie));
    }

    #[tokio::test]
    async fn a_process_is_started_known_and_stopped() {
        let folder = tempfile::tempdir().unwrap();
        let program = sleeper(folder.path(), "echo $GREETING; exec sleep 60");
        let (id, said) = started(&program).await;
        assert_eq!(said, "hello");
        assert!(id.is_running());
        let other = ProcessId { started: id.started + 1, ..id };
        assert!(!other.is_running(), "an id that was given away is another process");
        other.stop("other", Duration::ZERO).await.unwrap();
        assert!(id.is_running(), "a process that has the id of another one is left alone");
        id.stop("sleeper", Duration::from_secs(5)).await.unwrap();
        assert!(!id.is_running());
    }

    #[tokio::test]
    async fn a_process_that_ignores_the_request_is_killed() {
        let folder = tempfile::tempdir().unwrap();
        let script = "trap '' TERM; echo ready; while true; do sleep 1; done";
        let (id, _) = started(&sleeper(folder.path(), script)).await;
        id.stop("sleeper", Duration::from_millis(100)).await.unwrap();
        assert!(!id.is_group_running());
    }

    #[tokio::test]
    async fn what_a_script_started_ends_with_it_even_when_the_script_is_gone() {
        let folder = tempfile::tempdir().unwrap();
        for script in ["sleep 60 & echo $!; wait", "sleep 60 & echo $!"] {
            let mut program = sleeper(folder.path(), script);
            program.log = folder.path().join(format!("{}.log", script.len()));
            let (id, child) = started(&program).await;
            let child = ProcessId::of(child.parse().unwrap()).unwrap();
            id.stop("sleeper", Duration::from_secs(5)).await.unwrap();
            assert!(!child.is_running(), "{script}");
        }
    }

    #[tokio::test]
    async fn a_missing_program_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let mut program = sleeper(folder.path(), "");
        program.command = vec!["/no/such/program".to_owned()];
        let error = program.spawn().unwrap_err().to_string();
        assert_eq!(error, "failed to start sleeper: /no/such/program");
    }

    #[test]
    fn the_use_of_a_process_is_read() {
        let own = ProcessId::current().unwrap();
        let touched = std::hint::black_box(vec![1_u8; 32 << 20]);
        let plausible = (touched.len() as u64)..(4 << 30);
        assert!(plausible.contains(&own.usage().unwrap().resident_bytes));
        assert!(plausible.contains(&own.peak_bytes().unwrap()));
        assert!(own.bytes_read().unwrap() > 0);
        let named = std::thread::Builder::new().name("a) (b".to_owned());
        let threads = named.spawn(move || own.threads()).unwrap().join().unwrap();
        assert!(threads.iter().any(|(name, _)| name == "a) (b"), "{threads:?}");
    }
}
