//! An organization's [record of issued certificates](Register) on disk.

use std::path::{Path, PathBuf};

use weft_api::UserSpec;
use weft_crypto::{Certificate, Crl, LeafUsage};
use weft_model::pki::{Holding, Register};
use weft_msp::folder::entry;

use super::places::{ENCRYPTION, update};
use crate::directory::layout::Layout;
use crate::error::material::MaterialError;
use crate::files;

/// Where users, nodes and contracts have their certificates.
const PLACES: [(LeafUsage, &str); 5] = [
    (LeafUsage::Identity, "msp/signcerts/cert.pem"),
    (LeafUsage::Tls, "tls/client.crt"),
    (LeafUsage::Tls, "tls/server.crt"),
    (LeafUsage::Tls, "client.crt"),
    (LeafUsage::Encryption, ENCRYPTION[0]),
];

/// The record, with all certificates that are in the organization's folders now.
///
/// # Errors
/// [`MaterialError`] for a record that cannot be read.
pub fn load(
    layout: &Layout,
    organization: &str,
    users: &[UserSpec],
) -> Result<Register, MaterialError> {
    let (mut register, home) = (stored(layout, organization)?, layout.organization(organization));
    let lists = entries(&home.join("msp").join(entry::CRLS));
    let lists = lists.iter().filter_map(|path| Crl::all_from_pem(&text(path)?).ok());
    let lists: Vec<Crl> = lists.flatten().collect();
    for kind in ["users", "nodes", "contracts"] {
        for folder in entries(&home.join(kind)) {
            let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
            let holding = holding(&folder, name.filter(|_| kind == "users"));
            register.note(&holding, organization, users, &lists);
        }
    }
    Ok(register)
}

/// Writes the record.
pub(crate) fn save(
    layout: &Layout,
    organization: &str,
    register: &Register,
) -> Result<(), MaterialError> {
    Ok(update(&path(layout, organization), &register.to_json())?)
}

/// The record as it was written last.
pub(crate) fn stored(layout: &Layout, organization: &str) -> Result<Register, MaterialError> {
    let path = path(layout, organization);
    let Some(json) = files::read(&path)? else { return Ok(Register::default()) };
    Register::from_json(&json).map_err(|source| MaterialError::Register { path, source })
}

fn path(layout: &Layout, organization: &str) -> PathBuf {
    layout.organization(organization).join(Register::FILE)
}

/// What cannot be read is reported when its holder's certificates are checked.
fn holding(folder: &Path, user: Option<String>) -> Holding {
    let read = |(usage, place): (LeafUsage, &str)| {
        Some((usage, Certificate::from_pem(&text(&folder.join(place))?).ok()?))
    };
    let certificates = PLACES.into_iter().filter_map(read).collect();
    Holding { user, certificates, replaced: text(&folder.join(Holding::REPLACED)) }
}

fn text(path: &Path) -> Option<String> {
    files::read_text(path).ok().flatten()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let found = folder.read_dir().into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = found.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}
