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
    /// Each permission, with the roles that give it, in their order.
    pub permissions: BTreeMap<ConsolePermission, Vec<Right>>,
}

/// One role's part in a permission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Right {
    /// The identity that signs its calls.
    pub identity: Option<String>,
    /// `CHAINCODE` or `CHAINCODE/FUNCTION`; `None` for all.
    contracts: Option<Vec<String>>,
    /// Whether its role allows queries.
    has_query: bool,
}

impl Right {
    fn covers(&self, chaincode: &str, function: &str) -> bool {
        self.functions(chaincode).any(|name| name.is_none_or(|name| name == function))
    }

    /// The functions that it has of a contract; `None` stands for all of them.
    fn functions<'a>(&'a self, chaincode: &'a str) -> impl Iterator<Item = Option<&'a str>> {
        let listed =
            self.contracts.iter().flatten().filter_map(move |name| match name.split_once('/') {
                Some((contract, function)) => (contract == chaincode).then_some(Some(function)),
                None => (name == chaincode).then_some(None),
            });
        listed.chain(self.contracts.is_none().then_some(None))
    }
}

impl Grant {
    /// The first right that allows a call.
    pub(crate) fn right<'a>(
        &'a self,
        permission: ConsolePermission,
        chaincode: &'a str,
        function: &str,
    ) -> Option<&'a Right> {
        self.rights(permission).find(|right| right.covers(chaincode, function))
    }

    /// A dry run shows what the identity of submits can read, and leaves no trace. So that same
    /// identity must be allowed to query.
    pub(crate) fn may_try(&self, chaincode: &str, function: &str) -> bool {
        self.right(ConsolePermission::Submit, chaincode, function).is_some_and(|submit| {
            self.rights(ConsolePermission::Query)
                .any(|query| query.identity == submit.identity && query.covers(chaincode, function))
        })
    }

    pub(crate) fn may(
        &self,
        permission: ConsolePermission,
        chaincode: &str,
        function: &str,
    ) -> bool {
        self.right(permission, chaincode, function).is_some()
    }

    /// Whether it allows any function of a contract.
    pub(crate) fn may_some(&self, permission: ConsolePermission, chaincode: &str) -> bool {
        self.rights(permission).any(|right| right.functions(chaincode).next().is_some())
    }

    /// Whether a role names this very function for submits alone, so that its result is meant to be
    /// public. A role that also allows queries may name it for those.
    pub(crate) fn publishes(&self, chaincode: &str, function: &str) -> bool {
        let mut rights = self.rights(ConsolePermission::Submit).filter(|right| !right.has_query);
        rights.any(|right| right.functions(chaincode).any(|name| name == Some(function)))
    }

    fn rights(&self, permission: ConsolePermission) -> impl Iterator<Item = &Right> {
        self.permissions.get(&permission).into_iter().flatten()
    }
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
                // Providers differ in the case of an address; other names are exact.
                let is_named = |person: &String| {
                    person == name || (person.contains('@') && person.eq_ignore_ascii_case(name))
                };
                role.people.iter().any(is_named)
                    || role.groups.iter().any(|group| groups.contains(group))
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
                let right = Right {
                    identity: role.identity.clone(),
                    contracts: role.contracts.clone(),
                    has_query: role.allow.contains(&ConsolePermission::Query),
                };
                grant.permissions.entry(*permission).or_default().push(right);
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
        let signer = |permission| grant.right(permission, "asset", "Put")?.identity.as_deref();
        assert_eq!([Query, Submit].map(signer), [Some("app"), Some("shop")]);
        assert_eq!(grant.collections, ["asset/prices"]);
        assert_eq!(ada.grant(&roles(), "audit"), Some(Grant::default()));
        assert_eq!(login("ada", &[]).grant(&roles(), "audit"), None);
    }

    #[test]
    fn a_role_is_limited_to_its_contracts_and_functions() {
        let yaml = "
            - {name: a, people: [ada@example.com], channels: ['*'], allow: [Submit], identity: shop,
               contracts: [asset/Put, orders]}
            - {name: b, people: [ada@example.com], channels: ['*'], allow: [Query], contracts: []}";
        let roles: Vec<ConsoleRole> = serde_yaml::from_str(yaml).unwrap();
        let grant = login("Ada@Example.com", &[]).grant(&roles, "supply").unwrap();
        assert!(grant.may(Submit, "asset", "Put") && grant.may(Submit, "orders", "Any"));
        for (chaincode, function) in
            [("asset", "put"), ("asset", "X:Put"), ("asset/Put", ""), ("coin", "Put")]
        {
            assert!(!grant.may(Submit, chaincode, function), "{chaincode} {function}");
        }
        assert!(grant.publishes("asset", "Put") && !grant.publishes("orders", "Any"));
        assert!(grant.may_some(Submit, "asset") && !grant.may_some(Query, "asset"));
    }

    #[test]
    fn a_dry_run_needs_one_identity_that_may_query_and_submit() {
        let may_try = |roles: &[ConsoleRole]| {
            login("ada", &[]).grant(roles, "supply").unwrap().may_try("asset", "Put")
        };
        assert!(!may_try(&roles()));
        assert!(!may_try(&roles()[..2]));
        assert!(may_try(&roles()[2..]));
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
