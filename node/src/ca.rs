//! `weft-node ca`.

use std::sync::Arc;

use anyhow::Context;
use weft_ca::{Authority, COLUMNS, SelfIssued};
use weft_ledger_rocks::RocksKv;
use weft_ops::health::Health;
use weft_ops::{metrics, open_files};
use weft_rpc::https::HttpsServer;
use weft_rpc::listen::Security;
use weft_settings::{Ca, CaSettings};

use crate::args::NodeArgs;
use crate::backup::{Content, Port, Shelf};
use crate::setup::{self, OperationsPort};
use crate::shutdown::Signals;
use crate::sizing::Resources;
use crate::stores;

/// Runs a CA server until it is asked to end.
pub async fn run(args: NodeArgs) -> anyhow::Result<()> {
    let loaded = args.load::<CaSettings>()?;
    let Some((settings, logging)) = loaded.begin(|all| &all.logging)? else { return Ok(()) };
    weft_crypto::limit_key_tables(settings.limits.key_tables);
    let mut signals = Signals::listen()?;
    let folder = settings.data_dir.join("cas");
    let options = stores::options(&settings.storage, Resources::SMALL);
    stores::check_formats(&folder)?;
    let shelf = Shelf::new(folder, COLUMNS, options, Content::Entries);
    let mut copies = copies(&settings, &shelf).await?;
    if let Some(copies) = &mut copies
        && !copies.is_filled(&mut signals).await
    {
        return Ok(());
    }
    open_files::warn_if_short(&settings.limits, &settings.storage, settings.cas.len());
    let start = |ca| anyhow::Ok(weft_ca::bounded(open(&shelf, ca)?, &settings)?);
    let cas: Vec<_> = settings.cas.iter().map(start).collect::<Result<_, _>>()?;
    let tls = match cas.first().filter(|_| settings.tls.cert.as_os_str().is_empty()) {
        Some(first) => {
            SelfIssued { issuer: first.tls_issuer.clone(), hosts: settings.hosts }.start()?
        }
        None => setup::tls(&settings.tls)?,
    };
    let _watch = tls.watch(settings.tls.reload_interval);
    let security = Security::tls(&tls, settings.tls.client_auth);
    let server = HttpsServer::bind(&settings.listen, (&settings.limits).into(), security).await?;

    let build = setup::build_info("ca");
    let registry = metrics::registry(&build)?;
    let router = weft_ca::router(cas, &registry)?;
    let shown = setup::operations(registry, Health::new(), logging, build);
    let _port =
        OperationsPort::start(&settings.operations, &settings.tls, &settings.limits, shown).await?;
    tracing::info!(address = %server.local_addr(), "the CA serves");
    let end = async {
        let signal = signals.requested().await;
        tracing::info!(signal, "ending");
    };
    server.serve(router, end).await;
    Ok(())
}

/// The port for copies, with a certificate of the first CA. Its files have to exist before.
async fn copies(settings: &CaSettings, shelf: &Arc<Shelf>) -> anyhow::Result<Option<Port>> {
    let Some(first) = settings.cas.first().filter(|_| !settings.backup.listen.is_empty()) else {
        return Ok(None);
    };
    let issuer = weft_ca::tls_issuer(first)?;
    let cas: Vec<_> = issuer.chain().cloned().collect();
    let tls = SelfIssued { issuer, hosts: settings.hosts.clone() }.start()?;
    tls.client_roots().set("own", cas.iter().map(|ca| ca.der().to_vec().into()).collect());
    Port::start(&settings.backup, &settings.limits, (&tls, cas), shelf.clone()).await.map(Some)
}

fn open(shelf: &Shelf, ca: &Ca) -> anyhow::Result<Authority> {
    let open = |folder: &std::path::Path| {
        let store = RocksKv::open(folder, shelf.columns, shelf.options.clone())?;
        shelf.opened(&ca.name, &store);
        Ok(store as _)
    };
    weft_ca::open(ca, &shelf.folder.join(&ca.name), open)
        .with_context(|| format!("failed to start CA {}", ca.name))
}
