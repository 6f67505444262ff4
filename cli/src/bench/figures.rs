//! What every mode of `weft bench` reports: latencies, and the cost of each process.

use std::fmt;
use std::time::Duration;

use serde::Serialize;
use weft_local::directory::state::State;
use weft_local::process::{ProcessId, Usage};

/// Name of this program among the processes.
pub const CLIENT: &str = "client";

/// Latencies in milliseconds.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Percentiles {
    /// Shortest.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 95th percentile.
    pub p95: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Longest.
    pub max: f64,
}

impl Percentiles {
    /// The heads of the columns that [`fmt::Display`] writes.
    pub const HEADER: &str = "      min      p50      p95      p99      max";
}

impl fmt::Display for Percentiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Percentiles { min, p50, p95, p99, max } = self;
        write!(f, "{min:>9.2}{p50:>9.2}{p95:>9.2}{p99:>9.2}{max:>9.2}")
    }
}

/// What a process used while measuring.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ProcessCost {
    /// Node or chaincode; `client` is this program.
    pub name: String,
    /// CPU time in seconds.
    pub cpu_seconds: f64,
    /// Resident memory at the end, in bytes.
    pub resident_bytes: u64,
}

/// What the network's processes and this one have used so far.
pub fn usages(state: &State) -> Vec<(String, Usage)> {
    let mut all: Vec<(String, Usage)> = state
        .processes
        .iter()
        .filter_map(|(name, process)| Some((name.clone(), process.usage()?)))
        .collect();
    all.extend(ProcessId::current().and_then(|own| Some((CLIENT.to_owned(), own.usage()?))));
    all
}

/// What the processes used between two moments.
pub fn costs(before: &[(String, Usage)], after: &[(String, Usage)]) -> Vec<ProcessCost> {
    let cost = |(name, usage): &(String, Usage)| {
        let earlier = before.iter().find(|(other, _)| other == name).map(|(_, usage)| usage.cpu);
        ProcessCost {
            name: name.clone(),
            cpu_seconds: usage.cpu.saturating_sub(earlier.unwrap_or_default()).as_secs_f64(),
            resident_bytes: usage.resident_bytes,
        }
    };
    after.iter().map(cost).collect()
}

/// CPU of the processes with such names for each of `count` transactions, in milliseconds.
pub fn cpu_each(processes: &[ProcessCost], count: usize, of: impl Fn(&str) -> bool) -> f64 {
    let chosen = processes.iter().filter(|cost| of(&cost.name));
    let seconds: f64 = chosen.map(|cost| cost.cpu_seconds).sum();
    seconds * 1000.0 / (count.max(1) as f64)
}

/// The sum of durations, in seconds.
pub fn seconds(times: &[Duration]) -> f64 {
    times.iter().sum::<Duration>().as_secs_f64()
}

/// Nearest ranks: the smallest time that at least this part of all times does not exceed.
pub fn percentiles(mut times: Vec<Duration>) -> Percentiles {
    times.sort_unstable();
    let at = |part: f64| {
        let rank = (part * times.len() as f64).ceil() as usize;
        times.get(rank.saturating_sub(1)).copied().unwrap_or_default().as_secs_f64() * 1000.0
    };
    Percentiles { min: at(0.0), p50: at(0.5), p95: at(0.95), p99: at(0.99), max: at(1.0) }
}

/// Prints what each process used.
pub fn print_processes(processes: &[ProcessCost]) {
    println!("\n{:<28}{:>10}{:>12}", "process", "CPU s", "RSS MiB");
    for process in processes {
        let mebibytes = process.resident_bytes as f64 / (1024.0 * 1024.0);
        println!("{:<28}{:>10.2}{:>12.1}", process.name, process.cpu_seconds, mebibytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_nearest_ranks() {
        let times = (1..=100).rev().map(Duration::from_millis).collect();
        let found = percentiles(times);
        assert_eq!((found.min, found.p50, found.p95), (1.0, 50.0, 95.0));
        assert_eq!((found.p99, found.max), (99.0, 100.0));
        assert_eq!(percentiles(Vec::new()).max, 0.0);
    }

    #[test]
    fn columns_stand_below_their_heads() {
        let row = Percentiles { max: 1234.5, ..Percentiles::default() }.to_string();
        assert_eq!(row.len(), Percentiles::HEADER.len());
    }
}
