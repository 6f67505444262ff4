//! Turns the directories of a replay's contracts into its [`Plan`].

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use weft_builder::detect_language;
use weft_crypto::{Suite, random_bytes};
use weft_local::directory::layout::Layout;
use weft_model::{Chaincode, Program};
use weft_package::{Connection, Label, Package, PackageId};
use weft_plan::chaincode::{Meeting, Process, environment};
use weft_replay::{Contract, Launch, Plan};
use weft_types::BlockNumber;

use super::args::ReplayArgs;
use super::network::History;
use super::project::{Prepared, Project, Start};
use super::words;
use crate::answer::{CommandError, save};

/// The variable by which contract libraries know that they are to serve.
const SERVER_ADDRESS: &str = "CHAINCODE_SERVER_ADDRESS";

/// The contracts of a replay, before they are built.
pub(super) struct Preparation<'a> {
    args: &'a ReplayArgs,
    history: &'a History,
    /// For the files of this run.
    directory: &'a Path,
    /// For the builds, which a later run may use.
    kept: &'a Path,
    /// Held until all ports are chosen, so that no two are the same.
    ports: Vec<TcpListener>,
}

impl<'a> Preparation<'a> {
    pub(super) fn new(
        args: &'a ReplayArgs,
        history: &'a History,
        directory: &'a Path,
        kept: &'a Path,
    ) -> Self {
        Self { args, history, directory, kept, ports: Vec::new() }
    }

    /// Builds the contracts.
    pub(super) async fn plan(
        mut self,
        blocks: RangeInclusive<BlockNumber>,
    ) -> Result<Plan, CommandError> {
        let args = self.args;
        let chaincode = &self.history.chaincode;
        let start = match &args.command[..] {
            [] if args.debug => Start::ByUser,
            [] => self.installed_command(chaincode).map_or(Start::AfterBuild, Start::Command),
            command => Start::Command(command.to_vec()),
        };
        let directory = args.contract.clone().or_else(|| self.directory_in_manifest(chaincode));
        let mut projects =
            vec![self.project(chaincode, &directory.unwrap_or(".".into()), start)?];
        for other in &args.with {
            if projects.iter().any(|known| known.chaincode == other.chaincode) {
                return Err(
                    format!("{:?} has two contracts; leave one out", other.chaincode).into()
                );
            }
            projects.push(self.project(&other.chaincode, &other.directory, Start::AfterBuild)?);
        }
        let listen = self.free_address()?;
        let mut contracts = Vec::new();
        let mut words = BTreeSet::new();
        for project in projects {
            words::gather(&project.directory, &mut words);
            let chaincode = project.chaincode.clone();
            let prepared = project.prepare(listen.clone()).await?;
            contracts.push(self.contract(chaincode, prepared, &listen)?);
        }
        Ok(Plan {
            chaincode: chaincode.clone(),
            contracts,
            blocks,
            tx_id: args.tx.clone(),
            skipped: args.skip.clone(),
            words: words.into_iter().collect(),
            listen,
            is_debugged: args.debug,
            shows_output: args.debug || args.logs,
            imitates_couchdb: args.couchdb,
            directory: self.directory.to_owned(),
        })
    }

    fn in_manifest(&self, name: &str) -> Option<&'a Chaincode> {
        self.history.manifest.as_ref()?.chaincodes.iter().find(|one| one.name == name)
    }

    fn directory_in_manifest(&self, name: &str) -> Option<PathBuf> {
        let root = &self.history.manifest.as_ref()?.directory;
        let chaincode = self.in_manifest(name)?;
        match &chaincode.program {
            Program::Source(source) => Some(root.join(source)),
            Program::Command(_) if self.args.command.is_empty() => {
                Some(root.join(chaincode.working_dir.as_deref().unwrap_or_default()))
            }
            _ => None,
        }
    }

    /// The manifest's command, if there is no project that could be built instead.
    fn installed_command(&self, name: &str) -> Option<Vec<String>> {
        let Program::Command(words) = &self.in_manifest(name)?.program else { return None };
        let directory =
            self.directory_in_manifest(name).filter(|_| self.args.contract.is_none())?;
        // A command with arguments or a path may run the stale output of a project elsewhere.
        let is_installed = matches!(&words[..], [program] if !program.contains('/'));
        let has_project =
            directory.join("Cargo.toml").is_file() || detect_language(&directory).is_ok();
        (is_installed && !has_project).then(|| words.clone())
    }

    fn project(&self, name: &str, path: &Path, start: Start) -> Result<Project, CommandError> {
        let directory = path.canonicalize().ok().filter(|real| real.is_dir());
        let network = self.history.manifest.iter().map(|manifest| manifest.network.clone());
        let of_network = network.clone().next().map(|dir| Layout::new(dir).build_cache());
        Ok(Project {
            cache: of_network.unwrap_or_else(|| self.kept.join("cache")),
            chaincode: name.to_owned(),
            directory: directory.ok_or_else(|| format!("{} is no directory", path.display()))?,
            start,
            is_prebuilt: self.in_manifest(name).is_some_and(|chaincode| chaincode.prebuilt),
            left_out: network.chain([self.kept.to_owned()]).collect(),
            builds: self.kept.join("builds"),
        })
    }

    fn contract(
        &mut self,
        chaincode: String,
        prepared: Prepared,
        listen: &str,
    ) -> Result<Contract, CommandError> {
        let Prepared { mut indexes, launch, registers } = prepared;
        let in_manifest = self.in_manifest(&chaincode);
        for index in in_manifest.iter().flat_map(|chaincode| &chaincode.indexes) {
            indexes.retain(|file| file.path() != index.path());
            indexes.push(index.clone());
        }
        let address = self.free_address()?;
        // Only who knows the package's id can register in the contract's place.
        let label = Label::new(format!("replay_{}", hex::encode(random_bytes::<16>()?)))?;
        let bytes = Package::build_with_indexes(&label, &Connection::plain(&address), &indexes)?;
        let package = self.directory.join(format!("{}.tar.gz", label.as_str()));
        save(&package, &bytes, false)?;

        let package_id = PackageId::of(Suite::P256Sha256, &label, &bytes).to_string();
        let msp_id = self.history.msp_id.as_deref();
        let meeting = Meeting::Serves(&address);
        let own = environment(Process { package_id: &package_id, msp_id, meeting }).into_iter();
        let own = own.filter(|(name, _)| !(registers && *name == SERVER_ADDRESS));
        let own = own.chain([("CORE_PEER_ADDRESS", listen.to_owned())]);
        let mut variables = Vec::from_iter(own.map(|(name, value)| (name.to_owned(), value)));
        variables.extend(in_manifest.iter().flat_map(|chaincode| chaincode.env.clone()));
        let Some(mut launch): Option<Launch> = launch else {
            self.invite_debugger(&variables)?;
            return Ok(Contract { chaincode, package, launch: None });
        };
        launch.variables.append(&mut variables);
        Ok(Contract { chaincode, package, launch: Some(launch) })
    }

    fn invite_debugger(&self, variables: &[(String, String)]) -> Result<(), CommandError> {
        let file = self.directory.join("contract.env");
        save(&file, weft_local::environment_text(variables).as_bytes(), false)?;
        eprintln!("waiting for the contract: start it in a debugger, with the variables in");
        eprintln!("{}", file.display());
        Ok(())
    }

    fn free_address(&mut self) -> Result<String, CommandError> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = listener.local_addr()?.to_string();
        self.ports.push(listener);
        Ok(address)
    }
}
