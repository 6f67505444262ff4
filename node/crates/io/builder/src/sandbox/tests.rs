//! System calls in the sandbox, at every version of Landlock that it accepts. They aim at files and
//! a process that the test creates.

use std::fs::{self, File};
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::Path;
use std::process::Command;
use std::thread;

use landlock::{ABI, AccessFs, Ruleset, RulesetAttr};
use libc::{EACCES, EBADF, ENOSYS, EOPNOTSUPP, EPERM, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY};
use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_setfd};
use rustix::process::{Pid, getpriority_process};

use super::linux::{NEWEST_ABI, OLDEST_ABI};
use super::{Sandbox, check_support};
use crate::process::{Echo, POLL_INTERVAL, Process};

/// Makes a system call, and prints its error number or 0.
const ATTEMPT: &str = r#"
sub attempt {
    my ($number, @arguments) = @_;
    my $result = syscall($number, @arguments);
    print STDOUT ($result == -1 ? $! + 0 : 0), "\n";
}
"#;
const SUCCESS: i32 = 0;
/// The access mode that neither reads nor writes.
const NO_ACCESS: i32 = 3;
/// Files that the sandbox must not change.
const PROTECTED: [&str; 2] = ["hidden/file", "readable/file"];
const CONTENT: &str = "content";

/// A system call with its arguments in Perl, and the error number that it must return.
type Attempt = (i64, String, i32);

#[test]
fn every_version_of_landlock_protects_files_and_processes() {
    if let Err(reason) = check_support() {
        return weft_skip::unavailable(&reason);
    }
    if !weft_skip::has_program("perl") {
        return;
    }
    let kernel = kernel_version();
    for version in OLDEST_ABI as u8..=NEWEST_ABI as u8 {
        if ABI::from(i32::from(version)) > kernel {
            return weft_skip::unavailable(&format!("the kernel has no Landlock {version}"));
        }
        check_version(version);
    }
}

fn check_version(version: u8) {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    for name in ["hidden", "readable", "own"] {
        fs::create_dir(dir.join(name)).unwrap();
        fs::write(dir.join(name).join("file"), CONTENT).unwrap();
    }
    let inherited = inheritable(&dir.join("hidden/file"));
    let bystander = Process::spawn(command("sleep").arg("600"), None, Echo::Nowhere).unwrap();
    let bystander_pid = Pid::from_raw(i32::try_from(bystander.id()).unwrap());
    let priority = getpriority_process(bystander_pid).unwrap();

    let mut attempts = vec![(libc::SYS_read, format!("{}, 'x', 1", inherited.as_raw_fd()), EBADF)];
    attempts.extend(PROTECTED.into_iter().flat_map(on_protected_file));
    attempts.extend(on_own_files(version));
    attempts.extend(on_other_processes(version, bystander.id()));
    let sandbox = Sandbox::new(&[dir.join("readable")], vec![dir.join("own")], &[], version);
    let output = run(&attempts, &sandbox, dir);

    assert_eq!(output.lines().count(), attempts.len(), "{output}");
    for ((number, arguments, expected), result) in attempts.iter().zip(output.lines()) {
        assert_eq!(result, expected.to_string(), "Landlock {version}, call {number}({arguments})");
    }
    for path in PROTECTED {
        assert_eq!(fs::read_to_string(dir.join(path)).unwrap(), CONTENT, "Landlock {version}");
    }
    assert_eq!(fs::read_to_string(dir.join("own/below/file")).unwrap(), "");
    assert_eq!(getpriority_process(bystander_pid).unwrap(), priority);
}

fn on_protected_file(path: &str) -> Vec<Attempt> {
    let at = format!("{}, '{path}'", libc::AT_FDCWD);
    let mut attempts = vec![
        (libc::SYS_openat, format!("{at}, {NO_ACCESS}"), EACCES),
        (libc::SYS_truncate, format!("'{path}', 0"), EPERM),
        (libc::SYS_unlinkat, format!("{at}, 0"), EACCES),
        (libc::SYS_setxattr, format!("'{path}', 'user.mark', 'x', 1, 0"), EOPNOTSUPP),
        (libc::SYS_removexattr, format!("'{path}', 'user.mark'"), EOPNOTSUPP),
        // `setxattrat`, a call that the filters do not know.
        (463, format!("{at}, 0, 'user.mark', 0, 0"), ENOSYS),
        #[cfg(target_arch = "x86_64")]
        (libc::SYS_creat, format!("'{path}', 0600"), EACCES),
    ];
    for mode in [O_RDONLY, O_WRONLY, O_RDWR, NO_ACCESS] {
        let flags = mode | O_TRUNC;
        // The kernel ignores the upper half of the flags, so a filter must too.
        let padded = i64::from(flags) | (1 << 32);
        attempts.extend([
            (libc::SYS_openat, format!("{at}, {flags}"), EACCES),
            (libc::SYS_openat, format!("{at}, {padded}"), EACCES),
            (libc::SYS_openat2, format!("{at}, pack('QQQ', {flags}, 0, 0), 24"), ENOSYS),
            #[cfg(target_arch = "x86_64")]
            (libc::SYS_open, format!("'{path}', {flags}"), EACCES),
            // Its number for x32.
            #[cfg(target_arch = "x86_64")]
            (libc::SYS_openat | 0x4000_0000, format!("{at}, {flags}"), ENOSYS),
        ]);
    }
    attempts
}

/// The calls of an ordinary build.
fn on_own_files(version: u8) -> Vec<Attempt> {
    let at = |path: &str| format!("{}, '{path}'", libc::AT_FDCWD);
    let open = |path: &str, flags: i32| format!("{}, {flags}, 0600", at(path));
    let truncated_for_reading = if version < 3 { EACCES } else { SUCCESS };
    vec![
        (libc::SYS_openat, open("hidden/file", O_RDONLY), EACCES),
        (libc::SYS_openat, open("readable/file", O_RDONLY), SUCCESS),
        (libc::SYS_openat, open("own/new", O_WRONLY | libc::O_CREAT | O_TRUNC), SUCCESS),
        (libc::SYS_openat, open("own/file", O_RDWR | O_TRUNC), SUCCESS),
        (libc::SYS_openat, open("own/file", O_RDONLY | O_TRUNC), truncated_for_reading),
        (libc::SYS_openat, open("/dev/null", O_WRONLY | O_TRUNC), SUCCESS),
        (libc::SYS_fchmodat, format!("{}, 0700", at("own/file")), SUCCESS),
        (libc::SYS_mkdirat, format!("{}, 0700", at("own/below")), SUCCESS),
        (libc::SYS_renameat2, format!("{}, {}, 0", at("own/file"), at("own/below/file")), SUCCESS),
    ]
}

fn on_other_processes(version: u8, bystander: u32) -> Vec<Attempt> {
    let unix = |kind: i32| format!("{}, {kind}, 0, 'x' x 8", libc::AF_UNIX);
    vec![
        (libc::SYS_kill, format!("{bystander}, 0"), if version < 6 { SUCCESS } else { EPERM }),
        // It does nothing.
        (libc::SYS_setpriority, format!("0, {bystander}, 19"), SUCCESS),
        (libc::SYS_prlimit64, format!("{bystander}, 0, 0, 0"), EPERM),
        (libc::SYS_socket, unix(libc::SOCK_STREAM), EPERM),
        (libc::SYS_socketpair, unix(libc::SOCK_DGRAM), EPERM),
        (libc::SYS_socketpair, unix(libc::SOCK_STREAM), SUCCESS),
        (libc::SYS_io_uring_setup, "0, 0".to_owned(), EPERM),
        // A size of 0 creates no segment.
        (libc::SYS_shmget, "0, 0, 0".to_owned(), EPERM),
        // `TIOCSTI` on standard input, which is /dev/null.
        (libc::SYS_ioctl, "0, 0x5412, 'x'".to_owned(), EPERM),
    ]
}

fn run(attempts: &[Attempt], sandbox: &Sandbox, dir: &Path) -> String {
    let mut script = ATTEMPT.to_owned();
    for (number, arguments, _) in attempts {
        script.push_str(&format!("attempt({number}, {arguments});\n"));
    }
    let mut perl = command("perl");
    perl.arg("-e").arg(script).current_dir(dir);
    let mut process = Process::spawn(&perl, Some(sandbox), Echo::Nowhere).unwrap();
    while process.exit_status().is_none() {
        thread::sleep(POLL_INTERVAL);
    }
    process.stop()
}

fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env("PATH", "/usr/bin:/bin");
    command
}

/// A descriptor that stays open at `exec`. Its number is above those that a shell can close.
fn inheritable(path: &Path) -> OwnedFd {
    let descriptor = fcntl_dupfd_cloexec(File::open(path).unwrap(), 200).unwrap();
    fcntl_setfd(&descriptor, FdFlags::empty()).unwrap();
    descriptor
}

/// The library reports it only to a thread that it has restricted.
fn kernel_version() -> ABI {
    let restricted = thread::spawn(|| {
        let ruleset = Ruleset::default().handle_access(AccessFs::Execute).unwrap();
        ruleset.create().unwrap().restrict_self().unwrap().landlock
    });
    ABI::from(restricted.join().unwrap())
}
