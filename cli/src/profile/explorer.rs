//! The profile of Hyperledger Explorer (its `README-CONFIG.md`).
//!
//! It names no CA: with one, Explorer would ignore the user's key and try to register itself.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;
use weft_profile::{Client, Document, Login, Organization, Pem};

use super::Profile;
use crate::answer::CommandError;

/// The name with which one logs in to Explorer's pages, as in its own examples.
pub(super) const LOGIN: &str = "exploreradmin";

/// The document.
#[derive(Serialize)]
#[serde(transparent)]
pub(super) struct ExplorerProfile(Document);

impl ExplorerProfile {
    /// The profile in Explorer's form, with a new random password for its pages.
    pub(super) fn new(Profile(profile): &Profile) -> Result<Self, CommandError> {
        let msp_id = profile.client.organization.as_str();
        let peers = profile.organizations.get(msp_id).map_or(&[][..], |own| &own.peers);
        if peers.is_empty() {
            return Err(format!(
                "{msp_id} has no peers, and Explorer needs a peer of its own organization to list \
                 channels; choose another organization"
            )
            .into());
        }
        if profile.channels.as_ref().is_none_or(BTreeMap::is_empty) {
            return Err(format!("{msp_id} is in no channel, and Explorer needs one").into());
        }
        let credentials = &profile.identity.as_ref().ok_or("Explorer needs --user")?.credentials;
        let clear_keys = ["-----BEGIN PRIVATE KEY-----", "-----BEGIN EC PRIVATE KEY-----"];
        if !clear_keys.iter().any(|label| credentials.private_key.contains(label)) {
            return Err(
                "Explorer cannot use a key that is encrypted or in hardware; choose a user \
                        with a plain key file"
                    .into(),
            );
        }
        let member = Organization {
            signed_cert: Pem::of(&credentials.certificate),
            admin_private_key: Pem::of(&credentials.private_key),
            ..Organization::new(msp_id, peers.to_vec())
        };
        let password = URL_SAFE_NO_PAD.encode(weft_crypto::random_bytes::<18>()?);
        Ok(Self(Document {
            client: Client {
                tls_enable: Some(true),
                enable_authentication: Some(true),
                admin_credential: Some(Login { id: LOGIN.to_owned(), password }),
                ..profile.client.clone()
            },
            organizations: [(msp_id.to_owned(), member)].into(),
            channels: profile.channels.clone(),
            peers: profile.peers.clone(),
            ..Document::new(&profile.name, msp_id)
        }))
    }
}
