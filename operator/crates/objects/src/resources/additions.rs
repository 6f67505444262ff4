//! The variables, volumes, containers and security context that users add to a pod. None may change what
//! Weft has set, or take the pod out of the Pod Security Standard `restricted`.

use std::path::Path;

use k8s_openapi::DeepMerge as _;
use k8s_openapi::api::core::v1::{
    Container, EnvVar, PodSecurityContext, PodSpec, PodTemplateSpec, Volume, VolumeMount,
};
use weft_api::{PodOptions, Verbatim};

use super::verbatim::{list, typed};
use super::{ResourceError, restricted, security};

/// The beginnings of the variables that Weft's programs and contracts' libraries read as settings.
const SETTINGS: [&str; 5] = ["WEFT_", "CORE_", "ORDERER_", "FABRIC_", "CHAINCODE_"];
/// Where Weft mounts files, now or with other settings, and where the images have their programs.
const OWN_PATHS: [&str; 4] =
    ["/etc/weft", "/var/lib/weft", "/var/lib/weft-archive", "/usr/local/bin"];
/// The container that `kubectl logs` and `kubectl exec` choose.
const DEFAULT_CONTAINER: &str = "kubectl.kubernetes.io/default-container";

/// Adds them to a template whose first container is Weft's.
///
/// # Errors
/// [`ResourceError::Pod`] names the field at fault.
pub(super) fn add(
    template: &mut PodTemplateSpec,
    options: &PodOptions,
) -> Result<(), ResourceError> {
    let pod = template.spec.get_or_insert_default();
    let own = pod.clone();
    let volumes = list::<Volume>("volumes", &options.volumes)?.unwrap_or_default();
    let added = Added { own: &own, volumes: &volumes };
    added.check_volumes()?;
    secure(pod, options)?;
    if let Some(main) = pod.containers.first_mut() {
        for variable in list::<EnvVar>("env", &options.env)?.into_iter().flatten() {
            check_variable(main, &variable)?;
            main.env.get_or_insert_default().push(variable);
        }
        let mounts = list::<VolumeMount>("volumeMounts", &options.volume_mounts)?;
        for mount in mounts.into_iter().flatten() {
            added.check_source("volumeMounts", &mount)?;
            check_path(main, &mount)?;
            main.volume_mounts.get_or_insert_default().push(mount);
        }
    }
    for container in added.containers("initContainers", &options.init_containers)? {
        check_container("initContainers", pod, &container)?;
        pod.init_containers.get_or_insert_default().push(container);
    }
    for container in added.containers("containers", &options.containers)? {
        check_container("containers", pod, &container)?;
        pod.containers.push(container);
    }
    for volume in volumes {
        pod.volumes.get_or_insert_default().push(volume);
    }
    if *pod != own {
        check_standard(pod)?;
    }
    if let Some(main) = own.containers.first().filter(|_| !options.containers.is_empty()) {
        let annotations = &mut template.metadata.get_or_insert_default().annotations;
        annotations.get_or_insert_default().insert(DEFAULT_CONTAINER.to_owned(), main.name.clone());
    }
    Ok(())
}

fn secure(pod: &mut PodSpec, options: &PodOptions) -> Result<(), ResourceError> {
    let Some(context) = &mut pod.security_context else { return Ok(()) };
    if options.user_from_platform == Some(true) {
        context.run_as_user = None;
        context.run_as_group = None;
        context.fs_group = None;
    }
    if let Some(given) = &options.security_context {
        context.merge_from(typed::<PodSecurityContext>("securityContext", given)?);
    }
    Ok(())
}

/// The user's volumes, beside the pod as Weft has made it.
struct Added<'a> {
    own: &'a PodSpec,
    volumes: &'a [Volume],
}

impl Added<'_> {
    fn check_volumes(&self) -> Result<(), ResourceError> {
        let mut names = Vec::from_iter(self.own.volumes.iter().flatten().map(|own| &own.name));
        for Volume { name, .. } in self.volumes {
            if names.contains(&name) {
                return refuse("volumes", name, "the pod has a volume of that name");
            }
            names.push(name);
        }
        Ok(())
    }

    /// Weft's own volumes have keys and ledgers.
    fn check_source(&self, field: &str, mount: &VolumeMount) -> Result<(), ResourceError> {
        match self.volumes.iter().any(|volume| volume.name == mount.name) {
            true => Ok(()),
            false => refuse(field, &mount.name, "only a volume of pod.volumes can be mounted"),
        }
    }

    /// Each with Weft's security context below its own.
    fn containers(&self, field: &str, given: &[Verbatim]) -> Result<Vec<Container>, ResourceError> {
        let mut containers = list::<Container>(field, given)?.unwrap_or_default();
        for container in &mut containers {
            for mount in container.volume_mounts.iter().flatten() {
                self.check_source(field, mount)?;
            }
            let mut context = Some(security::container());
            context.merge_from(container.security_context.take());
            container.security_context = context;
        }
        Ok(containers)
    }
}

fn check_variable(main: &Container, EnvVar { name, .. }: &EnvVar) -> Result<(), ResourceError> {
    if SETTINGS.iter().any(|start| name.starts_with(start)) {
        return refuse("env", name, "it would change a setting: use the spec's field for that");
    }
    match main.env.iter().flatten().any(|other| other.name == *name) {
        true => refuse("env", name, "the container has a variable of that name"),
        false => Ok(()),
    }
}

fn check_path(main: &Container, mount: &VolumeMount) -> Result<(), ResourceError> {
    let path = Path::new(&mount.mount_path);
    if !path.is_absolute() || path.iter().any(|part| part == "..") {
        return refuse("volumeMounts", &mount.name, "mountPath has to be absolute, without ..");
    }
    let mounted = main.volume_mounts.iter().flatten().map(|other| other.mount_path.as_str());
    let overlaps = |taken: &&str| path.starts_with(taken) || Path::new(taken).starts_with(path);
    match OWN_PATHS.into_iter().chain(mounted).find(overlaps) {
        Some(taken) => refuse("volumeMounts", &mount.name, &format!("it overlaps {taken}")),
        None => Ok(()),
    }
}

/// The containers of a pod share their ports, and Services find those by name.
fn check_container(field: &str, pod: &PodSpec, added: &Container) -> Result<(), ResourceError> {
    if added.name.is_empty() || added.image.is_none() {
        return refuse(field, &added.name, "a container needs a name and an image");
    }
    for other in pod.containers.iter().chain(pod.init_containers.iter().flatten()) {
        if other.name == added.name {
            return refuse(field, &added.name, "the pod has a container of that name");
        }
        for taken in other.ports.iter().flatten() {
            if added.ports.iter().flatten().any(|port| {
                port.container_port == taken.container_port
                    || port.name.is_some() && port.name == taken.name
            }) {
                let why = format!("{} has a port of that name or number", other.name);
                return refuse(field, &added.name, &why);
            }
        }
    }
    Ok(())
}

fn check_standard(pod: &PodSpec) -> Result<(), ResourceError> {
    let Some(broken) = restricted::violations(pod).into_iter().next() else { return Ok(()) };
    let (field, why) = broken.split_once(": ").unwrap_or(("securityContext", &broken));
    let why = format!("{why}, by the Pod Security Standard restricted");
    Err(ResourceError::Pod { field: field.to_owned(), why })
}

fn refuse(field: &str, name: &str, why: &str) -> Result<(), ResourceError> {
    Err(ResourceError::Pod { field: format!("{field}[{name}]"), why: why.to_owned() })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::resources::pod::{Program, limited_to};

    fn pod_with(options: &str) -> Result<PodSpec, String> {
        let program = Program {
            name: "org1-peer-0",
            command: "peer",
            image: "weft-node",
            ports: &[("grpc", 7051)],
            resources: limited_to("1Gi"),
            store: Some(crate::resources::pod::Store { awaits_copy: false }),
            identity: Volume { secret: Some(Default::default()), ..Volume::default() },
            more: Vec::new(),
        };
        let mut template = PodTemplateSpec { metadata: None, spec: Some(program.pod()) };
        let added = add(&mut template, &serde_yaml::from_str(options).unwrap());
        added.map(|()| template.spec.unwrap()).map_err(|error| error.to_string())
    }

    #[test]
    fn a_pod_gets_the_users_variables_volumes_and_containers() {
        let pod = pod_with(
            "{env: [{name: TZ, value: UTC}], volumes: [{name: hsm, emptyDir: {}}], \
             volumeMounts: [{name: hsm, mountPath: /opt/hsm}], \
             containers: [{name: agent, image: agent, securityContext: {readOnlyRootFilesystem: false}}], \
             initContainers: [{name: copy, image: agent, volumeMounts: [{name: hsm, mountPath: /to}]}]}",
        );
        let pod = json!(pod.unwrap());
        let last = |list: &serde_json::Value| list.as_array().unwrap().last().unwrap().clone();
        assert_eq!(last(&pod["containers"][0]["env"])["name"], "TZ");
        assert_eq!(last(&pod["containers"][0]["volumeMounts"])["mountPath"], "/opt/hsm");
        assert_eq!(last(&pod["volumes"])["name"], "hsm");
        assert_eq!(pod["initContainers"][0]["name"], "copy");
        let context = &pod["containers"][1]["securityContext"];
        assert_eq!(context["readOnlyRootFilesystem"], false);
        assert_eq!(context["allowPrivilegeEscalation"], false);
    }

    #[test]
    fn the_user_is_the_given_one_or_the_platforms() {
        let ids = |options| {
            let context = pod_with(options).unwrap().security_context.unwrap();
            assert_eq!(context.run_as_non_root, Some(true));
            [context.run_as_user, context.run_as_group, context.fs_group]
        };
        assert_eq!(ids("{userFromPlatform: true}"), [None; 3]);
        let given = "{securityContext: {runAsUser: 1000}}";
        assert_eq!(ids(given), [Some(1000), Some(65532), Some(65532)]);
    }

    #[test]
    fn nothing_of_wefts_can_be_changed() {
        let mount = |path: &str| {
            format!(
                "{{volumes: [{{name: v, emptyDir: {{}}}}], volumeMounts: [{{name: v, mountPath: {path}}}]}}"
            )
        };
        let beside = |fields: &str| format!("{{containers: [{{image: i, {fields}}}]}}");
        for (options, expected) in [
            ("{env: [{name: WEFT_DATA_DIR}]}".into(), "pod.env[WEFT_DATA_DIR]: it would change"),
            ("{env: [{name: A}, {name: A}]}".into(), "pod.env[A]: the container has"),
            ("{volumes: [{name: data}]}".into(), "pod.volumes[data]: the pod has"),
            ("{volumes: [{name: v, hostPath: {path: /}}]}".into(), "pod.volumes[v]: must be"),
            ("{securityContext: {runAsUser: 0}}".into(), "pod.securityContext.runAsUser: must not"),
            (
                "{securityContext: {runAsUsr: 5}}".into(),
                "pod.securityContext.runAsUsr: there is no",
            ),
            (mount("/var/lib/weft/channels"), "pod.volumeMounts[v]: it overlaps /var/lib/weft"),
            (mount("/etc"), "pod.volumeMounts[v]: it overlaps /etc/weft"),
            (mount("/opt/../etc/weft"), "pod.volumeMounts[v]: mountPath has to be"),
            (beside("name: node"), "pod.containers[node]: the pod has"),
            (
                beside("name: a, ports: [{containerPort: 7051}]"),
                "pod.containers[a]: node has a port",
            ),
            (
                beside("name: a, volumeMounts: [{name: identity, mountPath: /k}]"),
                "pod.containers[identity]: only a volume",
            ),
            (
                beside("name: a, securityContext: {privileged: true}"),
                "pod.containers[a].securityContext.privileged: must not",
            ),
        ] {
            let error = pod_with(&options).unwrap_err();
            assert!(error.starts_with(expected), "{options}: {error}");
        }
    }
}
