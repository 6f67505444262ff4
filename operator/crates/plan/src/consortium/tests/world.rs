//! The ledger, the owners' turns, and the judge of every signature and update.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use weft_config::statement::Statement;
use weft_config::{Bundle, genesis, transition, update};
use weft_crypto::{Certificate, Crl};
use weft_model::channel_config::{self, shared};
use weft_model::sharing::{Decision, Invitation, ProposalId};
use weft_protos::board::Stance;
use weft_protos::common::{ConfigUpdate, Envelope};
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_testkit::clock::NOW;
use weft_types::{MspId, Timestamp};

use super::facts::{self, BATCH, DEFINITION, Facts, Permits};
use super::owner::{COMPANIES, Engine, HEIGHT, Owner};
use crate::consortium::change::Change;
use crate::consortium::definitions::{self, Course, Definition};
use crate::consortium::docket::Proposal;
use crate::consortium::review::is_known;
use crate::consortium::settings::members_version;
use crate::consortium::statements::Statements;
use crate::consortium::{Review, Turn, decide, unusual};
use crate::signatures::{Signatories, Verdict};

pub const GENESIS: &str = "genesis";
pub const RESOURCE: &str = "peer/Propose";
pub const ENDORSEMENT: [&str; 3] = ["MAJORITY Endorsement", "ANY Endorsement", "ALL Endorsement"];

#[derive(Clone)]
pub struct World {
    pub owners: Vec<Owner>,
    pub bundle: Bundle,
    pub facts: Facts,
    pub now: Timestamp,
    pub committed: Option<QueryChaincodeDefinitionResult>,
    /// Whether one member's approval commits a definition.
    pub is_lifecycle_open: bool,
    /// It takes no turns, and is not judged.
    pub hostile: Option<usize>,
    /// Every statement that was ever posted.
    pub archive: Vec<Statement>,
    pub log: Vec<String>,
    approvals: BTreeMap<MspId, Definition>,
    permits: Vec<Permits>,
    /// The revocations that the ledger has had, while their organization was a member.
    revocations: BTreeSet<(MspId, Vec<u8>)>,
    /// What updates of the present config change.
    effects: BTreeMap<Bytes, Facts>,
}

impl World {
    /// A channel that the first company has founded and the others have joined, one after the other.
    pub fn of(members: usize, engine: Engine) -> World {
        static FOUNDED: Mutex<BTreeMap<(usize, Engine), World>> = Mutex::new(BTreeMap::new());
        if let Some(world) = FOUNDED.lock().unwrap().get(&(members, engine)) {
            return world.clone();
        }
        let mut world =
            if members == 1 { World::found(engine) } else { World::of(members - 1, engine) };
        if members > 1 {
            world.admit(0, members - 1);
            world.agree();
        }
        world.members().into_iter().for_each(|index| world.catch_up(index));
        world.settle();
        assert_eq!(channel_config::consenters(&world.bundle).len(), members, "{:#?}", world.log);
        world.log.clear();
        FOUNDED.lock().unwrap().insert((members, engine), world.clone());
        world
    }

    fn found(engine: Engine) -> World {
        let mut owners: Vec<Owner> =
            (0..COMPANIES).map(|index| Owner::new(index, engine)).collect();
        let invitation = Invitation {
            genesis_hash: GENESIS.to_owned(),
            orderers: Vec::new(),
            tls_roots: Vec::new(),
            inviter_roots: Vec::new(),
        };
        for newcomer in &mut owners[1..] {
            newcomer.manifest.sharing.invitation = Some(invitation.clone());
        }
        let config = genesis::config(&owners[0].manifest.profile(NOW).unwrap()).unwrap();
        let bundle = Bundle::new(owners[0].manifest.id.clone(), config).unwrap();
        let mut world = World {
            facts: facts::of(&bundle),
            bundle,
            now: NOW,
            committed: None,
            is_lifecycle_open: false,
            hostile: None,
            archive: Vec::new(),
            log: Vec::new(),
            approvals: BTreeMap::new(),
            permits: vec![Permits::default(); COMPANIES],
            revocations: BTreeSet::new(),
            effects: BTreeMap::new(),
            owners,
        };
        world.permits[0].add(DEFINITION, &world.owners[0].chaincode.version);
        world.settle();
        world
    }

    pub fn is_member(&self, index: usize) -> bool {
        self.bundle.application().unwrap().org_of(self.owners[index].id()).is_some()
    }

    /// The members that follow the rules.
    pub fn members(&self) -> Vec<usize> {
        (0..COMPANIES)
            .filter(|index| self.is_member(*index) && self.hostile != Some(*index))
            .collect()
    }

    pub fn batch(&self) -> u32 {
        self.bundle.orderer().unwrap().batch_size.max_message_count
    }

    pub fn is_revoked(&self, index: usize, user: &Certificate) -> bool {
        self.revocations.contains(&(self.owners[index].id().clone(), user.serial().to_vec()))
    }

    pub fn set_batch(&mut self, index: usize, count: u32) {
        self.owners[index].manifest.batch.max_message_count = count;
        self.permit(index, BATCH, &count.to_string());
    }

    pub fn set_endorsement(&mut self, index: usize, rule: &str) {
        self.owners[index].manifest.policies.endorsement = Some(rule.to_owned());
        self.permit(index, "policy/Application/Endorsement", &facts::policy(rule));
    }

    pub fn set_admins(&mut self, index: usize, rule: &str) {
        self.owners[index].manifest.policies.admins = Some(rule.to_owned());
        self.permit(index, "policy/Application/Admins", &facts::policy(rule));
    }

    pub fn set_acl(&mut self, index: usize, policy: Option<&str>) {
        let acls = policy.map(|policy| (RESOURCE.to_owned(), policy.to_owned()));
        self.owners[index].manifest.acls = acls.into_iter().collect();
        self.permit(index, &format!("acl/{RESOURCE}"), policy.unwrap_or_default());
    }

    pub fn set_version(&mut self, index: usize, version: &str) {
        self.owners[index].chaincode.version = version.to_owned();
        self.permit(index, DEFINITION, version);
    }

    /// Takes a partner out of the manifest.
    pub fn drop_partner(&mut self, index: usize, partner: usize) {
        let msp_id = self.owners[partner].id().clone();
        self.owners[index].manifest.sharing.partners.remove(&msp_id);
    }

    pub fn admit(&mut self, index: usize, newcomer: usize) {
        self.catch_up(newcomer);
        let newcomer = Box::new(self.owners[newcomer].answer());
        let change = shared::admit(&self.bundle, &newcomer).ok();
        self.accept(index, change.and_then(|after| Change::to(&self.bundle, after)).as_ref());
        self.permit(index, &format!("Application/{}", newcomer.msp_id), "yes");
        self.decide(index, Decision::Admit { newcomer, at: members_version(&self.bundle) });
    }

    pub fn remove(&mut self, index: usize, member: usize) {
        let member = self.owners[member].id().clone();
        self.permit(index, &format!("Application/{member}"), "");
        self.decide(index, Decision::Remove { member, at: members_version(&self.bundle) });
    }

    /// A person approves what the words of a proposal say.
    pub fn approve(&mut self, index: usize, proposal: &Proposal) {
        let Some(effect) = self.effect_of(&proposal.signed().update) else { return };
        effect.iter().for_each(|(name, value)| self.permit(index, name, value));
        self.accept(index, Some(&proposal.change));
        self.decide(index, Decision::Approve(proposal.id().clone()));
    }

    fn accept(&mut self, index: usize, change: Option<&Change>) {
        let items = change.into_iter().flat_map(|it| unusual::unaccepted(&self.bundle, it, &[]));
        self.owners[index].manifest.sharing.accepted.extend(items.map(|item| item.id));
    }

    pub fn reject(&mut self, index: usize, id: &ProposalId) {
        self.decide(index, Decision::Reject(id.clone()));
    }

    pub fn decide(&mut self, index: usize, decision: Decision) {
        self.owners[index].manifest.sharing.decisions.push(decision);
    }

    pub fn permit(&mut self, index: usize, name: &str, value: &str) {
        self.log.push(format!("{index} wants {name} = {value:.20}"));
        self.permits[index].add(name, value);
    }

    /// Writes what the ledger has into a manifest.
    pub fn catch_up(&mut self, index: usize) {
        self.log.push(format!("{index} catches up"));
        self.set_batch(index, self.batch());
        let is_set =
            |rule: &&str| self.facts["policy/Application/Endorsement"] == facts::policy(rule);
        self.set_endorsement(index, ENDORSEMENT.into_iter().find(is_set).unwrap());
        self.set_acl(index, self.facts.get(&format!("acl/{RESOURCE}")).cloned().as_deref());
        if let Some(version) = self.committed.as_ref().map(|committed| committed.version.clone()) {
            self.set_version(index, &version);
        }
        let application = self.bundle.application().unwrap();
        let partners = application.msp_ids().filter(|msp_id| *msp_id != self.owners[index].id());
        let partners: BTreeSet<MspId> = partners.cloned().collect();
        self.owners[index].manifest.sharing.partners = partners;
    }

    /// Has the members take turns until nothing changes.
    pub fn settle(&mut self) {
        let everybody: Vec<usize> = (0..COMPANIES).collect();
        let mut idle_turns = 0;
        for index in (0..COMPANIES).cycle().take(60 * COMPANIES) {
            idle_turns = if self.turn(index, &everybody) { 0 } else { idle_turns + 1 };
            if idle_turns == COMPANIES {
                return;
            }
        }
        panic!("the owners do not come to rest: {:#?}", self.log);
    }

    /// Has all members approve what one of them proposes, until nothing is left.
    pub fn agree(&mut self) {
        for round in 0..40 {
            self.settle();
            let members = self.members();
            let is_theirs = |author: &MspId| {
                members.iter().any(|index| {
                    self.owners[*index].admins().iter().any(|admin| admin.msp_id() == author)
                })
            };
            let is_wanted = |proposal: &&Proposal| {
                let mut stances = proposal.stances.iter();
                stances.any(|(author, stance)| {
                    matches!(stance, Stance::Propose | Stance::Carry) && is_theirs(author)
                })
            };
            // In turn, because one proposal may lack a majority until another has passed.
            let wanted = self.owners[members[0]].open.iter().filter(is_wanted);
            let Some(next) = wanted.cycle().nth(round).cloned() else { return };
            members.into_iter().for_each(|index| self.approve(index, &next));
        }
        panic!("proposals stay open although everybody approves: {:#?}", self.log);
    }

    /// One turn of an owner that reaches these others. Returns whether it changed anything.
    pub fn turn(&mut self, index: usize, reached: &[usize]) -> bool {
        let owner = &self.owners[index];
        let is_in = owner
            .admins()
            .iter()
            .any(|admin| self.bundle.msps().get(admin.msp_id().as_str()).is_some());
        if !owner.is_up || !is_in || self.hostile == Some(index) {
            return false;
        }
        self.now = self.now.saturating_add(Duration::from_secs(1));
        self.permits[index].begin_turn();
        let mut board = Statements::default();
        let boards = reached.iter().chain([&index]).map(|other| &self.owners[*other]);
        let said = boards.filter(|other| other.is_up).flat_map(|other| other.board.iter());
        let said =
            said.filter(|statement| self.bundle.msps().get(statement.author().as_str()).is_some());
        said.for_each(|statement| board.insert(statement.clone()));
        let mut owner = self.owners[index].clone();
        owner.board = board;
        let has_changed = self.change_config(index, &mut owner) | self.define(index, &mut owner);
        self.owners[index] = owner;
        has_changed
    }

    fn change_config(&mut self, index: usize, owner: &mut Owner) -> bool {
        let bundle = self.bundle.clone();
        let keys = [owner.member.clone(), owner.ordering.clone()];
        let admins = keys.each_ref().map(|org| &org.admin);
        let review =
            Review::of(&bundle, &owner.manifest, &admins, owner.record.as_ref(), self.now).unwrap();
        assert!(review.obstacles.is_empty(), "{index}: {:?} {:#?}", review.obstacles, self.log);
        owner.record = Some(review.record.clone());
        owner.behind.clone_from(&review.behind);
        if !review.direct.is_empty() {
            let next = channel_config::apply(&bundle, &owner.manifest, &review.direct).unwrap();
            let update = update::compute(bundle.channel_id(), bundle.config(), &next).unwrap();
            let admins = admins.into_iter().filter(|admin| is_known(&bundle, admin)).collect();
            let verdict = Signatories { admins, now: self.now }.check(&bundle, &update).unwrap();
            let Verdict::Enough(envelope) = verdict else {
                panic!("{:?} waits for a vote", review.direct)
            };
            return self.submit(index, &envelope);
        }
        let is_listed = channel_config::consenters(&bundle).contains(owner.endpoint());
        let has_joined =
            !owner.has_ledger && !is_listed && owner.manifest.own_ordering(&bundle).is_some();
        owner.has_ledger |= has_joined;
        let serving = self.owners.iter().filter(|other| other.is_up && other.has_ledger);
        let orderers =
            owner.standings(&bundle, |at| serving.clone().any(|other| other.endpoint() == at));
        let turn = Turn {
            bundle: &bundle,
            genesis: GENESIS,
            desired: &owner.manifest,
            review: &review,
            admins: &admins,
            statements: &owner.board,
            orderers: &orderers,
            reaches: &|it| {
                let running = self.owners.iter().filter(|other| other.is_up);
                running
                    .flat_map(|other| &other.manifest.orderers)
                    .any(|at| at.endpoint == it.endpoint)
            },
            height: HEIGHT,
            now: self.now,
        };
        let decided = decide(&turn).unwrap();
        let has_said = !decided.statements.is_empty();
        for statement in decided.statements {
            self.judge(index, owner, &statement);
            self.archive.push(statement.clone());
            owner.board.insert(statement);
        }
        owner.open = decided.proposals;
        owner.refused = decided.refused.iter().map(|refused| refused.reason).collect();
        let has_sent = decided.complete.is_some_and(|(_, envelope)| self.submit(index, &envelope));
        has_joined || has_said || has_sent
    }

    /// Nothing is signed without consent.
    fn judge(&mut self, index: usize, owner: &Owner, statement: &Statement) {
        let signed = statement.body().votes.iter().filter(|vote| vote.stance() != Stance::Carry);
        for vote in signed.filter(|vote| !vote.signatures.is_empty()) {
            let effect = self.effect_of(&vote.update).expect("an owner signs only what fits");
            let own = owner.ordering.msp_id.as_str();
            let consents = owner.manifest.sharing.consents_to_consenters;
            assert!(
                self.permits[index].allow(&self.facts, &effect, own, consents),
                "{index} signs {effect:#?} as {:?} without consent: {:#?}",
                vote.stance(),
                self.log
            );
        }
    }

    fn effect_of(&mut self, update: &Bytes) -> Option<Facts> {
        if !self.effects.contains_key(update) {
            let preview = self.bundle.preview(&ConfigUpdate::decode(update.clone()).ok()?).ok()?;
            let after = Bundle::new(self.bundle.channel_id().clone(), preview.config).ok()?;
            self.effects.insert(update.clone(), facts::difference(&self.facts, &facts::of(&after)));
        }
        self.effects.get(update).cloned()
    }

    /// Orders an update if the orderers' rules accept it.
    pub fn submit(&mut self, index: usize, envelope: &Envelope) -> bool {
        let Ok(proposed) = self.bundle.propose(envelope, self.now) else { return false };
        if let Err(refusal) = transition::check_consensus(&self.bundle, &proposed.next, self.now) {
            self.log.push(format!("the orderers refuse an update of {index}: {refusal}"));
            return false;
        }
        let signatures = update::signed_data(&update::update_of(envelope).unwrap()).unwrap();
        let is_signed =
            |path: &str| self.bundle.policies().evaluate(path, &signatures, self.now).is_ok();
        if let Err(breach) = weft_config::company::check(&self.bundle, &proposed.next, is_signed) {
            self.log.push(format!("the orderers refuse an update of {index}: {breach}"));
            return false;
        }
        self.bundle = proposed.next;
        let before = std::mem::replace(&mut self.facts, facts::of(&self.bundle));
        let changed = facts::difference(&before, &self.facts);
        self.log.push(format!("{index} changes {:?}", changed.keys()));
        self.effects.clear();
        for permits in &mut self.permits {
            changed.keys().for_each(|name| permits.spend(name));
        }
        self.check_revocations();
        true
    }

    /// No revocation is undone.
    fn check_revocations(&mut self) {
        let mut present = BTreeSet::new();
        for found in self.bundle.application().unwrap().orgs.values() {
            for list in &found.org.msp.revocation_list {
                let list = Crl::from_pem(std::str::from_utf8(list).unwrap()).unwrap();
                present.extend(
                    list.entries().keys().map(|serial| (found.org.msp_id.clone(), serial.clone())),
                );
            }
        }
        let mut lost = self.revocations.difference(&present);
        let is_member = |msp_id: &MspId| self.bundle.msps().get(msp_id.as_str()).is_some();
        assert!(
            !lost.any(|(msp_id, _)| is_member(msp_id)),
            "a user is valid again: {:#?}",
            self.log
        );
        self.revocations = present;
    }

    /// The chaincode's turn, under Fabric's rule: one approval for each organization and sequence.
    fn define(&mut self, index: usize, owner: &mut Owner) -> bool {
        if !self.is_member(index) {
            return false;
        }
        let members = self.bundle.application().unwrap().orgs.len();
        let owners = (members > 1, owner.manifest.sharing.decisions.as_slice());
        let last = owner.chaincode_record.as_ref();
        let reviewed =
            definitions::review(&owner.chaincode, self.committed.as_ref(), last, owners, self.now)
                .unwrap();
        owner.chaincode_record = Some(reviewed.record);
        if reviewed.retracts {
            self.approvals.remove(owner.id());
        }
        let Course::Propose(definition) = reviewed.course else { return false };
        let version = &definition.version;
        assert!(
            self.permits[index].has(DEFINITION, version),
            "{index} approves {version}: {:#?}",
            self.log
        );
        let is_new = self.approvals.insert(owner.id().clone(), definition.clone())
            != Some(definition.clone());
        let approvals = self.approvals.values().filter(|approved| **approved == definition).count();
        if !self.is_lifecycle_open && approvals * 2 <= members {
            return is_new;
        }
        self.log.push(format!("{index} commits version {version}"));
        self.permits.iter_mut().for_each(|permits| permits.spend(DEFINITION));
        self.committed = Some(QueryChaincodeDefinitionResult {
            sequence: definition.sequence,
            version: definition.version,
            validation_parameter: definition.validation_parameter,
            init_required: definition.init_required,
            collections: definition.collections,
            ..QueryChaincodeDefinitionResult::default()
        });
        true
    }
}
