//! Whether a Node project is compiled, by which script, and what that script reads and writes.

use std::path::{Path, PathBuf};

use super::super::plan::{MAX_PROJECTS, Output, Plan, name_of, read_text, relative, resolve};
use super::project::{Project, Workspace};
use super::scripts::{Call, calls_of};
use super::tsconfig::Tsconfig;
use crate::files::{entries, is_real_dir};

const TYPESCRIPT: [&str; 4] = ["tsc", "tsgo", "tspc", "ttsc"];
/// Other compilers, each with the options that name its output.
const COMPILERS: [(&str, &[&str]); 9] = [
    ("babel", &["-d", "--out-dir", "-o", "--out-file"]),
    ("coffee", &["-o", "--output"]),
    ("esbuild", &["--outdir", "--outfile"]),
    ("ncc", &["-o", "--out"]),
    ("parcel", &["--dist-dir"]),
    ("rollup", &["-d", "--dir", "-o", "--file"]),
    ("swc", &["-d", "--out-dir", "-o", "--out-file"]),
    ("tsup", &["-d", "--out-dir"]),
    ("webpack", &["-o", "--output-path"]),
];
/// The programs that write nothing that a contract runs.
const WRITE_NO_CODE: [&str; 21] = [
    ":",
    "biome",
    "c8",
    "docker",
    "docker-compose",
    "echo",
    "eslint",
    "exit",
    "false",
    "jest",
    "mocha",
    "nyc",
    "peer",
    "podman",
    "prettier",
    "set",
    "tar",
    "true",
    "tslint",
    "vitest",
    "zip",
];
/// The scripts that may compile a project which has no script `build`.
const OTHER_SCRIPTS: [&str; 6] =
    ["compile", "tsc", "bundle", "prepare", "prepack", "prepublishOnly"];
/// The usual directories of bundlers, whose settings are programs and cannot be read.
const USUAL_OUTPUTS: [&str; 3] = ["dist", "build", "out"];
/// The starts of the names of hidden files that compilers read.
const COMPILER_FILES: [&str; 3] = [".babelrc", ".browserslistrc", ".swcrc"];
/// Tools that a build may run, each with the start of its hidden files.
const TOOL_FILES: [(&str, &str); 4] =
    [("eslint", ".eslint"), ("prettier", ".prettier"), ("mocha", ".mocharc"), ("nyc", ".nycrc")];

/// The build of one project.
pub(super) struct Compilation {
    /// The script; none for a bare `tsc`.
    pub(super) script: Option<String>,
    /// The directories of other packages that TypeScript's references name.
    pub(super) referenced: Vec<PathBuf>,
}

/// What the commands of a script read and write.
#[derive(Default)]
struct Effects {
    outputs: Vec<Output>,
    configs: Vec<Tsconfig>,
    /// Whether some command may write code.
    may_write: bool,
}

impl Compilation {
    /// The compilation of a project, if it has one. Adds its inputs and outputs to the plan.
    pub(super) fn of(project: &Project, plan: &mut Plan) -> Option<Self> {
        let entries = entry_files(project);
        let has_main = project.main().is_none_or(|main| main.exists());
        // A sibling is imported, whatever its script `start` does.
        if has_main && project.dir == plan.project && runs_typescript(project) {
            return None;
        }
        let (script, calls, mut effects) = choose_script(project, &entries, plan)?;
        let sources: Vec<_> = effects.configs.iter().flat_map(Tsconfig::sources).collect();
        for entry in &entries {
            // A build may copy other files to the directory around the compiler's.
            let is_beside = |one: &Output| matches!(one, Output::Beside { .. }) && one.has(entry);
            let around = output_around(project, entry, &calls).filter(|around| {
                !effects.outputs.iter().any(is_beside)
                    && !sources.iter().any(|source| source.starts_with(around))
            });
            effects.outputs.extend(around.map(Output::Whole));
        }
        // A directory with nothing but compiled files, as people copy it to a server.
        let mut places = sources.iter().chain([&project.dir]);
        if has_main && !places.any(|place| has_code(place, &effects.outputs)) {
            return None;
        }
        if effects.outputs.is_empty() {
            plan.unexplained_main.extend(entries.into_iter().find(|entry| entry.exists()));
        }
        plan.outputs.append(&mut effects.outputs);
        let referenced = match plan.prebuilt {
            true => Vec::new(),
            false => add_inputs(project, &calls, &effects.configs, plan),
        };
        Some(Self { script, referenced })
    }
}

/// Whether the project starts from its TypeScript, and so needs no compiled files.
fn runs_typescript(project: &Project) -> bool {
    let is_loader =
        |word: &str| ["ts-node", "tsx"].contains(&word.split('/').next().unwrap_or(word));
    calls_of(project, "start")
        .iter()
        .any(|call| is_loader(&call.program) || call.operands().any(is_loader))
}

/// Whether a file or directory has code that is no output.
fn has_code(path: &Path, outputs: &[Output]) -> bool {
    let name = name_of(path);
    if name == "node_modules" || outputs.iter().any(|output| output.has(path)) {
        return false;
    }
    if is_real_dir(path) {
        let mut visible =
            entries(path).into_iter().filter(|inner| !name_of(inner).starts_with('.'));
        return visible.any(|inner| has_code(&inner, outputs));
    }
    // Any other file may be the source of some compiler.
    let data = [".json", ".md", ".txt", ".lock", ".yaml", ".yml", ".tsbuildinfo"];
    name.contains('.') && !data.iter().any(|end| name.ends_with(end)) && path.exists()
}

/// The files at which the code of a project starts.
fn entry_files(project: &Project) -> Vec<PathBuf> {
    let start = calls_of(project, "start");
    let scripts = start.iter().filter(|call| call.program == "node").flat_map(Call::operands);
    let started = scripts.map(|written| resolve(&project.dir, written));
    project.main().into_iter().chain(started).chain(project.exports()).collect()
}

fn choose_script(
    project: &Project,
    entries: &[PathBuf],
    plan: &mut Plan,
) -> Option<(Option<String>, Vec<Call>, Effects)> {
    if project.script("build").is_some() {
        let calls = calls_of(project, "build");
        let effects = Effects::of(project, &calls);
        if effects.may_write || project.main().is_some_and(|main| !main.exists()) {
            return Some((Some("build".to_owned()), calls, effects));
        }
    }
    // Without that script, only a project that runs compiled files needs a compiler.
    let is_run = |effects: &Effects| {
        let index = [project.dir.join("index.js")];
        let mut entries = if entries.is_empty() { &index[..] } else { entries }.iter();
        entries.any(|entry| effects.outputs.iter().any(|output| is_loaded(entry, output)))
    };
    let builds =
        project.script_names().filter(|name| name.starts_with("build:") && !name.contains("watch"));
    for name in
        OTHER_SCRIPTS.into_iter().chain(builds).filter(|name| project.script(name).is_some())
    {
        let calls = calls_of(project, name);
        let effects = Effects::of(project, &calls);
        let compiles = |call: &Call| is_typescript(call) || output_options(call).is_some();
        if calls.iter().any(compiles) && is_run(&effects) {
            return Some((Some(name.to_owned()), calls, effects));
        }
    }
    let calls = vec![Call { program: "tsc".to_owned(), arguments: Vec::new() }];
    let effects = Some(Effects::of(project, &calls)).filter(is_run)?;
    let has_compiler = |one: &Project| one.dependencies(true).any(|(name, _)| name == "typescript");
    let workspace = || Workspace::around(&project.dir).ok().flatten();
    if has_compiler(project) || workspace().is_some_and(|around| has_compiler(&around.top)) {
        return Some((None, calls, effects));
    }
    if !plan.prebuilt {
        let file = plan.shown(&project.dir.join("package.json"));
        plan.unsupported = Some(format!(
            "{file} runs compiled TypeScript, and has no way to compile it; add typescript to its \
             devDependencies, or deploy the compiled files as they are, as prebuilt"
        ));
    }
    plan.outputs.extend(effects.outputs);
    None
}

impl Effects {
    fn of(project: &Project, calls: &[Call]) -> Self {
        let dir = &project.dir;
        let mut effects = Self::default();
        let mut has_unknown = false;
        for call in calls {
            if is_typescript(call) {
                effects.add_typescript(call, dir);
            } else if !WRITE_NO_CODE.contains(&call.program.as_str()) {
                let named = output_options(call).and_then(|names| call.option(names));
                has_unknown |= named.is_none();
                effects.may_write = true;
                effects.add_named(named, call, dir);
            }
        }
        // Such a command may run TypeScript itself, as Gulp and Webpack do.
        if has_unknown && effects.configs.is_empty() {
            effects.add_configs(Tsconfig::read(dir).into_iter().collect());
        }
        effects
    }

    fn add_typescript(&mut self, call: &Call, dir: &Path) {
        let read = |written: &str| Tsconfig::read(&resolve(dir, written));
        let is_build = call.has(&["-b", "--build"]);
        let mut configs: Vec<_> = match call.option(&["-p", "--project"]) {
            Some(written) => read(written).into_iter().collect(),
            None if is_build && call.operands().next().is_some() => {
                call.operands().filter_map(read).collect()
            }
            None if call.operands().any(|word| word.ends_with(".ts")) => vec![Tsconfig::none(dir)],
            None => read(".").into_iter().collect(),
        };
        configs.iter_mut().for_each(|config| config.override_by(call, dir));
        self.may_write |= configs.iter().any(|config| config.emits() || is_build);
        self.add_configs(configs);
    }

    /// Adds configurations, and those that they refer to.
    fn add_configs(&mut self, mut pending: Vec<Tsconfig>) {
        let mut seen = Vec::new();
        while let Some(config) = pending.pop().filter(|_| seen.len() < MAX_PROJECTS) {
            for path in config.references() {
                if !seen.contains(&path) {
                    pending.extend(Tsconfig::read(&path));
                    seen.push(path);
                }
            }
            self.outputs.extend(config.outputs());
            self.configs.push(config);
        }
    }

    /// Adds the output that a compiler's option names, unless its sources are in there.
    fn add_named(&mut self, named: Option<&str>, call: &Call, dir: &Path) {
        let Some(named) = named else { return };
        let out = resolve(dir, named);
        let inside = call.operands().filter(|word| resolve(dir, word).starts_with(&out));
        let is_operand = usize::from(call.has(&[named]));
        if inside.count() <= is_operand && !dir.starts_with(&out) {
            self.outputs.push(Output::Whole(PathBuf::from(format!("{}.map", out.display()))));
            self.outputs.push(Output::Whole(out));
        }
    }
}

/// Whether an entry file is an output, or was written by hand and imports one.
fn is_loaded(entry: &Path, output: &Output) -> bool {
    let dir = entry.parent().unwrap_or(entry);
    let is_named = |written: &str| written.starts_with('.') && output.has(&resolve(dir, written));
    let imports = || read_text(entry).is_some_and(|text| text.split(['"', '\'']).any(is_named));
    output.has(entry) || matches!(output, Output::Whole(_)) && imports()
}

fn is_typescript(call: &Call) -> bool {
    TYPESCRIPT.contains(&call.program.as_str())
}

fn output_options(call: &Call) -> Option<&'static [&'static str]> {
    COMPILERS.iter().find(|(name, _)| *name == call.program).map(|(_, options)| *options)
}

/// The output that contains an entry file, apart from a compiler's settings: a file or directory
/// that the build removes, that Git ignores, or that has the usual name of one.
fn output_around(project: &Project, entry: &Path, calls: &[Call]) -> Option<PathBuf> {
    let dir = &project.dir;
    let ignored = read_text(&dir.join(".gitignore")).unwrap_or_default();
    let removing =
        calls.iter().filter(|call| ["rm", "rimraf", "del"].contains(&call.program.as_str()));
    let named = removing.flat_map(Call::operands).chain(ignored.lines()).chain(USUAL_OUTPUTS);
    let paths =
        named.map(|written| resolve(dir, written.trim().trim_end_matches('*').trim_matches('/')));
    let has_tool = |path: &Path| {
        let mut words = calls.iter().flat_map(Call::operands).map(|word| resolve(dir, word));
        calls.iter().any(|call| call.program == "node")
            && words.any(|file| file.starts_with(path) && file != entry && file.is_file())
    };
    let mut around =
        paths.filter(|path| path.starts_with(dir) && path != dir && entry.starts_with(path));
    // A directory `build` may also have the scripts of the build.
    around.find(|path| !has_tool(path))
}

/// Adds the hidden files and the files outside that a build reads. Returns the other packages.
fn add_inputs(
    project: &Project,
    calls: &[Call],
    configs: &[Tsconfig],
    plan: &mut Plan,
) -> Vec<PathBuf> {
    let dir = &project.dir;
    let runs = |tool: &str| calls.iter().any(|call| call.program == tool);
    let of_tools = TOOL_FILES.into_iter().filter(|(tool, _)| runs(tool)).map(|(_, start)| start);
    let starts: Vec<_> = of_tools.chain(COMPILER_FILES).collect();
    let is_read = |path: &PathBuf| {
        starts.iter().any(|start| name_of(path).starts_with(start))
            && !name_of(path).ends_with("cache")
    };
    plan.inputs.extend(entries(dir).into_iter().filter(is_read));
    for word in calls
        .iter()
        .filter(|call| !WRITE_NO_CODE.contains(&call.program.as_str()))
        .flat_map(Call::operands)
    {
        let path = resolve(dir, word);
        let is_hidden =
            relative(dir, &path).iter().any(|part| part.to_string_lossy().starts_with('.'));
        let is_code = path
            .extension()
            .is_some_and(|end| ["js", "cjs", "mjs", "ts"].iter().any(|code| end == *code));
        if is_hidden && is_code && !word.starts_with('/') && !word.contains("node_modules") {
            plan.inputs.push(path);
        }
    }

    let mut referenced = Vec::new();
    for config in configs {
        plan.inputs.extend(config.files().cloned());
        for path in [config.sources(), config.aliased(), vec![config.dir().to_owned()]].concat() {
            let is_installed = path.iter().any(|part| part == "node_modules");
            if path.starts_with(dir) || dir.starts_with(&path) || is_installed {
                continue;
            }
            // An alias may leave out the ending of its file.
            let path = if path.exists() { path } else { path.with_extension("ts") };
            let owner = path.ancestors().take_while(|above| !dir.starts_with(above));
            match owner.into_iter().find(|above| above.join("package.json").is_file()) {
                Some(owner) if path == config.dir() => referenced.push(owner.to_owned()),
                _ => plan.inputs.push(path),
            }
        }
    }
    referenced
}
