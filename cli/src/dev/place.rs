//! The directories and ports of a container.

use std::fs::{File, TryLockError};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use weft_local::directory::layout::Layout;

/// Why a container cannot use its volume.
#[derive(Debug, thiserror::Error)]
pub(super) enum VolumeError {
    #[error("another container runs the network in {}; stop it, or use another volume", .0.display())]
    InUse(PathBuf),
    #[error(
        "user {user} may not write in {}; run as the user who first used this volume, or who owns the mounted directory",
        directory.display()
    )]
    Forbidden { user: u32, directory: PathBuf },
    #[error("failed to lock {}", path.display())]
    Lock {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
}

/// Where a container keeps its files, and where it listens.
#[derive(Clone, Debug)]
pub(super) struct Place {
    pub(super) network: Layout,
    /// The entry point's own files. They lie beside the network, which commands replace and delete.
    own: PathBuf,
    pub(super) nodes: SocketAddr,
    pub(super) console: SocketAddr,
}

impl Place {
    pub(super) fn new(dir: &Path, nodes: SocketAddr, console: SocketAddr) -> io::Result<Place> {
        let network: PathBuf = std::path::absolute(dir)?.components().collect();
        let mut own = network.clone().into_os_string();
        own.push("-container");
        Ok(Place { network: Layout::new(network), own: own.into(), nodes, console })
    }

    pub(super) fn default_manifest(&self) -> PathBuf {
        self.own.join("network.yaml")
    }

    pub(super) fn console_settings(&self) -> PathBuf {
        self.own.join("console.yaml")
    }

    pub(super) fn console_token(&self) -> PathBuf {
        self.own.join("console.token")
    }

    /// Where the CA server with this position in the connection file is published.
    pub(super) fn ca_server(&self, position: usize) -> Option<SocketAddr> {
        let port = self.nodes.port().checked_add(u16::try_from(position + 1).ok()?)?;
        Some(SocketAddr::new(self.nodes.ip(), port))
    }

    /// Keeps other containers from the volume while the file is open. They cannot see this one's
    /// processes, and would start the same nodes again.
    pub(super) fn lock(&self) -> Result<File, VolumeError> {
        let path = self.own.join("lock");
        let volume = self.own.parent().unwrap_or(&self.own);
        let failed = |source: io::Error| match source.kind() {
            ErrorKind::PermissionDenied => VolumeError::Forbidden {
                user: rustix::process::geteuid().as_raw(),
                directory: volume.to_owned(),
            },
            _ => VolumeError::Lock { path: path.clone(), source },
        };
        weft_ops::private::make_folder(&self.own).map_err(failed)?;
        let file = File::create(&path).map_err(failed)?;
        match file.try_lock() {
            Ok(()) => Ok(file),
            Err(TryLockError::WouldBlock) => Err(VolumeError::InUse(volume.to_owned())),
            Err(TryLockError::Error(source)) => Err(failed(source)),
        }
    }
}

/// The address at which a process of the container reaches a listener.
pub(super) fn dialled(listener: SocketAddr) -> SocketAddr {
    match listener {
        _ if !listener.ip().is_unspecified() => listener,
        SocketAddr::V4(_) => (Ipv4Addr::LOCALHOST, listener.port()).into(),
        SocketAddr::V6(_) => (Ipv6Addr::LOCALHOST, listener.port()).into(),
    }
}
