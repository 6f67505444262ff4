//! When a peer is ahead of the orderers, or refused by them.

use weft_config::genesis::OrgProfile;
use weft_config::relation::{Answer, Refusal, refusal};
use weft_config::{Bundle, Endpoint};
use weft_testkit::network::bundle;
use weft_testkit::{Network, Org};

const HEIGHT: u64 = 10;
const SAME: Option<Answer> = Some(Answer::Height(HEIGHT));
const FORBIDDEN: Option<Answer> = Some(Answer::Forbidden);

/// A channel whose orderer organizations list so many addresses.
fn channel(addresses: &[u16]) -> Bundle {
    let network = Network::new(1, addresses[0]);
    let mut profile = network.profile("supply");
    for (index, count) in addresses.iter().enumerate().skip(1) {
        let org = Org::new(&format!("Partner{index}MSP"));
        let endpoints = (0..*count).map(|port| Endpoint::new(format!("partner{index}"), port + 1));
        let partner = OrgProfile::ordering(&org.msp_id, org.msp_config(), endpoints.collect());
        profile.orderer.orgs.push(partner);
    }
    bundle(&profile)
}

/// The answers are in the order of the addresses; `None` is silence.
fn after(bundle: &Bundle, answers: &[Option<Answer>]) -> Option<Refusal> {
    let each = bundle.orderer_endpoints().into_iter().zip(answers);
    let answers = each.filter_map(|((_, at), answer)| Some((at.to_string(), (*answer)?)));
    refusal(bundle, HEIGHT, &answers.collect())
}

#[test]
fn a_peer_is_ahead_only_of_all_orderers_that_answer() {
    let bundle = channel(&[3]);
    let shorter = |height| Some(Answer::Height(height));
    assert_eq!(after(&bundle, &[shorter(7), shorter(9), None]), Some(Refusal::Ahead { height: 9 }));
    assert_eq!(after(&bundle, &[shorter(7), SAME, None]), None);
    assert_eq!(after(&bundle, &[None; 3]), None);
}

#[test]
fn no_single_member_excludes_a_peer_however_many_addresses_it_lists() {
    let bundle = channel(&[1, 1, 1, 3]);
    assert_eq!(after(&bundle, &[None, None, None, FORBIDDEN, FORBIDDEN, FORBIDDEN]), None);
    assert_eq!(after(&bundle, &[SAME, SAME, FORBIDDEN, FORBIDDEN, FORBIDDEN, FORBIDDEN]), None);
    assert_eq!(after(&channel(&[1, 1]), &[None, FORBIDDEN]), None);
    // The orderer of the removed organization goes on serving its peer.
    assert_eq!(after(&bundle, &[SAME, FORBIDDEN, FORBIDDEN]), Some(Refusal::Excluded));
}

#[test]
fn a_peer_that_can_get_later_blocks_is_not_excluded() {
    assert_eq!(after(&channel(&[1]), &[FORBIDDEN]), Some(Refusal::Excluded));
    let later = Some(Answer::Height(HEIGHT + 1));
    assert_eq!(after(&channel(&[1, 1, 1]), &[later, FORBIDDEN, FORBIDDEN]), None);
}
