//! The headers of a second endpoint, while the first one is silent.
//!
//! They show when there is a block that the first endpoint withholds, delays or does not have (Fabric:
//! `BFTCensorshipMonitor` in internal/pkg/peer/blocksprovider, for BFT channels only). The stream is
//! opened after a moment of silence; an endpoint that sends blocks without pause needs no witness.
//! Witnesses are not trusted either: a header counts with the signatures that a block needs. Only
//! the next block is sure to have those under this peer's configuration, so a witness whose newest header
//! is refused may still show that one.

use std::time::Duration;

use futures::StreamExt;
use tokio::time::{Instant, sleep_until, timeout};
use weft_base::report;
use weft_config::block as config_block;
use weft_msp::ValidAt;
use weft_protos::common::Block;
use weft_types::seek::{Position, Seek};
use weft_types::{BlockNumber, ChannelId, block};
use weft_validation::Progress;

use super::endpoints::Endpoints;
use super::source::{BlockSource, BlockStream, ServerEndpoint, SourceError};
use crate::metrics::field;

/// A witness that does not show the newest block of this peer is replaced after this time.
const BEHIND: Duration = Duration::from_secs(1);
/// Every witness is replaced after this time: it may be no better than the first endpoint.
const TURN: Duration = Duration::from_secs(30);
/// The time for a witness to show the header of the next block.
const NEXT_HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// The headers of another endpoint than the one that sends blocks.
#[derive(Default)]
pub(super) struct Witness {
    stream: Option<Open>,
    /// Counts the endpoints that were tried.
    turn: usize,
}

struct Open {
    endpoint: ServerEndpoint,
    headers: BlockStream,
    /// The newest block that it showed with valid signatures.
    shown: Option<BlockNumber>,
}

/// The reason for which a witness is replaced.
enum Useless {
    /// It ended, or cannot be reached.
    Broken(String),
    /// It is behind this peer, or has shown nothing new for long.
    Quiet,
    /// It showed a header without valid signatures.
    False(String),
}

impl Witness {
    /// Resolves when an endpoint other than `than` shows a block that this peer has not received;
    /// returns its address. Can be dropped and called again without losing anything.
    pub(super) async fn ahead(
        &mut self,
        source: (&dyn BlockSource, &ChannelId),
        than: &str,
        endpoints: &Endpoints,
        progress: &Progress,
        pause: Duration,
    ) -> String {
        loop {
            if let Some(open) = self.usable(than, endpoints) {
                let useless = match open.ahead(progress).await {
                    Ok(()) => return open.endpoint.address.clone(),
                    Err(useless) => useless,
                };
                let endpoint = open.endpoint.clone();
                self.stream = None;
                if matches!(useless, Useless::False(_))
                    && shows_next(source, &endpoint, progress).await
                {
                    return endpoint.address;
                }
                note(&endpoint.address, &useless);
                // On a shared connection, no handshake slows down the next attempt.
                if !matches!(useless, Useless::Quiet) {
                    sleep_until(Instant::now() + pause).await;
                }
            }
            self.open(source, endpoints.others(than), pause).await;
        }
    }

    fn usable(&mut self, than: &str, endpoints: &Endpoints) -> Option<&mut Open> {
        let usable =
            |open: &Open| open.endpoint.address != than && endpoints.contains(&open.endpoint);
        if !self.stream.as_ref().is_some_and(usable) {
            self.stream = None;
        }
        self.stream.as_mut()
    }

    /// Opens a stream from the next of the other endpoints; waits when that fails, or there is none.
    async fn open(
        &mut self,
        (source, channel): (&dyn BlockSource, &ChannelId),
        others: Vec<ServerEndpoint>,
        pause: Duration,
    ) {
        self.turn = self.turn.wrapping_add(1);
        let Some(endpoint) = others.get(self.turn % others.len().max(1)).cloned() else {
            return sleep_until(Instant::now() + TURN).await;
        };
        match source.open(channel, &endpoint, Seek::headers()).await {
            Ok(headers) => self.stream = Some(Open { endpoint, headers, shown: None }),
            Err(error) => {
                note(&endpoint.address, &Useless::Broken(report(&error)));
                sleep_until(Instant::now() + pause).await;
            }
        }
    }
}

impl Open {
    /// Resolves when a header shows a block that this peer has not received.
    async fn ahead(&mut self, progress: &Progress) -> Result<(), Useless> {
        let begun = Instant::now();
        while self.shown.is_none_or(|shown| shown < progress.next()) {
            let behind = self.shown.is_none_or(|shown| shown.saturating_add(1) < progress.next());
            let patience = if behind { BEHIND } else { TURN };
            let header = tokio::select! {
                header = self.headers.next() => header.unwrap_or(Err(SourceError::Ended)),
                () = sleep_until(begun + patience) => return Err(Useless::Quiet),
            };
            let header = header.map_err(|error| Useless::Broken(report(&error)))?;
            self.take(&header, progress)?;
        }
        Ok(())
    }

    fn take(&mut self, header: &Block, progress: &Progress) -> Result<(), Useless> {
        let refused = |error: &dyn std::error::Error| Useless::False(report(error));
        let number = block::header(header).map_err(|error| refused(&error))?.number;
        if number >= progress.next() {
            config_block::verify_signatures(progress.bundle(), header, ValidAt::Issuance)
                .map_err(|error| refused(&error))?;
        }
        self.shown = self.shown.max(Some(number));
        Ok(())
    }
}

/// Whether an endpoint shows the next block's header with valid signatures.
async fn shows_next(
    (source, channel): (&dyn BlockSource, &ChannelId),
    endpoint: &ServerEndpoint,
    progress: &Progress,
) -> bool {
    let next = Position::Block(progress.next());
    let seek = Seek { start: next, stop: next, ..Seek::headers() };
    let asked = async {
        let mut headers = source.open(channel, endpoint, seek).await.ok()?;
        headers.next().await?.ok()
    };
    let Ok(Some(header)) = timeout(NEXT_HEADER_TIMEOUT, asked).await else { return false };
    block::header(&header).is_ok_and(|header| header.number == progress.next())
        && config_block::verify_signatures(progress.bundle(), &header, ValidAt::Issuance).is_ok()
}

fn note(orderer: &str, useless: &Useless) {
    match useless {
        Useless::Broken(error) => {
            tracing::debug!({ field::ORDERER } = orderer, error, "lost the headers of an orderer");
        }
        Useless::Quiet => {
            tracing::debug!({ field::ORDERER } = orderer, "an orderer shows no new headers");
        }
        Useless::False(error) => {
            tracing::warn!({ field::ORDERER } = orderer, error, "refused a header of an orderer");
        }
    }
}
