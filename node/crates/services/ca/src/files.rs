//! A CA's files: read, and at its first start created where they are missing.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use tracing::{info, warn};
use weft_crypto::{CaProfile, Certificate, CertificateAuthority, Csr, Name, PrivateKey, Validity};
use weft_enrolling::{Authority, Issuer, Refusal, generate_secret};
use weft_files::{PRIVATE, durable};
use weft_ledger::kv::{Kv, KvError};
use weft_rpc::clock::now;
use weft_settings::{Ca, CaSettings};
use zeroize::Zeroizing;

use crate::error::{StartError, at};

/// The CA of these settings. `store` opens or creates its registry in `folder`.
///
/// # Errors
/// [`StartError`] names the file at fault.
pub fn open(
    settings: &Ca,
    folder: &Path,
    store: impl FnOnce(&Path) -> Result<Arc<dyn Kv>, KvError>,
) -> Result<Authority, StartError> {
    if !settings.cert.exists() {
        if folder.exists() {
            return Err(StartError::Gone(settings.cert.clone()));
        }
        create(settings)?;
    }
    let issuer = read(&settings.cert, &settings.key)?;
    let tls_issuer = tls_issuer(settings)?;
    let store = store(folder).map_err(Refusal::from)?;
    let authority =
        Authority::new(&settings.name, issuer, tls_issuer, settings.policy.clone(), store);
    if authority.needs_bootstrap(&settings.bootstrap)? {
        let (first, path) = (&settings.bootstrap, &settings.bootstrap.secret_file);
        if !path.exists() {
            write(path, &generate_secret()?)?;
        }
        let secret = Zeroizing::new(fs::read_to_string(path).map_err(at(path))?);
        authority.bootstrap(first, secret.trim())?;
        info!(ca = settings.name, id = first.registrar, secret_file = %path.display(), "registered the first registrar");
    }
    Ok(authority)
}

/// The CA within the bounds of its server. Warns of every certificate that has a reserved name.
///
/// # Errors
/// [`StartError`] if the registry cannot be read.
pub fn bounded(authority: Authority, server: &CaSettings) -> Result<Authority, StartError> {
    let authority = authority.within(server.into());
    for id in authority.twins()? {
        warn!(target: "audit", ca = authority.name, id, "an enrolled identity has the name of a user or node of the network: revoke it");
    }
    Ok(authority)
}

/// Who issues the TLS certificates of this CA.
///
/// # Errors
/// [`StartError`] names the file at fault.
pub fn tls_issuer(settings: &Ca) -> Result<Issuer, StartError> {
    match settings.tls_cert.as_os_str().is_empty() {
        true => read(&settings.cert, &settings.key),
        false => read(&settings.tls_cert, &settings.tls_key),
    }
}

fn read(cert: &Path, key: &Path) -> Result<Issuer, StartError> {
    let text = fs::read_to_string(cert).map_err(at(cert))?;
    let own = Certificate::from_pem(&text).map_err(at(cert))?;
    let chain = Certificate::all_from_pem(&text).map_err(at(cert))?;
    let above: Vec<_> = chain.iter().skip(1).cloned().collect();
    for (lower, upper) in chain.iter().zip(&above) {
        lower.verify_signed_by(upper).map_err(at(cert))?;
    }
    if let Some(ended) = chain.iter().find(|one| one.not_after() < now()) {
        return Err(at(cert)(format!("{} expired at {}", ended.subject_text(), ended.not_after())));
    }
    let key = weft_keystore::open(key).map_err(at(key))?;
    Ok(Issuer { ca: CertificateAuthority::new(own, key).map_err(at(cert))?, above })
}

/// A root, or the signing request of an intermediate CA.
fn create(Ca { name, cert, key: path, request, policy, .. }: &Ca) -> Result<(), StartError> {
    if !path.exists() {
        write(path, &PrivateKey::generate().and_then(|key| key.to_pkcs8_pem()).map_err(at(path))?)?;
    }
    let (key, name) = (weft_keystore::open(path).map_err(at(path))?, Name::common(name));
    if !request.as_os_str().is_empty() {
        write(request, &Csr::create(&key, &name, &[]).map_err(at(request))?.pem())?;
        return Err(StartError::Unsigned { request: request.clone(), cert: cert.clone() });
    }
    let validity = Validity::starting(now(), policy.ca_lifetime.saturating_mul(2));
    let root =
        CertificateAuthority::new_root(key, &CaProfile { name, validity, max_path_len: Some(1) });
    write(cert, &root.map_err(at(cert))?.certificate().pem())?;
    info!(file = %cert.display(), "created a root");
    Ok(())
}

/// A crash leaves the whole file or none.
fn write(path: &Path, text: &str) -> Result<(), StartError> {
    weft_ops::private::make_folder(durable::parent(path))
        .and_then(|()| durable::replace(path, text.as_bytes(), PRIVATE))
        .map_err(at(path))
}
