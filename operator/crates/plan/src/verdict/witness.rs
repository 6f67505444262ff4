//! The nodes whose reports are the evidence.

use std::collections::BTreeSet;
use std::sync::Arc;

use weft_model::NodeKind;
use weft_report::{ChannelReport, NodeReport, Origin};

use super::finding::Finding;

/// One of the owner's nodes.
#[derive(Clone, Debug)]
pub struct Witness {
    /// Its name.
    pub name: String,
    /// What it does.
    pub kind: NodeKind,
    /// Its address in channels' configs.
    pub address: String,
    /// Its answer.
    pub testimony: Testimony,
    /// The channel's chaincodes whose program for this peer is known to be down.
    pub stopped_contracts: BTreeSet<String>,
}

/// What came of asking a node for its report.
#[derive(Clone, Debug)]
pub enum Testimony {
    /// Its process does not run.
    Stopped,
    /// It did not answer, with this error.
    Silent(String),
    /// Its report.
    Report(Arc<NodeReport>),
}

impl Testimony {
    /// The report, if there is one.
    pub fn report(&self) -> Option<&NodeReport> {
        match self {
            Self::Report(report) => Some(report),
            Self::Stopped | Self::Silent(_) => None,
        }
    }
}

impl Witness {
    /// Its report on a channel that it serves.
    pub(super) fn serving(&self, channel: &str) -> Result<&ChannelReport, Finding> {
        let node = self.name.clone();
        let report = match &self.testimony {
            Testimony::Stopped => return Err(Finding::Stopped { node }),
            Testimony::Silent(error) => return Err(Finding::Silent { node, error: error.clone() }),
            Testimony::Report(report) => report,
        };
        if report.origin != Origin::Node {
            return Err(Finding::Unreported { node });
        }
        if report.is_starting {
            return Err(Finding::Starting { node });
        }
        match report.channels.get(channel) {
            None => Err(Finding::NotJoined { node }),
            Some(ChannelReport { fault: Some(fault), .. }) => {
                Err(Finding::Stuck { node, fault: fault.clone() })
            }
            Some(own) => Ok(own),
        }
    }
}
