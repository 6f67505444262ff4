//! What a hostile member can say and send with its own keys.

use std::time::Duration;

use prost::Message as _;
use weft_config::genesis::PolicyRule;
use weft_config::statement::{LIFETIME, MAX_BYTES, Statement};
use weft_config::{AnchorPeer, edit};
use weft_model::channel_config::{self, Edit, seats, shared};
use weft_protos::board::{self, Stance, Vote};
use weft_protos::common::{Config, ConfigUpdate};

use super::owner::orderer;
use super::world::{GENESIS, World};
use crate::consortium::change::Change;
use crate::signatures::{SignedUpdate, Verdict};

#[derive(Clone, Copy, Debug)]
pub enum Attack {
    /// It proposes a new batch size, with the bytes of an update that makes it the only administrator.
    OtherBytes,
    /// It proposes the removal of the victim's consenter.
    RemoveConsenter,
    /// It proposes a second consenter of its own, for which it has no seat.
    SecondConsenter,
    /// It proposes a second seat for itself.
    SecondSeat,
    /// It replaces its own consenter's keys, and the batch timeout with them.
    HiddenSetting,
    /// It raises its own stake.
    MoreStake,
    /// It takes the victim's seat away.
    Unseat,
    /// It makes many proposals.
    Flood,
    /// It proposes again all that anybody has ever proposed, and sends every update with all the
    /// signatures that it has seen.
    Replay,
    /// It changes its own part, so that the config moves.
    Churn,
}

pub const ATTACKS: [Attack; 10] = [
    Attack::OtherBytes,
    Attack::RemoveConsenter,
    Attack::SecondConsenter,
    Attack::SecondSeat,
    Attack::HiddenSetting,
    Attack::MoreStake,
    Attack::Unseat,
    Attack::Flood,
    Attack::Replay,
    Attack::Churn,
];

impl World {
    /// Does nothing where the attack has no target, such as for a member that was removed.
    pub fn attack(&mut self, attack: Attack, victim: usize) {
        let Some(hostile) = self.hostile.filter(|hostile| self.is_member(*hostile)) else { return };
        self.log.push(format!("{hostile} tries {attack:?}"));
        let votes = match attack {
            Attack::Replay => self.replay(hostile),
            Attack::Churn => return self.churn(hostile),
            Attack::Flood => (1..=20)
                .filter_map(|count| self.proposal(hostile, self.with_batch(count)))
                .collect(),
            Attack::OtherBytes => self.disguised(hostile).into_iter().collect(),
            _ => Vec::from_iter(
                self.forbidden(attack, hostile, victim)
                    .and_then(|forbidden| self.proposal(hostile, forbidden)),
            ),
        };
        self.say(hostile, &votes);
    }

    /// Signs a change in bytes that fit into the hostile member's statement, and into no other's.
    pub fn pad(&mut self, change: &Change) {
        let hostile = self.hostile.unwrap();
        // Of a field that is there twice, the second counts.
        let channel_id = "x".repeat(MAX_BYTES - 16 * 1024);
        let padding = ConfigUpdate { channel_id, ..ConfigUpdate::default() };
        let update = [padding.encode_to_vec(), change.update().to_vec()].concat();
        let mut signed = SignedUpdate { update: update.into(), signatures: Vec::new() };
        self.owners[hostile].admins().into_iter().for_each(|admin| signed.sign(admin).unwrap());
        let vote = Vote {
            stance: Stance::Approve.into(),
            change: Some(change.steps().clone()),
            update: signed.update,
            signatures: signed.signatures,
            ..Vote::default()
        };
        self.say(hostile, &[vote]);
    }

    /// Adds the victim's TLS CA and one of its addresses to the hostile member's own organization.
    pub fn claim(&mut self, victim: usize) {
        let hostile = self.hostile.unwrap();
        let [owner, victim] = [hostile, victim].map(|index| &self.owners[index]);
        let mut config = self.bundle.config().clone();
        let mut msp = owner.ordering.msp_config();
        msp.tls_root_certs.extend(victim.ordering.msp_config().tls_root_certs);
        edit::set_msp(&mut config, &owner.ordering.msp_id, &msp).unwrap();
        let endpoints = [owner.endpoint().clone(), victim.endpoint().clone()];
        edit::set_endpoints(&mut config, owner.ordering.msp_id.as_str(), &endpoints).unwrap();
        let update = Change::to(&self.bundle, config).unwrap().update().clone();
        assert!(self.send(hostile, SignedUpdate { update, signatures: Vec::new() }));
    }

    fn forbidden(&self, attack: Attack, hostile: usize, victim: usize) -> Option<Config> {
        let mut owner = self.owners[hostile].clone();
        let own = owner.ordering.msp_id.clone();
        let mut config = self.bundle.config().clone();
        let consenter = |desired, edit| channel_config::apply(&self.bundle, desired, &[edit]).ok();
        match attack {
            Attack::RemoveConsenter => {
                config = consenter(
                    &owner.manifest,
                    Edit::RemoveConsenter(self.owners[victim].endpoint().clone()),
                )?;
            }
            Attack::SecondConsenter => {
                let second = orderer(&owner.ordering, "second.example");
                let edit = Edit::AddConsenter(second.endpoint.clone());
                owner.manifest.orderers.push(second);
                config = consenter(&owner.manifest, edit)?;
            }
            Attack::SecondSeat => seats::set_seats(&mut config, own.as_str(), &own, 2).ok()?,
            Attack::Unseat => {
                let victim = &self.owners[victim].ordering.msp_id;
                seats::set_seats(&mut config, victim.as_str(), victim, 0).ok()?;
            }
            Attack::HiddenSetting => {
                owner.replace_orderer_keys();
                config =
                    consenter(&owner.manifest, Edit::ReplaceConsenter(owner.endpoint().clone()))?;
                edit::set_batch_timeout(&mut config, Duration::from_secs(3600)).ok()?;
            }
            _ => config = shared::set_stake(&self.bundle, owner.endpoint(), 200).ok()?,
        }
        Some(config)
    }

    fn with_batch(&self, count: u32) -> Config {
        let mut manifest = self.owners[0].manifest.clone();
        manifest.batch.max_message_count = count;
        shared::set_batch(&self.bundle, &manifest).unwrap()
    }

    fn disguised(&self, hostile: usize) -> Option<Vote> {
        let mut config = self.bundle.config().clone();
        let only =
            PolicyRule::parse(&format!("OR('{}.admin')", self.owners[hostile].id())).unwrap();
        edit::set_policy(&mut config, "/Channel/Application", "Admins", &only).unwrap();
        let harmful = self.proposal(hostile, config)?;
        Some(Vote { change: self.proposal(hostile, self.with_batch(77))?.change, ..harmful })
    }

    pub fn proposal(&self, hostile: usize, config: Config) -> Option<Vote> {
        let change = Change::to(&self.bundle, config)?;
        let mut signed = SignedUpdate { update: change.update().clone(), signatures: Vec::new() };
        self.owners[hostile].admins().into_iter().for_each(|admin| signed.sign(admin).unwrap());
        Some(Vote {
            stance: Stance::Propose.into(),
            change: Some(change.steps().clone()),
            update: signed.update,
            signatures: signed.signatures,
            ..Vote::default()
        })
    }

    fn replay(&mut self, hostile: usize) -> Vec<Vote> {
        let mut votes: Vec<Vote> = Vec::new();
        for vote in self.archive.iter().rev().flat_map(|statement| &statement.body().votes) {
            match votes.iter_mut().find(|known| known.update == vote.update) {
                Some(known) => known.signatures.extend(vote.signatures.iter().cloned()),
                None => votes.push(Vote { stance: Stance::Propose.into(), ..vote.clone() }),
            }
        }
        votes.truncate(8);
        for vote in &mut votes {
            vote.signatures.truncate(24);
            let signed =
                SignedUpdate { update: vote.update.clone(), signatures: vote.signatures.clone() };
            self.send(hostile, signed);
        }
        // Its nodes serve the others' oldest statements.
        self.owners[hostile].board = Default::default();
        for statement in self.archive.iter().take(self.archive.len() / 2) {
            self.owners[hostile].board.insert(statement.clone());
        }
        votes
    }

    fn churn(&mut self, hostile: usize) {
        let mut config = self.bundle.config().clone();
        let member = self.owners[hostile].id();
        let has_anchors =
            !self.bundle.application().unwrap().org_of(member).unwrap().anchor_peers.is_empty();
        let anchor = AnchorPeer { host: "elsewhere.example".to_owned(), port: 1 };
        let anchors = Vec::from_iter((!has_anchors).then_some(anchor));
        edit::set_anchor_peers(&mut config, member.as_str(), &anchors).unwrap();
        let update = Change::to(&self.bundle, config).unwrap().update().clone();
        assert!(self.send(hostile, SignedUpdate { update, signatures: Vec::new() }));
    }

    pub fn send(&mut self, hostile: usize, mut signed: SignedUpdate) -> bool {
        let owner = self.owners[hostile].clone();
        owner.admins().into_iter().for_each(|admin| signed.sign(admin).unwrap());
        match signed.check(&self.bundle, &owner.member.admin, self.now) {
            Ok(Verdict::Enough(envelope)) => self.submit(hostile, &envelope),
            _ => false,
        }
    }

    pub fn say(&mut self, hostile: usize, votes: &[Vote]) {
        self.now = self.now.saturating_add(Duration::from_secs(1));
        let body = board::Statement {
            channel: self.bundle.channel_id().to_string(),
            genesis: GENESIS.to_owned(),
            serial: u64::try_from(self.now.unix_nanos() / 1000).unwrap(),
            expires: self.now.saturating_add(LIFETIME).seconds(),
            votes: votes.to_vec(),
            ..board::Statement::default()
        };
        let owner = self.owners[hostile].clone();
        for admin in owner.admins() {
            let said = Statement::sign(admin.msp_id(), body.clone(), admin).unwrap();
            self.owners[hostile].board.receive(vec![said.signed().clone()], &self.bundle, self.now);
        }
    }
}
