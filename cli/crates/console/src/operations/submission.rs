//! Submits a transaction at most once for each idempotency key.
//!
//! The signed transaction is in the audit log before it is sent. A repeated request finds it there and
//! sends the same bytes, if it is not committed yet; the ledger accepts one transaction of an id.

use std::time::Duration;

use aws_lc_rs::hmac;
use prost::Message as _;
use weft_client::{Call, Peer};
use weft_crypto::sha256;
use weft_index::records::{Action, PENDING, Stored, Submission};
use weft_protos::common::Envelope;
use weft_types::{TxId, ValidationCode};

use super::parameters::Answer;
use crate::app::now;
use crate::network::Actor;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(35);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a repeated request waits for the first one's commit before it sends the transaction again.
const REPEAT_PATIENCE: Duration = Duration::from_secs(3);

/// Returns the transaction once it is committed, valid or not.
pub(super) async fn submit(
    scope: &Scope,
    actor: &Actor,
    call: Call,
    key: Option<&[u8]>,
) -> Answer<Stored> {
    let person = scope.visitor.person.name();
    let idempotency_key = key.map(|key| sha256(&framed([person.as_bytes(), key])).to_string());
    let request_hash = key.map(|key| request_hash(key, scope.channel.id.as_str(), &call));
    let known = Submission { idempotency_key, request_hash, ..Submission::default() };
    if let Some(stored) = find(scope, &known).await? {
        return resume(scope, actor, stored).await;
    }
    let action = Action {
        time: now(),
        channel: scope.channel.id.to_string(),
        person,
        action: "submit",
        target: call.chaincode.clone(),
        identity: actor.signer.certificate().subject_cn().map(str::to_owned),
        input: call.args.clone(),
        outcome: "REFUSED".to_owned(),
        submission: None,
    };
    let id = &scope.channel.id;
    let call = &call;
    let endorse = |peer: Peer| async move { peer.gateway(id).endorse(call.clone()).await };
    let (envelope, endorsed) = match scope.ask(actor, CALL_TIMEOUT, endorse).await {
        Ok(endorsed) => endorsed,
        Err(problem) => {
            return scope
                .app
                .index
                .record(|records| records.log(action))
                .await
                .map(|_| Err(problem))?;
        }
    };
    let submission = Submission {
        tx_id: endorsed.tx_id.to_string(),
        envelope: Some(envelope.encode_to_vec()),
        result: endorsed.result.to_vec(),
        ..known.clone()
    };
    let action =
        Action { outcome: PENDING.to_owned(), submission: Some(submission.clone()), ..action };
    match scope.app.index.record(|records| records.log(action)).await? {
        Some(number) => {
            send(
                scope,
                actor,
                Stored { number, outcome: PENDING.to_owned(), block: None, submission },
            )
            .await
        }
        // Another request with this key was faster. Its transaction counts, and this one is dropped.
        None => {
            resume(
                scope,
                actor,
                find(scope, &known).await?.ok_or_else(|| Problem::not_found("submission"))?,
            )
            .await
        }
    }
}

async fn find(scope: &Scope, wanted: &Submission) -> Answer<Option<Stored>> {
    let Some(key) = wanted.idempotency_key.clone() else { return Ok(None) };
    match scope.read(move |reader| reader.submission(&key)).await? {
        Some(stored) if stored.submission.request_hash != wanted.request_hash => {
            Err(Problem::new(Kind::KeyReused, "use a new key for a different call"))
        }
        found => Ok(found),
    }
}

async fn resume(scope: &Scope, actor: &Actor, stored: Stored) -> Answer<Stored> {
    if stored.outcome != PENDING {
        return Ok(stored);
    }
    match settle(scope, actor, stored.clone(), REPEAT_PATIENCE).await {
        Err(_) => send(scope, actor, stored).await,
        settled => settled,
    }
}

async fn send(scope: &Scope, actor: &Actor, stored: Stored) -> Answer<Stored> {
    let Submission { tx_id: text, envelope, .. } = &stored.submission;
    let envelope =
        &Envelope::decode(envelope.as_deref().unwrap_or_default()).map_err(Problem::internal)?;
    let tx_id = &TxId::from_hex(text).map_err(Problem::internal)?;
    let id = &scope.channel.id;
    let sent = scope.ask(actor, CALL_TIMEOUT, |peer| async move {
        peer.gateway(id).send(envelope.clone(), tx_id).await
    });
    sent.await.map_err(|problem| problem.of_transaction(text))?;
    settle(scope, actor, stored, COMMIT_TIMEOUT).await
}

/// Waits for the commit, and records it.
async fn settle(scope: &Scope, actor: &Actor, stored: Stored, limit: Duration) -> Answer<Stored> {
    let text = &stored.submission.tx_id;
    let tx_id = &TxId::from_hex(text).map_err(Problem::internal)?;
    let id = &scope.channel.id;
    let status =
        scope.ask(actor, limit, |peer| async move { peer.gateway(id).commit_status(tx_id).await });
    let Ok(Ok((code, block))) = tokio::time::timeout(limit, status).await else {
        let detail =
            "it may still be committed: look it up, or repeat the request with its Idempotency-Key";
        return Err(Problem::new(Kind::Pending, detail).of_transaction(text));
    };
    let code = ValidationCode::as_str_name(&code);
    let number = stored.number;
    // The caller must learn the outcome even if the log cannot take it. The entry then stays pending.
    if let Err(error) =
        scope.app.index.record(move |records| records.settle(number, code, block)).await
    {
        tracing::warn!(
            error = weft_base::report(&error),
            "failed to record a commit in the audit log"
        );
    }
    Ok(Stored { outcome: code.to_owned(), block: Some(block), ..stored })
}

/// It is keyed by the idempotency key, which is not stored, so that nobody can guess transient data by it.
fn request_hash(key: &[u8], channel: &str, call: &Call) -> String {
    let transient = call.transient.iter().flat_map(|(name, value)| [name.as_bytes(), value]);
    let lists = [
        framed([channel.as_bytes(), call.chaincode.as_bytes()]),
        framed(call.args.iter().map(AsRef::as_ref)),
        framed(transient),
        framed(call.organizations.iter().map(String::as_bytes)),
    ];
    hex::encode(hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, key),
        &framed(lists.iter().map(Vec::as_slice)),
    ))
}

/// Each part after its length, so that different lists give different bytes.
fn framed<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    parts
        .into_iter()
        .flat_map(|part| [&(part.len() as u64).to_be_bytes()[..], part].concat())
        .collect()
}
