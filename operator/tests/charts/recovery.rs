//! An orderer that starts alone from an old copy has forgotten its votes, and can fork a channel. No
//! page and no message may advise that.

use crate::texts_below;

/// What can be a single orderer's data.
const SINGLE: [&str; 8] = [
    "an orderer",
    "one orderer",
    "that orderer",
    "the orderer ",
    "the orderer's",
    "the folder",
    "the node's data",
    "`data`",
];

/// The phrase with which a text advises it.
fn advice(text: &str) -> Option<String> {
    // Pages and string literals break their lines anywhere.
    let words: Vec<&str> = text.split_whitespace().filter(|word| *word != "\\").collect();
    let text = words.join(" ").to_lowercase().replace("never restore", "");
    let mut phrases = SINGLE.iter().map(|what| format!("restore {what}"));
    phrases.find(|phrase| text.contains(phrase.as_str()))
}

#[test]
fn nothing_advises_restoring_a_single_orderer() {
    assert!(advice("Restore an\norderer's `data` directory, or delete the network.").is_some());
    assert_eq!(advice("Restore the orderers together. Never restore one orderer."), None);
    let sources = [
        ("docs", ".md"),
        ("charts/weft-operator/files", ".yaml"),
        ("node/src", ".rs"),
        ("node/crates", ".rs"),
        ("operator/src", ".rs"),
        ("operator/crates", ".rs"),
        ("cli", ".rs"),
    ];
    for (path, text) in sources.into_iter().flat_map(|(folder, end)| texts_below(folder, end)) {
        assert_eq!(advice(&text), None, "{path}");
    }
}
