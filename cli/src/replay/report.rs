//! The answer of `weft replay`, as text and for programs.

use std::fmt::{self, Display, Formatter};
use std::ops::RangeInclusive;

use serde::Serialize;
use weft_client::inspect::printable;
use weft_replay::{
    Apart, Counts, Finding, Function, Part, Place, Reason, Report, Side, Transaction,
};
use weft_types::BlockNumber;
use weft_validation::comparison::DefinedChaincode;

use super::args::ReplayArgs;
use super::network::History;
use crate::answer::CommandError;
use crate::table::Table;

/// Most places of one function that the text shows.
const SHOWN_PLACES: usize = 5;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Answer {
    verdict: Verdict,
    channel: String,
    chaincode: String,
    first_block: BlockNumber,
    #[serde(flatten)]
    report: Report,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Verdict {
    /// Every valid transaction is equal.
    Equal,
    /// None differs, but some were not replayed.
    Partial,
    Different,
    /// It stopped early, or could compare no transaction.
    Incomplete,
}

impl Answer {
    pub(super) fn new(
        history: &History,
        blocks: RangeInclusive<BlockNumber>,
        report: Report,
    ) -> Self {
        let Counts { equal, different, not_replayed } = report.counts;
        let verdict = if different > 0 {
            Verdict::Different
        } else if report.stopped.is_some() || equal == 0 {
            Verdict::Incomplete
        } else if not_replayed > 0 {
            Verdict::Partial
        } else {
            Verdict::Equal
        };
        Self {
            verdict,
            channel: history.channel.to_string(),
            chaincode: history.chaincode.clone(),
            first_block: *blocks.start(),
            report,
        }
    }

    /// Fails if there was no valid transaction to replay, and says why.
    pub(super) fn check_found(
        &self,
        args: &ReplayArgs,
        defined: &[DefinedChaincode],
    ) -> Result<(), CommandError> {
        let Self { chaincode, channel, report, .. } = self;
        if !report.functions.is_empty() {
            return Ok(());
        }
        if let Some(cause) = &report.stopped {
            return Err(format!("the replay stopped: {cause}").into());
        }
        let names = Vec::from_iter(defined.iter().map(|one| one.name.as_str()));
        let text = match &args.tx {
            Some(id) if report.invalid > 0 => {
                format!("the transaction is invalid, so it changed nothing: see `weft tx {id}`")
            }
            Some(_) => format!("the transaction does not run {chaincode}; choose with --chaincode"),
            None if names.is_empty() || names.contains(&chaincode.as_str()) => {
                format!("{chaincode} has no valid transaction in {}", self.blocks())
            }
            None => {
                format!("{channel} has no chaincode {chaincode:?}; it has: {}", names.join(", "))
            }
        };
        Err(text.into())
    }

    /// What decides the exit code.
    pub(super) fn result(&self, is_strict: bool) -> Result<(), CommandError> {
        let Counts { different, not_replayed, .. } = self.report.counts;
        let text = match (self.verdict, &self.report.stopped) {
            (_, Some(cause)) => format!("the replay stopped early: {cause}"),
            (Verdict::Different, _) => {
                format!("the contract differs from the ledger in {}", transactions(different))
            }
            (Verdict::Incomplete, _) => "no transaction could be replayed faithfully".to_owned(),
            (Verdict::Partial, _) if is_strict => {
                format!("{} could not be replayed faithfully", transactions(not_replayed))
            }
            (Verdict::Equal | Verdict::Partial, _) => return Ok(()),
        };
        Err(text.into())
    }

    fn blocks(&self) -> String {
        match self.report.last_block.filter(|last| *last > self.first_block) {
            Some(last) => format!("blocks {} to {last}", self.first_block),
            None => format!("block {}", self.first_block),
        }
    }

    fn name_of(&self, function: &Function) -> String {
        let name = if function.name.is_empty() { "(no name)" } else { &function.name };
        match function.chaincode == self.chaincode {
            true => printable(name),
            false => printable(&format!("{name} of {}", function.chaincode)),
        }
    }

    fn table(&self) -> String {
        let mut table = Table::new(&["FUNCTION", ">EQUAL", ">DIFFERENT", ">NOT REPLAYED"]);
        for function in &self.report.functions {
            let Counts { equal, different, not_replayed } = function.counts;
            let counts = [equal, different, not_replayed].map(|count| count.to_string());
            table.row([self.name_of(function)].into_iter().chain(counts).collect());
        }
        table.render()
    }

    fn write_differences(&self, out: &mut Formatter<'_>, function: &Function) -> fmt::Result {
        let name = self.name_of(function);
        writeln!(out, "\n{name} differs in {}", transactions(function.counts.different))?;
        for Finding { difference, transactions: count, first } in
            function.differences.iter().take(SHOWN_PLACES)
        {
            writeln!(out, "  {}: {}", self.place(&difference.place), transactions(*count))?;
            if difference.place.part != Part::Failure {
                writeln!(out, "    ledger  {}", side(&difference.recorded))?;
            }
            writeln!(out, "    replay  {}", side(&difference.replayed))?;
            writeln!(out, "    first   {}", location(first))?;
        }
        let hidden = function.differences.iter().skip(SHOWN_PLACES);
        let hidden =
            hidden.map(|one| one.transactions).sum::<u64>() + function.unlisted_differences;
        if hidden > 0 {
            writeln!(out, "  further differences: {hidden}; -o json lists more")?;
        }
        if function.is_nondeterministic {
            let causes = "a clock, a random number, or the order of a map";
            writeln!(out, "  Two runs differ from each other too. Does it use {causes}?")?;
        }
        Ok(())
    }

    fn place(&self, place: &Place) -> String {
        let key = place.key.as_deref().unwrap_or_default();
        let mut key = match &place.collection {
            Some(collection) => format!("private key with the hash {key} in {collection:?}"),
            None => format!("key {key:?}"),
        };
        if let Some(other) = place.chaincode.as_ref().filter(|name| **name != self.chaincode) {
            key += &format!(" of {}", printable(other));
        }
        match place.part {
            Part::Failure => "failure".to_owned(),
            Part::Status => "status".to_owned(),
            Part::Result => "result".to_owned(),
            Part::EventName => "event's name".to_owned(),
            Part::EventPayload => "event's payload".to_owned(),
            Part::Write => key,
            Part::Metadata => format!("metadata of {key}"),
        }
    }
}

impl Display for Answer {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let Self { chaincode, channel, report, .. } = self;
        writeln!(out, "{} on {channel}, {}\n", printable(chaincode), self.blocks())?;
        write!(out, "{}", self.table())?;
        for function in report.functions.iter().filter(|one| one.counts.different > 0) {
            self.write_differences(out, function)?;
        }
        for function in &report.functions {
            for Apart { reason, transactions: count, first } in &function.reasons {
                let name = self.name_of(function);
                writeln!(out, "\n{name} is not replayed in {}", transactions(*count))?;
                writeln!(out, "  {}\n  first   {}", explanation(*reason), location(first))?;
            }
        }
        let Counts { equal, different, not_replayed } = report.counts;
        write!(out, "\n{equal} equal, {different} different, {not_replayed} not replayed")?;
        if report.invalid > 0 {
            write!(out, "; left out as invalid: {}", report.invalid)?;
        }
        writeln!(out)?;
        if different > 0 {
            writeln!(out, "To step through one: --tx ID --debug")?;
        }
        // Without its transient data a function repeats no call.
        let may_lack_data = |one: &Function| {
            one.counts.different > 0 && one.counts.equal == 0 && !one.is_nondeterministic
        };
        if report.functions.iter().any(may_lack_data) {
            writeln!(
                out,
                "A ledger has no transient data. If a function takes some: --skip FUNCTION"
            )?;
        }
        Ok(())
    }
}

fn transactions(count: u64) -> String {
    format!("{count} transaction{}", if count == 1 { "" } else { "s" })
}

fn location(Transaction { tx_id, block, version }: &Transaction) -> String {
    printable(&format!("{tx_id} (block {block}, version {version})"))
}

fn side(side: &Side) -> String {
    match side {
        Side::Nothing => "(none)".to_owned(),
        Side::Deleted => "(deleted)".to_owned(),
        Side::Purged => "(purged)".to_owned(),
        Side::Text(text) if text.is_empty() => "(empty)".to_owned(),
        Side::Text(text) => printable(text),
        Side::Hex(digits) => format!("hex {digits}"),
    }
}

fn explanation(reason: Reason) -> &'static str {
    match reason {
        Reason::Transient => "It takes transient data, which no ledger has.",
        Reason::Private => "It needs private values, of which blocks have only hashes.",
        Reason::OtherContract => "It calls another chaincode; add that with --with NAME=DIR.",
        Reason::OtherCaller => "It calls this chaincode; add its own with --with NAME=DIR.",
        Reason::OtherChannel => "It calls a chaincode on another channel.",
        Reason::History => "It reads a key's history, and its endorsers may have seen another.",
        Reason::Query => "Its rich query finds rows that its endorsers did not.",
        Reason::Unreadable => "The transaction has no call that can be read.",
        Reason::Skipped => "It is named by --skip.",
    }
}
