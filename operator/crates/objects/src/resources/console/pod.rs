//! The pod of a console.

use k8s_openapi::api::core::v1::{
    Container, EnvVar, HTTPGetAction, PersistentVolumeClaimVolumeSource, PodSpec, Probe, Volume,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use weft_api::{ConsoleSpec, NodeSpec};
use weft_settings::key_tables;

use super::secrets;
use crate::names::{Group, key, path, port};
use crate::resources::pod::{DATA, LAST_WORDS, config_map, container_port, limited_to, mounted};
use crate::resources::security;

/// `image` is taken if the spec names none. `scheme` is also the name of the port.
pub(super) fn spec(
    spec: &ConsoleSpec,
    peers: &NodeSpec,
    group: &Group,
    image: &str,
    scheme: &str,
) -> PodSpec {
    let has_volume = spec.database.is_none();
    let claim = PersistentVolumeClaimVolumeSource { claim_name: group.console(), read_only: None };
    let data = Volume { persistent_volume_claim: Some(claim), ..Volume::default() };
    let volumes = [
        ("settings", path::SETTINGS, config_map(group.console())),
        ("profile", path::PROFILE, config_map(group.console_profile())),
        ("updates", path::UPDATES, config_map(group.console_updates())),
        ("identity", path::IDENTITY, secrets::identities(spec, group)),
        ("secrets", path::SECRETS, secrets::volume(spec)),
    ];
    let volumes = volumes.into_iter().chain(has_volume.then_some((DATA, path::DATA, data)));
    let (volumes, mounts) = volumes.map(mounted).unzip();
    // SQLite sorts large results in files, and the root file system is read-only.
    let temporary = EnvVar {
        name: "SQLITE_TMPDIR".to_owned(),
        value: Some(path::DATA.to_owned()),
        value_from: None,
    };
    // An organization that turns the tables off at its peers wants none in its console either.
    let table_limit = peers.config.get(key_tables::PATH).map(|limit| EnvVar {
        name: key_tables::VARIABLE.to_owned(),
        value: Some(limit.clone()),
        value_from: None,
    });
    let env = Vec::from_iter(has_volume.then_some(temporary).into_iter().chain(table_limit));
    let settings = format!("{}/{}", path::SETTINGS, key::CONSOLE_SETTINGS);
    let container = Container {
        name: "console".to_owned(),
        image: Some(spec.image.as_deref().unwrap_or(image).to_owned()),
        image_pull_policy: Some("IfNotPresent".to_owned()),
        command: Some(vec!["weft".to_owned()]),
        args: Some(vec!["console".to_owned(), "--settings".to_owned(), settings]),
        ports: Some(vec![container_port(scheme, port::CONSOLE)]),
        env: (!env.is_empty()).then_some(env),
        resources: Some(spec.resources.clone().unwrap_or_else(|| limited_to("512Mi"))),
        security_context: Some(security::container()),
        // Ten minutes, which the migration of a large index may take.
        startup_probe: Some(probe(scheme, 1, 600)),
        readiness_probe: Some(probe(scheme, 5, 3)),
        liveness_probe: Some(probe(scheme, 20, 6)),
        termination_message_policy: Some(LAST_WORDS.to_owned()),
        volume_mounts: Some(mounts),
        ..Container::default()
    };
    PodSpec {
        automount_service_account_token: Some(false),
        containers: vec![container],
        enable_service_links: Some(false),
        security_context: Some(security::pod()),
        volumes: Some(volumes),
        ..PodSpec::default()
    }
}

fn probe(scheme: &str, period_seconds: i32, failures: i32) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some("/healthz".to_owned()),
            port: IntOrString::String(scheme.to_owned()),
            scheme: Some(scheme.to_uppercase()),
            ..HTTPGetAction::default()
        }),
        failure_threshold: Some(failures),
        period_seconds: Some(period_seconds),
        timeout_seconds: Some(5),
        ..Probe::default()
    }
}
