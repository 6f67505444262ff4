//! A memory limit for a process, enforced by the kernel as for a container.

use std::fs;
use std::path::{Path, PathBuf};

/// A cgroup, which is removed when it is dropped.
pub struct Cgroup(PathBuf);

impl Cgroup {
    /// A cgroup without swap. `None` without root, or without a memory controller that can be used.
    pub fn with_memory(name: &str, bytes: u64) -> Option<Cgroup> {
        let memberships = fs::read_to_string("/proc/self/cgroup").ok()?;
        let of_v1 = memberships.lines().find_map(|line| line.split_once(":memory:/"));
        // In version 2 a cgroup with processes has no children with limits, so the top is used.
        let parent = of_v1.map_or(PathBuf::from("/sys/fs/cgroup"), |(_, own)| {
            Path::new("/sys/fs/cgroup/memory").join(own)
        });
        let directory = parent.join(format!("weft-{}-{name}", std::process::id()));
        fs::create_dir(&directory).ok()?;
        let cgroup = Cgroup(directory);
        let (memory, swap) = match of_v1 {
            Some(_) => ("memory.limit_in_bytes", "memory.swappiness"),
            None => ("memory.max", "memory.swap.max"),
        };
        // Only a mounted controller has the file.
        cgroup.0.join(memory).exists().then_some(())?;
        fs::write(cgroup.0.join(memory), bytes.to_string()).ok()?;
        let _ = fs::write(cgroup.0.join(swap), "0");
        Some(cgroup)
    }

    /// The file into which a process writes its id to enter.
    pub fn entrance(&self) -> PathBuf {
        self.0.join("cgroup.procs")
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // A killed process leaves a moment later.
        for _ in 0..200 {
            if fs::remove_dir(&self.0).is_ok() {
                return;
            }
            std::thread::sleep(std::time::Duration::from_millis(25));
        }
    }
}
