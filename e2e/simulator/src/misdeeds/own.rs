//! Every field of a config that one company can write alone, at its bound and beyond. The test on real
//! nodes includes this file too, so it uses nothing of the simulator.

use bytes::Bytes;
use prost::Message as _;
use weft_config::company::{OWNER_POLICY, bounds};
use weft_config::genesis::PolicyRule;
use weft_config::{AnchorPeer, Bundle, Endpoint, edit, keys};
use weft_crypto::{CaProfile, Certificate, CertificateAuthority, Name};
use weft_protos::common::{Config, ConfigGroup, ConfigValue};
use weft_protos::msp::{
    FabricCryptoConfig, FabricMspConfig, FabricOuIdentifier, MspConfig, SigningIdentityInfo,
};
use weft_testkit::Org;
use weft_testkit::clock::ALWAYS;
use weft_testkit::org::{authority, key};

/// The most addresses that a change lists.
pub(crate) const MAX_ADDRESSES: usize = FAR * bounds::MAX_ENTRIES;
/// How many times its bound the longest list has.
const FAR: usize = 7;
/// The step from a bound in bytes. An update adds versions, and lengths have more digits.
const BYTES_STEP: usize = 32;

/// What a change writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    RootCas,
    IntermediateCas,
    TlsRootCas,
    TlsIntermediateCas,
    Admins,
    Units,
    RevocationLists,
    DefinitionBytes,
    RevocationBytes,
    AnchorPeers,
    Endpoints,
    MspName,
    MspKind,
    SigningIdentity,
    CryptoConfig,
    Roles,
    VictimsCas,
    OtherCas,
    Policy,
    NoPolicy,
    ModPolicy,
    UnknownElement,
}

impl Field {
    /// The fields that grow up to a bound.
    pub(crate) const BOUNDED: [Self; 11] = [
        Self::RootCas,
        Self::IntermediateCas,
        Self::TlsRootCas,
        Self::TlsIntermediateCas,
        Self::Admins,
        Self::Units,
        Self::RevocationLists,
        Self::DefinitionBytes,
        Self::RevocationBytes,
        Self::AnchorPeers,
        Self::Endpoints,
    ];
    /// The others. For most of them the size only chooses a variant.
    pub(crate) const OTHERS: [Self; 11] = [
        Self::MspName,
        Self::MspKind,
        Self::SigningIdentity,
        Self::CryptoConfig,
        Self::Roles,
        Self::VictimsCas,
        Self::OtherCas,
        Self::Policy,
        Self::NoPolicy,
        Self::ModPolicy,
        Self::UnknownElement,
    ];
}

/// How much a change writes, by the field's bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Size {
    Nothing,
    One,
    Below,
    AtBound,
    Beyond,
    FarBeyond,
}

impl Size {
    pub(crate) const ALL: [Self; 6] =
        [Self::Nothing, Self::One, Self::Below, Self::AtBound, Self::Beyond, Self::FarBeyond];

    fn count(self, bound: usize) -> usize {
        self.choose([0, 1, bound - 1, bound, bound + 1, FAR * bound])
    }

    fn bytes(self, bound: usize) -> usize {
        self.choose([0, 1, bound / 2, bound - BYTES_STEP, bound + BYTES_STEP, 2 * bound])
    }

    fn choose<T: Copy>(self, variants: [T; 6]) -> T {
        variants[self as usize]
    }
}

/// One change by the hostile company.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OwnChange {
    pub(crate) field: Field,
    pub(crate) size: Size,
    /// Whether it concerns the organization of its orderers, or that of its peers.
    pub(crate) is_ordering: bool,
}

/// The hostile company, and what it knows of its victim.
pub(crate) struct Parties<'a> {
    /// Its organizations: that of its peers, and that of its orderers.
    pub(crate) own: [&'a Org; 2],
    /// The same of the victim.
    pub(crate) victim: [&'a Org; 2],
    /// The victim's orderer, and then addresses at which nobody answers: [`MAX_ADDRESSES`] in all.
    pub(crate) addresses: &'a [Endpoint],
}

impl OwnChange {
    /// The config after the change; `None` if it changes nothing.
    pub(crate) fn apply(self, bundle: &Bundle, parties: &Parties<'_>) -> Option<Config> {
        let Self { field, size, is_ordering } = self;
        let [own, victim] =
            [parties.own, parties.victim].map(|orgs| orgs[usize::from(is_ordering)]);
        let section = if is_ordering { keys::ORDERER } else { keys::APPLICATION };
        let path = format!("/{}/{section}/{}", keys::CHANNEL, own.msp_id);
        let policy = size.choose([
            "Readers",
            "Writers",
            "Admins",
            "Endorsement",
            OWNER_POLICY,
            "BlockValidation",
        ]);
        let addresses = &parties.addresses[..size.count(bounds::MAX_ENTRIES)];
        let mut config = bundle.config().clone();
        match field {
            Field::AnchorPeers => {
                let anchor =
                    |at: &Endpoint| AnchorPeer { host: at.host.clone(), port: at.port.into() };
                let peers = Vec::from_iter(addresses.iter().map(anchor));
                edit::set_anchor_peers(&mut config, parties.own[0].msp_id.as_str(), &peers).ok()?;
            }
            Field::Endpoints => {
                edit::set_endpoints(&mut config, parties.own[1].msp_id.as_str(), addresses).ok()?;
            }
            Field::Policy => {
                let rule = PolicyRule::parse(&format!("OR('{}.admin')", parties.victim[0].msp_id));
                edit::set_policy(&mut config, &path, policy, &rule.ok()?).ok()?;
            }
            Field::NoPolicy => edit::remove_policy(&mut config, &path, policy).ok()?,
            Field::ModPolicy | Field::UnknownElement | Field::MspKind => {
                self.edit_group(group_of(&mut config, section, own)?)?;
            }
            _ => {
                let mut msp = self.msp(own, victim);
                edit::set_msp(&mut config, &own.msp_id, &msp).ok()?;
                let group_bytes = group_of(&mut config, section, own)?.encoded_len();
                self.pad(&mut msp, group_bytes, bounds::share(bundle));
                edit::set_msp(&mut config, &own.msp_id, &msp).ok()?;
            }
        }
        (config != *bundle.config()).then_some(config)
    }

    fn edit_group(self, group: &mut ConfigGroup) -> Option<()> {
        let mod_policy = keys::ADMINS.to_owned();
        let weaker = "Readers".to_owned();
        match (self.field, self.size as usize % 3) {
            (Field::ModPolicy, 0) => group.mod_policy = weaker,
            (Field::ModPolicy, 1) => group.values.get_mut(keys::MSP)?.mod_policy = weaker,
            (Field::ModPolicy, _) => group.policies.get_mut(keys::ADMINS)?.mod_policy = weaker,
            (Field::MspKind, variant) => {
                let value = group.values.get_mut(keys::MSP)?;
                let msp = MspConfig::decode(value.value.clone()).ok()?;
                value.value =
                    MspConfig { r#type: [1, 2, -1][variant], ..msp }.encode_to_vec().into();
            }
            (_, 0) => {
                let below = ConfigGroup { mod_policy, ..ConfigGroup::default() };
                group.groups.insert("Other".to_owned(), below);
            }
            _ => {
                let value = ConfigValue { mod_policy, ..ConfigValue::default() };
                group.values.insert("Other".to_owned(), value);
            }
        }
        Some(())
    }

    /// The organization's first MSP, with this change alone.
    fn msp(self, own: &Org, victim: &Org) -> FabricMspConfig {
        let mut msp = own.msp_config();
        let count = self.size.count(bounds::MAX_CERTIFICATES);
        let [ca, tls_ca] = [victim.ca.certificate(), victim.tls_ca.certificate()];
        let admins = vec![Bytes::from(own.admin.certificate().pem()); count];
        match self.field {
            Field::RootCas => fill(&mut msp.root_certs, count, ca),
            Field::TlsRootCas => fill(&mut msp.tls_root_certs, count, tls_ca),
            Field::IntermediateCas => {
                msp.intermediate_certs = below(&mut msp.root_certs, count, ca)
            }
            Field::TlsIntermediateCas => {
                msp.tls_intermediate_certs = below(&mut msp.tls_root_certs, count, tls_ca);
            }
            Field::Admins => msp.admins = admins,
            Field::Units => {
                let roles = ["admin", "orderer", "peer", "client"].map(str::to_owned);
                let names =
                    roles.into_iter().chain((0..count).map(|number| format!("unit{number}")));
                let unit = |name| FabricOuIdentifier {
                    certificate: own.ca.certificate().pem().into(),
                    organizational_unit_identifier: name,
                };
                msp.organizational_unit_identifiers = names.take(count).map(unit).collect();
            }
            Field::RevocationLists => {
                let list = revocation(own, own.client.certificate());
                msp.revocation_list = vec![list; self.size.count(bounds::MAX_ENTRIES)];
            }
            Field::RevocationBytes => {
                msp.revocation_list = vec![revocation(own, own.orderer.certificate())];
            }
            Field::MspName => msp.name = victim.msp_id.to_string(),
            Field::SigningIdentity => {
                let public_signer =
                    vec![b'x'; self.size.bytes(bounds::MAX_DEFINITION_BYTES)].into();
                msp.signing_identity =
                    Some(SigningIdentityInfo { public_signer, private_signer: None });
            }
            Field::CryptoConfig => {
                let family = self.size.choose(["", "SHA2", "SHA3", "SHA2", "SM3", "?"]);
                let hash = self.size.choose(["", "SHA256", "SHA3_256", "SHA384", "SM3", "?"]);
                msp.crypto_config = Some(FabricCryptoConfig {
                    signature_hash_family: family.to_owned(),
                    identity_identifier_hash_function: hash.to_owned(),
                });
            }
            Field::Roles => {
                msp.fabric_node_ous = None;
                msp.admins = admins;
            }
            Field::VictimsCas => {
                msp.root_certs.push(ca.pem().into());
                msp.tls_root_certs.push(tls_ca.pem().into());
            }
            Field::OtherCas => {
                let other = Org::new(own.msp_id.as_str()).msp_config();
                msp.tls_root_certs = other.tls_root_certs;
                if self.size > Size::AtBound {
                    msp.root_certs = other.root_certs;
                }
            }
            _ => {}
        }
        msp
    }

    /// Brings the organization's group to its size by empty lines, which PEM allows.
    fn pad(self, msp: &mut FabricMspConfig, group_bytes: usize, share: usize) {
        let (pem, bound) = match self.field {
            Field::DefinitionBytes => (&mut msp.root_certs[0], bounds::MAX_DEFINITION_BYTES),
            Field::RevocationBytes => (&mut msp.revocation_list[0], share),
            _ => return,
        };
        let mut padded = pem.to_vec();
        padded.resize(pem.len() + self.size.bytes(bound).saturating_sub(group_bytes), b'\n');
        *pem = padded.into();
    }
}

fn group_of<'a>(config: &'a mut Config, section: &str, org: &Org) -> Option<&'a mut ConfigGroup> {
    config.channel_group.as_mut()?.groups.get_mut(section)?.groups.get_mut(org.msp_id.as_str())
}

fn profile() -> CaProfile {
    CaProfile { name: Name::common("replaced"), validity: ALWAYS, max_path_len: None }
}

/// Brings a list of roots to this length, with namesakes of the victim's CA.
fn fill(roots: &mut Vec<Bytes>, count: usize, victim: &Certificate) {
    roots.resize_with(count, || {
        let namesake = CertificateAuthority::new_root_as(victim.subject(), key(), &profile());
        namesake.expect("a root").certificate().pem().into()
    });
}

/// Namesakes of the victim's CA below a further root. A root with CAs below it has no users.
fn below(roots: &mut Vec<Bytes>, count: usize, victim: &Certificate) -> Vec<Bytes> {
    let root = authority("further");
    roots.push(root.certificate().pem().into());
    let issue = |_| root.issue_ca_as(victim.subject(), key().public_key(), &profile());
    (0..count).map(issue).map(|namesake| namesake.expect("a CA").pem().into()).collect()
}

fn revocation(org: &Org, certificate: &Certificate) -> Bytes {
    let mut org = org.clone();
    org.revoke(std::slice::from_ref(certificate));
    org.revocation_lists[0].pem().into()
}
