//! Reads a channel's open proposals at the board of one of the organization's peers. Requests get the
//! last result, so that a peer that hangs delays no page, and readers add no load.

use std::sync::Arc;
use std::time::Duration;

use weft_api::ProposalStatus;
use weft_base::report;
use weft_client::{Board, ClientError, Peer};
use weft_config::Bundle;
use weft_converge::proposals;
use weft_protos::board::Request;
use weft_types::ChannelId;

use crate::app::App;
use crate::channel::Channel;
use crate::network::{Network, within};
use crate::problem::{Kind, Problem};

const INTERVAL: Duration = Duration::from_secs(5);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a peer gave no proposals.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PeerError {
    #[error("{peer} has no board for proposals: it is Fabric's, or of an earlier release")]
    NoBoard { peer: String },
    #[error("failed to read the proposals at {peer}")]
    Call {
        peer: String,
        #[source]
        source: Box<ClientError>,
    },
}

impl PeerError {
    /// Whether the peer answered, and will answer the same again.
    fn is_refusal(&self) -> bool {
        match self {
            Self::NoBoard { .. } => true,
            Self::Call { source, .. } => source.refusal().is_some(),
        }
    }
}

pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>) {
    loop {
        let network = app.network();
        let found = ask_peers(&network, &channel).await;
        channel.proposals.send_replace(Some(found));
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Unlike other calls, it continues after a refusal: in an upgrade only some peers have a board.
async fn ask_peers(network: &Network, channel: &Channel) -> Result<Vec<ProposalStatus>, Problem> {
    let mut failures = Vec::new();
    for node in channel.peers(network, true) {
        let Some(board) = network.reader.board(node) else { continue };
        let Some(peer) = network.reader.peer(node) else { continue };
        let name = node.name.clone();
        match within(ANSWER_TIMEOUT, &node.name, ask_peer(board, peer, &channel.id)).await {
            Ok(Some(open)) => return Ok(open),
            Ok(None) => failures.push(PeerError::NoBoard { peer: name }),
            Err(error) => failures.push(PeerError::Call { peer: name, source: Box::new(error) }),
        }
    }
    Err(problem_of(&failures))
}

/// `None` at a peer without a board.
async fn ask_peer(
    board: &Board,
    peer: &Peer,
    channel: &ChannelId,
) -> Result<Option<Vec<ProposalStatus>>, ClientError> {
    let Some(answer) = board.exchange(channel, &Request::default()).await? else { return Ok(None) };
    if answer.statements.is_empty() {
        return Ok(Some(Vec::new()));
    }
    // The index may lag, and no proposal fits an earlier config.
    let config = peer.config(channel).await?;
    let bundle = Bundle::new(channel.clone(), config).map_err(|error| ClientError::Answer {
        node: peer.address().to_owned(),
        what: report(&error),
    })?;
    let open = proposals::of_statements(answer.statements, Some(peer), &bundle).await?;
    Ok(Some(open.into_iter().map(|proposal| proposal.status).collect()))
}

/// The problem of a request when no peer gave the proposals.
pub(crate) fn problem_of(failures: &[PeerError]) -> Problem {
    if failures.is_empty() {
        return Problem::new(Kind::Unavailable, "the profile has no peer of this channel");
    }
    let is_refused = failures.iter().all(PeerError::is_refusal);
    let kind = if is_refused { Kind::Refused } else { Kind::Unavailable };
    let reasons: Vec<String> = failures.iter().map(|failure| report(failure)).collect();
    Problem::new(kind, reasons.join("; "))
}
