//! Asks the members' peers for a block that this orderer lacks. The channel's core judges the answers.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use tokio::time::timeout;
use weft_config::{Bundle, PeerAddress};
use weft_ops::report::{rules, sighting};
use weft_ordering::chain::{PeerAnswer, PeerAnswers};
use weft_ordering::standing::quorum_height;
use weft_protos::common::{Block, Status};
use weft_protos::peer::deliver_client::DeliverClient;
use weft_protos::peer::deliver_response::Type;
use weft_rpc::connect::{Endpoint, EndpointTls, Roots};
use weft_types::seek::{Position, Seek};
use weft_types::{BlockNumber, ChannelId};

use crate::context::Context;
use crate::replication::signed;

/// The time for a connection and two answers.
const PATIENCE: Duration = Duration::from_secs(3);
/// A header with the signatures of many consenters.
const MAX_ANSWER_BYTES: usize = 4 << 20;

/// Asks all at once. Unless all have nothing, it also asks whether the other consenters order.
pub(crate) async fn ask(
    context: Arc<Context>,
    bundle: Arc<Bundle>,
    peers: Vec<PeerAddress>,
    number: BlockNumber,
) -> PeerAnswers {
    let channel = bundle.channel_id();
    let asked = peers.iter().map(|peer| timeout(PATIENCE, answer(&context, channel, peer, number)));
    let answers = join_all(asked).await.into_iter();
    let answers = Vec::from_iter(answers.map(|answer| answer.unwrap_or(PeerAnswer::Silent)));
    if !answers.iter().all(|answer| matches!(answer, PeerAnswer::Nothing)) {
        context.contacts.refresh().await;
    }
    let rules = rules(&bundle).unwrap_or_default();
    let seen = |address: &str| sighting(context.contacts.answer(address), channel.as_str(), &rules);
    let quorum_height = quorum_height(&rules, &context.settings.external_address, seen);
    PeerAnswers { number, answers: peers.into_iter().zip(answers).collect(), quorum_height }
}

/// A peer that is still opening the channel does not find a block either, so the newest comes first.
async fn answer(
    context: &Context,
    channel: &ChannelId,
    peer: &PeerAddress,
    number: u64,
) -> PeerAnswer {
    let newest = match header(context, channel, peer, Position::Newest).await {
        Ok(newest) => newest.header.unwrap_or_default().number,
        // Fabric's peers and those of release 0.2.0 show an orderer nothing.
        Err(Some(Status::Forbidden)) => return PeerAnswer::Nothing,
        Err(_) => return PeerAnswer::Silent,
    };
    if newest < number {
        return PeerAnswer::Nothing;
    }
    match header(context, channel, peer, Position::Block(number)).await {
        Ok(block) => PeerAnswer::Block(block),
        Err(Some(Status::NotFound)) => PeerAnswer::Nothing,
        Err(_) => PeerAnswer::Silent,
    }
}

/// The error is the peer's status, if it has answered.
async fn header(
    context: &Context,
    channel: &ChannelId,
    peer: &PeerAddress,
    at: Position,
) -> Result<Block, Option<Status>> {
    let call = async {
        let roots = Roots::Of(vec![peer.member.clone()]);
        let tls = Some(EndpointTls { roots, ..EndpointTls::default() });
        let transport =
            context.pool.get(&Endpoint { address: peer.endpoint.to_string(), tls }).ok()?;
        let mut client = DeliverClient::new(transport).max_decoding_message_size(MAX_ANSWER_BYTES);
        // A request that stayed open would keep its slot at the peer for as long as the connection.
        let request = signed(context, channel, Seek::header(at)).ok()?.take(1);
        client.deliver(request).await.ok()?.into_inner().message().await.ok()??.r#type
    };
    match call.await {
        Some(Type::Block(block)) => Ok(block),
        Some(Type::Status(status)) => Err(Status::try_from(status).ok()),
        _ => Err(None),
    }
}
