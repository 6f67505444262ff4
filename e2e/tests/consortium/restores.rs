//! All companies restore their directories at once. Nobody accepts a loss, and nothing is lost.

use std::fs;

use super::chapters::{UP, admit, found};
use super::company::Company;
use super::story::Story;

#[tokio::test(flavor = "multi_thread")]
async fn all_companies_return_from_copies_of_different_ages() {
    let story = Story::of(&["farm", "mill", "bakery"]);
    let [farm, mill, bakery] = story.companies();
    story.chapter("found", found(&story, farm)).await;
    for newcomer in [mill, bakery] {
        story.chapter("admit", admit(&story, newcomer)).await;
    }
    let early_copy = async {
        back_up(&story, farm).await;
        story.run(farm, UP).await;
    };
    story.chapter("back up the farm", early_copy).await;
    let restores = async {
        story.run(farm, "weft down").await;
        for company in [mill, bakery] {
            back_up(&story, company).await;
        }
        // The farm is first in the config. Alone, it hears nobody, and must keep answering.
        put_back(&story, farm).await;
        let alone = farm.shell(UP, 120).output().unwrap();
        let said = String::from_utf8_lossy(&alone.stdout);
        assert!(!alone.status.success() && said.contains("--accept-loss-at"), "{said}");
        for company in [bakery, mill] {
            put_back(&story, company).await;
            let said = company.shell(UP, 120).output().unwrap().stdout;
            println!("{}$ {UP}\n{}", company.name, String::from_utf8_lossy(&said));
        }
        story.await_members().await;
    };
    story.chapter("restore all", restores).await;
    story.assert_nothing_lost(Vec::new()).await;
}

async fn back_up(story: &Story, company: &Company) {
    story.run(company, "weft down").await;
    story.run(company, "cp -a .weft backup").await;
}

async fn put_back(story: &Story, company: &Company) {
    fs::remove_dir_all(company.network.dir()).unwrap();
    story.run(company, "cp -a backup .weft").await;
}
