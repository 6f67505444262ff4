//! Refuses a config update that would take gigabytes or minutes to read. A company's bounds apply to a
//! config that has been read.

use prost::Message as _;
use weft_config::{Bundle, company, keys};
use weft_protos::common::{ConfigGroup, ConfigUpdate, ConfigUpdateEnvelope, Envelope};
use weft_protos::ext::{DecodeCause, DecodeError, decode_bounded};
use weft_protos::msp::{FabricMspConfig, MspConfig};
use weft_types::ParsedPayload;

/// Twice what the bounds allow in all lists together. A vote cannot raise it. Reading verifies up to a
/// hundred signatures for each certificate.
const MAX_MSP_ENTRIES: usize = 320;
/// The paths of all elements of a read set or write set. A thousand organizations need less than 1 MiB.
const MAX_PATH_BYTES: usize = 4 << 20;
/// The signatures of an update, beside two for each organization.
const SPARE_SIGNATURES: usize = 64;
/// Each signature covers a copy of the update.
const MAX_SIGNED_BYTES: usize = 128 << 20;

/// Why an update is not read.
#[derive(Debug, thiserror::Error)]
pub enum Oversized {
    /// An MSP of a consortium has so many entries.
    #[error("an MSP has {0} certificates, units and lists; the limit is {MAX_MSP_ENTRIES}")]
    Msp(usize),
    /// It has too many elements, or they are nested too deeply.
    #[error("the paths of the update's elements have more than {MAX_PATH_BYTES} bytes")]
    Paths,
    /// It has too many signatures.
    #[error(
        "the update has {found} signatures; the limit is {limit} for its size and this channel"
    )]
    Signatures {
        /// Their number.
        found: usize,
        /// The most that it may have.
        limit: usize,
    },
    /// Its lists would take too much memory.
    #[error(transparent)]
    Memory(DecodeError),
}

/// Checks the update in an envelope. One that cannot be read passes: its validation says why.
pub(crate) fn check_update(current: &Bundle, envelope: &Envelope) -> Result<(), Oversized> {
    let Ok(payload) = ParsedPayload::parse(envelope.payload.clone()) else { return Ok(()) };
    let signed: ConfigUpdateEnvelope = read("config update envelope", payload.data)?;
    let found = signed.signatures.len();
    let limit = (2 * current.organizations().len() + SPARE_SIGNATURES)
        .min(MAX_SIGNED_BYTES / signed.config_update.len().max(1));
    if found > limit {
        return Err(Oversized::Signatures { found, limit });
    }
    let update: ConfigUpdate = read("config update", signed.config_update)?;
    let mut sets = [&update.read_set, &update.write_set].into_iter().flatten();
    if sets.any(|root| path_bytes(root, 0) > MAX_PATH_BYTES) {
        return Err(Oversized::Paths);
    }
    check(current, update.write_set.as_ref())
}

fn read<M>(what: &'static str, bytes: bytes::Bytes) -> Result<M, Oversized>
where
    M: prost::Message + prost::Name + Default,
{
    match decode_bounded(what, bytes) {
        Err(error) if matches!(error.source, DecodeCause::TooLarge(_)) => {
            Err(Oversized::Memory(error))
        }
        decoded => Ok(decoded.unwrap_or_default()),
    }
}

/// The bytes of the paths in a group, whose own path has `own` bytes. The decoder bounds the depth.
fn path_bytes(group: &ConfigGroup, own: usize) -> usize {
    let below = |name: &String| own + 1 + name.len();
    let leaves = group.values.keys().chain(group.policies.keys()).map(below);
    let groups = group.groups.iter().map(|(name, child)| path_bytes(child, below(name)));
    own + leaves.chain(groups).sum::<usize>()
}

/// Checks the MSPs in the write set of a consortium's update.
fn check(current: &Bundle, next: Option<&ConfigGroup>) -> Result<(), Oversized> {
    let (Some(root), Some(next)) = (&current.config().channel_group, next) else { return Ok(()) };
    if !company::has_records(current) {
        return Ok(());
    }
    for (section, orgs) in &next.groups {
        for (name, org) in &orgs.groups {
            let found = entries(org).unwrap_or(0);
            let earlier = || root.groups.get(section)?.groups.get(name).and_then(entries);
            if found > MAX_MSP_ENTRIES && Some(found) > earlier() {
                return Err(Oversized::Msp(found));
            }
        }
    }
    Ok(())
}

fn entries(org: &ConfigGroup) -> Option<usize> {
    let value = MspConfig::decode(org.values.get(keys::MSP)?.value.clone()).ok()?;
    let msp = FabricMspConfig::decode(value.config).ok()?;
    let lists = [
        &msp.root_certs,
        &msp.intermediate_certs,
        &msp.tls_root_certs,
        &msp.tls_intermediate_certs,
        &msp.admins,
        &msp.revocation_list,
    ];
    Some(lists.map(Vec::len).iter().sum::<usize>() + msp.organizational_unit_identifiers.len())
}

#[cfg(test)]
mod tests {
    use weft_config::company::SEATS_PREFIX;
    use weft_config::edit;
    use weft_config::genesis::PolicyRule;
    use weft_testkit::clock::NOW;
    use weft_testkit::{Network, tx};
    use weft_types::{ParsedEnvelope, Signer};

    use super::*;
    use crate::msgprocessor::{Processor, Rejection};

    #[test]
    fn a_small_update_that_would_take_gigabytes_is_refused_unread() {
        use weft_protos::common::{ConfigSignature, ConfigValue, HeaderType};
        use weft_types::envelope::EnvelopeSpec;

        let network = Network::new(1, 1);
        let bundle = network.bundle("supply");
        let refusal = |write_set: ConfigGroup, signatures: usize| {
            let update = ConfigUpdate { write_set: Some(write_set), ..ConfigUpdate::default() };
            let config_update = update.encode_to_vec().into();
            let signatures = vec![ConfigSignature::default(); signatures];
            let spec = EnvelopeSpec {
                header_type: HeaderType::ConfigUpdate,
                channel_id: Some(bundle.channel_id().clone()),
                data: ConfigUpdateEnvelope { config_update, signatures }.encode_to_vec().into(),
                timestamp: NOW,
                nonce: tx::nonce(),
                tls_cert_hash: bytes::Bytes::new(),
            };
            let sent = ParsedEnvelope::from_envelope(spec.sign(&network.org(1).client).unwrap());
            match Processor::new(&bundle, NOW).screen_update(&sent.unwrap()) {
                Err(Rejection::Oversized(oversized)) => Some(oversized),
                _ => None,
            }
        };
        let leaves = |count: usize| {
            let values = (0..count).map(|name| (name.to_string(), ConfigValue::default()));
            ConfigGroup { values: values.collect(), ..ConfigGroup::default() }
        };
        let nest =
            |child, _| ConfigGroup { groups: [("a".repeat(249), child)].into(), ..leaves(0) };
        assert!(matches!(refusal((0..40).fold(leaves(500), nest), 1), Some(Oversized::Paths)));
        assert!(matches!(refusal(leaves(100_000), 1), Some(Oversized::Memory(_))));
        assert!(matches!(refusal(leaves(1), 69), Some(Oversized::Signatures { limit: 68, .. })));
        assert!(refusal(leaves(500), 68).is_none());
    }

    #[test]
    fn a_consortium_refuses_a_huge_msp_before_it_reads_a_certificate() {
        let network = Network::new(1, 1);
        let plain = network.bundle("supply");
        let mut config = plain.config().clone();
        let seats = PolicyRule::parse("OR('OrdererMSP.member')").unwrap();
        let name = format!("{SEATS_PREFIX}OrdererMSP");
        edit::set_policy(&mut config, "/Channel/Orderer", &name, &seats).unwrap();
        let shared = Bundle::new(plain.channel_id().clone(), config).unwrap();

        let org = network.org(1);
        let refusal = |bundle: &Bundle, count: usize| {
            let mut msp = org.msp_config();
            msp.intermediate_certs = vec!["unreadable".into(); count];
            let mut config = bundle.config().clone();
            edit::set_msp(&mut config, &org.msp_id, &msp).unwrap();
            let update = tx::config_update(bundle, &config, &[&org.admin as &dyn Signer]);
            let update = ParsedEnvelope::from_envelope(update).unwrap();
            let signer = &network.orderers[0].identity;
            Processor::new(bundle, NOW).config_update(&update, signer, tx::nonce()).unwrap_err()
        };
        assert!(matches!(
            refusal(&shared, MAX_MSP_ENTRIES),
            Rejection::Oversized(Oversized::Msp(_))
        ));
        assert!(matches!(refusal(&shared, 1), Rejection::Update(_)));
        assert!(matches!(refusal(&plain, MAX_MSP_ENTRIES), Rejection::Update(_)));
    }
}
