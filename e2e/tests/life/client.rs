//! The application of a life: it sends writes, and keeps the model in step with the ledger.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::ensure;
use futures::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};
use weft_client::{Bytes, Call, Envelope, Peer, Position, TxId, ValidationCode};
use weft_crypto::Suite;
use weft_e2e::script::{WRITE, Write};

use super::manifest::CHAINCODE;
use super::model::Model;
use super::network::Network;
use super::story::{ORG1, ORG1_PEERS, ORG2_PEER, OWN, Setup};
use super::verdict::{Kind, PATIENCE, Verdict, until, within};
use super::writes::Writes;

const WRITES_BETWEEN_EVENTS: usize = 4;
/// The pause after each write during an event.
const PACE: Duration = Duration::from_millis(250);
/// After this time a write is left with an unknown outcome.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);
/// The wait for an outcome before a transaction is sent again.
const RESEND_AFTER: Duration = Duration::from_secs(1);

pub struct Client<'a> {
    network: &'a Network,
    spaces: Vec<Option<&'static str>>,
    pub model: RefCell<Model>,
    pub writes: RefCell<Writes>,
    /// The transactions whose outcome is unknown.
    pending: RefCell<BTreeMap<TxId, Envelope>>,
    sent: Cell<usize>,
}

impl<'a> Client<'a> {
    pub fn new(network: &'a Network, setup: &Setup, seed: u64) -> Client<'a> {
        let suite = if setup.is_gm { Suite::Sm2Sm3 } else { Suite::P256Sha256 };
        Client {
            network,
            spaces: setup.spaces(),
            model: RefCell::new(Model::new(suite)),
            writes: RefCell::new(Writes::of(seed, setup.has_key_policies)),
            pending: RefCell::default(),
            sent: Cell::new(0),
        }
    }

    /// Commits a write through a peer's gateway, and returns its result. The gateway chooses the
    /// endorsers unless there are some.
    pub async fn commit(
        &self,
        peer: &Peer,
        write: Write,
        endorsers: &[&str],
    ) -> anyhow::Result<Bytes> {
        let gateway = peer.gateway(&self.network.channel);
        let call = Call::new(CHAINCODE, WRITE, Vec::<String>::new())
            .with_transient(WRITE, serde_json::to_vec(&write)?)
            .endorsed_by(endorsers.iter().copied());
        let (envelope, submitted) = gateway.endorse(call).await?;
        let id = submitted.tx_id;
        // Recorded first, so that the call can be cancelled anywhere.
        self.model.borrow_mut().on_send(id.to_string(), write);
        self.pending.borrow_mut().insert(id, envelope.clone());
        self.sent.set(self.sent.get() + 1);
        gateway.send(envelope, &id).await?;
        let (code, block) = gateway.commit_status(&id).await?;
        self.pending.borrow_mut().remove(&id);
        ensure!(code == ValidationCode::Valid, "{id} is invalid: {code:?}");
        self.model.borrow_mut().on_acknowledgement(id.to_string(), block);
        Ok(submitted.result)
    }

    /// Commits a write through the first peer of a network that is ready.
    pub async fn must_commit(&self, write: Write) -> Result<(), Verdict> {
        let clients = self.network.clients();
        let name = ORG1_PEERS[0];
        let committed = within(PATIENCE, self.commit(clients.peer(name), write, &[])).await;
        committed.map(drop).map_err(|error| Verdict::new(Kind::CommitFailed, name, error))
    }

    pub async fn open(&self) -> Result<(), Verdict> {
        for space in &self.spaces {
            let opening = self.writes.borrow_mut().opening(*space);
            for write in opening {
                self.must_commit(write).await?;
            }
        }
        Ok(())
    }

    pub async fn write_some(&self) {
        for _ in 0..WRITES_BETWEEN_EVENTS {
            self.try_write(&self.spaces).await;
        }
    }

    /// The same, but only what both organizations store.
    pub async fn write_some_for_both(&self) {
        let spaces =
            Vec::from_iter(self.spaces.iter().copied().filter(|space| *space != Some(OWN)));
        for _ in 0..WRITES_BETWEEN_EVENTS {
            self.try_write(&spaces).await;
        }
    }

    /// Writes for as long as `work` takes.
    pub async fn while_writing<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(work);
        loop {
            let paced = async {
                // Boxed, or every event's future would have its size.
                Box::pin(self.try_write(&self.spaces)).await;
                sleep(PACE).await;
            };
            tokio::select! {
                outcome = &mut work => return outcome,
                () = paced => {}
            }
        }
    }

    /// Waits until so many more writes are on their way to the orderers, or cannot be.
    pub async fn await_sent(&self, more: usize) {
        let target = self.sent.get() + more;
        let deadline = Instant::now() + 4 * PACE;
        while self.sent.get() < target && Instant::now() < deadline {
            sleep(Duration::from_millis(2)).await;
        }
    }

    /// Resolves the writes whose outcome is unknown, waits until all peers have the same height, and
    /// gives the model the new blocks. Nothing may write meanwhile.
    pub async fn settle(&self) -> Result<(), Verdict> {
        let clients = self.network.clients();
        let witness = clients.peer(ORG2_PEER);
        let pending = self.pending.take();
        if !pending.is_empty() {
            self.await_common_height().await?;
            let resolved = pending.iter().map(|(id, envelope)| self.resolve(witness, id, envelope));
            try_join_all(resolved).await?;
        }
        let height = self.await_common_height().await?;
        until(Kind::Stalled, ORG2_PEER, || self.follow(witness, height)).await?;
        self.model.borrow().check_acknowledgements()
    }

    /// Waits until these peers report that they have every private value, as the operator does before it
    /// deletes another peer's volume.
    pub async fn await_private_data(&self, peers: &[&str]) -> Result<(), Verdict> {
        self.settle().await?;
        for peer in peers {
            until(Kind::PrivateStuck, peer, || async {
                let names = ["private_data_lacking", "private_data_searching"];
                let gauges = self.network.gauges(peer, names).await?;
                ensure!(gauges == [0, 0], "{names:?} stay {gauges:?}");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    /// A failure does not matter: nodes are killed meanwhile.
    async fn try_write(&self, spaces: &[Option<&str>]) {
        let clients = self.network.clients();
        let write = self.writes.borrow_mut().any(spaces);
        let is_own = write.collection.as_deref() == Some(OWN);
        let members = clients.peers.iter().filter(|(node, _)| !is_own || node.organization == ORG1);
        let members: Vec<&Peer> = members.map(|(_, peer)| peer).collect();
        let peer = members[self.writes.borrow_mut().below(members.len())];
        let _ = within(WRITE_TIMEOUT, self.commit(peer, write, &[])).await;
    }

    /// An orderer may still have the transaction, so its absence from the ledger proves nothing. It is
    /// sent again until the ledger has its id, or the orderers refuse it, as after a rollover.
    async fn resolve(&self, peer: &Peer, id: &TxId, envelope: &Envelope) -> Result<(), Verdict> {
        let gateway = peer.gateway(&self.network.channel);
        until(Kind::Stalled, &id.to_string(), || async {
            if let Ok(Ok(_)) = timeout(RESEND_AFTER, gateway.commit_status(id)).await {
                return Ok(());
            }
            let sent = gateway.send(envelope.clone(), id).await;
            if !sent.as_ref().is_err_and(|error| error.refusal().is_some()) {
                sent?;
                timeout(RESEND_AFTER, gateway.commit_status(id)).await??;
            }
            Ok(())
        })
        .await
    }

    async fn await_common_height(&self) -> Result<u64, Verdict> {
        let clients = self.network.clients();
        let known = self.model.borrow().height();
        until(Kind::Stalled, "the peers", || async {
            let mut heights = Vec::new();
            for (_, peer) in &clients.peers {
                heights.push(peer.chain_info(&self.network.channel).await?.height);
            }
            let is_common = heights.iter().all(|height| *height == heights[0].max(known));
            ensure!(is_common, "their heights are {heights:?}, and were {known}");
            Ok(heights[0])
        })
        .await
    }

    async fn follow(&self, peer: &Peer, height: u64) -> anyhow::Result<()> {
        let known = self.model.borrow().height();
        if known < height {
            let mut blocks = peer.blocks(&self.network.channel, Position::Block(known)).await?;
            for _ in known..height {
                let block = blocks.next().await?;
                self.model.borrow_mut().on_block(block);
            }
        }
        Ok(())
    }
}
