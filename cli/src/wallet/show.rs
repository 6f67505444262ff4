//! The wallet's answers.

use serde_json::json;
use weft_coin::{Coin, Encoding as _, Hex, Lock};
use weft_wallet::{Funds, Line};

use crate::answer::{CommandError, Output, put};
use crate::table::Table;

/// Prints one value: alone on a line, or under its name.
pub(super) fn value(output: Output, name: &str, value: &str) -> Result<(), CommandError> {
    put(&output.structured(&json!({ name: value }))?.unwrap_or_else(|| format!("{value}\n")))
}

pub(super) fn balance(funds: &Funds, output: Output) -> Result<String, CommandError> {
    let mut table = Table::new(&["OUTPUT", ">AMOUNT", "TO", "LOCK"]);
    let mut outputs = Vec::new();
    for coin @ Coin { point, output } in &funds.coins {
        let (amount, to) = (output.amount.get(), output.to.to_string());
        let lock = match &output.lock {
            Lock::Open => json!(null),
            Lock::Time(until) => json!({"notBefore": until.to_string()}),
            Lock::Hash { hash, refund, after } => {
                json!({"hash": Hex(*hash), "refund": refund.to_string(), "after": after.to_string()})
            }
        };
        let (name, spendable) = (point.to_string(), funds.is_spendable(coin));
        outputs.push(
            json!({"output": name, "amount": amount, "to": to, "lock": lock, "spendable": spendable}),
        );
        let name = format!("{}:{}", short(&point.payment.to_hex()), point.index);
        table.row(vec![name, amount.to_string(), to, output.lock.to_string()]);
    }
    let spendable = funds.spendable();
    let structured = output.structured(&json!({"spendable": spendable, "outputs": outputs}))?;
    Ok(structured.unwrap_or_else(|| format!("{}{spendable} spendable\n", table.render())))
}

pub(super) fn history(lines: &[Line], output: Output) -> Result<String, CommandError> {
    let mut table = Table::new(&["TIME", "PAYMENT", "KIND", ">CHANGE", "SECRET"]);
    for Line { payment, time, kind, change, secrets, .. } in lines {
        let secrets = Vec::from_iter(secrets.iter().map(|secret| secret.0.to_hex())).join(" ");
        let (id, change) = (short(&payment.0.to_hex()), format!("{change:+}"));
        table.row(vec![time.clone(), id, (*kind).to_owned(), change, secrets]);
    }
    Ok(output.structured(&lines)?.unwrap_or_else(|| table.render()))
}

/// The beginning of an id; JSON has all of it.
fn short(id: &str) -> String {
    id.chars().take(12).collect()
}
