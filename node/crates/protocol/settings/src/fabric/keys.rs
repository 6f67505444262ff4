//! What a node does with each key of Fabric's files.

use weft_yaml::scalar;

/// Keys of one section that are handled alike.
#[derive(Debug, Clone, Copy)]
pub struct Keys {
    /// Their section, such as `peer.gossip`.
    pub section: &'static str,
    /// Their names in it, with spaces between. A `*` stands for any name.
    pub names: &'static str,
    /// What the node does.
    pub handling: Handling,
    /// Weft's setting, the reason, or the remedy, in Markdown.
    pub note: &'static str,
}

/// What a node does with a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Handling {
    /// It has its effect.
    Honoured,
    /// Ignoring it does no harm.
    Harmless,
    /// Any value but these, or none, is a finding. The node starts, as 0.1.0 did.
    Reported(&'static [&'static str]),
    /// The node refuses to start with any value but this one, or none.
    Refused(&'static str),
}

impl Keys {
    pub(super) const fn new(
        section: &'static str,
        names: &'static str,
        handling: Handling,
        note: &'static str,
    ) -> Self {
        Self { section, names, handling, note }
    }

    /// The keys in full, such as `peer.gossip.bootstrap`.
    pub fn paths(&self) -> impl Iterator<Item = String> {
        self.names.split_whitespace().map(|name| format!("{}.{name}", self.section))
    }

    /// The names of their variables.
    pub(super) fn variables(&self, prefix: &str) -> impl Iterator<Item = String> {
        self.paths().map(move |path| format!("{prefix}_{}", path.to_uppercase().replace('.', "_")))
    }

    /// What to report of a key with this value.
    pub(super) fn finding(&self, value: &str) -> Option<&'static str> {
        let Handling::Reported(allowed) = self.handling else { return None };
        (!allowed.iter().any(|one| is_same(one, value))).then_some(self.note)
    }
}

/// The entry of a variable.
pub(super) fn find<'a>(table: &'a [Keys], prefix: &str, variable: &str) -> Option<&'a Keys> {
    let fits = |pattern: String| match pattern.split_once('*') {
        Some((before, after)) => variable.starts_with(before) && variable.ends_with(after),
        None => pattern == variable,
    };
    table.iter().find(|keys| keys.variables(prefix).any(&fits))
}

fn is_same(allowed: &str, value: &str) -> bool {
    match allowed {
        "true" | "false" => scalar::boolean(value) == scalar::boolean(allowed),
        "0" => scalar::integer(value.trim_end_matches(['h', 'm', 'n', 'u', 's'])) == Some(0),
        _ => allowed.eq_ignore_ascii_case(value),
    }
}
