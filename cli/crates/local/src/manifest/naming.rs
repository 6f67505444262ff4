//! Writes a ledger's genesis hash into the user's own manifest, and keeps the rest of its text.
//!
//! A founder's manifest is the same at its first start and after a loss of its directory. Only this line
//! tells them apart, and it has to outlive the directory.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use weft_api::ChannelSpec;
use weft_model::manifest::{Manifest, Reading};

use super::contents;
use crate::error::LocalError;
use crate::files::FileError;

/// A key that the spec of every Channel has.
const NEIGHBOUR: &str = "networkRef";
const FIELD: &str = "genesisHash";
/// The most places in a file at which the field is tried.
const MAX_ATTEMPTS: usize = 500;

/// Sets `genesisHash` in the file of a directory whose Channel of this name has the `applied` spec, and
/// returns that file. `None` unless there is exactly one: a second may describe another ledger.
///
/// # Errors
/// [`LocalError`] if the directory cannot be read, or the file cannot be written.
pub fn name_ledger(
    directory: &Path,
    channel: &str,
    applied: &ChannelSpec,
    hash: &str,
) -> Result<Option<PathBuf>, LocalError> {
    let edit = |(path, bytes): (PathBuf, Vec<u8>)| {
        Some((path, with_hash(&String::from_utf8(bytes).ok()?, channel, applied, hash)?))
    };
    let edits = Vec::from_iter(contents(directory)?.into_iter().filter_map(edit));
    let Ok([(path, text)]) = <[_; 1]>::try_from(edits) else { return Ok(None) };
    overwrite(&path, &text).map_err(FileError::at("write", &path))?;
    Ok(Some(path))
}

fn overwrite(path: &Path, text: &str) -> std::io::Result<()> {
    let target = fs::canonicalize(path)?;
    let mode = fs::metadata(&target)?.permissions().mode();
    weft_files::durable::replace(&target, text.as_bytes(), mode)
}

/// The text with the field. An edit counts only if it reads as the same objects with that one difference.
fn with_hash(text: &str, channel: &str, applied: &ChannelSpec, hash: &str) -> Option<String> {
    let mut expected = objects(text)?;
    let spec = &mut expected.channels.iter_mut().find(|object| object.name == channel)?.spec;
    let plain = |spec: &ChannelSpec| ChannelSpec {
        decisions: Vec::new(),
        genesis_hash: None,
        ..spec.clone()
    };
    let is_another =
        spec.genesis_hash.as_ref().is_some_and(|named| named != "new" && named != hash);
    if is_another || plain(spec) != plain(applied) {
        return None;
    }
    spec.genesis_hash = Some(hash.to_owned());
    let edits = replacements(text, hash).chain(insertions(text, hash)).take(MAX_ATTEMPTS);
    let mut candidates = std::iter::once(text.to_owned()).chain(edits);
    candidates.find(|edited| objects(edited).is_some_and(|found| found == expected))
}

fn objects(text: &str) -> Option<Manifest> {
    let mut reading = Reading::default();
    reading.add(text.as_bytes()).ok()?;
    Some(reading.manifest)
}

/// The text with the hash in the place of each `genesisHash: new`.
fn replacements(text: &str, hash: &str) -> impl Iterator<Item = String> {
    text.match_indices(FIELD).filter_map(move |(at, _)| {
        let (before, after) = text[at..].split_once("new")?;
        let quote = if before.ends_with(['"', '\'']) { "" } else { "\"" };
        Some(format!("{}{before}{quote}{hash}{quote}{after}", &text[..at]))
    })
}

/// The text with the field before each `networkRef`, in the styles of a block and of a flow mapping.
fn insertions(text: &str, hash: &str) -> impl Iterator<Item = String> {
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    text.match_indices(NEIGHBOUR).flat_map(move |(at, _)| {
        let before = text[..at].strip_suffix(['"', '\'']).unwrap_or(&text[..at]);
        let quote = &text[before.len()..at];
        let after = &text[before.len()..];
        let indent = &before[before.trim_end_matches(' ').len()..];
        let field = format!("{quote}{FIELD}{quote}: \"{hash}\"");
        [format!("{before}{field}{line_end}{indent}{after}"), format!("{before}{field}, {after}")]
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FARM: &str = include_str!("../../../../../examples/consortium/farm.yaml");
    const HASH: &str = "1111111111111111111111111111111111111111111111111111111111111111";

    fn applied() -> ChannelSpec {
        objects(FARM).unwrap().channels.remove(0).spec
    }

    #[test]
    fn a_file_gets_one_line_however_it_is_saved() {
        let json = r#"{"apiVersion": "weft.dev/v1alpha1", "kind": "Channel", "metadata": {"name": "supply"},
            "spec": {"networkRef": "farm", "organizations": ["farm"], "standingConsent": "Consenters"}}"#;
        let line = format!("genesisHash: \"{HASH}\"");
        for (text, added) in [
            (FARM.to_owned(), format!("  {line}\n")),
            (format!("\u{feff}{}", FARM.replace('\n', "\r\n")), format!("  {line}\r\n")),
            (json.replace('"', ""), format!("{line}, ")),
            (json.to_owned(), format!("\"genesisHash\": \"{HASH}\", ")),
        ] {
            let edited = with_hash(&text, "supply", &applied(), HASH).unwrap();
            assert_eq!(edited.replacen(&added, "", 1), text);
            assert_eq!(
                objects(&edited).unwrap().channels.remove(0).spec.genesis_hash.unwrap(),
                HASH
            );
            assert_eq!(with_hash(&edited, "supply", &applied(), HASH).unwrap(), edited);
        }
    }

    #[test]
    fn a_used_consent_is_replaced_and_other_ledgers_are_left_alone() {
        let with = |value: &str| FARM.replace("[farm]", &format!("[farm]\n  genesisHash: {value}"));
        let edit = |text: &str| with_hash(text, "supply", &applied(), HASH);
        for consent in ["new", "\"new\""] {
            assert_eq!(edit(&with(consent)), Some(with(&format!("\"{HASH}\""))));
        }
        assert_eq!(edit(&with(&"a".repeat(64))), None);
        assert_eq!(edit(&FARM.replace("[farm]", "[farm, mill]")), None);
        assert_eq!(edit("not: [yaml"), None);
    }

    #[test]
    fn only_a_single_file_is_edited_and_a_link_stays_one() {
        let directory = tempfile::tempdir().unwrap();
        let [target, link, sibling] =
            ["kept.txt", "network.yaml", "staging.yaml"].map(|name| directory.path().join(name));
        fs::write(&target, FARM).unwrap();
        fs::write(&sibling, FARM).unwrap();
        std::os::unix::fs::symlink(&target, &link).unwrap();
        let name = || name_ledger(directory.path(), "supply", &applied(), HASH).unwrap();
        assert_eq!(name(), None);
        assert_eq!(fs::read_to_string(&target).unwrap(), FARM);
        fs::remove_file(sibling).unwrap();
        assert_eq!(name().as_ref(), Some(&link));
        assert!(link.is_symlink() && fs::read_to_string(target).unwrap().contains(HASH));
    }
}
