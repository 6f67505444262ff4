//! Replaces a contract's program without harm to the one that serves.
//!
//! The replacement starts on another port, under a key of its own in the network's record. The
//! program that serves is stopped only after the replacement listens and, if it has another package,
//! after the channel has switched to it. A run that ends in between leaves both supervised, and the
//! next run completes or undoes the change.
//!
//! Two runs cannot share a fixed port or a lock, such as a debugger's. A replacement that fails for
//! that reason starts again after the earlier program has stopped, and one that runs on without it
//! restarts once the switch is done. If the switch waits for other owners, the earlier program runs
//! again until then.

use tokio::time::Instant;
use weft_model::Chaincode;
use weft_model::text::report;

use super::chaincodes::{Move, Service};
use super::error::LocalError;
use super::held::Held;
use super::process::Program;
use super::programs;
use super::runner::Runner;
use super::state::{program_key, replacement_key, split_organization};

/// Lines of a program's output in which a taken port is looked for. Stacks may follow it.
const LAST_LINES: usize = 2000;

impl Runner {
    /// Starts the replacement of a service's program, and waits until it listens. One that does not
    /// is discarded.
    pub(super) async fn start_replacement(
        &mut self,
        chaincode: &Chaincode,
        service: &Service,
        program: Program,
    ) -> Result<(), LocalError> {
        let mut listens = self.launch(chaincode, service, program.clone()).await;
        let replacement = replacement_key(&service.name);
        let mut in_the_way = Vec::new();
        if listens.is_err() {
            let output = self.output_of(&replacement);
            in_the_way = self.predecessors(service, |held| held.may_explain(&output));
        }
        if !in_the_way.is_empty() {
            self.stop_process(&replacement).await?;
            for key in &in_the_way {
                self.stop_process(key).await?;
            }
            listens = self.launch(chaincode, service, program).await;
        }
        if listens.is_err() {
            self.discard_replacement(&service.name).await?;
        }
        listens
    }

    async fn launch(
        &mut self,
        chaincode: &Chaincode,
        service: &Service,
        program: Program,
    ) -> Result<(), LocalError> {
        let key = replacement_key(&service.name);
        self.ensure_process(&key, program).await?;
        self.await_service(chaincode, service, &key, Instant::now()).await
    }

    /// The keys of the running programs that a service takes over from, if what they have `matters`.
    /// With a change of `shared` they have other keys than the service.
    fn predecessors(&self, service: &Service, matters: impl Fn(&Held) -> bool) -> Vec<String> {
        let (contract, organization) = split_organization(&service.name);
        let precedes = |name: &str| {
            let (its_contract, its_organization) = split_organization(name);
            name == service.name
                || (its_contract == contract
                    && its_organization.is_some() != organization.is_some())
        };
        let names = self.state.packages.keys().filter(|name| precedes(name.as_str()));
        let keys = names.map(|name| program_key(name));
        keys.filter(|key| self.is_running(key) && matters(&self.held_by(key))).collect()
    }

    fn held_by(&self, key: &str) -> Held {
        let held = self.state.processes.get(key).map(|process| Held::of(*process));
        let is_chosen = |port: u16| self.state.ports.values().any(|chosen| *chosen == port);
        held.unwrap_or_default().without_ports(is_chosen)
    }

    fn output_of(&self, key: &str) -> String {
        let started = self.state.programs.get(key);
        started.map(|started| started.last_words(LAST_LINES)).unwrap_or_default()
    }

    /// The keys and programs of the deployed packages of the contract `CHANNEL.NAME`.
    fn deployed_programs(&self, contract: &str) -> Vec<(String, Program)> {
        let names =
            self.state.packages.keys().filter(|name| split_organization(name).0 == contract);
        let with_program = |key: String| {
            let program = self.state.programs.get(&key)?.program.clone();
            Some((key, program))
        };
        names.map(|name| program_key(name)).filter_map(with_program).collect()
    }

    /// Starts the deployed programs of a contract that do not run: its next version may wait for long.
    /// One that cannot start must not keep that version from the channel.
    pub(super) async fn resume_predecessors(&mut self, contract: &str) {
        for (key, program) in self.deployed_programs(contract) {
            if !self.is_running(&key)
                && let Err(error) =
                    programs::start(&self.layout, &mut self.state, &key, program).await
            {
                self.note(&report(&error));
            }
        }
    }

    /// Gives way to the programs that were stopped for replacements whose definition waits. The
    /// replacements keep their ports, which their packages name.
    pub(super) async fn keep_serving(
        &mut self,
        contract: &str,
        services: &[Service],
    ) -> Result<(), LocalError> {
        let deployed = self.deployed_programs(contract);
        if deployed.iter().all(|(key, _)| self.state.processes.contains_key(key)) {
            return Ok(());
        }
        for service in services {
            if service.next == Move::Replace {
                let key = replacement_key(&service.name);
                self.stop_process(&key).await?;
                self.state.programs.remove(&key);
            }
        }
        self.resume_predecessors(contract).await;
        Ok(self.state.save(&self.layout)?)
    }

    /// Ends the replacement of a package's program, and has the earlier program run.
    pub(super) async fn discard_replacement(&mut self, package: &str) -> Result<(), LocalError> {
        self.forget_replacement(package).await?;
        let key = program_key(package);
        match self.state.programs.get(&key).filter(|_| !self.is_running(&key)).cloned() {
            Some(earlier) => {
                programs::start(&self.layout, &mut self.state, &key, earlier.program).await
            }
            None => Ok(()),
        }
    }

    /// Ends the replacement of a package's program.
    pub(super) async fn forget_replacement(&mut self, package: &str) -> Result<(), LocalError> {
        let key = replacement_key(package);
        self.stop_process(&key).await?;
        self.state.programs.remove(&key);
        self.state.ports.remove(&key);
        Ok(self.state.save(&self.layout)?)
    }

    /// Records the package that the channel has switched to, and stops the program of the earlier one.
    pub(super) async fn promote(
        &mut self,
        chaincode: &Chaincode,
        service: &Service,
    ) -> Result<(), LocalError> {
        let key = program_key(&service.name);
        let replacement = replacement_key(&service.name);
        let held = self.held_by(&replacement);
        let output = self.output_of(&replacement);
        let mut in_the_way =
            self.predecessors(service, |earlier| earlier.is_missed_by(&held, &output));
        let is_deprived = self.is_running(&replacement) && !in_the_way.is_empty();
        if let Some(started) = self.state.programs.remove(&replacement) {
            self.stop_process(&key).await?;
            let state = &mut self.state;
            state.programs.insert(key.clone(), started);
            let process = state.processes.remove(&replacement);
            state.processes.extend(process.map(|process| (key.clone(), process)));
            let port = state.ports.remove(&replacement);
            state.ports.extend(port.map(|port| (key.clone(), port)));
        }
        self.state.packages.insert(service.name.clone(), service.package.id.clone());
        self.state.save(&self.layout)?;
        if let Some(started) = self.state.programs.get(&key).filter(|_| is_deprived).cloned() {
            let name = &started.program.name;
            self.note(&format!(
                "{name} restarts to get a port or lock that its earlier version had"
            ));
            in_the_way.retain(|earlier| *earlier != key);
            for earlier in &in_the_way {
                self.stop_process(earlier).await?;
            }
            programs::start(&self.layout, &mut self.state, &key, started.program).await?;
            self.await_service(chaincode, service, &key, Instant::now()).await?;
        }
        Ok(())
    }

    pub(super) async fn stop_process(&mut self, key: &str) -> Result<(), LocalError> {
        if let Some(process) = self.state.processes.get(key).copied() {
            programs::stop(process, key).await?;
        }
        self.state.processes.remove(key);
        Ok(())
    }
}
