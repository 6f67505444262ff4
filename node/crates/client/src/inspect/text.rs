//! Blocks and transactions as text for a terminal. Long values are cut; the views hold them whole.

use std::fmt::{Display, Formatter, Result};

use serde_json::Value;

use super::rwset::{CollectionView, MetadataView, NamespaceView, RangeView, VersionView};
use super::{BlockView, CallView, IdentityView, TransactionView};

/// The longest value that is shown whole, in characters.
const LONGEST: usize = 200;

impl Display for BlockView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let channel = self.transactions.first().map(|one| format!(" of channel {}", one.channel));
        writeln!(f, "block {}{}", self.number, printable(&channel.unwrap_or_default()))?;
        line(f, "hash", &self.hash)?;
        line(
            f,
            "previous",
            if self.previous_hash.is_empty() { "none" } else { &self.previous_hash },
        )?;
        line(f, "data", &self.data_hash)?;
        if let Some(number) = self.last_config {
            line(f, "config", format!("block {number}"))?;
        }
        if !self.signers.is_empty() {
            line(f, "signed by", list(&self.signers))?;
        }
        for problem in &self.problems {
            line(f, "! problem", problem)?;
        }
        self.transactions.iter().try_for_each(|one| write!(f, "\n{one}"))
    }
}

impl Display for TransactionView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let words = self.r#type.to_lowercase().replace('_', " ");
        match (self.index, self.block) {
            (Some(index), Some(block)) => {
                writeln!(f, "transaction {index} of block {block}: {words}")?;
            }
            _ => writeln!(f, "{words}")?,
        }
        if let (Some(code), Some(meaning)) = (self.code, self.meaning) {
            line(f, "code", format!("{code}: {meaning}"))?;
        }
        if !self.id.is_empty() {
            line(f, "id", &self.id)?;
        }
        line(f, "channel", &self.channel)?;
        if let Some(time) = &self.time {
            line(f, "time", time)?;
        }
        if let Some(creator) = &self.creator {
            line(f, "creator", creator)?;
        }
        if let Some(call) = &self.call {
            call.fmt(f)?;
        }
        if let Some(update) = &self.update {
            line(f, "signed by", list(&update.signers))?;
        }
        if let Some(data) = &self.data {
            line(f, "data", shown(data))?;
        }
        if let Some(problem) = &self.problem {
            line(f, "! problem", problem)?;
        }
        let config = self.config.as_ref().or(self.update.as_ref().map(|update| &update.writes));
        let config = config.map(|config| config.to_yaml()).transpose();
        let config = config.map_err(|_| std::fmt::Error)?.unwrap_or_default();
        config.lines().try_for_each(|text| writeln!(f, "  {text}"))
    }
}

impl Display for CallView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let init = if self.init { " (its first call)" } else { "" };
        line(f, "chaincode", format!("{} {}{init}", self.chaincode, self.version))?;
        let args: Vec<String> = self.args.iter().map(shown).collect();
        line(f, "arguments", args.join(" "))?;
        line(f, "endorsers", list(&self.endorsers))?;
        let message = match self.response.message.as_str() {
            "" => String::new(),
            message => format!(" {message}:"),
        };
        let response =
            format!("{}{message} {}", self.response.status, shown(&self.response.payload));
        line(f, "response", response)?;
        if let Some(event) = &self.event {
            line(f, "event", format!("{} {}", event.name, shown(&event.payload)))?;
        }
        self.namespaces.iter().try_for_each(|namespace| namespace.fmt(f))
    }
}

impl Display for NamespaceView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let name = &self.name;
        for read in &self.reads {
            line(f, "read", format!("{name} {:?} {}", read.key, at(read.version)))?;
        }
        for range in &self.ranges {
            line(f, "range", format!("{name} {range}"))?;
        }
        for write in &self.writes {
            match &write.value {
                Some(value) => {
                    line(f, "write", format!("{name} {:?} = {}", write.key, shown(value)))?
                }
                None => line(f, "delete", format!("{name} {:?}", write.key))?,
            }
        }
        metadata(f, name, &self.metadata)?;
        self.collections.iter().try_for_each(|collection| private(f, name, collection))
    }
}

impl Display for RangeView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{:?} to {:?}, ", self.start, self.end)?;
        match &self.reads {
            Some(reads) => write!(f, "keys found: {}", reads.len())?,
            None => write!(f, "hashes of keys found: {}", self.hashes.len())?,
        }
        f.write_str(if self.exhausted { "" } else { ", not read to the end" })
    }
}

impl Display for IdentityView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match (self.consenter, &self.common_name) {
            (Some(number), _) => write!(f, "consenter {number}"),
            (None, Some(name)) => write!(f, "{name} ({})", self.msp_id),
            (None, None) => f.write_str(&self.msp_id),
        }
    }
}

fn private(f: &mut Formatter<'_>, namespace: &str, collection: &CollectionView) -> Result {
    let name = format!("{namespace}/{}", collection.name);
    for read in &collection.reads {
        line(f, "read", format!("{name} hash {} {}", read.key_hash, at(read.version)))?;
    }
    for write in &collection.writes {
        let key = format!("{name} hash {}", write.key_hash);
        match &write.value_hash {
            Some(value) => line(f, "write", format!("{key} = hash {value}"))?,
            None if write.purged => line(f, "purge", key)?,
            None => line(f, "delete", key)?,
        }
    }
    metadata(f, &name, &collection.metadata)
}

fn metadata(f: &mut Formatter<'_>, namespace: &str, writes: &[MetadataView]) -> Result {
    for MetadataView { key, entries } in writes {
        let entries: Vec<String> =
            entries.iter().map(|(name, value)| format!("{name} = {}", shown(value))).collect();
        line(f, "metadata", format!("{namespace} {key:?} {}", entries.join(", ")))?;
    }
    Ok(())
}

fn line(f: &mut Formatter<'_>, what: &str, text: impl Display) -> Result {
    writeln!(f, "  {what:<11}{}", printable(&text.to_string()))
}

/// A text of somebody else's with its control characters escaped, so that it cannot move a terminal's
/// cursor or begin a line. The names and ids of an invalid transaction are whatever its sender chose.
pub fn printable(text: &str) -> String {
    let shown = |letter: char| match letter.is_control() {
        true => letter.escape_default().to_string(),
        false => letter.to_string(),
    };
    text.chars().map(shown).collect()
}

fn list(identities: &[IdentityView]) -> String {
    let all: Vec<String> = identities.iter().map(ToString::to_string).collect();
    all.join(", ")
}

fn at(version: Option<VersionView>) -> String {
    match version {
        Some(VersionView { block, transaction }) => {
            format!("of block {block}, transaction {transaction}")
        }
        None => "was not there".to_owned(),
    }
}

/// A value as JSON, which shows control characters and stays on one line.
fn shown(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{} …", text.split_at(end).0),
        None => text,
    }
}
