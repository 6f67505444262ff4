//! All owners of the channel, and the people who agree on their manifests.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use tokio::time::{Instant, sleep};
use weft_config::genesis;
use weft_model::Network;
use weft_model::manifest::Manifest;
use weft_model::sharing::{Decision, Invitation};
use weft_ordering_sim::fixture::{self, Kind};
use weft_plan::consortium::settings::members_version;
use weft_protos::common::HeaderType;
use weft_sim::Rng;
use weft_testkit::clock::NOW;
use weft_types::block::transactions;
use weft_types::envelope::EnvelopeSpec;

use crate::company::{Company, Papers};
use crate::net::{Flaw, SharedNet};
use crate::outcome::{Failure, Summary, Violation};

const BASIC: &str = include_str!("../../../examples/basic.yaml");
/// How often a client looks for its transaction, and how often it sends it again.
const POLL: Duration = Duration::from_millis(100);
const RESEND: Duration = Duration::from_secs(2);

/// What a network looks like before its history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    pub(crate) kind: Kind,
    /// The number of companies once all are admitted. Each has one peer.
    pub(crate) companies: usize,
    /// The founder's orderers. Each other company has one.
    pub(crate) orderers: usize,
}

impl Shape {
    pub(crate) fn draw(rng: &mut Rng) -> Self {
        let kind = pick(rng, &[Kind::Raft, Kind::Raft, Kind::Paxos, Kind::Bft, Kind::Stake]);
        let companies = pick(rng, &[1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 4, 4, 5, 6, 7]);
        let orderers = pick(rng, &[1, if kind.is_bft() { 4 } else { 3 }]);
        Self { kind, companies, orderers }
    }

    /// A consortium that should survive any one Byzantine company.
    pub(crate) fn draw_byzantine(rng: &mut Rng) -> Self {
        let kind = pick(rng, &[Kind::Bft, Kind::Bft, Kind::Bft, Kind::Stake]);
        Self { kind, companies: pick(rng, &[4, 4, 4, 4, 4, 5, 5, 7]), orderers: 1 }
    }

    /// The example's network with this consensus type, and the defaults of a manifest.
    fn network(self) -> Network {
        let consensus = match self.kind {
            Kind::Paxos => "Paxos",
            Kind::Bft => "BFT",
            Kind::Stake => "ProofOfStake",
            _ => "Raft",
        };
        let text = BASIC.replace("Raft", consensus).replace("replicas: 3", "replicas: 4");
        let manifest = Manifest::parse(&text).expect("the example is a manifest");
        weft_model::validate(&manifest).expect("the example is valid").remove(0)
    }
}

pub(crate) fn pick<T: Clone>(rng: &mut Rng, all: &[T]) -> T {
    all[rng.range(0, all.len() as u64) as usize].clone()
}

/// The owners, with their nodes.
pub(crate) struct Consortium {
    pub(crate) shape: Shape,
    pub(crate) rng: Rng,
    pub(crate) net: SharedNet,
    /// The founder comes first.
    pub(crate) companies: Vec<Company>,
    /// The companies that the others have voted out. Their nodes keep running.
    pub(crate) removed: BTreeSet<usize>,
    /// The company whose proposals no person approves.
    pub(crate) hostile: Option<usize>,
    network: Network,
    history: Vec<String>,
}

impl Consortium {
    /// The founder's nodes run, and have no channel yet.
    pub(crate) fn new(shape: Shape, mut rng: Rng, flaw: Flaw) -> Self {
        let network = shape.network();
        let papers = Papers::new(0, &network, shape.orderers);
        let profile = papers.manifest.profile(NOW).expect("a valid manifest");
        let genesis = genesis::block(&profile).expect("a valid profile");
        let net = SharedNet::new(shape.kind, genesis.clone(), rng.draw(), flaw);
        let companies = vec![Company::start(papers, &net, Some(genesis))];
        let history = vec![format!("{shape:?}")];
        Self {
            shape,
            rng,
            net,
            companies,
            removed: BTreeSet::new(),
            hostile: None,
            network,
            history,
        }
    }

    pub(crate) fn note(&mut self, line: impl std::fmt::Display) {
        let millis = self.net.now().millis();
        self.history.push(format!("{:>4}.{} s {line}", millis / 1000, millis / 100 % 10));
    }

    pub(crate) fn members(&self) -> Vec<usize> {
        (0..self.companies.len()).filter(|index| !self.removed.contains(index)).collect()
    }

    /// The founder invites another company, and proposes to admit it.
    pub(crate) fn admit(&mut self) {
        let mut papers = Papers::new(self.companies.len(), &self.network, 1);
        let founder = &self.companies[0].papers;
        papers.manifest.batch = founder.manifest.batch;
        papers.manifest.sharing.invitation = Some(Invitation {
            genesis_hash: self.net.now().committed[0].to_string(),
            orderers: founder.manifest.orderers.iter().map(|one| one.endpoint.clone()).collect(),
            tls_roots: vec![founder.ordering.tls_ca.certificate().clone()],
            inviter_roots: vec![founder.ordering.tls_ca.certificate().fingerprint()],
        });
        let newcomer = Box::new(papers.answer());
        self.propose(|at| Decision::Admit { newcomer, at });
        self.companies.push(Company::start(papers, &self.net, None));
    }

    /// The founder proposes to remove a company.
    pub(crate) fn remove(&mut self, index: usize) {
        let member = self.companies[index].papers.member.msp_id.clone();
        self.propose(|at| Decision::Remove { member, at });
        self.removed.insert(index);
    }

    fn propose(&mut self, decision: impl FnOnce(u64) -> Decision) {
        let founder = &mut self.companies[0];
        let at = self.net.now().bundle(founder.peer).map_or(0, |bundle| members_version(bundle));
        founder.papers.manifest.sharing.decisions.push(decision(at));
    }

    /// A company's turn. Its people then approve what is open, and copy the members into the manifest.
    pub(crate) async fn turn(&mut self, index: usize) {
        let hostile = self.hostile.map(|index| &self.companies[index].papers);
        let hostile = hostile.map(|it| [&it.member, &it.ordering].map(|it| it.msp_id.to_string()));
        let is_honest = |msp_id: &String| !hostile.iter().flatten().any(|id| id == msp_id);
        let company = &mut self.companies[index];
        company.turn().await;
        let Ok(outcome) = &company.outcome else { return };
        let sharing = &mut company.papers.manifest.sharing;
        for proposal in outcome.proposals.iter().filter(|it| it.proposers.iter().any(is_honest)) {
            let approval = Decision::Approve(proposal.id.parse().expect("an id"));
            if !sharing.decisions.contains(&approval) {
                sharing.decisions.push(approval);
            }
        }
        let own = &company.papers.member.msp_id;
        let members = outcome.bundle.as_ref().and_then(|bundle| bundle.application());
        if let Some(members) = members.filter(|members| members.org_of(own).is_some()) {
            sharing.partners = members.msp_ids().filter(|id| *id != own).cloned().collect();
        }
        let did = outcome.did.join("; ");
        if !did.is_empty() {
            self.note(format_args!("  company{index}: {did}"));
        }
    }

    /// Whether a client's transaction commits at a company's peer within this time.
    pub(crate) async fn commits(&mut self, index: usize, patience: Duration) -> bool {
        let company = &self.companies[index];
        let spec = EnvelopeSpec {
            header_type: HeaderType::EndorserTransaction,
            channel_id: Some(fixture::channel()),
            data: Bytes::new(),
            timestamp: company.access.now(),
            nonce: fixture::nonce(&mut self.rng),
            tls_cert_hash: Bytes::new(),
        };
        let envelope = spec.sign(&company.papers.member.client).expect("a signature");
        let encoded = Bytes::from(envelope.encode_to_vec());
        let mut next = self.net.now().height(company.peer);
        let (deadline, mut resend) = (Instant::now() + patience, Instant::now());
        while Instant::now() < deadline {
            if resend <= Instant::now() && self.net.now().submit(company.peer, &envelope) {
                resend = Instant::now() + RESEND;
            }
            sleep(POLL).await;
            while let Some(block) = self.net.now().block(company.peer, next) {
                if transactions(&block).contains(&encoded) {
                    return true;
                }
                next += 1;
            }
        }
        false
    }

    pub(crate) fn conclude(self, outcome: Result<(), Violation>) -> Result<Summary, Failure> {
        let mut history = self.history;
        let net = self.net.now();
        let Err(violation) = outcome else {
            return Ok(Summary { history, blocks: net.committed.clone() });
        };
        for (index, company) in self.companies.iter().enumerate() {
            history.extend(company.pending().map(|pending| format!("company{index}: {pending}")));
            history.extend(company.nodes().into_iter().map(|id| net.describe(id)));
        }
        Err(Failure { violation, history })
    }
}
