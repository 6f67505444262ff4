//! Four companies found a channel with the last release's programs, and upgrade one after the other.
//! `PREVIOUS_PROGRAMS` names the directory of those programs.

use weft_e2e::programs;

use super::chapters::{UP, admit, expel, found, revoke};
use super::company::Company;
use super::story::Story;

#[tokio::test(flavor = "multi_thread")]
async fn the_companies_upgrade_one_at_a_time() {
    let Some(previous) = std::env::var_os("PREVIOUS_PROGRAMS") else {
        return weft_skip::unavailable("PREVIOUS_PROGRAMS is not set; `make story` sets it");
    };
    let story = Story::of(&["farm", "mill", "bakery", "shop"]);
    let all @ [farm, mill, bakery, shop] = story.companies();
    for company in all {
        company.programs.replace(previous.clone().into());
    }
    story.chapter("found", found(&story, farm)).await;
    for newcomer in [mill, bakery, shop] {
        story.chapter("admit", admit(&story, newcomer)).await;
    }
    let plot = async {
        for company in [bakery, farm] {
            story.chapter("upgrade a company", install(&story, company)).await;
        }
        story.chapter("revoke with the last release", revoke(&story, mill)).await;
        for company in [shop, mill] {
            story.chapter("upgrade a company", install(&story, company)).await;
        }
        story.chapter("expel", expel(&story, shop)).await;
    };
    story.under_load(Box::pin(plot)).await;
}

async fn install(story: &Story, company: &Company) {
    let version = || company.shell("weft --version", 15).output().unwrap().stdout;
    let before = version();
    story.run(company, "weft down").await;
    company.programs.replace(programs().unwrap());
    assert_ne!(version(), before, "PREVIOUS_PROGRAMS has today's programs");
    story.run(company, UP).await;
    story.await_members().await;
}
