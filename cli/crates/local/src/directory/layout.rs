//! The folder of a local network.
//!
//! ```text
//! DIR/
//!   weft.yaml          the manifest that was last brought up
//!   state.json         ports, process ids, fingerprints of the CAs
//!   connection.json    what a client program needs
//!   .gitignore         keeps all of this out of Git
//!   trusted-packages   ids of the manifest's source packages, which peers run without a sandbox too
//!   build-cache/       downloads, dependencies and shared builds of those packages
//!   project-builds/    digests of the sources that each `command`'s project was last built from
//!   .checkpoints/NAME/ what `weft checkpoint save` has copied of all this
//!   supervisor.log     what the process that looks after a detached network says
//!   ORGANIZATION/      `ordering`, or the name of an Organization
//!     ca/ tlsca/       ca.pem and key.pem of the two roots; after a roll-over ca-1/ and tlsca-1/
//!     issued.json      the record of the certificates that they have issued
//!     tlscacerts.pem   the roots of TLS that are trusted now
//!     ca-server/       ca.yaml, password, data/, ca.log
//!     secrets/NAME/      the files of a Secret that the manifest names, put there by the user
//!     users/USER/      msp/ and tls/
//!     nodes/NODE/      msp/, tls/, node.yaml, data/, node.log; where other owners share a channel,
//!                      an orderer's data/INSTANCE, by which a copy of data/ is noticed
//!     contracts/NAME/  chaincode.log of its own program; certificate of one that registers
//!   channels/ID.block  the genesis block
//!   channels/ID.records/  what the manifest last said of the channel and of each chaincode
//!   chaincodes/NAME/   chaincode.log of a program that all share; package.tar.gz of one from source,
//!                      and next.tar.gz while its definition waits for other owners
//! ```

use std::path::{Path, PathBuf};

use weft_model::pki::RootUse;
use weft_types::ChannelId;

/// Folder name of the organization that runs the orderers.
pub const ORDERING: &str = "ordering";

/// The folder of a local network.
#[derive(Clone, Debug)]
pub struct Layout {
    root: PathBuf,
}

impl Layout {
    /// The network in `root`, an absolute path.
    pub fn new(root: PathBuf) -> Self {
        Layout { root }
    }

    /// The folder itself.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The manifest that was last brought up.
    pub fn manifest(&self) -> PathBuf {
        self.root.join("weft.yaml")
    }

    /// The runner's own record.
    pub fn state(&self) -> PathBuf {
        self.root.join("state.json")
    }

    /// What a client program needs.
    pub fn connection(&self) -> PathBuf {
        self.root.join("connection.json")
    }

    /// What the process that looks after a detached network says.
    pub fn supervisor_log(&self) -> PathBuf {
        self.root.join("supervisor.log")
    }

    /// The ids of the source packages that were made from the manifest, one a line.
    pub fn trusted_packages(&self) -> PathBuf {
        self.root.join("trusted-packages")
    }

    /// The cache that the peers share when they build those packages.
    pub fn build_cache(&self) -> PathBuf {
        self.root.join("build-cache")
    }

    /// Taken by the one `weft` that changes the network.
    pub fn lock(&self) -> PathBuf {
        self.root.join("lock")
    }

    /// Locked while `weft up --watch` has seen an edit whose code does not run yet.
    pub fn edit_lock(&self) -> PathBuf {
        self.root.join("edit-lock")
    }

    /// Keeps the directory out of Git.
    pub fn gitignore(&self) -> PathBuf {
        self.root.join(".gitignore")
    }

    /// The saved states of the network. No organization can have this name.
    pub fn checkpoints(&self) -> PathBuf {
        self.root.join(".checkpoints")
    }

    /// Exists while the directory is being deleted.
    pub fn deletion_marker(&self) -> PathBuf {
        self.root.join("being-deleted")
    }

    /// One of an organization's first two roots.
    pub fn ca(&self, organization: &str, use_: RootUse) -> PathBuf {
        self.root.join(organization).join(use_.label())
    }

    /// An organization.
    pub fn organization(&self, organization: &str) -> PathBuf {
        self.root.join(organization)
    }

    /// The roots of an organization's TLS certificates, in one file whose name outlasts roll-overs.
    pub fn tls_roots(&self, organization: &str) -> PathBuf {
        self.organization(organization).join("tlscacerts.pem")
    }

    /// The folder that stands for a Secret which an organization names.
    pub fn secret(&self, organization: &str, name: &str) -> PathBuf {
        self.organization(organization).join("secrets").join(name)
    }

    /// A user of an organization.
    pub fn user(&self, organization: &str, user: &str) -> PathBuf {
        self.root.join(organization).join("users").join(user)
    }

    /// A node of an organization.
    pub fn node(&self, organization: &str, node: &str) -> PathBuf {
        self.root.join(organization).join("nodes").join(node)
    }

    /// The directory of the genesis blocks.
    pub fn channels(&self) -> PathBuf {
        self.root.join("channels")
    }

    /// A channel's genesis block.
    pub fn genesis(&self, channel: &ChannelId) -> PathBuf {
        self.channels().join(format!("{channel}.block"))
    }

    /// The directory of the records of a channel and its chaincodes.
    pub fn records(&self, channel: &ChannelId) -> PathBuf {
        self.channels().join(format!("{channel}.records"))
    }

    /// The log of an organization's own program of a contract, or what its processes of a contract
    /// that registers need.
    pub fn contract(&self, organization: &str, channel: &ChannelId, chaincode: &str) -> PathBuf {
        self.root.join(organization).join("contracts").join(format!("{channel}.{chaincode}"))
    }

    /// The folder of a chaincode whose program all organizations share.
    pub fn chaincode(&self, channel: &ChannelId, chaincode: &str) -> PathBuf {
        self.root.join("chaincodes").join(format!("{channel}.{chaincode}"))
    }
}
