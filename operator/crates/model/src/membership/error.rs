//! Why an invitation or an answer cannot be written, read or accepted.

use weft_api::CryptoSuite;
use weft_base::FormatError;
use weft_types::{ChannelId, MspId, SignError, Timestamp};

use super::kind::FileKind;

/// An invitation or an answer cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum MembershipError {
    /// The text has no such file, or only its beginning.
    #[error(
        "failed to find an {kind}: it reaches from a line with BEGIN WEFT to a line with END WEFT; \
         ask for the whole file"
    )]
    Absent {
        /// What was looked for.
        kind: FileKind,
    },
    /// The text has the other kind of file.
    #[error("failed to find an {kind}: this is an {}, for `{}`", kind.other(), kind.other().reader())]
    OtherKind {
        /// What was looked for.
        kind: FileKind,
    },
    /// The text has several different ones.
    #[error("failed to read the {kind}: the text has several different ones; keep only one")]
    Several {
        /// What was looked for.
        kind: FileKind,
    },
    /// It exceeds a limit.
    #[error("failed to use the {kind}: it has more than {limit} {what}")]
    TooLarge {
        /// The file.
        kind: FileKind,
        /// What it has too much of.
        what: &'static str,
        /// The limit.
        limit: usize,
    },
    /// It is of a newer format.
    #[error(transparent)]
    Format(FormatError),
    /// It was changed on its way, or a part of it is invalid.
    #[error("failed to read the {kind}: {what}; ask for a new one, as an attachment")]
    Damaged {
        /// The file.
        kind: FileKind,
        /// What is wrong, without control characters.
        what: String,
    },
    /// No administrator of an MSP in it has signed it.
    #[error(
        "failed to accept the {kind}: no administrator of {msp_id} has signed it as it is; ask for \
         a new one, as an attachment"
    )]
    Unsigned {
        /// The file.
        kind: FileKind,
        /// The MSP.
        msp_id: MspId,
    },
    /// A key cannot sign.
    #[error("failed to write the {kind}")]
    Sign {
        /// The file.
        kind: FileKind,
        /// Why.
        #[source]
        source: SignError,
    },
    /// Its time is over.
    #[error(
        "failed to accept the {kind}: it expired at {at}; begin again with `weft member invite`"
    )]
    Expired {
        /// The file.
        kind: FileKind,
        /// Its expiry.
        at: Timestamp,
    },
    /// The inviter is no member.
    #[error("failed to invite: {msp_id} is not a member of channel {channel}")]
    NotAMember {
        /// The channel.
        channel: ChannelId,
        /// The inviter.
        msp_id: MspId,
    },
    /// The answer names another ledger.
    #[error(
        "failed to accept the answer: it is for the channel {channel} with the genesis block \
         {genesis_hash}, which is another one; choose that with --channel, or send a new invitation"
    )]
    OtherChannel {
        /// The name of that channel.
        channel: ChannelId,
        /// The hash of its genesis block.
        genesis_hash: String,
    },
    /// The channel has the newcomer already.
    #[error("failed to accept the answer: {msp_id} is a member already")]
    Admitted {
        /// Its MSP id.
        msp_id: MspId,
    },
    /// Another organization of the channel has one of the newcomer's MSP ids.
    #[error(
        "failed to accept the answer: the channel has an organization {msp_id} already; the \
         newcomer needs another mspId"
    )]
    Taken {
        /// That MSP id.
        msp_id: MspId,
    },
    /// Another orderer of the channel has the address of one of the newcomer's.
    #[error(
        "failed to accept the answer: the channel has an orderer at {address} already; the \
         newcomer needs another spec.ordering.node.address"
    )]
    AddressTaken {
        /// That address.
        address: String,
    },
    /// The newcomer brings orderers to a channel whose consensus type has one owner.
    #[error(
        "failed to accept the answer: it brings orderers, and only Raft, BFT and ProofOfStake can \
         have those of several companies; the newcomer has to join with --orderers 0"
    )]
    Consensus,
    /// The channel's nodes could not use one of the newcomer's CAs.
    #[error(
        "failed to accept the answer: the {ca} of {msp_id} is of {found}, which does not fit the \
         channel; the newcomer needs the crypto and standardTls of the members' networks"
    )]
    Suite {
        /// Whose CA.
        msp_id: MspId,
        /// Which of its CAs.
        ca: &'static str,
        /// The suite of that CA.
        found: CryptoSuite,
    },
}

impl MembershipError {
    /// `what` may quote the file.
    pub(super) fn damaged(kind: FileKind, what: &str) -> MembershipError {
        let short: String = what.chars().take(300).collect();
        MembershipError::Damaged { kind, what: crate::text::escaped(&short) }
    }
}
