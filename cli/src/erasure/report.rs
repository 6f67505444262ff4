//! What the holders' answers mean for one purge. Pure.

use serde::Serialize;
use weft_client::inspect::printable;
use weft_model::text::counted;

use super::holder::{Holder, Kind};
use crate::table::Table;

/// A valid transaction that purges keys.
#[derive(Debug, Serialize)]
pub(super) struct Purge {
    pub transaction: String,
    pub channel: String,
    pub block: u64,
    pub keys: usize,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Report {
    #[serde(flatten)]
    purge: Purge,
    /// Whether all peers and consoles here have erased the values.
    #[serde(rename = "erased")]
    pub is_erased: bool,
    holders: Vec<Finding>,
}

#[derive(Debug, Serialize)]
struct Finding {
    kind: Kind,
    name: String,
    #[serde(flatten)]
    state: State,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state", rename_all = "camelCase")]
enum State {
    /// It has none of the values.
    Erased,
    /// A peer or console that has not committed the purge or has not erased yet.
    Pending,
    /// A copy from before the erasure.
    MayContain {
        until: String,
    },
    Unknown {
        reason: String,
    },
}

impl Report {
    /// `members` are the MSP ids of the channel's members.
    pub(super) fn new(purge: Purge, members: &[String], holders: Vec<Holder>) -> Self {
        let has_peer = |id: &&String| holders.iter().any(|one| one.msp_id.as_ref() == Some(id));
        let elsewhere = members.iter().filter(|id| !has_peer(id)).map(|id| Finding {
            kind: Kind::Member,
            name: id.clone(),
            state: State::Unknown { reason: "it has no peer here; ask it".to_owned() },
        });
        let here = holders.iter().filter_map(|holder| {
            let state = state(holder, &purge, members)?;
            Some(Finding { kind: holder.kind, name: holder.name.clone(), state })
        });
        let mut holders: Vec<Finding> = here.chain(elsewhere).collect();
        holders.sort_by_key(|finding| finding.kind);
        let mut running =
            holders.iter().filter(|one| matches!(one.kind, Kind::Peer | Kind::Console));
        let is_erased = running.all(|one| one.state == State::Erased);
        Self { purge, is_erased, holders }
    }

    pub(super) fn text(&self) -> String {
        let mut table = Table::new(&["KIND", "NAME", "PURGED VALUES"]);
        for Finding { kind, name, state } in &self.holders {
            let state = match state {
                State::Erased => "erased".to_owned(),
                State::Pending => "not erased yet".to_owned(),
                State::MayContain { until } => format!("may contain them until {until}"),
                State::Unknown { reason } => format!("unknown: {reason}"),
            };
            let cells = [format!("{kind:?}").to_lowercase(), name.clone(), state];
            table.row(cells.iter().map(|cell| printable(cell).to_string()).collect());
        }
        let Purge { channel, block, keys, .. } = &self.purge;
        format!("block {block} of {channel} purged {}\n\n{}", counted(*keys, "key"), table.render())
    }
}

/// `None` for a peer or console that has nothing of the channel.
fn state(holder: &Holder, purge: &Purge, members: &[String]) -> Option<State> {
    let unknown = |reason: &str| Some(State::Unknown { reason: reason.to_owned() });
    let erased_below = match &holder.erased_below {
        Ok(channels) => channels.get(&purge.channel),
        Err(reason) => return unknown(reason),
    };
    let is_member = holder.msp_id.as_ref().is_some_and(|id| members.contains(id));
    match (erased_below, &holder.until) {
        (Some(Some(height)), _) if *height > purge.block => Some(State::Erased),
        (_, Some(until)) => Some(State::MayContain { until: until.clone() }),
        (Some(Some(_)), None) => Some(State::Pending),
        (Some(None), None) => unknown("its channel is not open, or its release does not erase"),
        (None, None) if is_member => unknown("it has left the channel, or has not joined it yet"),
        (None, None) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `erased_below` is `None` without the channel.
    fn peer(msp_id: &str, erased_below: Option<Option<u64>>) -> Holder {
        let channels = erased_below.map(|height| ("supply".to_owned(), height));
        Holder {
            kind: Kind::Peer,
            name: format!("peer.{msp_id}"),
            msp_id: Some(msp_id.to_owned()),
            erased_below: Ok(channels.into_iter().collect()),
            until: None,
        }
    }

    fn report(holders: Vec<Holder>) -> Report {
        let channel = "supply".to_owned();
        let purge = Purge { transaction: String::new(), channel, block: 7, keys: 1 };
        Report::new(purge, &["A".to_owned(), "B".to_owned()], holders)
    }

    #[test]
    fn missing_evidence_never_counts_as_erased() {
        let silent = Holder { erased_below: Err("refused".to_owned()), ..peer("C", None) };
        let old_console = Holder::console_of_metrics(
            "a".to_owned(),
            Ok("weft_console_index_height{channel=\"supply\"} 9".to_owned()),
        );
        for doubtful in
            [peer("B", Some(Some(7))), peer("B", Some(None)), peer("B", None), silent, old_console]
        {
            assert!(
                !report(vec![peer("A", Some(Some(8))), doubtful.clone()]).is_erased,
                "{doubtful:?}"
            );
        }
    }

    #[test]
    fn copies_and_other_companies_are_listed_without_changing_the_outcome() {
        let copy = |name: &str, heights: &[(&str, u64)]| {
            let heights = heights.iter().map(|(id, height)| ((*id).to_owned(), *height));
            Holder::copy(Kind::Backup, name.to_owned(), heights.collect(), "Monday".to_owned())
        };
        let found = report(vec![
            copy("unmarked", &[]),
            copy("before", &[("supply", 7)]),
            copy("after", &[("supply", 8)]),
            peer("A", Some(Some(8))),
            peer("Outsider", None),
        ]);
        assert!(found.is_erased);
        let text = found.text();
        let rows = text.lines().skip(3).map(|row| Vec::from_iter(row.split_whitespace()).join(" "));
        assert_eq!(
            Vec::from_iter(rows),
            [
                "peer peer.A erased",
                "backup unmarked may contain them until Monday",
                "backup before may contain them until Monday",
                "backup after erased",
                "member B unknown: it has no peer here; ask it",
            ]
        );
    }
}
