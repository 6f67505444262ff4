//! What an orderer can deliver. A block travels in one message, so a block above
//! `limits.maxMessageBytes` would be stored and never sent, and no later block could be committed.
//!
//! The limit is a setting of one node. It therefore applies where that node has a choice: to the
//! envelopes of its clients and to its own batches, never to what other consenters propose.

use prost::Message as _;
use weft_config::{BatchSize, Bundle, Consensus, update};
use weft_protos::common::Envelope;
use weft_settings::OrdererSettings;

use crate::msgprocessor::Rejection;
use crate::protocol;

/// Bytes of a message besides a block's envelopes: the header, the metadata, and the signature of
/// one orderer with its certificate.
const BLOCK_BYTES: usize = 4096;
/// More of them for each consenter: its id, and in BFT its signature.
const CONSENTER_BYTES: usize = 512;

/// The bytes of envelopes that fit into a block of one channel.
#[derive(Clone, Copy, Debug)]
pub struct Capacity(usize);

impl Capacity {
    /// The capacity under a configuration, at an orderer with these settings.
    #[must_use]
    pub fn of(bundle: &Bundle, settings: &OrdererSettings) -> Self {
        let consenters =
            protocol::of(bundle).map_or(0, |(protocol, config)| protocol.consenters(config).len());
        let around = BLOCK_BYTES + consenters * CONSENTER_BYTES;
        Self(settings.limits.max_message_bytes.saturating_sub(around))
    }

    /// Checks that a block with this envelope alone can be delivered.
    ///
    /// # Errors
    /// [`Rejection::Undeliverable`].
    pub fn admit(self, envelope: &Envelope) -> Result<(), Rejection> {
        self.holds("the message", envelope.encoded_len())
    }

    /// Checks the batch size that an update leads to. Kafka's orderers all cut blocks by the
    /// channel's PreferredMaxBytes, which none of them can lower for itself.
    ///
    /// # Errors
    /// [`Rejection::Undeliverable`], or [`Rejection::NoRoom`] for one that is too small.
    pub fn admit_batch_size(self, present: &Bundle, next: &Bundle) -> Result<(), Rejection> {
        let limit = next.orderer().ok_or(Rejection::NoOrderer)?.batch_size.absolute_max_bytes;
        update::check_room(present, next.config(), limit).map_err(Rejection::NoRoom)?;
        let shared = |bundle: &Bundle| {
            let kafka = bundle.orderer().filter(|one| matches!(one.consensus, Consensus::Kafka(_)));
            kafka.map_or(0, |kafka| kafka.batch_size.preferred_max_bytes as usize)
        };
        // What does not make it worse must stay possible.
        match shared(next) > shared(present) {
            true => self.of_batches().holds("PreferredMaxBytes", shared(next)),
            false => Ok(()),
        }
    }

    /// The channel's batch size, lowered as far as this orderer's blocks require.
    #[must_use]
    pub fn limit(self, size: BatchSize) -> BatchSize {
        let most = u32::try_from(self.of_batches().0).unwrap_or(u32::MAX);
        BatchSize { preferred_max_bytes: size.preferred_max_bytes.min(most), ..size }
    }

    /// The most bytes of several envelopes that this orderer can deliver and other consenters accept.
    #[must_use]
    pub fn largest_batch(self, size: BatchSize) -> usize {
        Self(self.0.min(size.absolute_max_bytes as usize)).of_batches().0
    }

    /// A block adds some bytes to each envelope: less than a thirty-second, as each has a certificate.
    fn of_batches(self) -> Self {
        Self(self.0 - self.0 / 32)
    }

    fn holds(self, what: &'static str, size: usize) -> Result<(), Rejection> {
        match size <= self.0 {
            true => Ok(()),
            false => Err(Rejection::Undeliverable { what, size, limit: self.0 }),
        }
    }
}
