//! Installs a package at peers. Nothing is approved here, so a package that fails to build changes
//! nothing on a channel.

use std::time::Duration;

use futures::future::join_all;
use weft_client::{Cause, ClientError};
use weft_plan::chaincode::PackageFile;

use crate::CALL;
use crate::access::Access;
use crate::node_ref::NodeRef;

/// The slowest upload that is waited for.
const UPLOAD_BYTES_PER_SECOND: u64 = 1024 * 1024;

/// Installs a package at the peers that lack it. The results are in the order of `peers`: whether
/// each got it now, or its refusal. A peer that builds source answers after the build, for which it
/// has `limit`.
pub async fn install(
    access: &Access,
    peers: &[NodeRef],
    package: &PackageFile,
    limit: Duration,
) -> Vec<Result<bool, ClientError>> {
    let limit = limit.max(upload_time(package));
    join_all(peers.iter().map(|node| install_at(access, node, package, limit))).await
}

/// Time for an install that builds nothing.
pub(super) fn upload_time(package: &PackageFile) -> Duration {
    CALL + Duration::from_secs(package.bytes.len() as u64 / UPLOAD_BYTES_PER_SECOND)
}

pub(super) async fn install_at(
    access: &Access,
    node: &NodeRef,
    package: &PackageFile,
    limit: Duration,
) -> Result<bool, ClientError> {
    const WHAT: &str = "installing the package";
    let peer = access.peer(node)?;
    if access.within(node, WHAT, peer.installed()).await?.contains(&package.id) {
        return Ok(false);
    }
    match access.limited(limit, node, WHAT, peer.install(package.bytes.clone())).await {
        Ok(_) => Ok(true),
        // The build of an earlier, interrupted install has finished meanwhile.
        Err(error) if error.cause() == Cause::AlreadyInstalled => Ok(true),
        Err(error) => Err(error),
    }
}
