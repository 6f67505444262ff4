//! Reads a channel's open proposals at the board of one of the organization's peers. Requests get the
//! last result, so that a peer that hangs delays no page, and readers add no load.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use weft_base::report;
use weft_client::{Board, ClientError, Peer};
use weft_config::Bundle;
use weft_converge::proposals;
use weft_converge::review::Reviewer;
use weft_model::channel_config::seats;
use weft_protos::board::Request;
use weft_types::ChannelId;

use crate::app::App;
use crate::channel::{Channel, KnownProposals};
use crate::network::{Network, within};
use crate::problem::{Kind, Problem};
use crate::profile::Profile;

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
async fn ask_peers(network: &Network, channel: &Channel) -> Result<KnownProposals, Problem> {
    let mut failures = Vec::new();
    for node in channel.peers(network, true) {
        let Some(board) = network.reader.board(node) else { continue };
        let Some(peer) = network.reader.peer(node) else { continue };
        let name = node.name.clone();
        let asked = ask_peer(board, peer, &channel.id, network.profile());
        match within(ANSWER_TIMEOUT, &node.name, asked).await {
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
    profile: &Profile,
) -> Result<Option<KnownProposals>, ClientError> {
    let Some(answer) = board.exchange(channel, &Request::default()).await? else { return Ok(None) };
    // The index may lag, and no proposal fits an earlier config.
    let config = peer.config(channel).await?;
    let bundle = Bundle::ordered(channel.clone(), config).map_err(|error| ClientError::Answer {
        node: peer.address().to_owned(),
        what: report(&error),
    })?;
    let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    let members = members.filter(|member| !member.org.is_idemix);
    let members: Vec<&str> = members.map(|member| member.org.msp_id.as_str()).collect();
    let ordering_count = bundle.orderer().map_or(0, |group| group.orgs.len());
    let is_shared =
        !answer.statements.is_empty() || may_have_other_owners(profile, &members, ordering_count);
    let listed = proposals::of_statements(answer.statements, Some(peer), &bundle).await?;
    let definitions = match listed.open.is_empty() {
        true => Ok(Vec::new()),
        false => proposals::committed(peer, channel).await.map_err(|error| report(&error)),
    };
    let own = own_company(&bundle, profile);
    let in_use = profile.contracts.get(channel.as_str());
    let reviewer = Reviewer {
        bundle: &bundle,
        definitions: definitions.as_deref().map_err(String::as_str),
        is_own: &|msp_id| own.contains(msp_id),
        // A profile knows no names of objects, which are mostly those of their contracts.
        object_of: &|name| {
            in_use.is_none_or(|all| all.iter().any(|it| it == name)).then(|| name.to_owned())
        },
    };
    Ok(Some(KnownProposals {
        open: listed.open.iter().map(|open| reviewer.review(open)).collect(),
        unheard: if is_shared { listed.unheard } else { Vec::new() },
    }))
}

/// The profile's organization, and all that a config names as one company with it.
fn own_company(bundle: &Bundle, profile: &Profile) -> BTreeSet<String> {
    let mut own = BTreeSet::from([profile.msp_id.clone()]);
    for orderers in bundle.orderer().into_iter().flat_map(|group| group.orgs.values()) {
        let members = seats::company_of(bundle, &orderers.org.msp_id);
        if members.iter().any(|member| member.as_str() == profile.msp_id) {
            own.extend(members.iter().chain([&orderers.org.msp_id]).map(ToString::to_string));
        }
    }
    own
}

/// The ledger does not say who owns an organization. A sole owner's profile has every member's peers,
/// and its channel has one organization of orderers.
pub(crate) fn may_have_other_owners(
    profile: &Profile,
    members: &[&str],
    ordering_count: usize,
) -> bool {
    let has_peer = |member: &&str| profile.peers.iter().any(|peer| peer.msp_id == *member);
    ordering_count > 1 || !members.iter().all(has_peer)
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
