//! Reads the directories that a manifest names for its contracts: `source`, which is packed, and
//! `workingDir`, which may have index files.

use std::path::{Path, PathBuf};
use std::{fs, io};

use weft_builder::Source;
use weft_converge::LedgerError;
use weft_model::text::report;
use weft_model::{Chaincode, Network, Program};
use weft_package::{IndexFile, Package};
use weft_plan::chaincode::{PackageFile, label};
use weft_query::IndexDefinition;

use super::unused_indexes::unused_indexes;
use crate::directory::layout::Layout;
use crate::error::LocalError;
use crate::files::FileError;
use crate::manifest::folder_of;

/// Where a contract's directory has its index files, as in Fabric's packages.
const INDEXES: &str = "META-INF/statedb/couchdb";

/// Checks the directories that the contracts of a manifest name, without building anything. `files`
/// are the manifest's, and `network_dir` is where the network would run. Returns warnings about
/// packed files, and notes about index files that will not be used.
///
/// # Errors
/// [`LocalError::Chaincode`] for the first directory that is missing, has no known language, or has
/// an index that a peer would drop.
pub fn check_directories(
    network: &Network,
    files: &[PathBuf],
    network_dir: &Path,
) -> Result<Vec<String>, LocalError> {
    let manifest_dir = folder_of(files).join(".");
    for chaincode in network.channels.iter().flat_map(|channel| &channel.chaincodes) {
        match &chaincode.program {
            Program::Source(source) => {
                pack(chaincode, &manifest_dir.join(source), network_dir)?;
            }
            _ => drop(indexes(chaincode, &manifest_dir)?),
        }
    }
    Ok(notes(network, &manifest_dir, network_dir))
}

/// The directory in which a contract's command runs.
pub(crate) fn working_dir(chaincode: &Chaincode, manifest_dir: &Path) -> PathBuf {
    match &chaincode.working_dir {
        Some(relative) => manifest_dir.join(relative),
        None => manifest_dir.to_owned(),
    }
}

/// Packs a contract's source directory.
pub(crate) fn pack(
    chaincode: &Chaincode,
    dir: &Path,
    network_dir: &Path,
) -> Result<PackageFile, LocalError> {
    let failed = |what: String| at_field(chaincode, "spec.source", &what);
    let source = read_source(chaincode, dir, network_dir)?;
    let label = label(&chaincode.name, &chaincode.version).map_err(LedgerError::from)?;
    let packed = source.pack(&label).map_err(|error| failed(error.to_string()))?;
    let indexes = Package::parse(chaincode.package_suite, &packed.bytes)
        .and_then(|package| package.index_files())
        .map_err(|error| failed(report(&error)))?;
    check_indexes(dir, &indexes).map_err(failed)?;
    Ok(PackageFile::new(chaincode, packed.bytes).map_err(LedgerError::from)?)
}

/// Gives the peers this user's settings and credentials of registries, for the build of a contract's
/// package.
pub(crate) fn prepare_build(
    chaincode: &Chaincode,
    manifest_dir: &Path,
    layout: &Layout,
) -> Result<(), LocalError> {
    let Program::Source(dir) = &chaincode.program else { return Ok(()) };
    let label = label(&chaincode.name, &chaincode.version).map_err(LedgerError::from)?;
    let source = read_source(chaincode, &manifest_dir.join(dir), layout.root())?;
    let shared = source.registries().and_then(|own| own.share(&layout.build_cache(), &label));
    shared.map_err(|error| at_field(chaincode, "spec.source", &error.to_string()))
}

/// What the user should know about the contracts' directories: files that are left out or kept although
/// they may change the result, and index files that will not be used.
pub(crate) fn notes(network: &Network, manifest_dir: &Path, network_dir: &Path) -> Vec<String> {
    let mut notes = Vec::new();
    for chaincode in network.channels.iter().flat_map(|channel| &channel.chaincodes) {
        let Program::Source(dir) = &chaincode.program else { continue };
        // Packing reports the error.
        let Ok(source) = read_source(chaincode, &manifest_dir.join(dir), network_dir) else {
            continue;
        };
        let name = &chaincode.name;
        notes
            .extend(source.warnings().iter().map(|warning| format!("chaincode {name}: {warning}")));
    }
    notes.extend(unused_indexes(network, manifest_dir));
    notes
}

/// The network's own directory has keys, and is left out if it lies inside.
fn read_source(
    chaincode: &Chaincode,
    dir: &Path,
    network_dir: &Path,
) -> Result<Source, LocalError> {
    let failed = |what: String| at_field(chaincode, "spec.source", &what);
    require_directory(dir).map_err(failed)?;
    let source = Source::read(dir, &[network_dir.to_owned()], chaincode.prebuilt);
    source.map_err(|error| failed(error.to_string()))
}

/// The indexes of a contract that is no source package: those of the manifest, and the files in its
/// `workingDir`. An index of the manifest replaces a file of the same name.
pub(crate) fn indexes(
    chaincode: &Chaincode,
    manifest_dir: &Path,
) -> Result<Vec<IndexFile>, LocalError> {
    let mut all = chaincode.indexes.clone();
    if chaincode.working_dir.is_none() {
        return Ok(all);
    }
    let failed = |what: String| at_field(chaincode, "spec.workingDir", &what);
    let dir = working_dir(chaincode, manifest_dir);
    require_directory(&dir).map_err(failed)?;
    let mut found = index_files(&dir).map_err(|error| failed(report(&error)))?;
    found.retain(|file| all.iter().all(|own| index_path(own) != index_path(file)));
    check_indexes(&dir, &found).map_err(failed)?;
    all.append(&mut found);
    all.sort_by_key(|file| (file.collection.clone(), file.name.clone()));
    Ok(all)
}

/// The index files below `META-INF` of a contract's directory.
///
/// # Errors
/// Fails when one cannot be read.
pub fn index_files(dir: &Path) -> Result<Vec<IndexFile>, FileError> {
    let root = dir.join(INDEXES);
    let collections = root.join("collections");
    let mut owners = vec![(None, root)];
    for name in visible_names(&collections)? {
        owners.push((Some(name.clone()), collections.join(name)));
    }
    let mut files = Vec::new();
    for (collection, owner) in owners {
        let indexes = owner.join("indexes");
        for name in visible_names(&indexes)?.into_iter().filter(|name| name.ends_with(".json")) {
            let path = indexes.join(&name);
            let content =
                fs::read(&path).map_err(|source| FileError { action: "read", path, source })?;
            files.push(IndexFile { collection: collection.clone(), name, content: content.into() });
        }
    }
    Ok(files)
}

/// The entries of a directory, if there is one. Hidden files belong to editors and to macOS.
fn visible_names(dir: &Path) -> Result<Vec<String>, FileError> {
    use io::ErrorKind::{NotADirectory, NotFound};
    let failed = |source| FileError { action: "read the directory", path: dir.to_owned(), source };
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if matches!(error.kind(), NotFound | NotADirectory) => return Ok(Vec::new()),
        Err(error) => return Err(failed(error)),
    };
    let mut names = Vec::new();
    for entry in entries {
        names.push(entry.map_err(failed)?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| !name.starts_with('.'));
    Ok(names)
}

/// A peer only logs an index that it cannot read, and its queries then scan.
fn check_indexes(dir: &Path, files: &[IndexFile]) -> Result<(), String> {
    for file in files {
        if let Err(error) = IndexDefinition::parse(&file.content) {
            return Err(format!("{}: {}", shown(&dir.join(index_path(file))), report(&error)));
        }
    }
    Ok(())
}

fn index_path(file: &IndexFile) -> String {
    match &file.collection {
        Some(collection) => format!("{INDEXES}/collections/{collection}/indexes/{}", file.name),
        None => format!("{INDEXES}/indexes/{}", file.name),
    }
}

fn require_directory(dir: &Path) -> Result<(), String> {
    if dir.is_dir() { Ok(()) } else { Err(format!("there is no directory {}", shown(dir))) }
}

/// A path without the `.` parts that joining leaves in it.
fn shown(path: &Path) -> String {
    path.components().collect::<PathBuf>().display().to_string()
}

fn at_field(chaincode: &Chaincode, field: &str, what: &str) -> LocalError {
    LocalError::Chaincode { chaincode: chaincode.name.clone(), what: format!("{field}: {what}") }
}

#[cfg(test)]
#[path = "packing_tests.rs"]
mod tests;
