//! The seccomp filters, which close what Landlock leaves open.
//!
//! A filter sees a call's number and arguments, but no path or other memory. A call of another
//! architecture, such as 32-bit x86, kills its process: `seccompiler` begins each filter with that
//! check.

use std::collections::BTreeMap;
use std::error::Error;

use landlock::ABI;
use rustix::process::Pid;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule, TargetArch, sock_filter,
};

/// The calls from this number on have not been reviewed. It is `setxattrat` of Linux 6.13 on every
/// architecture. The second numbers that calls have on x86-64, for x32, are all higher.
const FIRST_UNKNOWN_CALL: u32 = 463;
/// The bits of an open's access mode. The mode with both neither reads nor writes.
const ACCESS_MODE_MASK: i32 = 3;
/// The bits of a socket's type, without flags such as `SOCK_CLOEXEC`.
const SOCKET_TYPE_MASK: i32 = 0xf;
/// `TIOCSTI` and `TIOCLINUX`, which type into a terminal.
const TYPING_IOCTLS: [i32; 2] = [0x5412, 0x541c];
/// The first argument of `setpriority` for a single process.
const PRIO_PROCESS: i32 = 0;
/// The first argument of `ioprio_set` for a single process.
const IOPRIO_WHO_PROCESS: i32 = 1;

/// Calls that are always denied.
const DENIED_CALLS: [i64; 19] = [
    // Its operations bypass these filters.
    libc::SYS_io_uring_setup,
    // Landlock handles it only from version 3 on.
    libc::SYS_truncate,
    // It takes the flags of `open`.
    libc::SYS_open_by_handle_at,
    // Keys, memory, semaphores and queues that the peer's user owns, such as a PKCS#11 token's.
    libc::SYS_keyctl,
    libc::SYS_add_key,
    libc::SYS_request_key,
    libc::SYS_shmget,
    libc::SYS_shmat,
    libc::SYS_shmctl,
    libc::SYS_semget,
    libc::SYS_semop,
    libc::SYS_semtimedop,
    libc::SYS_semctl,
    libc::SYS_msgget,
    libc::SYS_msgsnd,
    libc::SYS_msgrcv,
    libc::SYS_msgctl,
    libc::SYS_mq_open,
    libc::SYS_mq_unlink,
];
/// Calls that change extended attributes, and with them ACLs. No version of Landlock handles them.
const ATTRIBUTE_CALLS: [i64; 6] = [
    libc::SYS_setxattr,
    libc::SYS_lsetxattr,
    libc::SYS_fsetxattr,
    libc::SYS_removexattr,
    libc::SYS_lremovexattr,
    libc::SYS_fremovexattr,
];

pub(super) type Failure = Box<dyn Error + Send + Sync>;
/// A call's number and its rules. The call matches if any rule does, or if it has none.
type Call = (i64, Vec<SeccompRule>);

/// Filters the calls of this thread and its children. `landlock` is the version that restricts it.
pub(super) fn apply(group: Pid, landlock: ABI) -> Result<(), Failure> {
    answer(denied_calls()?, libc::EPERM)?;
    answer(unchecked_opens(landlock)?, libc::EACCES)?;
    // Programs take these two errors for an older kernel or a simpler file system, and do without.
    // The flags of `openat2` are in memory.
    answer(always(&[libc::SYS_openat2]), libc::ENOSYS)?;
    answer(always(&ATTRIBUTE_CALLS), libc::EOPNOTSUPP)?;
    answer(ignored_calls(group)?, 0)?;
    Ok(seccompiler::apply_filter(&unknown_calls_filter()?)?)
}

pub(super) fn architecture() -> Result<TargetArch, Failure> {
    Ok(TargetArch::try_from(std::env::consts::ARCH)?)
}

fn denied_calls() -> Result<Vec<Call>, Failure> {
    let families = [libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK];
    // A datagram socket of a pair can still send to any named Unix socket. A masked comparison can
    // only test for equality, so each denied type gets a rule.
    let mut pairs = vec![unless_argument(0, &[libc::AF_UNIX])?];
    for kind in 0..=SOCKET_TYPE_MASK {
        if kind != libc::SOCK_STREAM && kind != libc::SOCK_SEQPACKET {
            pairs.push(if_bits(1, SOCKET_TYPE_MASK, kind)?);
        }
    }
    let mut typing = Vec::new();
    for request in TYPING_IOCTLS {
        typing.push(if_bits(1, !0, request)?);
    }

    let mut calls = always(&DENIED_CALLS);
    calls.extend([
        // Unix sockets, named or abstract, lead to Docker, systemd and agents that have keys.
        (libc::SYS_socket, vec![unless_argument(0, &families)?]),
        (libc::SYS_socketpair, pairs),
        // Landlock handles the `ioctl` of devices only from version 5 on.
        (libc::SYS_ioctl, typing),
        // The limits of other processes, such as the peer's.
        (libc::SYS_prlimit64, vec![unless_argument(0, &[0])?]),
    ]);
    Ok(calls)
}

/// Opens that can change a file without Landlock's right to write it. `creat` needs that right.
fn unchecked_opens(landlock: ABI) -> Result<Vec<Call>, Failure> {
    let rules = |flags: u8| -> Result<Vec<SeccompRule>, Failure> {
        // Landlock asks for no right if the mode neither reads nor writes. Such an open still
        // truncates, and its descriptor serves for `ioctl`.
        let mut rules = vec![if_bits(flags, ACCESS_MODE_MASK, ACCESS_MODE_MASK)?];
        if landlock < ABI::V3 {
            let truncates_for_reading = libc::O_RDONLY | libc::O_TRUNC;
            rules.push(if_bits(flags, ACCESS_MODE_MASK | libc::O_TRUNC, truncates_for_reading)?);
        }
        Ok(rules)
    };
    Ok(vec![
        (libc::SYS_openat, rules(2)?),
        #[cfg(target_arch = "x86_64")]
        (libc::SYS_open, rules(1)?),
    ])
}

/// Calls that do nothing. They report success, because runtimes make them for their own children
/// and threads, and may exit on an error.
fn ignored_calls(group: Pid) -> Result<Vec<Call>, Failure> {
    let unless_caller = |position: u8| unless_argument(position, &[0]);
    Ok(vec![
        // No process leaves the group, by which all are killed.
        (libc::SYS_setsid, Vec::new()),
        (libc::SYS_setpgid, vec![unless_argument(1, &[group.as_raw_nonzero().get()])?]),
        // A process may otherwise slow down every process of its user, such as the peer.
        (libc::SYS_setpriority, vec![unless_argument(0, &[PRIO_PROCESS])?, unless_caller(1)?]),
        (libc::SYS_ioprio_set, vec![unless_argument(0, &[IOPRIO_WHO_PROCESS])?, unless_caller(1)?]),
        (libc::SYS_sched_setaffinity, vec![unless_caller(0)?]),
        (libc::SYS_sched_setattr, vec![unless_caller(0)?]),
        (libc::SYS_sched_setparam, vec![unless_caller(0)?]),
        (libc::SYS_sched_setscheduler, vec![unless_caller(0)?]),
    ])
}

/// Answers unknown calls as a kernel without them does. `seccompiler` has no ranges of calls.
fn unknown_calls_filter() -> Result<BpfProgram, Failure> {
    let load = u16::try_from(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS)?;
    let jump_if_at_least = u16::try_from(libc::BPF_JMP | libc::BPF_JGE | libc::BPF_K)?;
    let finish = u16::try_from(libc::BPF_RET | libc::BPF_K)?;
    let missing = SeccompAction::Errno(libc::ENOSYS.unsigned_abs());
    Ok(vec![
        // The number is the first field of `seccomp_data`.
        sock_filter { code: load, jt: 0, jf: 0, k: 0 },
        sock_filter { code: jump_if_at_least, jt: 0, jf: 1, k: FIRST_UNKNOWN_CALL },
        sock_filter { code: finish, jt: 0, jf: 0, k: u32::from(missing) },
        sock_filter { code: finish, jt: 0, jf: 0, k: u32::from(SeccompAction::Allow) },
    ])
}

fn always(numbers: &[i64]) -> Vec<Call> {
    numbers.iter().map(|number| (*number, Vec::new())).collect()
}

/// A rule that matches a call unless an argument has one of these values.
fn unless_argument(position: u8, values: &[i32]) -> Result<SeccompRule, Failure> {
    let mut conditions = Vec::new();
    for value in values {
        conditions.push(condition(position, SeccompCmpOp::Ne, *value)?);
    }
    Ok(SeccompRule::new(conditions)?)
}

/// A rule that matches a call if the bits `mask` of an argument have this value.
fn if_bits(position: u8, mask: i32, value: i32) -> Result<SeccompRule, Failure> {
    let equals = SeccompCmpOp::MaskedEq(u64::from(mask.cast_unsigned()));
    Ok(SeccompRule::new(vec![condition(position, equals, value)?])?)
}

/// Compares the lower 32 bits, as the kernel ignores the others of these arguments.
fn condition(position: u8, test: SeccompCmpOp, value: i32) -> Result<SeccompCondition, Failure> {
    let value = u64::from(value.cast_unsigned());
    Ok(SeccompCondition::new(position, SeccompCmpArgLen::Dword, test, value)?)
}

/// Matching calls return `errno` without running.
fn answer(calls: Vec<Call>, errno: i32) -> Result<(), Failure> {
    let rules: BTreeMap<i64, Vec<SeccompRule>> = calls.into_iter().collect();
    let on_match = SeccompAction::Errno(errno.unsigned_abs());
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, on_match, architecture()?)?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}
