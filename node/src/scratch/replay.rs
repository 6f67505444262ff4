//! Runs the transactions of each block against the contracts of a [`Plan`], and keeps the [`Report`].
//!
//! A block's transactions run side by side, each on the state that the ledger's earlier ones have
//! left. So one difference causes no others.

use std::collections::HashMap;
use std::ops::ControlFlow;
use std::os::unix::process::parent_id;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use tokio::runtime::Handle;
use weft_ledger::Ledger;
use weft_ledger::state::KvState;
use weft_replay::{BlockStates, Plan, Reason, Recorded, Report, Transaction, Verdict};
use weft_types::{BlockNumber, ValidationCode};
use weft_validation::comparison::EqualBlock;
use weft_validation::lifecycle::NAMESPACE;
use weft_validation::lifecycle::layout::{NAMESPACES, SEQUENCE, field_key};
use weft_validation::transaction::{Checked, Endorsed, Outcome};

use super::contracts::Contracts;
use super::diagnosis::{Dependence, diagnose};
use super::execution::Execution;

/// Transactions that run at the same time.
const CONCURRENT_RUNS: usize = 32;
/// The transactions that may crash or hang a contract before the replay gives up.
const MAX_LOSSES: u32 = 20;
/// Most functions whose differences are diagnosed. Clients choose their names.
const MAX_DIAGNOSES: usize = 200;
const PARENT_POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Replay {
    plan: Plan,
    ledger: Arc<Ledger>,
    contracts: Arc<Contracts>,
    report: Report,
    losses: u32,
    /// By chaincode and function, from the first difference.
    diagnoses: HashMap<(String, String), Dependence>,
}

impl Replay {
    /// It blocks, as all methods do, on a thread of the runtime that may.
    pub(super) fn start(plan: Plan, ledger: &Arc<Ledger>) -> anyhow::Result<Self> {
        let runtime = Handle::current();
        runtime.spawn(exit_with_parent());
        let contracts = Arc::new(runtime.block_on(Contracts::open(&plan, ledger))?);
        // A contract that does not start should not show only after a long chain.
        if !plan.is_debugged {
            runtime.block_on(contracts.reconnect())?;
        }
        Ok(Self {
            plan,
            ledger: Arc::clone(ledger),
            contracts,
            report: Report::default(),
            losses: 0,
            diagnoses: HashMap::new(),
        })
    }

    /// Replays a block that is not yet committed. It breaks after the last one, which so stays out of
    /// the ledger and can be replayed again at once.
    pub(super) fn run(&mut self, block: EqualBlock<'_>) -> ControlFlow<()> {
        if !self.plan.blocks.contains(&block.number) {
            return ControlFlow::Continue(());
        }
        if let Err(error) = self.run_block(block) {
            self.report.stopped = Some(format!("{error:#}"));
            return ControlFlow::Break(());
        }
        self.report.last_block = Some(block.number);
        match block.number == *self.plan.blocks.end() {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    }

    /// Stops the contracts, and writes the report.
    pub(super) fn finish(self) -> anyhow::Result<()> {
        Handle::current().block_on(self.contracts.stop());
        let file = self.plan.report_file();
        std::fs::write(&file, serde_json::to_vec(&self.report)?)
            .with_context(|| format!("failed to write {}", file.display()))
    }

    fn run_block(&mut self, block: EqualBlock<'_>) -> anyhow::Result<()> {
        let mut states = BlockStates::new(block.number, self.ledger.state());
        let mut chosen = Vec::new();
        let last_chosen = block.transactions.iter().rposition(|one| self.chooses(one));
        let up_to_last = block.transactions.iter().take(last_chosen.map_or(0, |last| last + 1));
        for (position, (checked, code)) in up_to_last.zip(block.codes).enumerate() {
            let is_chosen = self.chooses(checked);
            let Some(endorsed) = endorsed(checked).filter(|_| *code == ValidationCode::Valid)
            else {
                self.report.invalid += u64::from(is_chosen);
                continue;
            };
            states.add(position, &endorsed.rwset, self.ledger.indexes())?;
            chosen.extend(is_chosen.then_some((position, &checked.tx_id, endorsed)));
        }
        let mut executions = Vec::new();
        for (position, tx_id, endorsed) in chosen {
            let envelope = block.envelopes[position].clone();
            let state = states.before(position);
            executions.extend(self.prepare(block.number, tx_id, envelope, endorsed, state));
        }
        Handle::current().block_on(self.execute(block.number, executions))
    }

    fn chooses(&self, checked: &Checked) -> bool {
        let is_named = self.plan.tx_id.as_ref().is_none_or(|id| *id == checked.tx_id);
        is_named && endorsed(checked).is_some_and(|one| has_run(one, &self.plan.chaincode))
    }

    /// Counts a transaction that cannot run.
    fn prepare(
        &mut self,
        block: BlockNumber,
        tx_id: &str,
        envelope: Bytes,
        endorsed: &Endorsed,
        state: KvState,
    ) -> Option<Arc<Execution>> {
        let chaincode = &endorsed.chaincode;
        let recorded = Recorded::read(self.ledger.suite(), envelope, endorsed.rwset.clone());
        let function = recorded.as_ref().map(Recorded::function).unwrap_or_default();
        let diagnosis = self.diagnoses.get(&(chaincode.clone(), function.clone()));
        let (reason, version) = match recorded {
            Err(_) => (Reason::Unreadable, String::new()),
            Ok(recorded) if self.plan.skips(&function) => (Reason::Skipped, recorded.version),
            Ok(recorded) if diagnosis == Some(&Dependence::Transient) => {
                (Reason::Transient, recorded.version)
            }
            Ok(recorded) if !self.plan.has_contract(chaincode) => {
                (Reason::OtherCaller, recorded.version)
            }
            Ok(recorded) => {
                return Some(Arc::new(Execution {
                    ledger: Arc::clone(&self.ledger),
                    contracts: Arc::clone(&self.contracts),
                    chaincode: chaincode.clone(),
                    tx_id: tx_id.to_owned(),
                    recorded,
                    state,
                }));
            }
        };
        let transaction = Transaction { tx_id: tx_id.to_owned(), block, version };
        self.report.add(chaincode, &function, &transaction, Verdict::Apart(reason));
        None
    }

    async fn execute(
        &mut self,
        block: BlockNumber,
        executions: Vec<Arc<Execution>>,
    ) -> anyhow::Result<()> {
        if executions.is_empty() {
            return Ok(());
        }
        let mut verdicts = vec![None; executions.len()];
        if executions.len() > 1 && !self.plan.is_debugged {
            self.contracts.reconnect().await?;
            verdicts = judge_together(&executions).await?;
            if verdicts.contains(&None) {
                self.contracts.stop().await;
            }
        }
        for (execution, verdict) in executions.iter().zip(verdicts) {
            let verdict = match verdict {
                Some(verdict) => verdict,
                None => self.run_alone(execution).await?,
            };
            self.count(block, execution, verdict).await?;
        }
        Ok(())
    }

    async fn run_alone(&mut self, execution: &Execution) -> anyhow::Result<Verdict> {
        ensure!(self.losses < MAX_LOSSES, "{MAX_LOSSES} transactions crashed or hung the contract");
        let (verdict, is_lost) = execution.run_alone(execution.recorded.proposal()).await?;
        self.losses += u32::from(is_lost);
        Ok(verdict)
    }

    async fn count(
        &mut self,
        block: BlockNumber,
        execution: &Execution,
        mut verdict: Verdict,
    ) -> anyhow::Result<()> {
        let Execution { chaincode, tx_id, recorded, .. } = execution;
        let dependence = match verdict {
            Verdict::Different(_) => self.dependence(execution, &verdict).await?,
            _ => Dependence::Ledger,
        };
        if dependence == Dependence::Transient {
            verdict = Verdict::Apart(Reason::Transient);
        }
        let version = recorded.version.clone();
        let transaction = Transaction { tx_id: tx_id.clone(), block, version };
        let function = self.report.add(chaincode, &recorded.function(), &transaction, verdict);
        function.is_nondeterministic |= dependence == Dependence::Chance;
        Ok(())
    }

    async fn dependence(
        &mut self,
        execution: &Execution,
        verdict: &Verdict,
    ) -> anyhow::Result<Dependence> {
        let function = (execution.chaincode.clone(), execution.recorded.function());
        if let Some(known) = self.diagnoses.get(&function) {
            return Ok(*known);
        }
        if self.plan.is_debugged || self.diagnoses.len() >= MAX_DIAGNOSES {
            return Ok(Dependence::Ledger);
        }
        let dependence = diagnose(execution, verdict, &self.plan.words).await?;
        self.diagnoses.insert(function, dependence);
        Ok(dependence)
    }
}

/// `None` for the runs that a lost contract has ended or prevented.
async fn judge_together(executions: &[Arc<Execution>]) -> anyhow::Result<Vec<Option<Verdict>>> {
    let is_lost = Arc::new(AtomicBool::new(false));
    let spawn = |execution: &Arc<Execution>| {
        let execution = Arc::clone(execution);
        let is_lost = Arc::clone(&is_lost);
        tokio::spawn(async move {
            if is_lost.load(Ordering::Relaxed) {
                return None;
            }
            let run = execution.run(execution.recorded.proposal()).await;
            is_lost.fetch_or(run.is_err(), Ordering::Relaxed);
            Some(execution.judge(&run.ok()?))
        })
    };
    let joined = stream::iter(executions).map(spawn).buffered(CONCURRENT_RUNS);
    let joined: Vec<_> = joined.collect().await;
    joined.into_iter().collect::<Result<_, _>>().context("an internal error in a run")
}

/// A peer reads the definition of each chaincode that it runs, also of one that another calls.
fn has_run(transaction: &Endorsed, chaincode: &str) -> bool {
    let has_read_definition = || {
        let key = field_key(NAMESPACES, chaincode, SEQUENCE);
        let definitions = transaction.rwset.namespace(NAMESPACE);
        definitions.is_some_and(|part| part.public.reads.iter().any(|read| read.key == key))
    };
    transaction.chaincode == chaincode
        || transaction.chaincode != NAMESPACE && has_read_definition()
}

fn endorsed(checked: &Checked) -> Option<&Endorsed> {
    match &checked.outcome {
        Outcome::Endorsed(Ok(endorsed)) => Some(endorsed),
        _ => None,
    }
}

/// The end of the input does not end a wait for a contract.
async fn exit_with_parent() {
    let parent = parent_id();
    while parent_id() == parent {
        tokio::time::sleep(PARENT_POLL_INTERVAL).await;
    }
    std::process::exit(1);
}
