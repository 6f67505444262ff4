//! A peer's directory with a builder, and packages of any content.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use tempfile::TempDir;
use weft_builder::{Builder, Registration};
use weft_crypto::Suite;
use weft_package::Package;
use weft_settings::{PeerSettings, SandboxMode, SourceMode};

pub struct Peer {
    pub settings: PeerSettings,
    pub variables: Vec<(String, String)>,
    pub landlock_limit: u8,
    dir: TempDir,
}

impl Peer {
    pub fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut settings = PeerSettings { data_dir: dir.path().join("data"), ..Default::default() };
        settings.msp.dir = dir.path().join("msp");
        settings.chaincode.source.mode = SourceMode::Build;
        // It is used where it exists, and only its own test needs it.
        settings.chaincode.source.sandbox = SandboxMode::Optional;
        let variables = std::env::vars().filter(|(name, _)| name == "PATH" || name == "HOME");
        Self { settings, variables: variables.collect(), landlock_limit: u8::MAX, dir }
    }

    pub fn path(&self, relative: &str) -> PathBuf {
        self.dir.path().join(relative)
    }

    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    pub fn builder(&self) -> Builder {
        let builder = Builder::with_variables(&self.settings, self.variables.clone()).unwrap();
        builder.with_landlock_limit(self.landlock_limit)
    }

    /// The error of a build that must fail, and that must leave no files.
    pub fn refusal(&self, package: &Package) -> String {
        let error = self.builder().build(package).unwrap_err().to_string();
        let dir = format!("data/builds/{}.{}", package.id().label(), package.id().hash());
        assert!(!self.path(&dir).exists(), "{error}");
        error
    }

    /// Builds a package, runs its contract to its end, and returns the output.
    pub fn run(&self, package: &Package) -> String {
        let builder = self.builder();
        let built = builder.build(package).unwrap_or_else(|error| panic!("{error}")).unwrap();
        let registration = Registration {
            package_id: package.id().clone(),
            peer_address: "127.0.0.1:1".into(),
            msp_id: "Org1MSP".into(),
            root_cert: "root".into(),
            client_cert: "certificate".into(),
            client_key: "key".into(),
        };
        let mut process = builder.start(&built, &registration).unwrap();
        while process.exit_status().is_none() {
            std::thread::sleep(Duration::from_millis(10));
        }
        process.stop()
    }
}

/// Writes an executable file, with its parents.
pub fn write(path: &Path, content: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

/// A package of these entries. Content that begins with `-> ` is the target of a link.
pub fn package(kind: &str, entries: &[(&str, &str)]) -> Package {
    let entries: Vec<_> = entries.iter().map(|(name, text)| (*name, text.as_bytes())).collect();
    let metadata = format!(r#"{{"type":"{kind}","label":"asset"}}"#);
    let outer = [("metadata.json", metadata.as_bytes()), ("code.tar.gz", &archive(&entries))];
    Package::parse(Suite::P256Sha256, &archive(&outer)).unwrap()
}

pub fn archive(entries: &[(&str, &[u8])]) -> Vec<u8> {
    let mut tar = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (name, mut content) in entries.iter().copied() {
        let mut header = tar::Header::new_gnu();
        // `set_path` would refuse the names that these tests are about.
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        if let Some(target) = content.strip_prefix(b"-> ") {
            header.set_entry_type(tar::EntryType::Symlink);
            header.set_link_name_literal(target).unwrap();
            content = b"";
        }
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        header.set_cksum();
        tar.append(&header, content).unwrap();
    }
    tar.into_inner().unwrap().finish().unwrap()
}
