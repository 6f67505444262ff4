//! Collects the parts of a proof. One gateway passes the calls on to the other organizations' peers, so
//! the caller needs one connection and its own identity.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout};
use weft_client::{Call, ClientError};
use weft_config::Bundle;
use weft_config::block::{bundle_from_block, last_config_index};
use weft_model::text::report;
use weft_proof::{Demand, FUNCTION, Proof};
use weft_protos::common::Block;
use weft_protos::ext::decode;

use crate::answer::CommandError;
use crate::call::Reached;

/// How long a peer that lacks the transaction may take to catch up, and how long one may take to answer.
const CATCH_UP: Duration = Duration::from_secs(15);
const ANSWER: Duration = Duration::from_secs(30);

/// A proof that holds under the genesis block of the own organization's peers.
pub(super) async fn proof(
    reached: &Reached,
    id: &str,
    demand: &Demand,
) -> Result<Proof, CommandError> {
    // Nobody waits for a transaction that the own peer does not know.
    let found = reached.peer().block_of(&reached.channel, id).await;
    or_from_others(reached, found, "GetBlockByTxID", id).await?;
    let (genesis, configs) = configs(reached).await?;
    let newest = bundle_from_block(configs.last().unwrap_or(&genesis))?;
    let members = newest.application().into_iter().flat_map(|group| group.msp_ids());
    let mut asked: Vec<String> = match demand.organizations.is_empty() {
        true => members.map(ToString::to_string).collect(),
        false => demand.organizations.clone(),
    };
    // The first part gives the orderers' signatures, and the own peer is trusted with them.
    asked.sort_by_key(|org| org != reached.signer.msp_id().as_str());
    let parts = join_all(asked.iter().map(|org| part(reached, &newest, id, org))).await;
    let mut proof: Option<Proof> = None;
    for (org, part) in asked.iter().zip(parts) {
        match (part, &mut proof) {
            (Ok(part), Some(proof)) => proof.join(part).map_err(|error| {
                format!("{error}: {org} differs from those before; --from chooses organizations")
            })?,
            (Ok(part), None) => proof = Some(part),
            (Err(error), _) => eprintln!("no statement of {org}: {}", report(error.as_ref())),
        }
    }
    let mut proof = proof.ok_or("failed to make a proof: no peer gave a statement")?;
    proof.complete(&genesis, &configs)?;
    let code = proof.verify(&genesis, demand)?.code;
    let signers = Vec::from_iter(proof.statements.iter().map(|one| one.msp_id.as_str())).join(", ");
    eprintln!("{} in block {}, by the peers of {signers}", code.as_str_name(), proof.block.number);
    Ok(proof)
}

/// The genesis block, and the later config blocks, oldest first. The block before each names the one
/// before it.
async fn configs(reached: &Reached) -> Result<(Block, Vec<Block>), CommandError> {
    let peer = reached.peer();
    let block = async |number: u64| {
        let found = peer.block(&reached.channel, number).await;
        or_from_others(reached, found, "GetBlockByNumber", &number.to_string()).await
    };
    let (mut configs, mut up_to) = (Vec::new(), u64::MAX);
    while up_to > 0 {
        let any = block(up_to).await?;
        let number = last_config_index(&any)?;
        if number > up_to {
            return Err(format!("block {up_to} names the later config block {number}").into());
        }
        if number > 0 {
            configs.push(block(number).await?);
        }
        up_to = number.saturating_sub(1);
    }
    configs.reverse();
    Ok((block(0).await?, configs))
}

/// The block that the own peer has `found`. If it refused, the gateway asks the organization's other
/// peers, which may have begun earlier.
async fn or_from_others(
    reached: &Reached,
    found: Result<Block, ClientError>,
    function: &str,
    argument: &str,
) -> Result<Block, CommandError> {
    let refusal = match found {
        Err(refusal @ ClientError::Proposal { .. }) => refusal,
        found => return found.map_err(|error| reached.error(error)),
    };
    let call = Call::new("qscc", function, [reached.channel.as_str(), argument])
        .endorsed_by([reached.signer.msp_id().as_str()]);
    match timeout(ANSWER, reached.gateway().evaluate(call)).await {
        Ok(Ok(block)) => Ok(decode("block", block)?),
        _ => Err(reached.error(refusal)),
    }
}

/// The part of a peer of `org`.
async fn part(
    reached: &Reached,
    newest: &Bundle,
    id: &str,
    org: &str,
) -> Result<Proof, CommandError> {
    let call = Call::new("qscc", FUNCTION, [reached.channel.as_str(), id]).endorsed_by([org]);
    let (gateway, end) = (reached.gateway(), Instant::now() + CATCH_UP);
    let json = loop {
        let answer = timeout(ANSWER, gateway.evaluate(call.clone())).await;
        let error = match answer.map_err(|_| "its peers do not answer")? {
            Ok(json) => break json,
            Err(error) => reached.error(error).to_string(),
        };
        if !error.contains("no such transaction ID") || Instant::now() > end {
            return Err(explain(error).into());
        }
        sleep(Duration::from_millis(100)).await;
    };
    let part = Proof::from_json(&json)?;
    part.check_part(newest)?;
    if part.transaction.id != id {
        return Err("its peer answered about another transaction".into());
    }
    if !matches!(&part.statements[..], [one] if one.msp_id == org) {
        return Err("its peer answered with other statements than its own".into());
    }
    Ok(part)
}

/// A peer that has the function never names it in a refusal. One that lacks it finds no ACL for it.
fn explain(error: String) -> String {
    match error.contains(FUNCTION) {
        true => {
            "its peer keeps no Merkle trees and cannot sign one: it is Fabric's, or an older Weft"
                .to_owned()
        }
        false => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_without_the_function_is_told_from_one_that_refuses() {
        let lacks = "access denied for [GetTransactionProof][supply]: [Unmapped policy for qscc/…]";
        assert!(explain(lacks.to_owned()).ends_with("it is Fabric's, or an older Weft"));
        let refuses = "access denied for [GetTransactionByID][supply]: [policy not satisfied]";
        assert_eq!(explain(refuses.to_owned()), refuses);
    }
}
