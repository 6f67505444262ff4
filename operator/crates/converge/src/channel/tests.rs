use weft_model::channel_config::{DesiredOrderer, Edit};
use weft_model::manifest::Manifest;
use weft_testkit::Network;

use super::retained::with_orderers;
use super::*;

/// Two of three consenters are surplus, and the third has a new certificate.
#[test]
fn the_consenters_of_a_retained_channel_follow_its_networks_orderers() {
    let network = Network::new(1, 3);
    let (genesis, founders) = (network.genesis("supply"), network.bundle("supply"));
    let manifest = Manifest::parse(include_str!("../../../../../examples/basic.yaml")).unwrap();
    let service = weft_model::validate(&manifest).unwrap().remove(0).ordering;
    let [first, second, third] =
        [0, 1, 2].map(|index| network.orderers[index].consenter().endpoint);
    let wanted = |tls_cert| DesiredOrderer {
        endpoint: first.clone(),
        tls_cert,
        identity: network.orderers[0].identity.certificate().pem().into(),
        stake: 100,
    };
    let check = |wanted: DesiredOrderer, expected: &[Edit]| {
        let channel = Retained {
            id: founders.channel_id(),
            genesis: &genesis,
            service: &service,
            wanted: &[wanted],
            orderers: &[],
            ordering: "ordering",
        };
        let desired = with_orderers(&channel, &founders);
        let differences = channel_config::consenter_differences(&founders, &desired);
        assert_eq!(differences, expected);
    };
    let surplus = [second, third].map(Edit::RemoveConsenter);
    check(wanted(network.orderers[0].tls.cert_pem()), &surplus);
    let renewed = [&[Edit::ReplaceConsenter(first.clone())], &surplus[..]].concat();
    check(wanted(network.orderer_org.tls("orderer0", &["orderer0"]).cert_pem()), &renewed);
}
