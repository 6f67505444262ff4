//! The plan of a Go contract: its module, the modules that `replace` and `go.work` put beside it, and
//! the files that it embeds.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::plan::{
    MAX_PROJECTS, Plan, matching, name_of, read_start, read_text, refusal, relative, resolve,
};
use super::walk::{Listing, Omission};
use crate::error::BuildError;
use crate::files::{entries, files_below, has_extension};

/// A file has its imports within this many bytes.
const IMPORTS_BYTES: u64 = 16 * 1024;
const MODULE_FILES: [&str; 2] = ["go.mod", "go.sum"];

pub(super) fn plan(contract: &Path, prebuilt: bool) -> Result<Plan, BuildError> {
    if prebuilt {
        let reason = "the peers always compile Go, so it cannot be prebuilt; run a program that you \
                      have compiled as a command or an image";
        return Err(refusal(contract, reason));
    }
    let project = contract.ancestors().find(|parent| parent.join("go.mod").is_file());
    let project =
        project.ok_or_else(|| refusal(contract, "it has no go.mod; run `go mod init`"))?;
    let mut plan = Plan { compiles_programs: true, ..Plan::new(contract, project, false) };
    let module = Directives::read(project.join("go.mod"));
    // Go reads no other module then.
    if project.join("vendor").is_dir() {
        for name in module.required() {
            let original = module.replacement(&name).map(|written| resolve(project, written));
            plan.vendored.extend(original.map(|dir| (project.join("vendor").join(&name), dir)));
        }
        return Ok(plan);
    }
    let work = project.ancestors().map(|dir| dir.join("go.work")).find(|file| file.is_file());
    let work = work.map(Directives::read).filter(|work| work.uses().any(|dir| dir == project));
    let mut replacing = vec![module];
    if let Some(work) = work {
        let used: Vec<_> = work.uses().map(|dir| Directives::read(dir.join("go.mod"))).collect();
        let needed = needed_modules(project, &used);
        // Alone, the module also builds at a peer of Fabric.
        if needed.len() > 1 || work.arguments("replace").next().is_some() {
            work.check_relative("use", contract)?;
            needed.iter().for_each(|dir| plan.add_tree(dir));
            // Go chooses the versions of dependencies by all modules of a workspace.
            used.iter().for_each(|module| plan.add_inputs(module.dir(), &MODULE_FILES));
            plan.add_inputs(work.dir(), &["go.work", "go.work.sum", "vendor"]);
            plan.workspace = Some(work.dir().to_owned());
            replacing = used;
            replacing.insert(0, work);
        }
    }
    add_replacements(&mut plan, &replacing)?;
    Ok(plan)
}

/// The directories of the module in `project`, and of the modules among `used` that it needs.
fn needed_modules(project: &Path, used: &[Directives]) -> Vec<PathBuf> {
    let mut needed = vec![project.to_owned()];
    let mut pending = needed.clone();
    while let Some(dir) = pending.pop().filter(|_| needed.len() < used.len()) {
        let mut imports = BTreeSet::new();
        add_imports(&dir, &mut imports);
        // Of two modules whose paths both fit, the longer has the package.
        let provider = |import: &String| {
            let fitting = used
                .iter()
                .filter(|one| one.module().is_some_and(|name| Path::new(import).starts_with(name)));
            fitting.max_by_key(|one| one.module().map(str::len))
        };
        for module in imports.iter().filter_map(provider) {
            if !needed.iter().any(|known| known == module.dir()) {
                needed.push(module.dir().to_owned());
                pending.push(module.dir().to_owned());
            }
        }
    }
    needed
}

/// Adds the imports of a module's packages, without those of tests.
fn add_imports(dir: &Path, imports: &mut BTreeSet<String>) {
    for path in entries(dir) {
        let name = name_of(&path);
        if is_go_source(&path) {
            let head = read_start(&path, IMPORTS_BYTES).unwrap_or_default();
            let is_body = |line: &str| {
                ["func ", "type ", "var ", "const "].iter().any(|word| line.starts_with(word))
            };
            let lines = head.lines().take_while(|line| !is_body(line));
            let lines = lines.filter(|line| !line.trim_start().starts_with("//"));
            imports.extend(
                lines.flat_map(|line| line.split('"').skip(1).step_by(2)).map(str::to_owned),
            );
        } else if !name.starts_with(['.', '_'])
            && !["node_modules", "testdata", "vendor"].contains(&name)
            && crate::files::is_real_dir(&path)
            && !path.join("go.mod").exists()
        {
            add_imports(&path, imports);
        }
    }
}

/// Adds the directories that replace a required module.
fn add_replacements(plan: &mut Plan, files: &[Directives]) -> Result<(), BuildError> {
    let mut pending: Vec<String> = files.iter().flat_map(Directives::required).collect();
    let mut seen = BTreeSet::new();
    while let Some(module) = pending.pop().filter(|_| plan.trees.len() <= MAX_PROJECTS) {
        let found = files.iter().find_map(|file| Some((file, file.replacement(&module)?)));
        let Some((file, written)) = found.filter(|_| seen.insert(module.clone())) else { continue };
        let dir = resolve(file.dir(), written);
        let is_absolute = written.starts_with('/');
        if is_absolute || !dir.join("go.mod").is_file() {
            let fault = match is_absolute {
                true => "a path of this machine; write it as a relative one",
                false => "which has no go.mod; correct the path",
            };
            let shown = plan.shown(&file.path);
            let reason = format!("{shown} replaces {module} with {written}, {fault}");
            return Err(refusal(&plan.contract, &reason));
        }
        pending.extend(Directives::read(dir.join("go.mod")).required());
        plan.add_tree(&dir);
    }
    Ok(())
}

/// The files that `//go:embed` names among those that were left out.
pub(super) fn embedded(listing: &Listing) -> Vec<PathBuf> {
    let may_be_embedded = |(path, why): &(&PathBuf, &Omission)| {
        // `go mod vendor` copies such files into most modules, and reading them all is slow.
        let is_vendors = name_of(path).starts_with(".git") || has_extension(path, "yml");
        let is_vendored = is_vendors && path.iter().any(|part| part == "vendor");
        !is_vendored && !matches!(why, Omission::Network | Omission::Special)
    };
    let left_out: Vec<_> =
        listing.left_out.iter().filter(may_be_embedded).map(|(path, _)| path).collect();
    let dirs: BTreeSet<&Path> = left_out.iter().flat_map(|path| path.ancestors().skip(1)).collect();
    let mut files = Vec::new();
    for source in listing.files.keys().filter(|file| is_go_source(file)) {
        let Some(dir) = source.parent().filter(|dir| dirs.contains(dir)) else { continue };
        let text = read_text(source).unwrap_or_default();
        let directives =
            text.lines().filter_map(|line| line.trim_start().strip_prefix("//go:embed "));
        for pattern in directives.flat_map(words) {
            files.extend(embedded_by(dir, pattern));
        }
    }
    files.retain(|file| left_out.iter().any(|path| file.starts_with(path)));
    files
}

/// The files of a pattern, as the documentation of Go's package `embed` defines them.
fn embedded_by(dir: &Path, pattern: &str) -> Vec<PathBuf> {
    let takes_all = pattern.starts_with("all:");
    let mut files = Vec::new();
    for found in matching(dir, pattern.trim_start_matches("all:")) {
        let is_taken = |file: &PathBuf| {
            let is_hidden = |part: &std::ffi::OsStr| part.to_string_lossy().starts_with(['.', '_']);
            takes_all || !relative(&found, file).iter().any(is_hidden)
        };
        files.extend(files_below(&found).into_iter().filter(is_taken));
    }
    // Go refuses repositories, and the files of macOS differ between owners.
    let is_junk = |part: &std::ffi::OsStr| {
        [".git", ".hg", ".svn", ".DS_Store"].iter().any(|junk| part == *junk)
    };
    files.retain(|file| file.strip_prefix(dir).is_ok_and(|inner| !inner.iter().any(is_junk)));
    files
}

/// The directory of the contract's package `main`, and its import path.
pub(super) fn main_package(
    plan: &Plan,
    listing: &Listing,
) -> Result<(PathBuf, String), BuildError> {
    let mut mains = Vec::new();
    let mut contracts = Vec::new();
    let vendor = plan.project.join("vendor");
    for file in listing.files.keys().filter(|file| file.starts_with(&plan.contract)) {
        if !is_go_source(file) || file.starts_with(&vendor) {
            continue;
        }
        let text = read_text(file).unwrap_or_default();
        if text.lines().any(|line| line.split_whitespace().take(2).eq(["package", "main"])) {
            let dir = file.parent().unwrap_or(&plan.project);
            mains.push(dir);
            if text.contains("/fabric-contract-api-go") || text.contains("/fabric-chaincode-go") {
                contracts.push(dir);
            }
        }
    }
    let only = |dirs: &[&Path]| {
        let first = dirs.first().filter(|first| dirs.iter().all(|dir| dir == *first));
        first.map(|dir| dir.to_path_buf())
    };
    let named = mains.contains(&plan.contract.as_path()).then(|| plan.contract.clone());
    let main = named.or_else(|| only(&mains)).or_else(|| only(&contracts)).ok_or_else(|| {
        let reason = "it has no single Go package `main`; name the directory of the contract's";
        refusal(&plan.contract, reason)
    })?;
    let directives = Directives::read(plan.project.join("go.mod"));
    let module =
        directives.module().ok_or_else(|| refusal(&plan.project, "go.mod names no module"))?;
    let joined = format!("{module}/{}", relative(&plan.project, &main).display());
    Ok((main, joined.trim_end_matches('/').to_owned()))
}

fn is_go_source(path: &Path) -> bool {
    has_extension(path, "go") && !name_of(path).ends_with("_test.go")
}

/// A `go.mod` or a `go.work`.
struct Directives {
    path: PathBuf,
    /// The words of each directive. A line of a block begins with the block's word.
    lines: Vec<Vec<String>>,
}

impl Directives {
    fn read(path: PathBuf) -> Self {
        let text = read_text(&path).unwrap_or_default();
        let mut block = None;
        let mut lines = Vec::new();
        for line in text.lines() {
            let line = line.split("//").next().unwrap_or_default().trim();
            match line.strip_suffix('(') {
                Some(word) => block = Some(word.trim()),
                None if line == ")" => block = None,
                None => {
                    lines.push(block.into_iter().chain(words(line)).map(str::to_owned).collect())
                }
            }
        }
        Self { path, lines }
    }

    fn dir(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }

    fn arguments(&self, word: &'static str) -> impl Iterator<Item = &[String]> {
        let split = self.lines.iter().filter_map(|line| line.split_first());
        split.filter(move |(first, rest)| *first == word && !rest.is_empty()).map(|(_, rest)| rest)
    }

    fn module(&self) -> Option<&str> {
        Some(self.arguments("module").next()?.first()?)
    }

    fn required(&self) -> Vec<String> {
        self.arguments("require").filter_map(|words| words.first().cloned()).collect()
    }

    fn uses(&self) -> impl Iterator<Item = PathBuf> {
        let written = self.arguments("use").filter_map(|words| words.first());
        written.map(|written| resolve(self.dir(), written))
    }

    /// The directory that replaces a module, as it is written.
    fn replacement(&self, module: &str) -> Option<&str> {
        self.arguments("replace").find_map(|words| match words {
            [old, .., arrow, new] if old == module && arrow == "=>" => Some(new.as_str()),
            _ => None,
        })
    }

    fn check_relative(&self, word: &'static str, contract: &Path) -> Result<(), BuildError> {
        let mut written = self.arguments(word).filter_map(|words| words.first());
        let Some(absolute) = written.find(|path| path.starts_with('/')) else { return Ok(()) };
        let reason = format!(
            "{} has `{word} {absolute}`, a path of this machine; write it as a relative one",
            relative(contract, &self.path).display()
        );
        Err(refusal(contract, &reason))
    }
}

/// The words of a line. A word in quotes may have spaces.
fn words(line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for (position, part) in line.split(['"', '`']).enumerate() {
        match position % 2 {
            0 => words.extend(part.split_whitespace()),
            _ => words.push(part),
        }
    }
    words
}
