//! The bars of the overview's plots. Pure.

use serde::Serialize;
use weft_index::Time;
use weft_index::read::Activity;

/// A plot of one measure.
#[derive(Serialize)]
pub(super) struct Plot {
    /// The measure over the whole window; `None` if nothing was measured.
    overall: Option<f64>,
    /// The value at the top of the axis.
    top: f64,
    bars: Vec<Bar>,
}

#[derive(Serialize)]
struct Bar {
    time: Time,
    value: f64,
    /// Percent of the axis.
    height: f64,
}

/// Transactions a second, mean latency in milliseconds, and invalid transactions.
pub(super) fn plots(periods: &[Activity], period_seconds: i64) -> [Plot; 3] {
    let seconds = period_seconds as f64;
    let sum = |of: &dyn Fn(&Activity) -> u64| periods.iter().map(of).sum::<u64>() as f64;
    let timed = sum(&|period| period.latency_ms.map_or(0, |_| period.transactions));
    let latency = sum(&|period| period.latency_ms.unwrap_or_default() * period.transactions);
    let rate = sum(&|period| period.transactions) / (seconds * periods.len().max(1) as f64);
    [
        Plot::new(periods, Some(rate), |period| period.transactions as f64 / seconds),
        Plot::new(periods, (timed > 0.0).then(|| latency / timed), |period| {
            period.latency_ms.unwrap_or_default() as f64
        }),
        Plot::new(periods, Some(sum(&|period| period.invalid)), |period| period.invalid as f64),
    ]
}

impl Plot {
    fn new(periods: &[Activity], overall: Option<f64>, measure: impl Fn(&Activity) -> f64) -> Self {
        let top = round_up(periods.iter().map(&measure).fold(0.0, f64::max));
        // The least value must still be seen.
        let height =
            |value: f64| if value > 0.0 { (value / top * 100.0).round().max(2.0) } else { 0.0 };
        let bar = |period: &Activity| Bar {
            time: period.time,
            value: measure(period),
            height: height(measure(period)),
        };
        Self { overall, top, bars: periods.iter().map(bar).collect() }
    }
}

/// The next of 1, 2, 5, 10, 20 and so on.
fn round_up(value: f64) -> f64 {
    let unit = 10_f64.powf(value.max(1.0).log10().floor());
    [1.0, 2.0, 5.0]
        .into_iter()
        .map(|step| step * unit)
        .find(|top| *top >= value)
        .unwrap_or(10.0 * unit)
}
