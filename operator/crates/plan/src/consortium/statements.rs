//! The newest statement of each member on each topic, and this owner's next ones.

use std::collections::BTreeMap;

use prost::Message as _;
use weft_config::Bundle;
use weft_config::statement::{LIFETIME, MAX_BYTES, MAX_CHAINCODES, MAX_VOTES, Statement};
use weft_msp::SigningIdentity;
use weft_protos::board;
use weft_protos::ext::decode_bounded;
use weft_types::{MspId, Signer as _, Timestamp};

use crate::PlanError;

/// The topic of the channel's config.
pub const CONFIG_TOPIC: &str = "";
/// Room in a statement for its other fields, its certificate and its signature.
const FRAME_BYTES: usize = 16 * 1024;
/// After so many statements of one author that do not verify, a node's others of it are not read.
const MAX_INVALID: usize = 8;

/// Verified statements, by topic and author.
#[derive(Clone, Debug, Default)]
pub struct Statements(BTreeMap<(String, MspId), Statement>);

impl Statements {
    /// Keeps a statement unless a later one of its author is here.
    pub fn insert(&mut self, statement: Statement) {
        let key = (statement.body().topic.clone(), statement.author().clone());
        if self.0.get(&key).is_none_or(|kept| kept.body().serial < statement.body().serial) {
            self.0.insert(key, statement);
        }
    }

    /// Keeps a node's statements that verify, as far as a node would keep them: another
    /// member's node may return any number. Returns what the node has.
    pub fn receive(
        &mut self,
        received: Vec<board::SignedStatement>,
        bundle: &Bundle,
        now: Timestamp,
    ) -> Vec<board::Known> {
        let mut known = Vec::new();
        // By the author that a statement claims: how many were read, and how many were invalid.
        let mut counts: BTreeMap<String, (usize, usize)> = BTreeMap::new();
        for signed in received {
            let claimed = decode_bounded::<board::Statement>("statement", signed.statement.clone());
            let Ok(claimed) = claimed else { continue };
            let (read, invalid) = counts.entry(claimed.author).or_default();
            if *read > MAX_CHAINCODES || *invalid >= MAX_INVALID {
                continue;
            }
            *read += 1;
            let kept = self.0.values().find(|kept| *kept.signed() == signed).cloned();
            let Some(statement) = kept.or_else(|| Statement::verify(signed, bundle, now).ok())
            else {
                *invalid += 1;
                continue;
            };
            known.push(statement.known());
            let others = self.iter().filter(|other| other.author() == statement.author());
            let sizes =
                others.map(|other| (other.body().topic.as_str(), other.signed().encoded_len()));
            if statement.check_room(sizes).is_ok() {
                self.insert(statement);
            }
        }
        known
    }

    /// All of them.
    pub fn iter(&self) -> impl Iterator<Item = &Statement> {
        self.0.values()
    }

    /// The statements on a topic.
    pub fn on<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a Statement> {
        self.iter().filter(move |statement| statement.body().topic == topic)
    }

    /// An author's statement on a topic.
    pub fn get(&self, topic: &str, author: &MspId) -> Option<&Statement> {
        self.0.get(&(topic.to_owned(), author.clone()))
    }

    /// The statement with which an administrator says `body`; `None` if its last one still does.
    /// Votes beyond the limits of a statement are left out, the last ones first.
    ///
    /// # Errors
    /// [`PlanError::Sign`].
    pub fn next(
        &self,
        mut body: board::Statement,
        admin: &SigningIdentity,
        now: Timestamp,
    ) -> Result<Option<Statement>, PlanError> {
        let mut room = MAX_BYTES - FRAME_BYTES;
        body.votes
            .retain(|vote| room.checked_sub(vote.encoded_len()).map(|left| room = left).is_some());
        body.votes.truncate(MAX_VOTES);
        let last = self.get(&body.topic, admin.msp_id());
        let is_said = match last {
            None => body.votes.is_empty() && body.code.is_none(),
            Some(last) => {
                let said = last.body();
                (&said.votes, &said.code, &said.genesis) == (&body.votes, &body.code, &body.genesis)
                    && last.signed().creator == admin.serialized_identity()
                    && said.expires > now.saturating_add(LIFETIME / 2).seconds()
            }
        };
        if is_said {
            return Ok(None);
        }
        // The clock keeps it growing where the last statement is not at hand.
        let by_clock = u64::try_from(now.unix_nanos() / 1000).unwrap_or(0);
        body.serial = last.map_or(0, |last| last.body().serial.saturating_add(1)).max(by_clock);
        body.expires = now.saturating_add(LIFETIME).seconds();
        let signed = Statement::sign(admin.msp_id(), body, admin);
        signed
            .map(Some)
            .map_err(|source| PlanError::Sign { what: "a statement".to_owned(), source })
    }
}

#[cfg(test)]
mod tests {
    use weft_testkit::clock::NOW;

    use super::*;
    use crate::consortium::fixture::{Consortium, Fields};

    #[test]
    fn forgeries_end_the_reading_of_their_author_in_that_answer_only() {
        let Consortium { companies, bundle } = Consortium::new(Fields::default(), &[1, 0]);
        let said = |author: usize, signer: usize| {
            let body = board::Statement {
                channel: "supply".to_owned(),
                expires: NOW.saturating_add(LIFETIME).seconds(),
                ..board::Statement::default()
            };
            let admin = &companies[signer].member.admin;
            Statement::sign(&companies[author].member.msp_id, body, admin).unwrap().signed().clone()
        };
        let mut answer = vec![said(0, 1); MAX_INVALID];
        answer.extend([said(0, 0), said(1, 1)]);
        let mut statements = Statements::default();
        let known = statements.receive(answer, &bundle, NOW);
        let authors: Vec<&str> = known.iter().map(|known| known.author.as_str()).collect();
        assert_eq!(authors, ["Org2MSP"]);
        assert_eq!(statements.receive(vec![said(0, 0)], &bundle, NOW).len(), 1);
    }
}
