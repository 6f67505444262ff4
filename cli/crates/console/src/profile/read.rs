//! From a profile's document to the nodes and identities that it means.

use std::collections::BTreeMap;
use std::path::Path;

use weft_profile::{Document, KeyPair, Organization, Pem};

use super::fault::Fault;
use super::member::{Members, certificates};
use super::nodes::{self, DEFAULT, Entry, is_same_name};
use super::surroundings::Surroundings;
use super::{Credentials, Node, Profile, dialect, tls_is_unused};
use crate::error::ConsoleError;
use crate::files;

impl Profile {
    /// Reads a connection profile in JSON or YAML, as Fabric's SDKs and tools or Weft write it.
    ///
    /// # Errors
    /// [`ConsoleError::File`].
    pub fn read(path: &Path) -> Result<Self, ConsoleError> {
        Self::read_as(path, None, None)
    }

    /// The same for an organization, by its name or MSP id, and for a user. Each replaces the
    /// profile's own.
    ///
    /// # Errors
    /// [`ConsoleError::File`].
    pub fn read_as(
        path: &Path,
        organization: Option<&str>,
        user: Option<Credentials>,
    ) -> Result<Self, ConsoleError> {
        let surroundings = Surroundings {
            directory: path.parent().unwrap_or(Path::new("")),
            working_directory: Path::new(""),
            variable: &|name| std::env::var(name).ok(),
        };
        resolve(&files::text(path)?, &surroundings, organization, user)
            .map_err(ConsoleError::file(path))
    }
}

pub(super) fn resolve(
    text: &str,
    surroundings: &Surroundings<'_>,
    organization: Option<&str>,
    user: Option<Credentials>,
) -> Result<Profile, Fault> {
    let document = dialect::parse(text)?;
    let entries = nodes::peers(&document)?;
    if entries.is_empty() {
        return Err(Fault::NoProfile("it has no peers".to_owned()));
    }
    let nodes_of = |entries: &[Entry]| -> Result<Vec<Node>, Fault> {
        entries.iter().map(|entry| entry.node(surroundings)).collect()
    };
    let mut peers = nodes_of(&entries)?;
    let orderers = nodes_of(&nodes::orderers(&document)?)?;
    let mut warnings = check_roots(&peers, &orderers)?;

    let members = Members::of(&document)?;
    let of_user = match &user {
        Some(user) => members.of_user(user, &peers),
        None => document.identity.as_ref().and_then(|entry| members.named(&entry.msp_id).ok()),
    };
    let own = match organization {
        Some(named) => members.named(named)?,
        None => members.of_client(&document.client.organization, of_user)?,
    };
    // An organization without peers has nothing to compare the user with.
    let is_in_doubt = organization.is_none() && !own.peers.is_empty();
    if let Some(other) = of_user.filter(|other| is_in_doubt && other.mspid != own.mspid) {
        warnings.push(format!(
            "the profile is for {}, but the user seems to be of {}; --org chooses the organization",
            own.mspid, other.mspid
        ));
    }
    for peer in &mut peers {
        peer.msp_id = members.of_peer(&peer.name).unwrap_or(own).mspid.clone();
    }

    let identity = match user {
        Some(user) => Some(user),
        None => {
            let is_of_other = organization.is_some() && of_user.is_some_and(|other| other != own);
            let wallet = document.identity.as_ref().filter(|_| !is_of_other);
            let pair = wallet.map(|entry| pair_of(&entry.credentials)).or_else(|| user_of(own));
            let pair = pair.map(|pair| surroundings.pair(&pair)).transpose()?;
            pair.map(|(certificate, key)| Credentials { certificate, key, tls: None })
        }
    };
    let own_entries = entries.iter().zip(&peers).filter(|(_, peer)| peer.msp_id == own.mspid);
    let tls = tls_pair(&document, own_entries.map(|(entry, _)| entry));
    // Tools name a TLS certificate whether or not a node demands one.
    let tls = tls.map(|pair| surroundings.pair(&pair)).transpose().unwrap_or_else(|fault| {
        warnings.push(tls_is_unused(&fault));
        None
    });
    Ok(Profile {
        name: document.name.clone(),
        msp_id: own.mspid.clone(),
        channels: channels(&document, &peers),
        contracts: BTreeMap::new(),
        peers,
        orderers,
        identity,
        tls: tls.map(|(certificate, key)| Credentials { certificate, key, tls: None }),
        warnings,
    })
}

/// A node without a CA cannot be reached. That is an error if no peer is left, and else a warning.
fn check_roots(peers: &[Node], orderers: &[Node]) -> Result<Vec<String>, Fault> {
    let lacks_roots = |node: &&Node| certificates(&node.tls_roots).is_empty();
    let fault = |node: &Node| Fault::NoCertificate(node.name.clone());
    let mut faults: Vec<Fault> = peers.iter().filter(lacks_roots).map(fault).collect();
    if faults.len() == peers.len() {
        return Err(faults.swap_remove(0));
    }
    faults.extend(orderers.iter().filter(lacks_roots).map(fault));
    Ok(faults.iter().map(Fault::to_string).collect())
}

/// The peers of each channel, in the spelling of their entries.
fn channels(document: &Document, peers: &[Node]) -> BTreeMap<String, Vec<String>> {
    let channels = document.channels.iter().flatten().filter(|(id, _)| !is_same_name(id, DEFAULT));
    let with_peers = channels.map(|(id, channel)| {
        let names = peers.iter().map(|peer| &peer.name);
        let listed = names.filter(|name| channel.peers.keys().any(|key| is_same_name(key, name)));
        (id.clone(), listed.cloned().collect())
    });
    with_peers.collect()
}

/// The user that an organization's entry has. Of several, none is chosen.
fn user_of(organization: &Organization) -> Option<KeyPair> {
    let users: Vec<&KeyPair> = organization.users.values().filter(|user| is_whole(user)).collect();
    let cert = organization.signed_cert.clone();
    let key = organization.admin_private_key.clone();
    match (KeyPair { cert, key }, &users[..]) {
        (pair, _) if is_whole(&pair) => Some(pair),
        (_, [only]) => Some((*only).clone()),
        _ => None,
    }
}

/// The client's TLS certificate. Weft and the Go SDK have one; Java's and Python's have one a node.
fn tls_pair<'a>(
    document: &Document,
    own_peers: impl Iterator<Item = &'a Entry>,
) -> Option<KeyPair> {
    let of_peers = own_peers.flat_map(|Entry { endpoint, .. }| {
        let java = endpoint.tls_ca_certs.client.as_deref().cloned();
        let python =
            KeyPair { cert: endpoint.client_cert.clone(), key: endpoint.client_key.clone() };
        java.into_iter().chain([python])
    });
    let of_weft = document.tls_identity.iter().map(pair_of);
    of_weft.chain([document.client.tls_certs.client.clone()]).chain(of_peers).find(is_whole)
}

fn pair_of(credentials: &weft_profile::Credentials) -> KeyPair {
    KeyPair { cert: Pem::of(&credentials.certificate), key: Pem::of(&credentials.private_key) }
}

fn is_whole(pair: &KeyPair) -> bool {
    !pair.cert.is_empty() && !pair.key.is_empty()
}
