use weft_config::edit;
use weft_config::genesis::PolicyRule;
use weft_model::bundle;
use weft_model::channel_config::{self, DesiredChannel, DesiredMember, Edit};
use weft_model::pki::external::ExternalMsp;
use weft_plan::consortium::Review;
use weft_testkit::{Network, clock};

use super::*;

/// A channel with settings of its own, and an MSP that no manifest would make.
fn channel(network: &Network, name: &str, msp: &FabricMspConfig) -> Channel {
    let first = network.bundle(name);
    let mut config = first.config().clone();
    edit::set_msp(&mut config, &network.org(1).msp_id, msp).unwrap();
    edit::set_acl(&mut config, "peer/Propose", Some("Admins")).unwrap();
    let anchor = weft_config::AnchorPeer { host: format!("old-{name}.example.com"), port: 7051 };
    edit::set_anchor_peers(&mut config, "Org1MSP", &[anchor]).unwrap();
    let rule = PolicyRule::parse("ANY Admins").unwrap();
    edit::set_policy(&mut config, "/Channel/Application", "Admins", &rule).unwrap();
    let newest = Bundle::new(first.channel_id().clone(), config).unwrap();
    Channel { first, genesis_hash: "ab".repeat(32), newest }
}

#[test]
fn the_manifest_of_a_member_changes_only_its_anchor_peers() {
    let network = Network::new(3, 3);
    let mut own = network.org(1).clone();
    let listed = |org: &weft_testkit::Org| FabricMspConfig {
        admins: vec![org.admin.certificate().pem().into()],
        fabric_node_ous: None,
        ..org.msp_config()
    };
    let unrevoked = listed(&own);
    own.revoke(&[own.client.certificate().clone()]);
    let channels = [("audit", &unrevoked), ("supply", &listed(&own))];
    let channels = channels.map(|(name, msp)| channel(&network, name, msp));
    let part = Part::new(own.msp_id.clone(), channels.into()).unwrap();
    assert!(part.notes().concat().contains("channel supply has revocations"), "{:?}", part.notes());

    let ca = json!({"external": {"bundleRef": {"name": "org1-bundle"}}});
    let text = part
        .manifest(&Peers {
            name: "org1",
            replicas: 1,
            address: None,
            service: None,
            has_couchdb: true,
            ca,
        })
        .unwrap();
    let manifest = weft_model::manifest::Manifest::parse(&text).unwrap();
    assert_eq!(
        manifest.organizations[0].spec.peers.node.config["ledger.couchdbCompatibility"],
        "true"
    );
    let described = weft_model::validate(&manifest).unwrap().remove(0);
    let msp = ExternalMsp::new(&part.msp()).unwrap();
    let (_, msp) = bundle::parse(&bundle::of_parts(msp.id(), msp.parts())).unwrap();
    assert_eq!(msp.admins, unrevoked.admins);
    assert_eq!(described.channels.len(), 2);
    for ((found, _), described_channel) in part.channels.iter().zip(&described.channels) {
        let member =
            DesiredMember::new(msp.clone(), ["new.example.com:443".parse().unwrap()], None);
        let members = [(own.msp_id.clone(), member)].into();
        let ordering = FabricMspConfig::default();
        let desired = DesiredChannel::new(
            &described.ordering,
            described_channel,
            ordering,
            Vec::new(),
            members,
        );
        let review = Review::of(&found.newest, &desired, &[&own.admin], None, clock::NOW).unwrap();
        assert_eq!(review.direct, [Edit::AnchorPeers(own.msp_id.clone())]);
        assert!(review.wishes.is_empty() && review.behind.is_empty(), "{review:?}");
        let after = channel_config::apply(&found.newest, &desired, &review.direct).unwrap();
        let after = Bundle::new(desired.id.clone(), after).unwrap();
        let anchors = &after.application().unwrap().org_of(&own.msp_id).unwrap().anchor_peers;
        let anchors: Vec<String> = anchors.iter().map(|peer| peer.address()).collect();
        assert_eq!(
            anchors,
            [format!("old-{}.example.com:7051", desired.id), "new.example.com:443".into()]
        );
    }
}

#[test]
fn a_channel_without_the_member_is_refused() {
    let network = Network::new(1, 1);
    let channels = vec![channel(&network, "supply", &network.org(1).msp_config())];
    let error = Part::new(MspId::new("Org9MSP").unwrap(), channels).err().unwrap();
    assert!(error.to_string().contains("no member of channel supply"), "{error}");
}
