//! The result of a replay, by function and key.

use serde::{Deserialize, Serialize};
use weft_types::BlockNumber;

use crate::difference::Difference;
use crate::verdict::{Reason, Verdict};

/// Most functions that are listed. Clients choose their names.
const MAX_FUNCTIONS: usize = 200;
/// Most places with differences that are listed for one function.
const MAX_FINDINGS: usize = 50;
/// Stands for the functions that are not listed.
const OTHER_FUNCTIONS: &str = "(others)";

/// What a replay has found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The valid transactions.
    #[serde(flatten)]
    pub counts: Counts,
    /// The invalid transactions. They changed nothing, and the state that they saw is not known.
    pub invalid: u64,
    /// The last block whose transactions are all counted.
    pub last_block: Option<BlockNumber>,
    /// The functions, in the order of their first transactions.
    pub functions: Vec<Function>,
    /// Why the replay ended before its last block.
    pub stopped: Option<String>,
}

/// Transactions by their verdicts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Counts {
    /// Those that the contract repeats exactly.
    pub equal: u64,
    /// Those for which it does something else.
    pub different: u64,
    /// Those that cannot be replayed faithfully.
    pub not_replayed: u64,
}

/// The transactions of one function.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Function {
    /// The chaincode that was called.
    pub chaincode: String,
    /// The function.
    pub name: String,
    /// Its transactions.
    #[serde(flatten)]
    pub counts: Counts,
    /// The places in which they differ, in the order of their first differences.
    pub differences: Vec<Finding>,
    /// The differences in further places.
    pub unlisted_differences: u64,
    /// Whether two runs of one transaction differed from each other too.
    pub is_nondeterministic: bool,
    /// Why transactions were not replayed.
    pub reasons: Vec<Apart>,
}

/// The differences of a function in one place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The difference of the first transaction.
    #[serde(flatten)]
    pub difference: Difference,
    /// The number of transactions that differ there.
    pub transactions: u64,
    /// The first of them.
    pub first: Transaction,
}

/// The transactions of a function that were not replayed for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Apart {
    /// The reason.
    pub reason: Reason,
    /// Their number.
    pub transactions: u64,
    /// The first of them.
    pub first: Transaction,
}

/// A transaction in the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Transaction {
    /// Its id.
    pub tx_id: String,
    /// Its block.
    pub block: BlockNumber,
    /// The version of the chaincode that endorsed it.
    pub version: String,
}

impl Report {
    /// Counts a valid transaction, and returns the function that it is counted for.
    pub fn add(
        &mut self,
        chaincode: &str,
        function: &str,
        transaction: &Transaction,
        verdict: Verdict,
    ) -> &mut Function {
        self.counts.add(&verdict);
        let function = self.function(chaincode, function);
        function.counts.add(&verdict);
        match verdict {
            Verdict::Equal => {}
            Verdict::Different(all) => {
                all.into_iter().for_each(|one| function.add_difference(one, transaction));
            }
            Verdict::Apart(reason) => function.add_reason(reason, transaction),
        }
        function
    }

    fn function(&mut self, chaincode: &str, name: &str) -> &mut Function {
        let is_it = |known: &Function| known.name == name && known.chaincode == chaincode;
        let position = self.functions.iter().take(MAX_FUNCTIONS).position(is_it);
        let position = position.unwrap_or(self.functions.len().min(MAX_FUNCTIONS));
        if position == self.functions.len() {
            self.functions.push(Function {
                chaincode: chaincode.to_owned(),
                name: if position == MAX_FUNCTIONS { OTHER_FUNCTIONS } else { name }.to_owned(),
                ..Function::default()
            });
        }
        &mut self.functions[position]
    }
}

impl Counts {
    fn add(&mut self, verdict: &Verdict) {
        *match verdict {
            Verdict::Equal => &mut self.equal,
            Verdict::Different(_) => &mut self.different,
            Verdict::Apart(_) => &mut self.not_replayed,
        } += 1;
    }
}

impl Function {
    fn add_difference(&mut self, difference: Difference, transaction: &Transaction) {
        let mut known = self.differences.iter_mut();
        if let Some(known) = known.find(|known| known.difference.place == difference.place) {
            known.transactions += 1;
        } else if self.differences.len() < MAX_FINDINGS {
            let first = transaction.clone();
            self.differences.push(Finding { difference, transactions: 1, first });
        } else {
            self.unlisted_differences += 1;
        }
    }

    fn add_reason(&mut self, reason: Reason, transaction: &Transaction) {
        match self.reasons.iter_mut().find(|known| known.reason == reason) {
            Some(known) => known.transactions += 1,
            None => {
                self.reasons.push(Apart { reason, transactions: 1, first: transaction.clone() })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::difference::{Part, Place, Side};

    #[test]
    fn its_size_is_bounded_and_its_counts_are_complete() {
        let transaction = Transaction { tx_id: "t".to_owned(), block: 1, version: "1".to_owned() };
        let mut report = Report::default();
        for number in 0..1000 {
            let place = Place { key: Some(format!("k{}", number / 2)), ..Place::of(Part::Write) };
            let difference = Difference { place, recorded: Side::Nothing, replayed: Side::Deleted };
            report.add("cc", "pay", &transaction, Verdict::Different(vec![difference]));
            report.add("cc", &format!("f{number}"), &transaction, Verdict::Equal);
        }
        assert_eq!(report.counts, Counts { equal: 1000, different: 1000, not_replayed: 0 });
        let pay = &report.functions[0];
        assert_eq!((pay.differences.len(), pay.differences[0].transactions), (MAX_FINDINGS, 2));
        assert_eq!(pay.unlisted_differences, 900);
        let others = report.functions.last().unwrap();
        assert_eq!(report.functions.len(), MAX_FUNCTIONS + 1);
        assert_eq!((others.name.as_str(), others.counts.equal), (OTHER_FUNCTIONS, 801));
    }
}
