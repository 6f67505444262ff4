//! Times and limits of the engine.

/// Options of a Paxos channel; the first four are in the channel's config, the others are the
/// node's own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Milliseconds between a leader's heartbeats, and between repeated requests.
    pub heartbeat_interval_ms: u64,
    /// Milliseconds without a leader after which a consenter may become one.
    pub election_timeout_ms: u64,
    /// α: the slots in flight at once, and the distance at which a config entry takes effect. All
    /// consenters must have the same.
    pub window: u64,
    /// Bytes of log that are kept before the older half is dropped.
    pub snapshot_interval_bytes: usize,
    /// Bytes of values in one message; one value always fits.
    pub page_bytes: usize,
    /// Bytes of an encoded entry; larger proposals and messages are refused.
    pub max_entry_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            heartbeat_interval_ms: 100,
            election_timeout_ms: 1_000,
            window: 8,
            snapshot_interval_bytes: 16 << 20,
            page_bytes: 1 << 20,
            max_entry_bytes: 100 << 20,
        }
    }
}

/// An option that is out of range.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to use paxos options: {name} is {value}, not in {least}..={most}")]
pub struct OptionsError {
    name: &'static str,
    value: u64,
    least: u64,
    most: u64,
}

impl Options {
    /// Checks the values and the relations between them.
    ///
    /// # Errors
    /// The first option that is out of range.
    pub fn validate(&self) -> Result<(), OptionsError> {
        let (heartbeat, gib) = (self.heartbeat_interval_ms, 1 << 30);
        let ranges = [
            ("heartbeat interval (ms)", heartbeat, 1, u64::MAX - 1),
            (
                "election timeout (ms)",
                self.election_timeout_ms,
                heartbeat.saturating_add(1),
                u64::MAX,
            ),
            ("window", self.window, 1, u64::from(u32::MAX)),
            ("page size", self.page_bytes as u64, 1, gib),
            ("entry size", self.max_entry_bytes as u64, 1, gib),
        ];
        match ranges.into_iter().find(|(_, value, least, most)| !(least..=most).contains(&value)) {
            Some((name, value, least, most)) => Err(OptionsError { name, value, least, most }),
            None => Ok(()),
        }
    }

    /// The largest message that can be well-formed, in bytes.
    #[must_use]
    pub fn max_message_bytes(&self) -> usize {
        const FRAMING: usize = 64 << 10;
        self.max_entry_bytes.max(self.page_bytes).saturating_add(FRAMING)
    }

    /// How many slots beyond the chosen ones an acceptor votes in, and how many applied ones a log
    /// keeps. So a majority knows every slot that anybody has dropped.
    pub(crate) fn reach(&self) -> u64 {
        2 * self.window
    }
}
