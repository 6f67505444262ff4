//! `weft-node peer`.

use std::sync::Arc;

use anyhow::Context;
use weft_channels::Stores as _;
use weft_ledger::kv::column::PEER_COLUMNS;
use weft_ops::health::Health;
use weft_ops::{metrics, open_files};
use weft_peer::peer::{Peer, PeerOptions, contract_tls, package_store};
use weft_report::Fault;
use weft_settings::PeerSettings;
use weft_types::ChannelId;

use crate::args::NodeArgs;
use crate::backup::Port;
use crate::encryption::Encryption;
use crate::erasing::Erasing;
use crate::identity::{MspFolder, show_expiry};
use crate::pruning::{OtherNodes, Pruning, Worker};
use crate::setup::{self, OperationsPort, Starting};
use crate::shutdown::Signals;
use crate::sizing::Resources;
use crate::stores::{self, DataLock, RocksStores};

/// Runs a peer until it is asked to end.
pub async fn run(args: NodeArgs) -> anyhow::Result<()> {
    let loaded = args.load_or_fabrics::<PeerSettings>()?;
    if let Some(settings) = loaded.to_run() {
        crate::allocator::tune(&settings.limits, &args.file::<PeerSettings>());
    }
    let mut findings = loaded.findings();
    let Some((mut settings, logging)) = loaded.begin(|all| &all.logging)? else { return Ok(()) };
    settings.chaincode.source.hidden_paths.push(args.file::<PeerSettings>());
    stores::refuse_fabrics(&settings.data_dir, "ledgersData/chains/chains")?;
    stores::check_formats(&settings.data_dir.join(stores::CHANNELS))?;
    let _lock = DataLock::of_peer(&settings.data_dir)?;
    setup::tighten(&settings.data_dir);
    weft_crypto::limit_key_tables(settings.limits.key_tables);
    let build = setup::build_info("peer");
    let registry = metrics::registry(&build)?;
    let health = Health::new();
    weft_ops::volume::register(&registry, health.reporter(), &settings.data_dir)?;
    crate::memory::watch(&settings.limits, &registry)?;
    let resources = Resources::of_process(&settings.limits);
    settings.validation.readers = resources.block_readers(settings.validation.readers);
    resources.apply(&settings.limits, &settings.storage, Some(settings.validation.readers))?;
    let mut signals = Signals::listen()?;
    let folder = MspFolder::load(&settings.msp, &registry)?;
    findings.iter_mut().for_each(|findings| findings.drop_unusable_roots(&mut settings.tls));
    let tls = setup::tls(&settings.tls)?;
    if let Some(mut findings) = findings {
        findings.drop_unusable_client_certificate(&mut settings, &tls);
        findings.show(&health);
    }
    show_expiry(&registry, health.reporter(), folder.msp(), &tls)?;
    let (identity, local_msp) = (folder.msp().identity().clone(), folder.msp().msps().clone());
    let starting = Starting::tell(&health);
    let shown = setup::operations(registry.clone(), health.clone(), logging, build);
    let port =
        OperationsPort::start(&settings.operations, &settings.tls, &settings.limits, shown).await?;
    let pruning = Pruning::load(&settings.storage, &settings.external_address)?;
    let options = stores::options(&settings.storage, resources);
    let stores = RocksStores::new(&settings.data_dir, PEER_COLUMNS, options).pruned(&pruning);
    stores.settle()?;
    let packages = package_store(&settings, &identity).context("failed to open the packages")?;
    stores.shelf().packages.get_or_init(|| packages);
    let encryption = Arc::new(Encryption::load(&settings)?);
    stores.shelf().encryption.get_or_init(|| Arc::clone(&encryption));
    let own = (&tls, Vec::new());
    let mut copies = Port::start(&settings.backup, &settings.limits, own, stores.shelf()).await?;
    if !copies.is_filled(&mut signals).await {
        return Ok(());
    }
    let stores = stores.encrypted(encryption)?;
    let existing = stores.list().context("failed to list the ledgers")?;
    let (paused, existing): (Vec<_>, Vec<_>) =
        existing.into_iter().partition(|channel| stores.is_paused(channel));
    show_paused(paused, &health);
    open_files::warn_if_short(&settings.limits, &settings.storage, existing.len());
    let contract_tls = contract_tls(&settings)
        .context("failed to load the authorities of contracts' certificates")?;
    let ports = port.iter().flat_map(|port| &port.tls).chain([&tls, &contract_tls]);
    let _folder = folder.revoking_at(ports).watch(settings.tls.reload_interval);
    let options = PeerOptions {
        tls,
        contract_tls,
        identity,
        local_msp,
        stores: Arc::new(stores),
        existing,
        registry: registry.clone(),
        health: health.clone(),
        settings: settings.clone(),
    };
    let peer = tokio::select! {
        started = Peer::start(options) => started.context("failed to start the peer")?,
        signal = signals.requested() => {
            tracing::info!(signal, "ending before it served");
            return Ok(());
        }
    };
    let other_copies = peer.other_copies();
    let others = OtherNodes::new(move |channel, numbers| other_copies.of(channel, &numbers));
    let channels = Arc::clone(peer.channels());
    let ledgers = move || {
        let channels = channels.list().into_iter();
        channels.map(|channel| (channel.id().clone(), Arc::downgrade(channel.ledger()))).collect()
    };
    let erasing = Erasing::start(settings.private_data.erase_interval, &health, ledgers.clone())?;
    let pruner = Worker::start(pruning, &registry, &health, others, ledgers)?;
    starting.done();
    let signal = signals.requested().await;
    tracing::info!(signal, "ending");
    drop(erasing);
    pruner.stop().await;
    peer.shutdown().await;
    if let Some(port) = port {
        port.end().await;
    }
    Ok(())
}

/// A paused channel is in no list of the peer, so only this keeps it from being forgotten.
fn show_paused(paused: Vec<ChannelId>, health: &Health) {
    const REASON: &str = "the channel is paused; `weft-node channel resume` ends that";
    for channel in &paused {
        tracing::warn!(%channel, "{REASON}");
    }
    let reported = paused.clone();
    health.reporter().add(move |report| {
        reported.iter().for_each(|id| report.channel(id.as_str()).fault = Some(Fault::Paused));
    });
    health.register_parts("paused", move || {
        paused.iter().map(|channel| (channel.to_string(), REASON.to_owned())).collect()
    });
}
