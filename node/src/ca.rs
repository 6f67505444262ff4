//! `weft-node ca`.

use anyhow::Context;
use weft_ca::{Authority, COLUMNS, SelfIssued};
use weft_ledger_rocks::RocksKv;
use weft_ops::health::Health;
use weft_ops::metrics;
use weft_rpc::https::HttpsServer;
use weft_rpc::listen::Security;
use weft_settings::{Ca, CaSettings};

use crate::args::NodeArgs;
use crate::setup::{self, OperationsPort};
use crate::stores;

/// Runs a CA server until it is asked to end.
pub async fn run(args: NodeArgs) -> anyhow::Result<()> {
    let loaded = args.load::<CaSettings>()?;
    let Some((settings, logging)) = loaded.begin(|all| &all.logging)? else { return Ok(()) };
    weft_crypto::limit_key_tables(settings.limits.key_tables);
    let end = setup::until_asked_to_end()?;
    let cas: Vec<_> =
        settings.cas.iter().map(|ca| open(&settings, ca)).collect::<Result<_, _>>()?;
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
    server.serve(router, end).await;
    Ok(())
}

fn open(settings: &CaSettings, ca: &Ca) -> anyhow::Result<Authority> {
    let (folder, options) =
        (settings.data_dir.join("cas").join(&ca.name), stores::options(&settings.storage));
    weft_ca::open(ca, &folder, |folder| Ok(RocksKv::open(folder, COLUMNS, options)?))
        .with_context(|| format!("failed to start CA {}", ca.name))
}
