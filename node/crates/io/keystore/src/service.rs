//! The remote signer's side: it signs for the clients that each key names, and with their own keys.

use std::collections::BTreeMap;

use tonic::service::Routes;
use tonic::{Request, Response, Status};
use weft_base::report;
use weft_blocking::blocking;
use weft_crypto::{Certificate, PrivateKey, Scheme, sha256};
use weft_protos::signer::signer_server::{Signer, SignerServer};
use weft_protos::signer::{
    CreateKeyRequest, CreateKeyResponse, GetPublicKeyRequest, GetPublicKeyResponse, ProveRequest,
    ProveResponse, SignRequest, SignResponse,
};
use weft_rpc::listen::PeerInfo;

use crate::store::KeyStore;

/// A key, and who may use it.
#[derive(Debug)]
pub struct ServedKey {
    /// The key; `None` for the one of the same name in the signer's store.
    pub key: Option<PrivateKey>,
    /// The common names of the clients' TLS certificates, or `sha256:` and the hashes of their keys.
    pub clients: Vec<String>,
}

/// The service `weft.signer.Signer`.
#[derive(Debug, Default)]
pub struct SignerService {
    /// The keys that clients ask for by name.
    pub keys: BTreeMap<String, ServedKey>,
    /// Where the keys without a file are.
    pub store: Option<KeyStore>,
    /// Whether each client may have a key of its own in the store.
    pub has_client_keys: bool,
}

/// A caller, by its verified TLS certificate.
struct Client {
    name: Option<String>,
    key_hash: String,
}

impl Client {
    fn of<T>(request: &Request<T>) -> Result<Self, Status> {
        let leaf = PeerInfo::of(request).and_then(|peer| peer.certificates.leaf());
        let leaf = leaf.and_then(|der| Certificate::from_der(der).ok());
        let leaf = leaf.ok_or_else(|| Status::permission_denied("you have no certificate"))?;
        let key_hash = sha256(leaf.public_key().spki_der()).to_string();
        Ok(Self { name: leaf.subject_cn().map(str::to_owned), key_hash })
    }

    fn is_among(&self, clients: &[String]) -> bool {
        clients.iter().any(|one| match one.strip_prefix("sha256:") {
            Some(pinned) => pinned == self.key_hash,
            None => Some(one) == self.name.as_ref(),
        })
    }

    /// The name of its own key in the store. It has the hash of the client's TLS key, so not even the
    /// clients' CA can make a certificate that leads to another client's key.
    fn own_key(&self) -> String {
        let name = self.name.as_deref().unwrap_or_default();
        let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
        format!("weft-{name:.64}-{:.32}", self.key_hash)
    }

    fn refusal(&self, key: &str) -> Status {
        let client = self.name.as_deref().unwrap_or("you");
        let refusal = format!("there is no key {key:.128} for {client}");
        tracing::warn!(target: "audit", refusal);
        Status::permission_denied(refusal)
    }
}

impl SignerService {
    /// For a server that verifies its clients' certificates, and limits their messages.
    pub fn routes(self) -> Routes {
        Routes::new(SignerServer::new(self).max_decoding_message_size(usize::MAX))
    }

    /// It blocks while a key of the store is opened.
    fn key(&self, client: &Client, name: &str) -> Result<PrivateKey, Status> {
        let is_own = name.is_empty();
        let name = if is_own { &client.own_key() } else { name };
        let served = self.keys.get(name).filter(|served| client.is_among(&served.clients));
        let key = match (served.map(|served| &served.key), &self.store) {
            (Some(Some(key)), _) => key.clone(),
            (Some(None), Some(store)) => store.open(name).map_err(failed)?,
            (None, Some(store)) if is_own && self.has_client_keys => {
                store.open(name).map_err(failed)?
            }
            _ => return Err(client.refusal(name)),
        };
        tracing::debug!(target: "audit", client = client.name.as_deref(), key = name, "used");
        Ok(key)
    }
}

fn failed(error: impl std::error::Error + 'static) -> Status {
    Status::failed_precondition(report(&error))
}

#[tonic::async_trait]
impl Signer for SignerService {
    async fn create_key(
        &self,
        request: Request<CreateKeyRequest>,
    ) -> Result<Response<CreateKeyResponse>, Status> {
        let client = Client::of(&request)?;
        let name = client.own_key();
        let store = self.store.as_ref().filter(|_| self.has_client_keys);
        let store = store.ok_or_else(|| client.refusal(&name))?;
        let key = blocking(|| store.create(&name)).await.map_err(failed)?;
        tracing::info!(target: "audit", client = client.name.as_deref(), key = name, "created");
        let public_key = key.public_key().spki_der().to_vec().into();
        Ok(Response::new(CreateKeyResponse { public_key }))
    }

    async fn get_public_key(
        &self,
        request: Request<GetPublicKeyRequest>,
    ) -> Result<Response<GetPublicKeyResponse>, Status> {
        let client = Client::of(&request)?;
        let key = blocking(|| self.key(&client, &request.get_ref().key)).await?;
        let public_key = key.public_key().spki_der().to_vec().into();
        Ok(Response::new(GetPublicKeyResponse { public_key }))
    }

    async fn sign(&self, request: Request<SignRequest>) -> Result<Response<SignResponse>, Status> {
        let (client, SignRequest { key, scheme, message }) =
            (Client::of(&request)?, request.get_ref());
        let scheme = Scheme::ALL.into_iter().find(|one| one.name() == scheme);
        let sign = || {
            let key = self.key(&client, key)?;
            let scheme = scheme.ok_or_else(|| Status::invalid_argument("the scheme is unknown"))?;
            key.sign_as(scheme, message).map_err(failed)
        };
        Ok(Response::new(SignResponse { signature: blocking(sign).await?.into() }))
    }

    async fn prove(
        &self,
        request: Request<ProveRequest>,
    ) -> Result<Response<ProveResponse>, Status> {
        let (client, ProveRequest { key, input }) = (Client::of(&request)?, request.get_ref());
        let prove = || self.key(&client, key)?.prove(input).map_err(failed);
        let (output, proof) = blocking(prove).await?;
        Ok(Response::new(ProveResponse { output: output.into(), proof: proof.into() }))
    }
}
