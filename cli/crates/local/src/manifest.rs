//! Reading the manifest of a local network from files, folders and standard input, as
//! `kubectl apply -f` reads them.

mod collections;
pub(crate) mod consensus;
pub(crate) mod decisions;
pub(crate) mod exclusions;
pub mod naming;
pub mod owners;

use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use weft_model as model;
use weft_model::manifest::{LeftOut, Manifest, Reading};
use weft_model::{Network, Place, Problems};
use weft_ops::yaml_file::read_bytes;

use crate::directory::layout::Layout;
use crate::directory::state::State;
use crate::error::LocalError;
use crate::files::{self, FileError};
pub use collections::{CollectionsError, read_collections};

/// The manifest that commands read when none is named.
pub const DEFAULT_MANIFEST: &str = "network.yaml";
/// The JSON Schema that `weft init` writes beside the manifest. It is no part of a directory's manifest.
pub const SCHEMA_FILE: &str = "manifest.schema.json";
/// The name of standard input among files.
const STDIN: &str = "-";
/// Endings of files that are read from a folder.
const ENDINGS: [&str; 3] = ["yaml", "yml", "json"];

/// A manifest that this machine can carry out.
#[derive(Clone, Debug)]
pub struct LocalManifest {
    /// Its one network.
    pub network: Network,
    /// Its objects.
    pub manifest: Manifest,
    /// Objects that are no part of it.
    pub others: Vec<LeftOut>,
}

/// Reads a manifest that holds one network which this machine can run.
///
/// # Errors
/// As [`read_networks`], and for more or fewer networks than one.
pub fn read_manifest(files: &[PathBuf]) -> Result<LocalManifest, LocalError> {
    only_network(read_networks(files, Place::Machine)?, files)
}

/// Reads a manifest that is to run in `directory`. If it names no consensus type, the network there
/// keeps its own.
///
/// # Errors
/// As [`read_manifest`].
pub fn read_manifest_for(files: &[PathBuf], directory: &Path) -> Result<LocalManifest, LocalError> {
    let mut reading = read_objects(files)?;
    consensus::settle(&mut reading.manifest, &Layout::new(directory.to_owned()))?;
    only_network(check_objects(reading, files, Place::Machine)?, files)
}

/// Refuses a manifest that is to be applied, if a link would lack TLS without its saying so.
/// [`read_manifest`] does not, because it also reads what a network has recorded.
///
/// # Errors
/// [`LocalError::Invalid`] with every such link.
pub fn check_links(manifest: &Manifest, files: &[PathBuf]) -> Result<(), LocalError> {
    let problems = model::links::unprotected(manifest);
    if problems.is_empty() {
        return Ok(());
    }
    Err(LocalError::Invalid { manifest: describe(files), source: Problems(problems) })
}

/// Checks a manifest that was read from `files` and then changed, by all rules of one that is read.
pub(crate) fn recheck(manifest: &Manifest, files: &[PathBuf]) -> Result<LocalManifest, LocalError> {
    let mut reading = Reading::default();
    let added = reading.add(to_yaml(manifest)?.as_bytes());
    added.map_err(|source| LocalError::Manifest { path: describe(files).into(), source })?;
    only_network(check_objects(reading, files, Place::Machine)?, files)
}

pub(crate) fn to_yaml(manifest: &Manifest) -> Result<String, LocalError> {
    manifest.to_yaml().map_err(|error| LocalError::System {
        step: "write the manifest as YAML",
        source: error.into(),
    })
}

fn only_network(
    read: (Vec<Network>, Reading),
    files: &[PathBuf],
) -> Result<LocalManifest, LocalError> {
    let (networks, Reading { manifest, others, .. }) = read;
    match <[Network; 1]>::try_from(networks) {
        Ok([network]) => {
            if network.library_cryptography {
                weft_crypto::limit_key_tables(0);
            }
            Ok(LocalManifest { network, manifest, others })
        }
        Err(networks) => {
            let manifest = describe(files);
            Err(LocalError::Networks { manifest, count: networks.len(), others })
        }
    }
}

/// Reads the networks of a manifest that can run in that place. `-` is standard input, and of a folder
/// every YAML and JSON file counts.
///
/// # Errors
/// [`LocalError`] for a file that cannot be read, and with everything that is wrong with the objects.
pub fn read_networks(
    files: &[PathBuf],
    place: Place,
) -> Result<(Vec<Network>, Reading), LocalError> {
    check_objects(read_objects(files)?, files, place)
}

/// Replaces each `collectionsConfig` with the collections of its file, so that the manifest that the
/// network records needs no other file.
fn add_collections(reading: &mut Reading, files: &[PathBuf]) -> Result<(), LocalError> {
    let mut has_changed = false;
    for chaincode in &mut reading.manifest.chaincodes {
        let Some(file) = chaincode.spec.collections_config.take() else { continue };
        let failed = |what: String| LocalError::Chaincode {
            chaincode: chaincode.name.clone(),
            what: format!("spec.collectionsConfig: {what}"),
        };
        if !chaincode.spec.collections.is_empty() {
            return Err(failed("it takes the place of spec.collections: leave one out".to_owned()));
        }
        let collections = read_collections(&folder_of(files).join(file));
        chaincode.spec.collections = collections.map_err(|error| failed(error.to_string()))?;
        has_changed = true;
    }
    if has_changed && reading.problems.is_empty() {
        // The schema has the rules for the collections' names and numbers.
        let mut again = Reading::default();
        let added = again.add(to_yaml(&reading.manifest)?.as_bytes());
        added.map_err(|source| LocalError::Manifest { path: describe(files).into(), source })?;
        reading.problems = again.problems;
    }
    Ok(())
}

/// Reads the objects of these files, and checks no more than their schemas.
///
/// # Errors
/// [`LocalError`] for a file that cannot be read.
pub fn read_objects(files: &[PathBuf]) -> Result<Reading, LocalError> {
    let mut reading = Reading::default();
    for path in files {
        for (path, bytes) in contents(path)? {
            reading.add(&bytes).map_err(|source| LocalError::Manifest { path, source })?;
        }
    }
    Ok(reading)
}

/// Checks the objects of a manifest that is, or will be, in `files`, and returns their networks.
///
/// # Errors
/// [`LocalError`] with everything that is wrong with the objects, and for a file that they name.
pub fn check_objects(
    mut reading: Reading,
    files: &[PathBuf],
    place: Place,
) -> Result<(Vec<Network>, Reading), LocalError> {
    if place == Place::Machine {
        add_collections(&mut reading, files)?;
    }
    let mut problems = model::misplaced(&reading.manifest, place);
    let networks = model::check(&reading).unwrap_or_else(|Problems(found)| {
        problems.splice(0..0, found);
        Vec::new()
    });
    if problems.is_empty() {
        return Ok((networks, reading));
    }
    Err(LocalError::Invalid { manifest: describe(files), source: Problems(problems) })
}

/// Checks that the network in a folder, whose record this is, can become what the manifest says.
///
/// # Errors
/// [`LocalError::Fixed`] with every field that cannot change.
pub(crate) fn check_changes(
    layout: &Layout,
    state: &State,
    manifest: &Manifest,
) -> Result<(), LocalError> {
    let mut last = Reading::default();
    // A record that an earlier version wrote and this one cannot read says nothing about fields.
    let _ = last.add(&files::read(&layout.manifest())?.unwrap_or_default());
    let problems = model::changes(&last.manifest, &state.committed, manifest);
    if problems.is_empty() {
        return Ok(());
    }
    let folder = layout.root().to_owned();
    Err(LocalError::Fixed { folder, source: Problems(problems) })
}

/// The folder from which relative paths of a manifest are taken: that of its first file, or the working
/// folder for standard input.
pub fn folder_of(files: &[PathBuf]) -> PathBuf {
    match files.first() {
        Some(path) if path.is_dir() => path.clone(),
        Some(path) => path.parent().map(Path::to_owned).unwrap_or_default(),
        None => PathBuf::new(),
    }
}

/// The files as the user named them.
pub fn describe(files: &[PathBuf]) -> String {
    let name = |path: &PathBuf| match path.to_str() {
        Some(STDIN) => "standard input".to_owned(),
        _ => path.display().to_string(),
    };
    files.iter().map(name).collect::<Vec<_>>().join(", ")
}

/// Path and bytes of a file, of standard input, or of each file of a folder.
fn contents(path: &Path) -> Result<Vec<(PathBuf, Vec<u8>)>, LocalError> {
    let failed = |action, path: &Path| {
        let path = path.to_owned();
        move |source| FileError { action, path, source }
    };
    if path.as_os_str() == STDIN {
        let bytes = read_bytes(std::io::stdin()).map_err(failed("read standard input", path))?;
        return Ok(vec![("standard input".into(), bytes)]);
    }
    let read = |path: &Path| File::open(path).and_then(read_bytes).map_err(failed("read", path));
    if !path.is_dir() {
        if path.try_exists().is_ok_and(|exists| !exists) {
            return Err(failed("find the manifest", path)(ErrorKind::NotFound.into()).into());
        }
        return Ok(vec![(path.to_owned(), read(path)?)]);
    }
    let mut found = Vec::new();
    for entry in std::fs::read_dir(path).map_err(failed("read the folder", path))? {
        let file = entry.map_err(failed("read the folder", path))?.path();
        let ending = file.extension().and_then(|ending| ending.to_str());
        let has_ending = ending.is_some_and(|ending| ENDINGS.contains(&ending));
        if file.is_file() && has_ending && !file.ends_with(SCHEMA_FILE) {
            let bytes = read(&file)?;
            found.push((file, bytes));
        }
    }
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BASIC: &str = include_str!("../../../../examples/basic.yaml");

    #[test]
    fn a_manifest_may_be_spread_over_files_and_folders() {
        let folder = tempfile::tempdir().unwrap();
        let (network, rest) = BASIC.split_once("\n---\n").unwrap();
        let (members, rest) =
            rest.split_once("\n---\napiVersion: weft.dev/v1alpha1\nkind: Channel").unwrap();
        let write =
            |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        std::fs::create_dir(folder.path().join("all")).unwrap();
        write("all/a.yaml", network);
        write("all/b.yml", members);
        write(
            "all/c.json",
            r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}"#,
        );
        write("all/notes.txt", "not: [yaml");
        write("channel.yaml", &format!("apiVersion: weft.dev/v1alpha1\nkind: Channel{rest}"));
        let files = [folder.path().join("all"), folder.path().join("channel.yaml")];
        let read = read_manifest(&files).unwrap();
        assert_eq!(read.manifest, Manifest::parse(BASIC).unwrap());
        assert_eq!(read.others.len(), 1);
        assert!(read.others[0].to_string().starts_with("ConfigMap \"a\" (v1)"));
        assert_eq!(folder_of(&files), files[0]);
        assert_eq!(folder_of(&files[1..]), folder.path());
        // A part alone is missing what it names.
        let error = read_manifest(&files[1..]).unwrap_err().to_string();
        assert!(error.contains("there is no LedgerNetwork \"basic\""), "{error}");
    }

    #[test]
    fn a_manifest_names_fabrics_file_of_collections() {
        let folder = tempfile::tempdir().unwrap();
        let files = [folder.path().join("network.yaml")];
        let lines = "address: localhost:9999\n  collectionsConfig: private/collections_config.json";
        files::write(&files[0], BASIC.replace("command: [asset-contract]", lines).as_bytes())
            .unwrap();
        let with_name = |name: &str| {
            let json = format!(
                "\u{feff}[{{\"name\": \"{name}\",\r\n\"policy\": \"OR('Org1MSP.member')\"}}]"
            );
            let path = folder.path().join("private/collections_config.json");
            files::write(&path, json.as_bytes()).unwrap();
            read_manifest(&files)
        };
        let read = with_name("prices").unwrap();
        assert_eq!(read.network.channels[0].chaincodes[0].collections[0].name, "prices");
        assert!(!to_yaml(&read.manifest).unwrap().contains("collectionsConfig"));
        let error = with_name("no name").unwrap_err().to_string();
        assert!(error.contains("spec.collections[0].name"), "{error}");
        let error = read_networks(&files, Place::Cluster).unwrap_err().to_string();
        assert!(error.contains("deploy --collections-config"), "{error}");
    }

    #[test]
    fn a_field_that_is_fixed_is_refused_with_a_way_out() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().to_owned());
        let read = |text: &str| Manifest::parse(text).unwrap();
        let mut state = State::default();
        check_changes(&layout, &state, &read(BASIC)).unwrap();
        files::write(&layout.manifest(), read(BASIC).to_yaml().unwrap().as_bytes()).unwrap();
        check_changes(&layout, &state, &read(BASIC)).unwrap();
        let changed = BASIC.replace("mspId: Org2MSP", "mspId: OrgTwoMSP");
        let error = check_changes(&layout, &state, &read(&changed)).unwrap_err().to_string();
        assert!(
            error.contains("Organization \"org2\": spec.mspId: an MSP id cannot change"),
            "{error}"
        );
        assert!(error.contains("--delete"), "{error}");
        // A chaincode moves until it is committed.
        let moved = read(&BASIC.replace("channelRef: supply", "channelRef: other"));
        check_changes(&layout, &state, &moved).unwrap();
        let asset = &read(BASIC).chaincodes[0];
        state.committed.insert(asset.name.clone(), model::fixed(&asset.spec));
        let error = check_changes(&layout, &state, &moved).unwrap_err().to_string();
        assert!(error.contains("spec.channelRef: a chaincode cannot move"), "{error}");
    }

    #[test]
    fn what_is_wrong_is_reported_all_at_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.yaml");
        let text = BASIC
            .replace("replicas: 3", "replicas: three")
            .replace("command: [asset-contract]", "image: a/b");
        std::fs::write(&path, text).unwrap();
        let error = read_manifest(&[path]).unwrap_err().to_string();
        for part in ["spec.ordering.replicas", "spec.image: needs a"] {
            assert!(error.contains(part), "{part}: {error}");
        }
        // Nobody waits for an object that is there, though it cannot be read.
        assert!(!error.contains("there is no"), "{error}");
    }
}
