//! The contract: it counts how often each name was greeted.

use weft_contract::{Context, ContractError, Function, Functions};

/// The functions that clients can call.
pub fn contract() -> Functions {
    Functions::new()
        .with(
            Function::new("greet", greet)
                .parameters(["name"])
                .description("Records a greeting, and returns the new count."),
        )
        .with(
            Function::new("count", count)
                .parameters(["name"])
                .description("Returns how often a name was greeted.")
                .read_only(),
        )
}

/// Records a greeting, and returns the new count.
async fn greet(ctx: Context, name: String) -> Result<u64, ContractError> {
    if name.is_empty() {
        return Err("the name must not be empty".into());
    }
    let count = ctx.get_json::<u64>(&name).await?.unwrap_or(0) + 1;
    ctx.put_json(&name, &count).await?;
    Ok(count)
}

/// Returns how often a name was greeted.
async fn count(ctx: Context, name: String) -> Result<u64, ContractError> {
    Ok(ctx.get_json(&name).await?.unwrap_or(0))
}
