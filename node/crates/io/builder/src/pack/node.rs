//! The plan of a Node contract: the local packages that it needs, its workspace, and the steps that
//! install and compile them.

mod compile;
mod project;
mod scripts;
mod tsconfig;

use std::path::{Path, PathBuf};

use super::plan::{MAX_PROJECTS, Plan, Step, read_start, refusal, resolve};
use crate::error::BuildError;
use crate::recipe::{NPM_LOCKS, NodeStep, PNPM_LOCK};
use crate::toolchain::NodeProject;
use compile::Compilation;
use project::{Project, Workspace};

/// The files of a workspace's top that decide what is installed.
const WORKSPACE_FILES: [&str; 7] = [
    "package.json",
    "package-lock.json",
    "npm-shrinkwrap.json",
    "yarn.lock",
    PNPM_LOCK,
    "pnpm-workspace.yaml",
    "patches",
];
/// A lock file names its format within this many bytes.
const LOCK_HEAD_BYTES: u64 = 1024;

/// A package on the disk that the contract needs, or the contract's own.
struct Local {
    project: Project,
    compilation: Option<Compilation>,
}

/// Finds the local packages, each after those that it needs.
struct Search<'a> {
    plan: Plan,
    workspace: Option<&'a Workspace>,
    seen: Vec<PathBuf>,
    found: Vec<Local>,
}

pub(super) fn plan(dir: &Path, prebuilt: bool) -> Result<Plan, BuildError> {
    let contract = Project::read(dir)?;
    if let Some(main) = contract.main().filter(|main| prebuilt && !main.exists()) {
        let main = main.strip_prefix(dir).unwrap_or(&main).display();
        let reason =
            format!("it is to be prebuilt, and its main file {main} is missing; build it first");
        return Err(refusal(dir, &reason));
    }
    let workspace = Workspace::around(dir)?;
    let plan = Plan::new(dir, dir, prebuilt);
    let mut search =
        Search { plan, workspace: workspace.as_ref(), seen: Vec::new(), found: Vec::new() };
    search.visit(contract.clone())?;
    let Search { mut plan, found, .. } = search;
    let workspace = workspace.filter(|workspace| is_needed(workspace, &found, dir));

    let top = workspace.as_ref().map_or(dir, |workspace| &workspace.top.dir);
    let pnpm = installer(&mut plan, workspace.as_ref().map_or(&contract, |one| &one.top));
    let is_member = |dir: &Path| workspace.as_ref().is_some_and(|one| one.member_at(dir).is_some());
    // npm installs the dependencies of a linked package only inside the project.
    let is_installed = |local: &&Local| {
        let own = &local.project.dir;
        own == top || is_member(own) || pnpm.is_none() && own.starts_with(top)
    };
    for local in found.iter().filter(|local| !is_installed(local)) {
        if local.project.has_dependencies() {
            let pnpm = installer(&mut plan, &local.project);
            plan.steps.push(Step::Install {
                dir: local.project.dir.clone(),
                members: Vec::new(),
                pnpm,
            });
        }
        add_compilation(&mut plan, local);
    }
    let mut members = Vec::new();
    if let Some(workspace) = workspace.as_ref().filter(|_| top != dir) {
        plan.add_inputs(top, &WORKSPACE_FILES);
        // The lock file has all members, and must agree with them.
        workspace.members.iter().for_each(|member| plan.add_inputs(&member.dir, &["package.json"]));
        members.extend(
            found.iter().map(|local| local.project.dir.clone()).filter(|dir| is_member(dir)),
        );
    }
    plan.steps.push(Step::Install { dir: top.to_owned(), members, pnpm: pnpm.clone() });
    found.iter().filter(is_installed).for_each(|local| add_compilation(&mut plan, local));

    if plan.top() == dir && plan.recipe().steps == default_steps(&plan)? {
        plan.steps.clear();
    }
    Ok(plan)
}

/// The steps of a peer for this project's package without a recipe.
fn default_steps(plan: &Plan) -> Result<Vec<NodeStep>, BuildError> {
    let is_packed = |name: &str| {
        let path = resolve(&plan.project, name);
        path.exists() && (plan.prebuilt || !plan.is_output(&path))
    };
    Ok(NodeProject::read(&plan.project)?.default_steps(is_packed))
}

fn add_compilation(plan: &mut Plan, local: &Local) {
    if let Some(compilation) = local.compilation.as_ref().filter(|_| !plan.prebuilt) {
        let script = compilation.script.clone();
        plan.steps.push(Step::Compile { dir: local.project.dir.clone(), script });
    }
}

/// Whether the contract would get other dependencies without its workspace.
fn is_needed(workspace: &Workspace, found: &[Local], contract: &Path) -> bool {
    let top = &workspace.top;
    let is_sibling = |dir: &Path| dir != contract && workspace.member_at(dir).is_some();
    let has_lock = |dir: &Path| {
        NPM_LOCKS.iter().chain(&[PNPM_LOCK, "yarn.lock"]).any(|name| dir.join(name).is_file())
    };
    let shares = has_lock(&top.dir) || top.has_dependencies() || top.dir.join(".npmrc").is_file();
    top.dir == contract
        || found.iter().any(|local| is_sibling(&local.project.dir))
        || shares && !has_lock(contract)
}

/// The version of pnpm that installs a project; none for npm. Adds the files that either reads.
fn installer(plan: &mut Plan, project: &Project) -> Option<String> {
    let dir = &project.dir;
    plan.add_inputs(dir, &[".npmrc"]);
    plan.settings.push(dir.join(".npmrc"));
    let has = |name: &str| dir.join(name).is_file();
    let head = |name: &str| read_start(&dir.join(name), LOCK_HEAD_BYTES).unwrap_or_default();
    let has_npm_lock = NPM_LOCKS.into_iter().any(has);
    let named = project.package_manager().and_then(|named| named.strip_prefix("pnpm@"));
    let is_pnpm = has(PNPM_LOCK) || has("pnpm-workspace.yaml");
    if is_pnpm && (named.is_some() || !has_npm_lock) {
        plan.add_inputs(dir, &[".pnpmfile.cjs"]);
        let lock = head(PNPM_LOCK);
        let format = lock.lines().find_map(|line| line.strip_prefix("lockfileVersion:"));
        let by_format = match format.and_then(|format| format.chars().find(char::is_ascii_digit)) {
            Some('5') => "7",
            Some('6') => "8",
            _ => "10",
        };
        // The version may end in `+` and a hash.
        return Some(
            named.and_then(|named| named.split('+').next()).unwrap_or(by_format).to_owned(),
        );
    }
    let shown = |plan: &Plan, name: &str| plan.shown(&dir.join(name));
    if has_npm_lock {
        if has(PNPM_LOCK) {
            let lock = shown(plan, PNPM_LOCK);
            plan.warnings
                .push(format!("npm's lock file counts, and {lock} is ignored: delete one of them"));
        }
        return None;
    }
    // npm follows the lock file of Yarn 1, but not its later format.
    let is_berry = head("yarn.lock").contains("__metadata:");
    let unread = ["bun.lock", "bun.lockb"].into_iter().find(|name| has(name));
    if let Some(lock) = is_berry.then_some("yarn.lock").or(unread) {
        plan.unsupported = Some(format!(
            "the peers install with npm or pnpm, which would ignore the versions in {}; add a lock \
             file of theirs, with `npm install --package-lock-only` or `pnpm import`",
            shown(plan, lock)
        ));
    }
    None
}

impl Search<'_> {
    fn visit(&mut self, project: Project) -> Result<(), BuildError> {
        if self.seen.contains(&project.dir) {
            return Ok(());
        }
        if self.seen.len() == MAX_PROJECTS {
            let reason = format!("it needs more than {MAX_PROJECTS} local packages");
            return Err(refusal(&self.plan.contract, &reason));
        }
        self.seen.push(project.dir.clone());
        self.plan.add_tree(&project.dir);
        let compilation = Compilation::of(&project, &mut self.plan);
        let compiles = compilation.is_some() && !self.plan.prebuilt;
        self.visit_dependencies(&project, compiles)?;
        for dir in compilation.iter().flat_map(|compilation| &compilation.referenced) {
            self.visit(Project::read(dir)?)?;
        }
        if let Some(workspace) = self.workspace.filter(|_| project.dir == self.plan.project) {
            if workspace.top.dir == project.dir {
                // Its code may import any of them.
                workspace.members.iter().try_for_each(|member| self.visit(member.clone()))?;
            } else {
                self.visit_dependencies(&workspace.top, compiles)?;
            }
        }
        self.found.push(Local { project, compilation });
        Ok(())
    }

    /// Development dependencies are installed only for a project that is compiled.
    fn visit_dependencies(&mut self, project: &Project, compiles: bool) -> Result<(), BuildError> {
        for (name, wanted) in project.dependencies(compiles) {
            let member = self.workspace.and_then(|workspace| workspace.member_for(name, wanted));
            if let Some(member) = member {
                self.visit(member.clone())?;
                continue;
            }
            let refuse = |fault: &str| {
                let file = self.plan.shown(&project.dir.join("package.json"));
                refusal(&self.plan.contract, &format!("{file} has {name} at {wanted}, {fault}"))
            };
            if wanted.starts_with("workspace:") {
                return Err(refuse("and no member of a workspace has that name; add it to one"));
            }
            let linked = wanted.strip_prefix("file:").or_else(|| wanted.strip_prefix("link:"));
            let is_path = ["./", "../", "/", "~/"].iter().any(|start| wanted.starts_with(start));
            let Some(written) = linked.or(is_path.then_some(wanted)) else { continue };
            if written.starts_with(['/', '~']) {
                return Err(refuse("a path of this machine; write it as a relative one"));
            }
            let path = resolve(&project.dir, written);
            if path.join("package.json").is_file() {
                self.visit(Project::read(&path)?)?;
            } else if path.exists() {
                self.plan.inputs.push(path);
            } else {
                return Err(refuse("which does not exist; correct the path"));
            }
        }
        Ok(())
    }
}
