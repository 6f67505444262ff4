//! `weft pack`: lists what the package of a contract's source would have, and what it would lack.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use serde::Serialize;
use weft_builder::{Omission, Source};
use weft_local::{DEFAULT_MANIFEST, describe, folder_of, read_objects};
use weft_model::text::counted;
use weft_package::Label;

use crate::answer::{CommandError, Output, put};

/// Arguments of `weft pack`.
#[derive(clap::Args, Debug)]
pub struct PackArgs {
    /// The directory with the source in Go, JavaScript, TypeScript or Java. When absent, the `source`
    /// of each contract in the manifest, or without a manifest the working directory.
    #[arg(value_name = "DIRECTORY", conflicts_with = "file")]
    directory: Option<PathBuf>,
    /// The manifest, as for `weft up`. The default is network.yaml in the working directory.
    #[arg(short = 'f', long, value_name = "FILE")]
    file: Vec<PathBuf>,
    /// List the directory as for `prebuilt: true`, with its compiled output.
    #[arg(long, requires = "directory")]
    prebuilt: bool,
}

/// The answer of `weft pack`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PackListing {
    /// Each contract that was listed.
    pub contracts: Vec<PackedContract>,
}

/// The package of one directory.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PackedContract {
    /// The name of the Chaincode, if a manifest has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chaincode: Option<String>,
    /// The directory, to which the other paths are relative.
    pub directory: String,
    /// The package's type: `golang`, `node` or `java`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The package's size.
    pub bytes: usize,
    /// The files that are packed.
    pub files: Vec<String>,
    /// The files and directories that are not.
    pub left_out: Vec<LeftOutPath>,
    /// What is left out or kept although it may change the result.
    pub warnings: Vec<String>,
}

/// A file or directory that is not packed.
#[derive(Debug, Serialize)]
pub struct LeftOutPath {
    /// Its path.
    pub path: String,
    /// Why.
    pub reason: Omission,
}

/// Lists the packages, without the network in `dir`. It builds and writes nothing.
///
/// # Errors
/// When a directory cannot be packed, with the reason and the remedy.
pub fn run(dir: &Path, args: PackArgs, output: Output) -> Result<(), CommandError> {
    let has_manifest = !args.file.is_empty() || Path::new(DEFAULT_MANIFEST).exists();
    let contracts = match &args.directory {
        Some(directory) => vec![list(directory, dir, args.prebuilt)?],
        None if has_manifest => list_manifest(args.file, dir)?,
        None => vec![list(Path::new("."), dir, false)?],
    };
    let listing = PackListing { contracts };
    let plain = || listing.contracts.iter().map(text).collect::<Vec<_>>().join("\n");
    put(&output.structured(&listing)?.unwrap_or_else(plain))
}

fn list_manifest(
    mut files: Vec<PathBuf>,
    network_dir: &Path,
) -> Result<Vec<PackedContract>, CommandError> {
    if files.is_empty() {
        files.push(DEFAULT_MANIFEST.into());
    }
    let reading = read_objects(&files)?;
    if !reading.problems.is_empty() {
        let source = weft_model::Problems(reading.problems);
        return Err(weft_local::LocalError::Invalid { manifest: describe(&files), source }.into());
    }
    let mut contracts = Vec::new();
    for chaincode in reading.manifest.chaincodes {
        let Some(source) = &chaincode.spec.source else { continue };
        let listed = list(&folder_of(&files).join(source), network_dir, chaincode.spec.prebuilt)?;
        contracts.push(PackedContract { chaincode: Some(chaincode.name), ..listed });
    }
    if contracts.is_empty() {
        let manifest = describe(&files);
        return Err(format!(
            "no Chaincode in {manifest} has a spec.source; name a directory, as in `weft pack .`"
        )
        .into());
    }
    Ok(contracts)
}

fn list(dir: &Path, network_dir: &Path, prebuilt: bool) -> Result<PackedContract, CommandError> {
    let source = Source::read(dir, &[network_dir.to_owned()], prebuilt)?;
    // Only packing finds every error.
    let packed = source.pack(&Label::new("listing")?)?;
    let shown = |path: &Path| path.display().to_string();
    let left_out = source.left_out().into_iter();
    Ok(PackedContract {
        chaincode: None,
        directory: shown(dir),
        kind: packed.language.kind().to_owned(),
        bytes: packed.bytes.len(),
        files: source.files().iter().map(|file| shown(file)).collect(),
        left_out: left_out
            .map(|(path, reason)| LeftOutPath { path: shown(&path), reason })
            .collect(),
        warnings: source.warnings(),
    })
}

fn text(contract: &PackedContract) -> String {
    let PackedContract { directory, kind, files, left_out, .. } = contract;
    let name = contract.chaincode.as_ref().map(|name| format!("chaincode {name} in "));
    let mut text = format!(
        "{}{directory}: {kind}, {}, {} KiB\n",
        name.unwrap_or_default(),
        counted(files.len(), "file"),
        contract.bytes.div_ceil(1024)
    );
    for file in files {
        let _ = writeln!(text, "  {file}");
    }
    if !left_out.is_empty() {
        text.push_str("left out:\n");
    }
    let width = left_out.iter().map(|one| one.path.chars().count()).max().unwrap_or_default();
    for LeftOutPath { path, reason } in left_out {
        let _ = writeln!(text, "  {path:width$}  {reason}");
    }
    for warning in &contract.warnings {
        let _ = writeln!(text, "warning: {warning}");
    }
    text
}
