//! The quoted words in a contract's sources. The keys of its transient data are among them.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::Path;

const SOURCE_EXTENSIONS: [&str; 9] = ["go", "js", "cjs", "mjs", "ts", "mts", "java", "kt", "rs"];
/// They have the sources of others.
const DEPENDENCIES: [&str; 3] = ["node_modules", "target", "vendor"];
/// The search ends at the first of these limits. A key that it misses only costs a diagnosis.
const MAX_ENTRIES: usize = 5000;
const MAX_WORDS: usize = 10_000;
const MAX_FILE_BYTES: u64 = 1 << 20;
const MAX_WORD_BYTES: usize = 64;

/// Adds the words of the sources in a directory, the nearest files first.
pub(super) fn gather(directory: &Path, words: &mut BTreeSet<String>) {
    let mut directories = VecDeque::from([directory.to_owned()]);
    let mut room = MAX_ENTRIES;
    while let Some(directory) = directories.pop_front() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten().take(room) {
            room -= 1;
            let name = entry.file_name().to_string_lossy().into_owned();
            let Ok(found) = entry.metadata() else { continue };
            if found.is_dir() && !name.starts_with('.') && !DEPENDENCIES.contains(&name.as_str()) {
                directories.push_back(entry.path());
            } else if found.is_file() && found.len() <= MAX_FILE_BYTES && is_source(&name) {
                let text = fs::read_to_string(entry.path()).unwrap_or_default();
                let room = MAX_WORDS.saturating_sub(words.len());
                words.extend(quoted(&text).take(room).map(str::to_owned));
            }
        }
    }
}

fn is_source(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, extension)| SOURCE_EXTENSIONS.contains(&extension))
}

/// What lies between two quotes and has no space, be it inside a string or not.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    let is_word = |part: &&str| {
        (1..=MAX_WORD_BYTES).contains(&part.len()) && !part.contains(char::is_whitespace)
    };
    text.split(['"', '\'', '`']).filter(is_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_come_from_the_projects_own_sources() {
        let project = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("src/a.ts", "// It's here.\nconst price = data.get('price'), said = \"two words\";"),
            ("main.go", "const key = `asset_properties`\n"),
            ("node_modules/b/index.js", "get('theirs')"),
            ("notes.txt", "get('prose')"),
        ] {
            let file = project.path().join(name);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        let mut words = BTreeSet::new();
        gather(project.path(), &mut words);
        words.retain(|word| word.starts_with(char::is_alphabetic));
        assert_eq!(Vec::from_iter(words), ["asset_properties", "price"]);
    }
}
