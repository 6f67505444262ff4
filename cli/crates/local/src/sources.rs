//! Which files a contract is made of, and whether they have changed: for `weft up --watch`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::process::Program;

/// Folders that builds fill; so are hidden ones.
const PRODUCTS: [&str; 6] = ["node_modules", "target", "build", "dist", "__pycache__", "vendor"];
/// Most files that are read; a folder with more is not that of a contract alone.
const MAX_FILES: usize = 10_000;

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
pub(super) struct Sources {
    roots: BTreeSet<PathBuf>,
    /// The directory of a source package: exactly the files that are packed count.
    packed: Option<PathBuf>,
    /// The network's own folder, which changes all the time.
    network: PathBuf,
    seen: Contents,
    /// A change that may go on: an editor saves several files, a checkout many.
    changing: bool,
}

impl Sources {
    /// Those of a program as they are now: the folders of all files that its command names. Of what
    /// is on the path, or beside `weft`, only the program itself counts. A working directory that the
    /// manifest names counts as well.
    pub(super) fn of(program: &Program, has_working_dir: bool, network: &Path) -> Sources {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let own = std::env::current_exe().ok().and_then(|own| Some(own.parent()?.to_owned()));
        let installed: BTreeSet<PathBuf> = std::env::split_paths(&path).chain(own).collect();
        let mut roots = roots(program, &installed);
        roots.extend(has_working_dir.then(|| program.folder.clone()));
        Sources::new(roots, None, network)
    }

    /// The files of a source package that was packed at about `packed_at`. A file that was saved
    /// since then, during the build, is a change.
    pub(super) fn of_package(dir: PathBuf, packed_at: SystemTime, network: &Path) -> Sources {
        let mut sources = Sources::new(BTreeSet::new(), Some(dir), network);
        sources.changing = sources.seen.values().any(|file| file.modified > Some(packed_at));
        sources
    }

    fn new(roots: BTreeSet<PathBuf>, packed: Option<PathBuf>, network: &Path) -> Sources {
        let network = network.to_owned();
        let mut sources =
            Sources { roots, packed, network, seen: Contents::new(), changing: false };
        sources.seen = sources.look();
        sources
    }

    /// Whether these are the files of the source package in `dir`.
    pub(super) fn is_package_of(&self, dir: &Path) -> bool {
        self.packed.as_deref() == Some(dir)
    }

    /// Reports the last change again, because nothing could be done about it.
    pub(super) fn repeat(&mut self) {
        self.changing = true;
    }

    /// Whether the contents have changed since the last change that was reported, and have settled:
    /// they are the same as at the call before.
    pub(super) fn have_changed(&mut self) -> bool {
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
        if let Some(dir) = &self.packed {
            // A directory that cannot be packed counts as empty. That is a change, and packing it
            // then reports the error.
            let files = weft_builder::source_files(dir, std::slice::from_ref(&self.network));
            for file in files.unwrap_or_default() {
                self.add(&dir.join(file), &mut found);
            }
        }
        found
    }

    fn add(&self, path: &Path, found: &mut Contents) {
        // What is gone between two looks is gone.
        let Ok(data) = fs::metadata(path) else { return };
        if data.is_dir() {
            let entries = fs::read_dir(path).into_iter().flatten().flatten();
            for entry in entries.filter(|entry| is_source(&entry.file_name().to_string_lossy())) {
                let is_link = entry.file_type().is_ok_and(|kind| kind.is_symlink());
                if !is_link && entry.path() != self.network {
                    self.add(&entry.path(), found);
                }
            }
        } else if data.is_file() && found.len() < MAX_FILES {
            let (bytes, modified) = (data.len(), data.modified().ok());
            let seen = self.seen.get(path);
            let known = seen.filter(|seen| seen.bytes == bytes && seen.modified == modified);
            let hash = known.map_or_else(|| hash(path), |seen| seen.hash);
            found.insert(path.to_owned(), File { bytes, modified, hash });
        }
    }
}

fn roots(program: &Program, installed: &BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    let mut roots = BTreeSet::new();
    for (index, word) in program.command.iter().enumerate() {
        // `--prefix=contracts/asset` names a folder as well.
        let word = word.rsplit_once('=').map_or(word.as_str(), |(_, value)| value);
        let path = program.folder.join(word);
        // A bare name is found on the path; absolute paths of arguments are data, not sources.
        let is_other = match index {
            0 => !word.contains('/'),
            _ => word.is_empty() || Path::new(word).is_absolute(),
        };
        if is_other || !path.exists() {
            continue;
        }
        let folder = if path.is_dir() { path.as_path() } else { path.parent().unwrap_or(&path) };
        match installed.contains(folder) {
            true => roots.insert(path),
            false => roots.insert(folder.to_owned()),
        };
    }
    roots
}

fn is_source(name: &str) -> bool {
    !name.starts_with('.') && !PRODUCTS.contains(&name)
}

fn hash(path: &Path) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(&fs::read(path).unwrap_or_default());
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
    }

    #[test]
    fn a_working_directory_is_watched_though_the_command_names_no_file() {
        let dir = tempfile::tempdir().unwrap();
        let program = program(dir.path(), &["npm", "start"]);
        let mut sources = Sources::of(&program, true, &dir.path().join("net"));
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
            |packed_at| Sources::of_package(dir.path().into(), packed_at, Path::new("/net"));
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
        let mut sources = Sources::of(&program, false, &at("net"));
        let mut looks =
            |count: usize| -> Vec<bool> { (0..count).map(|_| sources.have_changed()).collect() };
        assert_eq!(looks(2), [false, false]);
        // The same text again, products, the repository and the network are no change.
        fs::write(at("index.js"), "one").unwrap();
        for name in ["node_modules/x/index.js", ".git/index", "net/state.json"] {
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
