//! What an organization says on a channel's board, signed by one of its administrators.
//!
//! A statement needs no trust in the node that returns it. It names its channel and its author, a
//! later one replaces it, and it expires. Its label keeps its signature from passing for any other.

use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use weft_msp::policy::SignedData;
use weft_protos::board;
use weft_protos::ext::{DecodeError, decode_bounded};
use weft_types::{MspId, SignError, Signer, Timestamp};

use crate::{Bundle, keys};

/// The size of the largest statement, in bytes.
pub const MAX_BYTES: usize = 1024 * 1024;
/// The most chaincodes of a channel on which one member has statements. Together these have at most
/// [`MAX_BYTES`], and the statement on the config has as much for itself.
pub const MAX_CHAINCODES: usize = 512;
/// The most votes in a statement.
pub const MAX_VOTES: usize = 64;
/// The most signatures in a vote.
pub const MAX_SIGNATURES: usize = 32;
/// The length of the longest topic, in bytes.
pub const MAX_TOPIC_BYTES: usize = 255;
/// How long a statement counts.
pub const LIFETIME: Duration = Duration::from_secs(7 * 24 * 3600);
/// How far an author's clock may be ahead.
const CLOCK_SKEW: Duration = Duration::from_secs(24 * 3600);
const LABEL: &[u8] = b"weft board statement v1\0";

/// Why a statement does not count.
#[derive(Debug, thiserror::Error)]
pub enum StatementError {
    /// It exceeds a limit.
    #[error("failed to read a statement: it has more than {limit} {what}")]
    TooLarge {
        /// What it has too much of.
        what: &'static str,
        /// The limit.
        limit: usize,
    },
    /// It is malformed.
    #[error("failed to read a statement")]
    Decode(#[source] DecodeError),
    /// It names another channel.
    #[error("failed to accept a statement: it is for another channel")]
    Channel,
    /// It has expired, or would count for longer than [`LIFETIME`].
    #[error("failed to accept a statement: it has expired, or its author's clock is ahead")]
    Expired,
    /// The config does not have its author.
    #[error("failed to accept a statement: its author is not a member of the channel")]
    NotAMember,
    /// No administrator of its author has signed it.
    #[error("failed to accept a statement: no administrator of {author} has signed it")]
    Signature {
        /// The author.
        author: MspId,
    },
    /// Its author has said too much about other chaincodes.
    #[error(
        "failed to keep a statement: {author} has more than {MAX_CHAINCODES} statements or \
         {MAX_BYTES} bytes on chaincodes"
    )]
    TooMany {
        /// The author.
        author: MspId,
    },
}

/// A statement that was verified, or signed here.
#[derive(Clone, Debug, PartialEq)]
pub struct Statement {
    author: MspId,
    body: board::Statement,
    signed: board::SignedStatement,
}

impl Statement {
    /// Signs `body` in the name of `author`.
    ///
    /// # Errors
    /// [`SignError`].
    pub fn sign(
        author: &MspId,
        body: board::Statement,
        admin: &dyn Signer,
    ) -> Result<Statement, SignError> {
        let body = board::Statement { author: author.to_string(), ..body };
        let statement = Bytes::from(body.encode_to_vec());
        let signature = admin.sign(&labelled(&statement))?;
        let creator = admin.serialized_identity();
        let signed = board::SignedStatement { statement, creator, signature };
        Ok(Statement { author: author.clone(), body, signed })
    }

    /// Verifies a statement against the channel's config.
    ///
    /// # Errors
    /// [`StatementError`].
    pub fn verify(
        signed: board::SignedStatement,
        bundle: &Bundle,
        now: Timestamp,
    ) -> Result<Statement, StatementError> {
        check_limit("bytes", signed.encoded_len(), MAX_BYTES)?;
        let body: board::Statement = decode_bounded("statement", signed.statement.clone())
            .map_err(StatementError::Decode)?;
        check_limit("votes", body.votes.len(), MAX_VOTES)?;
        check_limit("bytes in its topic", body.topic.len(), MAX_TOPIC_BYTES)?;
        for vote in &body.votes {
            check_limit("signatures in a vote", vote.signatures.len(), MAX_SIGNATURES)?;
        }
        if body.channel != bundle.channel_id().as_str() {
            return Err(StatementError::Channel);
        }
        if !is_current(body.expires, now) {
            return Err(StatementError::Expired);
        }
        let (author, admins) = admins_of(bundle, &body.author).ok_or(StatementError::NotAMember)?;
        let signature = SignedData {
            data: labelled(&signed.statement).into(),
            identity: signed.creator.clone(),
            signature: signed.signature.clone(),
        };
        match bundle.policies().evaluate(&admins, &[signature], now) {
            Ok(_) => Ok(Statement { author, body, signed }),
            Err(_) => Err(StatementError::Signature { author }),
        }
    }

    /// Checks that it fits beside its author's statements, which are given by topic and size.
    ///
    /// # Errors
    /// [`StatementError::TooMany`].
    pub fn check_room<'a>(
        &self,
        kept: impl Iterator<Item = (&'a str, usize)>,
    ) -> Result<(), StatementError> {
        let own_topic = self.body.topic.as_str();
        if own_topic.is_empty() {
            return Ok(());
        }
        let others = kept.filter(|(topic, _)| !topic.is_empty() && *topic != own_topic);
        let sizes: Vec<usize> = others.map(|(_, bytes)| bytes).collect();
        let bytes = sizes.iter().sum::<usize>() + self.signed.encoded_len();
        if sizes.len() >= MAX_CHAINCODES || bytes > MAX_BYTES {
            return Err(StatementError::TooMany { author: self.author.clone() });
        }
        Ok(())
    }

    /// The organization that speaks.
    #[must_use]
    pub fn author(&self) -> &MspId {
        &self.author
    }

    /// What it says.
    #[must_use]
    pub fn body(&self) -> &board::Statement {
        &self.body
    }

    /// The form in which it travels.
    #[must_use]
    pub fn signed(&self) -> &board::SignedStatement {
        &self.signed
    }

    /// What tells it from its author's other statements.
    #[must_use]
    pub fn known(&self) -> board::Known {
        board::Known {
            author: self.body.author.clone(),
            topic: self.body.topic.clone(),
            serial: self.body.serial,
        }
    }
}

/// Whether a statement counts at `now` if it `expires` at that second since 1970.
#[must_use]
pub fn is_current(expires: i64, now: Timestamp) -> bool {
    now.seconds() < expires && expires <= now.saturating_add(LIFETIME + CLOCK_SKEW).seconds()
}

fn check_limit(what: &'static str, found: usize, limit: usize) -> Result<(), StatementError> {
    if found > limit { Err(StatementError::TooLarge { what, limit }) } else { Ok(()) }
}

fn labelled(statement: &[u8]) -> Vec<u8> {
    [LABEL, statement].concat()
}

/// An organization's MSP id, and the path of its policy `Admins`.
fn admins_of(bundle: &Bundle, msp_id: &str) -> Option<(MspId, String)> {
    let members = bundle.application().into_iter().flat_map(|group| group.orgs.values());
    let members = members.map(|member| (keys::APPLICATION, &member.org));
    let ordering = bundle.orderer().into_iter().flat_map(|group| group.orgs.values());
    let mut all = members.chain(ordering.map(|member| (keys::ORDERER, &member.org)));
    let (group, org) = all.find(|(_, org)| org.msp_id.as_str() == msp_id)?;
    let path = format!("/{}/{group}/{}/{}", keys::CHANNEL, org.name, keys::ADMINS);
    Some((org.msp_id.clone(), path))
}
