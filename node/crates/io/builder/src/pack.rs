//! A source directory as a package, laid out as Fabric's CLI does it: the sources below `src/`, and
//! `META-INF` beside them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use weft_package::{Label, Language, Package};

use crate::error::{BuildError, failed};
use crate::files::{entries, has_extension};
use crate::toolchain::NodeProject;

/// Most bytes of a package's files: the default of `chaincode.maxPackageBytes`.
const MAX_SOURCE_BYTES: u64 = 100 * 1024 * 1024;
/// Most files of a package.
const MAX_SOURCE_FILES: usize = 100_000;
/// The hidden files that builds read. Others are left out, as `.env` and `.git` have secrets.
const HIDDEN_BUILD_FILES: [&str; 2] = [".mvn", ".babelrc"];
const META_INF: &str = "META-INF";
/// The default directory of a network, which has its private keys.
const NETWORK_DIR: &str = ".weft";

/// A source package.
#[derive(Debug, Clone)]
pub struct Packed {
    /// The detected language.
    pub language: Language,
    /// The package.
    pub bytes: Bytes,
}

/// The language of the contract in a directory.
///
/// # Errors
/// Fails when the directory cannot be read, or has the project files of no language or of several.
pub fn detect_language(dir: &Path) -> Result<Language, BuildError> {
    fs::read_dir(dir).map_err(failed("read", dir))?;
    let has = |names: &[&str]| names.iter().any(|name| dir.join(name).is_file());
    let has_any = |dir: &Path, extension| entries(dir).iter().any(|p| has_extension(p, extension));
    let has_project = |language: &Language| match language {
        Language::Go => has(&["go.mod"]),
        Language::Node => has(&["package.json"]),
        Language::Java => has(&["pom.xml", "build.gradle", "build.gradle.kts"]),
    };
    let found: Vec<_> = Language::ALL.into_iter().filter(has_project).collect();
    match found[..] {
        [language] => Ok(language),
        [] if has_any(dir, "go") => Ok(Language::Go),
        [] if has_any(dir, "jar") || has_any(&dir.join("lib"), "jar") => Ok(Language::Java),
        [] => Err(refusal(
            dir,
            "it has no go.mod, package.json, pom.xml or build.gradle; a contract in another \
             language runs as a command or an image",
        )),
        [first, second, ..] => {
            Err(refusal(dir, &format!("it has the project files of both {first} and {second}")))
        }
    }
}

/// The files that [`pack`] takes, relative to `dir` and sorted.
///
/// # Errors
/// As [`pack`].
pub fn source_files(dir: &Path, leave_out: &[PathBuf]) -> Result<Vec<PathBuf>, BuildError> {
    let project = Project::read(dir, leave_out)?;
    let to_root: PathBuf = project.contract.components().map(|_| "..").collect();
    let relative = |file: &PathBuf| match file.strip_prefix(&project.contract) {
        Ok(inside) => inside.to_owned(),
        Err(_) => to_root.join(file),
    };
    let mut files: Vec<_> = project.files.iter().map(relative).collect();
    files.sort();
    Ok(files)
}

/// Packs the contract in `dir` without the directories `leave_out`, hidden files, installed
/// dependencies and the results of builds. For Go it packs the module that contains `dir`. The same
/// files give the same bytes.
///
/// # Errors
/// Fails when the language is not clear, a file cannot be read, a link leaves the project, or the
/// files are too large.
pub fn pack(dir: &Path, label: &Label, leave_out: &[PathBuf]) -> Result<Packed, BuildError> {
    let project = Project::read(dir, leave_out)?;
    let main = match project.language {
        Language::Go => project.go_main()?,
        _ => PathBuf::new(),
    };
    let mut files = BTreeMap::new();
    for file in &project.files {
        let metadata = [&main, &project.contract].into_iter().find_map(|parent| {
            file.strip_prefix(parent).ok().filter(|inner| inner.starts_with(META_INF))
        });
        let name = metadata.map_or_else(|| Path::new("src").join(file), Path::to_owned);
        let not_text = || refusal(dir, &format!("the name {file:?} is not UTF-8"));
        let path = project.root.join(file);
        let content = fs::read(&path).map_err(failed("read", &path))?;
        files.insert(name.to_str().ok_or_else(not_text)?.to_owned(), Bytes::from(content));
    }
    let path = match project.language {
        Language::Go => project.go_import_path(&main)?,
        _ => String::new(),
    };
    let bytes = Package::build_source(label, project.language, &path, &files)?;
    Ok(Packed { language: project.language, bytes })
}

struct Project {
    language: Language,
    /// The directory that becomes `src/`.
    root: PathBuf,
    /// The directory that the user named, relative to the root.
    contract: PathBuf,
    /// Relative to the root.
    files: Vec<PathBuf>,
}

impl Project {
    fn read(dir: &Path, leave_out: &[PathBuf]) -> Result<Self, BuildError> {
        let language = detect_language(dir)?;
        let real = dir.canonicalize().map_err(failed("resolve", dir))?;
        let root = match language {
            Language::Go => real.ancestors().find(|parent| parent.join("go.mod").is_file()),
            _ => Some(real.as_path()),
        };
        let root = root.ok_or_else(|| refusal(dir, "it has no go.mod; run `go mod init`"))?;
        let contract = real.strip_prefix(root).unwrap_or(Path::new("")).to_owned();

        let network = root.join(NETWORK_DIR);
        let left_out = leave_out.iter().chain([&network]).filter_map(|p| p.canonicalize().ok());
        let mut left_out: Vec<PathBuf> = left_out.collect();
        // A directory above the project would leave out all of it.
        left_out.retain(|path| root.parent().is_none_or(|parent| !parent.starts_with(path)));
        let results = build_results(language, root)?.iter().map(|name| root.join(name)).collect();
        let mut walk =
            Walk { root, left_out, results, parents: Vec::new(), files: Vec::new(), bytes: 0 };
        walk.visit(Path::new(""))?;
        Ok(Self { language, root: root.to_owned(), contract, files: walk.files })
    }

    /// The directory of the contract's package `main`, relative to the root.
    fn go_main(&self) -> Result<PathBuf, BuildError> {
        let mut mains = Vec::new();
        let mut contracts = Vec::new();
        for file in self.files.iter().filter(|file| file.starts_with(&self.contract)) {
            let is_test = file.to_string_lossy().ends_with("_test.go");
            if !has_extension(file, "go") || is_test || file.starts_with("vendor") {
                continue;
            }
            let text = fs::read_to_string(self.root.join(file)).unwrap_or_default();
            if text.lines().any(|line| line.split_whitespace().take(2).eq(["package", "main"])) {
                let dir = file.parent().unwrap_or(Path::new(""));
                mains.push(dir);
                if text.contains("/fabric-contract-api-go") || text.contains("/fabric-chaincode-go")
                {
                    contracts.push(dir);
                }
            }
        }
        let only = |dirs: &[&Path]| {
            let first = dirs.first().filter(|first| dirs.iter().all(|dir| dir == *first));
            first.map(|dir| dir.to_path_buf())
        };
        let named = mains.contains(&self.contract.as_path()).then(|| self.contract.clone());
        named.or_else(|| only(&mains)).or_else(|| only(&contracts)).ok_or_else(|| {
            let reason = "it has no single Go package `main`; name the directory of the contract's";
            refusal(&self.root.join(&self.contract), reason)
        })
    }

    fn go_import_path(&self, main: &Path) -> Result<String, BuildError> {
        let path = self.root.join("go.mod");
        let text = fs::read_to_string(&path).map_err(failed("read", &path))?;
        let module = text.trim_start_matches('\u{feff}').lines().find_map(|line| {
            let mut words = line.split_whitespace();
            words.next().filter(|word| *word == "module").and(words.next())
        });
        let module = module.ok_or_else(|| refusal(&self.root, "go.mod names no module"))?;
        let joined = format!("{}/{}", module.trim_matches('"'), main.display());
        Ok(joined.trim_end_matches('/').to_owned())
    }
}

/// The directories of a project that its build creates.
fn build_results(language: Language, root: &Path) -> Result<Vec<String>, BuildError> {
    Ok(match language {
        Language::Java => ["target", "build", "out"].map(str::to_owned).to_vec(),
        // Compiled TypeScript may be older than its sources, and the build compiles it again.
        Language::Node if root.join("tsconfig.json").is_file() => {
            let project = NodeProject::read(root)?;
            let dir = project.compiled_main().and_then(|main| main.split_once('/'));
            let dir = dir.map(|(dir, _)| dir).filter(|dir| ["dist", "build", "out"].contains(dir));
            dir.map(str::to_owned).into_iter().collect()
        }
        Language::Node | Language::Go => Vec::new(),
    })
}

/// Lists a project's files. Links are followed, but must stay inside the project.
struct Walk<'a> {
    root: &'a Path,
    /// The real paths of directories of which nothing is packed, not even through a link.
    left_out: Vec<PathBuf>,
    /// The directories that the build creates.
    results: Vec<PathBuf>,
    /// The real paths of the directories that are being listed.
    parents: Vec<PathBuf>,
    files: Vec<PathBuf>,
    bytes: u64,
}

impl Walk<'_> {
    fn visit(&mut self, relative: &Path) -> Result<(), BuildError> {
        let path = self.root.join(relative);
        // A link to nothing, such as an editor's lock.
        let Ok(real) = path.canonicalize() else { return Ok(()) };
        let is_result = self.results.contains(&path) || self.results.contains(&real);
        if is_result || self.is_left_out(&real) || self.parents.contains(&real) {
            return Ok(());
        }
        if !real.starts_with(self.root) {
            let reason = format!(
                "the link {} leads outside, to {}; remove it, or replace it with a copy",
                relative.display(),
                real.display()
            );
            return Err(refusal(self.root, &reason));
        }
        let found = fs::metadata(&real).map_err(failed("read", &path))?;
        if found.is_file() {
            return self.add(relative, found.len());
        }
        if !found.is_dir() {
            return Ok(());
        }
        let listed = fs::read_dir(&real).and_then(|listed| listed.collect::<Result<Vec<_>, _>>());
        let listed = listed.map_err(failed("read", &path))?;
        let mut names: Vec<_> = listed.iter().map(fs::DirEntry::file_name).collect();
        names.retain(|name| !is_ignored(&name.to_string_lossy()));
        names.sort();
        self.parents.push(real);
        names.iter().try_for_each(|name| self.visit(&relative.join(name)))?;
        self.parents.pop();
        Ok(())
    }

    fn is_left_out(&self, real: &Path) -> bool {
        // The directories above the project may have any name.
        let rest = self.root.ancestors().find_map(|parent| real.strip_prefix(parent).ok());
        rest.is_some_and(|rest| rest.iter().any(|name| name == NETWORK_DIR))
            || self.left_out.iter().any(|dir| real.starts_with(dir))
    }

    fn add(&mut self, file: &Path, size: u64) -> Result<(), BuildError> {
        self.bytes = self.bytes.saturating_add(size);
        self.files.push(file.to_owned());
        if self.bytes <= MAX_SOURCE_BYTES && self.files.len() <= MAX_SOURCE_FILES {
            return Ok(());
        }
        let reason = format!(
            "it exceeds {MAX_SOURCE_BYTES} bytes or {MAX_SOURCE_FILES} files at {}",
            file.display()
        );
        Err(refusal(self.root, &reason))
    }
}

fn is_ignored(name: &str) -> bool {
    let is_hidden = name.starts_with('.') && !HIDDEN_BUILD_FILES.contains(&name);
    is_hidden || name == "node_modules" || name.ends_with('~')
}

fn refusal(dir: &Path, reason: &str) -> BuildError {
    BuildError::Source { dir: dir.to_owned(), reason: reason.to_owned() }
}
