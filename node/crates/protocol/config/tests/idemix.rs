//! Channels with an Idemix MSP.

use std::time::Duration;

use bytes::Bytes;
use weft_base::report;
use weft_config::capabilities::Scope;
use weft_config::{Bundle, ConfigError, edit, inspect};
use weft_protos::common::Config;
use weft_protos::msp::IdemixMspConfig;
use weft_testkit::clock::NOW;
use weft_testkit::{Network, idemix, tx};
use weft_types::Signer;

/// The config after an update, as the orderer and then every other node computes it.
fn updated(
    bundle: &Bundle,
    signers: &[&dyn Signer],
    change: impl FnOnce(&mut Config),
) -> Result<Bundle, String> {
    let mut config = bundle.config().clone();
    change(&mut config);
    let proposed = bundle.propose(&tx::config_update(bundle, &config, signers), NOW);
    let proposed = proposed.map_err(|error| report(&error))?;
    Ok(bundle.validate_next(&proposed.envelope, NOW).unwrap())
}

#[test]
fn updates_add_keep_and_remove_an_idemix_msp() {
    let network = Network::new(2, 1);
    let admins: Vec<&dyn Signer> =
        network.admins().into_iter().map(|admin| admin as &dyn Signer).collect();
    let before = network.bundle("supply");
    before.check_peer_support().unwrap();
    let added = updated(&before, &admins, |config| idemix::add(config, &idemix::definition()));
    let added = added.unwrap();
    assert_eq!(added.check_peer_support().unwrap_err().msp_id.as_str(), idemix::MSP_ID);
    let shown = inspect::view(added.channel_id(), added.config()).to_json().unwrap();
    assert!(shown.contains("\"idemix\""), "{shown}");

    let kept = updated(&added, &admins, |config| {
        edit::set_batch_timeout(config, Duration::from_secs(3)).unwrap();
        let org = network.org(1);
        assert_eq!(edit::set_msp(config, &org.msp_id, &org.msp_config()).unwrap(), 1);
    });
    let kept = kept.unwrap();

    // The Idemix organization counts among the three whose majority must sign, but cannot sign.
    let remove = |config: &mut Config| {
        edit::remove_application_org(config, idemix::MSP_ID).unwrap();
    };
    let refusal = updated(&kept, &[&network.org(1).admin, &idemix::Member], remove).unwrap_err();
    assert!(refusal.contains("IdemixMSP is an Idemix MSP"), "{refusal}");
    updated(&kept, &admins, remove).unwrap().check_peer_support().unwrap();
}

#[test]
fn what_fabric_refuses_is_refused() {
    let bundle = Network::new(1, 1).bundle("supply");
    let refusal = |definition: IdemixMspConfig, capability: &str| {
        let mut config = bundle.config().clone();
        idemix::add(&mut config, &definition);
        let capabilities = [capability.to_owned()].into();
        edit::set_capabilities(&mut config, Scope::Channel, &capabilities).unwrap();
        Bundle::new(bundle.channel_id().clone(), config).unwrap_err()
    };
    let good = idemix::definition();
    assert!(matches!(refusal(good.clone(), "V3_0"), ConfigError::IdemixCapability { .. }));
    for bad in [
        IdemixMspConfig { ipk: Bytes::new(), ..good.clone() },
        IdemixMspConfig { ipk: idemix::issuer_key(&["OU", "Role"]), ..good.clone() },
        IdemixMspConfig { revocation_pk: Bytes::new(), ..good.clone() },
    ] {
        assert!(matches!(refusal(bad, "V2_0"), ConfigError::Idemix { .. }));
    }
    let namesake = IdemixMspConfig { name: "Org1MSP".to_owned(), ..good };
    assert!(matches!(refusal(namesake, "V2_0"), ConfigError::MspConflict { .. }));
}
