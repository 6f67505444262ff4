//! The Secrets that a console mounts. Each key that it needs is the file `SECRET/KEY`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{
    KeyToPath, ProjectedVolumeSource, SecretProjection, Volume, VolumeProjection,
};
use weft_api::{ConsoleDatabase, ConsoleOidc, ConsoleSpec, ConsoleToken, SecretRef};
use weft_model::console::{Identity, KeyPair};
use weft_model::pki::Register;

use crate::credentials::{Outline, SecretError};
use crate::names::{Group, key, path};
use crate::resources::pod::KEY_MODE;

const IDENTITY_KEYS: [&str; 4] = [key::SIGN_CERT, key::SIGN_KEY, key::TLS_CERT, key::TLS_KEY];

/// A key of a Secret that the spec names.
struct Reference<'a> {
    field: &'static str,
    name: &'a str,
    key: &'static str,
}

fn references(spec: &ConsoleSpec) -> impl Iterator<Item = Reference<'_>> {
    let tls = spec.tls_secret_ref.as_ref();
    let database = spec.database.as_ref();
    let database_tls = database.and_then(|database| database.tls_secret_ref.as_ref());
    let oidc = spec.oidc.as_ref();
    let single = [
        ("spec.console.tlsSecretRef", tls, ConsoleSpec::TLS_CERT),
        ("spec.console.tlsSecretRef", tls, ConsoleSpec::TLS_KEY),
        (
            "spec.console.database.secretRef",
            database.map(|database| &database.secret_ref),
            ConsoleDatabase::URL,
        ),
        (
            "spec.console.database.caSecretRef",
            database.and_then(|database| database.ca_secret_ref.as_ref()),
            ConsoleSpec::CA,
        ),
        ("spec.console.database.tlsSecretRef", database_tls, ConsoleSpec::TLS_CERT),
        ("spec.console.database.tlsSecretRef", database_tls, ConsoleSpec::TLS_KEY),
        (
            "spec.console.oidc.clientSecretRef",
            oidc.and_then(|oidc| oidc.client_secret_ref.as_ref()),
            ConsoleOidc::CLIENT_SECRET,
        ),
        (
            "spec.console.oidc.caSecretRef",
            oidc.and_then(|oidc| oidc.ca_secret_ref.as_ref()),
            ConsoleSpec::CA,
        ),
        (
            "spec.console.webhooks.caSecretRef",
            spec.webhooks.as_ref().and_then(|webhooks| webhooks.ca_secret_ref.as_ref()),
            ConsoleSpec::CA,
        ),
    ];
    let tokens = spec.tokens.iter();
    let tokens =
        tokens.map(|one| ("spec.console.tokens", Some(&one.secret_ref), ConsoleToken::TOKEN));
    let all = single.into_iter().chain(tokens);
    all.filter_map(|(field, secret, key)| Some(Reference { field, name: &secret?.name, key }))
}

/// The names of the Secrets that the spec names.
pub fn named(spec: &ConsoleSpec) -> BTreeSet<&str> {
    references(spec).map(|reference| reference.name).collect()
}

/// Checks those Secrets, as they were `found`.
///
/// # Errors
/// [`SecretError`], where the console would not start or must not.
pub fn check(spec: &ConsoleSpec, found: &BTreeMap<String, Outline>) -> Result<(), SecretError> {
    references(spec)
        .try_for_each(|one| Outline::usable(found, one.field, one.name, one.key).map(drop))
}

/// The path of a key of a Secret that the spec names.
pub(super) fn file(secret: &SecretRef, key: &str) -> PathBuf {
    Path::new(path::SECRETS).join(&secret.name).join(key)
}

/// The paths of a user's identity.
pub(super) fn identity(group: &Group, user: &str) -> Identity {
    let directory = Path::new(path::IDENTITY).join(group.user(user));
    Identity {
        cert: directory.join(key::SIGN_CERT),
        key: directory.join(key::SIGN_KEY),
        tls: Some(KeyPair {
            cert: directory.join(key::TLS_CERT),
            key: directory.join(key::TLS_KEY),
        }),
    }
}

/// The volume with the Secrets that the spec names.
pub(super) fn volume(spec: &ConsoleSpec) -> Volume {
    let mut keys: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for reference in references(spec) {
        keys.entry(reference.name).or_default().insert(reference.key);
    }
    // The kubelet keeps the old files while a required Secret is missing, so deleting a token's
    // Secret would leave the token valid.
    let source = |(name, keys): (&str, BTreeSet<&str>)| SecretProjection {
        optional: keys.iter().all(|key| *key == ConsoleToken::TOKEN).then_some(true),
        ..projection(name, keys)
    };
    projected(keys.into_iter().map(source))
}

/// The volume with the identities of the users that the spec names, and of no other.
pub(super) fn identities(spec: &ConsoleSpec, group: &Group) -> Volume {
    let users: BTreeSet<&str> = spec.signers().chain([spec.reader()]).collect();
    projected(users.into_iter().map(|user| projection(&group.user(user), IDENTITY_KEYS)))
}

/// The volume with the record of issued certificates. An organization may have none yet.
pub(super) fn issued(group: &Group) -> Volume {
    let record = projection(&group.issued(), [Register::FILE]);
    projected([SecretProjection { optional: Some(true), ..record }].into_iter())
}

/// The path of that record.
pub(super) fn issued_file(group: &Group) -> String {
    format!("{}/{}/{}", path::ISSUED, group.issued(), Register::FILE)
}

fn projection<'a>(name: &str, keys: impl IntoIterator<Item = &'a str>) -> SecretProjection {
    let item = |key: &str| KeyToPath {
        key: key.to_owned(),
        path: format!("{name}/{key}"),
        ..KeyToPath::default()
    };
    let items = Some(keys.into_iter().map(item).collect());
    SecretProjection { name: name.to_owned(), items, optional: None }
}

fn projected(secrets: impl Iterator<Item = SecretProjection>) -> Volume {
    let source = |secret| VolumeProjection { secret: Some(secret), ..VolumeProjection::default() };
    let sources: Vec<_> = secrets.map(source).collect();
    let projected = ProjectedVolumeSource {
        default_mode: Some(KEY_MODE),
        sources: (!sources.is_empty()).then_some(sources),
        ..ProjectedVolumeSource::default()
    };
    Volume { projected: Some(projected), ..Volume::default() }
}
