//! `weft identity`: its arguments, and what is the same on this machine and in a cluster.

mod access;
mod server;
mod unrecorded;

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;
use serde_json::json;
use weft_api::{CryptoSuite, OrganizationSpec, UserRole, UserSpec};
use weft_crypto::{Certificate, PrivateKey};
pub use weft_local::certificates::material::ENCRYPTION;
use weft_model::pki::serial_of;
use zeroize::Zeroizing;

pub use self::access::{Revocation, Users};
pub use self::server::{CaServer, ServerError};
pub use self::unrecorded::{Gap, Trust, unlisted, unrevoked};
use crate::answer::{CommandError, Output, put, save};
use crate::exports::hide_from_git;

/// Commands on identities.
#[derive(Debug, Subcommand)]
pub enum IdentityCommand {
    /// Add a user to an organization, and export its identity.
    Issue(IssueArgs),
    /// List the certificates with which the users of an organization can sign now.
    List {
        /// The organization: its name or MSP id.
        org: String,
    },
    /// Remove a user, and revoke its certificates on all channels. `admin` gets new keys.
    Revoke(UserArgs),
    /// Write a user's certificate and key to a folder.
    Export(ExportArgs),
}

/// A user.
#[derive(Debug, Args)]
pub struct UserArgs {
    /// The organization: its name or MSP id.
    #[arg(value_name = "ORG")]
    pub org: String,
    /// The user: at most 40 of a-z, 0-9 and inner dashes.
    #[arg(value_name = "NAME")]
    pub user: String,
}

/// Arguments of `identity export`.
#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Whose identity.
    #[command(flatten)]
    pub who: UserArgs,
    /// Folder to write; `ORG-user-NAME` when absent, or `wallet`.
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Write NAME.id for the file system wallets of the SDKs, not the folders `msp` and `tls`.
    #[arg(long)]
    pub wallet: bool,
}

/// Arguments of `identity issue`.
#[derive(Debug, Args)]
pub struct IssueArgs {
    /// The user, and where its identity goes. That of an existing user is only exported.
    #[command(flatten)]
    pub export: ExportArgs,
    /// What the certificate allows; `client` for a new user when absent.
    #[arg(long, value_enum)]
    pub role: Option<Role>,
    /// The kind of its signing key, P256 or GM; the network's when absent.
    #[arg(long, value_name = "SUITE", value_parser = crypto)]
    pub crypto: Option<CryptoSuite>,
    /// What contracts may ask about the user. May be repeated.
    #[arg(long = "attribute", value_name = "NAME=VALUE", value_parser = attribute)]
    pub attributes: Vec<(String, String)>,
    /// Issue a new key to a revoked user, in place of this certificate.
    #[arg(long, value_name = "SERIAL")]
    pub replaces: Option<String>,
    /// How long to wait for the operator, in seconds.
    #[arg(long, default_value_t = 60, value_name = "SECONDS")]
    pub timeout: u64,
}

fn crypto(text: &str) -> Result<CryptoSuite, &'static str> {
    serde_json::from_value(text.to_uppercase().into()).map_err(|_| "it must be P256 or GM")
}

fn attribute(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("it must be NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// What a certificate allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Role {
    /// Sends transactions and queries.
    Client,
    /// Also approves chaincodes and signs changes of channels.
    Admin,
}

impl From<Role> for UserRole {
    fn from(role: Role) -> UserRole {
        match role {
            Role::Client => UserRole::Client,
            Role::Admin => UserRole::Admin,
        }
    }
}

/// All users of an organization, the administrator first.
pub fn users(spec: &OrganizationSpec) -> Vec<UserSpec> {
    [&[UserSpec::new("admin", UserRole::Admin)], &spec.users[..]].concat()
}

impl IssueArgs {
    /// Adds the user to a spec that does not have it.
    ///
    /// # Errors
    /// If it is there with another role, kind of key or attributes.
    pub fn add_to(&self, spec: &mut OrganizationSpec) -> Result<(), CommandError> {
        let UserArgs { org, user } = &self.export.who;
        let (role, attributes) =
            (self.role.map(UserRole::from), BTreeMap::from_iter(self.attributes.clone()));
        let other = match users(spec).iter().find(|one| one.name == *user) {
            Some(one) if role.is_some_and(|role| role != one.role) => {
                format!("the role {:?}", one.role)
            }
            Some(one) if self.crypto.is_some() && self.crypto != one.crypto => {
                one.crypto.map_or("the network's crypto".to_owned(), |its| format!("crypto {its}"))
            }
            Some(one) if !attributes.is_empty() && attributes != one.attributes => {
                "other attributes".to_owned()
            }
            Some(_) => {
                if let Some(one) = spec.users.iter_mut().find(|one| one.name == *user) {
                    one.replaces = self.replaces.clone().or(one.replaces.take());
                }
                return Ok(());
            }
            None => {
                spec.users.push(UserSpec {
                    crypto: self.crypto,
                    attributes,
                    replaces: self.replaces.clone(),
                    ..UserSpec::new(user, role.unwrap_or_default())
                });
                return Ok(());
            }
        };
        Err(format!("{user} already exists, with {other}; choose another name, or change spec.users of {org}").into())
    }
}

/// A user's certificates and keys. It has no `Debug`.
pub struct Identity {
    /// Name of the organization.
    pub organization: String,
    /// Its MSP.
    pub msp_id: String,
    /// Name of the user.
    pub user: String,
    /// Name of the Secret that contains it, in a cluster.
    pub secret: Option<String>,
    /// The files of the folders `msp` and `tls`, by path.
    pub files: BTreeMap<PathBuf, String>,
}

const CERTIFICATE: &str = "msp/signcerts/cert.pem";

/// An identity as the file system wallets of the SDKs keep it, from PEM.
pub(crate) fn wallet_entry(msp_id: &str, certificate: &str, key: &str) -> Zeroizing<String> {
    let credentials = json!({"certificate": certificate, "privateKey": key});
    let entry = json!({"version": 1, "type": "X.509", "mspId": msp_id, "credentials": credentials});
    entry.to_string().into()
}

/// What is shown of an identity.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct View<'a> {
    organization: &'a str,
    msp_id: &'a str,
    user: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<&'a str>,
    /// Whether it is of the CA server.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enrolled: bool,
    role: String,
    subject: String,
    serial: String,
    not_after: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    folder: Option<PathBuf>,
}

impl Identity {
    fn file(&self, path: &str) -> Result<&str, String> {
        let missing = || format!("{} of {} has no {path}", self.user, self.organization);
        self.files.get(&PathBuf::from(path)).map(String::as_str).ok_or_else(missing)
    }

    fn view(&self) -> Result<View<'_>, CommandError> {
        let certificate = Certificate::from_pem(self.file(CERTIFICATE)?)?;
        Ok(View {
            organization: &self.organization,
            msp_id: &self.msp_id,
            user: &self.user,
            secret: self.secret.as_deref(),
            enrolled: false,
            role: certificate.subject_ous().join(","),
            subject: certificate.subject_text().to_owned(),
            serial: serial_of(&certificate),
            not_after: certificate.not_after().to_string(),
            folder: None,
        })
    }

    /// Writes it for its owner alone, and says where.
    ///
    /// # Errors
    /// If a file cannot be written, or a wallet is wanted for a key that is held elsewhere.
    pub fn export(&self, args: &ExportArgs, output: Output) -> Result<(), CommandError> {
        let (view, Self { organization, user, .. }) = (self.view()?, self);
        let default =
            if args.wallet { "wallet".to_owned() } else { format!("{organization}-user-{user}") };
        let folder = args.out.clone().unwrap_or_else(|| default.into());
        if args.wallet {
            let key =
                PrivateKey::from_pkcs8_pem(self.file("msp/keystore/key.pem")?)?.to_pkcs8_pem()?;
            let entry = wallet_entry(&self.msp_id, self.file(CERTIFICATE)?, &key);
            let name = format!("{user}.id");
            hide_from_git(&folder, [name.as_str()])?;
            save(&folder.join(name), entry.as_bytes(), false)?;
        } else {
            let tops = self.files.keys().filter_map(|path| path.iter().next()?.to_str());
            hide_from_git(&folder, tops)?;
            self.files
                .iter()
                .try_for_each(|(path, text)| save(&folder.join(path), text.as_bytes(), false))?;
        }
        eprintln!(
            "{}, valid until {}; export it again when it is renewed",
            view.subject, view.not_after
        );
        let line = format!("{}\n", folder.display());
        put(&output.structured(&View { folder: Some(folder), ..view })?.unwrap_or(line))
    }
}

/// Says what a command has changed of an organization's users.
pub fn remind(organization: &str, before: &OrganizationSpec, after: &OrganizationSpec) {
    if before.users != after.users {
        eprintln!(
            "changed spec.users of Organization {organization}: change your manifest as well, or applying it undoes that, and revokes a user that it lacks"
        );
    }
}
