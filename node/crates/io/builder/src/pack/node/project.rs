//! A `package.json`, and the workspace of npm, Yarn or pnpm that lists it.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use super::super::plan::{MAX_PROJECTS, name_of, read_text, refusal, resolve};
use crate::error::BuildError;
use crate::files::{entries, is_real_dir};

/// Most levels of directories in which `**` finds the members of a workspace.
const MAX_MEMBER_DEPTH: usize = 6;

/// A directory with a `package.json`.
#[derive(Clone)]
pub(super) struct Project {
    pub(super) dir: PathBuf,
    json: Value,
}

impl Project {
    pub(super) fn read(dir: &Path) -> Result<Self, BuildError> {
        let text = read_text(&dir.join("package.json")).unwrap_or_default();
        let json = serde_json::from_str(&text);
        let json =
            json.map_err(|error| refusal(dir, &format!("failed to read package.json: {error}")))?;
        Ok(Self { dir: dir.to_owned(), json })
    }

    pub(super) fn package_manager(&self) -> Option<&str> {
        self.text("/packageManager")
    }

    pub(super) fn script(&self, name: &str) -> Option<&str> {
        self.json.get("scripts")?.get(name)?.as_str()
    }

    pub(super) fn script_names(&self) -> impl Iterator<Item = &str> {
        self.texts_in("scripts").map(|(name, _)| name)
    }

    /// The file that `main` names, which may leave out `.js`.
    pub(super) fn main(&self) -> Option<PathBuf> {
        let written = self.text("/main").filter(|main| !main.is_empty())?;
        let path = resolve(&self.dir, written);
        let is_whole = path.is_file()
            || path.extension().is_some_and(|end| end.to_string_lossy().ends_with("js"));
        Some(match path.is_dir() {
            true => path.join("index.js"),
            false if is_whole => path,
            false => resolve(&self.dir, &format!("{written}.js")),
        })
    }

    /// The files that other packages import from it.
    pub(super) fn exports(&self) -> Vec<PathBuf> {
        let mut files = Vec::new();
        let mut pending: Vec<_> = self.json.get("exports").into_iter().collect();
        while let Some(next) = pending.pop() {
            files.extend(next.as_str().map(|written| resolve(&self.dir, written)));
            pending.extend(next.as_object().into_iter().flat_map(|inner| inner.values()));
        }
        files
    }

    /// The names of its dependencies, each with the version or place that it asks for.
    pub(super) fn dependencies(&self, with_tools: bool) -> impl Iterator<Item = (&str, &str)> {
        let tools = self.texts_in("devDependencies").filter(move |_| with_tools);
        self.texts_in("dependencies").chain(self.texts_in("optionalDependencies")).chain(tools)
    }

    pub(super) fn has_dependencies(&self) -> bool {
        self.dependencies(true).chain(self.texts_in("peerDependencies")).next().is_some()
    }

    fn text(&self, pointer: &str) -> Option<&str> {
        self.json.pointer(pointer)?.as_str()
    }

    fn texts_in(&self, field: &str) -> impl Iterator<Item = (&str, &str)> + use<'_> {
        let entries = self.json.get(field).and_then(Value::as_object).into_iter().flatten();
        entries.filter_map(|(name, value)| Some((name.as_str(), value.as_str()?)))
    }
}

/// Projects that are installed together.
pub(super) struct Workspace {
    pub(super) top: Project,
    pub(super) members: Vec<Project>,
}

/// `pnpm-workspace.yaml`.
#[derive(Deserialize)]
struct PnpmWorkspace {
    #[serde(default)]
    packages: Vec<String>,
}

impl Workspace {
    /// The workspace whose top or member is in `dir`.
    pub(super) fn around(dir: &Path) -> Result<Option<Self>, BuildError> {
        // An unreadable file above the project is not the project's fault.
        for top in dir.ancestors().filter_map(|top| Project::read(top).ok()) {
            let dirs = member_dirs(&top);
            if dirs.iter().any(|member| member == dir) || top.dir == dir && !dirs.is_empty() {
                if dirs.len() > MAX_PROJECTS {
                    return Err(refusal(
                        dir,
                        &format!("its workspace has more than {MAX_PROJECTS} members"),
                    ));
                }
                let members = dirs.iter().map(|member| Project::read(member));
                return Ok(Some(Self { members: members.collect::<Result<_, _>>()?, top }));
            }
        }
        Ok(None)
    }

    pub(super) fn member_at(&self, dir: &Path) -> Option<&Project> {
        self.members.iter().find(|member| member.dir == dir)
    }

    /// The member that a dependency may stand for.
    pub(super) fn member_for(&self, name: &str, wanted: &str) -> Option<&Project> {
        let is_version = wanted.starts_with("workspace:") || !wanted.contains([':', '/']);
        self.members.iter().find(|member| is_version && member.text("/name") == Some(name))
    }
}

/// The directories of the members that a project lists, sorted.
fn member_dirs(top: &Project) -> Vec<PathBuf> {
    let of_pnpm = read_text(&top.dir.join("pnpm-workspace.yaml"));
    let of_pnpm = of_pnpm.and_then(|text| weft_yaml::from_str::<PnpmWorkspace>(&text).ok());
    let patterns = of_pnpm.map(|workspace| workspace.packages).unwrap_or_else(|| {
        let lists =
            ["/workspaces", "/workspaces/packages"].map(|pointer| top.json.pointer(pointer));
        let listed = lists.into_iter().flatten().filter_map(Value::as_array).flatten();
        listed.filter_map(Value::as_str).map(str::to_owned).collect()
    });
    let mut dirs = Vec::new();
    let mut excluded = Vec::new();
    for pattern in &patterns {
        let found = if pattern.starts_with('!') { &mut excluded } else { &mut dirs };
        let parts: Vec<_> = pattern
            .trim_start_matches('!')
            .split('/')
            .filter(|part| !["", "."].contains(part))
            .collect();
        add_matching(&top.dir, &parts, 0, found);
    }
    dirs.retain(|dir| {
        *dir != top.dir && !excluded.contains(dir) && dir.join("package.json").is_file()
    });
    dirs.sort();
    dirs.dedup();
    dirs
}

/// Unlike `glob`, this enters neither `node_modules` nor hidden directories.
fn add_matching(dir: &Path, parts: &[&str], depth: usize, found: &mut Vec<PathBuf>) {
    let Some((first, rest)) = parts.split_first() else { return found.push(dir.to_owned()) };
    let is_recursive = *first == "**";
    if is_recursive {
        add_matching(dir, rest, depth, found);
    }
    let Ok(pattern) = glob::Pattern::new(first) else { return };
    for inner in entries(dir).into_iter().filter(|inner| is_real_dir(inner)) {
        let name = name_of(&inner);
        let is_skipped =
            name == "node_modules" || name.starts_with('.') || depth == MAX_MEMBER_DEPTH;
        if !is_skipped && (is_recursive || pattern.matches(name)) {
            add_matching(&inner, if is_recursive { parts } else { rest }, depth + 1, found);
        }
    }
}
