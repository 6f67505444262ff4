//! `docs/learn/ledgers.md`: every command as written, and the pictures that they draw.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::shell;

use std::fs::read_to_string;

use weft_e2e::cluster::tools::checkout;
use weft_e2e::page::parse;

#[test]
fn the_page_is_true() {
    let page = read_to_string(checkout().join("docs/learn/ledgers.md")).unwrap();
    let headings = page.lines().filter_map(|line| line.strip_prefix("## "));
    let steps = Vec::from_iter(headings.flat_map(|heading| parse(&page, heading).unwrap()));
    assert_eq!(steps.len(), page.lines().filter(|line| line.starts_with("$ ")).count());

    let (folder, examples) = (tempfile::tempdir().unwrap(), checkout().join("examples"));
    let before = format!("ln -s '{}' examples; trap 'weft down || true' EXIT", examples.display());
    shell::follow(folder.path(), &before, &steps);

    for picture in ["attack.svg", "selfish.svg"] {
        let [drawn, shown] = [folder.path(), &checkout().join("docs/learn")]
            .map(|place| read_to_string(place.join(picture)).unwrap());
        assert!(drawn == shown, "docs/learn/{picture} is not what the page's command draws");
    }
}
