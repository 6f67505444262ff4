//! The orderers of later configs than a channel's ledger has.
//!
//! The orderers of an old config may have left the channel, or changed their CAs. So until the ledger
//! has reached a later config, its orderers are asked for blocks too, and their TLS CAs are trusted for
//! the nodes of the organizations that list them.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use weft_board::Suggestion;
use weft_config::Bundle;
use weft_ordering::pull::{self, Source};
use weft_rpc::tls::{CertificateDer, ReloadingTls, certificates_from_pem};
use weft_types::{ChannelId, MspId};

/// The later orderers of all channels.
pub struct LaterOrderers {
    tls: ReloadingTls,
    channels: Mutex<BTreeMap<ChannelId, Known>>,
}

#[derive(Default)]
struct Known {
    /// The sequence of the ledger's config; `None` before its genesis block.
    reached: Option<u64>,
    configs: BTreeMap<Origin, Later>,
}

/// Where a later config is from, in the order in which its orderers are asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    /// An administrator has named its orderers at the board.
    Suggested,
    /// It is in the join block, or in a verified block of another orderer.
    Verified,
}

struct Later {
    sequence: u64,
    sources: Vec<Source>,
}

impl LaterOrderers {
    /// Without any. Their CAs will be added to the roots of `tls`.
    #[must_use]
    pub fn new(tls: ReloadingTls) -> Self {
        Self { tls, channels: Mutex::default() }
    }

    /// Takes the orderers that an administrator names.
    pub(crate) fn suggest(&self, channel: &ChannelId, suggestion: Suggestion) {
        let mut sources = Vec::new();
        let mut roots = Vec::new();
        for orderer in suggestion.orderers {
            roots.extend(orderer.roots.into_iter().map(|ca| (orderer.owner.clone(), ca)));
            sources.push(Source { address: orderer.address, owners: vec![orderer.owner] });
        }
        let later = Later { sequence: suggestion.sequence, sources };
        self.set(channel, Origin::Suggested, later, roots);
    }

    /// Takes the orderers of a config that the ledger will reach.
    pub(crate) fn learn(&self, config: &Bundle) {
        let orders = |id: &MspId| config.orderer().is_some_and(|group| group.org_of(id).is_some());
        let pems = config.tls_cas().into_iter().filter(|(owner, _)| orders(owner));
        let roots = pems.flat_map(|(owner, pem)| {
            let cas = certificates_from_pem(pem, "a config").unwrap_or_default();
            cas.into_iter().map(|ca| (owner.clone(), ca))
        });
        let later = Later { sequence: config.sequence(), sources: pull::sources("", config) };
        self.set(config.channel_id(), Origin::Verified, later, roots.collect());
    }

    /// The ledger has the config with this sequence, which replaces all that are not later.
    pub(crate) fn reach(&self, channel: &ChannelId, sequence: u64) {
        let mut channels = self.channels.lock();
        let known = channels.entry(channel.clone()).or_default();
        known.reached = Some(sequence);
        known.configs.retain(|origin, later| {
            let is_later = later.sequence > sequence;
            if !is_later {
                self.distrust(channel, *origin);
            }
            is_later
        });
    }

    /// Forgets a channel that this orderer leaves.
    pub(crate) fn forget(&self, channel: &ChannelId) {
        let mut channels = self.channels.lock();
        for origin in channels.remove(channel).unwrap_or_default().configs.into_keys() {
            self.distrust(channel, origin);
        }
    }

    /// The orderers to ask before those of the ledger's config.
    pub(crate) fn sources(&self, channel: &ChannelId) -> Vec<Source> {
        let channels = self.channels.lock();
        let Some(known) = channels.get(channel) else { return Vec::new() };
        known.configs.values().flat_map(|later| &later.sources).cloned().collect()
    }

    fn set(
        &self,
        channel: &ChannelId,
        origin: Origin,
        later: Later,
        roots: Vec<(MspId, CertificateDer<'static>)>,
    ) {
        let mut channels = self.channels.lock();
        let known = channels.entry(channel.clone()).or_default();
        // An administrator may correct a suggestion, but a verified chain only grows.
        let verified = known.configs.get(&origin).filter(|_| origin == Origin::Verified);
        if known.reached.max(verified.map(|kept| kept.sequence)) >= Some(later.sequence) {
            return;
        }
        known.configs.insert(origin, later);
        let name = root_source(channel, origin);
        if origin == Origin::Verified {
            // A consenter that returns gets its missing entries from the leader, which calls it.
            self.tls.client_roots().set_owned(&name, roots.clone());
        }
        self.tls.server_roots().set_owned(&name, roots);
    }

    fn distrust(&self, channel: &ChannelId, origin: Origin) {
        let name = root_source(channel, origin);
        self.tls.server_roots().remove(&name);
        self.tls.client_roots().remove(&name);
    }
}

fn root_source(channel: &ChannelId, origin: Origin) -> String {
    format!("later/{origin:?}/{channel}")
}

#[cfg(test)]
mod tests {
    use weft_board::SuggestedOrderer;
    use weft_rpc::tls::RootSet;
    use weft_testkit::{Network, Org};

    use super::*;

    #[test]
    fn later_orderers_count_until_the_ledger_has_their_config() {
        let tls = ReloadingTls::from_parts(None, RootSet::new(), RootSet::new());
        let trusted = || (tls.server_roots().len(), tls.client_roots().len());
        let later = LaterOrderers::new(tls.clone());
        let config = Network::new(1, 1).bundle("supply");
        let channel = config.channel_id();
        let addresses = || Vec::from_iter(later.sources(channel).into_iter().map(|it| it.address));
        let Org { msp_id: owner, tls_ca, .. } = Org::new("LaterMSP");
        let ca = tls_ca.certificate().der().to_vec();
        let address = "localhost:8050".to_owned();
        let orderers = vec![SuggestedOrderer { address, owner, roots: vec![ca.into()] }];
        let suggestion = Suggestion { sequence: 3, orderers };

        later.learn(&config);
        later.suggest(channel, suggestion.clone());
        assert_eq!(addresses(), ["localhost:8050", "127.0.0.1:7050"]);
        assert_eq!(trusted(), (2, 1));

        later.reach(channel, 2);
        assert_eq!(addresses(), ["localhost:8050"]);
        let changes = tls.server_roots().subscribe();
        later.suggest(channel, suggestion.clone());
        assert!(!changes.has_changed().unwrap(), "the same suggestion costs nothing");
        assert_eq!(trusted(), (1, 0));

        later.reach(channel, 3);
        later.suggest(channel, suggestion);
        assert!(addresses().is_empty());
        assert_eq!(trusted(), (0, 0));
    }
}
