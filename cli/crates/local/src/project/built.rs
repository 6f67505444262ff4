//! What a project's program was built from, as a network's directory records it. Times alone miss a
//! source that was deleted, or replaced by an older file.

use std::collections::BTreeSet;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use super::build::{ProjectBuild, ProjectBuildError};
use super::sources::Sources;
use crate::files::{self, FileError};

/// The folder of the records. Contracts with one program share a record. A checkpoint has none, as
/// the project does not go back with it.
const RECORDS: &str = "project-builds";

/// The digest of each file.
type Digests = BTreeSet<u64>;

#[derive(Default, PartialEq, Serialize, Deserialize)]
struct Record {
    inputs: Digests,
    /// Absent from the start of a build until one succeeds. A failed one may leave new files.
    results: Option<Digests>,
}

/// A build that compiles, with its record in one network.
pub(crate) struct Built<'a> {
    build: &'a ProjectBuild,
    network: &'a Path,
    path: PathBuf,
}

impl<'a> Built<'a> {
    pub(crate) fn new(build: &'a ProjectBuild, network: &'a Path) -> Built<'a> {
        let mut hasher = DefaultHasher::new();
        (&build.dir, &build.results).hash(&mut hasher);
        let path = network.join(RECORDS).join(format!("{:016x}.json", hasher.finish()));
        Built { build, network, path }
    }

    /// Whether the program may be from other sources than the project has now.
    pub(crate) fn is_due(&self) -> bool {
        let (inputs, results) = (self.inputs(), self.results());
        let is_newer = inputs.last_modified() > results.last_modified();
        let Some(record) = self.read() else { return is_newer };
        let is_edited = record.inputs != digests(&inputs);
        match record.results {
            None => true,
            Some(known) if known == digests(&results) => is_edited,
            // The user's own build, which must do on a machine without the tool.
            Some(_) => is_newer || is_edited && self.build.has_tool(),
        }
    }

    /// Records that the program is from the present sources.
    pub(crate) fn accept(&self) -> Result<(), FileError> {
        self.write(digests(&self.inputs()), Some(digests(&self.results())))
    }

    /// Runs the build once. A source that changes meanwhile leaves it due.
    pub(crate) async fn run(&self) -> Result<(), ProjectBuildError> {
        if self.build.has_tool() {
            self.renew_times();
            self.write(digests(&self.inputs()), None)?;
        }
        let inputs = digests(&self.inputs());
        self.build.run().await?;
        Ok(self.write(inputs, Some(digests(&self.results())))?)
    }

    /// Runs the build, and again if a source has changed meanwhile. What changes then too is taken
    /// for the build's own work, such as generated code with a date.
    pub(crate) async fn catch_up(&self) -> Result<(), ProjectBuildError> {
        self.run().await?;
        if self.is_due() {
            self.run().await?;
            self.accept()?;
        }
        Ok(())
    }

    /// Cargo, Maven and `tsc --build` skip a changed source that is older than their output.
    fn renew_times(&self) {
        let Some(record) = self.read() else { return };
        let built_at = self.results().last_modified();
        for (path, modified, digest) in self.inputs().files() {
            if modified <= built_at && !record.inputs.contains(&digest) {
                // Another user's file keeps its time, and the tool decides.
                let _ = File::open(path).and_then(|file| file.set_modified(SystemTime::now()));
            }
        }
    }

    fn inputs(&self) -> Sources {
        Sources::of_build(self.build, self.network)
    }

    fn results(&self) -> Sources {
        Sources::of_results(self.build, self.network)
    }

    /// A record that cannot be read counts as that of an unfinished build.
    fn read(&self) -> Option<Record> {
        let text = files::read(&self.path).transpose()?.unwrap_or_default();
        Some(serde_json::from_slice(&text).unwrap_or_default())
    }

    fn write(&self, inputs: Digests, results: Option<Digests>) -> Result<(), FileError> {
        let record = Record { inputs, results };
        if self.read().as_ref() == Some(&record) {
            return Ok(());
        }
        let text = serde_json::to_vec(&record).map_err(std::io::Error::from);
        files::write(&self.path, &text.map_err(FileError::at("write", &self.path))?)
    }
}

fn digests(sources: &Sources) -> Digests {
    sources.files().map(|(_, _, digest)| digest).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::Duration;

    use super::*;

    /// Writes a file that is dated so many days after 1970.
    fn save(dir: &Path, name: &str, text: &str, day: u64) {
        fs::write(dir.join(name), text).unwrap();
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(day * 86_400);
        File::open(dir.join(name)).unwrap().set_modified(time).unwrap();
    }

    /// A project whose program `out` was built from `a.rs` and `b.rs`.
    fn project(dir: &Path, command: &[&str]) -> ProjectBuild {
        save(dir, "a.rs", "a", 2);
        save(dir, "b.rs", "b", 2);
        save(dir, "out", "ab", 3);
        let mut build = ProjectBuild::new(dir, command, &["rs"]);
        build.results.push(dir.join("out"));
        build
    }

    #[tokio::test]
    async fn an_older_or_deleted_source_is_built_and_an_unchanged_one_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let (dir, network) = (dir.path(), dir.path().join("net"));
        // It goes by times, as Cargo does.
        let script = "if [ a.rs -nt out -o ! -e b.rs ]; then cat *.rs > out; fi";
        let build = project(dir, &["sh", "-c", script]);
        let built = Built::new(&build, &network);
        assert!(!built.is_due());
        built.accept().unwrap();
        save(dir, "b.rs", "b", 4);
        assert!(!built.is_due());

        let check = async |expected: &str| {
            assert!(built.is_due());
            built.catch_up().await.unwrap();
            assert_eq!(fs::read_to_string(dir.join("out")).unwrap(), expected);
            assert!(!built.is_due());
        };
        save(dir, "a.rs", "old", 1);
        check("oldb").await;
        fs::remove_file(dir.join("b.rs")).unwrap();
        check("old").await;
        fs::remove_file(dir.join("out")).unwrap();
        assert!(built.is_due());
    }

    #[tokio::test]
    async fn a_build_that_writes_a_source_is_due_only_until_it_succeeds() {
        let dir = tempfile::tempdir().unwrap();
        let (dir, network) = (dir.path(), dir.path().join("net"));
        let build = project(dir, &["sh", "-c", "echo >> b.rs; echo >> out; test -e works"]);
        let built = Built::new(&build, &network);
        built.catch_up().await.unwrap_err();
        assert!(built.is_due());
        save(dir, "works", "", 1);
        built.catch_up().await.unwrap();
        assert!(!built.is_due());
    }

    #[tokio::test]
    async fn without_the_tool_the_users_own_build_counts() {
        let dir = tempfile::tempdir().unwrap();
        let (dir, network) = (dir.path(), dir.path().join("net"));
        let build = project(dir, &["./absent"]);
        let built = Built::new(&build, &network);
        built.accept().unwrap();
        save(dir, "a.rs", "old", 1);
        built.catch_up().await.unwrap_err();
        assert!(built.is_due());
        save(dir, "out", "oldb", 4);
        assert!(!built.is_due());
    }
}
