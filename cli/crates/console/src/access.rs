//! Who may see and do what. Pure. Nobody may do anything that no role allows.

use std::collections::BTreeMap;

use weft_api::{ConsolePermission, ConsoleRole};
use weft_model::console::ALL_CHANNELS;

/// Stands before the name of an API token wherever people's names stand.
pub(crate) const TOKEN_PREFIX: &str = "token:";

/// Who makes a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Person {
    /// The person who started a console that has no login.
    Owner,
    /// The holder of an API token.
    Token { name: String },
    /// A person who logged in by OpenID Connect.
    Login { name: String, groups: Vec<String> },
}

/// What a person may do on one channel, besides reading it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Grant {
    /// The collections whose private values the person may read.
    pub collections: Vec<String>,
    /// Each permission, with the identity of the first role that gives it.
    pub permissions: BTreeMap<ConsolePermission, Option<String>>,
}

impl Person {
    /// The name in pages and in the audit log.
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Owner => "local".to_owned(),
            Self::Token { name } => format!("{TOKEN_PREFIX}{name}"),
            Self::Login { name, .. } => name.clone(),
        }
    }

    /// Whether a role is this person's. A console without a login has one role, the owner's.
    pub(crate) fn has(&self, role: &ConsoleRole) -> bool {
        match self {
            Self::Owner => true,
            Self::Token { name } => role.tokens.contains(name),
            Self::Login { name, groups } => {
                role.people.contains(name) || role.groups.iter().any(|group| groups.contains(group))
            }
        }
    }

    /// The sum of the person's roles on a channel; `None` if none lets the person read it.
    pub(crate) fn grant(&self, roles: &[ConsoleRole], channel: &str) -> Option<Grant> {
        let covers =
            |role: &ConsoleRole| role.channels.iter().any(|id| id == channel || id == ALL_CHANNELS);
        let mut sum: Option<Grant> = None;
        for role in roles.iter().filter(|role| self.has(role) && covers(role)) {
            let grant = sum.get_or_insert_default();
            grant.collections.extend(role.collections.iter().cloned());
            for permission in &role.allow {
                grant.permissions.entry(*permission).or_insert_with(|| role.identity.clone());
            }
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use ConsolePermission::{Query, Submit};

    use super::*;

    fn roles() -> Vec<ConsoleRole> {
        let yaml = "
            - {name: read, groups: [staff], tokens: [ci], channels: ['*']}
            - {name: sell, people: [ada], channels: [supply], allow: [Submit], identity: shop,
               collections: [asset/prices]}
            - {name: more, people: [ada], channels: [supply], allow: [Query, Submit], identity: app}";
        serde_yaml::from_str(yaml).unwrap()
    }

    fn login(name: &str, groups: &[&str]) -> Person {
        Person::Login {
            name: name.to_owned(),
            groups: groups.iter().map(ToString::to_string).collect(),
        }
    }

    #[test]
    fn roles_add_up_on_their_own_channels() {
        let ada = login("ada", &["staff"]);
        let grant = ada.grant(&roles(), "supply").unwrap();
        let expected = [(Query, Some("app".to_owned())), (Submit, Some("shop".to_owned()))];
        assert_eq!(grant.permissions, expected.into());
        assert_eq!(grant.collections, ["asset/prices"]);
        assert_eq!(ada.grant(&roles(), "audit"), Some(Grant::default()));
        assert_eq!(login("ada", &[]).grant(&roles(), "audit"), None);
    }

    #[test]
    fn names_of_people_groups_and_tokens_do_not_mix() {
        let token = |name: &str| Person::Token { name: name.to_owned() };
        for person in [login("ci", &[]), login("staff", &["ada"]), token("ada"), token("staff")] {
            assert_eq!(person.grant(&roles(), "supply"), None, "{person:?}");
        }
        assert_eq!(token("ci").grant(&roles(), "supply"), Some(Grant::default()));
    }
}
