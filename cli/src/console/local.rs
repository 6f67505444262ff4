//! The network of `weft up`, as a console reaches it.

use std::path::{Path, PathBuf};

use weft_console::{Node, Profile, ProfileSource};
use weft_local::certificates::access::ADMIN;
use weft_local::checkpoint::CONSOLE_INDEX;
use weft_local::directory::copies::check_no_twin;
use weft_local::directory::layout::Layout;
use weft_local::network::connection::UserEntry;
use weft_local::nodes::{self, HOST};
use weft_model::console::{Identity, KeyPair, Settings};
use weft_model::pki::Register;
use weft_model::{NodeKind, Organization};

use crate::answer::CommandError;
use crate::local::{network, organization, unknown};

/// A network's directory, and the organization whose view the console shows.
pub(super) struct Network {
    layout: Layout,
    organization: Organization,
}

impl Network {
    pub(super) fn open(dir: &Path, named: Option<&str>) -> Result<Self, CommandError> {
        let (layout, mut state, network) = network(dir)?;
        check_no_twin(&layout, &state)?;
        if !state.processes.values().any(|process| process.is_running()) {
            eprintln!(
                "the network is stopped: the console shows what is indexed until you run `weft up`"
            );
        }
        let nodes = nodes::nodes(&network, &layout, &mut state)?;
        let first = nodes
            .iter()
            .find(|node| node.kind == NodeKind::Peer)
            .ok_or("the network has no peers")?;
        let organization = organization(&network, named.unwrap_or(&first.organization))?.clone();
        Ok(Self { layout, organization })
    }

    pub(super) fn layout(&self) -> &Layout {
        &self.layout
    }

    /// One index for each organization: they may have different channels and private data.
    pub(super) fn database(&self) -> PathBuf {
        self.layout.organization(&self.organization.name).join(CONSOLE_INDEX)
    }

    pub(super) fn issued(&self) -> PathBuf {
        self.layout.organization(&self.organization.name).join(Register::FILE)
    }

    /// Makes the organization's users known by their names, and returns the one who signs the owner's
    /// calls. Its administrator reads, because a peer lists its indexes to no other user.
    pub(super) fn add_users(
        &self,
        settings: &mut Settings,
        caller: Option<String>,
    ) -> Result<String, CommandError> {
        let names: Vec<&str> =
            self.organization.users.iter().map(|user| user.name.as_str()).collect();
        let caller = caller.unwrap_or_else(|| names.get(1).copied().unwrap_or(ADMIN).to_owned());
        if !names.contains(&caller.as_str()) {
            return Err(unknown("user", &caller, names.into_iter()));
        }
        let is_used = |name: &&str| {
            *name == caller
                || settings.roles.iter().any(|role| role.identity.as_deref() == Some(name))
        };
        for name in names.into_iter().filter(is_used).collect::<Vec<_>>() {
            settings.identities.entry(name.to_owned()).or_insert_with(|| self.identity(name));
        }
        settings.identity.get_or_insert_with(|| self.identity(ADMIN));
        Ok(caller)
    }

    fn identity(&self, name: &str) -> Identity {
        let UserEntry { cert, key, tls_cert, tls_key, .. } =
            UserEntry::of(&self.layout.user(&self.organization.name, name));
        Identity {
            cert,
            key,
            tls: tls_cert.is_file().then_some(KeyPair { cert: tls_cert, key: tls_key }),
        }
    }

    pub(super) fn into_source(self) -> ProfileSource {
        Box::new(move || self.profile().map_err(|error| weft_base::report(&*error).into()))
    }

    /// All nodes, so that the console sees each one directly.
    fn profile(&self) -> Result<Profile, CommandError> {
        let (layout, mut state, network) = network(self.layout.root())?;
        let nodes = nodes::nodes(&network, &layout, &mut state)?;
        let of_kind = |kind: NodeKind| nodes.iter().filter(move |node| node.kind == kind);
        let reach = |node: &nodes::Node| -> Result<Node, CommandError> {
            Ok(Node {
                name: node.name.clone(),
                msp_id: node.msp_id.to_string(),
                address: node.address(),
                announced: node.addresses.present.as_ref().map(ToString::to_string),
                server_name: Some(HOST.to_owned()),
                tls_roots: std::fs::read_to_string(layout.tls_roots(&node.organization))?,
                operations: Some(node.operations_address()),
            })
        };
        let own = network
            .channels
            .iter()
            .filter(|channel| channel.organizations.contains(&self.organization.name));
        let channels = own.map(|channel| {
            let peers = of_kind(NodeKind::Peer)
                .filter(|peer| channel.organizations.contains(&peer.organization));
            (channel.id.to_string(), peers.map(|peer| peer.name.clone()).collect())
        });
        let contracts = network.channels.iter().map(|channel| {
            let names = channel.chaincodes.iter().map(|chaincode| chaincode.name.to_string());
            (channel.id.to_string(), names.collect())
        });
        Ok(Profile {
            name: network.name.clone(),
            msp_id: self.organization.msp_id.to_string(),
            peers: of_kind(NodeKind::Peer).map(reach).collect::<Result<_, _>>()?,
            orderers: of_kind(NodeKind::Orderer).map(reach).collect::<Result<_, _>>()?,
            channels: channels.collect(),
            contracts: contracts.collect(),
            ..Profile::default()
        })
    }
}
