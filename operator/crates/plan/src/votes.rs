//! Whether a channel can do without one of its consenters. They are those of its config, whoever runs
//! them.

use weft_config::consensus::stake_quorum;
use weft_model::Quorum;

use crate::Refused;
use crate::facts::OrdererChannel;

/// The consenters of a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Votes {
    /// The channel.
    pub channel: String,
    /// The quorum of its consensus type.
    pub quorum: Quorum,
    /// Its consenters.
    pub voters: Vec<Voter>,
}

/// One consenter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    /// Its name, or its endpoint when it does not run here.
    pub name: String,
    /// Its endpoint in the config.
    pub address: String,
    /// Whether it runs here.
    pub is_here: bool,
    /// Whether its owner has announced that it stops.
    pub is_announced: bool,
    /// Its stake, or 1.
    pub weight: u64,
    /// Its ledger; `None` when it does not answer, or lacks the channel.
    pub chain: Option<OrdererChannel>,
}

impl Votes {
    /// Whether an orderer is a consenter.
    pub fn has(&self, node: &str) -> bool {
        self.voter(node).is_some()
    }

    /// Whether a consenter runs elsewhere.
    pub fn is_shared(&self) -> bool {
        self.voters.iter().any(|voter| !voter.is_here)
    }

    /// Whether the consenters elsewhere are a quorum, and so can write a block that none here has.
    pub fn others_can_order(&self) -> bool {
        let others = self.voters.iter().filter(|voter| !voter.is_here);
        let quorum = match self.quorum {
            Quorum::Stake => stake_quorum(self.total()),
            quorum => quorum.of(self.voters.len()) as u64,
        };
        others.map(|voter| voter.weight).sum::<u64>() >= quorum
    }

    /// Checks that an orderer may restart. A channel that can never do without it is no reason to wait,
    /// and neither is one that it does not serve.
    ///
    /// # Errors
    /// [`Refused`] names the consenters that are missing.
    pub fn may_stop(&self, node: &str) -> Result<(), Refused> {
        if self.guards(node) { self.may_lose(node) } else { Ok(()) }
    }

    /// Whether an orderer's restart depends on the other consenters.
    pub fn guards(&self, node: &str) -> bool {
        let Some(voter) = self.voter(node) else { return false };
        let serves = voter.chain.as_ref().is_some_and(|chain| !chain.has_failed());
        let is_dispensable = self.total() - voter.weight >= self.needed();
        serves && is_dispensable
    }

    /// Checks that the others continue the channel if an orderer loses its ledger.
    ///
    /// # Errors
    /// As [`may_stop`](Self::may_stop).
    pub fn may_lose(&self, node: &str) -> Result<(), Refused> {
        let Some(leaving) = self.voter(node) else { return Ok(()) };
        let height = leaving.chain.as_ref().map_or(0, |chain| chain.height);
        let takes_part =
            |voter: &&Voter| voter.chain.as_ref().is_some_and(|chain| chain.takes_part(height));
        let others = self.voters.iter().filter(|voter| voter.name != node);
        let (present, absent): (Vec<&Voter>, Vec<&Voter>) = others.partition(takes_part);
        let (announced, present): (Vec<&Voter>, Vec<&Voter>) =
            present.into_iter().partition(|voter| voter.is_announced);
        let left: u64 = present.iter().map(|voter| voter.weight).sum();
        let needed = self.needed();
        if left >= needed {
            return Ok(());
        }
        let unit = if self.quorum == Quorum::Stake { "units of stake" } else { "orderers" };
        let mut message = format!(
            "channel {} would have {left} of {} {unit} without {node}, and needs {needed}",
            self.channel,
            self.total()
        );
        for (state, voters) in [("down or behind", absent), ("about to restart", announced)] {
            let names: Vec<&str> = voters.iter().map(|voter| voter.name.as_str()).collect();
            if !names.is_empty() {
                message += &format!("; {state}: {}", names.join(", "));
            }
        }
        Err(Refused::new("QuorumAtRisk", message))
    }

    pub(crate) fn voter(&self, node: &str) -> Option<&Voter> {
        self.voters.iter().find(|voter| voter.name == node)
    }

    fn total(&self) -> u64 {
        self.voters.iter().map(|voter| voter.weight).sum()
    }

    /// The weight that has to take part, so that no more consenters are missing than may fail.
    fn needed(&self) -> u64 {
        match self.quorum {
            Quorum::Stake => stake_quorum(self.total()),
            quorum => quorum.least_running(self.voters.len()) as u64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Role;

    /// The first runs here and is `o0`. A word is a weight, then `?` for silent, `q` for quarantined,
    /// `~` for behind, `!` for failed.
    fn votes(quorum: Quorum, voters: &str) -> Votes {
        let voter = |(index, word): (usize, &str)| Voter {
            name: format!("o{index}"),
            address: format!("o{index}:7050"),
            is_here: index == 0,
            is_announced: false,
            weight: word.trim_end_matches(['?', 'q', '~', '!']).parse().unwrap(),
            chain: (!word.ends_with('?')).then(|| OrdererChannel {
                height: if word.ends_with('~') { 9 } else { 1000 },
                relation: "consenter".to_owned(),
                status: if word.ends_with('!') { "failed" } else { "active" }.to_owned(),
                role: word.ends_with('q').then_some(Role::Quarantined),
                ..OrdererChannel::default()
            }),
        };
        let voters = voters.split(' ').enumerate().map(voter).collect();
        Votes { channel: "supply".to_owned(), quorum, voters }
    }

    #[test]
    fn an_orderer_stops_only_while_the_others_are_a_quorum() {
        for (quorum, voters, may_stop) in [
            (Quorum::Majority, "1 1 1", true),
            (Quorum::Majority, "1 1 1?", false),
            (Quorum::Majority, "1 1 1q", false),
            (Quorum::Majority, "1 1 1~", false),
            (Quorum::Majority, "1~ 1 1", true),
            (Quorum::Majority, "1! 1 1?", true),
            (Quorum::Majority, "1 1 1 1 1?", true),
            (Quorum::Majority, "1 1 1 1? 1?", false),
            (Quorum::Byzantine, "1 1 1 1", true),
            (Quorum::Byzantine, "1 1 1 1?", false),
            (Quorum::Stake, "10 30 30 25 5?", true),
            (Quorum::Stake, "10 30 30 5 25?", false),
            (Quorum::One, "1 1 1? 1?", true),
            (Quorum::One, "1 1? 1?", false),
        ] {
            assert_eq!(votes(quorum, voters).may_stop("o0").is_ok(), may_stop, "{voters}");
        }
        let refused = votes(Quorum::Byzantine, "1 1 1 1?").may_stop("o0").unwrap_err();
        assert_eq!(
            refused.message,
            "channel supply would have 2 of 4 orderers without o0, and needs 3; down or behind: o3"
        );
    }

    #[test]
    fn only_a_quorum_of_others_can_have_removed_this_owner_unnoticed() {
        assert!(votes(Quorum::Majority, "1 1? 1?").others_can_order());
        assert!(!votes(Quorum::Majority, "1 1?").others_can_order());
        assert!(!votes(Quorum::Stake, "40 20 20 20").others_can_order());
    }

    #[test]
    fn an_indispensable_orderer_may_restart_but_not_lose_its_ledger() {
        for (quorum, voters) in [
            (Quorum::Majority, "1"),
            (Quorum::Majority, "1 1?"),
            (Quorum::Byzantine, "1 1 1"),
            (Quorum::Stake, "40 20 20 20"),
        ] {
            let votes = votes(quorum, voters);
            assert!(votes.may_stop("o0").is_ok() && votes.may_lose("o0").is_err(), "{voters}");
            assert!(votes.may_lose("follower").is_ok());
        }
    }
}
