//! The round trips that a node has measured.

use std::collections::BTreeMap;

use serde::Serialize;
use weft_client::inspect::printable;
use weft_report::NodeReport;

/// Nodes on one machine or in one site are nearer, also when they are busy.
const FAR_MS: f64 = 10.0;

/// Milliseconds by the other node's address.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct RoundTrips(BTreeMap<String, f64>);

impl RoundTrips {
    /// Reads them from a node's report.
    #[must_use]
    pub fn read(report: &NodeReport) -> Self {
        let entry = |(address, micros): (&String, &u64)| {
            (address.clone(), (*micros as f64 / 100.0).round() / 10.0)
        };
        Self(report.round_trips_micros.iter().map(entry).collect())
    }

    /// Whether the node has measured none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All of them in one line, if any node is far.
    #[must_use]
    pub fn line(&self) -> Option<String> {
        let each = self.0.iter().map(|(address, ms)| format!("{} {ms:.0} ms", printable(address)));
        let has_far = self.0.values().any(|ms| *ms >= FAR_MS);
        has_far.then(|| format!("round trips: {}", each.collect::<Vec<_>>().join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use weft_plan::measured;

    use super::*;

    #[test]
    fn a_line_appears_when_a_node_is_far() {
        let near = "node_round_trip_seconds{node=\"a:1\"} 0.00042\n";
        let far = "node_round_trip_seconds{node=\"b\\nc:1\"} 0.0803\nother{node=\"d:1\"} 5\n";
        let read = |metrics: &str| RoundTrips::read(&measured::report(metrics));
        assert_eq!(read(near).line(), None);
        assert_eq!(serde_json::to_string(&read(near)).unwrap(), r#"{"a:1":0.4}"#);
        let line = read(&[near, far].concat()).line().unwrap();
        assert_eq!(line, r"round trips: a:1 0 ms, b\nc:1 80 ms");
    }
}
