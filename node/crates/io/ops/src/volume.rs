//! How much room a node's volume has. The kubelet reports that for some kinds of volumes only.

use std::path::Path;

use prometheus::{PullingGauge, Registry};
use rustix::fs::statvfs;
use weft_report::Volume;

use crate::report::Reporter;

/// Bytes that the node may still write.
const AVAILABLE: &str = "weft_volume_available_bytes";

/// Bytes of the whole volume.
const CAPACITY: &str = "weft_volume_capacity_bytes";

/// Shows the file system of this directory in both gauges and in the report. The gauges are not a number
/// while it cannot be asked.
///
/// # Errors
/// The registry's, when a name is taken.
pub fn register(
    registry: &Registry,
    reporter: &Reporter,
    directory: &Path,
) -> Result<(), prometheus::Error> {
    let reported = directory.to_owned();
    reporter.add(move |report| report.volume = measure(&reported));
    let gauge = |name: &str, help: &str, bytes: fn(Volume) -> u64| {
        let directory = directory.to_owned();
        let read = move || measure(&directory).map_or(f64::NAN, |found| bytes(found) as f64);
        registry.register(Box::new(PullingGauge::new(name, help, Box::new(read))?))
    };
    let help = "Bytes that are free on the volume of the ledgers.";
    gauge(AVAILABLE, help, |found| found.available_bytes)?;
    gauge(CAPACITY, "Size of the volume of the ledgers, in bytes.", |found| found.capacity_bytes)
}

fn measure(directory: &Path) -> Option<Volume> {
    let found = statvfs(directory).ok()?;
    Some(Volume {
        available_bytes: found.f_bavail.saturating_mul(found.f_frsize),
        capacity_bytes: found.f_blocks.saturating_mul(found.f_frsize),
    })
}
