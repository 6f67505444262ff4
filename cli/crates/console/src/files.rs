//! The settings file, and the files that it names.

use std::path::{Path, PathBuf};

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use weft_model::console::{Identity, Settings};

use crate::error::ConsoleError;

/// Reads a settings file, and makes its relative paths start at its directory.
///
/// # Errors
/// [`ConsoleError::File`].
pub fn read_settings(path: &Path) -> Result<Settings, ConsoleError> {
    let mut settings: Settings =
        weft_yaml::from_str(&text(path)?).map_err(ConsoleError::file(path))?;
    let directory = path.parent().unwrap_or(Path::new(""));
    for path in paths(&mut settings) {
        *path = directory.join(&path);
    }
    Ok(settings)
}

fn paths(settings: &mut Settings) -> Vec<&mut PathBuf> {
    let mut paths: Vec<&mut PathBuf> = settings.tokens.values_mut().collect();
    let mut pairs: Vec<_> = settings.tls.iter_mut().chain(&mut settings.database.tls).collect();
    for Identity { cert, key, tls } in
        settings.identities.values_mut().chain(&mut settings.identity)
    {
        paths.extend([cert, key]);
        pairs.extend(tls);
    }
    paths.extend(pairs.into_iter().flat_map(|pair| [&mut pair.cert, &mut pair.key]));
    let mut optional = vec![
        &mut settings.profile,
        &mut settings.pending_updates,
        &mut settings.issued,
        &mut settings.database.path,
        &mut settings.database.url_file,
        &mut settings.database.ca,
        &mut settings.webhooks.ca,
    ];
    optional.extend(
        settings.oidc.iter_mut().flat_map(|oidc| [&mut oidc.client_secret_file, &mut oidc.ca]),
    );
    paths.extend(optional.into_iter().flatten());
    paths
}

/// A text file in any encoding that editors save.
pub(crate) fn text(path: &Path) -> Result<String, ConsoleError> {
    weft_ops::yaml_file::read(path).map_err(ConsoleError::file(path))
}

/// A file with one secret, without the white space around it.
pub(crate) fn secret(path: &Path) -> Result<String, ConsoleError> {
    Ok(text(path)?.trim().to_owned())
}

/// The CAs of a file, or else the public ones. An image has no file of them.
pub(crate) fn roots(path: Option<&Path>) -> Result<Vec<CertificateDer<'static>>, ConsoleError> {
    let Some(path) = path else { return Ok(webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec()) };
    let roots: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text(path)?.as_bytes()).collect();
    match roots.map_err(ConsoleError::file(path))? {
        roots if roots.is_empty() => Err(ConsoleError::file(path)("it has no certificate")),
        roots => Ok(roots),
    }
}
