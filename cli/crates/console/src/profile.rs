//! The nodes that a console asks and the identity that it asks with, and how a connection profile of
//! Fabric states them. Two profiles are equal when no certificate or address has changed.

mod dialect;
mod fault;
pub(crate) mod fuzzing;
mod member;
mod nodes;
mod read;
mod surroundings;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use weft_base::address::host_of;
use weft_model::console::Identity;

use crate::error::ConsoleError;
use crate::files;

/// A network as one organization reaches it.
#[derive(Clone, Default, PartialEq)]
pub struct Profile {
    /// The network's name.
    pub name: String,
    /// The organization's MSP id.
    pub msp_id: String,
    /// Peers of any organization.
    pub peers: Vec<Node>,
    /// Orderers. Others are found in each channel's config.
    pub orderers: Vec<Node>,
    /// The names of each channel's peers, where they are known.
    pub channels: BTreeMap<String, Vec<String>>,
    /// The names of each channel's contracts in use, where they are known. A definition cannot be deleted,
    /// so it is no fault that another one does not run.
    pub contracts: BTreeMap<String, Vec<String>>,
    /// The identity that reads the ledger, unless the settings name one.
    pub identity: Option<Credentials>,
    /// The TLS certificate of identities that have none of their own.
    pub tls: Option<Credentials>,
    /// What is amiss in its file, but does not keep it from use.
    pub warnings: Vec<String>,
}

/// A peer or an orderer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// Its organization's MSP id; empty if it is unknown.
    pub msp_id: String,
    /// `host:port`.
    pub address: String,
    /// The `host:port` that channel configs and gossip have for it, if that is another one.
    pub announced: Option<String>,
    /// The name in its TLS certificate, if that is not the host.
    pub server_name: Option<String>,
    /// The CAs of that certificate, as PEM.
    pub tls_roots: String,
    /// `host:port` of its operations service, if that serves plain HTTP.
    pub operations: Option<String>,
}

/// Where an identity's certificate and key are. It has no `Debug`: it may hold a key.
#[derive(Clone, PartialEq)]
pub struct Credentials {
    pub(crate) certificate: String,
    pub(crate) key: KeySource,
    /// The TLS certificate as PEM, and the file of its key.
    pub(crate) tls: Option<(String, PathBuf)>,
}

#[derive(Clone, PartialEq)]
pub(crate) enum KeySource {
    Pem(String),
    File(PathBuf),
    MspDirectory(PathBuf),
}

impl Credentials {
    /// The identity of an MSP directory.
    ///
    /// # Errors
    /// When it has no readable `signcerts`.
    pub fn of_msp(directory: &Path) -> Result<Self, ConsoleError> {
        let certificates = directory.join("signcerts");
        let entries = certificates.read_dir().map_err(ConsoleError::file(&certificates))?;
        let texts = entries.flatten().filter_map(|entry| files::text(&entry.path()).ok());
        Ok(Self {
            certificate: texts.collect(),
            key: KeySource::MspDirectory(directory.to_owned()),
            tls: None,
        })
    }

    /// The same identity with a TLS certificate and its key, for nodes that demand one.
    ///
    /// # Errors
    /// When the certificate cannot be read.
    pub fn with_tls(self, certificate: &Path, key: &Path) -> Result<Self, ConsoleError> {
        Ok(Self { tls: Some((files::text(certificate)?, key.to_owned())), ..self })
    }

    /// The identity of a settings file.
    ///
    /// # Errors
    /// When a certificate cannot be read.
    pub fn of_files(identity: &Identity) -> Result<Self, ConsoleError> {
        let tls = identity.tls.as_ref().map(|tls| Ok((files::text(&tls.cert)?, tls.key.clone())));
        Ok(Self {
            certificate: files::text(&identity.cert)?,
            key: KeySource::File(identity.key.clone()),
            tls: tls.transpose()?,
        })
    }
}

/// The warning about a profile's TLS certificate or key that cannot be read.
pub(crate) fn tls_is_unused(error: &(dyn std::error::Error + 'static)) -> String {
    format!("the profile's TLS certificate is not used: {}", weft_base::report(error))
}

impl Node {
    /// Whether `host:port`, as a channel's config or gossip states it, means this node.
    pub(crate) fn is_at(&self, endpoint: &str) -> bool {
        let host = host_of(endpoint);
        let alias = self.server_name.as_deref().filter(|name| *name != host_of(&self.address));
        let is_announced = self.announced.as_deref() == Some(endpoint);
        is_announced || endpoint == self.address || host == self.name || Some(host) == alias
    }
}
