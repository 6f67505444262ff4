//! Gives a contract as many processes as its `replicas` say, without a change of its package.
//!
//! The peers follow a [file](weft_builder::Replicas) in their data directories. For a contract from
//! source it has the number of processes that each peer starts. For a `command` it has the addresses of
//! the further processes, which are started here as copies of the first. An address is listed after its
//! process listens, and a process is stopped after the peers have drained it. After an edit under
//! `--watch` the number is 0 at all peers but one, so that its cost does not grow with the network.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::time::Instant;
use weft_builder::{ReplicaTable, Replicas, read_replicas, replicas_file};
use weft_model::{Chaincode, Channel, NodeKind, Program};

use super::program::await_service;
use super::service::Service;
use crate::directory::state::{package_name, program_key, replica_name};
use crate::error::LocalError;
use crate::files;
use crate::network::{Deploy, LocalNetwork, programs};
use crate::nodes::Node;
use crate::nodes::hangs::Reports;
use crate::process::Program as Process;
use crate::wait::Patience;

/// Longest wait for the calls of a process that is to stop: a peer's default time for one call.
const DRAIN_PATIENCE: Duration = Duration::from_secs(30);

/// The further processes of a contract.
pub(crate) struct Scaling<'a> {
    local: &'a mut LocalNetwork,
    channel: &'a Channel,
    chaincode: &'a Chaincode,
}

impl<'a> Scaling<'a> {
    pub(crate) fn new(
        local: &'a mut LocalNetwork,
        channel: &'a Channel,
        chaincode: &'a Chaincode,
    ) -> Self {
        Self { local, channel, chaincode }
    }

    /// Scales the programs that serve for a chaincode, and returns whether the peers' list of them has
    /// changed.
    pub(crate) async fn scale(&mut self, services: &[Service]) -> Result<bool, LocalError> {
        let mut has_changed = false;
        for service in services {
            let Some(id) = self.local.state.packages.get(&service.name).cloned() else { continue };
            let replicas = match self.chaincode.program {
                Program::Command(_) => {
                    let addresses = self.start_replicas(service).await?;
                    Replicas { processes: None, addresses }
                }
                Program::Source(_) => {
                    let processes = Some(self.processes_of_source(&id)).filter(|count| *count > 1);
                    Replicas { processes, addresses: Vec::new() }
                }
                _ => Replicas::default(),
            };
            let idle = idle_peers(self.local, self.channel, self.chaincode);
            has_changed |= self.list_replicas(&id, &replicas, &idle)?;
            self.stop_surplus_replicas(&service.name, &id).await?;
        }
        Ok(has_changed)
    }

    /// Keeps those peers from starting a package as soon as a definition names it.
    pub(crate) fn list_idle_peers(&self, package_id: &str) -> Result<(), LocalError> {
        let idle = idle_peers(self.local, self.channel, self.chaincode);
        if !idle.is_empty() && self.processes_of_source(package_id) == 1 {
            self.list_replicas(package_id, &Replicas::default(), &idle)?;
        }
        Ok(())
    }

    /// Waits until each peer runs the wanted processes of a contract from source.
    pub(crate) async fn await_processes(&self) -> Result<(), LocalError> {
        let Some(id) =
            self.local.state.packages.get(&package_name(self.channel, self.chaincode, None))
        else {
            return Ok(());
        };
        let wanted = self.processes_of_source(id) as usize;
        let peers: Vec<_> = self.local.channel_peers(self.channel).into_iter().cloned().collect();
        let mut patience = Patience::new(self.chaincode.startup_timeout);
        loop {
            let counts = Reports::gather(&peers).await.connections(id);
            // A peer that does not answer has shown none of its processes.
            let count_at = |peer: &str| counts.get(peer).copied().unwrap_or(0);
            let mut names = peers.iter().map(|peer| peer.name.as_str());
            let Some(peer) = names.find(|peer| count_at(peer) != wanted) else { return Ok(()) };
            let found = count_at(peer);
            if !patience.lasts().await {
                let what = format!(
                    "{peer} reports {found} of its processes, not {wanted}; `weft logs {}` shows why",
                    self.chaincode.name
                );
                return Err(LocalError::Chaincode { chaincode: self.chaincode.name.clone(), what });
            }
        }
    }

    /// Chaincodes of several channels may have one package, whose processes then serve them all.
    fn processes_of_source(&self, package_id: &str) -> u32 {
        let mut most = 1;
        for channel in &self.local.network.channels {
            for chaincode in &channel.chaincodes {
                let id = self.local.state.packages.get(&package_name(channel, chaincode, None));
                if id.is_some_and(|id| id == package_id) {
                    most = most.max(chaincode.replicas);
                }
            }
        }
        most
    }

    /// Starts the further processes of a service, and returns their addresses once they listen. Those
    /// that differ from the first are restarted, one at a time.
    async fn start_replicas(&mut self, service: &Service) -> Result<Vec<SocketAddr>, LocalError> {
        let first_key = program_key(&service.name);
        let first =
            self.local.state.programs.get(&first_key).filter(|_| self.local.is_running(&first_key));
        let (Some(first), Some(&first_port)) =
            (first.cloned(), self.local.state.ports.get(&first_key))
        else {
            return Ok(Vec::new());
        };
        let mut addresses = Vec::new();
        let mut starting = Vec::new();
        for number in 2..=self.chaincode.replicas {
            let key = program_key(&replica_name(&service.name, number));
            let address = loopback(self.local.state.port(&key)?);
            addresses.push(address);
            let was_running = self.local.is_running(&key);
            let program = copy_of(&first.program, number, loopback(first_port), address);
            if !self.local.ensure_process(&key, program).await? {
                continue;
            }
            if was_running {
                self.await_replica(service, &key, address).await?;
            } else {
                starting.push((key, address));
            }
        }
        for (key, address) in starting {
            self.await_replica(service, &key, address).await?;
        }
        Ok(addresses)
    }

    async fn await_replica(
        &self,
        service: &Service,
        key: &str,
        address: SocketAddr,
    ) -> Result<(), LocalError> {
        let replica = Service { address: address.to_string(), ..service.clone() };
        await_service(self.local, self.chaincode, &replica, key, Instant::now()).await
    }

    /// Writes a package's entry into each peer's file, and returns whether that has changed the number
    /// of its processes. A single process of an `idle` peer starts on demand.
    fn list_replicas(
        &self,
        package_id: &str,
        replicas: &Replicas,
        idle: &[&Node],
    ) -> Result<bool, LocalError> {
        let several = Some(replicas).filter(|replicas| **replicas != Replicas::default());
        let on_demand = Replicas::on_demand();
        let mut has_changed = false;
        for peer in self.local.nodes_of(NodeKind::Peer) {
            let file = replicas_file(&peer.data_dir());
            // A damaged file is written again, entry by entry.
            let earlier: ReplicaTable = read_replicas(&file).unwrap_or_default();
            has_changed |= earlier.get(package_id).filter(|one| **one != on_demand) != several;
            let wanted = several.or(idle.contains(&peer).then_some(&on_demand));
            let mut table = earlier.clone();
            table.retain(|id, _| {
                id != package_id && self.local.state.packages.values().any(|x| x == id)
            });
            table.extend(wanted.map(|replicas| (package_id.to_owned(), replicas.clone())));
            if table != earlier {
                let json =
                    serde_json::to_vec_pretty(&table).map_err(|error| LocalError::System {
                        step: "write the replicas of contracts",
                        source: error.into(),
                    })?;
                files::write(&file, &json)?;
            }
        }
        Ok(has_changed)
    }

    /// Stops the further processes that the chaincode no longer wants, once no peer uses them.
    async fn stop_surplus_replicas(
        &mut self,
        package: &str,
        package_id: &str,
    ) -> Result<(), LocalError> {
        let mut surplus = self.local.state.further_replicas(package);
        surplus.retain(|number| *number > self.chaincode.replicas);
        if surplus.is_empty() {
            return Ok(());
        }
        let mut patience = Patience::new(DRAIN_PATIENCE);
        let is_drained = |streams: &usize| *streams <= self.chaincode.replicas as usize;
        while !Reports::gather(&self.local.nodes)
            .await
            .connections(package_id)
            .values()
            .all(is_drained)
        {
            if !patience.lasts().await {
                break;
            }
        }
        for number in surplus {
            let key = program_key(&replica_name(package, number));
            programs::stop_process(&mut self.local.state, &key).await?;
            self.local.state.programs.remove(&key);
            self.local.state.ports.remove(&key);
        }
        Ok(self.local.state.save(&self.local.layout)?)
    }
}

/// The peers that start a contract only when it is called there.
pub(crate) fn idle_peers<'a>(
    local: &'a LocalNetwork,
    channel: &Channel,
    chaincode: &Chaincode,
) -> Vec<&'a Node> {
    let is_edit = matches!(local.deploy, Deploy::Only(_));
    if !is_edit || chaincode.replicas > 1 {
        return Vec::new();
    }
    local.channel_peers(channel).into_iter().skip(1).collect()
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

/// The `first` process of a service, which listens at `from`, with another address and log.
fn copy_of(first: &Process, number: u32, from: SocketAddr, to: SocketAddr) -> Process {
    let from = from.to_string();
    let mut copy = first.clone();
    copy.name = format!("{} (replica {number})", first.name);
    copy.log = first.log.with_file_name(format!("chaincode-{number}.log"));
    for (_, value) in copy.env.iter_mut().filter(|(_, value)| *value == from) {
        *value = to.to_string();
    }
    copy
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::directory::state::split_replica;

    #[test]
    fn a_replica_differs_from_the_first_process_in_address_and_log() {
        let variable = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        let at = |address| vec![variable("CHAINCODE_ID", "a:1"), variable("ADDRESS", address)];
        let first = Process {
            name: "chaincode asset".to_owned(),
            command: vec!["asset".to_owned()],
            env: at("127.0.0.1:20001"),
            folder: "/project".into(),
            log: "/net/chaincode.log".into(),
        };
        let expected = Process {
            name: "chaincode asset (replica 2)".to_owned(),
            env: at("127.0.0.1:20002"),
            log: "/net/chaincode-2.log".into(),
            ..first.clone()
        };
        assert_eq!(copy_of(&first, 2, loopback(20001), loopback(20002)), expected);
    }

    #[test]
    fn the_name_of_a_replica_leads_back_to_its_package() {
        for package in ["supply.asset", "supply.asset/org1"] {
            assert_eq!(split_replica(&replica_name(package, 12)), (package, Some(12)));
            assert_eq!(split_replica(package), (package, None));
        }
    }
}
