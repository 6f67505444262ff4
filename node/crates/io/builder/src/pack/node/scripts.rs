//! The commands that a script of `package.json` runs, through other scripts and shell files.
//!
//! This is no shell: it splits at operators and spaces, which is enough to recognize compilers and
//! their options. A command that it misreads counts as unknown, and is run all the same.

use std::path::Path;

use super::super::plan::{name_of, read_text, resolve};
use super::project::Project;

/// The programs that run the command that follows them.
const LAUNCHERS: [&str; 8] = ["bash", "cross-env", "env", "exec", "npx", "sh", "shx", "time"];
const MANAGERS: [&str; 3] = ["npm", "pnpm", "yarn"];
/// The programs that run the scripts that follow them.
const RUNNERS: [&str; 3] = ["npm-run-all", "run-p", "run-s"];
/// Most scripts and files that are followed.
const MAX_SCRIPTS: usize = 100;

/// A program and its arguments.
#[derive(Debug, Clone)]
pub(super) struct Call {
    /// The program's name, without its directory.
    pub(super) program: String,
    pub(super) arguments: Vec<String>,
}

impl Call {
    /// The value of the last of these options, as `--name value` or `--name=value`.
    pub(super) fn option(&self, names: &[&str]) -> Option<&str> {
        let following = self.arguments.iter().skip(1).map(|next| Some(next.as_str())).chain([None]);
        let values = self.arguments.iter().zip(following).filter_map(|(word, next)| {
            match word.split_once('=') {
                Some((name, value)) => names.contains(&name).then_some(value),
                None => next.filter(|_| names.contains(&word.as_str())),
            }
        });
        values.last().filter(|value| !value.contains('$') && !value.starts_with(['/', '~']))
    }

    pub(super) fn has(&self, names: &[&str]) -> bool {
        self.arguments.iter().any(|word| names.contains(&word.as_str()))
    }

    /// The arguments that are not options.
    pub(super) fn operands(&self) -> impl Iterator<Item = &str> {
        self.arguments.iter().map(String::as_str).filter(|word| !word.starts_with('-'))
    }
}

/// The commands of `npm run NAME`. After a `cd` their arguments are left out, as their paths are
/// relative to another directory.
pub(super) fn calls_of(project: &Project, name: &str) -> Vec<Call> {
    let mut reader = Reader { project, seen: Vec::new(), calls: Vec::new() };
    reader.add_script(name);
    reader.calls
}

struct Reader<'a> {
    project: &'a Project,
    seen: Vec<String>,
    calls: Vec<Call>,
}

impl Reader<'_> {
    fn add_script(&mut self, name: &str) {
        for name in [format!("pre{name}"), name.to_owned(), format!("post{name}")] {
            if let Some(text) = self.project.script(&name) {
                self.add_text(name, text);
            }
        }
    }

    fn add_text(&mut self, name: String, text: &str) {
        if self.seen.contains(&name) || self.seen.len() == MAX_SCRIPTS {
            return;
        }
        self.seen.push(name);
        let text = text.replace("\r\n", "\n").replace("\\\n", " ");
        let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let mut has_moved = false;
        for command in lines.flat_map(|line| line.split(['&', '|', ';'])) {
            let words =
                command.split_whitespace().map(|word| word.trim_matches(['"', '\'', '(', ')']));
            let words: Vec<_> = words.collect();
            // A script's usual first step, `cd "$(dirname "$0")"`, seldom leaves the project's top.
            has_moved |= words.first() == Some(&"cd") && !command.contains('$');
            self.add_command(&words, has_moved);
        }
    }

    fn add_command(&mut self, words: &[&str], has_moved: bool) {
        let Some((first, rest)) = words.split_first() else { return };
        let program = name_of(Path::new(first));
        if LAUNCHERS.contains(first) || first.contains('=') || first.starts_with('-') {
            return self.add_command(rest, has_moved);
        }
        if !has_moved && self.add_scripts_of(program, rest) {
            return;
        }
        if MANAGERS.contains(first)
            && rest.first().is_some_and(|next| *first != "npm" || *next == "exec")
        {
            return self.add_command(rest, has_moved);
        }
        let shell = first.ends_with(".sh").then(|| read_text(&resolve(&self.project.dir, first)));
        if let Some(text) = shell.flatten().filter(|_| !has_moved) {
            return self.add_text((*first).to_owned(), &text);
        }
        let arguments = rest.iter().filter(|_| !has_moved).map(|word| (*word).to_owned()).collect();
        // A compiler in another directory does not read this project's settings.
        let program = if has_moved { String::new() } else { program.to_owned() };
        self.calls.push(Call { program, arguments });
    }

    /// Follows a command that runs scripts of this project; whether it is one.
    fn add_scripts_of(&mut self, program: &str, arguments: &[&str]) -> bool {
        let is_elsewhere = |word: &&str| {
            ["-w", "--w", "-r", "--prefix", "--filter", "-C"]
                .iter()
                .any(|start| word.starts_with(start))
        };
        let mut operands = arguments
            .iter()
            .filter(|word| !word.starts_with('-') && !["run", "run-script"].contains(word));
        let patterns: Vec<_> = match program {
            _ if RUNNERS.contains(&program) => operands.collect(),
            _ if MANAGERS.contains(&program) && !arguments.iter().any(is_elsewhere) => {
                operands.next().into_iter().collect()
            }
            _ => return false,
        };
        let project = self.project;
        let mut is_known = false;
        for pattern in patterns.into_iter().filter_map(|pattern| glob::Pattern::new(pattern).ok()) {
            for name in project.script_names().filter(|name| pattern.matches(name)) {
                self.add_script(name);
                is_known = true;
            }
        }
        is_known
    }
}
