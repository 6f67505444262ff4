//! Signed envelopes: made before the measurement, as a signature costs as much as ordering.

use std::sync::Arc;

use bytes::{BufMut, BytesMut};
use weft_client::ClientError;
use weft_crypto::random_bytes;
use weft_msp::SigningIdentity;
use weft_protos::common::{Envelope, HeaderType};
use weft_rpc::clock::now;
use weft_types::ChannelId;
use weft_types::envelope::EnvelopeSpec;

use super::flights::Mark;
use crate::answer::CommandError;

/// How the envelopes of a run are made.
#[derive(Clone)]
pub struct Recipe {
    pub signer: Arc<SigningIdentity>,
    pub channel: ChannelId,
    /// Length of the content, in bytes.
    pub size: usize,
    /// See [`Mark::run`].
    pub run: u64,
}

impl Recipe {
    /// Signs an envelope. Orderers take it for a transaction; its content is random, so that no store
    /// can compress it.
    pub fn envelope(&self, number: u64) -> Result<Envelope, ClientError> {
        let length = self.size.max(Mark::LEN);
        let mut data = BytesMut::with_capacity(length + 64);
        while data.len() < length - Mark::LEN {
            data.put_slice(&random_bytes::<64>().map_err(ClientError::Nonce)?);
        }
        data.truncate(length - Mark::LEN);
        data.put_slice(&Mark { run: self.run, number }.to_bytes());
        let spec = EnvelopeSpec {
            header_type: HeaderType::EndorserTransaction,
            channel_id: Some(self.channel.clone()),
            data: data.freeze(),
            timestamp: now(),
            nonce: random_bytes().map_err(ClientError::Nonce)?,
            tls_cert_hash: bytes::Bytes::new(),
        };
        spec.sign(self.signer.as_ref()).map_err(ClientError::Sign)
    }
}

/// The envelopes of a run.
pub struct Stock {
    recipe: Recipe,
    /// The first ones. Those behind them are signed when they are taken.
    ready: Vec<Envelope>,
}

impl Stock {
    /// Signs `count` envelopes ahead, on all cores.
    pub async fn sign(recipe: Recipe, count: u64) -> Result<Stock, CommandError> {
        let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u64);
        let part = |core: u64| {
            let (recipe, numbers) =
                (recipe.clone(), count * core / cores..count * (core + 1) / cores);
            tokio::task::spawn_blocking(move || {
                numbers.map(|number| recipe.envelope(number)).collect::<Result<Vec<_>, _>>()
            })
        };
        let parts: Vec<_> = (0..cores).map(part).collect();
        let mut ready = Vec::new();
        for part in parts {
            ready.extend(part.await??);
        }
        Ok(Stock { recipe, ready })
    }

    /// The envelope of a number.
    pub fn envelope(&self, number: u64) -> Result<Envelope, ClientError> {
        let ready = usize::try_from(number).ok().and_then(|index| self.ready.get(index));
        ready.map_or_else(|| self.recipe.envelope(number), |envelope| Ok(envelope.clone()))
    }

    /// See [`Mark::run`].
    pub fn run(&self) -> u64 {
        self.recipe.run
    }

    /// Size of the first envelope, in bytes; the others' differ by a byte or two.
    pub fn envelope_bytes(&self) -> Result<u64, ClientError> {
        let Envelope { payload, signature } = self.envelope(0)?;
        Ok((payload.len() + signature.len()) as u64)
    }

    /// How many of the first `sent` envelopes were not ready.
    pub fn late(&self, sent: u64) -> u64 {
        sent.saturating_sub(self.ready.len() as u64)
    }
}
