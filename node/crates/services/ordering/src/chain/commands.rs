//! The commands of this orderer's administrator. Three of them continue an old copy of the ledger.
//!
//! Such an orderer has also forgotten its votes, so it must not just fetch the blocks. Its owner suspends
//! all its consenters, gives them the later blocks, and then has them resume without their logs. A
//! suspension is stored, so no old log ever runs beside a new one.

use tracing::warn;
use weft_protos::common::{Block, Status};

use super::error::ChainError;
use super::inquiry::Inquiry;
use super::io::{Command, Effect, Ticket};
use super::state::Core;
use crate::outcome::Outcome;
use crate::pull::Pull;

impl Core {
    pub(super) fn obey(&mut self, ticket: Ticket, command: Command) -> Result<(), ChainError> {
        let refusal = match command {
            Command::Peers(peers) => {
                self.effects.push(Effect::Peers(peers.clone()));
                self.inquiry.set_peers(peers, self.now.at);
                None
            }
            Command::Suspend if self.join_block.is_some() => {
                Some("the orderer is still onboarding".to_owned())
            }
            Command::Suspend => {
                self.suspend();
                None
            }
            Command::Append(_) | Command::Resume(_) if !self.is_suspended => {
                Some("the channel is not suspended".to_owned())
            }
            Command::Append(block) => self.append_later(block)?,
            Command::Offer(proof) => {
                self.take_offer(proof);
                None
            }
            Command::Resume(how) if self.offered.is_some() && !how.is_loss_accepted => {
                Some("a peer has offered a block that the ledger lacks".to_owned())
            }
            Command::Resume(how) => {
                warn!(channel = %self.channel, height = self.tip.height, "resumes without its log");
                self.effects.push(Effect::Resume(how));
                self.is_suspended = false;
                self.offered = None;
                self.offers_from = how.offers_from(self.tip.height).or(self.offers_from);
                self.reconsider = true;
                let own = self.inquiry.peers.iter().filter(|peer| peer.is_own).cloned();
                self.inquiry = Inquiry::begin(own.collect(), self.now.at);
                None
            }
        };
        let outcome: Outcome = match refusal {
            Some(reason) => (Status::BadRequest, reason),
            None => (Status::Success, String::new()),
        };
        self.effects.push(Effect::Reply(ticket, outcome));
        Ok(())
    }

    pub(super) fn suspend(&mut self) {
        warn!(channel = %self.channel, "suspends consensus");
        self.effects.push(Effect::Suspend(self.offered.clone().map(|(header, _)| header)));
        self.is_suspended = true;
        self.starting = None;
        self.end_engine();
        self.update_links();
    }

    /// Returns why the block is refused.
    fn append_later(&mut self, block: Block) -> Result<Option<String>, ChainError> {
        let trusted = (*self.published).clone();
        let mut pull =
            Pull::new(self.channel.clone(), String::new(), self.chain_end(), None, trusted);
        match pull.take(block) {
            Ok(pulled) => {
                self.copy(pulled)?;
                Ok(None)
            }
            Err(refusal) => Ok(Some(weft_base::report(&refusal))),
        }
    }
}
