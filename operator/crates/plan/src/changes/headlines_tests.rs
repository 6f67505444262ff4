use std::time::Duration;

use weft_config::genesis::PolicyRule;
use weft_config::{edit, update};
use weft_model::channel_config::{Edit, succession};
use weft_protos::common::Config;
use weft_testkit::OrdererNode;

use super::*;
use crate::changes::describe;
use crate::consortium::fixture::{Company, Consortium, Fields, updated};

fn said(bundle: &Bundle, after: &Config) -> Vec<String> {
    between(bundle, &updated(bundle, after)).lines
}

#[test]
fn an_admission_and_a_removal_are_one_line_each() {
    let Consortium { companies, bundle } = Consortium::new(Fields::default(), &[1, 1]);
    let newcomer = Company::new(3, 2);
    let [member, orderers] =
        [&newcomer.member, &newcomer.ordering].map(|org| fingerprint(&org.msp_config()));
    assert_eq!(
        said(&bundle, &shared::admit(&bundle, &newcomer.as_newcomer()).unwrap()),
        [format!(
            "admit Org3MSP with 2 seats (fingerprint {member}; orderers Orderer3MSP, fingerprint \
             {orderers})"
        )]
    );
    assert_eq!(
        said(&bundle, &shared::remove(&bundle, &companies[1].member.msp_id).unwrap()),
        ["remove member Org2MSP and the seats of its orderers Orderer2MSP"]
    );
}

#[test]
fn seats_consenters_and_the_batch_are_one_line_each() {
    for ordering in ["consensus: Raft", "consensus: BFT"] {
        let fields = Fields { ordering, ..Fields::default() };
        let Consortium { mut companies, bundle } = Consortium::new(fields, &[1, 1]);
        let founder = &mut companies[0];
        founder.orderers =
            [10, 11].map(|number| OrdererNode::new(&founder.ordering, number)).into();
        let mut desired = founder.desired(&founder.manifest(fields, &[2]));
        let seated = shared::set_own_seats(&bundle, &desired).unwrap();
        assert_eq!(said(&bundle, &seated), ["give Orderer1MSP 2 seats (it has 1)"]);
        let at = |index: usize| founder.orderers[index].endpoint.clone();
        for (edit, line) in [
            (Edit::AddConsenter(at(1)), "add consenter 127.0.0.1:7061 of Orderer1MSP"),
            (Edit::ReplaceConsenter(at(0)), "replace consenter 127.0.0.1:7060 of Orderer1MSP"),
            (Edit::RemoveConsenter(at(0)), "remove consenter 127.0.0.1:7060 of Orderer1MSP"),
        ] {
            let after = shared::change_consenter(&bundle, &desired, &edit).unwrap();
            assert_eq!(said(&bundle, &after), [line], "{ordering}");
        }
        desired.batch.timeout = Duration::from_secs(2);
        let lines = said(&bundle, &shared::set_batch(&bundle, &desired).unwrap());
        assert!(
            lines.len() == 1 && lines[0].starts_with("set the batch to a timeout of 2s"),
            "{lines:?}"
        );
    }
}

#[test]
fn a_consenter_at_another_address_has_moved() {
    for ordering in ["consensus: Raft", "consensus: BFT"] {
        let fields = Fields { ordering, ..Fields::default() };
        let Consortium { companies, bundle } = Consortium::new(fields, &[1, 1]);
        let mut desired = companies[0].desired(&companies[0].manifest(fields, &[2]));
        desired.orderers[0].endpoint = "farm.example.com:7050".parse().unwrap();
        let after = succession::relocate(&bundle, &desired, |_| None).unwrap().unwrap();
        let line = "move consenter 127.0.0.1:7060 of Orderer1MSP to farm.example.com:7050";
        assert_eq!(said(&bundle, &after), [line], "{ordering}");
    }
}

#[test]
fn an_admission_that_does_more_says_so_in_its_first_line() {
    let bundle = Consortium::new(Fields::default(), &[1, 1]).bundle;
    let mut after = shared::admit(&bundle, &Company::new(3, 0).as_newcomer()).unwrap();
    let only = PolicyRule::parse("OR('Org3MSP.admin')").unwrap();
    for group in [APPLICATION, ORDERER] {
        edit::set_policy(&mut after, group, keys::ADMINS, &only).unwrap();
    }
    let mut consenters = bundle.orderer().unwrap().consenters.clone();
    consenters.reverse();
    edit::set_bft_consenters(&mut after, &consenters).unwrap();
    after.channel_group.as_mut().unwrap().mod_policy = "Readers".to_owned();
    let update = update::compute(bundle.channel_id(), bundle.config(), &after).unwrap();
    let lines = describe(bundle.channel_id(), &update, Some(bundle.config()));
    assert!(lines[0].starts_with("admit Org3MSP with 0 seats (fingerprint "), "{lines:#?}");
    assert!(lines[0].ends_with(" (and 4 more changes)"), "{lines:#?}");
    let expected = [
        "reorder the consenters",
        "set the policy Admins to OR('Org3MSP.admin')",
        "change who may change /Channel",
        "change the policy /Channel/Orderer/Admins",
        "add member organization Org3MSP",
    ];
    assert_eq!(lines[1..6], expected);
}
