//! The processes of one command: started as a group, and ended as one.
//!
//! The group's leader is a shell that waits for the end of a pipe from this program and then kills
//! the group. So no process stays behind when this program is killed.

use std::collections::VecDeque;
use std::fs;
use std::io::{self, BufRead, BufReader, PipeReader, Read, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process_group};
use weft_files::log::{BoundedLog, Predecessors};

use crate::error::{BuildError, failed};
use crate::sandbox::Sandbox;

const SHELL: &str = "/bin/sh";
/// The script of the group's leader.
const WATCHDOG: &str = "trap '' TERM; read -r line; kill -s KILL 0";
/// Runs its arguments after a line on standard input; see [`Sandbox::spawn`].
const GATE: &str = "read -r line && exec \"$@\" </dev/null";
/// As [`GATE`], but exits if a descriptor would stay open at `exec`. The sandbox sets `O_CLOEXEC`
/// (octal 2000000) on all of them, but a C library may open another one before the process starts.
const SANDBOX_GATE: &str = r#"read -r line || exit
for info in /proc/self/fdinfo/*; do
    case $info in */[012]) continue ;; esac
    [ -e "$info" ] || continue
    { read -r line; read -r line flags; } <"$info"
    if [ $(($flags & 02000000)) = 0 ]; then
        echo 'error: the process inherited an open file of the peer; try again' >&2
        exit 126
    fi
done
exec "$@" </dev/null"#;

/// Interval at which waiting functions check a process.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Time between SIGTERM and SIGKILL, as in Fabric.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for the last output to arrive after the group has been killed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Longer lines of output are split.
const MAX_LINE_BYTES: u64 = 8 * 1024;
/// The end of the output that is kept for error messages.
const TAIL_BYTES: usize = 256 * 1024;
/// Size at which a log file replaces its predecessor.
const MAX_LOG_BYTES: u64 = 10 * 1024 * 1024;
/// The extension of that predecessor.
pub(crate) const OLD_LOG_EXTENSION: &str = "old";

/// Where a process's output is copied to.
#[derive(Debug, Clone)]
pub(crate) enum Echo {
    Nowhere,
    Stderr,
    LogFile(PathBuf),
}

/// A running command with all its descendants. Dropping it kills them.
#[derive(Debug)]
pub struct Process {
    child: Child,
    group: Group,
    output: Arc<Mutex<Output>>,
    reader: JoinHandle<()>,
}

impl Process {
    /// Starts `command` without a sandbox, with exactly the environment that is set on it. If
    /// `shows_output`, its output is copied to standard error.
    ///
    /// # Errors
    /// Fails when the system refuses a process.
    pub fn start(command: &Command, shows_output: bool) -> Result<Self, BuildError> {
        Self::spawn(command, None, if shows_output { Echo::Stderr } else { Echo::Nowhere })
    }

    /// Starts `command` with exactly the environment that is set on it.
    pub(crate) fn spawn(
        command: &Command,
        sandbox: Option<&Sandbox>,
        echo: Echo,
    ) -> Result<Self, BuildError> {
        let not_started = || failed("start", Path::new(command.get_program()));
        let group = Group::new().map_err(failed("start", Path::new(SHELL)))?;
        let (pipe, writer) = io::pipe().map_err(not_started())?;
        let output = Arc::new(Mutex::new(Output::default()));
        let collected = Arc::clone(&output);
        let reader = thread::Builder::new().name("contract output".to_owned());
        let reader =
            reader.spawn(move || collect(pipe, &collected, &echo)).map_err(not_started())?;

        let mut gated = gated(command, if sandbox.is_some() { SANDBOX_GATE } else { GATE });
        gated.stdout(writer.try_clone().map_err(not_started())?).stderr(writer);
        gated.process_group(group.id().as_raw_nonzero().get());
        let child = match sandbox {
            Some(sandbox) => sandbox.spawn(gated, group.id())?,
            None => gated.spawn().map_err(not_started())?,
        };
        // When memory runs out, the kernel should kill this process rather than the peer.
        let _ = fs::write(format!("/proc/{}/oom_score_adj", child.id()), "1000");

        let mut process = Self { child, group, output, reader };
        if let Some(mut gate) = process.child.stdin.take() {
            gate.write_all(b"\n").map_err(not_started())?;
        }
        Ok(process)
    }

    /// The id of the command's own process.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// The command's exit status, if it has exited. Does not block.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    /// The bytes that it has printed.
    pub(crate) fn output_bytes(&self) -> u64 {
        self.output.lock().total_bytes
    }

    /// Asks the processes to exit, kills them after five seconds, and returns their last output.
    #[must_use]
    pub fn stop(mut self) -> String {
        self.group.signal(Signal::TERM);
        wait_until(STOP_TIMEOUT, || self.exit_status().is_some());
        self.group.signal(Signal::KILL);
        // Without a sandbox, a process that has left the group may keep the pipe open.
        wait_until(DRAIN_TIMEOUT, || self.reader.is_finished());
        let tail: Vec<u8> = self.output.lock().tail.iter().copied().collect();
        String::from_utf8_lossy(&tail).into_owned()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.group.signal(Signal::KILL);
        // Both fail only for a process that has been waited for.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn gated(command: &Command, gate: &str) -> Command {
    let mut gated = Command::new(SHELL);
    gated.args(["-c", gate, "sh"]).arg(command.get_program()).args(command.get_args());
    gated.env_clear().envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    if let Some(dir) = command.get_current_dir() {
        gated.current_dir(dir);
    }
    gated.stdin(Stdio::piped());
    gated
}

fn wait_until(limit: Duration, mut is_done: impl FnMut() -> bool) {
    let started = Instant::now();
    while !is_done() && started.elapsed() < limit {
        thread::sleep(POLL_INTERVAL);
    }
}

/// A process group. Its leader is waited for only on drop, so the id cannot be reused before.
#[derive(Debug)]
struct Group {
    watchdog: Child,
}

impl Group {
    fn new() -> io::Result<Self> {
        let mut command = Command::new(SHELL);
        command.args(["-c", WATCHDOG]).env_clear().process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self { watchdog: command.spawn()? })
    }

    fn id(&self) -> Pid {
        Pid::from_child(&self.watchdog)
    }

    fn signal(&self, signal: Signal) {
        // It fails when all processes have exited.
        let _ = kill_process_group(self.id(), signal);
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.watchdog.wait();
    }
}

#[derive(Debug, Default)]
struct Output {
    tail: VecDeque<u8>,
    total_bytes: u64,
}

/// Reads the output to its end. A full disk loses the copy, and never blocks the process.
fn collect(pipe: PipeReader, output: &Mutex<Output>, echo: &Echo) {
    let mut pipe = BufReader::new(pipe);
    let mut log = None;
    let mut line = Vec::new();
    while pipe.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line).is_ok_and(|n| n > 0) {
        let _ = match echo {
            Echo::Nowhere => Ok(()),
            Echo::Stderr => io::stderr().write_all(&line),
            Echo::LogFile(path) => append(path, &mut log, &line),
        };
        let mut output = output.lock();
        output.total_bytes += line.len() as u64;
        output.tail.extend(line.drain(..));
        let excess = output.tail.len().saturating_sub(TAIL_BYTES);
        output.tail.drain(..excess);
    }
}

fn append(path: &Path, log: &mut Option<BoundedLog>, line: &[u8]) -> io::Result<()> {
    let mut open = match log.take() {
        Some(open) => open,
        None => BoundedLog::open(path, MAX_LOG_BYTES, Predecessors::Extension(OLD_LOG_EXTENSION))?,
    };
    open.make_room(line.len());
    open.file().write_all(line)?;
    *log = Some(open);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, echo: Echo) -> Process {
        let mut command = Command::new(SHELL);
        command.args(["-c", script]).env("PATH", "/usr/bin:/bin");
        Process::spawn(&command, None, echo).unwrap()
    }

    #[test]
    fn the_group_dies_with_the_pipe_of_its_owner() {
        let mut process = shell("sleep 600 & echo started; wait", Echo::Nowhere);
        wait_until(Duration::from_secs(60), || process.output_bytes() > 0);
        // The kernel does this when the owner is killed.
        drop(process.group.watchdog.stdin.take());
        // The output ends only when `sleep` has exited too.
        wait_until(Duration::from_secs(60), || process.reader.is_finished());
        assert!(process.reader.is_finished());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn the_gate_of_the_sandbox_stops_a_process_with_another_descriptor() {
        let script = r#"echo | /bin/sh -c "$0" sh echo started 7</dev/null"#;
        let output = Command::new(SHELL).args(["-c", script, SANDBOX_GATE]).output().unwrap();
        assert_eq!(output.status.code(), Some(126));
        assert!(output.stdout.is_empty());
    }

    #[test]
    fn a_flood_of_output_is_bounded_in_memory_and_on_disk() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("a.1.log");
        let mut process = shell("head -c 11000000 /dev/zero; echo end", Echo::LogFile(log.clone()));
        wait_until(Duration::from_secs(60), || process.exit_status().is_some());
        wait_until(Duration::from_secs(60), || process.reader.is_finished());
        let output = process.stop();
        assert!(output.len() == TAIL_BYTES && output.ends_with("end\n"));
        assert_eq!(fs::metadata(dir.path().join("a.1.old")).unwrap().len(), MAX_LOG_BYTES);
        assert_eq!(fs::metadata(log).unwrap().len(), 11_000_004 - MAX_LOG_BYTES);
    }
}
