//! The plan of a Java contract: the directories that Maven or Gradle fills, and the parents and sibling
//! modules of a Maven project.

use std::path::{Path, PathBuf};

use quick_xml::Reader;
use quick_xml::events::Event;

use super::plan::{MAX_PROJECTS, Output, Plan, name_of, read_text, refusal, resolve};
use super::walk::{Listing, Omission};
use crate::error::BuildError;
use crate::files::{entries, has_extension};
use crate::start::JAVA_JAR;

const GRADLE_FILES: [&str; 2] = ["build.gradle", "build.gradle.kts"];
const GRADLE_SETTINGS: [&str; 2] = ["settings.gradle", "settings.gradle.kts"];
/// The directories that Maven, Gradle and IntelliJ fill by default.
const USUAL_RESULTS: [&str; 3] = ["target", "build", "out"];
/// Most levels of elements that are read of a `pom.xml`.
const MAX_POM_DEPTH: usize = 32;

pub(super) fn plan(project: &Path, prebuilt: bool) -> Result<Plan, BuildError> {
    let mut plan = Plan::new(project, project, prebuilt);
    let is_gradle = script_of(project, &GRADLE_FILES).is_some();
    let (results, inputs) = match Pom::read(project.join("pom.xml")) {
        _ if is_gradle => (Some(plan_gradle(&mut plan)), gradle_paths(project)),
        Some(pom) => (Some(plan_maven(&mut plan, &pom)), pom.inputs()),
        None => (None, Vec::new()),
    };
    // Another tool may have built the project too.
    for dir in USUAL_RESULTS.map(|name| project.join(name)) {
        let has_sources = inputs.iter().any(|input| input.starts_with(&dir) || input == project);
        if !has_sources {
            plan.outputs.push(Output::Whole(dir));
        }
    }
    let Some(results) = results else { return Ok(plan) };
    if prebuilt {
        return plan_jars(plan, if is_gradle { results.join("libs") } else { results });
    }
    plan.results = Some(results)
        .filter(|dir| *dir != project.join(if is_gradle { "build" } else { "target" }));
    Ok(plan)
}

/// The hidden files among a project's resources, except the secrets of a developer's machine.
pub(super) fn resources(listing: &Listing) -> Vec<PathBuf> {
    let is_resource = |path: &Path| {
        path.ancestors().any(|dir| dir.ends_with("src/main/resources"))
            && ![".env", ".git", ".svn", ".hg", ".DS_Store", "._"]
                .iter()
                .any(|start| name_of(path).starts_with(start))
            && !has_extension(path, "swp")
    };
    let hidden = listing.left_out.iter().filter(|(_, why)| **why == Omission::Hidden);
    hidden.map(|(path, _)| path.clone()).filter(|path| is_resource(path)).collect()
}

/// The plan of a package that has only the jars in `dir`, and the indexes.
fn plan_jars(sources: Plan, dir: PathBuf) -> Result<Plan, BuildError> {
    let project = &sources.project;
    let mut jars = vec![dir.join(JAVA_JAR)];
    if !dir.join(JAVA_JAR).is_file() {
        jars = [entries(&dir), entries(&dir.join("dependency"))].concat();
        jars.retain(|path| has_extension(path, "jar"));
    }
    if jars.is_empty() {
        let reason =
            format!("it is to be prebuilt, and {} has no jar; build it first", sources.shown(&dir));
        return Err(refusal(project, &reason));
    }
    Ok(Plan {
        trees: vec![project.join("META-INF")],
        outputs: jars.iter().cloned().map(Output::Whole).collect(),
        inputs: jars,
        results: Some(dir),
        ..Plan::new(project, project, true)
    })
}

/// Returns the directory that the build fills.
fn plan_maven(plan: &mut Plan, pom: &Pom) -> PathBuf {
    let project = plan.project.clone();
    let mut built = pom.with_modules();
    let above = project.ancestors().skip(1).filter_map(|dir| Pom::read(dir.join("pom.xml")));
    let reactors = above.map(|top| top.with_modules());
    let reactor = reactors.filter(|all| all.iter().any(|one| one.path == pom.path)).last();
    let reactor = reactor.unwrap_or_default();
    let siblings = needed_modules(pom, &reactor);
    let mut read = built.clone();
    if let Some(top) = reactor.first().filter(|_| !siblings.is_empty()) {
        plan.workspace = Some(top.dir().to_owned());
        plan.add_inputs(top.dir(), &["mvnw"]);
        // Maven reads every module that the reactor lists.
        read.extend(reactor.iter().cloned());
    }
    for sibling in siblings.into_iter().filter(|one| !project.starts_with(one.dir())) {
        plan.add_tree(sibling.dir());
        built.push(sibling);
    }
    for one in read.iter().flat_map(Pom::with_parents) {
        plan.inputs.push(one.path.clone());
        plan.add_inputs(one.dir(), &[".mvn"]);
        plan.settings.extend(named_settings(one.dir()));
    }
    let top = plan.top();
    plan.inputs.extend(plan.settings.iter().filter(|file| file.starts_with(&top)).cloned());
    plan.outputs.extend(built.iter().map(|one| Output::Whole(one.results())));
    pom.results()
}

/// The other modules of a reactor on which a module depends.
fn needed_modules(pom: &Pom, reactor: &[Pom]) -> Vec<Pom> {
    let mut needed: Vec<Pom> = Vec::new();
    let mut pending = vec![pom.clone()];
    while let Some(next) = pending.pop() {
        let declaring = next.with_parents();
        let wanted: Vec<&str> = declaring.iter().flat_map(Pom::dependencies).collect();
        for module in reactor.iter().filter(|one| one.path != pom.path) {
            let is_wanted = module.values("artifactId").any(|name| wanted.contains(&name));
            if is_wanted && needed.iter().all(|known| known.path != module.path) {
                needed.push(module.clone());
                pending.push(module.clone());
            }
        }
    }
    needed
}

/// The file of settings that `.mvn/maven.config` names.
fn named_settings(dir: &Path) -> Option<PathBuf> {
    let config = read_text(&dir.join(".mvn/maven.config"))?;
    let words: Vec<_> = config
        .split(|c: char| c.is_whitespace() || c == '=')
        .filter(|word| !word.is_empty())
        .collect();
    let position = words.iter().position(|word| matches!(*word, "-s" | "--settings"))?;
    Some(resolve(dir, words.get(position + 1)?))
}

/// A `pom.xml`.
#[derive(Clone)]
struct Pom {
    path: PathBuf,
    /// The text of each element, by its path below `project`.
    texts: Vec<(String, String)>,
}

impl Pom {
    /// Reads up to the first error, which Maven reports better.
    fn read(path: PathBuf) -> Option<Self> {
        let text = read_text(&path)?;
        let mut reader = Reader::from_str(&text);
        reader.config_mut().expand_empty_elements = true;
        let mut open: Vec<String> = Vec::new();
        let mut content = String::new();
        let mut texts = Vec::new();
        while open.len() <= MAX_POM_DEPTH {
            match reader.read_event() {
                Ok(Event::Start(tag)) => {
                    open.push(tag.local_name().as_ref().to_owned());
                    content.clear();
                }
                Ok(Event::Text(part)) => content.push_str(&part),
                Ok(Event::End(_)) => {
                    texts.push((
                        open.get(1..).unwrap_or_default().join("/"),
                        content.trim().to_owned(),
                    ));
                    content.clear();
                    open.pop();
                }
                Ok(Event::Eof) | Err(_) => break,
                Ok(_) => {}
            }
        }
        Some(Self { path, texts })
    }

    /// The project that a `module` or a `relativePath` names.
    fn named(&self, written: &str) -> Option<Self> {
        let path = resolve(self.dir(), written);
        Self::read(if path.is_dir() { path.join("pom.xml") } else { path })
    }

    fn dir(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }

    fn values(&self, path: &'static str) -> impl Iterator<Item = &str> {
        self.texts.iter().filter(move |(found, _)| found == path).map(|(_, text)| text.as_str())
    }

    /// The values of the elements whose paths end in this way, which includes those of profiles.
    fn values_at_end(&self, end: &'static str) -> impl Iterator<Item = &str> {
        self.texts
            .iter()
            .filter(move |(found, _)| found.ends_with(end))
            .map(|(_, text)| text.as_str())
    }

    fn dependencies(&self) -> impl Iterator<Item = &str> {
        self.values("dependencies/dependency/artifactId")
            .chain(self.values("profiles/profile/dependencies/dependency/artifactId"))
            .chain(self.values_at_end("plugins/plugin/artifactId"))
    }

    /// Itself, and its parents as far as they are on the disk.
    fn with_parents(&self) -> Vec<Self> {
        let parent = |child: &Self| {
            let name = child.values("parent/artifactId").next()?;
            let written = child.values("parent/relativePath").next().unwrap_or("..");
            let parent = child.named(written).filter(|_| !written.is_empty())?;
            let is_named = parent.values("artifactId").any(|found| found == name);
            is_named.then_some(parent)
        };
        std::iter::successors(Some(self.clone()), parent).take(MAX_POM_DEPTH).collect()
    }

    /// Itself first, then its modules and theirs.
    fn with_modules(&self) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        let mut pending = vec![self.clone()];
        while let Some(next) = pending.pop().filter(|_| all.len() < MAX_PROJECTS) {
            if all.iter().all(|known| known.path != next.path) {
                pending
                    .extend(next.values_at_end("modules/module").filter_map(|one| next.named(one)));
                all.push(next);
            }
        }
        all
    }

    /// The directory that its build fills.
    fn results(&self) -> PathBuf {
        let declaring = self.with_parents();
        let written = declaring.iter().find_map(|pom| pom.values("build/directory").next());
        let own = written.and_then(|written| self.path_of(written));
        own.filter(|dir| !self.dir().starts_with(dir)).unwrap_or_else(|| self.dir().join("target"))
    }

    /// The paths that its build reads.
    fn inputs(&self) -> Vec<PathBuf> {
        let ends = [
            "ourceDirectory",
            "resource/directory",
            "sources/source",
            "modules/module",
            "systemPath",
        ];
        let written = ends.into_iter().flat_map(|end| self.values_at_end(end));
        written.filter_map(|written| self.path_of(written)).collect()
    }

    /// The path that a value means; none if it has an unknown property.
    fn path_of(&self, written: &str) -> Option<PathBuf> {
        let mut written = written.replace("${project.basedir}", ".").replace("${basedir}", ".");
        for (path, value) in &self.texts {
            if let Some(name) = path.strip_prefix("properties/") {
                written = written.replace(&format!("${{{name}}}"), value);
            }
        }
        (!written.contains("${") && !written.starts_with('/'))
            .then(|| resolve(self.dir(), &written))
    }
}

/// Returns the directory that the build fills.
fn plan_gradle(plan: &mut Plan) -> PathBuf {
    let project = plan.project.clone();
    let settings = script_of(&project, &GRADLE_SETTINGS);
    let build = script_of(&project, &GRADLE_FILES).unwrap_or_default();
    let named: Vec<_> = settings.iter().flat_map(|text| quoted(text)).collect();
    let is_outside =
        |written: &&&str| written.starts_with("../") && resolve(&project, written).is_dir();
    let sibling = named.iter().find(is_outside).map(|dir| format!("its settings name {dir}"));
    let is_part = settings.is_none() && code_lines(&build).any(|line| line.contains("project("));
    let sibling =
        sibling.or_else(|| is_part.then(|| "it is a part of a larger Gradle build".to_owned()));
    plan.unsupported = sibling.map(|fault| {
        format!("{fault}, and only Maven's modules are packed with their siblings; run `gradle shadowJar`, and deploy the contract as prebuilt")
    });
    // Gradle's name for the subproject in `a/b` is `:a:b`.
    let named =
        named.iter().map(|name| resolve(&project, name.replace(':', "/").trim_start_matches('/')));
    let inner = named.chain([project.join("buildSrc")]);
    for dir in inner.filter(|dir| dir.starts_with(&project)).chain([project.clone()]) {
        plan.outputs.push(Output::Whole(gradle_results(&dir)));
    }
    gradle_results(&project)
}

fn gradle_results(dir: &Path) -> PathBuf {
    let script = script_of(dir, &GRADLE_FILES).unwrap_or_default();
    let setters =
        ["buildDir ", "buildDir=", "layout.buildDirectory =", "layout.buildDirectory.set"];
    let sets = |line: &&str| {
        setters.iter().any(|start| line.trim_start_matches("project.").starts_with(start))
    };
    let written =
        code_lines(&script).filter(sets).flat_map(quoted).find(|text| !text.contains('$'));
    let own = written.map(|written| resolve(dir, written));
    own.filter(|own| own.starts_with(dir) && own != dir).unwrap_or_else(|| dir.join("build"))
}

/// The directories that a project's scripts name as sources or subprojects.
fn gradle_paths(project: &Path) -> Vec<PathBuf> {
    let scripts = [&GRADLE_FILES, &GRADLE_SETTINGS].map(|names| script_of(project, names));
    let lines = scripts.iter().flatten().flat_map(|script| code_lines(script));
    let naming = lines.filter(|line| line.contains("rcDir") || line.starts_with("include"));
    naming.flat_map(quoted).map(|name| resolve(project, name.trim_start_matches(':'))).collect()
}

fn script_of(dir: &Path, names: &[&str]) -> Option<String> {
    names.iter().find_map(|name| read_text(&dir.join(name)))
}

fn code_lines(script: &str) -> impl Iterator<Item = &str> {
    script.lines().map(str::trim).filter(|line| !line.starts_with(['/', '*']))
}

fn quoted(script: &str) -> impl Iterator<Item = &str> {
    code_lines(script).flat_map(|line| line.split(['"', '\'']).skip(1).step_by(2))
}
