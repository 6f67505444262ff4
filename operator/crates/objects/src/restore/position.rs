//! What a backup has together with its increments. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// A number of blocks for each channel.
pub type Heights = BTreeMap<String, u64>;

/// Each increment has one, so that only the last has to be read to go on.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct Position {
    /// Everything that was committed before this time is there, in seconds since 1970.
    pub recovery_point: i64,
    /// The blocks in the orderers' copy, or else at the peers when the backup was taken.
    pub heights: Heights,
    /// What identifies each chain of that height.
    pub tips: BTreeMap<String, String>,
    /// The blocks whose private writes each organization's copy has.
    pub private: BTreeMap<String, Heights>,
    /// The same for each peer that has given those of fewer blocks. It may have writes that the others lack.
    pub behind: BTreeMap<String, Heights>,
    /// The ids in each copy of packages.
    pub packages: BTreeMap<String, BTreeSet<String>>,
    /// The hash of each CA server's copy.
    pub registries: BTreeMap<String, String>,
    /// The hash of the versions of the network's objects.
    pub objects: String,
    /// Every origin that the backup and its increments have had.
    pub origins: Origins,
}

/// What a network's data descends from, by name: its genesis blocks, the keys of its CAs, and the volumes of its
/// CA servers. A network that goes on changes none of them.
pub type Origins = BTreeMap<String, String>;

impl Position {
    /// Adds the origins that the network has now.
    ///
    /// # Errors
    /// The name of one that was made again. Increments would then put an empty one in the place of the good one.
    pub fn descend(&mut self, now: &Origins) -> Result<(), String> {
        let is_other =
            |(name, was): &(&String, &String)| now.get(*name).is_some_and(|is| is != *was);
        if let Some((name, _)) = self.origins.iter().find(is_other) {
            return Err(name.clone());
        }
        if !self.origins.is_empty() && now.keys().all(|name| !self.origins.contains_key(name)) {
            return Err("network".to_owned());
        }
        self.origins.extend(now.clone());
        Ok(())
    }

    /// The first block whose private writes a peer of `copy` has not given.
    pub fn first_unread(&self, copy: &str, peer: &str, channel: &str) -> u64 {
        let height = |all: &BTreeMap<String, Heights>, name| all.get(name)?.get(channel).copied();
        height(&self.behind, peer).or(height(&self.private, copy)).unwrap_or(0)
    }

    /// Notes up to which height each peer of `copy` has given the private writes of a channel.
    pub fn note_private(&mut self, copy: &str, channel: &str, read: &BTreeMap<&str, u64>) {
        let own = self.private.entry(copy.to_owned()).or_default();
        let most = own.entry(channel.to_owned()).or_default();
        *most = read.values().copied().fold(*most, u64::max);
        for (peer, height) in read {
            let behind = self.behind.entry((*peer).to_owned()).or_default();
            match height < most {
                true => behind.insert(channel.to_owned(), *height),
                false => behind.remove(channel),
            };
        }
        self.behind.retain(|_, heights| !heights.is_empty());
    }

    /// The heights that the peers of a copy have to reach before they serve, on those of their channels
    /// that `is_member` confirms. `has_blocks`: whether the orderers have a copy.
    pub fn to_reach(
        &self,
        copy: &str,
        has_blocks: bool,
        is_member: impl Fn(&str) -> bool,
    ) -> Heights {
        let own = self.private.get(copy).into_iter().flatten();
        let own = own.filter(|(channel, _)| is_member(channel));
        let height = |channel: &String, private: &u64| {
            *self.heights.get(channel).filter(|_| has_blocks).unwrap_or(private)
        };
        own.map(|(channel, private)| (channel.clone(), height(channel, private))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_lost_and_made_again_continues_no_backup() {
        let mut position = Position::default();
        let mut descend = |all: &[(&str, &str)]| {
            position
                .descend(&all.iter().map(|(name, it)| (name.to_string(), it.to_string())).collect())
        };
        assert_eq!(descend(&[("supply", "1"), ("org2-ca", "1")]), Ok(()));
        assert_eq!(descend(&[("supply", "1"), ("org1-ca", "1")]), Ok(()));
        assert_eq!(descend(&[("supply", "1"), ("org2-ca", "2")]), Err("org2-ca".to_owned()));
        assert_eq!(descend(&[("other-ca", "1")]), Err("network".to_owned()));
    }

    #[test]
    fn a_peer_that_was_away_gives_the_private_writes_of_the_blocks_since() {
        let mut position = Position::default();
        let mut note = |first, second| {
            position.note_private("org1", "supply", &[("a", first), ("b", second)].into());
            ["a", "b", "new"].map(|peer| position.first_unread("org1", peer, "supply"))
        };
        assert_eq!(note(5, 5), [5, 5, 5]);
        assert_eq!(note(9, 5), [9, 5, 9]);
        assert_eq!(note(9, 12), [9, 12, 12]);
        assert_eq!(note(12, 12), [12, 12, 12]);
        assert!(position.behind.is_empty());
    }

    #[test]
    fn a_peer_has_to_reach_the_restored_chain_of_each_channel_that_it_is_still_in() {
        let heights = |all: &[(&str, u64)]| {
            Heights::from_iter(all.iter().map(|(name, height)| (name.to_string(), *height)))
        };
        let own = heights(&[("ahead", 12), ("behind", 8), ("left", 3), ("partners", 5)]);
        let position = Position {
            heights: heights(&[("ahead", 10), ("behind", 10), ("left", 10), ("others", 10)]),
            private: [("org1-peer".to_owned(), own)].into(),
            ..Position::default()
        };
        let to_reach = |has_blocks| position.to_reach("org1-peer", has_blocks, |it| it != "left");
        assert_eq!(to_reach(true), heights(&[("ahead", 10), ("behind", 10), ("partners", 5)]));
        assert_eq!(to_reach(false), heights(&[("ahead", 12), ("behind", 8), ("partners", 5)]));
    }
}
