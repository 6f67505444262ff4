//! Whose failure a channel survives, and who can stop or fork it alone.
//!
//! The unit is a company: all consenters of the orderer organizations that name a common member as
//! their owner. The config cannot show that two companies which call themselves separate are one.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use weft_config::Bundle;
use weft_config::consensus::stake_quorum;
use weft_model::channel_config::seats;
use weft_types::MspId;

use super::seating::quorum_of;
use super::settings::is_member;

/// What a channel's ordering service survives.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tolerance {
    /// Whose failure it survives, without a full stop.
    pub sentence: String,
    /// Who can stop it or fork it alone; empty if nobody can.
    pub warnings: Vec<String>,
}

/// The tolerance of a channel with this config.
pub fn of(bundle: &Bundle) -> Tolerance {
    judge(Votes::of(bundle))
}

/// The same once every seat is taken, and the consenters without a seat have left.
pub fn seated(bundle: &Bundle) -> Tolerance {
    judge(Votes::seated(bundle))
}

/// Warns of each company that can stop or fork the channel alone by the seats `after` a change, and could
/// not `before`.
pub fn gained(before: &Bundle, after: &Bundle) -> Vec<String> {
    let Some((old, new)) = Votes::seated(before).zip(Votes::seated(after)) else {
        return Vec::new();
    };
    let is_new = |company: &&Company| {
        let earlier = old.companies.iter().find(|it| !it.names.is_disjoint(&company.names));
        let (stops, forks) = earlier.map_or((false, false), |earlier| old.powers(earlier));
        let (will_stop, will_fork) = new.powers(company);
        (will_stop && !stops) || (will_fork && !forks)
    };
    let warnings = new.companies.iter().filter(is_new).filter_map(|company| new.warning(company));
    warnings.map(|warning| format!("afterwards {warning}")).collect()
}

fn judge(votes: Option<Votes>) -> Tolerance {
    let Some(votes) = votes else {
        let sentence = "the channel's config names no orderer".to_owned();
        return Tolerance { warnings: vec![sentence.clone()], sentence };
    };
    Tolerance { sentence: votes.sentence(), warnings: votes.warnings() }
}

/// What it means that the other companies' orderers refuse an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// They may have removed it, in a block that it never got.
    MayBeRemoved,
    /// They cannot have removed it without its consenters, but it cannot order without theirs.
    Stalemate,
    /// Its own consenters are a quorum.
    Outvoted,
}

/// The meaning of a refusal, by the newest config that the owner of these orderers has.
pub fn refusal_of(bundle: &Bundle, orderers: &MspId) -> Refusal {
    let listed = seats::consenters(bundle);
    let own = listed.iter().filter(|consenter| consenter.owner.as_ref() == Some(orderers));
    let weight: u64 = own.map(|consenter| consenter.weight).sum();
    // A consenter can vote for its own removal and still miss the block.
    let is_leaving = seats::granted(bundle, orderers) == Some(0);
    match Votes::of(bundle).filter(|votes| !is_leaving && votes.can_stop(weight)) {
        None => Refusal::MayBeRemoved,
        Some(votes) if weight < votes.quorum => Refusal::Stalemate,
        Some(_) => Refusal::Outvoted,
    }
}

/// The consenters of one company.
struct Company {
    /// Its members, or else the organization of its orderers.
    names: BTreeSet<String>,
    /// Their number, or their stake.
    weight: u64,
}

impl Company {
    fn name(&self) -> String {
        self.names.iter().map(String::as_str).collect::<Vec<_>>().join("/")
    }
}

/// The votes of a channel's consenters.
struct Votes {
    /// The heaviest first.
    companies: Vec<Company>,
    total: u64,
    quorum: u64,
    is_byzantine: bool,
    by_stake: bool,
}

impl Votes {
    fn of(bundle: &Bundle) -> Option<Votes> {
        let orderer = bundle.orderer()?;
        let listed = seats::consenters(bundle).into_iter();
        let mut owners: Vec<(Option<MspId>, u64)> =
            listed.map(|consenter| (consenter.owner, consenter.weight)).collect();
        // The config of a Solo channel does not list its orderer.
        if owners.is_empty() {
            owners.push((Some(orderer.orgs.values().next()?.org.msp_id.clone()), 1));
        }
        Some(Votes {
            companies: companies(bundle, &owners),
            total: owners.iter().map(|(_, weight)| weight).sum(),
            quorum: orderer.quorum(),
            is_byzantine: orderer.consensus.bft().is_some(),
            by_stake: orderer.consensus.stake().is_some(),
        })
    }

    /// A consenter that takes a seat gets the lowest stake.
    fn seated(bundle: &Bundle) -> Option<Votes> {
        let present = Votes::of(bundle)?;
        let listed = seats::consenters(bundle);
        let Some(lowest) = listed.iter().map(|it| it.weight).min() else { return Some(present) };
        let mut owners = Vec::new();
        for found in bundle.orderer()?.orgs.values() {
            let owner = Some(found.org.msp_id.clone());
            let own = listed.iter().filter(|it| it.owner == owner).map(|it| it.weight);
            let count = seats::seats(bundle, &listed, &found.org.msp_id);
            let weights = own.chain(std::iter::repeat(lowest)).take(count);
            owners.extend(weights.map(|weight| (owner.clone(), weight)));
        }
        owners.extend(listed.iter().filter(|it| it.owner.is_none()).map(|it| (None, it.weight)));
        let total = owners.iter().map(|(_, weight)| weight).sum();
        let quorum = match present.by_stake {
            true => stake_quorum(total),
            false => quorum_of(bundle).of(owners.len()) as u64,
        };
        Some(Votes { companies: companies(bundle, &owners), total, quorum, ..present })
    }

    /// Whether the others are no quorum without these votes.
    fn can_stop(&self, weight: u64) -> bool {
        self.total - weight < self.quorum
    }

    /// Whether two quorums can have only these votes in common. Without BFT, peers accept the blocks
    /// of any one orderer.
    fn can_fork(&self, weight: u64) -> bool {
        !self.is_byzantine || weight >= self.quorum.saturating_sub(self.total - self.quorum)
    }

    /// The most companies that are not `too_many`, whichever they are.
    fn most_companies(&self, too_many: impl Fn(u64) -> bool) -> usize {
        let sums = self.companies.iter().scan(0_u64, |sum, company| {
            *sum += company.weight;
            Some(*sum)
        });
        sums.take_while(|sum| !too_many(*sum)).count()
    }

    fn sentence(&self) -> String {
        let failures = self.most_companies(|weight| self.can_stop(weight));
        if failures == 0 {
            let (needed, spare): (Vec<&Company>, Vec<&Company>) =
                self.companies.iter().partition(|company| self.can_stop(company.weight));
            let needed = list(needed, "or");
            if spare.is_empty() {
                return format!("the channel stops if {needed} fails");
            }
            let spare = list(spare, "or");
            return format!("the channel survives the failure of {spare}, but not of {needed}");
        }
        let byzantine = self.most_companies(|weight| self.can_fork(weight)).min(failures);
        let byzantine_clause = match (byzantine, failures) {
            (0, _) => String::new(),
            (1, 1) => ", even if it is Byzantine".to_owned(),
            _ if byzantine == failures => ", even if they are Byzantine".to_owned(),
            _ => format!(", of which {byzantine} may be Byzantine"),
        };
        let count = if failures == 1 { "one".to_owned() } else { failures.to_string() };
        let all = list(&self.companies, "and");
        format!("the channel survives the failure of any {count} of {all}{byzantine_clause}")
    }

    /// Whether a company can stop the channel alone, and whether it can fork it by its votes.
    fn powers(&self, company: &Company) -> (bool, bool) {
        (self.can_stop(company.weight), self.is_byzantine && self.can_fork(company.weight))
    }

    fn warning(&self, company: &Company) -> Option<String> {
        let Votes { total, quorum, .. } = self;
        let verb = match self.powers(company) {
            (true, true) => "stop or fork",
            (true, false) => "stop",
            (false, true) => "fork",
            (false, false) => return None,
        };
        let (name, weight) = (company.name(), company.weight);
        let share = match self.by_stake {
            true => format!("a stake of {weight} of {total}"),
            false => format!("{weight} of {total} consenters"),
        };
        Some(format!(
            "{name} can {verb} the channel alone: it has {share}, and a quorum is {quorum}"
        ))
    }

    fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.companies.iter().filter_map(|it| self.warning(it)));
        if !self.is_byzantine {
            warnings.push(format!(
                "{} can fork the channel alone: its consensus type trusts every orderer",
                list(&self.companies, "or")
            ));
        }
        warnings
    }
}

fn companies(bundle: &Bundle, owners: &[(Option<MspId>, u64)]) -> Vec<Company> {
    let mut all: Vec<Company> = Vec::new();
    for (owner, weight) in owners {
        let mut merged = Company { names: names_of(bundle, owner.as_ref()), weight: *weight };
        let (same, others): (Vec<Company>, Vec<Company>) =
            all.into_iter().partition(|company| !company.names.is_disjoint(&merged.names));
        for company in same {
            merged.names.extend(company.names);
            merged.weight += company.weight;
        }
        all = others;
        all.push(merged);
    }
    all.sort_by_cached_key(|company| (Reverse(company.weight), company.name()));
    all
}

/// Consenters whose owner the config does not name count as one company's.
fn names_of(bundle: &Bundle, owner: Option<&MspId>) -> BTreeSet<String> {
    let Some(owner) = owner else { return BTreeSet::from(["an unknown owner".to_owned()]) };
    let mut members = seats::company_of(bundle, owner);
    members.retain(|member| is_member(bundle, member));
    if members.is_empty() {
        members.push(owner.clone());
    }
    members.iter().map(ToString::to_string).collect()
}

/// `A`, `A or B`, `A, B or C`.
fn list<'a>(companies: impl IntoIterator<Item = &'a Company>, word: &str) -> String {
    let mut names: Vec<String> = companies.into_iter().map(Company::name).collect();
    let last = names.pop().unwrap_or_default();
    if names.is_empty() { last } else { format!("{} {word} {last}", names.join(", ")) }
}

#[cfg(test)]
mod tests {
    use weft_config::edit;
    use weft_config::genesis::PolicyRule;
    use weft_testkit::Network;

    use super::*;
    use crate::consortium::fixture::{Consortium, Fields, updated};

    fn bundle(ordering: &str, consenters: &[u16]) -> Bundle {
        Consortium::new(Fields { ordering, ..Fields::default() }, consenters).bundle
    }

    #[track_caller]
    fn check(bundle: &Bundle, sentence: &str, warnings: &[&str]) {
        let found = of(bundle);
        assert_eq!(found.sentence, sentence);
        assert_eq!(found.warnings, warnings);
    }

    #[test]
    fn four_companies_survive_one_unless_two_are_the_same() {
        let equals = bundle("consensus: BFT", &[1, 1, 1, 1]);
        let sentence = "the channel survives the failure of any one of Org1MSP, Org2MSP, Org3MSP and \
                        Org4MSP, even if it is Byzantine";
        check(&equals, sentence, &[]);

        let mut config = equals.config().clone();
        let owner = PolicyRule::parse("OR('Org1MSP.admin')").unwrap();
        edit::set_policy(
            &mut config,
            "/Channel/Orderer/Orderer4MSP",
            weft_config::company::OWNER_POLICY,
            &owner,
        )
        .unwrap();
        check(
            &updated(&equals, &config),
            "the channel survives the failure of Org2MSP or Org3MSP, but not of Org1MSP",
            &[
                "Org1MSP can stop or fork the channel alone: it has 2 of 4 consenters, and a quorum is 3",
            ],
        );
    }

    #[test]
    fn a_small_bft_channel_stops_or_forks_by_one_company() {
        let warning = |name: &str, rest: &str| format!("{name} can {rest}, and a quorum is 2");
        let two = of(&bundle("consensus: BFT", &[1, 1]));
        assert_eq!(two.sentence, "the channel stops if Org1MSP or Org2MSP fails");
        let stops = "stop the channel alone: it has 1 of 2 consenters";
        assert_eq!(two.warnings, [warning("Org1MSP", stops), warning("Org2MSP", stops)]);
        let three = of(&bundle("consensus: BFT", &[1, 1, 1]));
        assert!(three.sentence.ends_with("any one of Org1MSP, Org2MSP and Org3MSP"), "{three:?}");
        let forks = "fork the channel alone: it has 1 of 3 consenters";
        assert_eq!(three.warnings[2], warning("Org3MSP", forks));
    }

    #[test]
    fn votes_count_by_stake() {
        check(
            &bundle("consensus: ProofOfStake, stake: {orderers: [150]}", &[1, 1, 1, 1]),
            "the channel survives the failure of Org2MSP, Org3MSP or Org4MSP, but not of Org1MSP",
            &[
                "Org1MSP can stop the channel alone: it has a stake of 150 of 450, and a quorum is 301",
            ],
        );
    }

    #[test]
    fn a_crash_tolerant_type_trusts_every_orderer() {
        let forks = "can fork the channel alone: its consensus type trusts every orderer";
        check(
            &bundle("consensus: Raft", &[1, 1, 1]),
            "the channel survives the failure of any one of Org1MSP, Org2MSP and Org3MSP",
            &[&format!("Org1MSP, Org2MSP or Org3MSP {forks}")],
        );
        check(
            &weft_testkit::network::bundle(&Network::new(2, 1).solo_profile("supply")),
            "the channel stops if OrdererMSP fails",
            &[
                "OrdererMSP can stop the channel alone: it has 1 of 1 consenters, and a quorum is 1",
                &format!("OrdererMSP {forks}"),
            ],
        );
    }
}
