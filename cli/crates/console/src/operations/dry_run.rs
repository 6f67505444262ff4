//! What a submit would do. The peers endorse the call, and its transaction is dropped.

use schemars::JsonSchema;
use serde::Serialize;
use weft_api::ConsolePermission;
use weft_client::Peer;
use weft_crypto::Suite;
use weft_index::read::{Space, Write};
use weft_index::{Data, IndexError, Key, Reader};
use weft_ledger::rwset::{TxRwSet, is_delete, is_hash_delete};
use weft_types::Signer as _;

use super::contracts::OneContract;
use super::disclosure;
use super::input::Call;
use super::parameters::Answer;
use super::request::{Input, Request, unless_undefined};
use super::submission::CALL_TIMEOUT;
use crate::problem::{Kind, Problem};
use crate::scope::Scope;

/// So many writes are compared with the state.
const COMPARED_WRITES: usize = 500;

/// What a call would do if it were submitted now.
#[derive(Serialize, JsonSchema)]
pub(crate) struct DryRun {
    /// What the function returned.
    pub result: Data,
    /// All its writes. The first 500 public ones have the value that the index has now as `before`.
    pub writes: Vec<Write>,
}

/// It shows a result as a query does, and reaches other organizations' peers as a submit does.
pub(crate) async fn dry_run(
    scope: Scope,
    OneContract { chaincode }: OneContract,
    call: Call,
) -> Answer<DryRun> {
    let request = Request { chaincode, input: Input::Ordered(call) };
    request.caller(&scope, ConsolePermission::Query)?;
    let actor = request.caller(&scope, ConsolePermission::Submit)?;
    let [chaincode, function] = request.names();
    if !scope.grant.may_try(chaincode, function) {
        let detail = "a dry run needs Query and Submit with one identity, and your roles name two";
        return Err(Problem::new(Kind::Forbidden, detail));
    }
    let call = &request.resolve(&scope).await?.call;
    let id = &scope.channel.id;
    let endorse = |peer: Peer| async move { peer.gateway(id).endorse(call.clone()).await };
    let (envelope, endorsed) = match scope.ask(actor, CALL_TIMEOUT, endorse).await {
        Ok(endorsed) => endorsed,
        Err(problem) => return Err(unless_undefined(&scope, &call.chaincode, problem).await),
    };
    let suite = actor.signer.suite();
    let mut writes = writes_of(&disclosure::rwset(&envelope, suite)?, suite);
    let writes = scope.read_unchecked(move |reader| compare(reader, &mut writes).map(|()| writes));
    Ok(DryRun { result: Data::of(&endorsed.result), writes: writes.await? })
}

fn writes_of(set: &TxRwSet, suite: Suite) -> Vec<Write> {
    let write = |key: Key, operation: &str| Write {
        key,
        operation: operation.to_owned(),
        value_hash: None,
        value: None,
        before: None,
        is_before_unknown: true,
    };
    let mut all = Vec::new();
    for part in &set.namespaces {
        let key = |key: &str| Key::new(&part.namespace, None, key);
        all.extend(part.public.writes.iter().map(|one| match is_delete(one) {
            true => write(key(&one.key), "delete"),
            false => Write { value: Some(Data::of(&one.value)), ..write(key(&one.key), "put") },
        }));
        all.extend(part.public.metadata_writes.iter().map(|one| write(key(&one.key), "policy")));
        for private in &part.collections {
            let key = |hash: &[u8]| {
                Key::new(&part.namespace, Some(&private.collection), &hex::encode(hash))
            };
            all.extend(private.hashed.hashed_writes.iter().map(|one| {
                let key = key(&one.key_hash);
                match (one.is_purge, is_hash_delete(suite, one)) {
                    (true, _) => write(key, "purge"),
                    (_, true) => write(key, "delete"),
                    _ => Write {
                        value_hash: Some(hex::encode(&one.value_hash)),
                        ..write(key, "put")
                    },
                }
            }));
            all.extend(
                private
                    .hashed
                    .metadata_writes
                    .iter()
                    .map(|one| write(key(&one.key_hash), "policy")),
            );
        }
    }
    all
}

fn compare(reader: &mut Reader<'_>, writes: &mut [Write]) -> Result<(), IndexError> {
    let public =
        writes.iter_mut().filter(|it| it.key.collection.is_none() && it.operation != "policy");
    for write in public.take(COMPARED_WRITES) {
        let now = reader.key(&Space::of(&write.key), &write.key.key)?;
        let written_in = now.as_ref().map(|entry| entry.at.block);
        write.is_before_unknown = reader.gap_between(&write.key.chaincode, written_in, u64::MAX)?;
        write.before = now.filter(|_| !write.is_before_unknown).map(|entry| entry.value);
    }
    Ok(())
}
