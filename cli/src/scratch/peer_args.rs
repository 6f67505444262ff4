//! The arguments that name a running peer and a user.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use weft_base::report;
use weft_client::Connection;
use weft_console::{Credentials, Profile};
use weft_msp::SigningIdentity;

use crate::answer::{CommandError, UsageError};
use crate::peer;

/// A running peer, and who asks it.
#[derive(Debug, Args)]
pub(crate) struct PeerArgs {
    /// The organization whose peer is read, by name or MSP id. When absent, for a profile, its
    /// client.organization or else the user's.
    #[arg(long, value_name = "MSP_ID")]
    pub(crate) org: Option<String>,
    /// A connection profile. When absent, Fabric's variables (CORE_PEER_ADDRESS, …) name peer and user.
    #[arg(long, value_name = "FILE")]
    profile: Option<PathBuf>,
    /// The MSP directory of the user who asks, if the profile has no identity. Only an administrator may
    /// read packages.
    #[arg(long, value_name = "DIR", requires = "profile")]
    msp: Option<PathBuf>,
    /// The peer's name in the profile; the organization's first one when absent.
    #[arg(long, value_name = "NAME", requires = "profile")]
    peer: Option<String>,
    /// The user's TLS certificate, for a peer that demands one.
    #[arg(long, value_name = "FILE", requires_all = ["profile", "tls_key"])]
    tls_cert: Option<PathBuf>,
    /// The key of that certificate.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
}

impl PeerArgs {
    pub(crate) fn has_profile(&self) -> bool {
        self.profile.is_some()
    }

    pub(crate) fn connect(&self) -> Result<(Connection, Arc<SigningIdentity>), CommandError> {
        let Some(path) = &self.profile else {
            if self.org.is_some() {
                return Err(UsageError("--org names an organization of --profile FILE").into());
            }
            return match std::env::var_os(peer::MSP_PATH) {
                Some(_) => peer::connect(),
                None => {
                    Err("name the network with --profile FILE, or with Fabric's variables".into())
                }
            };
        };
        let named = self.msp.as_deref().map(Credentials::of_msp).transpose();
        let named = named.map_err(|error| {
            format!("--msp takes the directory that has signcerts and keystore: {}", report(&error))
        })?;
        let profile = Profile::read_as(path, self.org.as_deref(), named)?;
        for warning in profile.flaws() {
            eprintln!("warning: {}", weft_ops::terminal::shown(&std::io::stderr(), warning));
        }
        let mut credentials = profile.identity.clone().ok_or(
            "the connection profile has no identity, or several: name a user's MSP directory with --msp",
        )?;
        if let Some((certificate, key)) = self.tls_cert.as_ref().zip(self.tls_key.as_ref()) {
            credentials = credentials.with_tls(certificate, key)?;
        }
        let chosen = profile.peers.iter().find(|node| match &self.peer {
            Some(name) => node.name == *name,
            None => node.msp_id == profile.msp_id,
        });
        let node = chosen.ok_or_else(|| {
            let names: Vec<&str> = profile.peers.iter().map(|node| node.name.as_str()).collect();
            format!("choose one of the profile's peers with --peer: {}", names.join(", "))
        })?;
        Ok(profile.connect(node, &credentials)?)
    }
}
