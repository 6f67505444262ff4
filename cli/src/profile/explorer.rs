//! The profile of Hyperledger Explorer (its `README-CONFIG.md`).
//!
//! It names no CA: with one, Explorer would ignore the user's key and try to register itself.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;

use super::{ChannelPeers, Endpoint, Pem, Profile};
use crate::answer::CommandError;

/// The name with which one logs in to Explorer's pages, as in its own examples.
pub(super) const LOGIN: &str = "exploreradmin";

/// The document. It has no `Debug`: it holds a key and a password.
#[derive(Serialize)]
pub(super) struct ExplorerProfile<'a> {
    name: &'a str,
    version: &'a str,
    client: Client<'a>,
    organizations: BTreeMap<&'a str, Member<'a>>,
    channels: &'a BTreeMap<String, ChannelPeers>,
    peers: &'a BTreeMap<String, Endpoint>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Client<'a> {
    organization: &'a str,
    tls_enable: bool,
    enable_authentication: bool,
    admin_credential: Login,
}

#[derive(Serialize)]
struct Login {
    id: &'static str,
    password: String,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Member<'a> {
    mspid: &'a str,
    peers: &'a [String],
    signed_cert: Pem,
    /// Despite its name, any user's key.
    admin_private_key: Pem,
}

impl<'a> ExplorerProfile<'a> {
    /// The profile in Explorer's form, with a new random password for its pages.
    pub(super) fn new(profile: &'a Profile) -> Result<Self, CommandError> {
        let msp_id = profile.client.organization.as_str();
        let peers = profile.organizations.get(msp_id).map_or(&[][..], |own| &own.peers);
        if peers.is_empty() {
            return Err(format!(
                "{msp_id} has no peers, and Explorer needs a peer of its own organization to list \
                 channels; choose another organization"
            )
            .into());
        }
        if profile.channels.is_empty() {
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
        let member = Member {
            mspid: msp_id,
            peers,
            signed_cert: Pem { pem: credentials.certificate.clone() },
            admin_private_key: Pem { pem: credentials.private_key.clone() },
        };
        let password = URL_SAFE_NO_PAD.encode(weft_crypto::random_bytes::<18>()?);
        Ok(Self {
            name: &profile.name,
            version: profile.version,
            client: Client {
                organization: msp_id,
                tls_enable: true,
                enable_authentication: true,
                admin_credential: Login { id: LOGIN, password },
            },
            organizations: [(msp_id, member)].into(),
            channels: &profile.channels,
            peers: &profile.peers,
        })
    }
}
