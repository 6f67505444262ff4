//! The console's identities, and their connections to the peers of its profile.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tracing::warn;
use weft_client::{Board, ClientError, Connection, ConnectionSpec, Peer};
use weft_crypto::{Certificate, PrivateKey};
use weft_model::console::Settings;
use weft_msp::SigningIdentity;
use weft_rpc::tls::TlsIdentity;
use weft_types::MspId;

use crate::error::{Cause, ConsoleError};
use crate::profile::{Credentials, KeySource, Node, Profile, tls_is_unused};

/// Gives the current profile. It is called again every few seconds, so that new peers and renewed
/// certificates need no restart.
pub type ProfileSource =
    Box<dyn Fn() -> Result<Profile, Box<dyn Error + Send + Sync>> + Send + Sync>;

/// All that a [`Network`] is made of.
#[derive(Clone, PartialEq)]
pub(crate) struct Description {
    pub profile: Profile,
    reader: Credentials,
    callers: BTreeMap<String, Credentials>,
}

/// The identities with their connections.
pub(crate) struct Network {
    pub description: Description,
    /// The identity that reads the ledger.
    pub reader: Actor,
    /// The identities that roles name.
    pub callers: BTreeMap<String, Actor>,
}

/// An identity.
pub(crate) struct Actor {
    pub signer: Arc<SigningIdentity>,
    tls: Option<TlsIdentity>,
    /// By the peers' names.
    peers: BTreeMap<String, Peer>,
    /// The same peers' boards, on the same connections.
    boards: BTreeMap<String, Board>,
}

impl Description {
    /// Reads the profile and the identities' certificates.
    pub(crate) fn read(source: &ProfileSource, settings: &Settings) -> Result<Self, ConsoleError> {
        let profile = source().map_err(ConsoleError::step("load the connection profile"))?;
        if profile.peers.is_empty() {
            return Err(ConsoleError::Settings("the connection profile has no peers".to_owned()));
        }
        let named = settings.identity.as_ref().map(Credentials::of_files).transpose()?;
        let reader = named.or_else(|| profile.identity.clone()).ok_or_else(|| {
            let fault =
                "the connection profile has no identity, or several: name a user's MSP directory with --msp";
            ConsoleError::Settings(fault.to_owned())
        })?;
        let callers = settings.identities.iter();
        let callers =
            callers.map(|(name, files)| Ok((name.clone(), Credentials::of_files(files)?)));
        Ok(Self { profile, reader, callers: callers.collect::<Result<_, _>>()? })
    }
}

impl Network {
    /// Opens the keys, which may block. No node is dialled yet.
    pub(crate) fn open(description: Description) -> Result<Self, ConsoleError> {
        for flaw in description.profile.flaws() {
            warn!(flaw, "the connection profile has a flaw");
        }
        let actor = |name: &str, credentials: &Credentials| {
            let step = format!("use the identity {name}");
            Actor::open(&description.profile, credentials).map_err(ConsoleError::step(step))
        };
        let reader = actor("that reads the ledger", &description.reader)?;
        let callers = description.callers.iter();
        let callers =
            callers.map(|(name, credentials)| Ok((name.clone(), actor(name, credentials)?)));
        let callers = callers.collect::<Result<_, _>>()?;
        Ok(Self { description, reader, callers })
    }

    pub(crate) fn profile(&self) -> &Profile {
        &self.description.profile
    }

    /// The peers that may have a channel, the organization's own first.
    pub(crate) fn peers_of(&self, channel: &str) -> Vec<&Node> {
        let profile = self.profile();
        let listed = profile.channels.get(channel).filter(|names| !names.is_empty());
        let is_listed = |peer: &&Node| listed.is_none_or(|names| names.contains(&peer.name));
        let mut peers: Vec<&Node> = profile.peers.iter().filter(is_listed).collect();
        peers.sort_by_key(|peer| peer.msp_id != profile.msp_id);
        peers
    }
}

impl Profile {
    /// Its warnings, and why its TLS certificate cannot be used. Opens that key, which may block.
    #[must_use]
    pub fn flaws(&self) -> Vec<String> {
        let error = self.tls.as_ref().and_then(|pair| tls_of_profile(pair).err());
        let unused = error.map(|error| tls_is_unused(&*error));
        self.warnings.iter().cloned().chain(unused).collect()
    }

    /// A connection to a node, and the identity that these credentials have in the profile's
    /// organization. The node is not dialled yet.
    ///
    /// # Errors
    /// When a key or a certificate cannot be used.
    pub fn connect(
        &self,
        node: &Node,
        credentials: &Credentials,
    ) -> Result<(Connection, Arc<SigningIdentity>), ConsoleError> {
        let actor =
            Actor::open(self, credentials).map_err(ConsoleError::step("use the identity"))?;
        let step = ConsoleError::step(format!("connect to {}", node.name));
        Ok((actor.connect(node).map_err(step)?, actor.signer))
    }
}

impl Actor {
    fn open(profile: &Profile, credentials: &Credentials) -> Result<Self, Cause> {
        let signer = Arc::new(signer(MspId::new(&profile.msp_id)?, credentials)?);
        let tls = match &credentials.tls {
            Some((certificate, key)) => Some(tls_of_file(certificate, key)?),
            // One that cannot be used is among the flaws: the nodes may not demand it.
            None => profile.tls.as_ref().and_then(|pair| tls_of_profile(pair).ok()),
        };
        let mut actor = Self { signer, tls, peers: BTreeMap::new(), boards: BTreeMap::new() };
        for node in &profile.peers {
            let connection = actor
                .connect(node)
                .map_err(ConsoleError::step(format!("connect to {}", node.name)))?;
            let board = Board::new(connection.clone(), actor.signer.clone());
            let peer = Peer::new(connection, actor.signer.clone());
            actor.boards.insert(node.name.clone(), board);
            actor.peers.insert(node.name.clone(), peer);
        }
        Ok(actor)
    }

    /// A peer of the profile, on the connection that all calls share.
    pub(crate) fn peer(&self, node: &Node) -> Option<&Peer> {
        self.peers.get(&node.name)
    }

    /// The board of a peer of the profile.
    pub(crate) fn board(&self, node: &Node) -> Option<&Board> {
        self.boards.get(&node.name)
    }

    /// A peer on a connection of its own.
    pub(crate) fn dial(&self, node: &Node) -> Result<Peer, Cause> {
        Ok(Peer::new(self.connect(node)?, self.signer.clone()))
    }

    fn connect(&self, node: &Node) -> Result<Connection, Cause> {
        Ok(Connection::new(&self.spec(node)?)?)
    }

    pub(crate) fn spec(&self, node: &Node) -> Result<ConnectionSpec, Cause> {
        Ok(ConnectionSpec {
            address: node.address.clone(),
            server_name: node.server_name.clone(),
            roots: Certificate::all_from_pem(&node.tls_roots)?,
            client: self.tls.clone(),
        })
    }
}

fn tls_of_file(certificate: &str, key: &Path) -> Result<TlsIdentity, Cause> {
    let text = weft_keyfile::read(key)?;
    let origin = key.display().to_string();
    Ok(TlsIdentity::from_pem(certificate.as_bytes(), text.as_bytes(), &origin)?)
}

fn tls_of_profile(
    Credentials { certificate, key, .. }: &Credentials,
) -> Result<TlsIdentity, Cause> {
    match key {
        KeySource::Pem(text) => {
            Ok(TlsIdentity::from_pem(certificate.as_bytes(), text.as_bytes(), "the profile")?)
        }
        KeySource::File(path) | KeySource::MspDirectory(path) => tls_of_file(certificate, path),
    }
}

fn signer(msp_id: MspId, credentials: &Credentials) -> Result<SigningIdentity, Cause> {
    let key = match &credentials.key {
        KeySource::Pem(text) => PrivateKey::from_pkcs8_pem(text)?,
        KeySource::File(path) => weft_keystore::open(path)?,
        KeySource::MspDirectory(path) => {
            return Ok(weft_msp_folder::load_signing_identity(path, &msp_id)?);
        }
    };
    Ok(SigningIdentity::new(msp_id, Certificate::from_pem(&credentials.certificate)?, key)?)
}

/// A call that ends within a time.
pub(crate) async fn within<T>(
    limit: Duration,
    node: &str,
    call: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    let late = || ClientError::Timeout {
        node: node.to_owned(),
        what: "an answer",
        seconds: limit.as_secs(),
    };
    tokio::time::timeout(limit, call).await.unwrap_or_else(|_| Err(late()))
}
