//! The HTTP API. One table gives both the routes and the OpenAPI document.

mod adopted;
mod components;
mod document;
pub(crate) mod fuzzing;
mod portable;
mod routes;
mod streams;
mod typed;

use std::sync::Arc;

use axum::Router;

use self::routes::{Change, Routes};
use crate::app::App;
use crate::operations::{
    calls, certificates, config, contracts, dry_run, explanation, identities, ledger, metadata,
    overview, pending, people, proof, proposals, search, state, webhooks,
};

pub(crate) use self::streams::heights;

pub(crate) fn router() -> Router<Arc<App>> {
    table().into_router()
}

/// Paths start at a channel.
fn table() -> Routes {
    let mut routes = Routes::new();
    routes.get("", "getChannel", "How much of a channel is indexed", overview::channel);
    routes.get(
        "/health",
        "getHealth",
        "Whether a channel is healthy, and if not, why",
        overview::health,
    );
    routes.get("/nodes", "listNodes", "The peers and orderers of a channel", overview::nodes);
    routes.get(
        "/activity",
        "getActivity",
        "Transactions and latency in recent periods",
        overview::activity,
    );
    routes.get("/search", "search", "Find a block, transaction, key or identity", search::search);

    routes.get("/blocks", "listBlocks", "Blocks, newest first", ledger::blocks);
    routes.get("/blocks/{block}", "getBlock", "A block", ledger::block);
    routes.get(
        "/transactions",
        "listTransactions",
        "Transactions, newest first",
        ledger::transactions,
    );
    routes.get(
        "/transactions/{transaction}",
        "getTransaction",
        "A transaction, its reads and writes",
        explanation::transaction,
    );
    routes.get(
        "/transactions/{transaction}/proof",
        "getProof",
        "A transaction's proof, for `weft verify-proof`",
        proof::proof,
    );
    routes.get("/events", "listEvents", "Events of contracts, newest first", ledger::events);
    routes.stream(
        "/streams/blocks",
        "streamBlocks",
        "Blocks as server-sent events",
        streams::blocks,
    );
    routes.stream(
        "/streams/events",
        "streamEvents",
        "Events of contracts as server-sent events",
        streams::events,
    );

    routes.get(
        "/namespaces",
        "listNamespaces",
        "The contracts and collections that have keys",
        state::namespaces,
    );
    routes.get("/keys", "listKeys", "Keys and values, by prefix or by selector", state::keys);
    routes.get("/key", "getKey", "The current value of a key", state::key);
    routes.get("/history", "getHistory", "The changes of a key, newest first", state::history);
    routes.get("/deletions", "listDeletions", "Deletes and purges, newest first", state::deletions);

    routes.get("/people", "listPeople", "People, by name", people::people);
    routes.get("/person", "getPerson", "A person", people::person);
    routes.get(
        "/person/certificates",
        "listPersonCertificates",
        "A person's certificates, the last to expire first",
        people::certificates,
    );
    routes.get("/identities", "listIdentities", "Identities, by name", identities::identities);
    routes.get("/identities/{identity}", "getIdentity", "An identity", identities::identity);
    routes.get(
        "/certificates",
        "listCertificates",
        "Certificates, by expiry",
        certificates::certificates,
    );
    routes.get("/config", "getConfig", "The config of a channel", config::config);
    routes.get(
        "/config/versions",
        "listConfigs",
        "The versions of the config, newest first",
        config::versions,
    );
    routes.get(
        "/config/differences",
        "compareConfigs",
        "What differs between two versions",
        config::differences,
    );
    routes.get(
        "/config/pending",
        "listPendingUpdates",
        "Config updates that are being signed",
        pending::pending,
    );
    routes.get(
        "/proposals",
        "listProposals",
        "What the channel's owners propose, and whom each proposal waits for",
        proposals::proposals,
    );

    routes.get(
        "/contracts",
        "listContracts",
        "Contracts, their definitions and approvals",
        contracts::contracts,
    );
    routes.get("/contracts/{chaincode}", "getContract", "A contract", contracts::contract);
    routes.get(
        "/contracts/{chaincode}/indexes",
        "listIndexes",
        "A contract's indexes at a Weft peer",
        contracts::indexes,
    );
    routes.get(
        "/contracts/{chaincode}/functions",
        "listFunctions",
        "The functions in a contract's metadata",
        metadata::functions,
    );
    routes.get(
        "/contracts/{chaincode}/openapi.json",
        "getContractDocument",
        "The OpenAPI document of its typed routes",
        typed::document,
    );
    routes.post(
        "/contracts/{chaincode}/query",
        "query",
        "Call any function without a transaction",
        calls::query,
    );
    routes.post(
        "/contracts/{chaincode}/query/{function}",
        "queryFunction",
        "The same with named arguments",
        calls::query_typed,
    );
    routes.post(
        "/contracts/{chaincode}/dry-run",
        "dryRun",
        "What a submit would write, without a transaction",
        dry_run::dry_run,
    );
    routes.post(
        "/contracts/{chaincode}/submit",
        "submit",
        "Submit a transaction, and wait for its commit",
        calls::submit,
    );
    routes.post(
        "/contracts/{chaincode}/submit/{function}",
        "submitFunction",
        "The same with named arguments",
        calls::submit_typed,
    );

    routes.get("/webhooks", "listWebhooks", "Webhooks and their checkpoints", webhooks::list);
    routes.post("/webhooks", "createWebhook", "Create a webhook", webhooks::create);
    routes.change(
        (Change::Post, "/webhooks/{webhook}/resume"),
        "resumeWebhook",
        "Resume a webhook that is stopped, or waits after a failure",
        webhooks::resume,
    );
    routes.change(
        (Change::Delete, "/webhooks/{webhook}"),
        "deleteWebhook",
        "Delete a webhook",
        webhooks::delete,
    );
    routes.get("/audit", "listAuditEntries", "Who submitted what, newest first", ledger::audit);
    routes
}
