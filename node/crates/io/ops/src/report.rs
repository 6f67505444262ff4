//! The node's [report](weft_report). Each part of a node writes its own section of it.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use parking_lot::RwLock;
use tokio::task::{JoinError, spawn_blocking};
use weft_config::relation::Refusal;
use weft_config::{Bundle, ConsensusState};
use weft_protos::link;
use weft_report::{ChannelReport, Doubt, Fault, NodeReport, Role, Rules, Sighting, Standing};
use weft_rpc::contacts::{Answer, Contacts};

type Section = Arc<dyn Fn(&mut NodeReport) + Send + Sync>;
type OfChannel = Box<dyn Fn(&str) -> Option<ChannelReport> + Send + Sync>;

/// Collects the report. Clones share the sections.
#[derive(Clone, Default)]
pub struct Reporter {
    sections: Arc<RwLock<Vec<Section>>>,
    of_channel: Arc<OnceLock<OfChannel>>,
    contacts: Contacts,
}

impl Reporter {
    /// Adds a section. It runs on a thread that may block.
    pub fn add(&self, section: impl Fn(&mut NodeReport) + Send + Sync + 'static) {
        self.sections.write().push(Arc::new(section));
    }

    /// Sets the source of [`Reporter::channel`], once.
    pub fn set_channels(
        &self,
        source: impl Fn(&str) -> Option<ChannelReport> + Send + Sync + 'static,
    ) {
        let _ = self.of_channel.set(Box::new(source));
    }

    /// The part of the report on a channel that runs, for the channel's readers. It blocks.
    pub fn channel(&self, name: &str) -> Option<ChannelReport> {
        self.of_channel.get()?(name)
    }

    /// The orderers' answers, which the node's prober keeps current.
    pub fn contacts(&self) -> &Contacts {
        &self.contacts
    }

    /// The report, with what the node knows now.
    ///
    /// # Errors
    /// When a section has panicked, or the node is shutting down.
    pub async fn report(&self) -> Result<NodeReport, JoinError> {
        let sections = self.sections.read().clone();
        spawn_blocking(move || {
            let mut report = NodeReport::default();
            sections.iter().for_each(|section| section(&mut report));
            report
        })
        .await
    }
}

/// The rules of ordering in a config.
pub fn rules(bundle: &Bundle) -> Option<Rules> {
    let orderer = bundle.orderer()?;
    let votes = orderer.votes().into_iter();
    Some(Rules {
        sequence: bundle.sequence(),
        votes: votes.map(|(endpoint, votes)| (endpoint.to_string(), votes)).collect(),
        quorum: orderer.quorum(),
        is_byzantine: orderer.consensus.bft().is_some(),
        is_in_maintenance: orderer.state == ConsensusState::Maintenance,
    })
}

/// A peer's refusal as its fault.
pub fn fault(refusal: Refusal) -> Fault {
    match refusal {
        Refusal::Ahead { height } => Fault::Ahead { height },
        Refusal::Excluded => Fault::Excluded,
    }
}

/// What an orderer's answer says of one channel. The orderer may lie, so only addresses of the config's
/// consenters are kept.
pub fn sighting(answer: Answer, channel: &str, rules: &Rules) -> Sighting {
    let standings = match answer {
        Answer::Standings(standings) => standings,
        Answer::Awaited => return Sighting::Awaited,
        Answer::Bare => return Sighting::Answers,
        Answer::Silent { since, error } => {
            return Sighting::Silent { since: since.seconds(), error };
        }
    };
    let Some(standing) = standings.channels.get(channel) else { return Sighting::Withholds };
    let consenters = |addresses: &[String]| -> BTreeSet<String> {
        addresses.iter().filter(|address| rules.votes.contains_key(*address)).cloned().collect()
    };
    Sighting::Serves(Standing {
        height: standing.height,
        role: Role::numbered(standing.role.into()).unwrap_or_default(),
        term: standing.term,
        has_leader: standing.has_leader,
        reaches: consenters(&standing.reaches),
        awaits: consenters(&standing.awaits),
        doubt: Doubt::named(&standing.doubt),
        lacks_offered: standing.lacks_offered,
    })
}

/// An orderer's standing as it answers other nodes.
pub fn to_message(standing: Standing) -> link::Standing {
    link::Standing {
        height: standing.height,
        role: standing.role as u32,
        term: standing.term,
        has_leader: standing.has_leader,
        reaches: standing.reaches.into_iter().collect(),
        awaits: standing.awaits.into_iter().collect(),
        doubt: standing.doubt.map(Doubt::word).unwrap_or_default().to_owned(),
        lacks_offered: standing.lacks_offered,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_orderer_cannot_put_its_own_words_into_a_report() {
        let rules = Rules { votes: [("a:1".to_owned(), 1)].into(), ..Rules::default() };
        let honest = Standing {
            height: 7,
            role: Role::Leader,
            term: 2,
            has_leader: true,
            reaches: ["a:1".to_owned()].into(),
            awaits: BTreeSet::new(),
            doubt: Some(Doubt::Suspended),
            lacks_offered: true,
        };
        let mut sent = to_message(honest.clone());
        sent.reaches.push("all is well".to_owned());
        sent.awaits.push("b:1".to_owned());
        let channels = [("supply".to_owned(), sent)].into_iter().collect();
        let answer = Answer::Standings(Arc::new(link::Standings { channels }));
        assert_eq!(sighting(answer.clone(), "supply", &rules), Sighting::Serves(honest));
        assert_eq!(sighting(answer, "other", &rules), Sighting::Withholds);
    }
}
