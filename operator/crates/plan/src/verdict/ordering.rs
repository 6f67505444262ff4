//! Whether a channel's orderers order, by what they say of themselves and of each other.
//!
//! An orderer orders if it votes, knows a leader, and reaches a quorum of voters. Where the leader is
//! trusted, it suffices that the leader reaches one. In a BFT channel a peer needs a quorum of orderers
//! that say so, and so a Byzantine orderer can neither feign nor hide a quorum.

use std::collections::{BTreeMap, BTreeSet};

use weft_model::NodeKind;
use weft_report::{ChannelReport, Role, Rules, Sighting, Standing, Submitting};

use super::commits::{Commits, best};
use super::finding::Finding;
use super::witness::Witness;

/// The evidence on one channel's ordering service.
pub(super) struct Ordering<'a> {
    /// The rules of the newest config.
    rules: Option<&'a Rules>,
    /// The owner's orderers by address: name, and standing or the reason for its lack.
    own: BTreeMap<&'a str, (&'a str, Result<&'a Standing, Finding>)>,
    /// The standings of other owners' orderers, by address.
    others: BTreeMap<&'a str, &'a Standing>,
    /// The greatest height at the owner's nodes.
    own_height: u64,
}

impl<'a> Ordering<'a> {
    pub(super) fn of(channel: &str, witnesses: &'a [Witness]) -> Self {
        let reports = witnesses.iter().filter_map(|witness| witness.testimony.report());
        let reports: Vec<&ChannelReport> =
            reports.filter_map(|report| report.channels.get(channel)).collect();
        let orderers = witnesses.iter().filter(|witness| witness.kind == NodeKind::Orderer);
        let own: BTreeMap<_, _> = orderers
            .map(|orderer| {
                let standing = orderer.serving(channel).and_then(|own| {
                    let node = orderer.name.clone();
                    own.standing.as_ref().ok_or(Finding::Starting { node })
                });
                (orderer.address.as_str(), (orderer.name.as_str(), standing))
            })
            .collect();
        let sightings = reports.iter().flat_map(|report| &report.orderers);
        let others = sightings.filter_map(|(address, seen)| match seen {
            Sighting::Serves(standing) if !own.contains_key(address.as_str()) => {
                Some((address.as_str(), standing))
            }
            _ => None,
        });
        let rules = reports.iter().filter_map(|report| report.rules.as_ref());
        Self {
            rules: rules.max_by_key(|rules| rules.sequence),
            others: others.collect(),
            own,
            own_height: reports.iter().map(|report| report.height).max().unwrap_or(0),
        }
    }

    pub(super) fn is_in_maintenance(&self) -> bool {
        self.rules.is_some_and(|rules| rules.is_in_maintenance)
    }

    fn is_byzantine(&self) -> bool {
        self.rules.is_some_and(|rules| rules.is_byzantine)
    }

    /// The channel's height. In a BFT channel, only a height counts that an honest orderer has claimed.
    pub(super) fn height(&self) -> u64 {
        let mut claims = Vec::from_iter(self.others.iter().map(|(at, seen)| (seen.height, *at)));
        claims.sort_unstable_by(|left, right| right.cmp(left));
        let byzantine = self.rules.filter(|rules| rules.is_byzantine);
        let tolerated = byzantine.map(|rules| total(rules).saturating_sub(rules.quorum));
        let mut votes = 0;
        let certain = claims.into_iter().find(|(_, address)| {
            votes += self.votes([*address]);
            tolerated.is_none_or(|tolerated| votes > tolerated)
        });
        certain.map_or(0, |(height, _)| height).max(self.own_height)
    }

    /// Whether the owner's orderers order. That is all that an owner without peers can know.
    pub(super) fn at_own_orderers(&self) -> Commits {
        let each = self.own.values().map(|(name, standing)| match standing {
            Ok(standing) if standing.role.votes() => self.orders(standing),
            Ok(_) => Commits::Unknown(Finding::Unreported { node: (*name).to_owned() }),
            Err(finding @ Finding::Unreported { .. }) => Commits::Unknown(finding.clone()),
            Err(finding) => Commits::No(finding.clone()),
        });
        let mut each: Vec<Commits> = each.collect();
        each.sort_by_key(|commits| commits.cause().map(precedence));
        best(each).unwrap_or(Commits::Unknown(Finding::NoWitness))
    }

    /// Whether enough of the orderers that a peer reaches order.
    pub(super) fn through_peer(
        &self,
        peer: &str,
        sightings: &BTreeMap<String, Sighting>,
        path: &Submitting,
    ) -> Commits {
        let mut certain = 0;
        let mut possible = 0;
        let mut doubt = None;
        let mut causes = Vec::new();
        for (address, seen) in sightings {
            let votes = path.votes.get(address).copied().unwrap_or(0);
            match self.at_orderer(peer, address, seen, path.is_receiving) {
                Commits::Yes => certain += votes,
                Commits::Unknown(cause) => {
                    possible += votes;
                    doubt.get_or_insert(cause);
                }
                Commits::No(cause) => causes.push(cause),
            }
        }
        match doubt {
            _ if certain >= path.needed.max(1) => Commits::Yes,
            Some(doubt) if certain + possible >= path.needed => Commits::Unknown(doubt),
            _ => {
                let cause = causes.into_iter().min_by_key(precedence);
                Commits::No(cause.unwrap_or_else(|| Finding::Withheld { node: peer.to_owned() }))
            }
        }
    }

    /// Whether one orderer would order a peer's transaction.
    fn at_orderer(&self, peer: &str, address: &str, seen: &Sighting, receives: bool) -> Commits {
        let own = self.own.get(address).map(|(_, standing)| standing);
        let awaited = || Commits::Unknown(Finding::Awaited { orderer: address.to_owned() });
        let standing = match (seen, own) {
            // Its own report is newer than the peer's sighting.
            (Sighting::Serves(_) | Sighting::Answers, Some(Ok(standing))) => standing,
            (Sighting::Serves(standing), _) if standing.role.votes() => standing,
            // Without a leader, such an orderer ends the streams of blocks. With BFT it does not.
            (Sighting::Answers, _) if receives && !self.is_byzantine() => return Commits::Yes,
            (Sighting::Answers, _) => return awaited(),
            (_, Some(Err(cause))) if !matches!(cause, Finding::Unreported { .. }) => {
                return Commits::No(cause.clone());
            }
            (Sighting::Serves(standing), _) => standing,
            (Sighting::Awaited, _) => return awaited(),
            (Sighting::Withholds, _) => {
                return Commits::No(Finding::Withheld { node: peer.to_owned() });
            }
            (Sighting::Silent { since, error }, _) => {
                return Commits::No(Finding::CutOff {
                    node: peer.to_owned(),
                    orderer: address.to_owned(),
                    since: *since,
                    error: error.clone(),
                });
            }
        };
        match standing.role.votes() {
            true => self.orders(standing),
            false => Commits::No(Finding::NoVote { orderer: self.name(address) }),
        }
    }

    /// Whether an orderer that votes orders.
    fn orders(&self, standing: &Standing) -> Commits {
        let Some(rules) = self.rules else { return Commits::Unknown(Finding::NoWitness) };
        let has_quorum = |standing: &Standing| self.reached(standing) >= rules.quorum;
        let mut leaders = self.standings().filter(|other| other.role == Role::Leader);
        if has_quorum(standing) || !rules.is_byzantine && leaders.any(has_quorum) {
            return match standing {
                Standing { has_leader: false, .. } => Commits::No(Finding::NoLeader),
                Standing { lacks_offered: true, .. } => Commits::Unknown(Finding::Offered),
                _ => Commits::Yes,
            };
        }
        let awaited = self.votes(standing.awaits.iter().map(String::as_str));
        match standing.awaits.first() {
            Some(orderer) if self.reached(standing) + awaited >= rules.quorum => {
                Commits::Unknown(Finding::Awaited { orderer: orderer.clone() })
            }
            _ => Commits::No(Finding::NoQuorum {
                present: self.reached(standing),
                needed: rules.quorum,
                absent: self.names(absent(rules, [standing])),
            }),
        }
    }

    /// The consenters that do not take part although the others are a quorum, and whose failure would
    /// stop the channel now. Other owners' word counts only where this owner has no voter.
    pub(super) fn absences(&self) -> Option<Finding> {
        let rules = self.rules?;
        let votes = |standing: &&Standing| standing.role.votes();
        let mut voters: Vec<&Standing> = self.own_standings().filter(votes).collect();
        if voters.is_empty() {
            voters.extend(self.others.values().copied().filter(votes));
        }
        let absent = absent(rules, voters);
        let present = total(rules) - self.votes(absent.iter().copied());
        let reserve = present.checked_sub(rules.quorum).filter(|_| !absent.is_empty())?;
        let others = rules.votes.iter().filter(|(address, _)| !absent.contains(address.as_str()));
        let needed = others.filter(|(_, votes)| **votes > reserve);
        Some(Finding::ConsentersAbsent {
            indispensable: self.names(needed.map(|(address, _)| address.as_str())),
            absent: self.names(absent),
        })
    }

    fn own_standings(&self) -> impl Iterator<Item = &'a Standing> {
        self.own.values().filter_map(|(_, standing)| standing.as_ref().ok().copied())
    }

    fn standings(&self) -> impl Iterator<Item = &'a Standing> {
        self.own_standings().chain(self.others.values().copied())
    }

    /// The votes that a voter reaches. Its own counts also where the config lists no consenters.
    fn reached(&self, standing: &Standing) -> u64 {
        self.votes(standing.reaches.iter().map(String::as_str)).max(1)
    }

    fn votes<'b>(&self, addresses: impl IntoIterator<Item = &'b str>) -> u64 {
        addresses.into_iter().filter_map(|address| self.rules?.votes.get(address)).sum()
    }

    fn name(&self, address: &str) -> String {
        self.own.get(address).map_or(address, |(name, _)| name).to_owned()
    }

    fn names<'b>(&self, addresses: impl IntoIterator<Item = &'b str>) -> Vec<String> {
        addresses.into_iter().map(|address| self.name(address)).collect()
    }
}

fn total(rules: &Rules) -> u64 {
    rules.votes.values().sum()
}

/// The consenters that none of these orderers reaches or awaits.
fn absent<'a, 'b>(
    rules: &'a Rules,
    standings: impl IntoIterator<Item = &'b Standing>,
) -> BTreeSet<&'a str> {
    let mut absent: BTreeSet<&str> = rules.votes.keys().map(String::as_str).collect();
    for standing in standings {
        absent.retain(|at| !standing.reaches.contains(*at) && !standing.awaits.contains(*at));
    }
    absent
}

/// Orders the reasons for which single orderers take no transaction: the least explains the most.
fn precedence(cause: &Finding) -> u8 {
    match cause {
        Finding::NoQuorum { .. } => 0,
        Finding::NoLeader => 1,
        Finding::CutOff { .. } => 3,
        // An orderer whose channel has failed withholds it too.
        Finding::Withheld { .. } => 4,
        Finding::NoVote { .. } => 5,
        // The fault of an orderer of this owner.
        _ => 2,
    }
}
