//! Erases private values from the index when peers do: at a collection's `blockToLive`. It also erases
//! the values of collections that the settings name no more. Purges are part of indexing a block.

use std::sync::Arc;
use std::time::Duration;

use weft_base::report;
use weft_client::lifecycle;
use weft_model::console::split_collection;
use weft_protos::peer::collection_config::Payload;

use crate::app::App;
use crate::channel::Channel;
use crate::error::Cause;
use crate::network::within;

const INTERVAL: Duration = Duration::from_secs(5);

pub(crate) async fn run(app: Arc<App>, channel: Arc<Channel>) {
    while let Err(error) = apply_settings(&app, &channel).await.map_err(|error| report(&*error)) {
        tracing::warn!(channel = %channel.id, error, "failed to erase private values");
        tokio::time::sleep(INTERVAL).await;
    }
    // It also changes when a gap is filled, which may bring expired values.
    let mut heights = channel.height.subscribe();
    heights.mark_changed();
    while !app.settings.collections.is_empty() && heights.changed().await.is_ok() {
        // The follower reports what is wrong with the peers or the database.
        if erase_expired(&app, &channel, channel.height()).await.is_err() {
            heights.mark_changed();
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// The settings may name other collections than when the index was last written.
async fn apply_settings(app: &App, channel: &Channel) -> Result<(), Cause> {
    let id = channel.id.as_str();
    for space in app.index.read(id, |reader| reader.all_spaces()).await? {
        let Some(collection) = &space.collection else { continue };
        if !app.settings.collections.contains(&format!("{}/{collection}", space.chaincode)) {
            app.index.end_collection(id, (&space.chaincode, collection)).await?;
        }
    }
    for names in app.settings.collections.iter().filter_map(|name| split_collection(name)) {
        app.index.begin_collection(id, names).await?;
    }
    Ok(())
}

async fn erase_expired(app: &App, channel: &Channel, height: u64) -> Result<(), Cause> {
    let network = app.network();
    let peers = channel.peers(&network, false);
    let peer =
        peers.first().and_then(|node| network.reader.peer(node)).ok_or("there is no peer")?;
    for name in &app.settings.collections {
        let Some((chaincode, collection)) = split_collection(name) else { continue };
        let definition =
            within(INTERVAL, peer.address(), lifecycle::committed(peer, &channel.id, chaincode))
                .await?;
        for config in
            definition.and_then(|definition| definition.collections).unwrap_or_default().config
        {
            let Some(Payload::StaticCollectionConfig(config)) = config.payload else { continue };
            if config.name == collection && config.block_to_live > 0 {
                // A value of block n is gone once block n + blockToLive + 1 is committed.
                let first_kept = height.saturating_sub(config.block_to_live.saturating_add(1));
                app.index
                    .erase_private(channel.id.as_str(), (chaincode, collection), first_kept)
                    .await?;
            }
        }
    }
    Ok(())
}
