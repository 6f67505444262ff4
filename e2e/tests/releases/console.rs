//! The console continues a release's index and audit log.

use std::process::Command;

use serde_json::{Value, json};
use tokio::process::Child;

use super::{Fixture, assert_kept, curl, succeed};
use crate::support::eventually;

const CHANNEL_URL: &str = "http://127.0.0.1:19080/api/v1/channels/supply";

pub(super) async fn check(fixture: &Fixture) {
    // Without peers, the answers can only come from the release's index.
    fixture.weft("down");
    let mut console = start(fixture).await;
    fixture.replay("console.jsonl", |route| answer(&mut request(fixture, route)));
    console.kill().await.unwrap();

    fixture.up();
    let _console = start(fixture).await;
    let newest = fixture.weft_json("block newest");
    await_route(fixture, &format!("/blocks/{}", newest["number"])).await;
    assert_kept(&submit(fixture, "order"), &fixture.read_json("submitted.json"), "the repeat: ");
    let audit_log = || answer(&mut request(fixture, "/audit"))["items"].as_array().unwrap().clone();
    let before = audit_log();
    let submitted = submit(fixture, "later");
    let after = audit_log();
    assert_eq!(after[0]["transactionId"], submitted["transactionId"].as_str().unwrap());
    assert_eq!(after[1..], before);
}

async fn start(fixture: &Fixture) -> Child {
    let arguments = ["console", "--dir", "net", "--settings", "console.yaml"];
    let console = fixture.server("weft").args(arguments).spawn().unwrap();
    await_route(fixture, "/audit").await;
    console
}

fn request(fixture: &Fixture, route: &str) -> Command {
    let mut command = curl(&format!("{CHANNEL_URL}{route}"));
    command.args(["--oauth2-bearer", fixture.read("console.token").trim()]);
    command
}

fn answer(request: &mut Command) -> Value {
    serde_json::from_str(&succeed(request)).unwrap()
}

async fn await_route(fixture: &Fixture, route: &str) {
    eventually(route, async || request(fixture, route).output().unwrap().status.success()).await;
}

/// Writes a key, which is also the call's idempotency key.
fn submit(fixture: &Fixture, key: &str) -> Value {
    let call = json!({"function": "Put", "arguments": [key, key]}).to_string();
    let mut command = request(fixture, "/contracts/asset/submit");
    command.args(["-H", "Content-Type: application/json", "-d", &call]);
    answer(command.args(["-H", &format!("Idempotency-Key: {key}")]))
}
