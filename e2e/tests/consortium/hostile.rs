//! One of four companies on BFT writes all that its own keys allow. After each change another company
//! commits and revokes a user. `WEFT_E2E_SEED` repeats a run.

#[path = "../../simulator/src/misdeeds/own.rs"]
mod own;

use std::net::TcpListener;
use std::sync::Arc;

use anyhow::{bail, ensure};
use futures::future::join_all;
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::Instant;
use weft_client::{Call, ClientError, Gateway, Orderer};
use weft_config::{Bundle, Endpoint, edit};
use weft_crypto::Certificate;
use weft_local::directory::layout::ORDERING;
use weft_model::pki::RootUse;
use weft_msp::{Principal, PrincipalRole, SigningIdentity};
use weft_protos::common::{Config, Envelope, Status};
use weft_testkit::{Org, org, tx};
use weft_types::{MspId, Signer};

use self::own::{Field, MAX_ADDRESSES, OwnChange, Parties, Size};
use super::chapters::{admit, found, revoke};
use super::company::Company;
use super::story::{PATIENCE, Story, until};
use crate::support::{Random, authority, node_named, now, valid};

const CHANGES: usize = 200;

#[tokio::test(flavor = "multi_thread")]
async fn the_others_commit_and_revoke_whatever_one_company_writes() {
    let mut random = Random::seeded();
    let story = Story::of(&["farm", "mill", "bakery", "shop"]);
    let [farm, mill, bakery, shop] = story.companies();
    story.chapter("found", found(&story, farm)).await;
    for newcomer in [mill, bakery, shop] {
        story.chapter("admit", admit(&story, newcomer)).await;
    }
    stop_supervisor(shop);
    shop.takes_part.set(false);

    // They take connections and never answer, which costs a caller more than a refusal.
    let silent =
        Vec::from_iter((1..MAX_ADDRESSES).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()));
    let address =
        |listener: &TcpListener| Endpoint::new("127.0.0.1", listener.local_addr().unwrap().port());
    let mut plot = Plot {
        hostile: organizations(shop),
        honest: [farm, mill, bakery].map(Honest::new),
        silent: silent.iter().map(address).collect(),
        steps: 0,
    };
    let mut left = every_change(&mut random);
    while plot.steps < CHANGES || !left.is_empty() {
        if left.is_empty() {
            left = every_change(&mut random);
            left.truncate(CHANGES - plot.steps);
        }
        let change = left.pop().unwrap();
        Box::pin(plot.step(change, random.below(3), false)).await;
    }
    for is_ordering in [true, false] {
        let change = OwnChange { field: Field::OtherCas, size: Size::Beyond, is_ordering };
        Box::pin(plot.step(change, random.below(3), true)).await;
    }
    story.chapter("revoke by the command", revoke(&story, mill)).await;
}

/// Each field in each size, in a random order.
fn every_change(random: &mut Random) -> Vec<OwnChange> {
    let mut all = Vec::new();
    for field in [Field::BOUNDED, Field::OTHERS].concat() {
        for size in Size::ALL {
            let change = OwnChange { field, size, is_ordering: random.below(2) == 0 };
            all.insert(random.below(all.len() + 1), change);
        }
    }
    all
}

/// It would undo the changes. The company's nodes keep running.
fn stop_supervisor(company: &Company) {
    let pid = company.network.state().unwrap().running_supervisor().unwrap().process.pid;
    kill_process(Pid::from_raw(i32::try_from(pid).unwrap()).unwrap(), Signal::KILL).unwrap();
}

/// A company's two organizations, with their true CAs and administrators.
fn organizations(company: &Company) -> [Org; 2] {
    let network = &company.network;
    [(company.name, company.msp_id()), (ORDERING, company.orderer_msp_id())].map(|(name, id)| Org {
        ca: authority(network, name, RootUse::Identity),
        tls_ca: authority(network, name, RootUse::Tls),
        admin: Arc::unwrap_or_clone(company.user_of(name, &id, "admin")),
        ..Org::new(&id)
    })
}

/// A company that keeps the rules.
struct Honest<'a> {
    company: &'a Company,
    orgs: [Org; 2],
    address: Endpoint,
    orderer: Orderer,
    gateway: Gateway,
    revoked: Vec<Certificate>,
}

impl<'a> Honest<'a> {
    fn new(company: &'a Company) -> Self {
        let orgs = organizations(company);
        Self {
            company,
            address: node_named(&company.network, "orderer0").grpc.parse().unwrap(),
            orderer: company.orderer_for(&Arc::new(orgs[0].admin.clone())).unwrap(),
            gateway: company.network.gateway(0).unwrap(),
            revoked: Vec::new(),
            orgs,
        }
    }
}

struct Plot<'a> {
    hostile: [Org; 2],
    honest: [Honest<'a>; 3],
    silent: Vec<Endpoint>,
    /// The number of changes that were sent.
    steps: usize,
}

impl Plot<'_> {
    /// A change that takes the hostile company's own rights away would void all later ones, so it is
    /// sent only `at_the_end`.
    async fn step(&mut self, change: OwnChange, victim: usize, at_the_end: bool) {
        let began = Instant::now();
        let target = &self.honest[victim];
        let bundle = self.newest_config().await;
        let addresses = [std::slice::from_ref(&target.address), &self.silent[..]].concat();
        let parties = Parties {
            own: self.hostile.each_ref(),
            victim: target.orgs.each_ref(),
            addresses: &addresses,
        };
        let Some(config) = change.apply(&bundle, &parties) else { return };
        if !at_the_end && self.is_locked_out(&bundle, &config) {
            return;
        }
        self.steps += 1;
        let signers: [&dyn Signer; 2] = [&self.hostile[0].admin, &self.hostile[1].admin];
        let verdict = self.send(&tx::config_update(&bundle, &config, &signers)).await;
        println!("{}: {change:?} against the {}: {verdict:?}", self.steps, target.company.name);
        // Addresses count towards the size of an MSP, which an earlier change may have left at its bound.
        let is_full = matches!(change.field, Field::AnchorPeers | Field::Endpoints)
            && verdict.as_ref().is_err_and(|why| why.contains("bytes besides revocations"));
        if let Some(is_allowed) = is_allowed(change).filter(|_| !is_full) {
            assert_eq!(verdict.is_ok(), is_allowed, "{change:?}");
        }
        if verdict.is_ok() {
            let has_changed = async || -> anyhow::Result<()> {
                let found = target.company.config().await?;
                ensure!(self.own_groups(&found) != self.own_groups(&bundle), "it is not ordered");
                Ok(())
            };
            until("the change is in force", began + PATIENCE, has_changed).await;
        }
        let user = self.new_user(victim);
        tokio::join!(self.commit(victim), self.revoke(victim, &user));
        println!("    ({:.1?})", began.elapsed());
    }

    /// The peer of the last victim has all changes.
    async fn newest_config(&self) -> Bundle {
        let configs = join_all(self.honest.iter().map(|one| one.company.config())).await;
        configs.into_iter().map(Result::unwrap).max_by_key(Bundle::sequence).unwrap()
    }

    fn own_groups<'b>(&self, bundle: &'b Bundle) -> Vec<&'b weft_protos::common::ConfigGroup> {
        let is_own = |id: &MspId| self.hostile.iter().any(|org| org.msp_id == *id);
        let parts = weft_config::company::parts(bundle).into_iter();
        parts.filter(|part| is_own(&part.org.msp_id)).map(|part| part.group).collect()
    }

    fn is_locked_out(&self, bundle: &Bundle, config: &Config) -> bool {
        let Ok(next) = Bundle::new(bundle.channel_id().clone(), config.clone()) else {
            return false;
        };
        // Orderers refuse another MSP id, so such a change does no harm.
        let mut kept =
            self.hostile.iter().filter(|org| next.msps().get(org.msp_id.as_str()).is_some());
        kept.any(|org| {
            let admin =
                Principal::Role { msp_id: org.msp_id.to_string(), role: PrincipalRole::Admin };
            let identity = next.msps().deserialize_identity(&org.admin.serialized_identity());
            !identity.is_ok_and(|identity| admin.check(&identity, now()).is_ok())
        })
    }

    /// Sends an update to the honest orderers. The error is the reason of one, if all refuse it.
    async fn send(&self, update: &Envelope) -> Result<(), String> {
        let answers =
            join_all(self.honest.iter().map(|one| one.orderer.broadcast(update.clone()))).await;
        if answers.iter().any(Result::is_ok) {
            return Ok(());
        }
        let reasons = answers.into_iter().filter_map(Result::err).map(|error| match error {
            ClientError::Broadcast { status: Status::BadRequest, info, .. } => info,
            other => panic!("an orderer gives no verdict: {other}"),
        });
        Err(Vec::from_iter(reasons).remove(0))
    }

    async fn commit(&self, victim: usize) {
        let key = format!("step{}", self.steps);
        let commits = async || -> anyhow::Result<()> {
            let call = Call::new("asset", "Put", [key.as_str(), key.as_str()]);
            self.honest[victim].gateway.submit(call).await?;
            Ok(())
        };
        until("a transaction commits", Instant::now() + PATIENCE, commits).await;
    }

    /// A user of the victim, who is on its next revocation list.
    fn new_user(&mut self, victim: usize) -> Arc<SigningIdentity> {
        let Honest { orgs: [member, _], revoked, .. } = &mut self.honest[victim];
        let user =
            org::identity(&member.msp_id, &member.ca, "user", &["client"], valid(&member.ca));
        revoked.push(user.certificate().clone());
        member.revoke(revoked);
        Arc::new(user)
    }

    /// Revokes a user as the victim's supervisor would, until the victim's peer refuses her.
    async fn revoke(&self, victim: usize, user: &Arc<SigningIdentity>) {
        let Honest { company, orgs: [member, _], .. } = &self.honest[victim];
        let peer = company.peer_for(user).unwrap();
        let bundle = company.config().await.unwrap();
        peer.chain_info(bundle.channel_id()).await.unwrap();

        let mut msp = bundle.application().unwrap().org_of(&member.msp_id).unwrap().org.msp.clone();
        msp.revocation_list = member.msp_config().revocation_list;
        let mut config = bundle.config().clone();
        edit::set_msp(&mut config, &member.msp_id, &msp).unwrap();
        let signers: [&dyn Signer; 1] = [&member.admin];
        self.send(&tx::config_update(&bundle, &config, &signers)).await.unwrap();
        let is_refused = async || -> anyhow::Result<()> {
            let Err(refusal) = peer.chain_info(bundle.channel_id()).await else {
                bail!("the peer answers her");
            };
            ensure!(format!("{refusal:?}").contains("access denied"), "{refusal}");
            Ok(())
        };
        until("the revocation is in force", Instant::now() + PATIENCE, is_refused).await;
    }
}

/// Whether orderers have to take a change, where the company's record decides that.
fn is_allowed(OwnChange { field, size, .. }: OwnChange) -> Option<bool> {
    match field {
        Field::MspName | Field::MspKind | Field::ModPolicy | Field::UnknownElement => Some(false),
        Field::Policy | Field::NoPolicy => Some(false),
        _ => (Field::BOUNDED.contains(&field) && size >= Size::Below)
            .then_some(size <= Size::AtBound),
    }
}
