//! Keys at a remote signer, reached over mutual TLS.

use std::time::Duration;

use bytes::Bytes;
use tonic::transport::Channel;
use tonic::{Code, Response, Status};
use weft_crypto::reference::{KeyReference, SignerAccess};
use weft_crypto::{Digest, PrivateKey, PublicKey, Scheme, SignError, Signer};
use weft_protos::signer::signer_client::SignerClient;
use weft_protos::signer::{CreateKeyRequest, GetPublicKeyRequest, ProveRequest, SignRequest};
use weft_rpc::connect::{ConnectOptions, Connector, Endpoint};
use weft_rpc::tls::{ReloadingTls, RootSet, TlsFiles, TlsIdentity, WatchGuard};
use weft_settings::{Limits, Tls};
use zeroize::Zeroizing;

use crate::calls;
use crate::error::KeystoreError;
use crate::uri::Uri;

/// The longest wait for an answer. The thread that signs does nothing else meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);

struct RemoteKey {
    address: String,
    /// Empty for the client's own key.
    key: String,
    client: SignerClient<Channel>,
    reference: Option<Zeroizing<String>>,
    watch: Option<WatchGuard>,
}

pub(crate) fn open(mut uri: Uri<'_>) -> Result<PrivateKey, KeystoreError> {
    let (address, key) = (uri.text("address")?, uri.text("key")?);
    let files = TlsFiles {
        cert: uri.path("cert")?,
        key: uri.path("cert-key")?,
        root_cas: vec![uri.path("root")?],
        ..TlsFiles::default()
    };
    uri.finish()?;
    let tls = ReloadingTls::load(files)?;
    let mut remote = RemoteKey::new(&address, tls.clone(), &Endpoint::tls(&address))?;
    remote.key = key;
    remote.watch = Some(on_own_runtime(&address, || tls.watch(Tls::default().reload_interval))?);
    let public = remote.call(|mut client, key| async move {
        client.get_public_key(GetPublicKeyRequest { key }).await
    })?;
    Ok(PrivateKey::held_by(remote, PublicKey::from_spki_der(&public.public_key)?))
}

/// The key of a reference, whose signer is dialled at `dialled` for the first signature. It reads no file.
///
/// # Errors
/// [`KeystoreError`] if the address or the client's certificate is unusable.
pub fn open_reference(
    reference: &KeyReference,
    dialled: &str,
) -> Result<PrivateKey, KeystoreError> {
    let mut remote = RemoteKey::own(&reference.access, dialled)?;
    remote.reference = Some(reference.to_text()?);
    Ok(PrivateKey::held_by(remote, reference.public.clone()))
}

/// Has the signer at `dialled` create the key of a client. It blocks while the signer is asked.
///
/// # Errors
/// [`KeystoreError`].
pub fn create_key(access: SignerAccess, dialled: &str) -> Result<KeyReference, KeystoreError> {
    let created = RemoteKey::own(&access, dialled)?
        .call(|mut client, _| async move { client.create_key(CreateKeyRequest {}).await })?;
    Ok(KeyReference { access, public: PublicKey::from_spki_der(&created.public_key)? })
}

fn failed(address: &str, reason: impl ToString) -> KeystoreError {
    KeystoreError::Remote { address: address.to_owned(), reason: reason.to_string() }
}

fn on_own_runtime<T>(address: &str, start: impl FnOnce() -> T) -> Result<T, KeystoreError> {
    let _within = calls::runtime().map_err(|error| failed(address, error))?.enter();
    Ok(start())
}

impl RemoteKey {
    fn new(address: &str, tls: ReloadingTls, endpoint: &Endpoint) -> Result<Self, KeystoreError> {
        let connector = Connector::new(tls, ConnectOptions::new(TIMEOUT, &Limits::default()));
        let channel = on_own_runtime(address, || connector.channel(endpoint))?;
        let client = SignerClient::new(channel.map_err(|error| failed(address, error))?);
        let (address, key) = (address.to_owned(), String::new());
        Ok(Self { address, key, client, reference: None, watch: None })
    }

    fn own(access: &SignerAccess, dialled: &str) -> Result<Self, KeystoreError> {
        let SignerAccess { address, root, certificate, key } = access;
        let (certificate, key) = (certificate.pem(), key.to_pkcs8_pem()?);
        let identity =
            TlsIdentity::from_pem(certificate.as_bytes(), key.as_bytes(), "a key's reference")?;
        let mut endpoint = Endpoint::with_roots(dialled, vec![root.der().to_vec().into()]);
        if let Some(tls) = &mut endpoint.tls {
            tls.server_name = address.rsplit_once(':').map(|(host, _)| host.to_owned());
        }
        let tls = ReloadingTls::from_parts(Some(identity), RootSet::new(), RootSet::new());
        Self::new(address, tls, &endpoint)
    }

    /// A call is made twice unless the signer refuses it: the first may only find that its connection
    /// has ended.
    fn call<T, F>(
        &self,
        call: impl Fn(SignerClient<Channel>, String) -> F,
    ) -> Result<T, KeystoreError>
    where
        T: Send + 'static,
        F: Future<Output = Result<Response<T>, Status>> + Send + 'static,
    {
        let [first, second] = [(); 2].map(|()| call(self.client.clone(), self.key.clone()));
        let answer = calls::wait_for(TIMEOUT, async move {
            let answer = match first.await {
                Err(status) if status.code() != Code::FailedPrecondition => second.await,
                answered => answered,
            };
            answer.map(Response::into_inner).map_err(|status| status.message().to_owned())
        });
        answer.map_err(|reason| failed(&self.address, reason))
    }
}

impl Signer for RemoteKey {
    fn sign(&self, scheme: Scheme, message: &[u8]) -> Result<Vec<u8>, SignError> {
        let message = Bytes::copy_from_slice(message);
        let answer = self.call(|mut client, key| {
            let request =
                SignRequest { key, scheme: scheme.name().to_owned(), message: message.clone() };
            async move { client.sign(request).await }
        })?;
        Ok(answer.signature.into())
    }

    fn prove(&self, input: &[u8]) -> Result<(Digest, Vec<u8>), SignError> {
        let answer = self.call(|mut client, key| {
            let request = ProveRequest { key, input: Bytes::copy_from_slice(input) };
            async move { client.prove(request).await }
        })?;
        let output =
            Digest::try_from(&answer.output[..]).map_err(|error| failed(&self.address, error))?;
        Ok((output, answer.proof.into()))
    }

    fn reference(&self) -> Option<Zeroizing<String>> {
        self.reference.clone()
    }
}
