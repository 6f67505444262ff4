//! The remote signer's side: it signs for the clients that each key names.

use std::collections::BTreeMap;

use tonic::service::Routes;
use tonic::{Request, Response, Status};
use weft_blocking::blocking;
use weft_crypto::{Certificate, PrivateKey, Scheme, SignError, sha256};
use weft_protos::signer::signer_server::{Signer, SignerServer};
use weft_protos::signer::{
    GetPublicKeyRequest, GetPublicKeyResponse, ProveRequest, ProveResponse, SignRequest,
    SignResponse,
};
use weft_rpc::listen::PeerInfo;

/// A key, and who may use it.
#[derive(Debug)]
pub struct ServedKey {
    /// The key.
    pub key: PrivateKey,
    /// The common names of the clients' TLS certificates, or `sha256:` and the hashes of their keys.
    pub clients: Vec<String>,
}

/// The service `weft.signer.Signer`, with its keys by name.
#[derive(Debug)]
pub struct SignerService(pub BTreeMap<String, ServedKey>);

impl SignerService {
    /// For a server that verifies its clients' certificates, and limits their messages.
    pub fn routes(self) -> Routes {
        Routes::new(SignerServer::new(self).max_decoding_message_size(usize::MAX))
    }

    fn key<T>(&self, request: &Request<T>, name: &str) -> Result<&PrivateKey, Status> {
        let leaf = PeerInfo::of(request).and_then(|peer| peer.certificates.leaf());
        let leaf = leaf.and_then(|der| Certificate::from_der(der).ok());
        let client = leaf.as_ref().and_then(Certificate::subject_cn);
        let hash = leaf.as_ref().map(|leaf| sha256(leaf.public_key().spki_der()).to_string());
        let is_client = |one: &String| match one.strip_prefix("sha256:") {
            Some(pinned) => Some(pinned) == hash.as_deref(),
            None => Some(one.as_str()) == client,
        };
        let is_for_client = |one: &&ServedKey| one.clients.iter().any(is_client);
        let Some(served) = self.0.get(name).filter(is_for_client) else {
            let refusal = format!("there is no key {name:.64} for {}", client.unwrap_or("you"));
            tracing::warn!(target: "audit", refusal);
            return Err(Status::permission_denied(refusal));
        };
        tracing::debug!(target: "audit", client, key = name, "used");
        Ok(&served.key)
    }
}

fn failed(error: SignError) -> Status {
    Status::failed_precondition(error.to_string())
}

#[tonic::async_trait]
impl Signer for SignerService {
    async fn get_public_key(
        &self,
        request: Request<GetPublicKeyRequest>,
    ) -> Result<Response<GetPublicKeyResponse>, Status> {
        let key = self.key(&request, &request.get_ref().key)?.public_key();
        Ok(Response::new(GetPublicKeyResponse { public_key: key.spki_der().to_vec().into() }))
    }

    async fn sign(&self, request: Request<SignRequest>) -> Result<Response<SignResponse>, Status> {
        let SignRequest { key, scheme, message } = request.get_ref();
        let key = self.key(&request, key)?;
        let scheme = Scheme::ALL.into_iter().find(|one| one.name() == scheme);
        let scheme = scheme.ok_or_else(|| Status::invalid_argument("the scheme is unknown"))?;
        let signature = blocking(|| key.sign_as(scheme, message)).await.map_err(failed)?;
        Ok(Response::new(SignResponse { signature: signature.into() }))
    }

    async fn prove(
        &self,
        request: Request<ProveRequest>,
    ) -> Result<Response<ProveResponse>, Status> {
        let ProveRequest { key, input } = request.get_ref();
        let key = self.key(&request, key)?;
        let (output, proof) = blocking(|| key.prove(input)).await.map_err(failed)?;
        Ok(Response::new(ProveResponse { output: output.into(), proof: proof.into() }))
    }
}
