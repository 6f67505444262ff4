//! The coin contract as a program. It takes the same environment as `asset-contract`, and `COIN_NAME`
//! and `COIN_ISSUER` for its [`Currency`].

use std::io::{IsTerminal, stderr};

use anyhow::Context as _;
use coin_contract::Currency;
use tracing_subscriber::EnvFilter;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    if std::env::args().nth(1).is_some_and(|argument| argument == "--version") {
        println!("{} {}", env!("CARGO_PKG_NAME"), weft_commit::version!());
        return Ok(());
    }
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(stderr);
    log.with_ansi(stderr().is_terminal()).init();
    let variable = |name| std::env::var(name).with_context(|| format!("failed to read {name}"));
    let currency = Currency { chaincode: variable("COIN_NAME")?, issuer: variable("COIN_ISSUER")? };
    Ok(weft_contract::run(coin_contract::contract(currency)).await?)
}
