//! `weft-node orderer`.

use std::sync::Arc;

use anyhow::Context;
use weft_channels::Stores as _;
use weft_ledger::kv::column::ORDERER_COLUMNS;
use weft_ops::health::Health;
use weft_ops::{metrics, open_files};
use weft_orderer::{Orderer, OrdererParts, node};
use weft_settings::OrdererSettings;

use crate::args::NodeArgs;
use crate::backup::Port;
use crate::identity::{MspFolder, show_expiry};
use crate::pruning::{OtherNodes, Pruning, Worker};
use crate::setup::{self, OperationsPort, Starting};
use crate::shutdown::Signals;
use crate::sizing::Resources;
use crate::stores::{self, RocksStores};

/// Runs an orderer until it is asked to end.
pub async fn run(args: NodeArgs) -> anyhow::Result<()> {
    let loaded = args.load_or_fabrics::<OrdererSettings>()?;
    if let Some(settings) = loaded.to_run() {
        crate::allocator::tune(&settings.limits, &args.file::<OrdererSettings>());
    }
    let findings = loaded.findings();
    let Some((mut settings, logging)) = loaded.begin(|all| &all.logging)? else { return Ok(()) };
    stores::refuse_fabrics(&settings.data_dir, "chains")?;
    stores::check_formats(&settings.data_dir.join(stores::CHANNELS))?;
    setup::tighten(&settings.data_dir);
    weft_crypto::limit_key_tables(settings.limits.key_tables);
    let build = setup::build_info("orderer");
    let registry = metrics::registry(&build)?;
    let health = Health::new();
    weft_ops::volume::register(&registry, health.reporter(), &settings.data_dir)?;
    crate::memory::watch(&settings.limits, &registry)?;
    let resources = Resources::of_process(&settings.limits);
    resources.apply(&settings.limits, &settings.storage, None)?;
    let mut signals = Signals::listen()?;
    let folder = MspFolder::load(&settings.msp, &registry)?;
    let identity = folder.msp().identity().clone();
    let local_msp = folder.msp().msps().clone();
    let tls = setup::tls(&settings.tls)?;
    if let Some(mut findings) = findings {
        findings.drop_unusable_certificates(&mut settings, &tls);
        findings.drop_unusable_listener(&mut settings);
        findings.show(&health);
    }
    show_expiry(&registry, health.reporter(), folder.msp(), &tls)?;
    // Renewed certificates are picked up while the node runs.
    let interval = settings.tls.reload_interval;
    let admins = node::admin_tls(&settings)?;
    let _watches = (!interval.is_zero()).then(|| (tls.watch(interval), admins.watch(interval)));
    let starting = Starting::tell(&health);
    let shown = setup::operations(registry.clone(), health.clone(), logging, build);
    let port =
        OperationsPort::start(&settings.operations, &settings.tls, &settings.limits, shown).await?;
    let ports = port.iter().flat_map(|port| &port.tls).chain([&tls, &admins]);
    let _folder = folder.revoking_at(ports).watch(interval);
    let pruning = Pruning::load(&settings.storage, &settings.external_address)?;
    let options = stores::options(&settings.storage, resources);
    let stores = RocksStores::new(&settings.data_dir, ORDERER_COLUMNS, options).pruned(&pruning);
    let own = (&tls, Vec::new());
    let mut copies = Port::start(&settings.backup, &settings.limits, own, stores.shelf()).await?;
    if !copies.is_filled(&mut signals).await {
        return Ok(());
    }
    let channels = stores.list().context("failed to list the ledgers")?.len();
    open_files::warn_if_short(&settings.limits, &settings.storage, channels);
    let parts = OrdererParts {
        identity,
        local_msp,
        tls,
        admin_roots: admins.client_roots().clone(),
        stores: Arc::new(stores),
        registry: registry.clone(),
        health: health.clone(),
        settings: settings.clone(),
    };
    let orderer = tokio::select! {
        started = Orderer::start(parts) => started.context("failed to start the orderer")?,
        signal = signals.requested() => {
            tracing::info!(signal, "ending before it served");
            return Ok(());
        }
    };
    let registrar = Arc::clone(orderer.registrar());
    let others = OtherNodes::new(move |channel, numbers| registrar.other_copies(channel, &numbers));
    let registrar = Arc::clone(orderer.registrar());
    let pruner = Worker::start(pruning, &registry, &health, others, move || {
        let channels =
            registrar.names().into_iter().filter_map(|name| registrar.find(name.as_str()));
        channels.map(|channel| (channel.id().clone(), Arc::downgrade(channel.store()))).collect()
    })?;
    starting.done();
    let signal = signals.requested().await;
    tracing::info!(signal, "ending");
    pruner.stop().await;
    orderer.shutdown().await;
    if let Some(port) = port {
        port.end().await;
    }
    Ok(())
}
