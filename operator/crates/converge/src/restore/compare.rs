//! Compares the nodes' ledgers with a restored chain by hash. A ledger that is no longer than that
//! chain may still have blocks that the chain lacks: those of another branch.

use futures::future::join_all;
use weft_client::ClientError;
use weft_config::Bundle;
use weft_model::NodeKind;
use weft_model::text::report;
use weft_plan::restore::Source;
use weft_protos::common::Block;
use weft_types::seek::Position;

use super::Survey;
use super::fetch::Holder;
use super::mark::Mark;

impl Survey {
    /// Finds the nodes on another branch. `earlier` reads a block of the backup by its number. Another
    /// owner's node that cannot be compared counts as silent.
    pub(super) async fn compare<F>(&mut self, earlier: impl Fn(u64) -> F)
    where
        F: Future<Output = Result<Block, String>>,
    {
        let mut holders = self.holders.clone();
        holders.retain(|holder| {
            let source = holder.source.as_ref();
            holder.height > 0 && source.is_none_or(|it| self.findings.heights.contains_key(it))
        });
        let mut asked = Vec::new();
        for holder in &holders {
            asked.push(self.differing_block(holder, &earlier));
        }
        let answers = join_all(asked).await;
        for (Holder { node, source, .. }, answer) in holders.into_iter().zip(answers) {
            match (answer, source) {
                (Ok(Some(number)), source) => {
                    let own =
                        Source { msp_id: node.msp_id, kind: node.kind, endpoint: node.endpoint };
                    self.findings.forked.insert(source.unwrap_or(own), number);
                }
                (Err(why), Some(source)) => {
                    self.findings.heights.remove(&source);
                    let why = format!("failed to compare its ledger: {why}");
                    self.findings.failures.entry(source).or_insert(why);
                }
                // A peer here keeps its ledger, and reports a fork by itself.
                (Ok(None), _) | (Err(_), None) => {}
            }
        }
    }

    /// The number of the last block that a node and the chain both have, if the two differ in it.
    async fn differing_block<F>(
        &self,
        holder: &Holder,
        earlier: &impl Fn(u64) -> F,
    ) -> Result<Option<u64>, String>
    where
        F: Future<Output = Result<Block, String>>,
    {
        let bundle = self.start.bundle();
        let number = holder.height.min(self.findings.end.height()) - 1;
        let call = mark_at(holder, bundle, number);
        let theirs = holder.access.within(&holder.node, "a block", call).await;
        let theirs = theirs.map_err(|error| report(&error))?;
        let own = match number.checked_sub(self.start.height()) {
            Some(later) => usize::try_from(later).ok().and_then(|at| self.later.get(at).copied()),
            None => Mark::of(bundle, &earlier(number).await?),
        };
        Ok((theirs != own).then_some(number))
    }
}

async fn mark_at(
    holder: &Holder,
    bundle: &Bundle,
    number: u64,
) -> Result<Option<Mark>, ClientError> {
    let Holder { access, node, .. } = holder;
    let channel = bundle.channel_id();
    // A peer that has just joined by a snapshot knows its newest hash, and has no block to deliver.
    if node.kind == NodeKind::Peer
        && let Ok(info) = access.node(node)?.chain_info(channel).await
        && info.height == number + 1
    {
        return Ok(Mark::of_hash(&info.current_block_hash));
    }
    let block = access.node(node)?.header(channel, Position::Block(number)).await?;
    Ok(Mark::of(bundle, &block))
}
