//! The settings file of `weft console`, which the operator writes for an organization's console.
//! `docs/reference/console-settings.md` describes it. Relative paths start at the file's directory.

use std::collections::BTreeMap;
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_api::{ConsoleLimits, ConsolePermission, ConsoleRole};
use weft_settings::LogFormat;

/// The port of a console, unless its settings name another.
pub const PORT: u16 = 7080;

/// Stands for every channel in a role.
pub const ALL_CHANNELS: &str = "*";

/// The settings of a console.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Settings {
    /// `host:port`; loopback and [`PORT`] when absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listen: Option<String>,
    /// The address at which people open it, such as `https://ledger.example`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Further names that the `Host` header may have, besides those of loopback.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// Origins whose pages may call the API with a token, such as `https://app.example`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub origins: Vec<String>,
    /// `host:port` at which `/metrics` needs no login.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metrics_listen: Option<String>,
    /// Serves HTTPS with this certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<KeyPair>,
    /// A connection profile of Fabric.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<PathBuf>,
    /// The identity that reads the ledger; the profile's own when absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<Identity>,
    /// The identities that roles name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub identities: BTreeMap<String, Identity>,
    /// Where the index is.
    pub database: Database,
    /// Deletes a channel's index if the peers have another ledger, and indexes theirs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace_other_ledger: Option<bool>,
    /// The channels to follow; all of the organization's peers when empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub channels: Vec<String>,
    /// Collections whose private values are stored, each as `CHAINCODE/COLLECTION`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub collections: Vec<String>,
    /// A directory of signed config updates that are not submitted yet, one in each file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pending_updates: Option<PathBuf>,
    /// The organization's record of issued certificates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issued: Option<PathBuf>,
    /// Login by OpenID Connect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oidc: Option<Oidc>,
    /// The file of each API token, by its name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tokens: BTreeMap<String, PathBuf>,
    /// Who may see and do what.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<ConsoleRole>,
    /// Where webhooks may go.
    pub webhooks: Webhooks,
    /// Limits of requests.
    pub limits: ConsoleLimits,
    /// Form of the log's lines.
    pub log_format: LogFormat,
}

/// A certificate and its key, as PEM files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeyPair {
    /// The certificate.
    pub cert: PathBuf,
    /// Its key.
    pub key: PathBuf,
}

/// An identity of the profile's organization.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Identity {
    /// Its certificate.
    pub cert: PathBuf,
    /// Its key file, which may name a token or a remote signer.
    pub key: PathBuf,
    /// Its certificate for nodes that ask for one in TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<KeyPair>,
}

/// Where the index is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Database {
    /// An SQLite file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<PathBuf>,
    /// A file with the URL of a PostgreSQL database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url_file: Option<PathBuf>,
    /// The CAs of PostgreSQL's certificate; the public ones when absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// The certificate for a PostgreSQL server that asks for one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<KeyPair>,
}

/// An OpenID Connect provider, and the console as its client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Oidc {
    /// The provider's issuer URL.
    pub issuer: String,
    /// The client's id.
    pub client_id: String,
    /// A file with the client's secret; a public client has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_secret_file: Option<PathBuf>,
    /// The CAs of the provider's certificate; the public ones when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// Scopes besides `openid`. When absent: `email`, `profile`, and `groups` if the provider lists it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scopes: Option<Vec<String>>,
    /// The claim that names a person; `email` when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name_claim: Option<String>,
    /// The claim that lists a person's groups, or a path such as `realm_access.roles`; `groups` when
    /// absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups_claim: Option<String>,
    /// Accepts an address that the provider does not mark as verified. Set it only if nobody can
    /// choose their own address there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust_unverified_email: Option<bool>,
}

/// Where webhooks may go.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Webhooks {
    /// A webhook's URL must be one of these, or lie below one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub allow: Vec<String>,
    /// The CAs of the receivers' certificates; the public ones when absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
}

impl Settings {
    /// Whether people log in. Otherwise the console is one person's, on loopback.
    pub fn has_login(&self) -> bool {
        self.oidc.is_some() || !self.tokens.is_empty()
    }

    /// What is wrong between the settings, a sentence for each fault.
    pub fn faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        if self.oidc.is_some() && self.url.is_none() {
            faults.push("oidc needs url, to which the provider sends people back".to_owned());
        }
        if !self.roles.is_empty() && !self.has_login() {
            faults.push("roles need a login: set oidc or tokens".to_owned());
        }
        if self.database.path.is_some() && self.database.url_file.is_some() {
            faults.push("database has both path and urlFile: keep one".to_owned());
        }
        if self.limits.idle_seconds == Some(0) {
            faults.push("limits.idleSeconds must be at least 1".to_owned());
        }
        for collection in self.collections.iter().filter(|name| split_collection(name).is_none()) {
            faults.push(format!("collection {collection:?} must be CHAINCODE/COLLECTION"));
        }
        for role in &self.roles {
            let of_role = self.faults_of(role).into_iter();
            faults.extend(of_role.map(|fault| format!("role {:?} {fault}", role.name)));
        }
        faults
    }

    fn faults_of(&self, role: &ConsoleRole) -> Vec<String> {
        let mut faults = Vec::new();
        let calls = [ConsolePermission::Query, ConsolePermission::Submit];
        match &role.identity {
            Some(name) if !self.identities.contains_key(name) => {
                faults.push(format!("names the unknown identity {name:?}"));
            }
            None if calls.iter().any(|call| role.allow.contains(call)) => {
                faults.push("needs an identity to sign its calls".to_owned());
            }
            _ => {}
        }
        if self.oidc.is_none() && !(role.people.is_empty() && role.groups.is_empty()) {
            faults.push("names people or groups, which need oidc".to_owned());
        }
        let is_malformed =
            |name: &&String| name.split('/').take(2).any(|part| part.is_empty() || part == "*");
        for name in role.contracts.iter().flatten().filter(is_malformed) {
            faults.push(format!("names {name:?}, which must be CHAINCODE or CHAINCODE/FUNCTION"));
        }
        for token in role.tokens.iter().filter(|name| !self.tokens.contains_key(*name)) {
            faults.push(format!("names the unknown token {token:?}"));
        }
        for name in role.collections.iter().filter(|name| !self.collections.contains(name)) {
            faults.push(format!("names {name:?}, which is not among the console's collections"));
        }
        faults
    }
}

/// The chaincode and the collection of `CHAINCODE/COLLECTION`.
pub fn split_collection(name: &str) -> Option<(&str, &str)> {
    name.split_once('/').filter(|(chaincode, collection)| {
        !chaincode.is_empty() && !collection.is_empty() && !collection.contains('/')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faults(yaml: &str) -> Vec<String> {
        weft_yaml::from_str::<Settings>(yaml).unwrap().faults()
    }

    #[test]
    fn sound_settings_have_no_fault() {
        let yaml = "
            tokens: {ci: ci.token}
            identities: {app: {cert: a.pem, key: a.key}}
            collections: [asset/prices]
            roles:
              - {name: ci, tokens: [ci], channels: ['*'], allow: [Submit], identity: app,
                 collections: [asset/prices]}";
        assert_eq!(faults(yaml), Vec::<String>::new());
    }

    #[test]
    fn every_fault_is_named() {
        let yaml = "
            collections: [prices]
            database: {path: a.db, urlFile: url}
            roles:
              - {name: a, people: [ada], tokens: [ci], channels: [], allow: [Query]}
              - {name: b, channels: [], identity: app, collections: [asset/prices], contracts: [asset/*]}";
        let expected = [
            "roles need a login: set oidc or tokens",
            "database has both path and urlFile: keep one",
            r#"collection "prices" must be CHAINCODE/COLLECTION"#,
            r#"role "a" needs an identity to sign its calls"#,
            r#"role "a" names people or groups, which need oidc"#,
            r#"role "a" names the unknown token "ci""#,
            r#"role "b" names the unknown identity "app""#,
            r#"role "b" names "asset/*", which must be CHAINCODE or CHAINCODE/FUNCTION"#,
            r#"role "b" names "asset/prices", which is not among the console's collections"#,
        ];
        assert_eq!(faults(yaml), expected);
        let oidc = faults("oidc: {issuer: 'https://id.example', clientId: console}");
        assert_eq!(oidc, ["oidc needs url, to which the provider sends people back"]);
    }
}
