//! The pod of a console.

use k8s_openapi::api::core::v1::{
    Container, EmptyDirVolumeSource, EnvVar, HTTPGetAction, Lifecycle, LifecycleHandler,
    PersistentVolumeClaimVolumeSource, Pod, PodSpec, Probe, SecretVolumeSource, SleepAction,
    Volume, VolumeMount,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use weft_api::{ConsoleSpec, NodeSpec};
use weft_settings::key_tables;

use super::secrets;
use crate::names::{Group, key, path, port};
use crate::resources::group::NodeGroup;
use crate::resources::pod::{
    DATA, KEY_MODE, LAST_WORDS, apart, config_map, container_port, limited_to, mounted,
};
use crate::resources::{labels, security};

/// A command and no variable: an earlier release must refuse it, not serve without the records.
const AWAIT_RECORDS: &str = "await-records";

/// Seconds for which a pod that is deleted still takes requests, until no Service leads to it.
const PAUSE_SECONDS: i64 = 5;
/// That pause, and up to 35 seconds in which the console finishes its requests.
const TERMINATION_SECONDS: i64 = 45;

/// What the pods of a console do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duty {
    /// They serve.
    Serve,
    /// One pod takes the records of a backup and serves nothing, so that no call is made while its
    /// idempotency key is unknown.
    AwaitRecords,
    /// None runs.
    Hibernate,
}

/// Whether a pod was made for [`Duty::AwaitRecords`].
pub fn awaits_records(pod: &Pod) -> bool {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    containers.flat_map(|one| one.args.iter().flatten()).any(|word| word == AWAIT_RECORDS)
}

/// `image` is taken if the spec names none. `scheme` is also the name of the port.
pub(super) fn spec(
    spec: &ConsoleSpec,
    peers: &NodeSpec,
    NodeGroup { group, network, .. }: &NodeGroup,
    image: &str,
    scheme: &str,
    duty: Duty,
) -> PodSpec {
    let serves = duty != Duty::AwaitRecords;
    let (volumes, mounts) = volumes(spec, group);
    let settings = format!("{}/{}", path::SETTINGS, key::CONSOLE_SETTINGS);
    let mut args = vec!["console".to_owned(), "--settings".to_owned(), settings];
    args.extend((!serves).then(|| AWAIT_RECORDS.to_owned()));
    let ports =
        [(scheme, port::CONSOLE), ("metrics", port::CONSOLE_METRICS), ("backup", port::BACKUP)];
    let pause = LifecycleHandler {
        sleep: Some(SleepAction { seconds: PAUSE_SECONDS }),
        ..LifecycleHandler::default()
    };
    // With SQLite no other pod takes over, and a pause would only delay the next one.
    let may_have_others = serves && spec.database.is_some();
    let container = Container {
        name: "console".to_owned(),
        image: Some(spec.image.as_deref().unwrap_or(image).to_owned()),
        image_pull_policy: Some("IfNotPresent".to_owned()),
        command: Some(vec!["weft".to_owned()]),
        args: Some(args),
        ports: Some(ports.map(|(name, port)| container_port(name, port)).into()),
        env: Some(environment(group, peers)),
        resources: Some(spec.resources.clone().unwrap_or_else(|| limited_to("512Mi"))),
        security_context: Some(security::container()),
        lifecycle: may_have_others
            .then(|| Lifecycle { pre_stop: Some(pause), ..Lifecycle::default() }),
        // Ten minutes, which the migration of a large index may take.
        startup_probe: serves.then(|| probe(scheme, 1, 600)),
        readiness_probe: Some(probe(scheme, 5, 3)),
        liveness_probe: serves.then(|| probe(scheme, 20, 6)),
        termination_message_policy: Some(LAST_WORDS.to_owned()),
        volume_mounts: Some(mounts),
        ..Container::default()
    };
    PodSpec {
        affinity: Some(apart(labels::for_console(group, network))),
        automount_service_account_token: Some(false),
        containers: vec![container],
        enable_service_links: Some(false),
        security_context: Some(security::pod()),
        termination_grace_period_seconds: Some(TERMINATION_SECONDS),
        volumes: Some(volumes),
        ..PodSpec::default()
    }
}

fn volumes(spec: &ConsoleSpec, group: &Group) -> (Vec<Volume>, Vec<VolumeMount>) {
    let claim = PersistentVolumeClaimVolumeSource { claim_name: group.console(), read_only: None };
    let data = match spec.database {
        None => Volume { persistent_volume_claim: Some(claim), ..Volume::default() },
        Some(_) => Volume { empty_dir: Some(EmptyDirVolumeSource::default()), ..Volume::default() },
    };
    let backup_tls = SecretVolumeSource {
        default_mode: Some(KEY_MODE),
        secret_name: Some(group.console_backup_tls()),
        ..SecretVolumeSource::default()
    };
    let volumes = [
        ("settings", path::SETTINGS, config_map(group.console())),
        ("profile", path::PROFILE, config_map(group.console_profile())),
        ("updates", path::UPDATES, config_map(group.console_updates())),
        ("identity", path::IDENTITY, secrets::identities(spec, group)),
        ("issued", path::ISSUED, secrets::issued(group)),
        ("secrets", path::SECRETS, secrets::volume(spec)),
        ("backup", path::BACKUP_TLS, Volume { secret: Some(backup_tls), ..Volume::default() }),
        (DATA, path::DATA, data),
    ];
    volumes.into_iter().map(mounted).unzip()
}

/// The newer settings are variables: an earlier release ignores these, and would refuse them in its file.
fn environment(group: &Group, peers: &NodeSpec) -> Vec<EnvVar> {
    let always = [
        // For SQLite's sorts and the console's scratch files. The root file system is read-only.
        ("TMPDIR", path::DATA.to_owned()),
        ("WEFT_CONSOLE_METRICS_LISTEN", format!("0.0.0.0:{}", port::CONSOLE_METRICS)),
        ("WEFT_CONSOLE_BACKUP_LISTEN", format!("0.0.0.0:{}", port::BACKUP)),
        ("WEFT_CONSOLE_BACKUP_TLS", path::BACKUP_TLS.to_owned()),
        ("WEFT_CONSOLE_ISSUED", secrets::issued_file(group)),
    ];
    // An organization that turns the tables off at its peers wants none in its console either.
    let table_limit = peers.config.get(key_tables::PATH);
    let table_limit = table_limit.map(|limit| (key_tables::VARIABLE, limit.clone()));
    let variable = |(name, value): (&str, String)| EnvVar {
        name: name.to_owned(),
        value: Some(value),
        value_from: None,
    };
    always.into_iter().chain(table_limit).map(variable).collect()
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
