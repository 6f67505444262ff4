//! The index files of a package (Fabric: internal/ccmetadata/validators.go).

use std::collections::BTreeMap;
use std::io::Read;

use bytes::Bytes;

use crate::code;
use crate::error::PackageError;

/// The directory of a package's code that contains `statedb`.
pub(crate) const META_INF: &str = "META-INF/";
/// Most index files of a package.
pub const MAX_INDEX_FILES: usize = 256;
/// Largest index file, bytes.
pub const MAX_INDEX_FILE_BYTES: u64 = 256 * 1024;

/// A file that defines an index for rich queries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexFile {
    /// The private data collection; `None` for the public state.
    pub collection: Option<String>,
    /// The file's name, with `.json`.
    pub name: String,
    /// The file's bytes.
    pub content: Bytes,
}

impl IndexFile {
    /// The index file at `path`, which begins with `statedb/`; `None` if no index belongs there.
    #[must_use]
    pub fn at(path: &str, content: Bytes) -> Option<Self> {
        let parts: Vec<_> = path.strip_prefix("statedb/couchdb/")?.split('/').collect();
        let (collection, name) = match parts[..] {
            ["indexes", name] => (None, name),
            ["collections", collection, "indexes", name] => (Some(collection.to_owned()), name),
            _ => return None,
        };
        let is_index = name.ends_with(".json") && !code::is_macos_metadata(name);
        is_index.then(|| Self { collection, name: name.to_owned(), content })
    }

    /// Its path in a package's code.
    #[must_use]
    pub fn path(&self) -> String {
        let collection = self.collection.as_ref().map(|name| format!("collections/{name}/"));
        let collection = collection.unwrap_or_default();
        format!("{META_INF}statedb/couchdb/{collection}indexes/{}", self.name)
    }
}

/// The index files below any of `directories`, in the order of their paths. Other entries may be
/// anything, as this also reads packages that are never unpacked.
pub(crate) fn read(code: &[u8], directories: &[&str]) -> Result<Vec<IndexFile>, PackageError> {
    let mut found = BTreeMap::new();
    let mut archive = code::open(code);
    for entry in archive.entries().map_err(code::unreadable)? {
        let entry = entry.map_err(code::unreadable)?;
        let Ok(path) = code::relative_path(&entry.path_bytes()) else { continue };
        let inner = directories.iter().find_map(|directory| path.strip_prefix(directory));
        let Some(file) = inner.and_then(|inner| IndexFile::at(inner, Bytes::new())) else {
            continue;
        };
        if !entry.header().entry_type().is_file() {
            continue;
        }
        if entry.size() > MAX_INDEX_FILE_BYTES {
            let reason = format!("{path} is larger than {MAX_INDEX_FILE_BYTES} bytes");
            return Err(code::refused(reason));
        }
        let mut content = Vec::new();
        entry.take(MAX_INDEX_FILE_BYTES).read_to_end(&mut content).map_err(code::unreadable)?;
        found.insert(file.path(), IndexFile { content: content.into(), ..file });
        if found.len() > MAX_INDEX_FILES {
            return Err(code::refused(format!("it has more than {MAX_INDEX_FILES} index files")));
        }
    }
    Ok(found.into_values().collect())
}

#[cfg(test)]
mod tests {
    use weft_crypto::Suite;

    use super::*;
    use crate::{Connection, Label, Package, archive};

    #[test]
    fn only_json_files_in_index_directories_count() {
        let files: [(&str, &[u8]); 6] = [
            ("./META-INF/statedb/couchdb/indexes/b.json", b"b"),
            ("META-INF/statedb/couchdb/indexes/._b.json", b"attributes"),
            ("META-INF/statedb/couchdb/indexes/README", b""),
            ("META-INF/statedb/couchdb/indexes/old/c.json", b""),
            ("META-INF/statedb/couchdb/collections/secret/indexes/a.json", b"a"),
            ("src/META-INF/statedb/couchdb/indexes/d.json", b""),
        ];
        let found = read(&archive::write("code", &files).unwrap(), &[META_INF]).unwrap();
        let secret = Some("secret".to_owned());
        let expected = [
            IndexFile { collection: secret, name: "a.json".into(), content: "a".into() },
            IndexFile { collection: None, name: "b.json".into(), content: "b".into() },
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_built_package_returns_indexes_with_long_paths() {
        let name = format!("{}.json", "n".repeat(120));
        let indexes = [IndexFile { collection: Some("c".repeat(90)), name, content: "{}".into() }];
        let label = Label::new("asset").unwrap();
        let bytes = Package::build_with_indexes(&label, &Connection::plain("a:1"), &indexes);
        let package = Package::parse(Suite::P256Sha256, &bytes.unwrap()).unwrap();
        assert_eq!(package.index_files().unwrap(), indexes);
    }
}
