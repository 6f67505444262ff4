//! Values as Fabric writes them, in the form that Weft's settings take. A value that Fabric cannot
//! read either stays as it is, and is refused later with its variable's name.

use std::time::Duration;

use serde_yaml::Value;
use weft_base::address::HostPort;
use weft_yaml::scalar;

use crate::duration;

/// Settings for which Fabric takes its default in place of zero.
const DEFAULT_FOR_ZERO: [&str; 7] = [
    "cluster.dialTimeout",
    "cluster.rpcTimeout",
    "cluster.sendBuffer",
    "limits.maxMessageBytes",
    "limits.timeWindow",
    "privateData.reconcileInterval",
    "validation.workers",
];
/// Fabric takes its default in place of a shorter timeout (`core/chaincode/config.go`).
const MIN_EXECUTE_TIMEOUT: Duration = Duration::from_secs(1);
/// Fabric raises a shorter timeout to this one.
const MIN_LAUNCH_TIMEOUT: Duration = Duration::from_secs(5);

/// An interval that is turned off. Fabric takes its default for an interval of zero.
pub(super) const NEVER: &str = "(never)";

/// The value for the setting at `path`, whose default shows its type. `None` keeps the default.
pub(super) fn convert(path: &str, default: &Value, text: &str) -> Option<String> {
    let converted = match default {
        _ if text == NEVER => Some("0s".to_owned()),
        Value::Bool(_) => scalar::boolean(text).map(|flag| flag.to_string()),
        Value::Number(_) => match scalar::integer(text) {
            Some(0) if DEFAULT_FOR_ZERO.contains(&path) => return None,
            Some(..0) if path == "validation.workers" => return None,
            number => number.map(|number| number.to_string()),
        },
        Value::String(default) if duration::parse(default).is_ok() => match time(text) {
            Some(time) => Some(duration::format(effective_time(path, time)?).to_string()),
            None => None,
        },
        _ if path.ends_with("listen") => Some(listen_address(text)),
        _ => None,
    };
    Some(converted.unwrap_or_else(|| text.to_owned()))
}

/// A size such as `1 MB`, in powers of 1024 (Fabric: common/viperutil).
pub(super) fn bytes(text: &str) -> Option<u32> {
    let text = text.to_ascii_lowercase();
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let factor = match unit.trim_start() {
        "" => 1,
        "k" | "kb" => 1 << 10,
        "m" | "mb" => 1 << 20,
        "g" | "gb" => 1 << 30,
        _ => return None,
    };
    number.parse::<u32>().ok()?.checked_mul(factor)
}

/// A number without a unit counts nanoseconds.
pub(super) fn time(text: &str) -> Option<Duration> {
    duration::parse(text).or_else(|_| duration::parse(&format!("{text}ns"))).ok()
}

fn effective_time(path: &str, time: Duration) -> Option<Duration> {
    match path {
        "chaincode.executeTimeout" if time < MIN_EXECUTE_TIMEOUT => None,
        "chaincode.launchTimeout" => Some(time.max(MIN_LAUNCH_TIMEOUT)),
        _ if time.is_zero() && DEFAULT_FOR_ZERO.contains(&path) => None,
        _ => Some(time),
    }
}

/// Go listens on every address where the host is left out.
fn listen_address(address: &str) -> String {
    match address.strip_prefix(':') {
        Some(port) => format!("0.0.0.0:{port}"),
        None => address.to_owned(),
    }
}

/// The address with `local` in place of a host that stands for every address.
pub(super) fn with_local_host(address: &str, local: &str) -> String {
    match HostPort::parse(address) {
        Some(HostPort { written_host: "" | "0.0.0.0" | "[::]", port, .. }) => {
            format!("{local}:{port}")
        }
        _ => address.to_owned(),
    }
}

/// The items of a list: `[a, b]` in files and the orderer's variables, `a b` in the peer's. Only
/// the first form can have spaces in an item.
pub(super) fn items(text: &str) -> Vec<&str> {
    let items: Vec<&str> = match text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(inner) => inner.split(',').collect(),
        None => text.split(|c: char| c == ',' || c.is_whitespace()).collect(),
    };
    items.into_iter().map(str::trim).filter(|item| !item.is_empty()).collect()
}
