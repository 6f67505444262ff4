//! The settings that the owners of a channel share, as a manifest and the ledger have them.

use std::collections::BTreeSet;

use prost::Message as _;
use weft_config::{AnchorPeer, Bundle, Consensus, Endpoint, keys};
use weft_model::Batch;
use weft_model::channel_config::{ChannelConfigError, DesiredChannel, Edit, seats, shared};
use weft_model::sharing::Decision;
use weft_protos::common::ConfigGroup;
use weft_types::MspId;

use super::ledger_spec::is_writable_acl;
use super::record::{Values, digest};

/// Something that the owners of a channel share.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Setting {
    /// Whether an organization is a member.
    Member(MspId),
    /// The MSP of a partner, as its bundle has it.
    PartnerMsp(MspId),
    /// The anchor peers of a partner with a bundle.
    PartnerAnchors(MspId),
    /// A policy of the application.
    Policy(&'static str),
    /// The policy of a resource.
    Acl(String),
    /// When blocks are cut.
    Batch,
    /// The consensus type and its options.
    Consensus,
    /// How many consenters this owner has.
    Seats,
    /// The stake of one of them.
    Stake(Endpoint),
    /// A decision to admit or remove a member.
    Decision {
        /// Its position among the manifest's decisions.
        index: usize,
        /// The key that distinguishes it from the others, wherever it stands.
        name: String,
    },
}

impl Setting {
    /// Its name in a record.
    pub fn name(&self) -> String {
        match self {
            Setting::Member(msp_id) => format!("member/{msp_id}"),
            Setting::PartnerMsp(msp_id) => format!("msp/{msp_id}"),
            Setting::PartnerAnchors(msp_id) => format!("anchorPeers/{msp_id}"),
            Setting::Policy(name) => format!("policy/{name}"),
            Setting::Acl(resource) => format!("acl/{resource}"),
            Setting::Batch => "batch".to_owned(),
            Setting::Consensus => "consensus".to_owned(),
            Setting::Seats => "seats".to_owned(),
            Setting::Stake(endpoint) => format!("stake/{endpoint}"),
            Setting::Decision { name, .. } => format!("decision/{name}"),
        }
    }

    /// Whether the manifest's value may be a default. That is unknown of the single options of a batch
    /// and of consensus.
    pub(super) fn may_be_omitted(&self, desired: &DesiredChannel) -> bool {
        let policies = &desired.policies;
        match self {
            Setting::Member(msp_id) => {
                !desired.members.contains_key(msp_id) && !desired.sharing.partners.contains(msp_id)
            }
            Setting::Policy(keys::ENDORSEMENT) => policies.endorsement.is_none(),
            Setting::Policy(keys::LIFECYCLE_ENDORSEMENT) => {
                policies.lifecycle_endorsement.is_none()
            }
            Setting::Policy(keys::ADMINS) => policies.admins.is_none(),
            Setting::Acl(resource) => !desired.acls.contains_key(resource),
            Setting::Batch => true,
            // Its edit also sets the stakes.
            Setting::Consensus => shared::wanted_options(desired).stake().is_none(),
            _ => false,
        }
    }

    /// Whether an edit resets a setting that [may be omitted](Self::may_be_omitted).
    pub(super) fn is_changed_by(&self, edit: &Edit) -> bool {
        match (self, edit) {
            (Setting::Member(own), Edit::RemoveMember(other)) => own == other,
            (Setting::Policy(own), Edit::Policy(other)) => own == other,
            (Setting::Acl(own), Edit::Acl(other)) => own == other,
            (Setting::Batch, Edit::BatchSize | Edit::BatchTimeout)
            | (Setting::Consensus, Edit::Timing) => true,
            _ => false,
        }
    }

    /// Whether a manifest should follow the ledger in this. Partners keep their own parts current.
    pub(super) fn can_lag(&self) -> bool {
        !matches!(
            self,
            Setting::PartnerMsp(_) | Setting::PartnerAnchors(_) | Setting::Decision { .. }
        )
    }
}

type Settings = Vec<(Setting, Values)>;

/// Every setting on which this manifest has a say.
pub(super) fn settings(
    bundle: &Bundle,
    desired: &DesiredChannel,
) -> Result<Settings, ChannelConfigError> {
    let mut all = members(bundle, desired);
    all.extend(decisions(bundle, desired));
    all.extend(access(bundle, desired)?);
    if !desired.sharing.ordering_elsewhere {
        all.extend(ordering(bundle, desired));
    }
    Ok(all)
}

/// The version of the channel's list of members, which a decision names.
pub fn members_version(bundle: &Bundle) -> u64 {
    group(bundle, keys::APPLICATION).map_or(0, |group| group.version)
}

pub(super) fn is_member(bundle: &Bundle, msp_id: &MspId) -> bool {
    bundle.application().is_some_and(|group| group.org_of(msp_id).is_some())
}

fn members(bundle: &Bundle, desired: &DesiredChannel) -> Settings {
    let wanted: BTreeSet<&MspId> =
        desired.members.keys().chain(&desired.sharing.partners).collect();
    let on_ledger = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    // A manifest cannot name an Idemix MSP.
    let on_ledger = on_ledger.filter(|found| !found.org.is_idemix).map(|found| &found.org.msp_id);
    let mut all = Settings::new();
    for msp_id in on_ledger.chain(wanted.iter().copied()).collect::<BTreeSet<_>>() {
        let named = flag(wanted.contains(msp_id));
        let member = values(named, flag(is_member(bundle, msp_id)), members_version(bundle));
        all.push((Setting::Member(msp_id.clone()), member));
    }
    for msp_id in &desired.sharing.partners {
        let found = bundle.application().and_then(|group| group.org_of(msp_id));
        let Some((given, found)) = desired.members.get(msp_id).zip(found) else { continue };
        let own =
            group(bundle, keys::APPLICATION).and_then(|group| group.groups.get(&found.org.name));
        let [wanted, ledger] = [&given.msp, &found.org.msp].map(|msp| digest(&msp.encode_to_vec()));
        let msp = values(wanted, ledger, value_version(own, keys::MSP));
        all.push((Setting::PartnerMsp(msp_id.clone()), msp));
        let [wanted, ledger] =
            [&given.anchor_peers, &found.anchor_peers].map(|peers| anchors(peers));
        let anchors = values(wanted, ledger, value_version(own, keys::ANCHOR_PEERS));
        all.push((Setting::PartnerAnchors(msp_id.clone()), anchors));
    }
    all
}

fn decisions(bundle: &Bundle, desired: &DesiredChannel) -> Settings {
    let decisions = &desired.sharing.decisions;
    let mut all = Settings::new();
    for (index, decision) in decisions.iter().enumerate() {
        let (subject, is_done) = match decision {
            Decision::Admit { newcomer, at } => {
                let msp = digest(&newcomer.member.msp.encode_to_vec());
                (format!("admit/{msp}/{at}"), is_member(bundle, &newcomer.msp_id))
            }
            Decision::Remove { member, at } => {
                let is_seated =
                    bundle.orderer().is_some_and(|group| group.org_of(member).is_some())
                        && seats::granted(bundle, member) != Some(0);
                (format!("remove/{member}/{at}"), !is_member(bundle, member) && !is_seated)
            }
            _ => continue,
        };
        // The same decision can be made again after it was withdrawn.
        let repeats = decisions.iter().take(index).filter(|earlier| *earlier == decision).count();
        let setting = Setting::Decision { index, name: format!("{subject}/{repeats}") };
        all.push((setting, values(flag(true), flag(is_done), members_version(bundle))));
    }
    all
}

fn access(bundle: &Bundle, desired: &DesiredChannel) -> Result<Settings, ChannelConfigError> {
    let Some(application) = bundle.application() else { return Ok(Settings::new()) };
    let elements = group(bundle, keys::APPLICATION);
    let mut all = Settings::new();
    for (name, rule) in desired.policy_rules()? {
        let found = elements.and_then(|group| group.policies.get(name));
        let policy = found.and_then(|found| found.policy.as_ref());
        let ledger = policy.map(|policy| digest(&policy.encode_to_vec())).unwrap_or_default();
        let wanted = digest(&rule.to_policy().encode_to_vec());
        all.push((
            Setting::Policy(name),
            values(wanted, ledger, found.map_or(0, |found| found.version)),
        ));
    }
    let resources: BTreeSet<&String> = desired.acls.keys().chain(application.acls.keys()).collect();
    for resource in resources {
        let written = desired.acls.get(resource);
        // A manifest cannot follow an ACL that it cannot write, so that one counts as absent.
        let present = application.acls.get(resource);
        let present =
            present.filter(|path| Some(*path) == written || is_writable_acl(resource, path));
        let [wanted, ledger] = [written, present]
            .map(|path| path.map(|path| digest(path.as_bytes())).unwrap_or_default());
        // The value goes with its last entry, and returns with version 0.
        let version = (members_version(bundle) << 32) + value_version(elements, keys::ACLS);
        let acl = values(wanted, ledger, version);
        all.push((Setting::Acl(resource.clone()), acl));
    }
    Ok(all)
}

fn ordering(bundle: &Bundle, desired: &DesiredChannel) -> Settings {
    let Some(orderer) = bundle.orderer() else { return Settings::new() };
    let elements = group(bundle, keys::ORDERER);
    let listed = seats::consenters(bundle);
    let own = desired.own_ordering(bundle);
    let granted = own.map_or(0, |found| seats::seats(bundle, &listed, &found.org.msp_id));
    let [wanted, ledger] = [desired.orderers.len(), granted].map(|count| number(count as u64));
    let vote = own.zip(elements).and_then(|(own, group)| {
        Some(group.policies.get(&seats::seats_policy(&own.org.name))?.version)
    });
    // Its first policy adds one to the group's version, and each later change to its own.
    let version = elements.map_or(0, |group| group.version) + vote.unwrap_or(0);
    let mut all = vec![(Setting::Seats, values(wanted, ledger, version))];
    let batch_version =
        [keys::BATCH_SIZE, keys::BATCH_TIMEOUT].map(|key| value_version(elements, key));
    let [wanted, ledger] = [desired.batch, shared::batch_of(orderer)].map(batch);
    all.push((Setting::Batch, values(wanted, ledger, batch_version.iter().sum())));
    let version = value_version(elements, keys::CONSENSUS_TYPE);
    let options = [shared::wanted_options(desired), shared::writable_options(&orderer.consensus)];
    let [wanted, ledger] = options.map(|options| consensus(&options));
    all.push((Setting::Consensus, values(wanted, ledger, version)));
    for own in desired.orderers.iter().filter(|_| orderer.consensus.stake().is_some()) {
        let present = listed.iter().find(|consenter| consenter.endpoint == own.endpoint);
        let stake = values(
            number(own.stake),
            number(present.map_or(0, |consenter| consenter.weight)),
            version,
        );
        all.push((Setting::Stake(own.endpoint.clone()), Values { is_stepwise: true, ..stake }));
    }
    all
}

fn values(wanted: String, ledger: String, version: u64) -> Values {
    Values { wanted, ledger, version, is_stepwise: false }
}

fn flag(is_set: bool) -> String {
    if is_set { "yes".to_owned() } else { String::new() }
}

fn number(value: u64) -> String {
    if value == 0 { String::new() } else { value.to_string() }
}

fn anchors(peers: &[AnchorPeer]) -> String {
    digest(peers.iter().map(AnchorPeer::address).collect::<Vec<_>>().join(",").as_bytes())
}

fn batch(batch: Batch) -> String {
    let Batch { timeout, max_message_count, absolute_max_bytes, preferred_max_bytes } = batch;
    let nanos = timeout.as_nanos();
    digest(
        format!("{nanos} {max_message_count} {absolute_max_bytes} {preferred_max_bytes}")
            .as_bytes(),
    )
}

fn consensus(options: &Consensus) -> String {
    digest(&[options.name().as_bytes(), &options.metadata()].concat())
}

fn group<'a>(bundle: &'a Bundle, name: &str) -> Option<&'a ConfigGroup> {
    bundle.config().channel_group.as_ref()?.groups.get(name)
}

fn value_version(group: Option<&ConfigGroup>, name: &str) -> u64 {
    group.and_then(|group| group.values.get(name)).map_or(0, |value| value.version)
}
