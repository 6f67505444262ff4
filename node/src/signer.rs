//! `weft-node signer`.

use anyhow::Context;
use weft_keystore::{KeyStore, ServedKey, SignerService};
use weft_ops::health::Health;
use weft_ops::metrics;
use weft_rpc::listen::Security;
use weft_rpc::metrics::GrpcMetrics;
use weft_rpc::server::GrpcServer;
use weft_settings::{ClientAuth, SignerKey, SignerSettings};

use crate::args::NodeArgs;
use crate::setup::{self, OperationsPort};

/// Runs a remote signer until it is asked to end.
pub async fn run(args: NodeArgs) -> anyhow::Result<()> {
    let loaded = args.load::<SignerSettings>()?;
    let Some((settings, logging)) = loaded.begin(|all| &all.logging)? else { return Ok(()) };
    weft_crypto::limit_key_tables(settings.limits.key_tables);
    let end = setup::until_asked_to_end()?;
    let service = SignerService {
        store: KeyStore::of(&settings)?,
        keys: settings.keys.into_iter().map(open).collect::<Result<_, _>>()?,
        has_client_keys: settings.client_keys,
    };
    let tls = setup::tls(&settings.tls)?;
    let _watch = tls.watch(settings.tls.reload_interval);

    let build = setup::build_info("signer");
    let registry = metrics::registry(&build)?;
    let (security, calls) =
        (Security::tls(&tls, ClientAuth::Required), GrpcMetrics::register(&registry)?);
    let server =
        GrpcServer::bind(&settings.listen, (&settings.limits).into(), security, Some(calls))
            .await?;
    let shown = setup::operations(registry, Health::new(), logging, build);
    let _port =
        OperationsPort::start(&settings.operations, &settings.tls, &settings.limits, shown).await?;
    tracing::info!(address = %server.local_addr(), "the signer serves");
    Ok(server.serve(service.routes(), end).await?)
}

fn open(SignerKey { name, key, clients }: SignerKey) -> anyhow::Result<(String, ServedKey)> {
    let key = (!key.as_os_str().is_empty()).then(|| weft_keystore::open(&key)).transpose();
    let key = key.with_context(|| format!("failed to open key {name}"))?;
    Ok((name, ServedKey { key, clients }))
}
