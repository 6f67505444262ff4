//! The packages that peers have installed, and copies of one from peer to peer.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use weft_client::ClientError;
use weft_protos::ext::decode;
use weft_protos::lifecycle::{
    GetInstalledChaincodePackageArgs, GetInstalledChaincodePackageResult,
};
use weft_protos::packages::{
    QueryStoredPackagesResult, StoredPackage, TryPackageArgs, TryPackageResult,
};

use crate::access::Access;
use crate::node_ref::NodeRef;

const LIFECYCLE: &str = "_lifecycle";

/// Time to read a package from one peer and install it at another.
const COPY_TIME: Duration = Duration::from_secs(60);

/// The packages of each peer, in the order of `peers`. A peer of a version without source packages
/// answers with [`weft_client::Cause::UnknownFunction`].
pub async fn stored(
    access: &Access,
    peers: &[NodeRef],
) -> Vec<Result<Vec<StoredPackage>, ClientError>> {
    let asked = peers.iter().map(|node| {
        let call = async move {
            let answer: QueryStoredPackagesResult =
                ask(access, node, "QueryStoredPackages", Bytes::new()).await?;
            Ok(answer.packages)
        };
        access.within(node, "listing the packages", call)
    });
    join_all(asked).await
}

/// Installs the package `id` of the peer `from` at the peer `to`.
///
/// # Errors
/// [`ClientError`] of either peer, also when `to` gives the package another id.
pub async fn copy(
    access: &Access,
    id: &str,
    from: &NodeRef,
    to: &NodeRef,
) -> Result<(), ClientError> {
    let call = async {
        let args = GetInstalledChaincodePackageArgs { package_id: id.to_owned() };
        let read: GetInstalledChaincodePackageResult =
            ask(access, from, "GetInstalledChaincodePackage", args.encode_to_vec().into()).await?;
        let installed = access.peer(to)?.install(read.chaincode_install_package).await?;
        if installed != id {
            let what = format!("it installed the package {id} as {installed}");
            return Err(ClientError::Answer { node: to.name.clone(), what });
        }
        Ok(())
    };
    access.limited(COPY_TIME, to, "copying the package", call).await
}

/// Has a peer start the contract of the package `id`, and returns how far it has come.
///
/// # Errors
/// [`ClientError`] of the peer.
pub async fn try_start(
    access: &Access,
    id: &str,
    peer: &NodeRef,
) -> Result<TryPackageResult, ClientError> {
    let args = TryPackageArgs { package_id: id.to_owned() };
    let call = ask(access, peer, "TryPackage", args.encode_to_vec().into());
    access.within(peer, "starting the package", call).await
}

async fn ask<M: Message + Default>(
    access: &Access,
    node: &NodeRef,
    function: &'static str,
    argument: Bytes,
) -> Result<M, ClientError> {
    let answer = access.peer(node)?.call(None, LIFECYCLE, function, argument).await?;
    decode(function, answer)
        .map_err(|error| ClientError::Answer { node: node.name.clone(), what: error.to_string() })
}
