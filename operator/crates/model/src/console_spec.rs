//! The settings that follow from an organization's `spec.console`.

use std::path::PathBuf;

use weft_api::{ConsoleDatabase, ConsoleOidc, ConsoleSpec, ConsoleToken, SecretRef};

use crate::console::{Database, Identity, KeyPair, Oidc, Settings, Webhooks};

impl Settings {
    /// The settings of a spec, without those that depend on where the console runs. `file` returns
    /// the path of a Secret's key, and `identity` the files of a user.
    pub fn of(
        spec: &ConsoleSpec,
        file: impl Fn(&SecretRef, &str) -> PathBuf,
        identity: impl Fn(&str) -> Identity,
    ) -> Settings {
        let ca = |secret: Option<&SecretRef>| secret.map(|secret| file(secret, ConsoleSpec::CA));
        let pair = |secret: &SecretRef| KeyPair {
            cert: file(secret, ConsoleSpec::TLS_CERT),
            key: file(secret, ConsoleSpec::TLS_KEY),
        };
        let database = spec.database.as_ref().map(|database| Database {
            path: None,
            url_file: Some(file(&database.secret_ref, ConsoleDatabase::URL)),
            ca: ca(database.ca_secret_ref.as_ref()),
            tls: database.tls_secret_ref.as_ref().map(pair),
        });
        let oidc = spec.oidc.as_ref().map(|oidc| Oidc {
            issuer: oidc.issuer.clone(),
            client_id: oidc.client_id.clone(),
            client_secret_file: oidc
                .client_secret_ref
                .as_ref()
                .map(|secret| file(secret, ConsoleOidc::CLIENT_SECRET)),
            ca: ca(oidc.ca_secret_ref.as_ref()),
            scopes: oidc.scopes.clone(),
            name_claim: oidc.name_claim.clone(),
            groups_claim: oidc.groups_claim.clone(),
            trust_unverified_email: oidc.trust_unverified_email,
        });
        let webhooks = spec.webhooks.as_ref().map(|webhooks| Webhooks {
            allow: webhooks.allow.clone(),
            ca: ca(webhooks.ca_secret_ref.as_ref()),
        });
        let token = |token: &ConsoleToken| {
            (token.name.clone(), file(&token.secret_ref, ConsoleToken::TOKEN))
        };
        Settings {
            url: spec.url.clone(),
            hosts: spec.hosts.clone(),
            origins: spec.origins.clone(),
            tls: spec.tls_secret_ref.as_ref().map(pair),
            replace_other_ledger: spec.replace_other_ledger,
            identity: Some(identity(spec.reader())),
            identities: spec.signers().map(|user| (user.to_owned(), identity(user))).collect(),
            database: database.unwrap_or_default(),
            channels: spec.channels.clone(),
            collections: spec.collections.clone(),
            oidc,
            tokens: spec.tokens.iter().map(token).collect(),
            roles: spec.roles.clone(),
            webhooks: webhooks.unwrap_or_default(),
            limits: spec.limits.unwrap_or_default(),
            ..Settings::default()
        }
    }
}
