//! Validation of the fields that several consensus types have, and its errors.

use std::{collections::HashMap, ops::RangeInclusive, time::Duration};

use bytes::Bytes;
use weft_base::duration::{self, DurationError};
use weft_crypto::{Certificate, CertificateError};
use weft_protos::ext::DecodeError;

use crate::endpoint::{Endpoint, EndpointError};

/// Invalid consensus settings.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ConsensusError {
    /// An unknown consensus type.
    #[error(
        "failed to read consensus type {name:?}: etcdraft, BFT, ProofOfStake, Kafka, Paxos, \
         ProofOfWork and solo are known"
    )]
    UnknownType {
        /// The type.
        name: String,
    },
    /// The settings cannot be decoded.
    #[error("failed to read the settings of consensus type {name}")]
    Decode {
        /// The type.
        name: &'static str,
        /// The cause.
        source: DecodeError,
    },
    /// A required setting is absent or zero.
    #[error("failed to accept the consensus settings: {field} must be set and above zero")]
    Zero {
        /// The setting, as the wire protocol names it.
        field: &'static str,
    },
    /// A setting is outside its range.
    #[error("failed to accept the consensus settings: {field} must be from {least} to {most}")]
    Range {
        /// The setting, as the wire protocol names it.
        field: &'static str,
        /// Its lowest value.
        least: u32,
        /// Its highest value.
        most: u32,
    },
    /// A Kafka broker's address is invalid.
    #[error("failed to accept the address of a Kafka broker")]
    Broker {
        /// The cause.
        source: EndpointError,
    },
    /// Kafka would refuse the name of the topic.
    #[error(
        "failed to accept topic {name:?}: it must be 1 to 249 letters, digits, '.', '_' or '-'"
    )]
    Topic {
        /// The name.
        name: String,
    },
    /// A duration cannot be read.
    #[error("failed to read the consensus setting {field}")]
    Duration {
        /// The setting, as the wire protocol names it.
        field: &'static str,
        /// The cause.
        source: DurationError,
    },
    /// Two settings contradict each other.
    #[error("failed to accept the consensus settings: {smaller} must be {relation} {larger}")]
    Relation {
        /// The setting that must be the smaller one.
        smaller: &'static str,
        /// `below` or `at most`.
        relation: &'static str,
        /// The setting that must be the larger one.
        larger: &'static str,
    },
    /// There is no consenter.
    #[error("failed to accept the consenters: the list is empty")]
    NoConsenters,
    /// A consenter's address is invalid.
    #[error("failed to accept consenter {host}:{port}: it has no usable address")]
    Address {
        /// Its host.
        host: String,
        /// Its port.
        port: u32,
    },
    /// A consenter's certificate cannot be read.
    #[error("failed to read the {which} certificate of consenter {endpoint}")]
    Certificate {
        /// Which certificate: `client TLS`, `server TLS` or `identity`.
        which: &'static str,
        /// The consenter.
        endpoint: Endpoint,
        /// The cause.
        #[source]
        source: Box<CertificateError>,
    },
    /// Two consenters share a certificate.
    #[error("failed to accept the consenters: {second} has a certificate of {first}")]
    SharedCertificate {
        /// The first of them.
        first: Endpoint,
        /// The other one.
        second: Endpoint,
    },
    /// Two BFT consenters share an id, or an id is zero.
    #[error("failed to accept the consenters: id {id} of {endpoint} is zero or taken")]
    Id {
        /// The id.
        id: u32,
        /// The consenter.
        endpoint: Endpoint,
    },
    /// A BFT consenter's MSP id is invalid.
    #[error("failed to accept consenter {endpoint}: its MSP id is not valid")]
    MspId {
        /// The consenter.
        endpoint: Endpoint,
        /// The cause.
        #[source]
        source: weft_types::MspIdError,
    },
    /// A stake is zero, or makes the sum too large.
    #[error("failed to accept the stakes: {amount} of consenter {consenter} is out of range")]
    Stake {
        /// The consenter's id.
        consenter: u32,
        /// Its stake.
        amount: u64,
    },
    /// A consenter has two stakes.
    #[error("failed to accept the stakes: consenter {consenter} is listed twice")]
    StakeTwice {
        /// The consenter's id.
        consenter: u32,
    },
    /// A consenter has no stake.
    #[error("failed to accept the consenters: {endpoint} (id {id}) has no stake")]
    NoStake {
        /// Its id.
        id: u32,
        /// Its address.
        endpoint: Endpoint,
    },
    /// An expelled consenter is listed twice, or has no hash of a key.
    #[error(
        "failed to accept the stakes: the entry of the expelled consenter {consenter} is malformed"
    )]
    Expelled {
        /// The id that it had.
        consenter: u32,
    },
    /// A consenter was expelled before.
    #[error(
        "failed to accept the consenters: {endpoint} (id {id}) was expelled for signing two blocks; \
         give it a new key and a new id"
    )]
    Returns {
        /// Its id.
        id: u32,
        /// Its address.
        endpoint: Endpoint,
    },
    /// There is no consenter for a stake.
    #[error("failed to accept the stakes: there is no consenter {consenter}")]
    StakeOfNobody {
        /// The id.
        consenter: u32,
    },
    /// The channel lets nodes in that cannot count stake.
    #[error("failed to accept consensus type {name}: it needs channel capability {capability}")]
    Capability {
        /// The type.
        name: &'static str,
        /// The capability.
        capability: &'static str,
    },
}

pub(super) fn above_zero(field: &'static str, value: u64) -> Result<(), ConsensusError> {
    match value {
        0 => Err(ConsensusError::Zero { field }),
        _ => Ok(()),
    }
}

pub(super) fn within(
    field: &'static str,
    value: u32,
    range: RangeInclusive<u32>,
) -> Result<u32, ConsensusError> {
    let (least, most) = (*range.start(), *range.end());
    if range.contains(&value) {
        Ok(value)
    } else {
        Err(ConsensusError::Range { field, least, most })
    }
}

pub(super) fn positive(field: &'static str, text: &str) -> Result<Duration, ConsensusError> {
    let read =
        duration::parse(text).map_err(|source| ConsensusError::Duration { field, source })?;
    if read.is_zero() { Err(ConsensusError::Zero { field }) } else { Ok(read) }
}

pub(super) fn endpoint(host: &str, port: u32) -> Result<Endpoint, ConsensusError> {
    let fail = || ConsensusError::Address { host: host.chars().take(256).collect(), port };
    let number = u16::try_from(port).map_err(|_| fail())?;
    // By the text form, so that every accepted address can be written and read again.
    Endpoint::new(host, number).to_string().parse().map_err(|_| fail())
}

pub(super) fn certificate(
    which: &'static str,
    endpoint: &Endpoint,
    pem: &Bytes,
) -> Result<Certificate, ConsensusError> {
    Certificate::from_channel_pem(pem).map_err(|source| ConsensusError::Certificate {
        which,
        endpoint: endpoint.clone(),
        source: Box::new(source),
    })
}

/// A consenter may use one certificate as client and server; two consenters must not share any.
pub(super) fn no_shared_certificate<'a>(
    consenters: impl Iterator<Item = (&'a Endpoint, [&'a Bytes; 2])>,
) -> Result<(), ConsensusError> {
    let mut seen: HashMap<&[u8], &Endpoint> = HashMap::new();
    for (index_endpoint, certs) in consenters {
        if let Some(first) = certs.iter().find_map(|cert| seen.get(cert.as_ref())) {
            let (first, second) = ((*first).clone(), index_endpoint.clone());
            return Err(ConsensusError::SharedCertificate { first, second });
        }
        seen.extend(certs.map(|cert| (cert.as_ref(), index_endpoint)));
    }
    Ok(())
}
