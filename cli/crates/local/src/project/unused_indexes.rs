//! Finds index files that no peer will use. Applications for Fabric have such files and run, so they
//! are reported and not refused.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use bytes::Bytes;
use walkdir::WalkDir;
use weft_client::inspect::printable;
use weft_model::{Chaincode, Network, Program};
use weft_package::{IndexFile, MAX_INDEX_FILE_BYTES, MAX_INDEX_FILES};
use weft_query::IndexDefinition;

/// Most entries of a contract's `META-INF` that are looked at.
const MAX_ENTRIES: usize = 4 * MAX_INDEX_FILES;

/// A note for each index file of a network's contracts that lies in a wrong directory, or that
/// another file replaces.
pub(crate) fn unused_indexes(network: &Network, manifest_dir: &Path) -> Vec<String> {
    let chaincodes = network.channels.iter().flat_map(|channel| &channel.chaincodes);
    let notes_of = |chaincode: &Chaincode| {
        let dir = match &chaincode.program {
            Program::Source(source) => Some(manifest_dir.join(source)),
            _ => chaincode.working_dir.as_ref().map(|dir| manifest_dir.join(dir)),
        };
        let notes = dir.iter().flat_map(|dir| notes_in(&dir.join("META-INF")));
        let named = |note| printable(&format!("chaincode {}: {note}", chaincode.name));
        notes.map(named).collect::<Vec<_>>()
    };
    chaincodes.flat_map(notes_of).collect()
}

fn notes_in(meta_inf: &Path) -> Vec<String> {
    let mut notes = Vec::new();
    let mut used: Vec<(IndexFile, IndexDefinition)> = Vec::new();
    for (path, definition) in definitions_in(meta_inf) {
        let Some(file) = IndexFile::at(&path, Bytes::new()) else {
            notes.push(format!(
                "META-INF/{path} is not used: an index is a .json file in \
                 META-INF/statedb/couchdb/indexes, or in collections/NAME/indexes beside it"
            ));
            continue;
        };
        let namesake = used.iter().rfind(|(other_file, other)| {
            other_file.collection == file.collection && other.has_name_of(&definition)
        });
        if let Some((replaced, _)) = namesake.filter(|(_, other)| *other != definition) {
            let replaced = replaced.path();
            notes.push(format!("{replaced} is not used: {} has the same ddoc and name", file.name));
        }
        used.push((file, definition));
    }
    notes
}

/// Every file that defines an index, by its path in `meta_inf`, in the order in which peers read
/// them. Files that cannot be read are left to the packing, which reports those that matter.
fn definitions_in(meta_inf: &Path) -> impl Iterator<Item = (String, IndexDefinition)> {
    let entries = WalkDir::new(meta_inf).sort_by_file_name().into_iter();
    // Hidden files belong to editors and to macOS.
    let visible =
        entries.filter_entry(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    let files = visible.take(MAX_ENTRIES).flatten().filter(|entry| entry.path().is_file());
    files.filter_map(move |entry| {
        let mut content = Vec::new();
        File::open(entry.path()).ok()?.take(MAX_INDEX_FILE_BYTES).read_to_end(&mut content).ok()?;
        let path = entry.path().strip_prefix(meta_inf).ok()?.display().to_string();
        Some((path, IndexDefinition::parse(&content).ok()?))
    })
}

#[cfg(test)]
mod tests {
    use weft_model::manifest::Manifest;

    use super::*;

    const BY_SIZE: &str = r#"{"index": {"fields": ["size"]}, "ddoc": "d", "name": "n"}"#;
    const BY_OWNER: &str = r#"{"index": {"fields": ["owner"]}, "ddoc": "d", "name": "n"}"#;

    /// The notes for these files in `app/META-INF`, with `program` in the example's contract.
    fn notes(program: &str, files: &[(&str, &str)]) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = dir.path().join("app/META-INF").join(name);
            crate::files::write(&path, text.as_bytes()).unwrap();
        }
        let text = include_str!("../../../../../examples/basic.yaml")
            .replace("command: [asset-contract]", program);
        let networks = weft_model::validate(&Manifest::parse(&text).unwrap()).unwrap();
        unused_indexes(&networks[0], dir.path())
    }

    #[test]
    fn an_index_in_a_wrong_place_is_named() {
        for path in [
            "statedb/couchdb/index/a.json",
            "statedb/couchdb/indexes/a.json.txt",
            "statedb/couchdb/collections/prices/a.json",
            "couchdb/indexes/a.json",
        ] {
            for program in ["source: app", "command: [a]\n  workingDir: app"] {
                let found = notes(program, &[(path, BY_SIZE)]);
                let expected = format!("chaincode asset: META-INF/{path} is not used: an index is");
                assert!(found.len() == 1 && found[0].starts_with(&expected), "{found:?}");
            }
        }
        let forged = notes("source: app", &[("a\n\u{1b}.json", BY_SIZE)]);
        assert!(forged[0].contains(r"META-INF/a\n\u{1b}.json"), "{forged:?}");
    }

    #[test]
    fn an_index_that_a_later_file_replaces_is_named() {
        let files = [
            ("statedb/couchdb/indexes/b.json", BY_OWNER),
            ("statedb/couchdb/indexes/a.json", BY_SIZE),
        ];
        assert_eq!(
            notes("source: app", &files),
            ["chaincode asset: META-INF/statedb/couchdb/indexes/a.json is not used: b.json has \
              the same ddoc and name"]
        );
    }

    #[test]
    fn other_files_get_no_note() {
        let files = [
            ("MANIFEST.MF", "Manifest-Version: 1.0"),
            ("metadata.json", "{}"),
            ("statedb/couchdb/indexes/a.json", BY_SIZE),
            ("statedb/couchdb/indexes/copy.json", BY_SIZE),
            ("statedb/couchdb/indexes/.a.json.swp", BY_OWNER),
            ("statedb/couchdb/collections/prices/indexes/a.json", BY_OWNER),
        ];
        assert_eq!(notes("source: app", &files), [""; 0]);
        assert_eq!(notes("source: app", &[]), [""; 0]);
    }
}
