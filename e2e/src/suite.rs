//! The suite of the networks that tests start: `WEFT_SUITE=GM`, or P256.

use serde::Deserialize;
use serde_json::Value;
use weft_crypto::Suite;
pub use weft_testkit::suite;

/// A manifest in which networks have the [`suite`] of the tests, unless they name one.
///
/// # Errors
/// When it is not YAML.
pub fn in_suite(manifest: &str) -> anyhow::Result<String> {
    if suite() == Suite::P256Sha256 {
        return Ok(manifest.to_owned());
    }
    let document = |document| {
        let object = object_in_suite(Value::deserialize(document)?);
        Ok(format!("---\n{}", serde_yaml::to_string(&object)?))
    };
    serde_yaml::Deserializer::from_str(manifest).map(document).collect()
}

/// The same for one object.
pub(crate) fn object_in_suite(mut object: Value) -> Value {
    let is_open = object["kind"] == "LedgerNetwork" && object["spec"]["crypto"].is_null();
    if is_open && suite() == Suite::Sm2Sm3 {
        object["spec"]["crypto"] = "GM".into();
    }
    object
}

/// Whether a test is left out because `program`, which it needs, knows no SM2.
#[track_caller]
pub fn skips_gm(program: &str) -> bool {
    let skips = suite() == Suite::Sm2Sm3;
    if skips {
        weft_skip::unavailable(&format!("{program} knows no SM2"));
    }
    skips
}
