//! Serves the contract to the peers. `weft up` starts this program.

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    Ok(weft_contract::run(greeter::contract()).await?)
}
