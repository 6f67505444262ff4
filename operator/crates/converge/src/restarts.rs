//! Announces the stop of an orderer to the other owners of its channels, and reads their
//! announcements. [`weft_plan::restarts`] decides.

use std::slice;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use weft_client::ClientError;
use weft_config::statement::Statement;
use weft_model::text::report;
use weft_plan::Refused;
use weft_plan::restarts::{Notice, Stage, Step};
use weft_plan::votes::{Voter, Votes};
use weft_protos::board::Request;
use weft_types::{ChannelId, MspId};

use crate::access::Access;
use crate::node_ref::NodeRef;
use crate::observe::observe_channel;

/// Time for the losers of a tie to withdraw. A silent consenter delays each of their readings.
const TIE_PATIENCE: Duration = Duration::from_secs(15);
const TIE_PAUSE: Duration = Duration::from_millis(250);

/// The consenters of a channel, and how they are reached.
#[derive(Clone)]
pub(crate) struct Consenters {
    pub(crate) channel: ChannelId,
    pub(crate) votes: Votes,
    pub(crate) access: Access,
    /// For each voter its node, and its owner if the config shows it.
    pub(crate) nodes: Vec<(NodeRef, Option<MspId>)>,
    /// The size of the largest board.
    pub(crate) max_board_bytes: usize,
}

/// Checks that no announcement is in the way of an orderer's stop.
pub(crate) async fn check(channels: &[&Consenters], node: &str) -> Result<(), Refused> {
    let (votes, _) = ask(channels, node).await?;
    votes.iter().try_for_each(|votes| votes.may_stop(node))
}

/// Makes one attempt to get an orderer's turn.
pub(crate) async fn claim(channels: &[&Consenters], node: &str) -> Result<(), Refused> {
    let (mut votes, mut notices) = ask(channels, node).await?;
    let mut stage = Stage::Asking;
    let deadline = Instant::now() + TIE_PATIENCE;
    let refused = loop {
        match stage.next(node, &votes) {
            Step::Stop => return Ok(()),
            Step::Announce(next) => {
                stage = next;
                if let Err(refused) = post(channels, node, &mut notices, true).await {
                    break refused;
                }
            }
            Step::Insist(_) if Instant::now() < deadline => sleep(TIE_PAUSE).await,
            Step::Insist(refused) | Step::GiveUp(refused) => break refused,
        }
        match ask(channels, node).await {
            Ok((answered, _)) => votes = answered,
            Err(refused) => break refused,
        }
    };
    if stage.withdraws() {
        // If this fails, the announcement expires.
        let _ = post(channels, node, &mut notices, false).await;
    }
    Err(refused)
}

/// For each channel its consenters as they are now, and the notice of the orderer that is to stop.
async fn ask(channels: &[&Consenters], node: &str) -> Result<(Vec<Votes>, Vec<Notice>), Refused> {
    let asked: Vec<_> = channels.iter().map(|consenters| consenters.ask(node)).collect();
    let answers: Result<_, ClientError> = join_all(asked).await.into_iter().collect();
    answers.map_err(|error| unannounced(node, &error))
}

async fn post(
    channels: &[&Consenters],
    node: &str,
    notices: &mut [Notice],
    is_announced: bool,
) -> Result<(), Refused> {
    let mut posts = Vec::new();
    for (consenters, notice) in channels.iter().zip(notices) {
        *notice = notice.next(is_announced);
        posts.push(consenters.post(node, *notice));
    }
    let posted: Result<(), ClientError> = join_all(posts).await.into_iter().collect();
    posted.map_err(|error| unannounced(node, &error))
}

fn unannounced(node: &str, error: &ClientError) -> Refused {
    let message = format!("{node} cannot announce its restart: {}", report(error));
    Refused::new("QuorumAtRisk", message)
}

impl Consenters {
    async fn ask(&self, stopping: &str) -> Result<(Votes, Notice), ClientError> {
        let mut votes = self.votes.clone();
        let mut own = Notice::default();
        let mut others = Vec::new();
        for (voter, (node, owner)) in votes.voters.iter_mut().zip(&self.nodes) {
            if voter.name == stopping {
                own = self.exchange(node, owner.as_ref(), &Request::default()).await?;
                voter.is_announced = own.is_announced;
            } else if voter.chain.is_some() {
                others.push(self.refresh(voter, node, owner.as_ref()));
            }
        }
        join_all(others).await;
        Ok((votes, own))
    }

    /// The board comes first: an orderer that has restarted since its announcement has none.
    async fn refresh(&self, voter: &mut Voter, node: &NodeRef, owner: Option<&MspId>) {
        voter.chain = None;
        let Ok(notice) = self.exchange(node, owner, &Request::default()).await else { return };
        voter.is_announced = notice.is_announced;
        let mut seen = observe_channel(&self.access, slice::from_ref(node), &self.channel).await;
        let facts = seen.orderers.remove(&node.name);
        voter.chain = facts.and_then(|facts| facts.channels?.remove(self.channel.as_str()));
    }

    /// A board that refuses the statement counts as none. It would refuse the next one too, and the
    /// orderer could never restart.
    async fn post(&self, stopping: &str, notice: Notice) -> Result<(), ClientError> {
        let found = self.nodes.iter().find(|(node, _)| node.name == stopping);
        let Some((node, owner)) = found else { return Ok(()) };
        let admin = self.access.actor(&node.organization)?.signer.as_ref();
        let body = notice.statement(&self.channel, self.access.now());
        let statement = Statement::sign(&node.msp_id, body, admin).map_err(ClientError::Sign)?;
        let request = Request { post: vec![statement.signed().clone()], ..Request::default() };
        self.exchange(node, owner.as_ref(), &request).await.map(drop)
    }

    /// A node without a board announces nothing.
    async fn exchange(
        &self,
        node: &NodeRef,
        owner: Option<&MspId>,
        request: &Request,
    ) -> Result<Notice, ClientError> {
        let board = self.access.node(node)?;
        let call = board.board(&self.channel, request, Some(self.max_board_bytes));
        let answer = self.access.within(node, "its board", call).await?;
        Ok(Notice::read(answer.unwrap_or_default().statements, owner))
    }
}
