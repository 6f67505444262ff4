//! The status and the metrics of a channel with other owners.

use weft_api::ManifestRecord;
use weft_config::{block, genesis};
use weft_converge::channel::ConfigState;
use weft_plan::Waiting;
use weft_plan::verdict::Commits;

use super::super::{converge, status};
use super::*;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;
use crate::tests::operator::{NAMESPACE, Operator};
use crate::tests::runs::SMALL;
use crate::tests::shared::brought_about;

fn own() -> BTreeSet<MspId> {
    BTreeSet::from([MspId::new("Org1MSP").unwrap()])
}

fn proposal(id: &str, proposer: &str, awaited: &str) -> ProposalStatus {
    ProposalStatus {
        id: id.to_owned(),
        changes: vec!["sets the batch timeout".to_owned()],
        proposers: vec![proposer.to_owned()],
        awaited: vec![awaited.to_owned()],
        ..ProposalStatus::default()
    }
}

/// The report and the series after a turn in which all is well but for what `change` says. Another owner
/// has the orderers' keys.
async fn after(change: impl FnOnce(&mut Applied)) -> (Report<ChannelStatus>, BTreeSet<String>) {
    let server = brought_about(SMALL).await;
    let operator = Operator::start(&server).await;
    let context = &operator.context;
    let object = find(&context.stores.channels, NAMESPACE, "supply").unwrap();
    let snapshot = Snapshot::of_network(&context.stores, NAMESPACE, "basic");
    let network = snapshot.network.as_ref().unwrap();
    let channel = &network.channels[0];
    let mut done = converge(context, &object, &snapshot, network, channel).await.unwrap().unwrap();
    let first = genesis::block(&done.desired.profile(context.now()).unwrap()).unwrap();
    done.signers = own();
    done.outcome.bundle = Some(block::bundle_from_block(&first).unwrap());
    done.outcome.record = Some(ManifestRecord { shared: true, ..ManifestRecord::default() });
    done.outcome.proposed = Some(BTreeMap::new());
    done.outcome.config = ConfigState::InSync;
    done.outcome.orderers = None;
    done.outcome.peers = None;
    done.verdict.commits = Commits::Yes;
    change(&mut done);
    let mut report = status::report(context, &object, channel.suite, &done);
    add_to(&mut report, context, &object, network, &done);
    (report, operator.series())
}

fn reason_of(findings: &[Finding], kind: &str) -> Option<&'static str> {
    findings.iter().find(|finding| finding.kind == kind).map(|finding| finding.reason)
}

#[tokio::test]
async fn a_channel_that_is_behind_and_awaits_a_signature_is_ready_and_says_both() {
    let (report, series) = after(|done| {
        done.outcome.behind = vec!["add third to spec.organizations".to_owned()];
        done.outcome.proposals =
            vec![proposal("a", "PartnerMSP", "ThirdMSP"), proposal("b", "PartnerMSP", "Org1MSP")];
    })
    .await;
    assert_eq!(Finding::roll_up(&report.parts, "").status, Some(true));
    let summary = "your signature is awaited on 1 proposal; the manifest is behind the ledger";
    assert!(report.ready.contains(summary), "{}", report.ready);
    let manifest = report.others.iter().find(|finding| finding.kind == kind::MANIFEST).unwrap();
    assert_eq!((manifest.status, manifest.reason), (Some(false), "Behind"));
    assert!(manifest.message.ends_with("add third to spec.organizations"), "{manifest:?}");
    assert!(reason_of(&report.others, kind::FAULT_TOLERANT).is_some());
    let ids: Vec<&str> = report.status.proposals.iter().map(|open| open.id.as_str()).collect();
    assert_eq!(ids, ["b", "a"]);
    assert_eq!(report.again, owners::TURN);

    let named = |name: &str| -> Vec<&String> {
        series.iter().filter(|series| series.starts_with(name)).collect()
    };
    assert_eq!(named("weft_operator_proposals_awaiting").len(), 1);
    let cas = named("weft_operator_partner_ca_expiry_seconds");
    assert!(cas.len() == 2 && cas.iter().all(|series| series.contains("OrdererMSP")), "{cas:?}");
}

#[tokio::test]
async fn the_status_names_the_members_whose_proposals_may_be_missing() {
    let (report, _) = after(|done| done.outcome.unheard = vec!["ThirdMSP".to_owned()]).await;
    assert_eq!(report.status.unheard, ["ThirdMSP"]);
}

#[tokio::test]
async fn the_height_at_another_owners_orderer_is_a_series_that_shows_lag_here() {
    let orderer = "partner.example.com:7050";
    let (_, series) = after(|done| done.outcome.heights = [(orderer.to_owned(), 9)].into()).await;
    let mut heights = series.iter().filter(|name| name.starts_with("weft_operator_ledger_height"));
    assert!(heights.any(|name| name.contains(orderer)), "{series:?}");
}

#[tokio::test]
async fn an_orderer_without_a_seat_is_reported_beside_ready() {
    let (report, _) =
        after(|done| done.desired.orderer_msp_id = MspId::new("OwnOrdererMSP").unwrap()).await;
    assert_eq!(Finding::roll_up(&report.parts, "").status, Some(true));
    assert_eq!(reason_of(&report.others, kind::ORDERERS), Some("NoSeat"));
}

#[tokio::test]
async fn the_peers_of_an_owner_that_was_removed_are_not_ready() {
    let removed = ConfigState::Waiting(Waiting::new("NotAMember", ""));
    let (report, _) = after(|done| done.outcome.config = removed).await;
    assert_eq!(reason_of(&report.parts, kind::PEERS), Some("NotAMember"));
}

#[test]
fn one_member_can_neither_fill_the_status_nor_crowd_out_the_others() {
    let long = "\u{1b}[2J\u{4e2d}".repeat(100);
    let flood = (0..40).map(|number| ProposalStatus {
        changes: vec![long.clone(); 30],
        awaited: [vec![long.clone(); 30], vec!["Org1MSP".to_owned()]].concat(),
        ..proposal(&format!("flood{number}"), "HostileMSP", "")
    });
    let all: Vec<ProposalStatus> =
        flood.chain([proposal("honest", "ThirdMSP", "Org1MSP")]).collect();
    let kept = shown(&all, &own());
    assert_eq!(kept.len(), MAX_PROPOSALS);
    assert_eq!(kept[1], all[40]);
    assert!(kept.iter().all(|proposal| awaits(proposal, &own())));
    assert!(kept[0].changes.last().unwrap().contains("kubectl weft proposal show flood0"));
    let text = serde_json::to_string(&kept).unwrap();
    assert!(text.len() < 100_000 && !text.contains("\\u001b"), "{}", text.len());
}
