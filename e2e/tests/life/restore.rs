//! A backup and its restore, with the operator's choice of the source, through the nodes' backup ports.
//! Writes come between the two. The restored nodes are left stopped.

use std::ops::Range;
use std::rc::Rc;

use anyhow::{Context, ensure};
use futures::{TryStreamExt, stream};
use weft_client::{ClientError, Copies};
use weft_converge::copies::{blocks, heading};
use weft_converge::holdings::source;
use weft_converge::{Access, NodeRef};
use weft_local::directory::layout::ORDERING;
use weft_protos::backup::{End, Record, record};

use super::client::Client;
use super::manifest::CHANNEL;
use super::network::{Clients, Network};
use super::story::{ORDERERS, ORG1, ORG2, ORG2_PEER};
use super::verdict::{Kind, PATIENCE, Verdict, until, within};
use crate::ledger_converge::{access, node_ref};
use crate::restore::with_port;
use crate::support::node_named;

pub struct Restore<'a> {
    network: &'a Network,
    client: &'a Client<'a>,
    clients: Rc<Clients>,
    access: Access,
}

impl<'a> Restore<'a> {
    pub fn new(network: &'a Network, client: &'a Client<'a>) -> Restore<'a> {
        let clients = network.clients();
        let access = access(&network.local, &clients.nodes, &[ORDERING, ORG1, ORG2]);
        Restore { network, client, clients, access }
    }

    /// All peers of an organization get the stores of one.
    pub async fn peers(&self, organization: &str) -> Result<(), Verdict> {
        let names = self.clients.group(organization);
        self.client.await_private_data(&names).await?;
        let peers = Vec::from_iter(names.iter().map(|name| node_ref(self.clients.node(name))));
        let channels = [CHANNEL.to_owned()];
        let name = until(Kind::RestoreFailed, organization, || async {
            let chosen = source(&self.access, &peers, &channels, false, None).await;
            Ok(chosen.context("no peer can be copied")?.node)
        })
        .await?;
        eprintln!("the backup copies {name}");

        // `weft up` gives a node no backup port.
        self.network.kill(&[name.as_str()]).await;
        let (mut process, address) =
            with_port(&node_named(&self.network.local, &name), false).await;
        let records = until(Kind::RestoreFailed, &name, || async {
            let records = self.port(&name, &address)?.export().await?;
            Ok(records.try_collect::<Vec<Record>>().await?)
        })
        .await?;

        // What only this organization stores would be lost with its volumes.
        self.client.write_some_for_both().await;
        let other = if organization == ORG1 { ORG2 } else { ORG1 };
        self.client.await_private_data(&self.clients.group(other)).await?;
        process.kill().await.unwrap();
        self.refill(&names, &records).await
    }

    /// All orderers get the backup's blocks, and the later ones from a peer.
    pub async fn orderers(&self) -> Result<(), Verdict> {
        let mut records = vec![heading(&self.network.channel)];
        let backed_up = self.settled_height().await?;
        records.extend(self.copy_blocks(ORDERERS[0], 0..backed_up).await?);
        self.client.write_some().await;
        let height = self.settled_height().await?;
        records.extend(self.copy_blocks(ORG2_PEER, backed_up..height).await?);
        records.push(Record { kind: Some(record::Kind::End(End {})) });
        self.refill(&self.clients.group(ORDERING), &records).await
    }

    async fn settled_height(&self) -> Result<u64, Verdict> {
        self.client.settle().await?;
        Ok(self.client.model.borrow().height())
    }

    async fn copy_blocks(&self, name: &str, numbers: Range<u64>) -> Result<Vec<Record>, Verdict> {
        let node = node_ref(self.clients.node(name));
        until(Kind::RestoreFailed, name, || async {
            let records = blocks(&self.access, &node, &self.network.channel, numbers.clone());
            Ok(records.try_collect::<Vec<Record>>().await?)
        })
        .await
    }

    async fn refill(&self, names: &[&str], records: &[Record]) -> Result<(), Verdict> {
        self.network.kill(names).await;
        for name in names {
            let (mut process, address) =
                with_port(&node_named(&self.network.local, name), true).await;
            let imported = within(PATIENCE, self.import(name, &address, records.to_vec())).await;
            process.kill().await.unwrap();
            imported.map_err(|error| Verdict::new(Kind::RestoreFailed, name, error))?;
        }
        Ok(())
    }

    async fn import(&self, name: &str, address: &str, records: Vec<Record>) -> anyhow::Result<()> {
        let is_taken = self.port(name, address)?.import(stream::iter(records)).await?;
        ensure!(is_taken, "it awaits no copy");
        Ok(())
    }

    fn port(&self, name: &str, address: &str) -> Result<Copies, ClientError> {
        let node = NodeRef { address: address.to_owned(), ..node_ref(self.clients.node(name)) };
        self.access.copies(&node)
    }
}
