//! Several runs of one measurement, and how they differ.

use serde::Serialize;

use crate::answer::{CommandError, Output, put};

/// The result of one run.
pub trait Report: Serialize {
    /// Transactions a second, the median latency in milliseconds, and the nodes' CPU for a transaction
    /// in milliseconds.
    fn figures(&self) -> [f64; 3];

    /// Writes it for a terminal.
    fn print(&self);
}

/// The least, the middle and the largest of some figures.
#[derive(Debug, PartialEq, Serialize)]
struct Spread {
    min: f64,
    median: f64,
    max: f64,
}

impl Spread {
    fn of(mut figures: Vec<f64>) -> Self {
        figures.sort_by(f64::total_cmp);
        let at = |place: usize| figures.get(place).copied().unwrap_or_default();
        let last = figures.len().saturating_sub(1);
        Self { min: at(0), median: at(last / 2).midpoint(at(last.div_ceil(2))), max: at(last) }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Series<R> {
    throughput: Spread,
    median_latency: Spread,
    node_cpu_per_transaction: Spread,
    runs: Vec<R>,
}

/// Measures `count` times. Prints the report of a single run, or all of them and their spread.
pub async fn repeat<R: Report>(
    count: u32,
    output: Output,
    measure: impl AsyncFn() -> Result<R, CommandError>,
) -> Result<(), CommandError> {
    let mut runs = Vec::new();
    for _ in 0..count {
        let report = measure().await?;
        if output == Output::Text {
            report.print();
            print!("{}", if count > 1 { "\n" } else { "" });
        }
        runs.push(report);
    }
    if let [only] = runs.as_slice() {
        return put(&output.structured(only)?.unwrap_or_default());
    }
    let [throughput, median_latency, node_cpu_per_transaction] =
        [0, 1, 2].map(|at| Spread::of(runs.iter().map(|run| run.figures()[at]).collect()));
    let series = Series { throughput, median_latency, node_cpu_per_transaction, runs };
    put(&output.structured(&series)?.unwrap_or_else(|| table(&series)))
}

fn table<R>(series: &Series<R>) -> String {
    let row = |name: &str, Spread { min, median, max }: &Spread, digits: usize| {
        format!("{name:<16}{min:>10.digits$}{median:>10.digits$}{max:>10.digits$}\n")
    };
    let title = format!("{} runs", series.runs.len());
    [
        format!("{title:<16}{:>10}{:>10}{:>10}\n", "min", "median", "max"),
        row("tx/s", &series.throughput, 0),
        row("p50, ms", &series.median_latency, 2),
        row("nodes' CPU, ms", &series.node_cpu_per_transaction, 3),
    ]
    .concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_an_even_number_lies_between_two() {
        assert_eq!(Spread::of(vec![9.0, 1.0, 2.0]), Spread { min: 1.0, median: 2.0, max: 9.0 });
        assert_eq!(Spread::of(vec![9.0, 1.0, 2.0, 4.0]).median, 3.0);
    }
}
