//! Orderers that run from old copies of their ledgers. Each is told which peers to compare its ledger
//! with, and gets the later blocks if it turns out to lack them. [`weft_plan::restore`] decides.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use futures::{StreamExt as _, TryStreamExt as _};
use weft_client::{ClientError, Resumption};
use weft_config::{Bundle, PeerAddress};
use weft_crypto::Certificate;
use weft_model::text::report;
use weft_plan::Waiting;
use weft_plan::consenters::{Chain, Standing};
use weft_plan::facts::Observation;
use weft_plan::restore::{
    CONSENT_NEEDED, ChainEnd, Loss, OUTDATED, Obstacle, Owner, Renewal, Restart, SITUATION, Signs,
    check_leaving, decide, renewal,
};
use weft_protos::common::Status;
use weft_types::ChannelId;
use weft_types::seek::Position;

use super::elsewhere::anchor_peers;
use super::input::ChannelInput;
use super::others::header;
use crate::access::Access;
use crate::node_ref::NodeRef;
use crate::nodes::{Answer, Command};
use crate::observe::observe_channel;
use crate::restore::{Restoring, Survey};

/// How a person accepts a loss.
const CONSENT: &str = "`--accept-loss-at MSPID`, a flag of `weft up` and of `kubectl weft restore`";
/// The most anchor peers of another member, and the most peers in all, that an orderer asks.
const MAX_ANCHOR_PEERS: usize = 3;
const MAX_PEERS: usize = 256;

/// The longest wait for one block.
const SILENCE: Duration = Duration::from_secs(60);

/// The ledgers of a channel at the nodes here.
pub(super) struct Ledgers<'a> {
    pub(super) access: &'a Access,
    pub(super) input: ChannelInput<'a>,
    /// The newest config.
    pub(super) bundle: &'a Bundle,
    pub(super) seen: &'a Observation,
    /// The orderers that are not run here.
    pub(super) elsewhere: &'a [NodeRef],
}

/// An orderer with the end of its chain.
type Holder<'a> = (&'a NodeRef, ChainEnd);

/// What keeps the orderers from beginning again.
#[derive(Debug, thiserror::Error)]
enum Hindrance {
    #[error(transparent)]
    Node(#[from] ClientError),
    #[error("{}", .0.explain(CONSENT))]
    Obstacle(#[from] Obstacle),
    #[error(
        "the other members' orderers are a quorum, and do not go on with the later blocks; see \
         docs/runbooks/OrderersOutdated.md"
    )]
    OthersOutdated,
    #[error(
        "{0} has other blocks than the orderers that go on, and may have their last copy; see \
         docs/runbooks/ChannelForked.md"
    )]
    OtherBranch(String),
}

impl Hindrance {
    fn waiting(&self) -> Waiting {
        let needs_consent = matches!(self, Self::Obstacle(obstacle) if obstacle.needs_consent());
        let reason = if needs_consent { CONSENT_NEEDED } else { OUTDATED };
        Waiting::new(reason, format!("{SITUATION}: {}", report(self)))
    }
}

impl Ledgers<'_> {
    fn id(&self) -> &ChannelId {
        self.bundle.channel_id()
    }

    /// The peers here whose organizations are members.
    fn peers(&self) -> impl Iterator<Item = &NodeRef> {
        let members = self.bundle.application();
        let is_member =
            move |peer: &&NodeRef| members.is_some_and(|it| it.org_of(&peer.msp_id).is_some());
        self.input.peers.iter().filter(is_member)
    }

    /// The first anchor peers of each member that runs elsewhere.
    fn others_peers(&self) -> Vec<PeerAddress> {
        let is_elsewhere =
            |org: &weft_config::Organization| !self.access.signs_for(org.msp_id.as_str());
        let all = anchor_peers(self.access, self.bundle, is_elsewhere);
        let of_members = all.chunk_by(|one, next| one.msp_id == next.msp_id);
        let first = of_members.flat_map(|peers| peers.iter().take(MAX_ANCHOR_PEERS));
        let address = |peer: &NodeRef| PeerAddress {
            member: peer.msp_id.clone(),
            is_own: false,
            endpoint: peer.endpoint.clone(),
        };
        first.map(address).collect()
    }

    /// Tells each orderer here the peers, unless it knows them. The next call repeats what has failed.
    pub(super) async fn name_peers(&self) {
        let own = self.peers().map(|peer| PeerAddress {
            member: peer.msp_id.clone(),
            is_own: true,
            endpoint: peer.inner_address(),
        });
        let all = own.chain(self.others_peers()).take(MAX_PEERS);
        let peers = Vec::from_iter(all.map(|peer| peer.to_string()));
        let is_unaware = |node: &&NodeRef| {
            let chain = self.seen.chain(&node.name, self.id().as_str());
            chain.and_then(|chain| chain.peers.as_ref()).is_some_and(|known| *known != peers)
        };
        let unaware = self.input.orderers.iter().filter(is_unaware);
        join_all(unaware.map(|node| self.command(node, Command::Peers(&peers)))).await;
    }

    /// Takes the next step for outdated orderers, and says what was done. `None` if there is nothing to do.
    pub(super) async fn renew(&self, standings: &[Standing]) -> Option<Result<String, Waiting>> {
        let channel = self.id().as_str();
        let silent = self.peers().find(|peer| !self.seen.has_height(&peer.name, channel));
        let silent = silent.map(|peer| peer.name.as_str());
        let at_peers = self.seen.height_at_peers(channel);
        let mut next = renewal(self.bundle, standings, at_peers, silent);
        if matches!(next, Renewal::Restart(_)) {
            // Under load a peer may just have been asked a block later than the orderers.
            next =
                renewal(self.bundle, &self.with_present_heights(standings).await, at_peers, silent);
        }
        let done = match next {
            Renewal::Needless => return None,
            Renewal::Wait(waiting) => return Some(Err(waiting)),
            Renewal::Leave(names) => self.give_way(&self.named(&names)).await,
            Renewal::Restart(names) => Box::pin(self.restart(&self.named(&names))).await,
        };
        Some(done.map_err(|hindrance| hindrance.waiting()))
    }

    async fn with_present_heights(&self, standings: &[Standing]) -> Vec<Standing> {
        let seen = observe_channel(self.access, self.input.orderers, self.id()).await;
        let present = |standing: &Standing| match seen.chain(&standing.name, self.id().as_str()) {
            Some(chain) => Standing { chain: Chain::Has(chain.clone()), ..standing.clone() },
            None => standing.clone(),
        };
        standings.iter().map(present).collect()
    }

    fn named(&self, names: &[String]) -> Vec<&NodeRef> {
        let find = |name: &String| self.input.orderers.iter().find(|node| node.name == *name);
        names.iter().filter_map(find).collect()
    }

    /// Has orderers leave a channel that goes on without them. One keeps its ledger if most of the
    /// orderers that go on have another block in the place of its newest. Those that have pruned it do not count.
    async fn give_way(&self, orderers: &[&NodeRef]) -> Result<String, Hindrance> {
        let goes_on = |node: &&NodeRef| {
            self.seen.chain(&node.name, self.id().as_str()).is_some_and(|it| it.doubt.is_none())
        };
        let staying =
            Vec::from_iter(self.input.orderers.iter().chain(self.elsewhere).filter(goes_on));
        for node in orderers {
            if let Some(chain) = self.seen.chain(&node.name, self.id().as_str()) {
                check_leaving(self.id(), chain, self.input.accept_loss_at)?;
            }
            let own = header(self.access, node, self.id(), Position::Newest).await?.header;
            let at = Position::Block(own.as_ref().map_or(0, |header| header.number));
            let asked = staying.iter().map(|other| header(self.access, other, self.id(), at));
            let answers = join_all(asked).await;
            let theirs = Vec::from_iter(answers.iter().flatten());
            let same = theirs.iter().filter(|block| block.header == own).count();
            let is_pruned = |answer: &Answer<_>| {
                matches!(answer, Err(ClientError::Deliver { status: Status::NotFound, .. }))
            };
            if theirs.is_empty() && !answers.iter().any(is_pruned) {
                return Err(Hindrance::OthersOutdated);
            }
            if 2 * same < theirs.len() {
                return Err(Hindrance::OtherBranch(node.name.clone()));
            }
        }
        Ok(self.leave(orderers).await?)
    }

    async fn leave(&self, orderers: &[&NodeRef]) -> Answer<String> {
        for node in orderers {
            self.command(node, Command::Leave).await?;
        }
        Ok(format!("Removed the old copy of channel {} from {}", self.id(), names(orderers)))
    }

    /// The first survey spares orderers that could not begin again anyway. Only the second one is of chains
    /// that no longer grow.
    async fn restart(&self, orderers: &[&NodeRef]) -> Result<String, Hindrance> {
        match self.survey(&self.holders(orderers).await?).await {
            Ok(_) => {}
            Err(Hindrance::Obstacle(
                Obstacle::Led { are_lagging: false, .. } | Obstacle::Awaited { .. },
            )) => {}
            // Only a suspended orderer stores an offer.
            Err(Hindrance::Obstacle(Obstacle::Offered { .. })) => {}
            // An owner that has suspended its orderers waits for these, and its peers cannot catch up.
            Err(Hindrance::Obstacle(Obstacle::Unheard { is_awaited: true, .. })) => {}
            Err(hindrance) => return Err(hindrance),
        }
        for node in orderers {
            self.command(node, Command::Suspend).await?;
        }
        let holders = self.holders(orderers).await?;
        let (survey, restart, loss) = self.survey(&holders).await?;
        let (chosen, others): (Vec<&Holder<'_>>, Vec<&Holder<'_>>) =
            holders.iter().partition(|(node, _)| restart.includes(&node.name));
        let others: Vec<&NodeRef> = others.into_iter().map(|(node, _)| *node).collect();
        if chosen.is_empty() {
            return Err(Hindrance::OthersOutdated);
        }
        for holder in &chosen {
            self.extend(holder, &holders[0], &survey).await?;
        }
        // The others leave first. An orderer that is still suspended means that work is left.
        self.leave(&others).await?;
        let how = Resumption {
            beside_others: restart != Restart::Together,
            is_loss_accepted: loss.is_accepted(),
        };
        for (node, _) in &chosen {
            self.command(node, Command::Resume(how)).await?;
        }
        let chosen: Vec<&NodeRef> = chosen.into_iter().map(|(node, _)| *node).collect();
        let height = survey.findings.end.height();
        Ok(format!(
            "Continued the old copy of channel {} at {} to {height} blocks",
            self.id(),
            names(&chosen)
        ))
    }

    /// The orderers with their chains, the longest first.
    async fn holders<'a>(&self, orderers: &[&'a NodeRef]) -> Answer<Vec<Holder<'a>>> {
        let mut holders = Vec::new();
        for node in orderers {
            let call = async {
                let orderer = self.access.node(node)?;
                let last = orderer.header(self.id(), Position::Newest).await?;
                let config = orderer.config_block(self.id()).await?.unwrap_or_default();
                let unusable = |what| ClientError::Answer { node: node.name.clone(), what };
                ChainEnd::new(&config, &last).map_err(|error| unusable(report(&error)))
            };
            holders.push((*node, self.access.within(node, "its newest block", call).await?));
        }
        holders.sort_by_key(|(_, end)| std::cmp::Reverse(end.height()));
        Ok(holders)
    }

    /// Asks all nodes for the blocks after the longest of these chains, and decides how they return,
    /// and with which loss.
    async fn survey(&self, holders: &[Holder<'_>]) -> Result<(Survey, Restart, Loss), Hindrance> {
        let ChannelInput { desired, ordering, signers, peers, record, accept_loss_at, .. } =
            self.input;
        let (longest, end) = &holders[0];
        let access =
            &self.access.trusting_invitation(ordering, desired.sharing.invitation.as_ref());
        let mut own = signers.to_vec();
        own.extend(signers.iter().all(|name| name != ordering).then(|| ordering.to_owned()));
        let restoring = Restoring { access, organizations: &own, peers, seen: self.seen };
        let earlier = async |number| {
            let call =
                async { access.node(longest)?.header(self.id(), Position::Block(number)).await };
            access.within(longest, "a block", call).await.map_err(|error| report(&error))
        };
        let survey = restoring.survey(end.clone(), earlier).await;
        let certificate = |(node, _): &Holder<'_>| {
            let wanted = desired.orderers.iter().find(|one| one.endpoint == node.endpoint)?;
            Some((node.name.clone(), Certificate::from_channel_pem(&wanted.tls_cert).ok()?))
        };
        let orderers: BTreeMap<String, Certificate> =
            holders.iter().filter_map(certificate).collect();
        let mut signs = Signs::default();
        if record.is_some_and(|record| record.shared) {
            signs.add("the channel has had another owner".to_owned());
        }
        let seen = |(node, _): &Holder<'_>| self.seen.chain(&node.name, self.id().as_str());
        holders.iter().filter_map(seen).for_each(|chain| signs.add_orderer(chain));
        let owner = Owner { orderers: &orderers, signs: &signs, accept_loss_at };
        let loss = Loss::accepted(survey.findings.end.bundle(), &signs, accept_loss_at);
        match decide(&survey.findings, owner)? {
            // If they went on, nothing would have to begin again. A ledger here may be the longest.
            Restart::WithoutLedger => Err(Hindrance::OthersOutdated),
            restart => Ok((survey, restart, loss)),
        }
    }

    /// Gives an orderer the blocks of the longest chain here, and then those of the survey.
    async fn extend(
        &self,
        (node, end): &Holder<'_>,
        longest: &Holder<'_>,
        survey: &Survey,
    ) -> Answer<()> {
        let (source, lacking) = (longest.0, longest.1.height() - end.height());
        let mut blocks = survey.blocks();
        if lacking > 0 {
            let from = Position::Block(end.height());
            let call = async { self.access.node(source)?.blocks(self.id(), from).await };
            let own = self.access.within(source, "its blocks", call).await?;
            blocks = own.take(usize::try_from(lacking).unwrap_or(usize::MAX)).chain(blocks).boxed();
        }
        while let Some(block) =
            self.access.limited(SILENCE, source, "a block", blocks.try_next()).await?
        {
            self.access
                .limited(SILENCE, node, "a block", async {
                    self.access.node(node)?.command(self.id(), Command::Append(&block)).await
                })
                .await?;
        }
        Ok(())
    }

    async fn command(&self, node: &NodeRef, command: Command<'_>) -> Answer<()> {
        let call = async { self.access.node(node)?.command(self.id(), command).await };
        self.access.within(node, "a command", call).await
    }
}

fn names(nodes: &[&NodeRef]) -> String {
    nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(", ")
}
