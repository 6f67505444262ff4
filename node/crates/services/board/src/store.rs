//! The statements that a node keeps: for each channel, author and topic the one with the highest serial.
//!
//! A statement leaves only when its author replaces it or it stops counting, never to make room. Each
//! author has [its limits](Statement::check_room) on each channel. The other members also share the
//! node's memory fairly, and the node's own organization needs no share.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use weft_base::memory::Size;
use weft_base::shares::{Exhausted, Share, Shares};
use weft_config::Bundle;
use weft_config::statement::{Statement, StatementError, is_current};
use weft_msp::Window;
use weft_protos::board::{Answer, Known, SignedStatement};
use weft_rpc::budget::Holder;
use weft_types::{ChannelId, MspId, Timestamp};

/// Bytes around a statement in an answer: its tag and its length.
const FRAME_BYTES: usize = 8;
/// How long sources count against those of an earlier config.
const SOURCES_LIFETIME: Duration = Duration::from_secs(60);

/// Why a posted statement is not kept.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Refusal {
    /// It does not verify, or exceeds its author's limits.
    #[error(transparent)]
    Statement(StatementError),
    /// It does not fit into an answer.
    #[error(
        "failed to keep a statement of {author}: its {bytes} bytes do not fit into an answer; raise \
         limits.maxMessageBytes"
    )]
    TooLarge { author: MspId, bytes: usize },
    /// Its author has no memory left.
    #[error("failed to keep a statement of {author}: its share of this node's memory is used up")]
    NoRoom { author: MspId },
}

/// What a channel's board contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Usage {
    pub(crate) statements: usize,
    pub(crate) bytes: usize,
}

/// The boards of a node's channels.
pub struct Store {
    own: MspId,
    memory: Shares<MspId>,
    /// The most bytes of statements in one answer.
    answer_bytes: usize,
    boards: BTreeMap<ChannelId, Board>,
}

#[derive(Default)]
struct Board {
    /// The sequence of the config under which the statements were verified.
    sequence: u64,
    /// By author and topic.
    statements: BTreeMap<MspId, BTreeMap<String, Kept>>,
    /// The sequence of the last sources that were taken, and until when they count.
    sources: Option<(u64, Timestamp)>,
}

/// A statement without its decoded body, which can take several times its bytes.
struct Kept {
    signed: SignedStatement,
    serial: u64,
    expires: i64,
    /// The validity of its signer's certificates.
    signer: Option<Window>,
    share: Option<Share<MspId>>,
}

impl Store {
    /// The empty store of a node of the organization `own`.
    pub fn new(own: MspId, memory: Size, answer_bytes: usize) -> Self {
        let memory = Shares::sized(memory).grouped(|author| Holder::organization(author).group());
        Self { own, memory, answer_bytes, boards: BTreeMap::new() }
    }

    /// Keeps those of the statements that verify under the channel's config and find room.
    pub fn post(
        &mut self,
        config: &Bundle,
        posted: Vec<SignedStatement>,
        now: Timestamp,
    ) -> Vec<Refusal> {
        self.current_board(config, now);
        posted.into_iter().filter_map(|signed| self.keep(config, signed, now).err()).collect()
    }

    /// The channel's statements that are newer than the `known` ones, as many as fit into an answer.
    pub fn read(&mut self, config: &Bundle, known: &[Known], now: Timestamp) -> Answer {
        let mut serials: HashMap<(&str, &str), u64> = HashMap::new();
        for named in known {
            let serial = serials.entry((named.author.as_str(), named.topic.as_str())).or_default();
            *serial = named.serial.max(*serial);
        }
        let mut room = self.answer_bytes;
        let mut answer = Answer::default();
        for (author, topics) in &self.current_board(config, now).statements {
            for (topic, kept) in topics {
                let serial = serials.get(&(author.as_str(), topic.as_str())).copied();
                if serial.is_some_and(|serial| serial >= kept.serial) {
                    continue;
                }
                let Some(left) = room.checked_sub(kept.signed.encoded_len() + FRAME_BYTES) else {
                    return Answer { incomplete: true, ..answer };
                };
                room = left;
                answer.statements.push(kept.signed.clone());
            }
        }
        answer
    }

    /// Whether a node with this config needs the sources of the config with this `sequence`. An owner
    /// may send those of several configs in turn, and only the newest count. They count for a while
    /// only, so that a wrong sequence does not hide the right sources for good.
    pub(crate) fn takes_sources(&mut self, config: &Bundle, sequence: u64, now: Timestamp) -> bool {
        let board = self.current_board(config, now);
        let has_newer = board.sources.is_some_and(|(last, until)| last > sequence && now < until);
        if has_newer || sequence <= config.sequence() {
            return false;
        }
        board.sources = Some((sequence, now.saturating_add(SOURCES_LIFETIME)));
        true
    }

    /// Releases the memory of expired statements, and of the channels that the node has left. Returns
    /// those channels.
    pub(crate) fn sweep(
        &mut self,
        has_channel: impl Fn(&ChannelId) -> bool,
        now: Timestamp,
    ) -> Vec<ChannelId> {
        let left: Vec<ChannelId> =
            self.boards.keys().filter(|channel| !has_channel(channel)).cloned().collect();
        for channel in &left {
            self.boards.remove(channel);
        }
        for board in self.boards.values_mut() {
            board.retain(|kept| kept.counts_at(now));
        }
        left
    }

    /// What a channel's board contains.
    pub(crate) fn usage(&self, channel: &ChannelId) -> Usage {
        let authors = self.boards.get(channel).into_iter().flat_map(|it| it.statements.values());
        let all = authors.flat_map(|topics| topics.values());
        let sizes: Vec<usize> = all.map(|kept| kept.signed.encoded_len()).collect();
        Usage { statements: sizes.len(), bytes: sizes.iter().sum() }
    }

    /// The channel's board without what has stopped counting. A new config may have removed an author,
    /// or revoked an administrator, whose last serial must not outrank those of its successor.
    fn current_board(&mut self, config: &Bundle, now: Timestamp) -> &mut Board {
        let board = self.boards.entry(config.channel_id().clone()).or_default();
        board.retain(|kept| kept.counts_at(now));
        if board.sequence != config.sequence() {
            board.sequence = config.sequence();
            board.retain(|kept| Statement::verify(kept.signed.clone(), config, now).is_ok());
        }
        board
    }

    fn keep(
        &mut self,
        config: &Bundle,
        signed: SignedStatement,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let statement = Statement::verify(signed, config, now).map_err(Refusal::Statement)?;
        let author = statement.author();
        let body = statement.body();
        let board = self.boards.entry(config.channel_id().clone()).or_default();
        let topics = board.statements.entry(author.clone()).or_default();
        if topics.get(&body.topic).is_some_and(|kept| kept.serial >= body.serial) {
            return Ok(());
        }
        // Even if the new statement is refused, the earlier one is no longer its author's word.
        let earlier_share = topics.remove(&body.topic).and_then(|earlier| earlier.share);
        let sizes = topics.iter().map(|(topic, kept)| (topic.as_str(), kept.signed.encoded_len()));
        statement.check_room(sizes).map_err(Refusal::Statement)?;
        let bytes = statement.signed().encoded_len();
        if bytes + FRAME_BYTES > self.answer_bytes {
            return Err(Refusal::TooLarge { author: author.clone(), bytes });
        }
        let share = (*author != self.own).then(|| match earlier_share {
            Some(share) => resized(share, bytes),
            None => self.memory.try_take(author, bytes),
        });
        let share = share.transpose().map_err(|_| Refusal::NoRoom { author: author.clone() })?;
        let signer = config.msps().deserialize_identity(&statement.signed().creator);
        let kept = Kept {
            signed: copy_of(statement.signed()),
            serial: body.serial,
            expires: body.expires,
            signer: signer.ok().map(|signer| signer.window()),
            share,
        };
        topics.insert(body.topic.clone(), kept);
        Ok(())
    }
}

impl Board {
    fn retain(&mut self, counts: impl Fn(&Kept) -> bool) {
        self.statements.retain(|_, topics| {
            topics.retain(|_, kept| counts(kept));
            !topics.is_empty()
        });
    }
}

impl Kept {
    fn counts_at(&self, now: Timestamp) -> bool {
        is_current(self.expires, now) && self.signer.is_none_or(|signer| signer.contains(now))
    }
}

/// A replacement keeps the bytes that its author had, however full the memory is by now.
fn resized(mut share: Share<MspId>, bytes: usize) -> Result<Share<MspId>, Exhausted> {
    if bytes > share.units() {
        share.grow(bytes - share.units())?;
    }
    share.shrink_to(bytes);
    Ok(share)
}

/// Decoded fields share the buffer of their whole request, and would keep it in memory.
fn copy_of(signed: &SignedStatement) -> SignedStatement {
    SignedStatement {
        statement: Bytes::copy_from_slice(&signed.statement),
        creator: Bytes::copy_from_slice(&signed.creator),
        signature: Bytes::copy_from_slice(&signed.signature),
    }
}

#[cfg(test)]
#[path = "store_tests.rs"]
mod tests;
