//! The health checks of a peer.

use std::collections::BTreeMap;
use std::sync::Arc;

use weft_committer::Channels;
use weft_ops::health::Health;
use weft_runtime::Runtime;

use super::report::Sections;

/// The components' names, as in Fabric lower-case words.
const CHANNELS: &str = "channels";
const CHAINCODE: &str = "chaincode";
const BLOCKS: &str = "blocks";

/// Reports failed, forked, rewound and doubtful channels as parts that do not serve. They must not make
/// the peer unhealthy: a restart would interrupt the other channels, and a failed channel is reopened
/// without it. Unreachable orderers are no failure of the peer either.
pub(super) fn register(health: &Health, channels: &Arc<Channels>) {
    let channels = Arc::downgrade(channels);
    let asked = channels.clone();
    health.register_own_fault(move || asked.upgrade().is_some_and(|all| all.has_own_fault()));
    health.register_parts(CHANNELS, move || {
        let Some(channels) = channels.upgrade() else { return Vec::new() };
        let mut reasons: BTreeMap<String, String> = channels.failures().into_iter().collect();
        for channel in channels.list() {
            let reason = (channel.fork().map(|fork| fork.to_string()))
                .or_else(|| channel.rewound().map(|rewound| rewound.to_string()));
            let id = || channel.id().to_string();
            reasons.extend(reason.map(|reason| (id(), reason)));
            if let Some(doubt) = channel.doubt() {
                reasons.entry(id()).or_insert_with(|| doubt.to_owned());
            }
        }
        reasons.into_iter().collect()
    });
}

/// Adds the channels to the report, and names those that get no new blocks.
/// Anyone may ask for the health, so it quotes no error.
pub(super) fn register_progress(health: &Health, sections: &Arc<Sections>) {
    let reported = Arc::downgrade(sections);
    health.reporter().add(move |report| {
        reported.upgrade().inspect(|sections| sections.add_channels(report));
    });
    let asked = Arc::downgrade(sections);
    health.reporter().set_channels(move |name| {
        let sections = asked.upgrade()?;
        Some(sections.of_channel(&*sections.channels.get_str(name)?))
    });
    let sections = Arc::downgrade(sections);
    health.register_parts(BLOCKS, move || {
        let Some(sections) = sections.upgrade() else { return Vec::new() };
        let stuck = sections.channels.list().into_iter().filter_map(|channel| {
            if let Some(refusal) = channel.relation().refusal() {
                return Some((channel.id().to_string(), refusal.to_string()));
            }
            let has_refused = channel.source_watch().borrow().refused_config.is_some();
            let reason = match has_refused {
                true => "the peer cannot accept the channel's next config",
                false if sections.gateway.is_cut_off(&channel, &sections.contacts) => {
                    "the peer reaches no orderer that serves the channel"
                }
                false => return None,
            };
            Some((channel.id().to_string(), format!("{reason}, so its answers may be old")))
        });
        stuck.collect()
    });
}

/// Reports contracts that do not answer, and development mode, in which the peer endorses whatever any
/// program answers.
pub(super) fn register_contracts(health: &Health, runtime: &Runtime, is_developing: bool) {
    let outages = Arc::clone(runtime.outages());
    health.register_parts(CHAINCODE, move || {
        let development = is_developing.then(|| {
            ("development".to_owned(), "unsafe: any program can register as a contract".to_owned())
        });
        let unresponsive = outages.unresponsive().into_iter();
        let unresponsive = unresponsive.map(|id| (id, "the contract does not answer".to_owned()));
        development.into_iter().chain(unresponsive).collect()
    });
}
