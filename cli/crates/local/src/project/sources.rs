//! Which files a contract is made of, and whether they have changed since it was built or started.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use weft_builder::is_network;

use super::build::ProjectBuild;
use crate::process::Program;

/// Folders that builds fill; so are hidden ones.
const PRODUCTS: [&str; 6] = ["node_modules", "target", "build", "dist", "__pycache__", "vendor"];
/// The files by which a directory is known as a project.
const PROJECT_FILES: [&str; 7] = [
    "package.json",
    "go.mod",
    "pom.xml",
    "build.gradle",
    "build.gradle.kts",
    "Cargo.toml",
    "pyproject.toml",
];
/// The endings of what an interpreter runs.
const SCRIPTS: [&str; 7] = ["js", "cjs", "mjs", "ts", "jar", "py", "sh"];
/// Most files that are read; a folder with more is not that of a contract alone.
const MAX_FILES: usize = 10_000;
/// A larger file, such as a compiled program, is compared by its size and time.
const MAX_HASHED_BYTES: u64 = 4 * 1024 * 1024;

/// Contents of the files by path.
type Contents = BTreeMap<PathBuf, File>;

#[derive(Clone, Copy, Debug)]
struct File {
    bytes: u64,
    modified: Option<SystemTime>,
    hash: u64,
}

/// The sources of one contract.
#[derive(Clone, Debug)]
pub(crate) struct Sources {
    roots: BTreeSet<PathBuf>,
    /// The directory of a source package: exactly the files that are packed count. With it,
    /// whether it is prebuilt.
    packed: Option<(PathBuf, bool)>,
    /// The network's own folder, which changes all the time.
    network: PathBuf,
    /// Further files and directories that do not count.
    left_out: Vec<PathBuf>,
    /// If there are any, only files with these extensions count.
    extensions: &'static [&'static str],
    seen: Contents,
    /// A change that may go on: an editor saves several files, a checkout many.
    changing: bool,
}

impl Sources {
    /// Those of a program as they are now: the folders of all files that its command names. Of a
    /// compiled program, and of what is on the path or beside `weft`, only the file itself counts. So
    /// do the `results` of its build, and a working directory that the manifest names, or that has
    /// the project of a command such as `cargo run`.
    pub(crate) fn of(
        program: &Program,
        has_working_dir: bool,
        results: &[PathBuf],
        network: &Path,
    ) -> Sources {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let own = std::env::current_exe().ok().and_then(|own| Some(own.parent()?.to_owned()));
        let installed: BTreeSet<PathBuf> = std::env::split_paths(&path).chain(own).collect();
        let mut roots = roots(program, &installed);
        // Beside a compiled program lie the other products of its build, by the thousand.
        let is_product = |root: &Path| {
            let inside = root.strip_prefix(&program.folder).unwrap_or(Path::new(""));
            inside.iter().any(|name| name == "target")
        };
        roots.retain(|root| results.is_empty() || !is_product(root));
        let runs_project = program.command.len() > 1
            && results.is_empty()
            && roots.iter().all(|root| root.is_file())
            && PROJECT_FILES.iter().any(|name| program.folder.join(name).is_file());
        roots.extend((has_working_dir || runs_project).then(|| program.folder.clone()));
        roots.extend(results.iter().cloned());
        Sources::new(roots, None, network).looked_at()
    }

    /// The files that a build reads.
    pub(crate) fn of_build(build: &ProjectBuild, network: &Path) -> Sources {
        let mut sources = Sources::new(BTreeSet::from([build.dir.clone()]), None, network);
        sources.extensions = build.inputs;
        if build.compiles {
            sources.left_out.extend(build.results.iter().filter(|one| **one != build.dir).cloned());
        }
        sources.looked_at()
    }

    /// The files that a build has written.
    pub(crate) fn of_results(build: &ProjectBuild, network: &Path) -> Sources {
        let mut results = Sources::new(build.results.iter().cloned().collect(), None, network);
        // The output lies among the sources.
        if build.results.contains(&build.dir) {
            results.extensions = &["js", "cjs", "mjs"];
        }
        results.looked_at()
    }

    /// Each file with its time, and with a digest of its path and contents.
    pub(crate) fn files(&self) -> impl Iterator<Item = (&Path, Option<SystemTime>, u64)> {
        self.seen.iter().map(|(path, file)| {
            let mut hasher = DefaultHasher::new();
            (path, file.hash).hash(&mut hasher);
            (path.as_path(), file.modified, hasher.finish())
        })
    }

    /// A number that changes with the code that a contract's program would load if it started now.
    pub(crate) fn digest(program: &Program, has_working_dir: bool, network: &Path) -> u64 {
        let results = ProjectBuild::of(program).map(|build| build.results).unwrap_or_default();
        let mut sources = Sources::of(program, has_working_dir, &results, network);
        let name = program.command.first().filter(|name| !name.contains('/'));
        if let Some(on_path) = name.and_then(|name| which::which(name).ok()) {
            sources.roots.insert(on_path);
            sources = sources.looked_at();
        }
        let mut hasher = DefaultHasher::new();
        for (path, file) in sources.seen.iter().filter(|(path, _)| !is_manifest(path)) {
            (path, file.hash).hash(&mut hasher);
        }
        hasher.finish()
    }

    /// These files, and those in these directories.
    pub(crate) fn of_paths(paths: &[PathBuf], network: &Path) -> Sources {
        Sources::new(paths.iter().cloned().collect(), None, network).looked_at()
    }

    /// The files of a source package that was packed at about `packed_at`. A file that was saved
    /// since then, during the build, is a change.
    pub(crate) fn of_package(
        dir: PathBuf,
        prebuilt: bool,
        packed_at: SystemTime,
        network: &Path,
    ) -> Sources {
        let mut sources = Sources::new(BTreeSet::new(), Some((dir, prebuilt)), network).looked_at();
        sources.changing = sources.last_modified() > Some(packed_at);
        sources
    }

    fn new(roots: BTreeSet<PathBuf>, packed: Option<(PathBuf, bool)>, network: &Path) -> Sources {
        // Output that is redirected into the project would make each report another change.
        let own_output = [1, 2].map(|number| fs::read_link(format!("/proc/self/fd/{number}")));
        Sources {
            roots,
            packed,
            network: network.to_owned(),
            left_out: own_output.into_iter().flatten().collect(),
            extensions: &[],
            seen: Contents::new(),
            changing: false,
        }
    }

    fn looked_at(mut self) -> Sources {
        self.seen = self.look();
        self
    }

    /// The time of the newest file.
    pub(crate) fn last_modified(&self) -> Option<SystemTime> {
        self.seen.values().filter_map(|file| file.modified).max()
    }

    /// Whether a change has begun that is not reported yet.
    pub(crate) fn is_changing(&self) -> bool {
        self.changing
    }

    /// As [`have_changed`](Self::have_changed), for files that are known to have settled.
    pub(crate) fn take_change(&mut self) -> bool {
        let has_changed = self.have_changed() || self.changing;
        self.changing = false;
        has_changed
    }

    /// Whether these are the files of the source package in `dir`.
    pub(crate) fn is_package_of(&self, dir: &Path, prebuilt: bool) -> bool {
        self.packed == Some((dir.to_owned(), prebuilt))
    }

    /// Reports the last change again, because nothing could be done about it.
    pub(crate) fn repeat(&mut self) {
        self.changing = true;
    }

    /// Whether the contents have changed since the last change that was reported, and have settled:
    /// they are the same as at the call before.
    pub(crate) fn have_changed(&mut self) -> bool {
        let now = self.look();
        let same = now.len() == self.seen.len()
            && now
                .iter()
                .all(|(path, file)| self.seen.get(path).is_some_and(|seen| seen.hash == file.hash));
        let settled = same && self.changing;
        self.changing = !same;
        self.seen = now;
        settled
    }

    fn look(&self) -> Contents {
        let mut found = Contents::new();
        for root in &self.roots {
            self.add(root, &mut found);
        }
        if let Some((dir, prebuilt)) = &self.packed {
            // A directory that cannot be packed counts as empty. That is a change, and packing it
            // then reports the error.
            let network = std::slice::from_ref(&self.network);
            for file in weft_builder::Source::inputs(dir, network, *prebuilt).unwrap_or_default() {
                self.add(&dir.join(file), &mut found);
            }
        }
        found
    }

    fn add(&self, path: &Path, found: &mut Contents) {
        if self.left_out.iter().any(|left_out| left_out == path) {
            return;
        }
        // What is gone between two looks is gone.
        let Ok(data) = fs::metadata(path) else { return };
        if data.is_dir() && !is_network(path) {
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            for entry in entries.filter(|entry| is_source(&entry.file_name().to_string_lossy())) {
                let is_link = entry.file_type().is_ok_and(|kind| kind.is_symlink());
                if !is_link && entry.path() != self.network {
                    self.add(&entry.path(), found);
                }
            }
        } else if data.is_file() && found.len() < MAX_FILES && self.has_extension(path) {
            let (bytes, modified) = (data.len(), data.modified().ok());
            let seen = self.seen.get(path);
            let known = seen.filter(|seen| seen.bytes == bytes && seen.modified == modified);
            let hash = known.map_or_else(|| hash(path, bytes, modified), |seen| seen.hash);
            found.insert(path.to_owned(), File { bytes, modified, hash });
        }
    }

    fn has_extension(&self, path: &Path) -> bool {
        let has = |wanted: &&str| path.extension().is_some_and(|found| found == *wanted);
        self.extensions.is_empty() || self.extensions.iter().any(has)
    }
}

fn roots(program: &Program, installed: &BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    let mut roots = BTreeSet::new();
    for (index, word) in program.command.iter().enumerate() {
        // `--prefix=contracts/asset` names a folder as well, and a class path several.
        let word = word.rsplit_once('=').map_or(word.as_str(), |(_, value)| value);
        for word in word.split(':').map(|part| part.trim_end_matches("/*")) {
            let path = program.folder.join(word);
            let is_script =
                SCRIPTS.iter().any(|end| path.extension().is_some_and(|own| own == *end));
            // A bare name is found on the path; other absolute paths of arguments are data.
            let is_other = match index {
                0 => !word.contains('/'),
                _ => word.is_empty() || Path::new(word).is_absolute() && !is_script,
            };
            if is_other || !path.exists() {
                continue;
            }
            let folder =
                if path.is_dir() { path.as_path() } else { path.parent().unwrap_or(&path) };
            match installed.contains(folder) || is_compiled(&path) {
                true => roots.insert(path),
                false => roots.insert(folder.to_owned()),
            };
        }
    }
    roots
}

fn is_compiled(path: &Path) -> bool {
    let mut head = [0; 4];
    path.is_file()
        && fs::File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
        && head == *b"\x7fELF"
}

/// What an edit of a manifest means for a contract, the run finds out by itself.
fn is_manifest(path: &Path) -> bool {
    path.extension().is_some_and(|end| end == "yaml" || end == "yml")
        && weft_files::read_text(path).is_ok_and(|text| text.contains("weft.dev/v1"))
}

fn is_source(name: &str) -> bool {
    let is_by_product = name.ends_with('~') || name.ends_with(".log");
    !name.starts_with('.') && !is_by_product && !PRODUCTS.contains(&name)
}

fn hash(path: &Path, bytes: u64, modified: Option<SystemTime>) -> u64 {
    let mut hasher = DefaultHasher::new();
    if bytes > MAX_HASHED_BYTES {
        (bytes, modified).hash(&mut hasher);
    } else {
        hasher.write(&fs::read(path).unwrap_or_default());
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(folder: &Path, command: &[&str]) -> Program {
        Program {
            name: "chaincode asset".to_owned(),
            command: command.iter().map(|word| (*word).to_owned()).collect(),
            env: Vec::new(),
            folder: folder.to_owned(),
            log: folder.join("chaincode.log"),
        }
    }

    #[test]
    fn sources_are_what_the_command_names() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        for name in ["asset/lib", "bin"] {
            fs::create_dir_all(at(name)).unwrap();
        }
        for name in ["asset/start.sh", "asset/index.js", "bin/node"] {
            fs::write(at(name), name).unwrap();
        }
        let installed = BTreeSet::from([at("bin")]);
        let check = |command: &[&str], expected: &[&str]| {
            let expected: BTreeSet<PathBuf> = expected.iter().map(|name| at(name)).collect();
            assert_eq!(
                roots(&program(folder.path(), command), &installed),
                expected,
                "{command:?}"
            );
        };
        let script = at("asset/start.sh").display().to_string();
        check(&[&script], &["asset"]);
        check(&["node", "asset/index.js", "--port", "7"], &["asset"]);
        check(&["npm", "--prefix=asset", "start"], &["asset"]);
        check(&[&at("bin/node").display().to_string(), "asset/lib"], &["bin/node", "asset/lib"]);
        check(&["asset-contract", "/etc/hosts"], &[]);
        check(&["node", &at("asset/index.js").display().to_string()], &["asset"]);
        check(&["java", "-cp", "asset/lib/*:asset", "Main"], &["asset", "asset/lib"]);
        fs::write(at("asset/compiled"), b"\x7fELF").unwrap();
        check(&["asset/compiled"], &["asset/compiled"]);
    }

    #[test]
    fn the_digest_follows_the_code_that_a_launcher_loads() {
        let shim = ["node_modules/.bin/fabric-chaincode-node", "server"];
        for command in [&shim[..], &["sh", "lib/code.js"], &["sh", "-c", "npm start"]] {
            let dir = tempfile::tempdir().unwrap();
            let save = |name: &str, text: &str| {
                crate::files::write(&dir.path().join(name), text.as_bytes()).unwrap();
                Sources::digest(&program(dir.path(), command), false, Path::new("/net"))
            };
            save("package.json", r#"{"main": "lib/code.js"}"#);
            save("copy/weft.yaml", "apiVersion: weft.dev/v1alpha1");
            let first = save("lib/code.js", "one");
            assert_eq!(save("network.yaml", "apiVersion: weft.dev/v1alpha1"), first, "{command:?}");
            assert_eq!(save("copy/state.json", "{}"), first, "{command:?}");
            assert_ne!(save("lib/code.js", "two"), first, "{command:?}");
        }
    }

    #[test]
    fn a_working_directory_is_watched_though_the_command_names_no_file() {
        let dir = tempfile::tempdir().unwrap();
        let program = program(dir.path(), &["npm", "start"]);
        let mut sources = Sources::of(&program, true, &[], &dir.path().join("net"));
        fs::write(dir.path().join("index.js"), "one").unwrap();
        assert_eq!([sources.have_changed(), sources.have_changed()], [false, true]);
    }

    #[test]
    fn a_file_that_was_saved_during_the_first_build_is_a_change() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("package.json");
        fs::write(&file, "{}").unwrap();
        let saved = fs::metadata(&file).unwrap().modified().unwrap();
        let watch =
            |packed_at| Sources::of_package(dir.path().into(), false, packed_at, Path::new("/net"));
        assert!(!watch(saved).have_changed());
        assert!(watch(saved - std::time::Duration::from_secs(1)).have_changed());
    }

    #[test]
    fn a_change_of_contents_counts_once_it_has_settled() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        for name in ["node_modules/x", ".git", "net"] {
            fs::create_dir_all(at(name)).unwrap();
        }
        fs::write(at("index.js"), "one").unwrap();
        let program = program(folder.path(), &["node", "index.js"]);
        let mut sources = Sources::of(&program, false, &[], &at("net"));
        let mut looks =
            |count: usize| -> Vec<bool> { (0..count).map(|_| sources.have_changed()).collect() };
        assert_eq!(looks(2), [false, false]);
        // The same text again, products, the repository and the network are no change.
        fs::write(at("index.js"), "one").unwrap();
        for name in ["node_modules/x/index.js", ".git/index", "net/state.json", "up.log"] {
            fs::write(at(name), "new").unwrap();
        }
        assert_eq!(looks(2), [false, false]);
        fs::write(at("index.js"), "two!").unwrap();
        assert_eq!(looks(1), [false]);
        fs::write(at("lib.js"), "more").unwrap();
        assert_eq!(looks(3), [false, true, false]);
        fs::remove_file(at("lib.js")).unwrap();
        assert_eq!(looks(3), [false, true, false]);
    }
}
