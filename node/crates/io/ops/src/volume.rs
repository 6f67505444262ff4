//! How much room a node's volume has. The kubelet reports that for some kinds of volumes only.

use std::path::Path;

use prometheus::{PullingGauge, Registry};
use rustix::fs::{StatVfs, statvfs};

/// Bytes that the node may still write.
pub const AVAILABLE: &str = "weft_volume_available_bytes";

/// Bytes of the whole volume.
pub const CAPACITY: &str = "weft_volume_capacity_bytes";

/// Registers both for the file system of this folder. They are not a number while it cannot be asked.
///
/// # Errors
/// The registry's, when a name is taken.
pub fn register(registry: &Registry, folder: &Path) -> Result<(), prometheus::Error> {
    let gauge = |name: &str, help: &str, blocks: fn(&StatVfs) -> u64| {
        let folder = folder.to_owned();
        let bytes = move |found: StatVfs| blocks(&found) as f64 * found.f_frsize as f64;
        let read = Box::new(move || statvfs(&folder).map_or(f64::NAN, bytes));
        registry.register(Box::new(PullingGauge::new(name, help, read)?))
    };
    gauge(AVAILABLE, "Bytes that are free on the volume of the ledgers.", |found| found.f_bavail)?;
    gauge(CAPACITY, "Size of the volume of the ledgers, in bytes.", |found| found.f_blocks)
}
