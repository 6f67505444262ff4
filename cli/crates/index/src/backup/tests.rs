use serde_json::{Value, json};

use super::*;
use crate::data::{Position, Time};
use crate::records::{Action, PENDING, Submission, Webhook};
use crate::sql::Location;

/// Where all webhooks post.
const RECEIVER: &str = "https://hooks.example/ledger";

struct Scene {
    index: Index,
    _directory: tempfile::TempDir,
}

impl Scene {
    async fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let index = Index::open(Location::Sqlite(directory.path().join("index.db"))).await.unwrap();
        Self { index, _directory: directory }
    }

    async fn log(&self, action: Action) -> u64 {
        self.index.record(move |records| records.log(action)).await.unwrap().unwrap()
    }

    async fn add_webhook(&self, id: &str, block: u64) {
        let hook = Webhook {
            id: id.to_owned(),
            person: "ada".to_owned(),
            url: format!("{RECEIVER}?token=secret"),
            events: None,
            secret: vec![0, 255, 7],
            next: Position { block, position: 3 },
            failure: None,
            is_stopped: false,
            is_retrying: false,
        };
        self.index.record(move |records| records.add_webhook("supply", hook)).await.unwrap();
    }

    async fn delete_webhook(&self, id: &'static str, millis: i64) {
        self.index.record(move |records| records.delete_webhook(id)).await.unwrap();
        let deletion = Action {
            action: "delete-webhook",
            target: RECEIVER.to_owned(),
            detail: Some(id.to_owned()),
            submission: None,
            ..call(millis, "")
        };
        self.log(deletion).await;
    }

    async fn export(&self) -> Vec<Line> {
        self.index.export().try_collect().await.unwrap()
    }

    async fn import(&self, lines: &[Line], heights: Heights) -> Result<Imported, ImportError> {
        let (sender, received) = mpsc::channel(lines.len() + 1);
        lines.iter().for_each(|line| sender.try_send(line.clone()).unwrap());
        drop(sender);
        self.index.import(received, heights).await
    }

    async fn add(&self, lines: &[Line]) -> (u64, u64) {
        let Imported { entries, webhooks } = self.import(lines, Heights::new()).await.unwrap();
        (entries, webhooks)
    }

    /// These columns of each row of a kind.
    async fn rows(&self, kind: &str, columns: &[&str]) -> Value {
        let lines = self.export().await;
        let items = lines.iter().map(|line| serde_json::from_slice::<Value>(line).unwrap());
        let values = |row: &Value| columns.iter().map(|name| row[name].clone()).collect::<Value>();
        items.filter_map(|item| item.get(kind).map(values)).collect()
    }
}

/// A submission whose transaction is named after its time.
fn call(millis: i64, key: &str) -> Action {
    Action {
        time: Time::from_millis(millis),
        channel: "supply".to_owned(),
        person: "a\0da".to_owned(),
        action: "submit",
        target: "asset".to_owned(),
        identity: Some("user1".to_owned()),
        input: vec!["Put".into(), vec![0xff, 0].into(), "1e3".into()],
        outcome: PENDING.to_owned(),
        detail: Some("007".to_owned()),
        submission: Some(Submission {
            tx_id: format!("tx{millis}"),
            idempotency_key: Some(key.to_owned()),
            request_hash: Some("hash".to_owned()),
            envelope: Some(vec![1, 2]),
            result: Vec::new(),
        }),
    }
}

#[tokio::test]
async fn a_copy_has_every_column_of_both_tables() {
    let scene = Scene::new().await;
    let audit = concat!("number, ", audit_columns!());
    for (table, listed, columns) in
        [("console_audit", audit, AUDIT), ("console_webhooks", webhook_columns!(), WEBHOOKS)]
    {
        let sql = Sql::new("SELECT name FROM pragma_table_info(?)").bind(table);
        let stored = scene.index.read("", |reader| reader.connection.all(sql, |row| row.text()));
        let stored = stored.await.unwrap();
        assert_eq!(stored.join(", "), listed);
        assert_eq!(stored, columns.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    }
}

#[tokio::test]
async fn an_empty_database_becomes_the_same_however_often_it_imports() {
    let lost = Scene::new().await;
    let fill = lost.index.record(|records| {
        for millis in 0..1100 {
            let mut action = call(millis, &format!("key{millis}"));
            // Pages are also cut for their size.
            if millis == 600 {
                action.submission.as_mut().unwrap().result = vec![7; crate::sql::RESULT_BYTES];
            }
            records.log(action)?;
        }
        records.settle(2, "VALID", 9)
    });
    fill.await.unwrap();
    lost.add_webhook("a", 5).await;
    lost.index.record(|records| records.stop_webhook("a", Some("410"))).await.unwrap();
    let copy = lost.export().await;

    let new = Scene::new().await;
    assert_eq!(new.add(&copy).await, (1100, 1));
    assert_eq!(new.add(&copy).await, (0, 0));
    assert!(new.export().await == copy);
    let stored = new.index.read("supply", |reader| reader.submission("key1")).await;
    let stored = stored.unwrap().unwrap();
    assert_eq!((&*stored.submission.tx_id, stored.block), ("tx1", Some(9)));
    let hooks = new.index.read("supply", |reader| reader.webhooks()).await.unwrap();
    assert_eq!((&*hooks[0].secret, hooks[0].is_stopped), (&[0, 255, 7][..], true));
    assert_eq!(new.log(call(2000, "next")).await, 1101);
}

#[tokio::test]
async fn a_database_that_survived_keeps_what_happened_since() {
    let scene = Scene::new().await;
    let first = scene.log(call(1, "a")).await;
    for id in ["deleted", "kept"] {
        scene.add_webhook(id, 5).await;
    }
    let copy = scene.export().await;
    scene.index.record(move |records| records.settle(first, "VALID", 9)).await.unwrap();
    scene.log(call(2, "b")).await;
    scene.delete_webhook("deleted", 3).await;
    let later = Position { block: 8, position: 0 };
    scene.index.record(move |records| records.update_webhook("kept", later, None)).await.unwrap();

    let before = scene.export().await;
    assert_eq!(scene.add(&copy).await, (0, 0));
    assert_eq!(scene.export().await, before);
}

#[tokio::test]
async fn a_deletion_holds_for_its_webhook_alone_in_either_order_of_copies() {
    let lost = Scene::new().await;
    lost.add_webhook("deleted", 5).await;
    lost.add_webhook("kept", 5).await;
    let earlier = lost.export().await;
    lost.delete_webhook("deleted", 1).await;
    lost.add_webhook("newer", 5).await;
    let later = lost.export().await;
    for copies in [[&earlier, &later], [&later, &earlier]] {
        let new = Scene::new().await;
        new.add_webhook("own", 5).await;
        new.delete_webhook("own", 2).await;
        for copy in copies {
            new.add(copy).await;
        }
        assert_eq!(new.rows("webhook", &["id"]).await, json!([["kept"], ["newer"]]));
    }
}

#[tokio::test]
async fn a_console_that_began_anew_gets_the_earlier_entries_beside_its_own() {
    let lost = Scene::new().await;
    for (millis, key) in [(1, "a"), (2, "twice"), (3, "c")] {
        lost.log(call(millis, key)).await;
    }
    let earlier = lost.export().await;
    lost.index.record(|records| records.settle(1, "VALID", 9)).await.unwrap();
    let new = Scene::new().await;
    new.log(call(10, "twice")).await;

    assert_eq!(new.add(&earlier).await, (3, 0));
    assert_eq!(new.add(&lost.export().await).await, (0, 0));
    assert_eq!(
        new.rows("audit", &["number", "tx_id", "idempotency_key", "outcome"]).await,
        json!([
            [1, "tx10", "twice", "PENDING"],
            [2, "tx2", null, "PENDING"],
            [3, "tx3", "c", "PENDING"],
            [4, "tx1", "a", "VALID"],
        ])
    );
}

#[tokio::test]
async fn a_key_that_moved_during_the_export_stays_with_its_later_entry() {
    let lost = Scene::new().await;
    lost.log(call(1, "moved")).await;
    lost.log(call(2, "other")).await;
    let mut copy = lost.export().await;
    copy[2] = String::from_utf8_lossy(&copy[2]).replace("other", "moved").into();
    let new = Scene::new().await;
    new.add(&copy).await;
    assert_eq!(new.rows("audit", &["idempotency_key"]).await, json!([[null], ["moved"]]));
}

#[tokio::test]
async fn no_webhook_stays_ahead_of_its_restored_ledger() {
    let lost = Scene::new().await;
    for (id, block) in [("ahead", 12), ("at", 10), ("behind", 9)] {
        lost.add_webhook(id, block).await;
    }
    let new = Scene::new().await;
    new.add_webhook("own", 20).await;
    let heights = [("supply".to_owned(), 10), ("other".to_owned(), 1)].into();
    new.import(&lost.export().await, heights).await.unwrap();
    assert_eq!(
        new.rows("webhook", &["id", "next_block", "next_position"]).await,
        json!([["ahead", 10, 0], ["at", 10, 0], ["behind", 9, 3], ["own", 10, 0]])
    );
}

#[tokio::test]
async fn a_copy_that_is_cut_damaged_or_newer_changes_nothing() {
    let lost = Scene::new().await;
    lost.log(call(1, "a")).await;
    lost.add_webhook("a", 5).await;
    let copy = lost.export().await;
    let with = |at: usize, line: &str| {
        let mut lines = copy.clone();
        lines[at] = line.into();
        lines
    };
    let new = Scene::new().await;
    new.add_webhook("own", 20).await;
    let before = new.export().await;
    for (lines, expected) in [
        (Vec::new(), "not whole"),
        (copy[..3].to_vec(), "not whole"),
        ([&copy[..1], &copy[2..]].concat(), "not whole"),
        (with(0, r#"{"version": 2, "writtenBy": "9.0.0"}"#), "use Weft 9.0.0"),
        (with(0, "not JSON"), "record 0 of the copy is damaged"),
        (with(1, r#"{"audit": {"number": 1, "time": "soon"}}"#), "record 1 of the copy is damaged"),
        (with(1, r#"{"audit": {"number": 1}}"#), "NOT NULL"),
        (with(2, r#"{"session": {}}"#), "record 2 of the copy is damaged"),
    ] {
        let error = new.import(&lines, [("supply".to_owned(), 1)].into()).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
        assert_eq!(new.export().await, before);
    }
    assert_eq!(new.add(&copy).await, (1, 1));
}
