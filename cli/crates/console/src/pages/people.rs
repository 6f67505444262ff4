//! People on the pages: their list, and all that is known of one.

use serde_json::{Value, json};

use super::answers::{listed, run, with};
use super::display::Extent;
use super::transactions;
use crate::operations::config;
use crate::operations::identities::{self, OneIdentity};
use crate::operations::parameters::Answer;
use crate::operations::people::{self, Named};
use crate::scope::Scope;

/// A person's page has so many transactions and config updates, and a link to all.
const RECENT: u16 = 6;

pub(super) async fn all(scope: Scope, _: Extent) -> Answer<Value> {
    Ok(json!({ "list": listed(run(&scope, people::people).await)? }))
}

pub(super) async fn one(scope: Scope, _: Extent) -> Answer<Value> {
    let limit = || ("limit", RECENT.to_string());
    if let Some(identity) = scope.get("identity").map(str::to_owned) {
        let found = identities::identity(scope.clone(), OneIdentity { identity }).await?;
        let signer = &found.identity.signer;
        // Such an identity belongs to no person, as with Idemix. And a very long name is stored shortened.
        if signer.name.is_empty() || signer.name.ends_with('…') {
            let recent =
                transactions::list(&with(&scope, [("creator", signer.id.clone()), limit()]))
                    .await?;
            return Ok(
                json!({"filter": {"creator": signer.id}, "recent": recent, "person": found}),
            );
        }
    }
    let person = run(&scope, people::person).await?;
    let Named { name, msp_id } = &person.named;
    let of = |parameter| {
        with(&scope, [(parameter, name.clone()), ("organization", msp_id.clone()), limit()])
    };
    Ok(json!({
        "filter": {"creator": name, "organization": msp_id},
        "recent": listed(transactions::list(&of("creator")).await)?,
        "updates": run(&of("signer"), config::versions).await?,
        "list": run(&scope, people::certificates).await?,
        "person": person,
    }))
}
