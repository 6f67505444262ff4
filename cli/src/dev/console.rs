//! The settings and the token of the container's console.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use weft_api::ConsolePermission::{Audit, Query, Submit};
use weft_api::ConsoleRole;
use weft_local::certificates::access::ADMIN;
use weft_local::files;
use weft_local::manifest::owners::own_organizations;
use weft_model::console::{ALL_CHANNELS, Settings};
use weft_model::{Network, Organization};

use super::place::Place;
use crate::answer::CommandError;

/// The name of the token and of its role.
const DEVELOPER: &str = "developer";

/// The organization of the console and of a profile by default: the first with peers on a channel.
pub(super) fn first_organization(network: &Network) -> Option<&Organization> {
    let is_idle = |org: &&Organization| {
        network.channels.iter().all(|channel| !channel.organizations.contains(&org.name))
    };
    own_organizations(network).filter(|org| org.peers > 0).min_by_key(is_idle)
}

/// The first of an organization's `users`, or else its administrator.
pub(super) fn first_user(organization: &Organization) -> &str {
    organization.users.get(1).map_or(ADMIN, |user| user.name.as_str())
}

/// Writes the settings, and a token if the volume has none yet.
pub(super) fn configure(
    place: &Place,
    organization: &Organization,
    hosts: &[String],
) -> Result<(), CommandError> {
    if !place.console_token().exists() {
        let token = URL_SAFE_NO_PAD.encode(weft_crypto::random_bytes::<32>()?);
        files::write(&place.console_token(), token.as_bytes())?;
    }
    let role = ConsoleRole {
        name: DEVELOPER.to_owned(),
        tokens: vec![DEVELOPER.to_owned()],
        channels: vec![ALL_CHANNELS.to_owned()],
        allow: vec![Query, Submit, Audit],
        identity: Some(first_user(organization).to_owned()),
        ..ConsoleRole::default()
    };
    let settings = Settings {
        listen: Some(place.console.to_string()),
        hosts: hosts.iter().map(|host| host.trim().to_owned()).collect(),
        tokens: [(DEVELOPER.to_owned(), place.console_token())].into(),
        roles: vec![role],
        ..Settings::default()
    };
    Ok(files::write(&place.console_settings(), serde_yaml::to_string(&settings)?.as_bytes())?)
}

pub(super) fn read_token(place: &Place) -> Result<String, CommandError> {
    let token = files::read_text(&place.console_token())?;
    let token =
        token.ok_or("the console has not started yet; wait until the container is healthy")?;
    Ok(token.trim().to_owned())
}
