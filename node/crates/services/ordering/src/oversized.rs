//! Refuses an MSP that would take minutes to read. A company's bounds apply to a config that has been
//! read, and reading verifies up to a hundred signatures for each certificate.

use prost::Message as _;
use weft_config::{Bundle, company, keys};
use weft_protos::common::ConfigGroup;
use weft_protos::msp::{FabricMspConfig, MspConfig};

/// Twice what the bounds allow in all lists together. A vote cannot raise it.
const MAX_MSP_ENTRIES: usize = 320;

/// An MSP of a consortium with so many entries is too long to be read.
#[derive(Debug, thiserror::Error)]
#[error("an MSP has {0} certificates, units and lists; the limit is {MAX_MSP_ENTRIES}")]
pub struct Oversized(usize);

/// Checks the MSPs in the root group of a consortium's next config, or of an update's write set.
pub(crate) fn check(current: &Bundle, next: Option<&ConfigGroup>) -> Result<(), Oversized> {
    let (Some(root), Some(next)) = (&current.config().channel_group, next) else { return Ok(()) };
    if !company::has_records(current) {
        return Ok(());
    }
    for (section, orgs) in &next.groups {
        for (name, org) in &orgs.groups {
            let found = entries(org).unwrap_or(0);
            let earlier = || root.groups.get(section)?.groups.get(name).and_then(entries);
            if found > MAX_MSP_ENTRIES && Some(found) > earlier() {
                return Err(Oversized(found));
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
        assert!(matches!(refusal(&shared, MAX_MSP_ENTRIES), Rejection::Oversized(Oversized(_))));
        assert!(matches!(refusal(&shared, 1), Rejection::Update(_)));
        assert!(matches!(refusal(&plain, MAX_MSP_ENTRIES), Rejection::Update(_)));
    }
}
