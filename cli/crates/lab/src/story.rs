//! A run of the simulator in words.

use std::fmt;

use serde::Serialize;
use weft_engine::NodeId;

/// What happened in a run, and how it ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Story<End> {
    /// The situation.
    pub opening: String,
    /// The events, in their order.
    pub events: Vec<Moment>,
    /// The end, which displays as the last paragraph.
    pub end: End,
}

/// One event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Moment {
    /// Simulated milliseconds since the beginning.
    pub ms: u64,
    /// What happened.
    pub text: String,
}

impl<End: fmt::Display> fmt::Display for Story<End> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n", self.opening)?;
        let width = self.events.last().map_or(0, |last| last.ms.to_string().len());
        for Moment { ms, text } in &self.events {
            writeln!(f, "{ms:>width$} ms  {text}")?;
        }
        writeln!(f, "\n{}", self.end)
    }
}

/// Such as "1, 2 and 4".
pub(crate) fn list(nodes: &[NodeId]) -> String {
    let names = Vec::from_iter(nodes.iter().map(NodeId::to_string));
    match names.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}
