//! Who a person is, from what a provider has stated, and why that gives no role. Pure.

use std::collections::BTreeSet;

use serde_json::Value;
use weft_model::console::Oidc;

use crate::access::{Person, TOKEN_PREFIX};

const EMAIL: &str = "email";
/// Stands before the subject that names a person whose address is not proven.
const SUBJECT_PREFIX: &str = "sub:";
/// The most groups or claims that an explanation lists, and the most characters of each.
const LISTED: usize = 20;
const LISTED_CHARS: usize = 64;

/// What a provider has stated about one subject. Each part is `null` if it did not come.
#[derive(Default)]
pub(crate) struct Claims {
    pub id_token: Value,
    pub user_info: Value,
    /// Only groups are taken from it. By default Keycloak states roles nowhere else.
    pub access_token: Value,
    /// Why UserInfo, which was asked, gave nothing.
    pub user_info_failure: Option<String>,
}

/// A person, and what may keep a role from that person.
#[derive(Debug)]
pub(crate) struct Recognized {
    pub person: Person,
    /// Sentences on what is missing although the person may have it.
    pub doubts: Vec<String>,
    /// A sentence on the groups that came.
    groups: String,
}

/// The claims name nobody.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Nobody {
    #[error("it has no usable claim {claim}; its claims are {came}")]
    Unnamed { claim: String, came: String },
    #[error(
        "the email address is not verified; verify it at the provider, or see the setting oidc.trustUnverifiedEmail"
    )]
    Unverified,
}

impl Claims {
    /// Whether no further claim could change the person.
    pub(super) fn are_complete(&self, settings: &Oidc) -> bool {
        let is_settled = |name| !needs_proof(settings) || self.verdict(name) != Verdict::Unstated;
        self.name(settings).is_some_and(is_settled) && self.groups(settings).is_some()
    }

    pub(crate) fn recognize(&self, settings: &Oidc) -> Result<Recognized, Nobody> {
        let unnamed = |claim: &str| Nobody::Unnamed { claim: claim.to_owned(), came: self.names() };
        let stated = self.name(settings).ok_or_else(|| unnamed(name_claim(settings)))?;
        let mut doubts = Vec::new();
        let verdict = if needs_proof(settings) { self.verdict(stated) } else { Verdict::Proven };
        let name = match verdict {
            Verdict::Proven => stated.to_owned(),
            Verdict::Denied => return Err(Nobody::Unverified),
            // Groups do not depend on the address. The audit log must not show it as a fact.
            Verdict::Unstated => {
                doubts.push(format!(
                    "The address {} does not count, because neither email_verified nor xms_edov is \
                     true; see the setting oidc.trustUnverifiedEmail.",
                    listed([stated].into_iter())
                ));
                let subject = self.id_token["sub"].as_str().ok_or_else(|| unnamed("sub"))?;
                format!("{SUBJECT_PREFIX}{subject}")
            }
        };
        let claim = groups_claim(settings);
        let found = self.groups(settings);
        if found.is_none() && self.has_overage(claim) {
            doubts.push(
                "The provider left the groups out, because there are too many for a token. Let it \
                 send only the groups that are assigned to this application."
                    .to_owned(),
            );
        }
        if let Some(failure) = &self.user_info_failure {
            doubts.push(format!("Claims may be missing, because UserInfo failed: {failure}."));
        }
        let groups: Vec<String> = found.into_iter().flat_map(texts).map(str::to_owned).collect();
        let words = match found {
            None => format!("No claim {claim} came; the claims are {}.", self.names()),
            Some(_) if groups.is_empty() => format!("The claim {claim} names no group."),
            Some(_) => {
                format!("The claim {claim} has {}.", listed(groups.iter().map(String::as_str)))
            }
        };
        Ok(Recognized { person: Person::Login { name, groups }, doubts, groups: words })
    }

    fn name(&self, settings: &Oidc) -> Option<&str> {
        let mut sources = [&self.id_token, &self.user_info].into_iter();
        let name = sources.find_map(|source| find(source, name_claim(settings)))?.as_str()?;
        (!name.is_empty() && !name.starts_with(TOKEN_PREFIX)).then_some(name)
    }

    fn groups(&self, settings: &Oidc) -> Option<&Value> {
        let mut sources = [&self.id_token, &self.user_info, &self.access_token].into_iter();
        sources.find_map(|source| find(source, groups_claim(settings)))
    }

    /// A source that has another address says nothing about this one.
    fn verdict(&self, address: &str) -> Verdict {
        let is_about = |source: &&Value| {
            source[EMAIL].as_str().is_none_or(|stated| stated.eq_ignore_ascii_case(address))
        };
        let states = |claim: &str, value: bool| {
            let mut sources = [&self.id_token, &self.user_info].into_iter().filter(is_about);
            sources.any(|source| flag(&source[claim]) == Some(value))
        };
        if states("email_verified", false) {
            Verdict::Denied
        } else if states("email_verified", true) || states("xms_edov", true) {
            Verdict::Proven
        } else {
            Verdict::Unstated
        }
    }

    /// Entra ID's two signs of more groups than a token takes.
    fn has_overage(&self, claim: &str) -> bool {
        self.id_token["_claim_names"].get(claim).is_some()
            || flag(&self.id_token["hasgroups"]) == Some(true)
    }

    /// The names of the claims, without those that every ID token has.
    fn names(&self) -> String {
        let sources = [&self.id_token, &self.user_info].into_iter().filter_map(Value::as_object);
        let names = sources.flat_map(|source| source.keys().map(String::as_str));
        let is_telling = |name: &&str| !["aud", "exp", "iat", "iss", "nonce"].contains(name);
        listed(names.filter(is_telling).collect::<BTreeSet<_>>().into_iter())
    }
}

impl Recognized {
    /// What came, for a person whom no role names. It reveals nothing of the roles.
    pub(crate) fn explain(&self) -> String {
        let name = listed([self.person.name().as_str()].into_iter());
        let mut sentences = vec![format!("No role names {name} or one of this person's groups.")];
        sentences.extend(self.doubts.iter().cloned());
        sentences.push(self.groups.clone());
        sentences.join(" ")
    }
}

/// What the provider says about an address.
#[derive(PartialEq, Eq)]
enum Verdict {
    Proven,
    Denied,
    Unstated,
}

fn name_claim(settings: &Oidc) -> &str {
    settings.name_claim.as_deref().unwrap_or(EMAIL)
}

fn groups_claim(settings: &Oidc) -> &str {
    settings.groups_claim.as_deref().unwrap_or("groups")
}

fn needs_proof(settings: &Oidc) -> bool {
    name_claim(settings) == EMAIL && settings.trust_unverified_email != Some(true)
}

/// The claim of a name, or at a path with dots. Names have dots too, such as URLs and client ids.
fn find<'a>(claims: &'a Value, path: &str) -> Option<&'a Value> {
    let below = |(dot, _)| find(claims.get(&path[..dot])?, &path[dot + 1..]);
    let whole = claims.get(path).filter(|value| !value.is_null());
    whole.or_else(|| path.match_indices('.').find_map(below))
}

/// Some providers write booleans as text or as digits.
fn flag(value: &Value) -> Option<bool> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_ascii_lowercase);
    match text.as_str() {
        "true" | "1" => Some(true),
        "false" | "0" => Some(false),
        _ => None,
    }
}

/// A single group may come without a list.
fn texts(value: &Value) -> impl Iterator<Item = &str> {
    value.as_array().into_iter().flatten().chain([value]).filter_map(Value::as_str)
}

/// Quoted, so that spaces and slashes show, and control characters stay text.
fn listed<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    let more = names.len().saturating_sub(LISTED);
    let quote = |name: &str| match name.char_indices().nth(LISTED_CHARS) {
        Some((end, _)) => format!("{:?}…", &name[..end]),
        None => format!("{name:?}"),
    };
    let shown = names.take(LISTED).map(quote).collect::<Vec<_>>().join(", ");
    if more == 0 { shown } else { format!("{shown} and {more} more") }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ADA: &str = "ada@example.com";

    fn settings(mut more: Value) -> Oidc {
        more["issuer"] = "https://id.example".into();
        more["clientId"] = "console".into();
        serde_json::from_value(more).unwrap()
    }

    /// Ada's ID token with further claims.
    fn claims(more: Value) -> Claims {
        let mut id_token = json!({"sub": "7", "email": ADA});
        id_token.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        Claims { id_token, ..Claims::default() }
    }

    fn name(claims: &Claims, more: Value) -> Result<String, Nobody> {
        claims.recognize(&settings(more)).map(|found| found.person.name())
    }

    #[test]
    fn an_address_names_a_person_only_with_proof() {
        for (claim, value, expected) in [
            ("email_verified", json!(true), Ok(ADA)),
            ("email_verified", json!("true"), Ok(ADA)),
            ("xms_edov", json!(true), Ok(ADA)),
            ("xms_edov", json!("1"), Ok(ADA)),
            ("xms_edov", json!(false), Ok("sub:7")),
            ("email_verified", json!(null), Ok("sub:7")),
            ("email_verified", json!("yes"), Ok("sub:7")),
            ("email_verified", json!(false), Err(Nobody::Unverified)),
            ("email_verified", json!("False"), Err(Nobody::Unverified)),
        ] {
            let claims = claims(json!({claim: value}));
            assert_eq!(name(&claims, json!({})), expected.map(str::to_owned), "{claim}: {value}");
            assert_eq!(name(&claims, json!({"trustUnverifiedEmail": true})).unwrap(), ADA);
            assert_eq!(name(&claims, json!({"nameClaim": "sub"})).unwrap(), "7");
        }
    }

    #[test]
    fn the_proof_of_another_address_proves_nothing() {
        let mut thin = claims(json!({"groups": []}));
        assert!(!thin.are_complete(&settings(json!({}))));
        thin.user_info = json!({"email": "eve@example.com", "email_verified": true});
        assert_eq!(name(&thin, json!({})).unwrap(), "sub:7");
        thin.user_info["email"] = ADA.into();
        assert_eq!(name(&thin, json!({})).unwrap(), ADA);
    }

    #[test]
    fn a_tokens_name_is_nobody() {
        let claims = claims(json!({"email": "token:ci", "email_verified": true}));
        assert!(matches!(name(&claims, json!({})), Err(Nobody::Unnamed { .. })));
    }

    #[test]
    fn groups_are_found_by_a_name_or_a_path() {
        let claims = claims(json!({
            "groups": "one",
            "https://example.com/groups": ["url"],
            "realm_access": {"roles": ["realm", 7]},
            "resource_access": {"ledger.example": {"roles": ["client"]}},
        }));
        for (claim, expected) in [
            ("groups", &["one"][..]),
            ("https://example.com/groups", &["url"]),
            ("realm_access.roles", &["realm"]),
            ("resource_access.ledger.example.roles", &["client"]),
            ("realm_access", &[]),
            ("realm_access.", &[]),
        ] {
            let found = claims.recognize(&settings(json!({"groupsClaim": claim}))).unwrap();
            let Person::Login { groups, .. } = found.person else { panic!("{claim}") };
            assert_eq!(groups, expected, "{claim}");
        }
    }

    #[test]
    fn an_explanation_says_what_came() {
        let many: Vec<String> = (0..25).map(|number| format!("g{number}")).collect();
        for (more, expected) in [
            (
                json!({"roles": []}),
                r#"No claim groups came; the claims are "email", "roles", "sub"."#,
            ),
            (json!({"groups": ["/audit", "a\nb"]}), r#"has "/audit", "a\nb"."#),
            (json!({"groups": many}), r#""g19" and 5 more."#),
            (json!({"_claim_names": {"groups": "src1"}}), "too many for a token"),
            (json!({"hasgroups": true}), "too many for a token"),
            (json!({}), r#"The address "ada@example.com" does not count"#),
        ] {
            let words = claims(more).recognize(&settings(json!({}))).unwrap().explain();
            assert!(words.contains(expected), "{words}");
        }
    }
}
