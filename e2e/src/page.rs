//! The commands on a page of the documentation, and what the page says that they print.

use std::path::PathBuf;

use anyhow::Context;

/// The root of the checkout: charts and examples are below it.
pub fn checkout() -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

/// A command, and the lines below it.
pub struct Step {
    /// What follows `$ `, with continued lines and a document up to `EOF`.
    pub command: String,
    /// What it prints, in part.
    pub printed: Vec<String>,
}

impl Step {
    fn add(&mut self, line: &str) {
        let in_document = self.command.contains("<<'EOF'") && !self.command.ends_with("\nEOF");
        if in_document || self.command.ends_with('\\') {
            self.command.extend(["\n", line]);
        } else {
            self.printed.push(line.to_owned());
        }
    }
}

/// The commands under a heading `##` of a file in the checkout.
///
/// # Errors
/// When the section is not there, or a block in it begins with no command.
pub fn steps(path: &str, heading: &str) -> anyhow::Result<Vec<Step>> {
    parse(&std::fs::read_to_string(checkout().join(path))?, heading)
}

/// The same of a text.
///
/// # Errors
/// As [`steps`].
pub fn parse(page: &str, heading: &str) -> anyhow::Result<Vec<Step>> {
    let (_, rest) = page.split_once(&format!("\n## {heading}\n")).context("no such section")?;
    let mut steps: Vec<Step> = Vec::new();
    let mut in_block = false;
    for line in rest.lines().take_while(|line| !line.starts_with("## ")) {
        match (line.strip_prefix("$ "), in_block) {
            _ if line.starts_with("```") => in_block = !in_block,
            (Some(command), true) => {
                steps.push(Step { command: command.to_owned(), printed: Vec::new() });
            }
            (None, true) => steps.last_mut().context("a block without a command")?.add(line),
            (_, false) => {}
        }
    }
    Ok(steps)
}

/// Whether a line matches a documented one; `…` stands for anything.
pub fn keeps(promise: &str, line: &str) -> bool {
    let mut pieces = promise.split('…');
    let Some(mut rest) = line.strip_prefix(pieces.next().unwrap_or_default()) else { return false };
    for piece in pieces {
        if piece.is_empty() {
            return true;
        }
        let Some(at) = rest.find(piece) else { return false };
        rest = &rest[at + piece.len()..];
    }
    rest.is_empty()
}
