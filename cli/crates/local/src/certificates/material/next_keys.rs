//! An orderer's new keys after a leak. They lie in its directory `next` until the channels pin them.

use std::path::{Path, PathBuf};

use weft_model::pki::Leaf;
use weft_types::Timestamp;

use super::{MaterialError, OrgMaterial, read_certificate};
use crate::directory::journal::remove_tree;
use crate::files;
use crate::nodes::Node;

const NEXT: &str = "next";

/// Each leaf with the files of its certificate and key.
fn in_use(node: &Node) -> [(Leaf, PathBuf, PathBuf); 2] {
    let [signing, tls] = node.leaves();
    let signing_key = node.folder.join("msp/keystore/key.pem");
    [(signing, node.sign_cert(), signing_key), (tls, node.tls_cert(), node.tls_key())]
}

/// Where the successor of one of a node's files waits.
fn successor(node: &Node, file: &Path) -> PathBuf {
    node.folder.join(NEXT).join(file.file_name().unwrap_or_default())
}

/// The file of the certificate that channels should pin in the place of this one.
pub(crate) fn to_pin(node: &Node, certificate: PathBuf) -> PathBuf {
    Some(successor(node, &certificate)).filter(|next| next.exists()).unwrap_or(certificate)
}

/// Whether it has successors for its keys.
pub(crate) fn has_announced(node: &Node) -> bool {
    node.folder.join(NEXT).exists()
}

/// Puts the successors in place. It can be repeated after an interruption.
pub(crate) fn switch(node: &Node) -> Result<(), MaterialError> {
    for (_, certificate, key) in in_use(node) {
        let next_key = files::read(&successor(node, &key))?;
        let next_certificate = files::read(&successor(node, &certificate))?;
        if let Some((next_key, next_certificate)) = next_key.zip(next_certificate) {
            files::write(&key, &next_key)?;
            files::write(&certificate, &next_certificate)?;
        }
    }
    Ok(remove_tree(&node.folder.join(NEXT))?)
}

impl OrgMaterial {
    /// Whether an orderer has a leaked key, or is in the middle of replacing it.
    pub(crate) fn awaits_new_keys(&self, node: &Node) -> Result<bool, MaterialError> {
        Ok(has_announced(node) || !self.leaked(node)?.is_empty())
    }

    /// Gives each leaked key of an orderer a successor, unless it has one.
    pub(crate) fn announce(&self, node: &Node, now: Timestamp) -> Result<(), MaterialError> {
        for (leaf, certificate, key) in self.leaked(node)? {
            self.ensure_leaf(&leaf, &successor(node, &certificate), &successor(node, &key), now)?;
        }
        Ok(())
    }

    fn leaked(&self, node: &Node) -> Result<Vec<(Leaf, PathBuf, PathBuf)>, MaterialError> {
        let mut leaked = Vec::new();
        for (leaf, certificate, key) in in_use(node) {
            let found = read_certificate(&certificate)?;
            if found.is_some() && self.has_leaked(&leaf, found.as_ref()) {
                leaked.push((leaf, certificate, key));
            }
        }
        Ok(leaked)
    }
}
