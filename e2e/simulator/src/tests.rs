use futures::future::join_all;
use weft_converge::{observe, reports};
use weft_ordering_sim::fixture::Kind;
use weft_plan::verdict::Commits;
use weft_report::{NodeReport, Sighting};
use weft_sim::Rng;
use weft_testkit::seeds::explore;

use crate::conformance::{self, Subject};
use crate::consortium::{Consortium, Shape};
use crate::history::{Event, History};
use crate::{Failure, Flaw, Summary, Violation, in_virtual_time, run, run_hostile};

const ALONE: Shape = Shape { kind: Kind::Raft, companies: 1, orderers: 1 };
const THREE: Shape = Shape { orderers: 3, ..ALONE };
/// The founder's nodes.
const PEER: usize = 0;
const ORDERERS: [usize; 3] = [1, 2, 3];

fn script(shape: Shape, flaw: Flaw, events: &[Event]) -> Result<Summary, Failure> {
    in_virtual_time(0, async {
        let mut all = Consortium::new(shape, Rng::new(0), flaw);
        let outcome = async {
            let mut history = History::found(&mut all).await?;
            for event in events.iter().cloned().chain([Event::Recover]) {
                history.step(event).await?;
            }
            Ok(())
        };
        let outcome = outcome.await;
        all.conclude(outcome)
    })
}

/// The history passes, and fails with the flaw.
fn found(shape: Shape, flaw: Flaw, events: &[Event]) -> Violation {
    script(shape, Flaw::default(), events).unwrap_or_else(|failure| panic!("{failure}"));
    script(shape, flaw, events).unwrap_err().violation
}

fn twisting(twist: fn(&mut NodeReport)) -> Flaw {
    Flaw { twist: Some(twist), ..Flaw::default() }
}

#[test]
fn random_histories() {
    explore(2, |seed| run(seed, 50, Flaw::default()));
}

/// 647: old copies decide a proposal from their logs. 249: they take a quorum that has gone on for their
/// own. 577: a copy from before its new id counts as a voter. 979: a copy follows a leader, and never
/// gets a block.
#[test]
fn histories_with_old_copies_that_once_failed() {
    for seed in [647, 249, 577, 979] {
        run(seed, 50, Flaw::default()).unwrap_or_else(|failure| panic!("{seed}: {failure}"));
    }
}

#[test]
fn hostile_histories() {
    explore(1, |seed| run_hostile(seed, 12));
}

#[test]
fn a_seed_repeats_with_its_keys() {
    let shape = Shape { companies: 2, ..THREE };
    let once = || script(shape, Flaw::default(), &[Event::ReplaceKeys(ORDERERS[0])]).unwrap();
    assert_eq!(once(), once());
}

#[test]
fn the_nodes_in_memory_conform() {
    in_virtual_time(0, async {
        let all = Consortium::new(ALONE, Rng::new(0), Flaw::default());
        let company = &all.companies[0];
        let [orderer, peer] = &company.refs(&company.nodes())[..] else { panic!() };
        let profile = company.papers.manifest.profile(company.access.now()).unwrap();
        let genesis = &weft_config::genesis::block(&profile).unwrap();
        conformance::check(Subject { access: &company.access, orderer, peer, genesis }).await;
    });
}

#[test]
fn old_copies_of_all_orderers_fork_the_ledger_unless_they_ask_their_peers() {
    let flaw = Flaw { overlooks_old_copies: true, ..Flaw::default() };
    for kind in [Kind::Raft, Kind::Paxos, Kind::Bft] {
        let events = [Event::TurnBack(ORDERERS.into()), Event::Turn(0), Event::Turn(0)];
        let violation = found(Shape { kind, ..THREE }, flaw, &events);
        assert!(matches!(violation, Violation::Fork(..)), "{violation}");
    }
}

#[test]
fn old_copies_begin_again_beside_another_companys_orderer() {
    let events = [Event::TurnBack(ORDERERS.into())];
    let outcome = script(Shape { companies: 2, ..THREE }, Flaw::default(), &events);
    let history = outcome.unwrap_or_else(|failure| panic!("{failure}")).history.join("\n");
    assert_eq!(history.matches("Continued the old copy").count(), 1, "{history}");
}

#[test]
fn all_companies_return_from_old_copies_at_once_without_a_persons_consent() {
    for (kind, companies) in [(Kind::Raft, 3), (Kind::Bft, 4)] {
        let orderers = Vec::from_iter((0..companies).map(|index| 2 * index + 1));
        let events = [Event::TurnBack(orderers)];
        let outcome = script(Shape { kind, companies, orderers: 1 }, Flaw::default(), &events);
        outcome.unwrap_or_else(|failure| panic!("{failure}"));
    }
}

#[test]
fn with_stakes_enough_old_copies_begin_again_to_replace_the_rest() {
    // The founder's six have a quorum of the stake, and are too few to remove a consenter.
    let events = [Event::TurnBack(vec![1, 2, 3, 4, 5, 6, 8, 10])];
    let shape = Shape { kind: Kind::Stake, companies: 3, orderers: 6 };
    script(shape, Flaw::default(), &events).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn a_partners_peer_stops_orderers_whose_own_peer_is_as_old() {
    // Three of the four consenters are the founder's, so the old copies are a quorum.
    let events = [Event::TurnBack([&[PEER][..], &ORDERERS].concat()), Event::Turn(0)];
    let outcome = script(Shape { companies: 2, ..THREE }, Flaw::default(), &events);
    let history = outcome.unwrap_or_else(|failure| panic!("{failure}")).history.join("\n");
    assert!(history.contains("Continued the old copy"), "{history}");
}

#[test]
fn a_consenter_whose_keys_the_config_lacks_is_no_part_of_a_quorum() {
    let shape = Shape { kind: Kind::Bft, orderers: 4, ..ALONE };
    let events = [Event::ReplaceKeys(ORDERERS[1]), Event::Kill(ORDERERS[2])];
    script(shape, Flaw::default(), &events).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn orderers_of_a_bft_channel_come_and_lose_their_volumes() {
    let shape = Shape { kind: Kind::Bft, orderers: 4, ..ALONE };
    let events = [Event::Scale(5), Event::Recover, Event::LoseVolume(ORDERERS[1])];
    script(shape, Flaw::default(), &events).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn a_copy_from_when_an_orderer_was_alone_returns_under_a_new_id() {
    for (kind, count) in [(Kind::Raft, 3), (Kind::Stake, 4)] {
        let events = [Event::Scale(count), Event::Recover, Event::TurnBack(vec![ORDERERS[0]])];
        let outcome = script(Shape { kind, ..ALONE }, Flaw::default(), &events);
        outcome.unwrap_or_else(|failure| panic!("{failure}"));
    }
}

#[test]
fn a_copy_from_before_a_bft_orderers_new_id_gets_another() {
    let one = ORDERERS[1];
    let events = [Event::LoseVolume(one), Event::Recover, Event::TurnBack(vec![one])];
    let shape = Shape { kind: Kind::Bft, orderers: 4, ..ALONE };
    script(shape, Flaw::default(), &events).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn a_silent_node_must_not_pass_for_a_running_one() {
    let flaw = Flaw { overlooks_silence: true, ..Flaw::default() };
    let violation = found(ALONE, flaw, &[Event::Kill(PEER)]);
    assert!(matches!(violation, Violation::Undecided(..)), "{violation}");
}

#[test]
fn a_report_must_show_a_full_disk() {
    let flaw = twisting(|report| report.channels.values_mut().for_each(|own| own.fault = None));
    let violation = found(ALONE, flaw, &[Event::FillDisk(PEER)]);
    assert!(matches!(violation, Violation::Undecided(..)), "{violation}");
}

#[test]
fn a_report_must_show_that_a_peer_is_cut_off() {
    let flaw = twisting(|report| {
        for own in report.channels.values_mut() {
            let Some(path) = &mut own.submitting else { continue };
            path.is_receiving = true;
            own.orderers.values_mut().for_each(|seen| *seen = Sighting::Answers);
        }
    });
    let violation = found(ALONE, flaw, &[Event::CutOff(PEER)]);
    assert!(matches!(violation, Violation::FalseHealth(_)), "{violation}");
}

#[test]
fn a_report_must_show_the_loss_of_the_quorum() {
    let flaw = twisting(|report| {
        for own in report.channels.values_mut() {
            let Some((standing, rules)) = own.standing.as_mut().zip(own.rules.as_ref()) else {
                continue;
            };
            standing.has_leader = true;
            standing.reaches = rules.votes.keys().cloned().collect();
        }
    });
    let violation = found(THREE, flaw, &[Event::Kill(ORDERERS[0]), Event::Kill(ORDERERS[1])]);
    assert!(
        matches!(violation, Violation::FalseHealth(_) | Violation::Undecided(..)),
        "{violation}"
    );
}

#[test]
fn a_verdict_for_100_channels_takes_as_many_requests_as_for_one() {
    let with_copies = twisting(|report| {
        let Some(own) = report.channels.values().next().cloned() else { return };
        report.channels.extend((0..100).map(|number| (format!("copy{number}"), own.clone())));
    });
    in_virtual_time(0, async {
        let mut all = Consortium::new(THREE, Rng::new(0), with_copies);
        History::found(&mut all).await.unwrap();
        let company = &all.companies[0];
        let nodes = company.refs(&company.nodes());
        let seen = observe::observe(&company.access, &nodes).await;
        for channels in [1, 100] {
            tokio::time::sleep(std::time::Duration::from_secs(10)).await;
            let before = all.net.now().report_requests;
            let names = Vec::from_iter((0..channels).map(|number| format!("copy{number}")));
            let none = Default::default();
            let each =
                names.iter().map(|it| reports::verdict(&company.access, &nodes, &seen, it, &none));
            assert!(join_all(each).await.iter().all(|verdict| verdict.commits == Commits::Yes));
            assert_eq!(all.net.now().report_requests - before, nodes.len() as u64);
        }
    });
}
