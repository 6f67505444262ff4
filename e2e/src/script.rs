//! What tests ask of `weft-scripted-contract`, and what it answers. It does what the sample contract
//! cannot: several private writes in one transaction, key-level policies, and every kind of read.

use serde::{Deserialize, Serialize};
use serde_json::json;
use weft_contract::{KeyPolicy, Role};

/// The function that carries out a [`Write`]. It takes that as transient data under the same name, and
/// returns the [`Answer`] to its query, if it has one.
pub const WRITE: &str = "Write";

/// The function that takes a list of [`Read`], and returns an [`Answer`] for each.
pub const READ: &str = "Read";

/// One transaction.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Write {
    /// The name of its event.
    pub event: String,
    /// The collection of its keys; `None` for the public state.
    pub collection: Option<String>,
    /// Its keys, each at most once.
    pub changes: Vec<(String, Change)>,
    /// A query of the public state.
    pub query: Option<Query>,
}

/// What a transaction does to a key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    /// Sets its value.
    Put(String),
    /// Deletes it.
    Delete,
    /// Deletes a private key with its earlier values.
    Purge,
    /// Sets its policy to the [`policy_of`] these MSP ids.
    Protect(Vec<String>),
}

/// A question about a collection or the public state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Read {
    /// `None` for the public state.
    pub collection: Option<String>,
    /// The question.
    pub question: Question,
}

/// A kind of read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Question {
    /// A key's value.
    Value(String),
    /// The hash of a private key's value.
    Hash(String),
    /// A key's own endorsement policy.
    Policy(String),
    /// A public key's history.
    History(String),
    /// The keys from the first up to the second.
    Range(String, String),
    /// A rich query.
    Query(Query),
}

/// A rich query for the values whose field is above a number.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Query {
    /// The field.
    pub field: String,
    /// The number.
    pub above: u64,
    /// Whether the rows are sorted by the field, the greatest first. That needs an index.
    pub is_sorted: bool,
}

impl Query {
    /// The query in CouchDB's language.
    pub fn text(&self) -> String {
        let field = self.field.as_str();
        let mut query = json!({"selector": {field: {"$gt": self.above}}});
        if self.is_sorted {
            query["sort"] = json!([{field: "desc"}]);
        }
        query.to_string()
    }
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// A value; `None` if the key does not exist.
    Value(Option<String>),
    /// A hash or an encoded policy.
    Bytes(Option<Vec<u8>>),
    /// Keys with their values, in the peer's order.
    Rows(Vec<(String, String)>),
    /// Ids of transactions with the values that they wrote, the newest first.
    History(Vec<(String, Option<String>)>),
    /// The peer's error.
    Refused(String),
}

/// The policy that needs a peer of each of these organizations.
pub fn policy_of(msp_ids: &[String]) -> KeyPolicy {
    KeyPolicy::all_of(msp_ids.iter().map(|id| (id.as_str(), Role::Peer)))
}
