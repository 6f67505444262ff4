//! One run of a committed transaction, on the state just before it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use weft_blocking::Blocking;
use weft_ledger::rwset::TxRwSet;
use weft_ledger::state::KvState;
use weft_ledger::{Ledger, Simulator};
use weft_peer::endorser::ERROR_THRESHOLD;
use weft_protos::peer::SignedProposal;
use weft_replay::{Effects, Reason, Recorded, Run, Verdict, judge};
use weft_runtime::{Call, ExecuteError, LedgerState, Outcome};

use super::contracts::Contracts;
use super::host::ReplayHost;

/// A transaction that can run again.
pub(super) struct Execution {
    pub ledger: Arc<Ledger>,
    pub contracts: Arc<Contracts>,
    pub chaincode: String,
    pub tx_id: String,
    pub recorded: Recorded,
    pub state: KvState,
}

/// A contract has crashed or hung during a run, perhaps for the sake of another transaction.
pub(super) struct Lost {
    has_timed_out: bool,
}

impl Execution {
    pub(super) fn judge(&self, run: &Run) -> Verdict {
        judge(&self.recorded.effects, run, self.ledger.suite())
    }

    /// Runs it beside no other, so that a crash or a hang is its own failure. `true` then.
    pub(super) async fn run_alone(
        &self,
        proposal: SignedProposal,
    ) -> anyhow::Result<(Verdict, bool)> {
        self.contracts.reconnect().await?;
        let Lost { has_timed_out } = match self.run(proposal).await {
            Ok(run) => return Ok((self.judge(&run), false)),
            Err(lost) => lost,
        };
        let failure = match self.contracts.stop().await {
            _ if has_timed_out => "the contract gave no answer in time".to_owned(),
            Some(error) => format!("the contract crashed: {error}"),
            None => "the contract ended without an answer".to_owned(),
        };
        Ok((self.judge(&Run { failure: Some(failure), ..Run::default() }), true))
    }

    /// The verdict on a further run, straight after the last.
    pub(super) async fn repeat(&self, proposal: SignedProposal) -> anyhow::Result<Verdict> {
        self.contracts.prepare_repeat().await;
        Ok(self.run_alone(proposal).await?.0)
    }

    pub(super) async fn run(&self, proposal: SignedProposal) -> Result<Run, Lost> {
        let channel = self.ledger.channel_id().as_str();
        let has_lacked = Arc::new(AtomicBool::new(false));
        let mut state = LedgerState::new(Arc::clone(&self.ledger), &self.tx_id, true)
            .noting_lacks(Arc::clone(&has_lacked))
            .noting_rows();
        *state.simulator() = Simulator::new(self.state.clone(), *self.ledger.query_limits());
        let mut state = Blocking::new(state);
        let host = ReplayHost::new(&self.contracts, channel);
        let call = Call {
            channel_id: channel.to_owned(),
            tx_id: self.tx_id.clone(),
            chaincode: self.chaincode.clone(),
            input: self.recorded.input.clone(),
            proposal: Some(proposal),
            creator: self.recorded.creator.clone(),
            ..Call::default()
        };
        let outcome = self.contracts.runtime().invoke(call, &mut state, &host).await;
        let outcome = outcome.map_err(|error| error.source);
        // The loss of a contract that another one has called shows only as that one's error.
        let has_timed_out = matches!(outcome, Err(ExecuteError::Timeout));
        let is_cut_off = matches!(outcome, Err(ExecuteError::StreamTerminated));
        if has_timed_out || is_cut_off || !self.contracts.are_connected() {
            return Err(Lost { has_timed_out });
        }
        let lacks_state = has_lacked.load(Ordering::Relaxed);
        Ok(state.finish(|state| concluded(outcome, state, &host, lacks_state)).await)
    }
}

fn concluded(
    outcome: Result<Outcome, ExecuteError>,
    state: LedgerState,
    host: &ReplayHost<'_>,
    lacks_state: bool,
) -> Run {
    let lacks_private = state.has_queried_private() || lacks_state && host.has_used_collection();
    let lacks = (host.lacks())
        .or(lacks_private.then_some(Reason::Private))
        .or(lacks_state.then_some(Reason::History));
    let rows_found = state.rows_found().cloned().unwrap_or_default();
    let histories_read = state.histories_read().clone();
    let rwset = TxRwSet::from_proto(state.finish().public);
    debug_assert!(rwset.is_ok(), "a simulation's own results can be read");
    let mut effects = Effects { rwset: rwset.unwrap_or_default(), ..Effects::default() };
    let failure = match outcome {
        Ok(Outcome { response, .. }) if response.status >= ERROR_THRESHOLD => {
            Some(response.message)
        }
        Ok(Outcome { response, event, .. }) => {
            effects.response = response;
            effects.event = event.unwrap_or_default();
            None
        }
        Err(ExecuteError::Failure(text)) => Some(text),
        Err(other) => Some(other.to_string()),
    };
    Run { effects, failure, lacks, rows_found, histories_read }
}
