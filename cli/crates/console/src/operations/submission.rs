//! Submits a transaction at most once for each idempotency key.
//!
//! The signed transaction is in the audit log before it is sent. A repeated request finds it there and
//! sends the same bytes, if it is not committed yet; the ledger accepts one transaction of an id.
//!
//! Every problem says what came of the call. It is unknown from the moment that a transaction may have
//! been sent, by this request or by another with its key.

use std::time::Duration;

use prost::Message as _;
use weft_client::{Call, Peer, Submitted};
use weft_index::records::{Action, PENDING, REFUSED, Stored, Submission};
use weft_protos::common::Envelope;
use weft_types::{Signer as _, TxId, ValidationCode};

use super::idempotency::{self, Key};
use super::parameters::Answer;
use super::request::{Request, Resolved, unless_undefined};
use super::turn::Turn;
use super::{audit, disclosure};
use crate::network::{Actor, within};
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(35);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a repeated request waits for the first one's commit before it sends the transaction again.
const REPEAT_PATIENCE: Duration = Duration::from_secs(3);
const REFUSED_NOW: &str = "the nodes refuse this transaction now, but may have taken it before; if \
    the ledger does not get it, make the call with a new key";

pub(super) struct Submit<'a> {
    pub scope: &'a Scope,
    pub actor: &'a Actor,
    pub request: Request,
    pub key: Option<Key>,
}

/// A transaction in the audit log.
enum Logged {
    /// By this request. Nothing has sent it yet.
    Now(Stored),
    /// By another request with the same key.
    Earlier(Stored),
}

impl Submit<'_> {
    /// Returns the transaction once it is committed, valid or not.
    pub(super) async fn run(&self) -> Answer<Stored> {
        let logged = match &self.key {
            Some(key) => {
                let turn = Turn::take(&self.scope.app, &key.id).await?;
                let logged = self.prepare().await;
                turn.end().await;
                logged
            }
            None => self.prepare().await,
        };
        match logged? {
            Logged::Now(stored) => self.send(stored, true).await,
            Logged::Earlier(stored) => self.resume(stored).await,
        }
    }

    async fn prepare(&self) -> Answer<Logged> {
        if let Some(stored) = self.earlier().await? {
            return Ok(Logged::Earlier(stored));
        }
        let resolved = match self.request.resolve(self.scope).await {
            Ok(resolved) => resolved,
            Err(problem) => return self.fail(problem, &self.request.outline()).await,
        };
        let (envelope, endorsed) = match self.endorse(&resolved).await {
            Ok(endorsed) => endorsed,
            Err(problem) => return self.fail(problem, &resolved.call).await,
        };
        let hashes =
            |key: &Key| format!("{} {}", key.hash_call(&resolved.call), self.request.hash(key));
        let submission = Submission {
            tx_id: endorsed.tx_id.to_string(),
            idempotency_key: self.key.as_ref().map(|key| key.id.clone()),
            request_hash: self.key.as_ref().map(hashes),
            envelope: Some(envelope.encode_to_vec()),
            result: endorsed.result.to_vec(),
        };
        let entry = audit::entry(self.scope, Some(self.actor), &resolved.call, PENDING);
        let action = Action { submission: Some(submission.clone()), ..entry };
        let channel = action.channel.clone();
        let logged = self.scope.app.index.record(|records| records.log(action)).await;
        match logged.map_err(|error| self.without_log(error.into()))? {
            Some(number) => {
                let outcome = PENDING.to_owned();
                Ok(Logged::Now(Stored { number, channel, outcome, block: None, submission }))
            }
            // Another request with this key was faster. Its transaction counts, and this one is dropped.
            None => {
                let detail = "another request with this key has failed; repeat it";
                self.fail(Problem::new(Kind::Unavailable, detail), &resolved.call).await
            }
        }
    }

    /// The submission of an earlier request with the same key.
    async fn earlier(&self) -> Answer<Option<Stored>> {
        let Some(key) = &self.key else { return Ok(None) };
        let found =
            key.submission(self.scope).await.map_err(|problem| self.without_log(problem))?;
        let Some(stored) = found else { return Ok(None) };
        let hashes = stored.submission.request_hash.clone().unwrap_or_default();
        let is_known = |hash: String| hashes.split(' ').any(|known| known == hash);
        if is_known(self.request.hash(key)) {
            return Ok(Some(stored));
        }
        // The same call may have been written in another way.
        match self.request.resolve(self.scope).await {
            Ok(resolved) if is_known(key.hash_call(&resolved.call)) => Ok(Some(stored)),
            Err(problem) if problem.status().is_server_error() => Err(problem.unknown()),
            _ => {
                let call = self.request.outline();
                let problem = idempotency::reused();
                Err(audit::log_failure(self.scope, Some(self.actor), &call, problem).await)
            }
        }
    }

    /// Without the audit log, nobody knows whether a key has a transaction.
    fn without_log(&self, problem: Problem) -> Problem {
        match self.key.is_some() && problem.outcome.is_none() && problem.status().is_server_error()
        {
            true => problem.unknown(),
            false => problem.not_done(),
        }
    }

    async fn endorse(&self, resolved: &Resolved) -> Answer<(Envelope, Submitted)> {
        let Self { scope, actor, request, .. } = self;
        let id = &scope.channel.id;
        let call = &resolved.call;
        let endorse = |peer: Peer| async move { peer.gateway(id).endorse(call.clone()).await };
        let (envelope, endorsed) = match scope.ask(actor, CALL_TIMEOUT, endorse).await {
            Ok(endorsed) => endorsed,
            Err(problem) => return Err(unless_undefined(scope, &call.chaincode, problem).await),
        };
        resolved.confirm(scope).await?;
        let suite = actor.signer.suite();
        disclosure::check(scope, request.names(), (&envelope, &endorsed.result), suite).await?;
        Ok((envelope, endorsed))
    }

    /// Ends a request that has no transaction of its own. If its turn has expired, a twin with its key
    /// may have made one, and be the very reason that the contract refused: then that one counts.
    async fn fail(&self, problem: Problem, call: &Call) -> Answer<Logged> {
        if let Some(stored) = self.earlier().await? {
            return Ok(Logged::Earlier(stored));
        }
        Err(audit::log_failure(self.scope, Some(self.actor), call, problem).await)
    }

    async fn resume(&self, stored: Stored) -> Answer<Stored> {
        if stored.outcome != PENDING {
            return Ok(stored);
        }
        match self.settle(stored.clone(), REPEAT_PATIENCE).await {
            Err(_) => self.send(stored, false).await,
            settled => settled,
        }
    }

    /// `is_unsent` if nothing has sent these bytes yet: only then do refusals settle the outcome.
    async fn send(&self, stored: Stored, mut is_unsent: bool) -> Answer<Stored> {
        let Submission { tx_id: text, envelope, .. } = &stored.submission;
        let unknown = |problem: Problem| problem.unknown().of_transaction(text);
        let envelope = Envelope::decode(envelope.as_deref().unwrap_or_default());
        let envelope = envelope.map_err(|error| unknown(Problem::internal(error)))?;
        let tx_id = TxId::from_hex(text).map_err(|error| unknown(Problem::internal(error)))?;
        let mut failure =
            Problem::new(Kind::Unavailable, "the profile has no peer of this channel");
        for node in self.scope.channel.peers(&self.scope.network, true) {
            let Some(peer) = self.actor.peer(node) else { continue };
            let gateway = peer.gateway(&self.scope.channel.id);
            match within(CALL_TIMEOUT, &node.name, gateway.send(envelope.clone(), &tx_id)).await {
                Ok(()) => return self.settle(stored.clone(), COMMIT_TIMEOUT).await,
                Err(error) => {
                    is_unsent &= error.refusal().is_some();
                    failure = error.into();
                }
            }
        }
        if is_unsent {
            return Err(self.abandon(stored.number, failure).await.of_transaction(text));
        }
        if failure.status().is_client_error() {
            failure.detail = format!("{REFUSED_NOW}: {}", failure.detail);
        }
        self.explain(stored.number, &failure.detail).await;
        Err(unknown(failure))
    }

    /// Records why an entry is still pending. The caller learns it even if the log cannot take it.
    async fn explain(&self, number: u64, detail: &str) {
        let detail = detail.to_owned();
        let index = &self.scope.app.index;
        if let Err(error) = index.record(move |records| records.explain(number, &detail)).await {
            tracing::warn!(error = weft_base::report(&error), "failed to write the audit log");
        }
    }

    /// Records that no peer or orderer has taken a transaction.
    async fn abandon(&self, number: u64, problem: Problem) -> Problem {
        let detail = problem.detail.clone();
        match self
            .scope
            .app
            .index
            .record(move |records| records.abandon(number, REFUSED, &detail))
            .await
        {
            Ok(()) => problem.not_done(),
            // The entry stays pending, so a repeated request would send it again.
            Err(error) => Problem::from(error).unknown(),
        }
    }

    /// Waits for the commit, and records it.
    async fn settle(&self, stored: Stored, limit: Duration) -> Answer<Stored> {
        let Self { scope, actor, .. } = self;
        let text = &stored.submission.tx_id;
        let tx_id = &TxId::from_hex(text).map_err(|error| Problem::internal(error).unknown())?;
        let id = &scope.channel.id;
        let status = scope
            .ask(actor, limit, |peer| async move { peer.gateway(id).commit_status(tx_id).await });
        let Ok(Ok((code, block))) = tokio::time::timeout(limit, status).await else {
            let detail = "it may still be committed: look it up, or repeat the request with its Idempotency-Key";
            return Err(Problem::new(Kind::Pending, detail).unknown().of_transaction(text));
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
}
