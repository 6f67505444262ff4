//! Deploys an edit of one contract's source under `weft up --watch`. While the rest of the network runs,
//! it is left alone: to check every certificate, node and channel costs more than a small build.

use super::error::LocalError;
use super::lock::Lock;
use super::progress::Step;
use super::runner::{Deploy, Runner};
use super::standing::ChannelFacts;
use super::state::package_name;

impl Runner {
    /// Deploys the contract `CHANNEL.NAME` from its sources, for a runner of the recorded manifest that
    /// was made under this lock.
    pub(super) async fn deploy_edit(
        mut self,
        contract: &str,
        lock: Lock,
    ) -> Result<(), LocalError> {
        self.deploy = Deploy::Only(contract.to_owned());
        let is_settled = !self.takes_turns
            && self.is_deployed(contract)
            && self.nodes.iter().all(|node| self.is_running(&node.name));
        if !is_settled {
            return self.reopen(lock)?.bring_up().await.map(drop);
        }
        self.lock = Some(lock);
        let progress = self.progress.clone();
        for channel in &self.network.channels.clone() {
            let mut chaincodes = channel.chaincodes.iter();
            let Some(chaincode) =
                chaincodes.find(|one| package_name(channel, one, None) == contract)
            else {
                continue;
            };
            let step = Step::begin(progress.as_ref(), format!("chaincode {}", chaincode.name));
            let begun = self.begin_chaincode(channel, chaincode).await?;
            let finished = self.finish_chaincode(begun, ChannelFacts::READY).await;
            self.state.save(&self.layout)?;
            step.end(finished?.summary());
        }
        Ok(())
    }
}
