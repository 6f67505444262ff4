//! Whether a package that an earlier Weft packed still runs a project's source.
//!
//! Earlier releases left out `.npmrc`, and packed the manifest and most compiled files. Such a
//! package is kept if the rest is the same and its compiled files are current, so that upgrading Weft
//! upgrades no contract. In doubt the answer is no: an upgrade runs the right code.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use bytes::Bytes;
use weft_package::{EntryKind, Package, PackageError};

use super::npmrc::Npmrc;
use super::plan::{Plan, Step, name_of};
use super::walk::{Listing, Omission};
use crate::files::files_below;
use crate::recipe::{NPM_LOCKS, RECIPE};

/// The endings of sources. A project with files of an earlier group compiles only these.
const SOURCES: [&[&str]; 2] =
    [&["ts", "tsx", "mts", "cts", "java", "kt", "coffee"], &["js", "jsx", "mjs", "cjs"]];

/// `files` are those of the project's present package, without its recipe.
pub(super) fn runs_the_same(
    plan: &Plan,
    listing: &Listing,
    files: &BTreeMap<String, Bytes>,
    deployed: &Package,
) -> bool {
    let Some(mut theirs) = files_of(deployed) else { return false };
    let uses_pnpm =
        plan.steps.iter().any(|step| matches!(step, Step::Install { pnpm: Some(_), .. }));
    if theirs.contains_key(RECIPE)
        || plan.top() != plan.project
        || plan.workspace.is_some()
        || uses_pnpm
    {
        return false;
    }
    let mut lacks_settings = false;
    for (name, content) in files {
        match theirs.remove(name) {
            Some(found) if found == *content => {}
            None if name == "src/.npmrc" && !changes_dependencies(&plan.project) => {}
            // A compiler's hidden file, which does not matter to compiled code.
            None if name.starts_with("src/.")
                && plan.inputs.iter().any(|input| {
                    name.strip_prefix("src/") == Some(name_of(input)) && !input.ends_with(".npmrc")
                }) =>
            {
                lacks_settings = true;
            }
            _ => return false,
        }
    }
    let mut has_output = false;
    for (name, content) in &theirs {
        let Some(path) = name.strip_prefix("src/").map(|inner| plan.project.join(inner)) else {
            return false;
        };
        match path.ancestors().find_map(|left| listing.left_out.get(left)) {
            Some(
                Omission::Manifest
                | Omission::Private
                | Omission::Key
                | Omission::Leftover
                | Omission::Program,
            ) => {}
            Some(Omission::Output) if fs::read(&path).is_ok_and(|found| found == *content) => {
                has_output = true
            }
            _ => return false,
        }
    }
    let compiles = plan.steps.iter().any(|step| matches!(step, Step::Compile { .. }));
    let is_compiled = has_output || !plan.unexplained_main.is_empty();
    match is_compiled {
        true => outdated(plan, listing).is_none(),
        false => !compiles && !lacks_settings,
    }
}

fn files_of(package: &Package) -> Option<BTreeMap<String, Vec<u8>>> {
    let mut files = BTreeMap::new();
    let mut is_whole = true;
    let visited = package.visit_code::<PackageError>(|entry| {
        let mut bytes = Vec::new();
        is_whole &= match entry.kind {
            EntryKind::File { content, .. } => content.read_to_end(&mut bytes).is_ok(),
            EntryKind::Directory | EntryKind::Link { .. } => false,
        };
        files.insert(entry.path, bytes);
        Ok(())
    });
    (visited.is_ok() && is_whole).then_some(files)
}

/// Whether a build without the project's `.npmrc` may have installed namesakes. A lock file has the
/// hash of each dependency.
fn changes_dependencies(project: &Path) -> bool {
    let registries = Npmrc::read(&project.join(".npmrc")).registries_text();
    let is_default =
        |line: &str| line.trim_end_matches('/') == "registry=https://registry.npmjs.org";
    !registries.lines().all(is_default)
        && !NPM_LOCKS.iter().any(|name| project.join(name).is_file())
}

/// A source that has changed since its project was last compiled, by the times of their files.
pub(super) fn outdated(plan: &Plan, listing: &Listing) -> Option<PathBuf> {
    // The directory of a main file that nothing explains, or the file alone at the project's top.
    let unexplained: Vec<&Path> = plan
        .unexplained_main
        .iter()
        .map(|main| main.parent().filter(|dir| !dir.join("package.json").is_file()).unwrap_or(main))
        .collect();
    let is_output =
        |path: &Path| plan.is_output(path) || unexplained.iter().any(|out| path.starts_with(out));
    let left_out = listing
        .left_out
        .iter()
        .filter(|(_, why)| matches!(why, Omission::Output | Omission::Prebuilt));
    let all = listing.files.keys().cloned().chain(left_out.flat_map(|(path, _)| files_below(path)));
    let (outputs, inputs): (Vec<_>, Vec<_>) = all.partition(|path| is_output(path));

    let mut compiled_at: BTreeMap<&Path, SystemTime> = BTreeMap::new();
    for output in &outputs {
        let time = compiled_at.entry(project_of(plan, output)).or_insert(SystemTime::UNIX_EPOCH);
        *time = modified(output).max(*time);
    }
    compiled_at.into_iter().find_map(|(project, time)| {
        let own: Vec<_> =
            inputs.iter().filter(|input| project_of(plan, input) == project).collect();
        let has_ending = |path: &Path, endings: &[&str]| {
            !name_of(path).ends_with(".d.ts")
                && endings.iter().any(|end| path.extension().is_some_and(|found| found == *end))
        };
        let endings =
            SOURCES.into_iter().find(|endings| own.iter().any(|path| has_ending(path, endings)))?;
        let is_source =
            |path: &Path| has_ending(path, endings) || name_of(path).starts_with("tsconfig");
        own.into_iter().find(|path| is_source(path) && modified(path) > time).cloned()
    })
}

fn project_of<'a>(plan: &Plan, file: &'a Path) -> &'a Path {
    let names = ["package.json", "pom.xml", "build.gradle", "build.gradle.kts"];
    // A build may copy `package.json` to its output.
    let is_project =
        |dir: &&Path| !plan.is_output(dir) && names.iter().any(|name| dir.join(name).is_file());
    file.ancestors().skip(1).find(is_project).unwrap_or(Path::new("/"))
}

fn modified(path: &Path) -> SystemTime {
    fs::metadata(path).and_then(|file| file.modified()).unwrap_or(SystemTime::UNIX_EPOCH)
}
