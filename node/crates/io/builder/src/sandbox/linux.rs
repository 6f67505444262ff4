//! The sandbox on Linux: Landlock, a seccomp filter, and no capabilities.
//!
//! Landlock limits files, denies tracing other processes and reading their memory or environment,
//! and from Linux 6.12 on denies signals to them. The filter closes what Landlock leaves open on
//! some kernels. All three bind only the calling thread and what it starts, so a thread is spent on
//! each process.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::{fs, thread};

use caps::CapSet;
use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreatedAttr,
    RulesetError, RulesetStatus, Scope, path_beneath_rules,
};
use rustix::process::Pid;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, TargetArch,
};

/// The first version that lets builds move files between directories: Linux 5.19.
const OLDEST_ABI: ABI = ABI::V2;
/// The newest version whose restrictions are applied, where the kernel has them.
const NEWEST_ABI: ABI = ABI::V9;
/// On x86-64, system calls have a second number with this bit.
const X32_BIT: i64 = 0x4000_0000;
/// The bits of a socket's type, without flags such as `SOCK_CLOEXEC`.
const SOCKET_TYPE_MASK: u32 = 0xf;

type Failure = Box<dyn Error + Send + Sync>;

/// Why this machine has no sandbox.
pub(super) fn check_support() -> Result<(), String> {
    architecture().map_err(|error| error.to_string())?;
    let ruleset = required_ruleset().and_then(Ruleset::create);
    ruleset.map(drop).map_err(|_| "it needs Linux 5.19 or later with Landlock enabled".to_owned())
}

pub(super) fn spawn(
    mut command: Command,
    group: Pid,
    readable: &[PathBuf],
    writable: &[PathBuf],
) -> Result<Child, String> {
    let restricted = move || -> Result<_, Failure> {
        let task = Path::new("/proc").join(fs::read_link("/proc/thread-self")?);
        restrict_files(readable, writable)?;
        caps::clear(None, CapSet::Permitted)?;
        filter_system_calls(group)?;
        Ok((command.spawn()?, task))
    };
    let spawned = thread::scope(|scope| -> Result<_, Failure> {
        let thread = thread::Builder::new().spawn_scoped(scope, restricted)?;
        thread.join().map_err(|_| "its thread panicked")?
    });
    let (child, task) = spawned.map_err(|error| error.to_string())?;
    // `join` returns shortly before the kernel has removed the thread.
    while task.exists() {
        thread::yield_now();
    }
    Ok(child)
}

/// Also sets `no_new_privs`, without which root would regain its capabilities at `exec`.
fn restrict_files(readable: &[PathBuf], writable: &[PathBuf]) -> Result<(), Failure> {
    let all = AccessFs::from_all(NEWEST_ABI);
    let status = required_ruleset()?
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(all)?
        .scope(Scope::from_all(NEWEST_ABI))?
        .create()?
        .add_rules(path_beneath_rules(readable, AccessFs::from_read(NEWEST_ABI)))?
        .add_rules(path_beneath_rules(writable, all))?
        .add_rules(path_beneath_rules(["/dev/null"], all))?
        .restrict_self()?;
    if status.ruleset == RulesetStatus::NotEnforced || !status.no_new_privs {
        return Err("the kernel did not apply Landlock".into());
    }
    Ok(())
}

fn required_ruleset() -> Result<Ruleset, RulesetError> {
    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(OLDEST_ABI))
}

fn filter_system_calls(group: Pid) -> Result<(), Failure> {
    let families = [libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK];
    let denied = vec![
        // Unix sockets lead to Docker, systemd and agents that have keys.
        (libc::SYS_socket, unless_argument(0, &families)?),
        // A datagram socket of a pair can still send to any named Unix socket.
        (libc::SYS_socketpair, unless_socket_type(&[libc::SOCK_STREAM, libc::SOCK_SEQPACKET])?),
        // Its operations bypass this filter.
        (libc::SYS_io_uring_setup, Vec::new()),
        // Landlock handles it only from Linux 6.2 on.
        (libc::SYS_truncate, Vec::new()),
        // The limits of other processes, such as the peer's.
        (libc::SYS_prlimit64, unless_argument(0, &[0])?),
        (libc::SYS_keyctl, Vec::new()),
        (libc::SYS_add_key, Vec::new()),
        (libc::SYS_request_key, Vec::new()),
    ];
    apply_filter(denied, libc::EPERM)?;

    // No process leaves the group, by which all are killed. Programs that try see no error.
    let ignored = vec![
        (libc::SYS_setsid, Vec::new()),
        (libc::SYS_setpgid, unless_argument(1, &[group.as_raw_nonzero().get()])?),
    ];
    apply_filter(ignored, 0)
}

/// A rule that matches a call unless an argument has one of these values.
fn unless_argument(position: u8, values: &[i32]) -> Result<Vec<SeccompRule>, Failure> {
    let differs = |value: &i32| {
        let value = u64::from(value.unsigned_abs());
        SeccompCondition::new(position, SeccompCmpArgLen::Dword, SeccompCmpOp::Ne, value)
    };
    Ok(vec![SeccompRule::new(values.iter().map(differs).collect::<Result<_, _>>()?)?])
}

/// Rules that match `socketpair` unless it has one of these types. A masked comparison can only
/// test for equality, so each other type gets a rule.
fn unless_socket_type(allowed: &[i32]) -> Result<Vec<SeccompRule>, Failure> {
    let is_denied = |kind: &u32| allowed.iter().all(|one| one.unsigned_abs() != *kind);
    let mut rules = Vec::new();
    for kind in (0..=SOCKET_TYPE_MASK).filter(is_denied) {
        let equals = SeccompCmpOp::MaskedEq(u64::from(SOCKET_TYPE_MASK));
        let condition = SeccompCondition::new(1, SeccompCmpArgLen::Dword, equals, u64::from(kind))?;
        rules.push(SeccompRule::new(vec![condition])?);
    }
    Ok(rules)
}

/// Matching calls return `errno` without running. A call without rules always matches.
fn apply_filter(calls: Vec<(i64, Vec<SeccompRule>)>, errno: i32) -> Result<(), Failure> {
    let mut rules = BTreeMap::new();
    for (number, conditions) in calls {
        if cfg!(target_arch = "x86_64") {
            rules.insert(number | X32_BIT, conditions.clone());
        }
        rules.insert(number, conditions);
    }
    let on_match = SeccompAction::Errno(errno.unsigned_abs());
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, on_match, architecture()?)?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}

fn architecture() -> Result<TargetArch, Failure> {
    Ok(TargetArch::try_from(std::env::consts::ARCH)?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::{UnixDatagram, UnixStream};

    use super::*;

    #[test]
    fn a_pair_of_sockets_cannot_be_for_datagrams() {
        if let Err(reason) = check_support() {
            return weft_skip::unavailable(&reason);
        }
        let filtered = thread::spawn(|| {
            filter_system_calls(rustix::process::getpid()).unwrap();
            UnixStream::pair().unwrap();
            UnixDatagram::pair().unwrap_err().raw_os_error()
        });
        assert_eq!(filtered.join().unwrap(), Some(libc::EPERM));
    }
}
