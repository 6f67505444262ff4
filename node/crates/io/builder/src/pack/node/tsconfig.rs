//! A `tsconfig.json` with the files that it extends: what TypeScript reads, and where it writes.

use std::path::{Path, PathBuf};

use jsonc_parser::{ParseOptions, parse_to_serde_value};
use serde_json::Value;

use super::super::plan::{Output, read_text, resolve};
use super::scripts::Call;

/// Most files that one configuration is made of.
const MAX_EXTENDED: usize = 32;

/// The settings of one compilation.
pub(super) struct Tsconfig {
    dir: PathBuf,
    /// Its files with their settings, each before those that it overrides.
    layers: Vec<(PathBuf, Value)>,
}

impl Tsconfig {
    /// Reads a file, or the `tsconfig.json` of a directory. A file that does not parse sets nothing,
    /// and TypeScript reports it. A file of a dependency is not read: it may not be installed.
    pub(super) fn read(path: &Path) -> Option<Self> {
        let path = if path.is_dir() { path.join("tsconfig.json") } else { path.to_owned() };
        let dir = path.parent().filter(|_| path.is_file())?.to_owned();
        let mut layers = Vec::new();
        let mut pending = vec![path];
        while let Some(file) = pending.pop().filter(|_| layers.len() < MAX_EXTENDED) {
            let text = read_text(&file).unwrap_or_default();
            let json: Value =
                parse_to_serde_value(&text, &ParseOptions::default()).unwrap_or_default();
            let local = texts(json.get("extends")).filter(|written| written.starts_with('.'));
            for written in local.filter(|written| !written.contains("node_modules")) {
                let base = file.parent().unwrap_or(&dir);
                let named = [resolve(base, written), resolve(base, &format!("{written}.json"))];
                pending.extend(named.into_iter().find(|path| path.is_file()));
            }
            layers.push((file, json));
        }
        Some(Self { dir, layers })
    }

    /// Lets the options of a command line in `dir` override the files.
    pub(super) fn override_by(&mut self, call: &Call, dir: &Path) {
        let mut options = serde_json::Map::new();
        for name in ["outDir", "outFile", "rootDir", "declarationDir"] {
            if let Some(value) = call.option(&[&format!("--{name}")]) {
                options.insert(name.to_owned(), value.into());
            }
        }
        for name in ["noEmit", "emitDeclarationOnly"] {
            let flag = format!("--{name}");
            if call.has(&[&flag]) {
                options.insert(name.to_owned(), (call.option(&[&flag]) != Some("false")).into());
            }
        }
        let json = serde_json::json!({"compilerOptions": options});
        self.layers.insert(0, (dir.join("package.json"), json));
    }

    /// The settings of a command line that names its files, and so reads no `tsconfig.json`.
    pub(super) fn none(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), layers: Vec::new() }
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &PathBuf> {
        self.layers.iter().map(|(file, _)| file)
    }

    /// The configurations that it refers to. These are not inherited.
    pub(super) fn references(&self) -> Vec<PathBuf> {
        let own = self.layers.iter().find(|(file, _)| !file.ends_with("package.json"));
        let listed = own.and_then(|(_, json)| json.get("references")?.as_array());
        let written = listed.into_iter().flatten().filter_map(|one| one.get("path")?.as_str());
        written.map(|written| resolve(&self.dir, written)).collect()
    }

    /// Whether it writes JavaScript.
    pub(super) fn emits(&self) -> bool {
        let is_set = |name| self.setting(name).is_some_and(|(_, value)| *value == true);
        !is_set("/compilerOptions/noEmit") && !is_set("/compilerOptions/emitDeclarationOnly")
    }

    /// The files and directories that it names as sources.
    pub(super) fn sources(&self) -> Vec<PathBuf> {
        [self.paths("/include"), self.paths("/files")].concat()
    }

    /// The places to which its `paths` send imports.
    pub(super) fn aliased(&self) -> Vec<PathBuf> {
        let Some((dir, aliases)) = self.setting("/compilerOptions/paths") else {
            return Vec::new();
        };
        let base = self.paths("/compilerOptions/baseUrl").pop().unwrap_or_else(|| dir.to_owned());
        let lists = aliases.as_object().into_iter().flat_map(|aliases| aliases.values());
        lists.flat_map(|list| texts(Some(list))).map(|written| self.path(&base, written)).collect()
    }

    pub(super) fn outputs(&self) -> Vec<Output> {
        let option = |name: &str| self.paths(&format!("/compilerOptions/{name}")).pop();
        if !self.emits() {
            return Vec::new();
        }
        if let Some(file) = option("outFile") {
            let beside = ["js.map", "d.ts", "d.ts.map"].map(|end| file.with_extension(end));
            return beside.into_iter().chain([file]).map(Output::Whole).collect();
        }
        let named = self.sources();
        let root = option("rootDir");
        let output = |out: PathBuf| {
            let all = named.iter().chain(&root).chain([&self.dir]);
            if !all.into_iter().any(|source| source.starts_with(&out)) {
                return Output::Whole(out);
            }
            let dirs =
                named.iter().map(|path| path.parent().filter(|_| path.is_file()).unwrap_or(path));
            let sources = root.clone().map_or_else(
                || dirs.chain([&*self.dir]).map(Path::to_owned).collect(),
                |root| vec![root],
            );
            Output::Beside { out, sources }
        };
        let beside = || Output::Beside { out: self.dir.clone(), sources: vec![self.dir.clone()] };
        let code = option("outDir").map_or_else(beside, output);
        [code].into_iter().chain(option("declarationDir").map(output)).collect()
    }

    /// A setting, with the directory of the file that has it.
    fn setting(&self, pointer: &str) -> Option<(&Path, &Value)> {
        self.layers.iter().find_map(|(file, json)| Some((file.parent()?, json.pointer(pointer)?)))
    }

    fn paths(&self, pointer: &str) -> Vec<PathBuf> {
        let Some((dir, value)) = self.setting(pointer) else { return Vec::new() };
        let written = texts(Some(value)).filter(|written| !written.starts_with('/'));
        written.map(|written| self.path(dir, written)).collect()
    }

    /// A path, up to its first part with a wildcard.
    fn path(&self, dir: &Path, written: &str) -> PathBuf {
        let own = written.strip_prefix("${configDir}").map(|rest| rest.trim_start_matches('/'));
        let parts = own.unwrap_or(written).split('/').take_while(|part| !part.contains(['*', '?']));
        resolve(if own.is_some() { &self.dir } else { dir }, &Vec::from_iter(parts).join("/"))
    }
}

/// A text, or the texts of a list.
fn texts(value: Option<&Value>) -> impl Iterator<Item = &str> {
    let listed = value.and_then(Value::as_array).into_iter().flatten();
    value.into_iter().chain(listed).filter_map(Value::as_str)
}
