//! A contract that writes and reads what its caller's [script](weft_e2e::script) says.

use weft_contract::{Bytes, Context, ContractError, Functions, StateQuery, from_json, to_json};
use weft_e2e::script::{Answer, Change, Question, READ, Read, WRITE, Write, policy_of};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    Ok(weft_contract::run(Functions::new().on(WRITE, on_write).on(READ, on_read)).await?)
}

async fn on_write(ctx: Context) -> Result<Bytes, ContractError> {
    let script = ctx.transient()?.get(WRITE).cloned().unwrap_or_default();
    let write: Write = from_json("the write", &script)?;
    let rows = match write.query {
        Some(query) => Some(ask(&ctx, None, &Question::Query(query)).await?),
        None => None,
    };
    for (key, change) in write.changes {
        apply(&ctx, write.collection.as_deref(), &key, change).await?;
    }
    ctx.set_event(&write.event, Bytes::new())?;
    to_json("the rows", &rows)
}

/// An error of one read does not end the others.
async fn on_read(ctx: Context, script: Bytes) -> Result<Bytes, ContractError> {
    let reads: Vec<Read> = from_json("the reads", &script)?;
    let mut answers = Vec::new();
    for read in reads {
        let answer = ask(&ctx, read.collection.as_deref(), &read.question).await;
        answers.push(answer.unwrap_or_else(|error| Answer::Refused(error.to_string())));
    }
    to_json("the answers", &answers)
}

async fn apply(
    ctx: &Context,
    collection: Option<&str>,
    key: &str,
    change: Change,
) -> Result<(), ContractError> {
    match (change, collection) {
        (Change::Put(value), None) => ctx.put_state(key, value).await,
        (Change::Put(value), Some(name)) => ctx.put_private(name, key, value).await,
        (Change::Delete, None) => ctx.delete_state(key).await,
        (Change::Delete, Some(name)) => ctx.delete_private(name, key).await,
        (Change::Purge, _) => ctx.purge_private(collection.unwrap_or_default(), key).await,
        (Change::Protect(msp_ids), None) => ctx.set_key_policy(key, &policy_of(&msp_ids)).await,
        (Change::Protect(msp_ids), Some(name)) => {
            ctx.set_private_key_policy(name, key, &policy_of(&msp_ids)).await
        }
    }
}

async fn ask(
    ctx: &Context,
    collection: Option<&str>,
    question: &Question,
) -> Result<Answer, ContractError> {
    match (question, collection) {
        (Question::Value(key), None) => ctx.get_state(key).await.map(value),
        (Question::Value(key), Some(name)) => ctx.get_private(name, key).await.map(value),
        (Question::Hash(key), _) => {
            ctx.get_private_hash(collection.unwrap_or_default(), key).await.map(bytes)
        }
        (Question::Policy(key), None) => ctx.key_policy(key).await.map(bytes),
        (Question::Policy(key), Some(name)) => ctx.private_key_policy(name, key).await.map(bytes),
        (Question::History(key), _) => history(ctx, key).await,
        (Question::Range(start, end), None) => rows(ctx.range(start, end).await?).await,
        (Question::Range(start, end), Some(name)) => {
            rows(ctx.private_range(name, start, end).await?).await
        }
        (Question::Query(query), None) => rows(ctx.query(&query.text()).await?).await,
        (Question::Query(query), Some(name)) => {
            rows(ctx.private_query(name, &query.text()).await?).await
        }
    }
}

async fn history(ctx: &Context, key: &str) -> Result<Answer, ContractError> {
    let writes = ctx.history(key).await?.collect().await?;
    let writes = writes.into_iter().map(|write| (write.tx_id, write.value.map(text)));
    Ok(Answer::History(writes.collect()))
}

async fn rows(query: StateQuery) -> Result<Answer, ContractError> {
    let entries = query.collect().await?;
    Ok(Answer::Rows(entries.into_iter().map(|entry| (entry.key, text(entry.value))).collect()))
}

fn value(found: Option<Bytes>) -> Answer {
    Answer::Value(found.map(text))
}

fn bytes(found: Option<Bytes>) -> Answer {
    Answer::Bytes(found.map(|found| found.to_vec()))
}

fn text(value: Bytes) -> String {
    String::from_utf8_lossy(&value).into_owned()
}
