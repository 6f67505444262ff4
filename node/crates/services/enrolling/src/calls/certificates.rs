//! `certificates`: those of the caller's affiliation, by owner, number and dates.

use serde_json::{Value, json};

use crate::authentication::Call;
use crate::error::Refusal;
use crate::request::{Span, number};
use crate::rights::REVOKER;

pub(crate) fn list(call: &mut Call<'_>) -> Result<Value, Refusal> {
    let (caller, request, registry) = (call.caller(), call.request, &call.registry);
    caller.needs(REVOKER).or_else(|_| caller.is_registrar())?;
    let given = |name| Some(request.parameter(name)).filter(|value| !value.is_empty());
    let span =
        |start, end| Span::parse(&request.parameter(start), &request.parameter(end), call.now);
    let (revoked, expired) =
        (span("revoked_start", "revoked_end")?, span("expired_start", "expired_end")?);
    let (not_revoked, not_expired) = (request.flag("notrevoked")?, request.flag("notexpired")?);
    let (id, aki) = (given("id"), given("aki").as_deref().map(number));

    let mut found = match given("serial") {
        Some(serial) => registry.certificate(&number(&serial))?.into_iter().collect(),
        None => registry.certificates(id.as_deref())?,
    };
    found.retain(|one| id.as_ref().is_none_or(|id| *id == one.owner));
    found.retain(|one| aki.as_ref().is_none_or(|aki| *aki == one.aki));
    found.retain(|one| revoked.contains(one.revoked) && expired.contains(Some(one.expires)));
    found.retain(|one| !not_revoked || one.revoked.is_none());
    found.retain(|one| !not_expired || call.now.seconds() <= one.expires);
    let mut certificates = Vec::new();
    for one in found {
        // Those of removed identities belong to the root.
        let affiliation = registry.find_identity(&one.owner)?.map(|owner| owner.affiliation);
        if caller.affiliation.contains(&affiliation.unwrap_or_default()) {
            certificates.push(json!({"PEM": one.pem}));
        }
    }
    Ok(json!({ "certs": certificates }))
}
