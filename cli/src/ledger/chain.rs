//! Verifies a chain by the rules of a peer that receives it.

use std::fmt;

use serde::Serialize;
use weft_config::block::bundle_from_block;
use weft_model::text::counted;
use weft_protos::common::Block;
use weft_types::{ChannelId, block};
use weft_validation::{ConfigVerdict, Progress};

use crate::answer::CommandError;

pub(super) struct Chain {
    progress: Progress,
    pub verified: Verified,
}

/// The blocks so far.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Verified {
    channel: String,
    height: usize,
    transactions: usize,
    config_changes: usize,
    genesis_hash: String,
    last_hash: String,
}

impl Chain {
    pub(super) fn begin(
        channel: &ChannelId,
        genesis: &Block,
        trusted: Option<&Block>,
    ) -> Result<Self, CommandError> {
        block::check_config_block(genesis)?;
        let header = block::header(genesis)?;
        let bundle = bundle_from_block(genesis)?;
        if header.number != 0 || bundle.channel_id() != channel {
            return Err(format!("the node's first block is no genesis block of {channel}").into());
        }
        if trusted.is_some_and(|trusted| trusted.header != genesis.header) {
            return Err("the node has another genesis block than the file".into());
        }
        let hash = block::header_hash(bundle.suite(), header);
        let verified = Verified {
            channel: channel.to_string(),
            height: 1,
            transactions: 1,
            config_changes: 0,
            genesis_hash: hash.to_string(),
            last_hash: hash.to_string(),
        };
        Ok(Self { progress: Progress::new(1, hash.into(), bundle), verified })
    }

    pub(super) fn extend(&mut self, next: Block) -> Result<(), CommandError> {
        let next = self.progress.advance(next)?;
        self.verified.height += 1;
        self.verified.transactions += block::transactions(&next.block).len();
        self.verified.config_changes +=
            usize::from(matches!(next.config, Some(ConfigVerdict::Next(_))));
        self.verified.last_hash =
            block::header_hash(next.bundle.suite(), block::header(&next.block)?).to_string();
        Ok(())
    }
}

impl fmt::Display for Verified {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let blocks = counted(self.height, "block");
        let transactions = counted(self.transactions, "transaction");
        let changes = counted(self.config_changes, "config change");
        writeln!(f, "verified {}: {blocks}, {transactions}, {changes}", self.channel)?;
        writeln!(f, "genesis block  {}", self.genesis_hash)?;
        writeln!(f, "last block     {}", self.last_hash)
    }
}

#[cfg(test)]
mod tests {
    use weft_model::text::report;
    use weft_testkit::{Network, tx};

    use super::*;

    #[test]
    fn a_block_that_the_orderers_did_not_sign_or_of_another_chain_is_refused() {
        let network = Network::new(1, 1);
        let channel = ChannelId::new("supply").unwrap();
        let [genesis, other] = ["supply", "other"].map(|name| network.genesis(name));
        assert!(Chain::begin(&channel, &other, None).is_err());
        assert!(Chain::begin(&channel, &genesis, Some(&other)).is_err());

        let mut chain = Chain::begin(&channel, &genesis, Some(&genesis)).unwrap();
        let envelopes = [weft_testkit::draft::Draft::new(network.org(1).client.clone()).envelope()];
        let orderer = &network.orderers[0].identity;
        let good = tx::next_block(&genesis, 0, &envelopes, orderer);
        for wrong in [
            tx::next_block(&genesis, 0, &envelopes, &network.org(1).peer),
            tx::next_block(&other, 0, &envelopes, orderer),
            Block { data: other.data.clone(), ..good.clone() },
        ] {
            assert!(
                report(&*chain.extend(wrong).unwrap_err()).starts_with("failed to verify block 1")
            );
        }
        chain.extend(good).unwrap();
        assert!(
            chain
                .verified
                .to_string()
                .starts_with("verified supply: 2 blocks, 2 transactions, 0 config changes")
        );
    }
}
