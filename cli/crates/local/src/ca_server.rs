//! The CA servers of a local network: started, and asked what they have revoked.

use std::path::PathBuf;
use std::time::Duration;

use weft_converge::revoked;
use weft_crypto::Crl;
use weft_model::NodeKind;
use weft_model::node_settings::{NodeSettingsError, reserved_names, served_ca};
use weft_model::pki::MAX_REVOKED;
use weft_model::text::report;
use weft_rpc::clock::now;
use weft_settings::{CaSettings, key_tables};

use super::access::ADMIN;
use super::connection::CaEntry;
use super::error::{LocalError, Unready};
use super::layout::ORDERING;
use super::material::OrgMaterial;
use super::material::roots::{CERTIFICATE, KEY};
use super::nodes::{HOST, listen, node_program};
use super::process::Program;
use super::runner::Runner;
use super::wait::Patience;

/// Time for a server to answer after its start.
const PATIENCE: Duration = Duration::from_secs(30);

pub(super) fn name_of(organization: &str) -> String {
    format!("ca.{organization}")
}

/// A CA server as the manifest wants it.
pub(super) struct CaServer {
    pub(super) settings_file: PathBuf,
    pub(super) settings: String,
    pub(super) program: Program,
    port: u16,
    entry: CaEntry,
}

impl Runner {
    /// The names of their processes.
    pub(super) fn ca_servers(&self) -> impl Iterator<Item = String> {
        self.organizations
            .keys()
            .filter(|one| self.ca_spec(one).server.is_some())
            .map(|one| name_of(one))
    }

    /// Starts them, and takes their revocations into the MSPs. Also returns those that gave no list:
    /// the network runs without them, but their revocations have no effect.
    pub(super) async fn start_ca_servers(
        &mut self,
    ) -> Result<(Vec<CaEntry>, Vec<Unready>), LocalError> {
        let (mut entries, mut ended) = (Vec::new(), Vec::new());
        for (organization, mut material) in self.organizations.clone() {
            let Some(server) = self.ca_server(&material)? else { continue };
            let name = name_of(&organization);
            self.configure(&name, &server.settings_file, &server.settings).await?;
            self.ensure_process(&name, server.program).await?;
            entries.push(server.entry);
            let list = self.await_revoked(&material, server.port).await;
            let list = list.map_err(|unready| ended.push(unready)).ok();
            if material.revoke(Vec::from_iter(list), &[], now())? {
                material.keep(&self.layout, &mut self.state)?;
                self.certify()?;
            }
        }
        Ok((entries, ended))
    }

    /// An organization's server, if it has one. Nothing is written or started.
    pub(super) fn ca_server(
        &mut self,
        material: &OrgMaterial,
    ) -> Result<Option<CaServer>, LocalError> {
        let Some(spec) = self.ca_spec(&material.name).server.clone() else { return Ok(None) };
        let (name, home) = (name_of(&material.name), self.layout.organization(&material.name));
        let port = self.state.port(&format!("{name}/https"))?;
        let folder = home.join("ca-server");
        let files = |file| material.places.each_ref().map(|place| home.join(place).join(file));
        let nodes = if material.name == ORDERING { NodeKind::Orderer } else { NodeKind::Peer };
        let mut ca = served_ca(&material.name, nodes, &spec, &material.certificates);
        ([ca.cert, ca.tls_cert], [ca.key, ca.tls_key]) = (files(CERTIFICATE), files(KEY));
        ca.bootstrap.secret_file = folder.join("password");
        let entry = CaEntry {
            msp_id: material.msp_id.to_string(),
            url: format!("https://{HOST}:{port}"),
            ca_name: ca.name.clone(),
            tls_ca_cert: self.layout.tls_roots(&material.name),
            password: ca.bootstrap.secret_file.clone(),
        };

        let settings_file = folder.join("ca.yaml");
        let log = folder.join("ca.log");
        let mut settings = CaSettings {
            listen: listen(port),
            cas: vec![ca],
            reserved_names: self.reserved_names(&material.name),
            max_revoked: MAX_REVOKED,
            data_dir: folder.join("data"),
            ..CaSettings::default()
        };
        settings.hosts.extend(spec.hosts);
        let organization = self.network.organization(&material.name);
        let group = organization.map_or(&self.network.ordering.node, |own| &own.node);
        settings.limits.key_tables = key_tables::limit_of_group(&group.config);
        settings.operations.listen = listen(self.state.port(&format!("{name}/operations"))?);
        settings.logging.file.path.clone_from(&log);
        let settings = serde_yaml::to_string(&settings).map_err(NodeSettingsError::Write);
        let settings =
            settings.map_err(|source| LocalError::Settings { node: name.clone(), source })?;
        let [node, file] =
            [&node_program(&self.weft), &settings_file].map(|path| path.display().to_string());
        let command = vec![node, "ca".to_owned(), "--config".to_owned(), file];
        let program = Program { name, command, env: Vec::new(), folder, log };
        Ok(Some(CaServer { settings_file, settings, program, port, entry }))
    }

    /// The common names of the certificates that an organization gets without its server.
    fn reserved_names(&self, organization: &str) -> Vec<String> {
        let Some(own) = self.network.organization(organization) else {
            return reserved_names(organization, [ADMIN], "orderer{n}".to_owned());
        };
        let users = own.users.iter().map(|user| user.name.as_str());
        reserved_names(organization, users, format!("peer{{n}}.{organization}"))
    }

    async fn await_revoked(&self, material: &OrgMaterial, port: u16) -> Result<Crl, Unready> {
        let (name, roots) = (name_of(&material.name), material.public_parts().tls_roots);
        let mut patience = Patience::new(PATIENCE);
        while self.is_running(&name) {
            match revoked::fetch(&listen(port), HOST, &roots).await {
                Ok(list) => return Ok(list),
                Err(_) if patience.lasts().await => {}
                Err(error) => {
                    let what = format!("its new revocations have no effect: {}", report(&error));
                    return Err(Unready::new(&name, what));
                }
            }
        }
        Err(Unready::new(&name, self.with_last_words(&name, "it ended")))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::progress::Silent;

    /// The nodes end here as well: that they are reported shows that they were started.
    #[tokio::test]
    async fn a_server_that_ends_does_not_keep_the_nodes_from_starting() {
        let folder = tempfile::tempdir().unwrap();
        let (manifest, basic) =
            (folder.path().join("network.yaml"), include_str!("../../../../examples/basic.yaml"));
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
