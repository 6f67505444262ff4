//! The sandbox on Linux: Landlock, seccomp filters, no capabilities and no inherited descriptors.
//!
//! Landlock limits files, denies tracing other processes and reading their memory or environment,
//! and from Linux 6.12 on denies signals to them. The filters close what Landlock leaves open. These
//! restrictions bind only the calling thread and what it starts, so a thread is spent on each
//! process.

mod filter;

use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::{fs, thread};

use caps::CapSet;
use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreatedAttr,
    RulesetError, RulesetStatus, Scope, path_beneath_rules,
};
use rustix::process::Pid;

use filter::Failure;

/// The first version that lets builds move files between directories: Linux 5.19.
pub(super) const OLDEST_ABI: ABI = ABI::V2;
/// The newest version whose restrictions are applied, where the kernel has them.
pub(super) const NEWEST_ABI: ABI = ABI::V9;
/// The first descriptor after standard input, output and error.
const FIRST_OTHER_DESCRIPTOR: i32 = 3;

/// Why this machine has no sandbox.
pub(super) fn check_support() -> Result<(), String> {
    filter::architecture().map_err(|error| error.to_string())?;
    let ruleset = required_ruleset().and_then(Ruleset::create);
    ruleset.map(drop).map_err(|_| "it needs Linux 5.19 or later with Landlock enabled".to_owned())
}

pub(super) fn spawn(
    mut command: Command,
    group: Pid,
    readable: &[PathBuf],
    writable: &[PathBuf],
    landlock_limit: u8,
) -> Result<Child, String> {
    let wanted = ABI::from(i32::from(landlock_limit)).clamp(OLDEST_ABI, NEWEST_ABI);
    let restricted = move || -> Result<_, Failure> {
        let task = Path::new("/proc").join(fs::read_link("/proc/thread-self")?);
        let applied = restrict_files(wanted, readable, writable)?;
        caps::clear(None, CapSet::Permitted)?;
        filter::apply(group, applied)?;
        // Landlock checks a file only when it is opened. Rust's own descriptors close at `exec`, but
        // not those that this program inherited or that a C library opened.
        close_fds::set_fds_cloexec_threadsafe(FIRST_OTHER_DESCRIPTOR, &[]);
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

/// Returns the version that was applied: `wanted`, or the kernel's if that is older. Also sets
/// `no_new_privs`, without which root would regain its capabilities at `exec`.
fn restrict_files(wanted: ABI, readable: &[PathBuf], writable: &[PathBuf]) -> Result<ABI, Failure> {
    let all = AccessFs::from_all(wanted);
    let scopes = Scope::from_all(wanted);
    let mut ruleset =
        required_ruleset()?.set_compatibility(CompatLevel::BestEffort).handle_access(all)?;
    if !scopes.is_empty() {
        ruleset = ruleset.scope(scopes)?;
    }
    let status = ruleset
        .create()?
        .add_rules(path_beneath_rules(readable, AccessFs::from_read(wanted)))?
        .add_rules(path_beneath_rules(writable, all))?
        .add_rules(path_beneath_rules(["/dev/null"], all))?
        .restrict_self()?;
    if status.ruleset == RulesetStatus::NotEnforced || !status.no_new_privs {
        return Err("the kernel did not apply Landlock".into());
    }
    Ok(ABI::from(status.landlock).min(wanted))
}

fn required_ruleset() -> Result<Ruleset, RulesetError> {
    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(OLDEST_ABI))
}
