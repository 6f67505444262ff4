//! The round trips that a node has measured, from its metrics.

use std::collections::BTreeMap;

use serde::Serialize;
use weft_client::inspect::printable;
use weft_plan::exposition::Sample;

const METRIC: &str = "node_round_trip_seconds";
/// Nodes on one machine or in one site are nearer, also when they are busy.
const FAR_MS: f64 = 10.0;

/// Milliseconds by the other node's address.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct RoundTrips(BTreeMap<String, f64>);

impl RoundTrips {
    /// Reads them from a node's metrics.
    #[must_use]
    pub fn read(samples: &[Sample]) -> Self {
        let measured = samples.iter().filter(|sample| sample.name == METRIC);
        let entry = |sample: &Sample| {
            let tenths_of_ms = (sample.value * 10_000.0).round();
            Some((sample.labels.get("node")?.clone(), tenths_of_ms / 10.0))
        };
        Self(measured.filter_map(entry).collect())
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
    use weft_plan::exposition;

    use super::*;

    #[test]
    fn a_line_appears_when_a_node_is_far() {
        let near = "node_round_trip_seconds{node=\"a:1\"} 0.00042\n";
        let far = "node_round_trip_seconds{node=\"b\\nc:1\"} 0.0803\nother{node=\"d:1\"} 5\n";
        let read = |metrics: &str| RoundTrips::read(&exposition::read(metrics));
        assert_eq!(read(near).line(), None);
        assert_eq!(serde_json::to_string(&read(near)).unwrap(), r#"{"a:1":0.4}"#);
        let line = read(&[near, far].concat()).line().unwrap();
        assert_eq!(line, r"round trips: a:1 0 ms, b\nc:1 80 ms");
    }
}
