//! What `weft migrate check` reads beside the ledgers: the nodes' settings, variables and MSP directories.

use std::path::{Path, PathBuf};

use clap::Args;
use weft_base::report;
use weft_msp::NodeMsp;
use weft_msp_folder::NodeFolder;
use weft_ops::yaml_file;
use weft_settings::fabric::FromFabric;
use weft_settings::{OrdererSettings, PeerSettings};
use weft_types::MspId;

use super::findings::{Finding, Findings, Severity, sentence};
use super::variables;
use crate::answer::CommandError;

/// The files of the nodes that move.
#[derive(Debug, Args)]
pub(super) struct SettingsArgs {
    /// A peer's core.yaml.
    #[arg(long, value_name = "FILE")]
    peer_settings: Option<PathBuf>,
    /// An orderer's orderer.yaml.
    #[arg(long, value_name = "FILE")]
    orderer_settings: Option<PathBuf>,
    /// The nodes' variables, one NAME=VALUE a line, as `env` prints them.
    #[arg(long, value_name = "FILE")]
    env: Option<PathBuf>,
    /// A node's own MSP directory, with its key; can be repeated.
    #[arg(long, value_name = "DIR")]
    node_msp: Vec<PathBuf>,
}

/// What the files say.
#[derive(Default)]
pub(super) struct Settings {
    /// The names of what was read.
    pub read: Vec<String>,
    pub env: Vec<(String, String)>,
    /// Whether the peer keeps its state in CouchDB.
    pub has_couchdb: bool,
    pub findings: Vec<Finding>,
}

impl SettingsArgs {
    pub(super) fn check(&self) -> Result<Settings, CommandError> {
        let mut settings = Settings::default();
        if let Some(file) = &self.env {
            settings.env = variables::parse(&read(file)?)
                .map_err(|error| format!("failed to read {}: {error}", file.display()))?;
        }
        settings.check_node::<PeerSettings>(self.peer_settings.as_deref(), "peer")?;
        settings.check_node::<OrdererSettings>(self.orderer_settings.as_deref(), "orderer")?;
        settings.read.extend(self.env.iter().map(|file| file.display().to_string()));
        settings.check_couchdb(self.peer_settings.as_deref().map(read).transpose()?.as_deref());
        settings.check_folders(&self.node_msp)?;
        Ok(settings)
    }
}

impl Settings {
    fn check_node<T: FromFabric>(
        &mut self,
        file: Option<&Path>,
        node: &str,
    ) -> Result<(), CommandError> {
        let mut found = Findings::about(format!("the {node}'s settings"));
        let has_variables =
            self.env.iter().any(|(name, _)| name.split('_').next() == Some(T::PREFIX));
        if file.is_some() || has_variables {
            found.add_settings::<T>(file.map(read).transpose()?.as_deref(), &self.env);
        }
        if file.is_none() {
            let remedy = format!(
                "If your {node}s move, pass its file as --{node}-settings, and its variables as --env."
            );
            found.add(Severity::NotChecked, "No file was given.", &remedy);
        } else if !has_variables {
            let problem = "No variables were given, and they may override the file.";
            found.add(Severity::NotChecked, problem, "Pass them as --env.");
        }
        self.read.extend(file.map(|file| file.display().to_string()));
        self.findings.extend(found.all);
        Ok(())
    }

    fn check_couchdb(&mut self, yaml: Option<&str>) {
        self.has_couchdb = weft_settings::fabric::names_couchdb(yaml.unwrap_or(""), &self.env);
        if self.has_couchdb {
            let mut found = Findings::about("the peer's settings");
            let problem = "The peer runs on CouchDB, which rewrites JSON values. Weft's peers need no \
                           CouchDB, but must endorse the same bytes as the peers that stay on it.";
            let remedy = "Set ledger.couchdbCompatibility. Fabric's settings do that, and so does \
                          `weft migrate manifest --couchdb`.";
            found.add(Severity::Advice, problem, remedy);
            self.findings.extend(found.all);
        }
    }

    fn check_folders(&mut self, folders: &[PathBuf]) -> Result<(), CommandError> {
        if folders.is_empty() {
            let mut found = Findings::about("the nodes' MSP directories");
            let remedy = "If a Weft node is to use one, pass it as --node-msp.";
            found.add(Severity::NotChecked, "None was given.", remedy);
            self.findings.extend(found.all);
        }
        // A directory does not name its MSP, and no fault depends on the name.
        let msp_id = MspId::new("local")?;
        for folder in folders {
            self.findings.extend(check_folder(folder, &msp_id));
            self.read.push(folder.display().to_string());
        }
        Ok(())
    }
}

/// Reads a directory as a node does at its start.
fn check_folder(folder: &Path, msp_id: &MspId) -> Vec<Finding> {
    let mut found = Findings::about(format!("MSP directory {}", folder.display()));
    let mut open = || -> Result<(), CommandError> {
        let NodeFolder { definition, identity, warnings } =
            weft_msp_folder::load_for_node(folder, msp_id)?;
        for warning in warnings {
            let remedy = "Correct that. A node starts all the same, and warns.";
            found.add(Severity::Advice, sentence(&report(&warning)), remedy);
        }
        Ok(NodeMsp::new(definition, identity)?.check(weft_rpc::clock::now())?)
    };
    if let Err(error) = open() {
        let remedy = "Correct the directory: a node cannot work with it.";
        found.add(Severity::Blocker, sentence(&report(&*error)), remedy);
    }
    found.all
}

fn read(path: &Path) -> Result<String, CommandError> {
    Ok(yaml_file::read(path)
        .map_err(|error| format!("failed to read {}: {error}", path.display()))?)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use weft_testkit::Org;

    use super::*;

    #[test]
    fn a_nodes_directory_is_read_as_the_node_reads_it() {
        let org = Org::new("Org1MSP");
        let folder = tempfile::tempdir().unwrap();
        org.write_msp(folder.path(), Some(&org.peer));
        let severities = || {
            Vec::from_iter(check_folder(folder.path(), &org.msp_id).iter().map(|it| it.severity))
        };
        assert_eq!(severities(), []);
        fs::write(folder.path().join("cacerts/README"), "text").unwrap();
        assert_eq!(severities(), [Severity::Advice]);
        fs::remove_dir_all(folder.path().join("keystore")).unwrap();
        assert_eq!(severities(), [Severity::Blocker]);
    }
}
