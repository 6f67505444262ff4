//! Statements and sources for a channel's board.

use std::time::Duration;

use weft_config::Bundle;
use weft_config::statement::Statement;
use weft_protos::board::{self, Code, SignedStatement, Source, Sources};
use weft_types::Timestamp;

use crate::org::Org;

/// How long the statements of tests count.
pub const LIFETIME: Duration = Duration::from_secs(3600);

/// A statement on the channel `supply` without votes, made at `now`.
#[must_use]
pub fn body(topic: &str, serial: u64, now: Timestamp) -> board::Statement {
    board::Statement {
        channel: "supply".to_owned(),
        topic: topic.to_owned(),
        serial,
        expires: now.saturating_add(LIFETIME).seconds(),
        ..board::Statement::default()
    }
}

/// The same statement, longer by about this many bytes.
#[must_use]
pub fn padded(body: board::Statement, bytes: usize) -> board::Statement {
    board::Statement { code: Some(Code { sequence: 1, digest: "x".repeat(bytes) }), ..body }
}

/// A statement that the organization's administrator has signed.
#[must_use]
pub fn signed(org: &Org, body: board::Statement) -> SignedStatement {
    let statement = Statement::sign(&org.msp_id, body, &org.admin);
    statement.expect("a statement can be signed").signed().clone()
}

/// The orderers of a config.
#[must_use]
pub fn sources(bundle: &Bundle) -> Sources {
    let orgs = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let organizations = orgs.map(|found| Source {
        msp_id: found.org.msp_id.to_string(),
        endpoints: found.endpoints.iter().map(ToString::to_string).collect(),
        tls_roots: found.org.tls_root_certs().to_vec(),
    });
    Sources { sequence: bundle.sequence(), organizations: organizations.collect() }
}
