//! The messages of the other side of a link, and the answers to them, whichever side has opened it.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tonic::Streaming;
use weft_endorsing::gossip::message;
use weft_protos::gossip::gossip_message::Content;
use weft_protos::gossip::{Envelope, GossipMessage};

use super::inner::Gossip;
use super::link::Link;
use super::private;

/// Bytes for which a request needs one permit.
const UNIT: usize = 16 * 1024;
/// Large answers of one link that are being made or wait to be sent.
const LARGE_ANSWERS: usize = 4;
/// Longest wait for permits. Both sides can wait for each other to read; then each drops a request.
const PATIENCE: Duration = Duration::from_secs(1);

impl Gossip {
    /// Reads a link until it ends.
    pub(super) async fn read(&self, link: &Arc<Link>, mut inbound: Streaming<Envelope>) {
        // Each request holds permits until the other side has taken the answer, so that a peer that does
        // not read its answers is not read either.
        let units = (self.message_limit() / UNIT).max(LARGE_ANSWERS);
        let room = Arc::new(Semaphore::new(units));
        // A peer that is silent for twice the expiry is gone.
        let patience = self.0.options.expiry * 2;
        loop {
            let message = tokio::select! {
                biased;
                () = link.closed() => break,
                message = timeout(patience, inbound.message()) => message,
            };
            let Ok(Ok(Some(envelope))) = message else { break };
            if !self.keeps(link) {
                break;
            }
            let Ok(message) = message::open(&envelope) else { continue };
            let Some(message) = link.settle(message) else { continue };
            let permits = permits(units, &message, &envelope);
            let room = timeout(PATIENCE, Arc::clone(&room).acquire_many_owned(permits)).await;
            let Ok(Ok(room)) = room else { continue };
            self.respond(link, &envelope, message, room);
        }
        link.end_requests();
        // The other side can have ended its own direction only, and still wait for answers.
        let all = u32::try_from(units).unwrap_or(u32::MAX);
        let _ = timeout(PATIENCE, room.acquire_many(all)).await;
        link.close();
    }

    /// Processes a message. Requests for private data are processed concurrently, as they can wait for a
    /// block that itself waits for answers on this link.
    fn respond(
        &self,
        link: &Arc<Link>,
        envelope: &Envelope,
        message: GossipMessage,
        room: OwnedSemaphorePermit,
    ) {
        self.note_signs(link, &message);
        let wants_blocks = matches!(message.content, Some(Content::StateRequest(_)));
        if wants_blocks || private::is_request(&message) {
            let (gossip, link) = (self.clone(), Arc::clone(link));
            tokio::spawn(async move {
                let answer = match wants_blocks {
                    true => gossip.answer_blocks(&link.remote, message).await,
                    false => gossip.answer_private(&link.remote, message).await,
                };
                if let Some(answer) = answer
                    && gossip.keeps(&link)
                {
                    gossip.answer(&link, answer, room);
                }
            });
        } else if let Some(answer) = self.receive(&link.remote, envelope, message) {
            self.answer(link, answer, room);
        }
    }

    /// Queues an answer. It is dropped when the organization's share of memory is used up by answers that
    /// its peers have not read.
    pub(super) fn answer(&self, link: &Link, message: Envelope, room: OwnedSemaphorePermit) {
        let (peer, org) = (link.remote.id, &link.remote.org);
        let bytes = match self.0.limits.answer_bytes.try_take(org, message.payload.len()) {
            Ok(bytes) => bytes,
            Err(error) => return tracing::debug!(?peer, %org, %error, "dropped an answer"),
        };
        if let Err(error) = link.answer(message, (bytes, room)) {
            tracing::debug!(?peer, %org, %error, "dropped an answer");
        }
    }
}

/// The permits that a message needs: as many as its bytes, and a large part if the answer can be long.
fn permits(units: usize, message: &GossipMessage, envelope: &Envelope) -> u32 {
    let is_long = matches!(
        message.content,
        Some(
            Content::PrivateReq(_)
                | Content::MemReq(_)
                | Content::StateRequest(_)
                | Content::StateInfoPullReq(_)
        )
    );
    let answer = if is_long { units / LARGE_ANSWERS } else { 1 };
    let permits = (envelope.payload.len() / UNIT).max(answer).min(units);
    u32::try_from(permits).unwrap_or(u32::MAX)
}
