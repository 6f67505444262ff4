//! Where a Rust project gets Weft's crates, which are on no registry.

use std::path::Path;

use crate::answer::CommandError;

/// The default source: `WEFT_SOURCE` at build time, or else the checkout that was built. A build for
/// other machines sets the variable to the repository's URL, or to nothing if there is none.
const BUILT_FROM: &str = match option_env!("WEFT_SOURCE") {
    Some(source) => source,
    None => concat!(env!("CARGO_MANIFEST_DIR"), "/.."),
};

/// The crates that the template uses, with their directories in a checkout.
const CRATES: [(&str, &str); 5] = [
    ("weft-contract", "node/crates/contract"),
    ("weft-client", "node/crates/client"),
    ("weft-crypto", "node/crates/crypto/crypto"),
    ("weft-msp", "node/crates/protocol/msp"),
    ("weft-types", "node/crates/protocol/types"),
];

/// Weft's source code, as Cargo can use it.
#[derive(Debug)]
pub(super) enum CrateSource {
    /// The absolute path of a checkout.
    Checkout(String),
    Git {
        url: String,
        revision: Option<String>,
    },
}

impl CrateSource {
    /// The source that the user named, or else the one that this program was built from.
    pub(super) fn choose(named: Option<&str>) -> Result<CrateSource, CommandError> {
        choose(named, BUILT_FROM)
    }

    /// The lines for `[dependencies]`.
    pub(super) fn dependencies(&self) -> String {
        let lines = CRATES.map(|(name, directory)| {
            let location = self.location(directory);
            format!("{name} = {{ {location} }}")
        });
        lines.join("\n")
    }

    fn location(&self, directory: &str) -> String {
        match self {
            CrateSource::Checkout(root) => {
                format!("path = {}", quoted(&format!("{root}/{directory}")))
            }
            CrateSource::Git { url, revision: None } => format!("git = {}", quoted(url)),
            CrateSource::Git { url, revision: Some(revision) } => {
                format!("git = {}, rev = {}", quoted(url), quoted(revision))
            }
        }
    }
}

fn choose(named: Option<&str>, built_from: &str) -> Result<CrateSource, CommandError> {
    let reason = match named {
        Some(named) => format!("{named:?} is neither a checkout of Weft nor a URL"),
        None => "they are on no registry, and the source of this program is not here".to_owned(),
    };
    parse(named.unwrap_or(built_from)).ok_or_else(|| {
        format!(
            "failed to find Weft's Rust crates: {reason}; give --weft-source the path of a checkout, or a git URL such as https://HOST/PATH or ssh://git@HOST/PATH"
        )
        .into()
    })
}

fn parse(source: &str) -> Option<CrateSource> {
    if source.contains("://") {
        let (url, revision) = source.split_once('#').unwrap_or((source, ""));
        let revision = (!revision.is_empty()).then(|| revision.to_owned());
        return Some(CrateSource::Git { url: url.to_owned(), revision });
    }
    let root = Path::new(source).canonicalize().ok()?;
    let has_crate =
        |(_, directory): &(&str, &str)| root.join(directory).join("Cargo.toml").is_file();
    let path = root.to_str()?.to_owned();
    CRATES.iter().all(has_crate).then_some(CrateSource::Checkout(path))
}

/// A TOML string: the escapes that JSON writes are valid there too.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

    fn first_line(named: Option<&str>, built_from: &str) -> String {
        let lines = choose(named, built_from).unwrap().dependencies();
        lines.lines().next().unwrap().to_owned()
    }

    #[test]
    fn a_named_source_wins_over_the_recorded_one() {
        assert_eq!(
            first_line(Some("https://example.com/weft.git#v1"), CHECKOUT),
            r#"weft-contract = { git = "https://example.com/weft.git", rev = "v1" }"#
        );
        assert_eq!(
            first_line(None, "file:///a \"b\""),
            r#"weft-contract = { git = "file:///a \"b\"" }"#
        );
        let contract = Path::new(CHECKOUT).join("node/crates/contract").canonicalize().unwrap();
        assert_eq!(
            first_line(None, CHECKOUT),
            format!("weft-contract = {{ path = {contract:?} }}")
        );
    }

    #[test]
    fn without_a_source_the_error_names_the_flag() {
        for built_from in ["", "/no/such/checkout"] {
            let error = choose(None, built_from).unwrap_err().to_string();
            assert!(error.contains("on no registry") && error.contains("--weft-source"), "{error}");
        }
    }
}
