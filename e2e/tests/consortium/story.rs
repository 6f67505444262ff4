//! The companies together: their commands, the files that they carry, and the load on their channel.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use tempfile::TempDir;
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};
use weft_client::Call;
use weft_e2e::load::{Pace, Persistent, assert_all_there};
use weft_model::channel_config::seats;

use super::company::Company;
use super::manual::Manual;

/// Longest wait for something that the supervisors do by themselves.
pub const PATIENCE: Duration = Duration::from_secs(90);
/// Longest time for one check of a condition.
const CHECK_LIMIT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const COMMAND_LIMIT_SECONDS: u32 = 300;
const PACE: Pace = Pace { clients: 2, pause: Duration::from_millis(700) };

pub struct Story {
    pub manual: Manual,
    companies: Vec<Company>,
    /// The company of each `weft` command that has acted since the present decision began.
    actors: RefCell<Vec<&'static str>>,
    carried_files: Cell<usize>,
    /// The keys of the transactions that were acknowledged between the chapters.
    acknowledged: RefCell<Vec<String>>,
    began: Instant,
    /// After the companies, so that their processes end first.
    root: TempDir,
}

impl Story {
    pub fn of(names: &[&'static str]) -> Story {
        let keeps = std::env::var("KEEP").is_ok_and(|value| value == "1");
        let root =
            tempfile::Builder::new().prefix("story").disable_cleanup(keeps).tempdir().unwrap();
        println!("the companies' directories are in {}", root.path().display());
        Story {
            manual: Manual::read(),
            companies: names.iter().copied().map(|name| Company::new(name, root.path())).collect(),
            actors: RefCell::default(),
            carried_files: Cell::new(0),
            acknowledged: RefCell::default(),
            began: Instant::now(),
            root,
        }
    }

    pub fn companies<const COUNT: usize>(&self) -> [&Company; COUNT] {
        assert_eq!(self.companies.len(), COUNT);
        std::array::from_fn(|index| &self.companies[index])
    }

    /// The members whose nodes run, the earliest first.
    pub fn members(&self) -> Vec<&Company> {
        self.companies.iter().filter(|company| company.takes_part.get()).collect()
    }

    /// Runs a chapter, after which every member commits.
    pub async fn chapter(&self, title: &str, chapter: impl Future<Output = ()>) {
        println!("\n=== {title}, at {:.1?}", self.began.elapsed());
        Box::pin(chapter).await;
        self.commit_everywhere().await;
    }

    /// Runs a command of the page that acts. Returns its output.
    pub async fn run(&self, company: &Company, line: &str) -> String {
        if line.starts_with("weft ") {
            self.actors.borrow_mut().push(company.name);
        }
        self.read(company, line).await
    }

    /// Runs a command of the page that no decision needs. Returns its output.
    pub async fn read(&self, company: &Company, line: &str) -> String {
        println!("{}$ {line}", company.name);
        let began = Instant::now();
        let mut shell = Command::from(company.shell(line, COMMAND_LIMIT_SECONDS));
        let output = shell.kill_on_drop(true).output().await.unwrap();
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        for text in printed.lines() {
            println!("    {text}");
        }
        println!("    ({:.1?})", began.elapsed());
        assert!(output.status.success(), "`{line}` at the {}: {}", company.name, output.status);
        self.manual.assert_shows(line, &printed);
        printed
    }

    /// Runs the steps of one decision, in which no company needs a second command.
    pub async fn decision(&self, steps: impl Future<Output = ()>) {
        self.actors.borrow_mut().clear();
        steps.await;
        let actors = self.actors.take();
        let companies = BTreeSet::from_iter(&actors);
        assert_eq!(companies.len(), actors.len(), "a company ran several commands: {actors:?}");
    }

    /// The only way for a file into another company's directory.
    pub fn carry(&self, file: &str, from: &Company, to: &Company) {
        println!("the {} sends {file} to the {}", from.name, to.name);
        fs::copy(from.directory.join(file), to.directory.join(file)).unwrap();
        self.carried_files.set(self.carried_files.get() + 1);
    }

    /// Waits until a check passes at every member.
    pub async fn await_everywhere(
        &self,
        what: &str,
        limit: Duration,
        check: impl AsyncFn(&Company) -> anyhow::Result<()>,
    ) {
        let began = Instant::now();
        for member in self.members() {
            let what = format!("{what}, at the {}", member.name);
            until(&what, began + limit, async || check(member).await).await;
        }
        println!("{what}: {:.1?}", began.elapsed());
    }

    /// Waits until the config has these members alone, each with one consenter.
    pub async fn await_members(&self) {
        let members = self.members();
        let expected = BTreeSet::from_iter(members.iter().map(|member| member.msp_id()));
        let owners = BTreeSet::from_iter(members.iter().map(|member| member.orderer_msp_id()));
        let check = async |member: &Company| -> anyhow::Result<()> {
            let config = member.config().await?;
            let found = config.application().context("no members")?.msp_ids();
            let found = BTreeSet::from_iter(found.map(ToString::to_string));
            ensure!(found == expected, "the members are {found:?}");
            let found = seats::consenters(&config).into_iter().filter_map(|listed| listed.owner);
            let mut found = Vec::from_iter(found.map(|owner| owner.to_string()));
            found.sort();
            ensure!(found.iter().eq(&owners), "the consenters belong to {found:?}");
            let found = config.orderer().context("no orderers")?.orgs.values();
            let found = BTreeSet::from_iter(found.map(|group| group.org.msp_id.to_string()));
            ensure!(found == owners, "the orderers' organizations are {found:?}");
            Ok(())
        };
        self.await_everywhere("the config has the members and their consenters", PATIENCE, check)
            .await;
    }

    /// Waits until a transaction is acknowledged through each member's peer.
    pub async fn commit_everywhere(&self) {
        let commit = async |member: &Company| -> anyhow::Result<()> {
            let key = format!("{}-{}", member.name, self.acknowledged.borrow().len());
            let call = Call::new("asset", "Put", [key.as_str(), key.as_str()]);
            member.network.gateway(0)?.submit(call).await?;
            self.acknowledged.borrow_mut().push(key);
            Ok(())
        };
        self.await_everywhere("a transaction commits", PATIENCE, commit).await;
    }

    /// Runs the plot while clients write, and checks what must hold at its end.
    pub async fn under_load(&self, plot: impl Future<Output = ()>) {
        // A client moves to another member after each failure.
        let connections = Cell::new(0_usize);
        let connect = async |_client: usize| {
            let members = self.members();
            let turn = connections.replace(connections.get() + 1);
            members[turn % members.len()].network.gateway(0)
        };
        let ((), written) = Persistent::during(PACE, connect, plot).await.unwrap();
        println!(
            "\n=== the end, at {:.1?}: {} commits, {} retries, the slowest {:.1?}",
            self.began.elapsed(),
            written.keys.len(),
            written.retries,
            written.slowest
        );
        assert!(!written.keys.is_empty());
        assert_eq!(self.carried_files.get(), 2 * (self.companies.len() - 1));
        self.assert_nothing_lost(written.keys).await;
    }

    /// All members have one chain, with these keys and the keys that the chapters wrote.
    pub async fn assert_nothing_lost(&self, written: Vec<String>) {
        let keys = [written, self.acknowledged.take()].concat();
        until("one chain at all peers", Instant::now() + PATIENCE, async || self.compare().await)
            .await;
        for member in self.members() {
            assert_all_there(&member.network.gateway(0).unwrap(), &keys).await.unwrap();
        }
    }

    async fn compare(&self) -> anyhow::Result<()> {
        let mut tips = BTreeSet::new();
        for member in self.members() {
            let chain = member.peer()?.chain_info(&member.network.channel()?).await?;
            tips.insert((chain.height, chain.current_block_hash));
        }
        ensure!(tips.len() == 1, "the chains end with {tips:?}");
        Ok(())
    }
}

impl Drop for Story {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.companies.iter().for_each(Company::print_state);
            println!("KEEP=1 keeps {}", self.root.path().display());
        }
    }
}

/// Waits until a check passes. At the deadline it fails with the check's last error.
pub async fn until(what: &str, deadline: Instant, check: impl AsyncFn() -> anyhow::Result<()>) {
    loop {
        let checked = timeout(CHECK_LIMIT, Box::pin(check())).await;
        let Err(error) = checked.unwrap_or_else(|_| Err(anyhow!("no answer"))) else { return };
        assert!(Instant::now() < deadline, "waited in vain: {what}: {error:#}");
        sleep(POLL_INTERVAL).await;
    }
}
