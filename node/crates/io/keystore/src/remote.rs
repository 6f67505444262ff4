//! Keys at a remote signer, reached over mutual TLS.

use std::sync::{LazyLock, mpsc};
use std::time::Duration;

use bytes::Bytes;
use tokio::runtime::{Builder, Runtime};
use tonic::transport::Channel;
use tonic::{Response, Status};
use weft_crypto::{Digest, PrivateKey, PublicKey, Scheme, SignError, Signer};
use weft_protos::signer::signer_client::SignerClient;
use weft_protos::signer::{GetPublicKeyRequest, ProveRequest, SignRequest};
use weft_rpc::connect::{ConnectOptions, Connector, Endpoint};
use weft_rpc::tls::{ReloadingTls, TlsFiles, WatchGuard};
use weft_settings::{Limits, Tls};

use crate::error::KeystoreError;
use crate::uri::Uri;

/// The longest wait for an answer. The thread that signs does nothing else meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Signing blocks its caller, which may be the only thread of the caller's runtime.
static RUNTIME: LazyLock<std::io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).thread_name("signer").enable_all().build()
});

struct RemoteKey {
    address: String,
    key: String,
    client: SignerClient<Channel>,
    runtime: &'static Runtime,
    _watch: WatchGuard,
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
    let runtime = RUNTIME.as_ref().map_err(|error| failed(&address, error))?;
    let _within = runtime.enter();
    let tls = ReloadingTls::load(files)?;
    let _watch = tls.watch(Tls::default().reload_interval);
    let connector = Connector::new(tls, ConnectOptions::new(TIMEOUT, &Limits::default()));
    let channel = connector.channel(&Endpoint::tls(&address));
    let client = SignerClient::new(channel.map_err(|error| failed(&address, error))?);

    let remote = RemoteKey { address, key, client, runtime, _watch };
    let public = remote.call(|mut client, key| async move {
        client.get_public_key(GetPublicKeyRequest { key }).await
    })?;
    Ok(PrivateKey::held_by(remote, PublicKey::from_spki_der(&public.public_key)?))
}

fn failed(address: &str, reason: impl ToString) -> KeystoreError {
    KeystoreError::Remote { address: address.to_owned(), reason: reason.to_string() }
}

impl RemoteKey {
    /// A call is made twice if it fails: the first may only find that its connection has ended.
    fn call<T, F>(
        &self,
        call: impl Fn(SignerClient<Channel>, String) -> F,
    ) -> Result<T, KeystoreError>
    where
        T: Send + 'static,
        F: Future<Output = Result<Response<T>, Status>> + Send + 'static,
    {
        let [first, second] = [(); 2].map(|()| call(self.client.clone(), self.key.clone()));
        let (sender, answer) = mpsc::channel();
        let task = self.runtime.spawn(async move {
            let _ = sender.send(match first.await {
                Err(_) => second.await,
                answered => answered,
            });
        });
        let answer = answer.recv_timeout(TIMEOUT);
        task.abort();
        match answer {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) => Err(failed(&self.address, status.message())),
            Err(_) => Err(failed(&self.address, format!("no answer in {TIMEOUT:?}"))),
        }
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
}
