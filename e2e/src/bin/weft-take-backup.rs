//! Takes a backup of a network of `weft up`, for the fixtures of a release (`e2e/fixtures`).
//!
//! Copies and archive are those that the operator makes in a cluster. The index has no objects of
//! Kubernetes. The peers' copies reuse the segments of the destination's newest backup.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, bail};
use futures::{TryStreamExt, stream};
use serde_json::{Value, json};
use weft_archive::{ArchiveError, Backup, CopyWriter, Index, Keys, Repository, Segment, new_id};
use weft_client::Copies;
use weft_local::certificates::access::Access;
use weft_local::directory::layout::{Layout, ORDERING};
use weft_local::directory::state::State;
use weft_local::nodes::{Node, nodes};
use weft_local::read_manifest;
use weft_objects::names::Group;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record, Store};
use weft_types::ChannelId;
use weft_types::seek::Position;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [network, keys, destination] = &arguments[..] else {
        bail!("usage: weft-take-backup NETWORK_DIR KEYS_FILE DESTINATION_DIR");
    };
    take(network, keys, destination).await
}

async fn take(directory: &Path, keys: &Path, destination: &Path) -> anyhow::Result<()> {
    let layout = Layout::new(std::path::absolute(directory)?);
    let mut state = State::load(&layout)?.context("the directory has no network")?;
    let network = read_manifest(&[layout.manifest()])?.network;
    let access = Access::open(&layout, &network)?;
    let nodes = nodes(&network, &layout, &mut state)?;
    std::fs::create_dir_all(destination)?;
    let backup = Backup {
        repository: Repository::folder(destination, &network.name)?,
        id: new_id(&network.name, &weft_rpc::clock::now().to_string())?,
        keys: Arc::new(Keys::parse(&std::fs::read_to_string(keys)?)?),
    };
    let (orderers, peers): (Vec<&Node>, Vec<&Node>) =
        nodes.iter().partition(|node| node.organization == ORDERING);
    let earlier = find_earlier(&backup, &network.name).await?;
    // The least that the operator needs to restore a peer.
    let contents = json!({
        "namespaces": [], "heights": {}, "tips": {}, "network": {}, "organizations": [],
        "channels": [], "chaincodes": [], "secrets": [], "configMaps": [],
    });
    let mut index = Index { contents, copies: BTreeMap::new() };
    for peer in peers {
        let name = Group::Organization(peer.organization.clone()).service();
        let mut writer = backup.writer(&index);
        if let Some((id, earlier)) = &earlier
            && let Some(segments) = earlier.copies.get(&name)
        {
            writer = writer.after(id, segments);
        }
        index.copies.insert(name, copy_peer(writer, &access, peer).await?);
    }
    // The orderers' copy is the last, so that no peer is ahead of it.
    let orderer = orderers.first().context("the network has no orderer")?;
    let mut records = Vec::new();
    for channel in &network.channels {
        records.extend(read_chain(&access, orderer, &channel.id).await?);
    }
    records.push(Kind::End(End {}));
    let records = records.into_iter().map(|kind| anyhow::Ok(Record { kind: Some(kind) }));
    let name = Group::Ordering(network.name.clone()).service();
    index.copies.insert(name, backup.write(stream::iter(records)).await?);
    Ok(backup.finish(&index).await?)
}

/// The id and the index of the network's newest backup.
async fn find_earlier(
    backup: &Backup,
    network: &str,
) -> Result<Option<(String, Index<Value>)>, ArchiveError> {
    let id = match backup.repository.newest(network).await {
        Err(ArchiveError::Missing(_)) => return Ok(None),
        found => found?,
    };
    let index = Backup { id: id.clone(), ..backup.clone() }.index().await?;
    Ok(Some((id, index)))
}

async fn copy_peer(
    mut writer: CopyWriter<'_>,
    access: &Access,
    peer: &Node,
) -> anyhow::Result<Vec<Segment>> {
    let address = peer.overrides.get("backup.listen").context("a peer has no `backup.listen`")?;
    let grpc = address.parse::<std::net::SocketAddr>()?.port();
    let admin = access.admin(&peer.organization).context("a peer has no administrator")?;
    let copies = Copies(access.connection(&Node { grpc, ..peer.clone() }, admin)?);
    writer.extend(copies.export().await?.err_into::<anyhow::Error>()).await?;
    Ok(writer.finish().await?)
}

async fn read_chain(
    access: &Access,
    orderer: &Node,
    channel: &ChannelId,
) -> anyhow::Result<Vec<Kind>> {
    let info = access.participation(orderer)?.channel(channel).await?;
    let height = info.context("the orderer has not joined a channel")?.height;
    let client = access.orderer(orderer, ORDERING)?;
    let mut blocks = client.blocks(channel, Position::Block(0)).await?;
    let mut records = vec![Kind::Store(Store { name: channel.to_string(), ..Store::default() })];
    for _ in 0..height {
        records.push(Kind::Block(blocks.next().await?));
    }
    Ok(records)
}
