//! Tunes glibc's allocator for a node with little memory.
//!
//! By default glibc soon serves buffers of megabytes from its arenas, where they stay resident after
//! they are freed; under large blocks that is a third of a node's memory. Mapping each such buffer by
//! itself returns it at once, and costs page faults, which a node with plenty of memory is spared.

use std::env;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use weft_settings::Limits;

/// Up to this limit a node has little memory.
const LITTLE_BYTES: usize = 2 << 30;

const TUNABLES: &str = "GLIBC_TUNABLES";
const TUNING: &str = "glibc.malloc.mmap_threshold=524288:glibc.malloc.trim_threshold=2097152:glibc.malloc.arena_max=4";
/// Marks the second start. glibc may remove its own variable, for a program with capabilities.
const TUNED: &str = "_WEFT_TUNED";

/// Executes the program again, as the same process, because glibc reads its variable only at the
/// start. Returns if there is no need, the operator has set the variable, or it fails.
pub fn tune(limits: &Limits, settings_file: &Path) {
    let is_settled = [TUNABLES, TUNED].iter().any(|name| env::var_os(name).is_some());
    // Settings from a pipe cannot be read twice.
    let is_repeatable = settings_file.is_file() || !settings_file.exists();
    if is_settled || !is_repeatable || crate::memory::limit(limits.memory_bytes) > LITTLE_BYTES {
        return;
    }
    let mut arguments = env::args_os();
    let (Ok(program), Some(name)) = (env::current_exe(), arguments.next()) else { return };
    let mut again = Command::new(program);
    let error = again.arg0(name).args(arguments).env(TUNABLES, TUNING).env(TUNED, "1").exec();
    eprintln!("warning: failed to tune the allocator, so the node needs more memory: {error}");
}
