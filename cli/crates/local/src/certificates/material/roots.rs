//! The folder of a CA.

use std::path::Path;

use weft_model::pki::{self, CaChain};
use weft_types::Timestamp;

use crate::error::material::MaterialError;
use crate::files;

/// The file with a CA's certificates.
pub(crate) const CERTIFICATE: &str = "ca.pem";
/// The file with its key, or the URI of one.
pub(crate) const KEY: &str = "key.pem";

/// The root in a folder: the recorded one or, without a record, the user's own. It is the same after a
/// crash between the writing of a new root and of its record.
pub(super) fn find_root(
    folder: &Path,
    recorded: Option<&String>,
    now: Timestamp,
) -> Result<Option<CaChain>, MaterialError> {
    let folder = || folder.to_owned();
    let root = read_root(&folder(), now)?;
    match (&root, recorded) {
        (Some(root), Some(expected)) => {
            let (found, expected) = (pki::fingerprint(root.certificate()), expected.clone());
            if found != expected {
                return Err(MaterialError::RootAltered { folder: folder(), found, expected });
            }
        }
        (None, Some(_)) => return Err(MaterialError::RootGone { folder: folder() }),
        (_, None) => {}
    }
    Ok(root)
}

fn read_root(folder: &Path, now: Timestamp) -> Result<Option<CaChain>, MaterialError> {
    let half = |missing| Err(MaterialError::RootHalf { folder: folder.to_owned(), missing });
    let certificate = files::read_text(&folder.join(CERTIFICATE))?;
    let path = folder.join(KEY);
    let certificate = match (certificate, path.exists()) {
        (Some(certificate), true) => certificate,
        (Some(_), false) => return half(KEY),
        (None, true) => return half(CERTIFICATE),
        (None, false) => return Ok(None),
    };
    let key = weft_keystore::open(&path).map_err(MaterialError::key(&path))?;
    CaChain::with_key(&certificate, "", key, now).map(Some).map_err(|source| MaterialError::Root {
        folder: folder.to_owned(),
        source: Box::new(source),
    })
}

/// Writes a root that is not there yet.
pub(super) fn write_root(folder: &Path, root: &CaChain) -> Result<(), MaterialError> {
    if folder.join(CERTIFICATE).exists() {
        return Ok(());
    }
    let key = root.issuer().key().to_pkcs8_pem().map_err(MaterialError::key(folder))?;
    // Both or none: half of it would be taken for the user's.
    let certificate = root.certificate().pem();
    let files = [(KEY, key.as_bytes()), (CERTIFICATE, certificate.as_bytes())];
    Ok(files::write_folder(folder, &files)?)
}
