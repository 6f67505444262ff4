use bytes::Bytes;
use weft_ledger::Version;
use weft_ledger::rwset::{RwSetBuilder, TxRwSet};
use weft_protos::peer::{ChaincodeEvent, Response};
use weft_validation::lifecycle::INITIALIZED;

use super::*;

const SUITE: Suite = Suite::P256Sha256;

fn effects(result: &'static str, act: impl FnOnce(&mut RwSetBuilder)) -> Effects {
    let mut builder = RwSetBuilder::new(SUITE);
    act(&mut builder);
    Effects {
        response: Response { status: 200, payload: result.into(), ..Response::default() },
        event: ChaincodeEvent::default(),
        rwset: TxRwSet::from_proto(builder.build().public).unwrap(),
    }
}

fn writing(key: &str, value: &'static str) -> Effects {
    effects("", |builder| builder.write("cc", key, value.into()))
}

fn run(ending: Result<Effects, &str>) -> Run {
    let failure = ending.as_ref().err().map(|error| (*error).to_owned());
    Run { effects: ending.unwrap_or_default(), failure, ..Run::default() }
}

/// One line a difference.
fn listed(recorded: &Effects, run: &Run) -> Vec<String> {
    let Verdict::Different(all) = judge(recorded, run, SUITE) else { panic!("it differs") };
    let line = |Difference { place, recorded, replayed }| {
        format!("{:?} {} {recorded:?} {replayed:?}", place.part, place.key.unwrap_or_default())
    };
    all.into_iter().map(line).collect()
}

#[test]
fn reads_and_what_the_peer_adds_are_not_compared() {
    let recorded = effects("", |builder| {
        builder.read("_lifecycle", "namespaces/fields/cc/Sequence", None);
        builder.read("cc", "other", None);
        builder.write("cc", INITIALIZED, "1.0".into());
        builder.write("cc", "k", "v".into());
    });
    assert_eq!(judge(&recorded, &run(Ok(writing("k", "v"))), SUITE), Verdict::Equal);
}

#[test]
fn every_kind_of_effect_is_compared() {
    let recorded = effects("1", |builder| {
        builder.write("cc", "changed", "10.01".into());
        builder.write("cc", "deleted", "v".into());
        builder.write("cc", "dropped", "v".into());
    });
    let mut replayed = effects("2", |builder| {
        builder.write("cc", "added", "v".into());
        builder.write("cc", "changed", "10.02".into());
        builder.write("cc", "deleted", Bytes::new());
        builder.write_metadata("cc", "changed", &[("policy".to_owned(), "a".into())].into());
    });
    replayed.response.status = 201;
    replayed.event.event_name = "paid".to_owned();
    replayed.event.payload = "3".into();
    let expected = [
        r#"Status  Text("200") Text("201")"#,
        r#"Result  Text("1") Text("2")"#,
        r#"EventName  Nothing Text("paid")"#,
        r#"EventPayload  Nothing Text("3")"#,
        r#"Write added Nothing Text("v")"#,
        r#"Write changed Text("10.01") Text("10.02")"#,
        r#"Write deleted Text("v") Deleted"#,
        r#"Write dropped Text("v") Nothing"#,
        r#"Metadata changed Nothing Text("policy=61")"#,
    ];
    assert_eq!(listed(&recorded, &run(Ok(replayed))), expected);
}

#[test]
fn keys_that_differ_only_after_the_shown_part_are_two_keys() {
    let key = |end: &str| "k".repeat(1000) + end;
    assert_eq!(listed(&writing(&key("a"), "v"), &run(Ok(writing(&key("b"), "v")))).len(), 2);
}

#[test]
fn a_run_that_lacked_something_is_never_equal() {
    let lacking = Run { lacks: Some(Reason::OtherChannel), ..run(Ok(writing("k", "v"))) };
    assert_eq!(judge(&writing("k", "v"), &lacking, SUITE), Verdict::Apart(Reason::OtherChannel));
}

#[test]
fn a_failure_is_a_difference_unless_private_input_may_be_missing() {
    let public = writing("k", "v");
    assert_eq!(listed(&public, &run(Err("too large"))), [r#"Failure  Nothing Text("too large")"#]);
    let named = run(Err("no key in the Transient map"));
    assert_eq!(judge(&public, &named, SUITE), Verdict::Apart(Reason::Transient));
    let verifying = effects("", |builder| builder.read_private("cc", "deals", "k", None));
    assert_eq!(judge(&verifying, &run(Err("no price")), SUITE), Verdict::Apart(Reason::Private));
}

#[test]
fn equal_private_writes_excuse_no_public_difference() {
    let private = |result, value: &'static str| {
        effects(result, |builder| builder.write_private("cc", "deals", "k", value.into()))
    };
    let recorded = private("1", "v");
    assert_eq!(judge(&recorded, &run(Ok(private("1", "v"))), SUITE), Verdict::Equal);
    assert_eq!(listed(&recorded, &run(Ok(private("2", "v")))).len(), 1);
    let other = run(Ok(private("1", "w")));
    assert_eq!(judge(&recorded, &other, SUITE), Verdict::Apart(Reason::Private));
    assert_eq!(listed(&effects("1", |_| {}), &other).len(), 1, "a new private write differs");
}

#[test]
fn a_query_excuses_a_difference_only_if_it_found_more_rows() {
    let found = |result, rows: &[&str]| {
        effects(result, |builder| rows.iter().for_each(|row| builder.read("cc", row, None)))
    };
    let searching = |effects, rows: &[&str]| Run {
        rows_found: rows.iter().map(|row| ("cc".to_owned(), (*row).to_owned())).collect(),
        ..run(Ok(effects))
    };
    let recorded = found("1", &["a"]);
    assert_eq!(listed(&recorded, &searching(found("2", &["a"]), &["a"])).len(), 1);
    assert_eq!(listed(&recorded, &searching(found("2", &["a", "rate"]), &["a"])).len(), 1);
    assert_eq!(listed(&recorded, &searching(found("0", &[]), &[])).len(), 1);
    let more = searching(found("2", &["a", "b"]), &["a", "b"]);
    assert_eq!(judge(&recorded, &more, SUITE), Verdict::Apart(Reason::Query));
}

#[test]
fn a_history_excuses_no_difference_if_validation_has_checked_its_key() {
    let recorded = effects("1", |builder| {
        builder.read("cc", "checked", Some(Version::new(3, 0)));
        builder.read("cc", "absent", None);
    });
    let reading = |keys: &[&str]| Run {
        histories_read: keys.iter().map(|key| ("cc".to_owned(), (*key).to_owned())).collect(),
        ..run(Ok(effects("2", |_| {})))
    };
    assert_eq!(listed(&recorded, &reading(&["checked"])).len(), 1);
    for unchecked in ["absent", "unread"] {
        let verdict = judge(&recorded, &reading(&["checked", unchecked]), SUITE);
        assert_eq!(verdict, Verdict::Apart(Reason::History));
    }
}
