//! What the development image has besides Weft: Node.js with npm, the commands that build scripts
//! expect, and the public CAs. All of it is copied from this machine.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, bail};
use serde::Deserialize;

use crate::debian::{self, Package};
use crate::elf;
use crate::layer::{Entry, Layer};
use crate::libraries::Library;
use crate::sbom::Upstream;
use crate::spec::PROJECT;

/// The packages whose commands go to `/usr/bin`. Every Debian has them.
const COMMAND_PACKAGES: [&str; 8] =
    ["bash", "coreutils", "dash", "findutils", "grep", "gzip", "sed", "tar"];
/// Libraries that a JDK and prebuilt addons of Node.js link, which users add later.
const FURTHER_LIBRARIES: [&str; 6] =
    ["libdl.so.2", "libpthread.so.0", "libresolv.so.2", "librt.so.1", "libutil.so.1", "libz.so.1"];
/// Without it, Java cannot open files whose names are not ASCII.
const LOCALE: &str = "usr/lib/locale/C.utf8";
const PUBLIC_CAS: &str = "/usr/share/ca-certificates/mozilla";
const CA_BUNDLE: &str = "etc/ssl/certs/ca-certificates.crt";
/// The places of Node.js in its own images, so that one of those can replace it.
const NODE: &str = "usr/local/bin/node";
const NPM: &str = "usr/local/lib/node_modules/npm";
const NODE_LICENCE: &str = "usr/local/share/doc/node/LICENSE";
/// The oldest Node.js that the projects of `weft init` run on.
const OLDEST_NODE: u32 = 26;
const NODE_REMEDY: &str = "put a build of nodejs.org, version 26 or newer, first on the PATH";

/// The toolchain's files, and where they come from.
#[derive(Debug, Default)]
pub struct Toolchain {
    /// The files.
    pub layer: Layer,
    /// The programs among them, on this machine. The image needs their libraries.
    pub programs: Vec<PathBuf>,
    /// Debian packages, each with the paths of its files in the image.
    pub packages: BTreeMap<Package, Vec<String>>,
    /// What no package of Debian provides.
    pub upstream: Vec<Upstream>,
}

impl Toolchain {
    /// Collects the files.
    ///
    /// # Errors
    ///
    /// When this machine lacks one of them, or its Node.js is too old or cannot be copied.
    pub fn collect() -> anyhow::Result<Self> {
        let mut toolchain = Self::default();
        toolchain.add_node()?;
        toolchain.add_commands()?;
        toolchain.add_public_cas()?;
        let locale = Path::new("/").join(LOCALE);
        let files = toolchain.add_tree(&locale, LOCALE)?;
        toolchain.packages.entry(debian::owner(&locale)?).or_default().extend(files);
        toolchain.layer.folder(PROJECT);
        Ok(toolchain)
    }

    fn add_commands(&mut self) -> anyhow::Result<()> {
        let is_command = |file: &PathBuf| {
            let directory = file.parent().and_then(Path::to_str);
            matches!(directory, Some("/bin" | "/usr/bin")) && file.is_file() && !file.is_symlink()
        };
        for name in COMMAND_PACKAGES {
            let package = debian::installed(name)?;
            for file in debian::files(name)?.into_iter().filter(is_command) {
                let path = format!("usr/bin/{}", file.file_name().unwrap_or_default().display());
                let contents = read(&file)?;
                self.programs.extend(elf::is_elf(&contents).then_some(file));
                self.layer.file(&path, contents, true);
                self.packages.entry(package.clone()).or_default().push(path);
            }
        }
        self.link("bin", "usr/bin");
        self.link("usr/bin/sh", "dash");
        Ok(())
    }

    /// The machine's own bundle may have the CAs of its owner.
    fn add_public_cas(&mut self) -> anyhow::Result<()> {
        let mut bundle = Vec::new();
        let files = debian::files("ca-certificates")?.into_iter();
        for file in files.filter(|file| file.parent() == Some(Path::new(PUBLIC_CAS))) {
            bundle.extend(read(&file)?.trim_ascii_end());
            bundle.push(b'\n');
        }
        if bundle.is_empty() {
            bail!("failed to find the certificates of ca-certificates in {PUBLIC_CAS}");
        }
        self.layer.file(CA_BUNDLE, bundle, false);
        self.packages.insert(debian::installed("ca-certificates")?, vec![CA_BUNDLE.to_owned()]);
        Ok(())
    }

    fn add_node(&mut self) -> anyhow::Result<()> {
        let node = Node::find()?;
        let prefix = node.program.ancestors().nth(2).unwrap_or(Path::new("/"));
        let npm = prefix.join("lib/node_modules/npm");
        // Debian splits Node.js and npm into hundreds of packages.
        if node.is_split || !npm.join("node_modules").is_dir() {
            bail!("{} does not bring its libraries and npm; {NODE_REMEDY}", node.program.display());
        }
        let licences = ["LICENSE", "share/doc/nodejs/LICENSE", "share/doc/nodejs/copyright"];
        let licence = licences.iter().map(|path| prefix.join(path)).find(|path| path.is_file());
        let licence = licence.with_context(|| format!("Node.js has no licence; {NODE_REMEDY}"))?;
        let project: serde_json::Value = serde_json::from_slice(&read(&npm.join("package.json"))?)
            .context("failed to read npm's package.json")?;
        let npm_version = project["version"].as_str().context("failed to find npm's version")?;

        self.layer.file(NODE, read(&node.program)?, true);
        self.layer.file(NODE_LICENCE, read(&licence)?, false);
        self.add_tree(&npm, NPM)?;
        self.link("usr/local/bin/npm", "../lib/node_modules/npm/bin/npm-cli.js");
        self.link("usr/local/bin/npx", "../lib/node_modules/npm/bin/npx-cli.js");
        self.programs.push(node.program);
        self.upstream = vec![
            Upstream {
                kind: "generic",
                name: "node",
                version: node.version,
                licence: "MIT",
                path: NODE,
            },
            Upstream {
                kind: "npm",
                name: "npm",
                version: npm_version.to_owned(),
                licence: "Artistic-2.0",
                path: NPM,
            },
        ];
        Ok(())
    }

    /// Copies a directory, and returns the paths of its files in the image.
    fn add_tree(&mut self, from: &Path, to: &str) -> anyhow::Result<Vec<String>> {
        let failed = || format!("failed to read {}", from.display());
        let mut paths = Vec::new();
        for entry in fs::read_dir(from).with_context(failed)? {
            let entry = entry.with_context(failed)?;
            let found = entry.metadata().with_context(failed)?;
            let path = format!("{to}/{}", entry.file_name().display());
            if found.is_dir() {
                paths.extend(self.add_tree(&entry.path(), &path)?);
            } else if found.is_symlink() {
                let target = fs::read_link(entry.path()).with_context(failed)?;
                self.link(&path, &target.to_string_lossy());
            } else if !matches!(entry.file_name().to_str(), Some("npmrc" | ".npmrc")) {
                // Those two are this machine's settings, and may have its credentials.
                let is_executable = found.permissions().mode() & 0o111 != 0;
                self.layer.file(&path, read(&entry.path())?, is_executable);
                paths.push(path);
            }
        }
        paths.sort();
        Ok(paths)
    }

    fn link(&mut self, path: &str, target: &str) {
        self.layer.insert(path, Entry::Link { target: target.to_owned() });
    }
}

/// Adds the libraries for what users add to the image, beside the C library.
///
/// # Errors
///
/// When one is missing.
pub fn add_further_libraries(libraries: &mut Vec<Library>) -> anyhow::Result<()> {
    let libc = libraries.iter().find(|library| library.path.ends_with("/libc.so.6"));
    let libc = libc.context("failed to find libc.so.6")?.path.clone();
    for name in FURTHER_LIBRARIES {
        let path = libc.replace("libc.so.6", name);
        if libraries.iter().all(|library| library.path != path) {
            let file = Path::new("/").join(&path);
            libraries.push(Library {
                contents: read(&file)?,
                path,
                own: false,
                file,
                loader: false,
            });
        }
    }
    Ok(())
}

/// The Node.js on the `PATH`, as it describes itself.
#[derive(Deserialize)]
struct Node {
    program: PathBuf,
    version: String,
    is_split: bool,
}

impl Node {
    fn find() -> anyhow::Result<Node> {
        let script = "JSON.stringify({program: process.execPath, version: process.versions.node, \
            is_split: Boolean(process.config.variables.node_shared)})";
        let output = Command::new("node").args(["--print", script]).output();
        let output = output.with_context(|| format!("failed to run node; {NODE_REMEDY}"))?;
        let node: Node = serde_json::from_slice(&output.stdout)
            .with_context(|| format!("failed to read what node prints; {NODE_REMEDY}"))?;
        let release = node.version.split('.').next().and_then(|major| major.parse::<u32>().ok());
        if release < Some(OLDEST_NODE) {
            bail!("Node.js {} is too old; {NODE_REMEDY}", node.version);
        }
        Ok(node)
    }
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    fs::read(file).with_context(|| format!("failed to read {}", file.display()))
}
