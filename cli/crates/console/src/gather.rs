//! Collects the parts of a transaction's proof, for the API and for `weft proof tx`. One gateway passes
//! the calls on to the other organizations' peers, so the caller needs one connection and its own identity.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout};
use weft_client::{Call, Cause, ClientError, Peer};
use weft_config::Bundle;
use weft_config::block::{bundle_from_block, last_config_index};
use weft_proof::{Demand, FUNCTION, Proof, ProofError};
use weft_protos::common::Block;
use weft_protos::ext::decode;
use weft_types::{ChannelId, ValidationCode};

/// How long a peer that lacks the transaction may take to catch up, and how long one may take to answer.
const CATCH_UP: Duration = Duration::from_secs(15);
const ANSWER: Duration = Duration::from_secs(30);

/// Who asks for a proof, and where.
pub struct Gatherer<'a> {
    /// The peer through whose gateway the others are asked.
    pub peer: &'a Peer,
    /// The channel.
    pub channel: &'a ChannelId,
    /// The caller's organization.
    pub msp_id: &'a str,
    /// Puts a failed call into words.
    pub describe: &'a (dyn Fn(ClientError) -> String + Sync),
    /// Learns of each organization that gives no statement. The others may suffice.
    pub on_absent: &'a (dyn Fn(&str, &GatherError) + Sync),
}

/// Why there is no proof, or no statement of one organization.
#[derive(Debug, thiserror::Error)]
pub enum GatherError {
    /// A call has failed.
    #[error("{text}")]
    Peer {
        /// The failure in words.
        text: String,
        /// Whether the peer has answered.
        is_refusal: bool,
    },
    /// An organization's peers are silent.
    #[error("its peers do not answer")]
    Silent,
    /// A peer lacks the function.
    #[error("its peer keeps no Merkle trees and cannot sign one: it is Fabric's, or an older Weft")]
    NoTrees,
    /// A peer's answer is not what was asked for.
    #[error("its peer answered {0}")]
    Beside(&'static str),
    /// The organizations' statements are about different blocks.
    #[error("{text}: {msp_id} differs from those before; --from chooses organizations")]
    Differs {
        /// The first organization that differs.
        msp_id: String,
        /// What differs.
        text: String,
    },
    /// No organization has given a statement.
    #[error("failed to make a proof: no peer gave a statement")]
    NoStatement,
    /// A block names a config after itself.
    #[error("block {block} names the later config block {config}")]
    LaterConfig {
        /// The block.
        block: u64,
        /// The config block that it names.
        config: u64,
    },
    /// The parts make no proof that holds.
    #[error(transparent)]
    Proof(#[from] ProofError),
    /// A block cannot be used.
    #[error(transparent)]
    Block(Box<dyn std::error::Error + Send + Sync>),
}

impl GatherError {
    fn block(error: impl std::error::Error + Send + Sync + 'static) -> Self {
        Self::Block(Box::new(error))
    }
}

impl Gatherer<'_> {
    /// A proof that holds under the genesis block of the own organization's peers, and the validation
    /// code that it proves.
    ///
    /// # Errors
    /// Why peers do not answer; that they disagree, or are not enough.
    pub async fn proof(
        &self,
        id: &str,
        demand: &Demand,
    ) -> Result<(Proof, ValidationCode), GatherError> {
        // Nobody waits for a transaction that the own peer does not know.
        let found = self.peer.block_of(self.channel, id).await;
        self.or_from_others(found, "GetBlockByTxID", id).await?;
        let (genesis, configs) = self.configs().await?;
        let newest =
            bundle_from_block(configs.last().unwrap_or(&genesis)).map_err(GatherError::block)?;
        let mut asked: Vec<String> = demand.organizations.clone();
        if asked.is_empty() {
            let members = newest.application().into_iter().flat_map(|group| group.msp_ids());
            asked.extend(members.map(ToString::to_string));
        }
        // The first part gives the orderers' signatures, and the own peer is trusted with them.
        asked.sort_by_key(|org| org != self.msp_id);
        let parts = join_all(asked.iter().map(|org| self.part(&newest, id, org))).await;
        let mut proof: Option<Proof> = None;
        for (org, part) in asked.iter().zip(parts) {
            match (part, &mut proof) {
                (Ok(part), Some(proof)) => proof.join(part).map_err(|error| {
                    GatherError::Differs { msp_id: org.clone(), text: error.to_string() }
                })?,
                (Ok(part), None) => proof = Some(part),
                (Err(error), _) => (self.on_absent)(org, &error),
            }
        }
        let mut proof = proof.ok_or(GatherError::NoStatement)?;
        proof.complete(&genesis, &configs).map_err(GatherError::block)?;
        let code = proof.verify(&genesis, demand)?.code;
        Ok((proof, code))
    }

    /// The genesis block, and the later config blocks, oldest first. The block before each names the one
    /// before it.
    async fn configs(&self) -> Result<(Block, Vec<Block>), GatherError> {
        let mut configs = Vec::new();
        let mut up_to = u64::MAX;
        while up_to > 0 {
            let any = self.block(up_to).await?;
            let number = last_config_index(&any).map_err(GatherError::block)?;
            if number > up_to {
                return Err(GatherError::LaterConfig { block: up_to, config: number });
            }
            if number > 0 {
                configs.push(self.block(number).await?);
            }
            up_to = number.saturating_sub(1);
        }
        configs.reverse();
        Ok((self.block(0).await?, configs))
    }

    async fn block(&self, number: u64) -> Result<Block, GatherError> {
        let found = self.peer.block(self.channel, number).await;
        self.or_from_others(found, "GetBlockByNumber", &number.to_string()).await
    }

    /// The block that the own peer has `found`. If it refused, the gateway asks the organization's other
    /// peers, which may have begun earlier.
    async fn or_from_others(
        &self,
        found: Result<Block, ClientError>,
        function: &str,
        argument: &str,
    ) -> Result<Block, GatherError> {
        let refusal = match found {
            Err(refusal @ ClientError::Proposal { .. }) => refusal,
            found => return found.map_err(|error| self.failed(error)),
        };
        let call = Call::new("qscc", function, [self.channel.as_str(), argument])
            .endorsed_by([self.msp_id]);
        match timeout(ANSWER, self.peer.gateway(self.channel).evaluate(call)).await {
            Ok(Ok(block)) => decode("block", block).map_err(GatherError::block),
            _ => Err(self.failed(refusal)),
        }
    }

    /// The part of a peer of `org`.
    async fn part(&self, newest: &Bundle, id: &str, org: &str) -> Result<Proof, GatherError> {
        let call = Call::new("qscc", FUNCTION, [self.channel.as_str(), id]).endorsed_by([org]);
        let gateway = self.peer.gateway(self.channel);
        let end = Instant::now() + CATCH_UP;
        let json = loop {
            let answer = timeout(ANSWER, gateway.evaluate(call.clone())).await;
            let error = match answer.map_err(|_| GatherError::Silent)? {
                Ok(json) => break json,
                Err(error) => error,
            };
            match error.cause() {
                Cause::UnknownTransaction if Instant::now() <= end => {}
                Cause::UnknownFunction => return Err(GatherError::NoTrees),
                _ => return Err(self.failed(error)),
            }
            sleep(Duration::from_millis(100)).await;
        };
        let part = Proof::from_json(&json)?;
        part.check_part(newest)?;
        if part.transaction.id != id {
            return Err(GatherError::Beside("about another transaction"));
        }
        if !matches!(&part.statements[..], [one] if one.msp_id == org) {
            return Err(GatherError::Beside("with other statements than its own"));
        }
        Ok(part)
    }

    fn failed(&self, error: ClientError) -> GatherError {
        GatherError::Peer { is_refusal: error.refusal().is_some(), text: (self.describe)(error) }
    }
}
