//! The CA servers of a local network: started, and asked what they have revoked.

use std::path::{Path, PathBuf};
use std::time::Duration;

use weft_converge::revoked;
use weft_crypto::Crl;
use weft_model::NodeKind;
use weft_model::node_settings::{reserved_names, served_ca, whole_file};
use weft_model::pki::MAX_REVOKED;
use weft_model::pki::rollover::Rollover;
use weft_model::text::report;
use weft_rpc::clock::now;
use weft_settings::{CaSettings, key_tables};

use crate::certificates::access::ADMIN;
use crate::certificates::material::OrgMaterial;
use crate::certificates::material::roots::{CERTIFICATE, KEY};
use crate::directory::layout::ORDERING;
use crate::error::{LocalError, Unready};
use crate::files::{self, FileError};
use crate::network::connection::CaEntry;
use crate::network::{LocalNetwork, programs};
use crate::nodes::{HOST, listen, node_program};
use crate::process::Program;
use crate::wait::Patience;

/// Time for a server to answer after its start.
const PATIENCE: Duration = Duration::from_secs(30);

pub(crate) fn name_of(organization: &str) -> String {
    format!("ca.{organization}")
}

/// A CA server as the manifest wants it.
pub(crate) struct CaServer {
    pub(crate) settings_file: PathBuf,
    pub(crate) settings: String,
    pub(crate) program: Program,
    port: u16,
    entry: CaEntry,
}

/// The names of their processes.
pub(crate) fn ca_servers(local: &LocalNetwork) -> impl Iterator<Item = String> {
    local
        .organizations
        .keys()
        .filter(|one| local.ca_spec(one).server.is_some())
        .map(|one| name_of(one))
}

/// An organization's server, if it has one. Nothing is written or started.
pub(crate) fn wanted_server(
    local: &mut LocalNetwork,
    material: &OrgMaterial,
) -> Result<Option<CaServer>, LocalError> {
    let Some(spec) = local.ca_spec(&material.name).server.clone() else { return Ok(None) };
    let (name, home) = (name_of(&material.name), local.layout.organization(&material.name));
    let port = local.state.port(&format!("{name}/https"))?;
    let folder = home.join("ca-server");
    let files = |file| material.places.each_ref().map(|place| home.join(place).join(file));
    let nodes = if material.name == ORDERING { NodeKind::Orderer } else { NodeKind::Peer };
    let mut ca = served_ca(&material.name, nodes, &spec, &material.certificates);
    ([ca.cert, ca.tls_cert], [ca.key, ca.tls_key]) = (files(CERTIFICATE), files(KEY));
    ca.bootstrap.secret_file = folder.join("password");
    ca.bootstrap.generation = Rollover::secrets_generation(material.rollover.as_ref());
    let entry = CaEntry {
        msp_id: material.msp_id.to_string(),
        url: format!("https://{HOST}:{port}"),
        ca_name: ca.name.clone(),
        tls_ca_cert: local.layout.tls_roots(&material.name),
        password: ca.bootstrap.secret_file.clone(),
    };

    let settings_file = folder.join("ca.yaml");
    let log = folder.join("ca.log");
    let mut settings = CaSettings {
        listen: listen(port),
        cas: vec![ca],
        reserved_names: names_to_reserve(local, &material.name),
        max_revoked: MAX_REVOKED,
        data_dir: folder.join("data"),
        ..CaSettings::default()
    };
    settings.hosts.extend(spec.hosts);
    let organization = local.network.organization(&material.name);
    let group = organization.map_or(&local.network.ordering.node, |own| &own.node);
    settings.limits.key_tables = key_tables::limit_of_group(&group.config);
    settings.operations.listen = listen(local.state.port(&format!("{name}/operations"))?);
    settings.logging.file.path.clone_from(&log);
    let settings = whole_file(&settings)
        .map_err(|source| LocalError::Settings { node: name.clone(), source })?;
    let [node, file] =
        [&node_program(&local.weft), &settings_file].map(|path| path.display().to_string());
    let command = vec![node, "ca".to_owned(), "--config".to_owned(), file];
    let program = Program { name, command, env: Vec::new(), folder, log };
    Ok(Some(CaServer { settings_file, settings, program, port, entry }))
}

/// Starts them, and takes their revocations into the MSPs. Also returns those that gave no list:
/// the network runs without them, but their revocations have no effect.
pub(crate) async fn start_ca_servers(
    local: &mut LocalNetwork,
) -> Result<(Vec<CaEntry>, Vec<Unready>), LocalError> {
    let (mut entries, mut ended) = (Vec::new(), Vec::new());
    for (organization, mut material) in local.organizations.clone() {
        let Some(server) = wanted_server(local, &material)? else { continue };
        let name = name_of(&organization);
        forget_leaked_password(&material, &server.entry.password)?;
        programs::configure(&local.state, &name, &server.settings_file, &server.settings).await?;
        local.ensure_process(&name, server.program).await?;
        entries.push(server.entry);
        let list = await_revoked(local, &material, server.port).await;
        let list = list.map_err(|unready| ended.push(unready)).ok();
        if material.revoke(Vec::from_iter(list), &[], now())? {
            material.keep(&local.layout, &mut local.state)?;
            local.certify()?;
        }
    }
    Ok((entries, ended))
}

/// A registry that begins a new generation generates its password if the file is missing.
fn forget_leaked_password(material: &OrgMaterial, password: &Path) -> Result<(), FileError> {
    let generation = Rollover::secrets_generation(material.rollover.as_ref());
    let mark = password.with_extension("generation");
    let marked = files::read_text(&mark)?.and_then(|text| text.trim().parse().ok());
    if marked.unwrap_or(0) >= generation {
        return Ok(());
    }
    if password.exists() {
        let failed = |source| FileError { action: "delete", path: password.to_owned(), source };
        std::fs::remove_file(password).map_err(failed)?;
    }
    files::write(&mark, generation.to_string().as_bytes())
}

/// The common names of the certificates that an organization gets without its server.
fn names_to_reserve(local: &LocalNetwork, organization: &str) -> Vec<String> {
    let Some(own) = local.network.organization(organization) else {
        return reserved_names(organization, [ADMIN], "orderer{n}".to_owned());
    };
    let users = own.users.iter().map(|user| user.name.as_str());
    reserved_names(organization, users, format!("peer{{n}}.{organization}"))
}

async fn await_revoked(
    local: &LocalNetwork,
    material: &OrgMaterial,
    port: u16,
) -> Result<Crl, Unready> {
    let (name, roots) = (name_of(&material.name), material.public_parts().tls_roots);
    let mut patience = Patience::new(PATIENCE);
    while local.is_running(&name) {
        match revoked::fetch(&listen(port), HOST, &roots).await {
            Ok(list) => return Ok(list),
            Err(_) if patience.lasts().await => {}
            Err(error) => {
                let what = format!("its new revocations have no effect: {}", report(&error));
                return Err(Unready::new(&name, what));
            }
        }
    }
    Err(Unready::new(&name, programs::with_last_words(&local.state, &name, "it ended")))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::Runner;
    use crate::progress::Silent;

    /// The nodes end here as well: that they are reported shows that they were started.
    #[tokio::test]
    async fn a_server_that_ends_does_not_keep_the_nodes_from_starting() {
        let folder = tempfile::tempdir().unwrap();
        let (manifest, basic) = (
            folder.path().join("network.yaml"),
            include_str!("../../../../../examples/basic.yaml"),
        );
        let served = basic.replace("mspId: Org1MSP", "mspId: Org1MSP\n  ca: {server: {}}");
        std::fs::write(&manifest, served).unwrap();
        std::os::unix::fs::symlink("/bin/false", folder.path().join("weft-node")).unwrap();
        let options = crate::UpOptions {
            manifest: vec![manifest],
            manifest_folder: None,
            folder: folder.path().join("net"),
            weft: folder.path().join("weft"),
        };
        let mut runner = Runner::prepare(&options, Arc::new(Silent)).unwrap();
        let error = runner.bring_up().await.map(drop).unwrap_err().to_string();
        for name in ["ca.org1", "orderer0"] {
            assert!(error.contains(&format!("{name}: it ended")), "{error}");
        }
        assert!(runner.layout().connection().exists());
        let file = runner.layout().organization("org1").join("ca-server/ca.yaml");
        let settings: CaSettings =
            serde_yaml::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
        assert_eq!(settings.reserved_names, ["admin@org1", "user1@org1", "peer{n}.org1"]);
        assert_eq!(settings.max_revoked, MAX_REVOKED);
    }
}
