//! Supervision of a local network, by `weft up` in the foreground or by a process of its own, and
//! the network's end.

mod editing;
pub(crate) mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::{Instant, sleep};
use weft_base::{Backoff, Restarts};
use weft_model::text::report;
use weft_rpc::clock;
use weft_types::Timestamp;

use self::watch::Watch;
use crate::directory::deletion;
use crate::directory::layout::Layout;
use crate::directory::lock::Lock;
use crate::directory::state::{Started, State, Supervisor};
use crate::error::LocalError;
use crate::manifest::owners::{own_organizations, shares_a_channel};
use crate::manifest::read_manifest;
use crate::network::LocalNetwork;
use crate::network::programs::{self, LOOK, STOP_PATIENCE, stop_all};
use crate::network::survey::absolute;
use crate::nodes::hangs::{self, HangWatch};
use crate::process::{ProcessId, Program, logs};
use crate::progress::{Contracts, Progress, Silent};
use crate::runner::Runner;
use crate::turns::schedule::Turns;
use crate::wait::unless;

/// How often certificates are checked, unless they are renewed at shorter notice.
const RENEWAL: Duration = Duration::from_secs(3600);
/// Time for the lock to get free before a renewal or a rebuild is put off to the next round.
const LOCK_PATIENCE: Duration = Duration::from_secs(1);
/// Pauses before a program that keeps exiting is restarted.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// Why supervision has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The network was stopped.
    Stopped,
    /// Another `weft` looks after it.
    TakenOver,
}

/// Restarts ended and hung programs, renews certificates, keeps logs bounded and takes turns on shared
/// channels, until `weft down` stops the network, another `weft` takes over, or this future is
/// dropped. With `watch`, contracts whose sources change are restarted, or built again.
///
/// Each round reads the folder again, so that another `weft up` may change the network at any time;
/// this one waits meanwhile.
///
/// # Errors
/// [`LocalError`] when the folder cannot be found.
pub async fn supervise(
    folder: &Path,
    weft: &Path,
    progress: Arc<dyn Progress>,
    watch: bool,
) -> Result<End, LocalError> {
    let layout = Layout::new(absolute(folder)?);
    // The command that started this process records it first.
    drop(Lock::take_last(&layout, Duration::MAX).await?);
    let mut supervision = Supervision {
        renewal: Renewal::from_now(&layout),
        layout,
        weft,
        progress,
        pauses: BTreeMap::new(),
        hangs: HangWatch::default(),
        watch: watch.then(Watch::default),
        turns: Turns::default(),
    };
    loop {
        match supervision.look().await {
            Ok(Some(end)) => return Ok(end),
            Ok(None) => sleep(LOOK).await,
            Err(error) => {
                supervision.progress.note(&report(&error));
                sleep(BACKOFF.longest).await;
            }
        }
    }
}

/// A program that has ended, and when it may start again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Pause {
    began: Instant,
    length: Duration,
    restarts: Restarts,
    /// Whether it was started again since.
    over: bool,
}

impl Pause {
    /// The pause after an end at `now`. The first end is followed by a start at once.
    fn after(last: Option<Pause>, now: Instant) -> Pause {
        let mut restarts = last.map(|last| last.restarts).unwrap_or_default();
        let started = last.map_or(now, |last| last.began + last.length);
        let length = match restarts.record_failure(now.saturating_duration_since(started)) {
            0 => Duration::ZERO,
            earlier_failures => BACKOFF.delay(earlier_failures - 1),
        };
        Pause { began: now, length, restarts, over: false }
    }
}

/// When certificates are checked next. They follow the wall clock, which a timer does not: a machine
/// sleeps, and its clock is set.
#[derive(Clone, Copy, Debug)]
struct Renewal {
    last: Timestamp,
    period: Duration,
}

impl Renewal {
    fn from_now(layout: &Layout) -> Renewal {
        let network = read_manifest(&[layout.manifest()]).map(|read| read.network).ok();
        let notices = network.iter().flat_map(|network| {
            let members = own_organizations(network).map(|org| org.certificates.renew_before);
            members.chain([network.ordering.certificates.renew_before])
        });
        // Three tries before a certificate expires.
        let period = notices.map(|notice| notice / 3).fold(RENEWAL, Duration::min);
        Renewal { last: clock::now(), period }
    }

    fn is_due(self, now: Timestamp) -> bool {
        now.since(self.last).is_none_or(|passed| passed >= self.period)
    }
}

struct Supervision<'a> {
    layout: Layout,
    weft: &'a Path,
    progress: Arc<dyn Progress>,
    /// By program; of those that have ended.
    pauses: BTreeMap<String, Pause>,
    hangs: HangWatch,
    /// `None` when contracts are not watched.
    watch: Option<Watch>,
    renewal: Renewal,
    turns: Turns,
}

impl Supervision<'_> {
    async fn look(&mut self) -> Result<Option<End>, LocalError> {
        let state = match State::load(&self.layout)? {
            Some(state) if state.is_supervised_here() => state,
            Some(state) if state.running_supervisor().is_some() => return Ok(Some(End::TakenOver)),
            _ => return Ok(Some(End::Stopped)),
        };
        // A log that cannot be cut is no reason to stop.
        let _ = logs::bound(&self.layout.supervisor_log(), logs::MAX_BYTES);
        self.rebuild_changed(&state).await;
        let changed = self.changed_programs(&state).await;
        self.stop_hung(&state).await;
        for (key, started) in &state.programs {
            let process = state.processes.get(key).copied();
            if key.starts_with("chaincode/") {
                let _ = logs::bound(&started.program.log, logs::MAX_BYTES);
                if changed.contains(key) {
                    self.progress.note(&format!("{} has changed: restarts", started.program.name));
                    self.pauses.remove(key);
                    while !self.restart(key, process).await {
                        sleep(LOOK).await;
                    }
                    continue;
                }
            }
            if !process.is_some_and(ProcessId::is_running) {
                self.mend(key, process, started).await;
            }
        }
        if let Some(Err(error)) = self.watch.as_mut().map(|watch| watch.hold_calls(&self.layout)) {
            self.progress.note(&report(&error));
        }
        if self.renewal.is_due(clock::now()) || self.turns.needs_run(&state) {
            self.renew(&state).await;
        }
        if self.turns.is_due(&self.layout) {
            self.take_turn().await?;
        }
        Ok(None)
    }

    /// Takes a turn on the shared channels. Another owner's node may keep it waiting, so it ends when
    /// a program is to be restarted.
    async fn take_turn(&mut self) -> Result<(), LocalError> {
        let Some(state) = State::load(&self.layout)? else { return Ok(()) };
        let mut running = Vec::new();
        let mut restarts = Vec::new();
        for key in state.programs.keys() {
            let process = state.processes.get(key).copied().filter(|process| process.is_running());
            match (process, self.pauses.get(key)) {
                (Some(process), _) => running.push(process),
                (None, Some(pause)) if !pause.over => restarts.push(pause.began + pause.length),
                (None, _) => return Ok(()),
            }
        }
        let interruption = restart_due(running, restarts.into_iter().min());
        self.turns.take(&self.layout, self.weft, &self.progress, interruption).boxed().await;
        Ok(())
    }

    /// Stops the contracts on which a peer has given up. They are restarted like any that has ended.
    async fn stop_hung(&mut self, state: &State) {
        for hung in self.hangs.poll(&self.layout, state).await {
            self.progress.note(&format!("{} has stopped answering", hung.program.name));
            if let Err(error) = hung.process.stop(&hung.program.name, hangs::STOP_PATIENCE).await {
                self.progress.note(&report(&error));
            }
        }
    }

    async fn changed_programs(&mut self, state: &State) -> BTreeSet<String> {
        let Some(watch) = &mut self.watch else { return BTreeSet::new() };
        watch.changed_programs(&self.layout, state, self.progress.as_ref()).await
    }

    /// Deploys the contracts from source whose files have changed.
    async fn rebuild_changed(&mut self, state: &State) {
        let Some(watch) = &mut self.watch else { return };
        watch.follow_manifest(&self.layout, state);
        for contract in watch.changed_packages(state) {
            match (self.rebuild(&contract).await, &mut self.watch) {
                (Ok(()), _) => {}
                (Err(LocalError::Locked { .. }), Some(watch)) => watch.repeat(&contract),
                (Err(error), _) => self.progress.note(&report(&error)),
            }
        }
    }

    async fn rebuild(&self, contract: &str) -> Result<(), LocalError> {
        let (mut draft, lock) = self.draft().await?;
        draft.progress = Arc::new(Contracts(self.progress.clone()));
        editing::deploy_edit(draft, contract, lock).await
    }

    /// The network of the manifest that was last brought up, and the lock that a run on it needs.
    async fn draft(&self) -> Result<(LocalNetwork, Lock), LocalError> {
        let lock = Lock::take_last(&self.layout, LOCK_PATIENCE).await?;
        let read = read_manifest(&[self.layout.manifest()])?;
        let mut draft = LocalNetwork::recorded(&self.layout, &read, self.weft, Arc::new(Silent))?;
        // The command that had the lock may have stopped the network.
        if !draft.state.is_supervised_here() {
            return Err(LocalError::Locked { folder: self.layout.root().to_owned() });
        }
        draft.takes_turns = shares_a_channel(&self.layout, &draft.network);
        Ok((draft, lock))
    }

    /// Starts a program again that has ended, when its pause is over.
    async fn mend(&mut self, key: &str, process: Option<ProcessId>, started: &Started) {
        let now = Instant::now();
        let last = self.pauses.get(key).copied();
        let pause = match last {
            Some(pause) if !pause.over => pause,
            // Another `weft` is stopping or replacing the program: it has not failed.
            _ if !self.is_left_alone(key, process) => return,
            _ => {
                let pause = Pause::after(last, now);
                self.pauses.insert(key.to_owned(), pause);
                let when = match pause.length.as_secs() {
                    0 => "restarts".to_owned(),
                    seconds => format!("restarts in {seconds} s"),
                };
                let said = match key.starts_with("chaincode/") {
                    true => started.error_and_log(),
                    false => started.last_words(5),
                };
                let said = said.replace('\n', "\n    ");
                self.progress.note(&format!("{} ended: {when}\n    {said}", started.program.name));
                pause
            }
        };
        if now >= pause.began + pause.length {
            self.restart(key, process).await;
        }
    }

    /// Whether no other `weft` is changing the network, or has changed this program since it was
    /// `seen`. A restart reports what cannot be read.
    fn is_left_alone(&self, key: &str, seen: Option<ProcessId>) -> bool {
        match self.lock_if_unchanged(key, seen) {
            Ok(locked) => locked.is_some(),
            Err(error) => !matches!(error, LocalError::Locked { .. }),
        }
    }

    fn lock_if_unchanged(
        &self,
        key: &str,
        seen: Option<ProcessId>,
    ) -> Result<Option<(Lock, State)>, LocalError> {
        let lock = Lock::take_now(&self.layout)?;
        let state = State::load(&self.layout)?.filter(State::is_supervised_here);
        let state = state.filter(|state| state.processes.get(key).copied() == seen);
        Ok(state.map(|state| (lock, state)))
    }

    /// Restarts a program, unless another `weft` has done so since it was `process`; `false` while
    /// another one changes the network.
    async fn restart(&mut self, key: &str, process: Option<ProcessId>) -> bool {
        match self.try_restart(key, process).await {
            Ok(()) => {}
            Err(LocalError::Locked { .. }) => return false,
            Err(error) => self.progress.note(&report(&error)),
        }
        if let Some(pause) = self.pauses.get_mut(key) {
            pause.over = true;
        }
        true
    }

    async fn try_restart(&self, key: &str, seen: Option<ProcessId>) -> Result<(), LocalError> {
        let Some((_lock, mut state)) = self.lock_if_unchanged(key, seen)? else { return Ok(()) };
        let Some(started) = state.programs.get(key).cloned() else { return Ok(()) };
        programs::start(&self.layout, &mut state, key, started.program).await
    }

    /// Runs `weft up` again: it renews certificates, also in the channels' configs, and does what a
    /// turn cannot. It gives way to a command, and then stays due.
    async fn renew(&mut self, state: &State) {
        let renewal = Renewal::from_now(&self.layout);
        let renewed = unless(self.bring_up().boxed(), Lock::wanted(&self.layout)).await;
        match renewed {
            None | Some(Err(LocalError::Locked { .. })) => return,
            Some(Err(error)) => self.progress.note(&report(&error)),
            Some(Ok(())) => {}
        }
        self.renewal = renewal;
        self.turns.record_run(state);
    }

    async fn bring_up(&self) -> Result<(), LocalError> {
        let (draft, lock) = self.draft().await?;
        Runner::reopen(draft, lock)?.bring_up().await.map(drop)
    }
}

/// Ends when one of the `running` processes has ended, or at the time of the next `restart`.
async fn restart_due(running: Vec<ProcessId>, restart: Option<Instant>) {
    loop {
        sleep(LOOK).await;
        let has_ended = running.iter().any(|process| !process.is_running());
        if has_ended || restart.is_some_and(|due| Instant::now() >= due) {
            return;
        }
    }
}

/// Leaves a process that looks after the running network in `folder`, in place of an earlier one.
/// There is none for a network that does not run, or that a `weft up` in a terminal looks after.
///
/// # Errors
/// [`LocalError`] when it cannot be started or recorded.
pub async fn leave_supervisor(folder: &Path, weft: &Path) -> Result<(), LocalError> {
    let layout = Layout::new(absolute(folder)?);
    // Read before the lock file is created: a newer directory must stay untouched.
    if State::load(&layout)?.is_none() {
        return Ok(());
    }
    let _lock = Lock::take(&layout)?;
    let Some(mut state) = State::load(&layout)? else { return Ok(()) };
    match state.running_supervisor() {
        Some(Supervisor { detached: false, .. }) => return Ok(()),
        Some(Supervisor { process, .. }) => process.stop(SUPERVISOR, STOP_PATIENCE).await?,
        None => {}
    }
    if state.processes.is_empty() {
        return Ok(());
    }
    let root = layout.root().display().to_string();
    let program = Program {
        name: SUPERVISOR.to_owned(),
        command: vec![weft.display().to_string(), "--dir".to_owned(), root, "supervise".to_owned()],
        env: Vec::new(),
        folder: layout.root().to_owned(),
        log: layout.supervisor_log(),
    };
    state.supervisor = Some(Supervisor { process: program.spawn()?, detached: true });
    Ok(state.save(&layout)?)
}

/// Name of the process that looks after a network, for messages and `weft logs`.
pub const SUPERVISOR: &str = "supervisor";

/// Stops every process of the network in `folder`; with `delete`, its folder goes as well.
/// Returns how many were stopped.
///
/// # Errors
/// [`LocalError::NoNetwork`], or naming the process that does not end.
pub async fn down(folder: &Path, delete: bool) -> Result<usize, LocalError> {
    let layout = Layout::new(absolute(folder)?);
    let no_network = || LocalError::NoNetwork { folder: layout.root().to_owned() };
    let state = State::load(&layout)?.ok_or_else(no_network)?;
    // It would start again what is stopped.
    if let Some(Supervisor { process, detached: true }) = state.running_supervisor() {
        process.stop(SUPERVISOR, STOP_PATIENCE).await?;
    }
    let lock = Lock::take(&layout)?;
    let mut state = State::load(&layout)?.ok_or_else(no_network)?;
    let stopped = stop_all(&layout, &mut state).await?;
    drop(lock);
    if delete {
        deletion::delete(&layout)?;
    }
    Ok(stopped)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wait::Patience;

    #[test]
    fn a_program_that_keeps_ending_is_started_less_and_less_often() {
        let mut now = Instant::now();
        let mut last = None;
        let mut lengths = Vec::new();
        for ran in [0, 1, 1, 1, 1, 1, 1, 1, 1, 59, 61] {
            now += Duration::from_secs(ran);
            let pause = Pause::after(last, now);
            now += pause.length;
            lengths.push(pause.length.as_secs());
            last = Some(Pause { over: true, ..pause });
        }
        assert_eq!(lengths, [0, 1, 2, 4, 8, 16, 32, 60, 60, 60, 0]);
    }

    const KEY: &str = "chaincode/supply.asset";

    /// Waits until the contract's program has started again since it was `before`, and has said just
    /// this.
    async fn restarted(layout: &Layout, before: ProcessId, words: &str) -> ProcessId {
        let mut patience = Patience::new(Duration::from_secs(20));
        loop {
            let state = State::load(layout).unwrap().unwrap();
            let now = state.processes.get(KEY).filter(|now| **now != before);
            match now.filter(|_| state.programs[KEY].last_words(9) == words) {
                Some(now) => return *now,
                None => assert!(patience.lasts().await, "{words}: {state:#?}"),
            }
        }
    }

    #[tokio::test]
    async fn a_contract_that_ends_or_has_new_sources_is_started_again() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().join("net"));
        let says = |word: &str| {
            let script = format!("echo {word}; exec sleep 60");
            std::fs::write(folder.path().join("asset.sh"), script).unwrap();
        };
        says("one");
        let program = Program {
            name: "chaincode asset".to_owned(),
            command: ["sh", "asset.sh"].map(str::to_owned).to_vec(),
            env: Vec::new(),
            folder: folder.path().to_owned(),
            log: layout.root().join("chaincode.log"),
        };
        let own = ProcessId::current().map(|process| Supervisor { process, detached: false });
        let mut state = State { supervisor: own, ..State::default() };
        programs::start(&layout, &mut state, KEY, program).await.unwrap();
        let root = layout.root().to_owned();
        let supervised = tokio::spawn(async move {
            supervise(&root, Path::new("weft"), Arc::new(Silent), true).await
        });

        let first = state.processes[KEY];
        first.stop("asset", STOP_PATIENCE).await.unwrap();
        let second = restarted(&layout, first, "one").await;
        says("two");
        restarted(&layout, second, "two").await;
        assert_eq!(down(layout.root(), false).await.unwrap(), 1);
        assert_eq!(supervised.await.unwrap().unwrap(), End::Stopped);
    }

    #[derive(Default)]
    struct Notes(std::sync::Mutex<Vec<String>>);

    impl Progress for Notes {
        fn done(&self, _subject: &str, _outcome: &str, _took: Duration) {}

        fn note(&self, text: &str) {
            self.0.lock().unwrap().push(text.to_owned());
        }
    }

    #[tokio::test]
    async fn a_program_that_another_weft_stops_is_not_reported() {
        let dir = tempfile::tempdir().unwrap();
        let layout = Layout::new(dir.path().join("net"));
        let program = Program {
            name: "chaincode asset".to_owned(),
            command: ["sleep", "60"].map(str::to_owned).to_vec(),
            env: Vec::new(),
            folder: dir.path().to_owned(),
            log: layout.root().join("chaincode.log"),
        };
        let own = ProcessId::current().map(|process| Supervisor { process, detached: false });
        let mut state = State { supervisor: own, ..State::default() };
        programs::start(&layout, &mut state, KEY, program).await.unwrap();
        let notes = Arc::new(Notes::default());
        let mut supervision = Supervision {
            layout: layout.clone(),
            weft: Path::new("weft"),
            progress: notes.clone(),
            pauses: BTreeMap::new(),
            hangs: HangWatch::default(),
            watch: None,
            renewal: Renewal::from_now(&layout),
            turns: Turns::default(),
        };

        let lock = Lock::take(&layout).unwrap();
        state.processes[KEY].stop("asset", STOP_PATIENCE).await.unwrap();
        supervision.look().await.unwrap();
        assert_eq!(*notes.0.lock().unwrap(), [""; 0]);

        drop(lock);
        // A child of another test may hold the lock's file for a moment.
        let mut patience = Patience::new(Duration::from_secs(20));
        while notes.0.lock().unwrap().is_empty() {
            assert!(patience.lasts().await);
            supervision.look().await.unwrap();
        }
        down(layout.root(), false).await.unwrap();
        assert!(notes.0.lock().unwrap()[0].starts_with("chaincode asset ended: restarts"));
    }

    /// What is due is issued before the nodes are started, which cannot be here.
    #[tokio::test]
    async fn certificates_are_issued_when_their_check_is_due() {
        let folder = tempfile::tempdir().unwrap();
        let manifest = folder.path().join("network.yaml");
        std::fs::write(&manifest, include_str!("../../../../examples/basic.yaml")).unwrap();
        let weft = folder.path().join("weft");
        std::fs::write(folder.path().join("weft-node"), "").unwrap();
        let options = crate::UpOptions {
            manifest: vec![manifest],
            manifest_folder: None,
            folder: folder.path().join("net"),
            weft: weft.clone(),
        };
        let mut runner = Runner::prepare(&options, Arc::new(Silent)).unwrap();
        runner.supervise().unwrap();
        let layout = runner.layout().clone();
        drop(runner);
        let certificate = layout.user("org1", "admin").join("tls/client.crt");
        std::fs::remove_file(&certificate).unwrap();

        let mut supervision = Supervision {
            renewal: Renewal::from_now(&layout),
            layout,
            weft: &weft,
            progress: Arc::new(Silent),
            pauses: BTreeMap::new(),
            hangs: HangWatch::default(),
            watch: None,
            turns: Turns::default(),
        };
        supervision.look().await.unwrap();
        assert!(!certificate.exists());
        // The machine has slept; the clock was set back.
        for last in [clock::now().saturating_sub(RENEWAL), clock::now().saturating_add(RENEWAL)] {
            supervision.renewal.last = last;
            supervision.look().await.unwrap();
            std::fs::remove_file(&certificate).unwrap();
        }
    }
}
