//! A history in which one of four or more companies on BFT misbehaves with its own keys.
//!
//! After each misdeed another company must commit, revoke a user and get a true verdict, and nobody may
//! have signed what the hostile company has proposed. In the end the others must expel it.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use weft_config::Bundle;
use weft_config::statement::{LIFETIME, Statement};
use weft_model::channel_config::{seats, shared};
use weft_msp::NodeRole;
use weft_ordering_sim::fixture::Kind;
use weft_plan::consortium::change::Change;
use weft_plan::signatures::SignedUpdate;
use weft_plan::verdict::{Commits, Finding};
use weft_protos::board::{self, Stance, Vote};
use weft_protos::common::Config;
use weft_report::{Doubt, Role, Standing};
use weft_testkit::tx;
use weft_types::Signer;

use crate::checks::{PATIENCE, RECOVERY, never_forks};
use crate::consortium::{Consortium, pick};
use crate::history::History;
use crate::misdeeds::{self, Misdeed};
use crate::outcome::Violation;

/// The pause between two rounds of turns.
const PAUSE: Duration = Duration::from_secs(1);

/// Founds the channel, lets a company other than the founder do so many misdeeds, and expels it.
pub(crate) async fn random(all: &mut Consortium, events: usize) -> Result<(), Violation> {
    History::found(all).await?;
    let hostile = all.rng.range(1, all.companies.len() as u64) as usize;
    all.hostile = Some(hostile);
    let mut plot = Plot { all, hostile, proposed: Vec::new() };
    plot.is_heard().await?;
    for _ in 0..events {
        plot.misbehave().await;
        let victim = plot.victim();
        plot.revokes(victim).await?;
        plot.commits(victim).await?;
        plot.is_told_so(victim).await?;
    }
    plot.all.remove(hostile);
    let deadline = Instant::now() + RECOVERY;
    while !plot.is_expelled() {
        if Instant::now() >= deadline {
            return Err(Violation::Harm(hostile, "it cannot be expelled".to_owned()));
        }
        plot.misbehave().await;
        for index in plot.all.members() {
            plot.turn(index).await?;
        }
    }
    plot.commits(0).await
}

struct Plot<'a> {
    all: &'a mut Consortium,
    hostile: usize,
    /// The ids of the hostile company's proposals.
    proposed: Vec<String>,
}

impl Plot<'_> {
    fn victim(&mut self) -> usize {
        let mut others = self.all.members();
        others.retain(|index| *index != self.hostile);
        pick(&mut self.all.rng, &others)
    }

    /// Stakes may draw the hostile orderer as the leader of several views in a row.
    fn patience(&self) -> Duration {
        if matches!(self.all.shape.kind, Kind::Stake) { RECOVERY } else { PATIENCE }
    }

    fn bundle(&self) -> Bundle {
        let net = self.all.net.now();
        Bundle::clone(net.bundle(self.all.companies[0].peer).expect("the founder's peer runs"))
    }

    /// Shows that its proposals reach the others. Otherwise it would mean nothing that they sign none.
    async fn is_heard(&mut self) -> Result<(), Violation> {
        let (bundle, victim) = (self.bundle(), self.victim());
        let member = &self.all.companies[victim].papers.member.msp_id;
        self.propose(&bundle, shared::remove(&bundle, member).expect("a member")).await;
        self.turn(victim).await?;
        let outcome = &self.all.companies[victim].outcome;
        let mut open = outcome.iter().flat_map(|outcome| &outcome.proposals);
        let is_listed = open.any(|proposal| self.proposed.contains(&proposal.id));
        let unheard = || Violation::Harm(self.hostile, "nobody sees its proposal".to_owned());
        is_listed.then_some(()).ok_or_else(unheard)
    }

    async fn misbehave(&mut self) {
        if self.all.rng.range(0, 5) == 0 {
            return self.lie();
        }
        let (bundle, victim) = (self.bundle(), self.victim());
        let Consortium { rng, companies, .. } = &mut *self.all;
        let (own, other) = (&companies[self.hostile], &companies[victim]);
        let (name, misdeed) = misdeeds::draw(rng, &bundle, &own.papers, &other.papers);
        let nodes = own.nodes();
        self.all.note(format_args!("company{} against company{victim}: {name}", self.hostile));
        match misdeed {
            Some(Misdeed::Send(config)) => self.send(&bundle, &config),
            Some(Misdeed::Propose(config)) => self.propose(&bundle, config).await,
            Some(Misdeed::Run(is_up)) => {
                nodes.into_iter().for_each(|id| self.all.net.now().set_up(id, is_up));
            }
            None => {}
        }
        sleep(PAUSE).await;
    }

    fn lie(&mut self) {
        let Consortium { rng, net, companies, .. } = &mut *self.all;
        let orderer = companies[self.hostile].orderers[0];
        let mut net = net.now();
        let name = match rng.range(0, 4) {
            0 => {
                net.equivocate(orderer);
                "its orderer signs two blocks".to_owned()
            }
            1 => {
                let censors = rng.range(0, 3) > 0;
                net.set_censoring(orderer, censors);
                format!("its orderer censors: {censors}")
            }
            _ => {
                let everybody = net.machines.iter().map(|it| it.node.endpoint.to_string());
                let pretence = Standing {
                    height: pick(rng, &[0, u64::MAX]),
                    role: pick(rng, &[Role::Leader, Role::Follower, Role::Observer]),
                    term: pick(rng, &[0, u64::MAX]),
                    has_leader: rng.range(0, 2) == 0,
                    reaches: everybody.take(pick(rng, &[0, usize::MAX])).collect(),
                    doubt: pick(rng, &[None, Some(Doubt::Outdated), Some(Doubt::Suspended)]),
                    lacks_offered: rng.range(0, 2) == 0,
                    ..Standing::default()
                };
                let name = format!("its orderer claims {:?} at {}", pretence.role, pretence.height);
                net.machines[orderer].pretence = Some(pretence);
                name
            }
        };
        drop(net);
        self.all.note(format_args!("company{}: {name}", self.hostile));
    }

    /// Another member's gateway stands for the hostile company's connections to all orderers.
    fn send(&self, bundle: &Bundle, config: &Config) {
        let papers = &self.all.companies[self.hostile].papers;
        let signers: [&dyn Signer; 2] = [&papers.member.admin, &papers.ordering.admin];
        if config != bundle.config() {
            let envelope = tx::config_update(bundle, config, &signers);
            self.all.net.now().submit(self.all.companies[0].peer, &envelope);
        }
    }

    async fn propose(&mut self, bundle: &Bundle, config: Config) {
        let Some(change) = Change::to(bundle, config) else { return };
        self.proposed.push(change.id().to_string());
        let company = &self.all.companies[self.hostile];
        let now = company.access.now();
        let admins = [&company.papers.ordering.admin, &company.papers.member.admin];
        let mut signed = SignedUpdate { update: change.update().clone(), signatures: Vec::new() };
        admins.iter().for_each(|admin| signed.sign(admin).expect("a signature"));
        let vote = Vote {
            stance: Stance::Propose.into(),
            change: Some(change.steps().clone()),
            update: signed.update,
            signatures: signed.signatures,
            ..Vote::default()
        };
        let body = board::Statement {
            channel: bundle.channel_id().to_string(),
            genesis: self.all.net.now().committed[0].to_string(),
            serial: u64::try_from(now.unix_nanos() / 1000).expect("a time after 1970"),
            expires: now.saturating_add(LIFETIME).seconds(),
            votes: vec![vote],
            ..board::Statement::default()
        };
        let said = admins.map(|admin| Statement::sign(admin.msp_id(), body.clone(), admin));
        let post = said.iter().flatten().map(|statement| statement.signed().clone()).collect();
        let request = board::Request { post, ..board::Request::default() };
        for node in company.refs(&company.nodes()) {
            let node = company.access.node(&node).expect("its own administrator");
            // Its nodes may be down, or may not know its keys any more.
            drop(node.board(bundle.channel_id(), &request, None).await);
        }
    }

    async fn turn(&mut self, index: usize) -> Result<(), Violation> {
        self.all.turn(index).await;
        let company = &self.all.companies[index];
        let own =
            [&company.papers.member, &company.papers.ordering].map(|it| it.msp_id.to_string());
        let open = company.outcome.iter().flat_map(|outcome| &outcome.proposals);
        let mut hostile = open.filter(|proposal| self.proposed.contains(&proposal.id));
        if let Some(signed) = hostile.find(|it| it.signed.iter().any(|id| own.contains(id))) {
            let what = format!("company{index} has signed {:?}", signed.changes.first());
            return Err(Violation::Harm(self.hostile, what));
        }
        never_forks(&self.all.net.now())
    }

    async fn revokes(&mut self, index: usize) -> Result<(), Violation> {
        let papers = &mut self.all.companies[index].papers;
        let user = papers.member.identity("user", NodeRole::Client);
        papers.member.revoke(&[user.certificate().clone()]);
        let (msp_id, msp) = (papers.member.msp_id.clone(), papers.member.msp_config());
        papers.manifest.members.get_mut(&msp_id).expect("its own member").msp = msp;
        let deadline = Instant::now() + self.patience();
        while Instant::now() < deadline {
            self.turn(index).await?;
            let known = self.bundle().msps().deserialize_identity(&user.serialized_identity());
            if !known.is_ok_and(|it| it.validate(self.all.companies[index].access.now()).is_ok()) {
                return Ok(());
            }
            sleep(PAUSE).await;
        }
        Err(Violation::Harm(self.hostile, format!("company{index} cannot revoke a user")))
    }

    async fn commits(&mut self, index: usize) -> Result<(), Violation> {
        let commits = self.all.commits(index, self.patience()).await;
        let harm = || Violation::Harm(self.hostile, format!("nothing commits for company{index}"));
        commits.then_some(()).ok_or_else(harm)
    }

    /// The verdict of a company whose transactions commit.
    async fn is_told_so(&self, index: usize) -> Result<(), Violation> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let verdict = self.all.companies[index].verdict().await;
            match verdict.commits {
                Commits::Yes => return Ok(()),
                // Nobody can tell whether a leader that denies its role will order the next transaction.
                Commits::No(Finding::NoLeader) if self.leads_in_disguise() => return Ok(()),
                _ if Instant::now() < deadline => sleep(PAUSE).await,
                _ => return Err(Violation::FalseAlarm(index, verdict.sentence())),
            }
        }
    }

    fn leads_in_disguise(&self) -> bool {
        let (net, orderer) = (self.all.net.now(), self.all.companies[self.hostile].orderers[0]);
        net.machines[orderer].pretence.as_ref().is_some_and(|claim| !claim.role.votes())
            && net.standing(orderer).is_some_and(|truth| truth.role == Role::Leader)
    }

    /// Whether the config has neither of its organizations, and each other company's consenter.
    fn is_expelled(&self) -> bool {
        let (bundle, papers) = (self.bundle(), &self.all.companies[self.hostile].papers);
        let is_gone = |org: &weft_testkit::Org| bundle.msps().get(org.msp_id.as_str()).is_none();
        is_gone(&papers.member)
            && is_gone(&papers.ordering)
            && seats::consenters(&bundle).len() == self.all.companies.len() - 1
    }
}
