//! A program as it was written for the first release, 07050c4. If it stops compiling, so do those of
//! users: fix the crate, not this file.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio_stream::StreamExt as _;
use weft_client::lifecycle::{self, Definition};
use weft_client::{
    Call, ChannelInfo, ClientError, Connection, ConnectionSpec, Gateway, Operations, Orderer,
    Participation, Peer, Submitted,
};
use weft_crypto::Suite;
use weft_msp::SigningIdentity;
use weft_protos::common::{Block, BlockchainInfo, Envelope};
use weft_testkit::{clock, org};
use weft_types::seek::Position;
use weft_types::{ChannelId, MspId, SignError, Signer, TxId, ValidationCode};

/// A signer of the program's own, with the two methods that the trait had.
struct OwnSigner(SigningIdentity);

impl Signer for OwnSigner {
    fn serialized_identity(&self) -> Bytes {
        Signer::serialized_identity(&self.0)
    }

    fn sign(&self, message: &[u8]) -> Result<Bytes, SignError> {
        Signer::sign(&self.0, message)
    }
}

#[test]
fn a_signer_that_names_no_suite_has_the_suite_of_its_certificate() {
    let msp_id = MspId::new("Org1MSP").unwrap();
    let ca = org::authority("ca");
    for suite in [Suite::P256Sha256, Suite::Sm2Sm3] {
        let identity =
            org::identity_of(org::key_of(suite), &msp_id, &ca, "ada", &[], clock::ALWAYS);
        assert_eq!(OwnSigner(identity).suite(), suite);
    }
}

#[expect(dead_code, reason = "the compiler checks the calls and their types")]
async fn calls(signer: OwnSigner, channel: ChannelId, block: Block) -> Result<(), ClientError> {
    let signer: Arc<dyn Signer> = Arc::new(signer);
    let address = "localhost:7051".to_owned();
    let spec = ConnectionSpec { address, server_name: None, roots: Vec::new(), client: None };
    let connection = Connection::new(&spec)?;

    let operations = Operations::new("localhost:9443", Duration::from_secs(1));
    operations.healthy().await?;
    let _: bool = operations.healthy().await.is_ok();
    let _: String = operations.metrics().await?;

    let gateway = Gateway::new(connection.clone(), channel.clone(), signer.clone());
    let call = Call::new("asset", "Put", ["k", "v"]).with_transient("t", "1").endorsed_by(["A"]);
    let _: Bytes = gateway.evaluate(call.clone()).await?;
    let _: Submitted = gateway.submit(call.clone()).await?;
    let _: Submitted = gateway.submit_async(call.clone()).await?;
    let (envelope, Submitted { tx_id, result: _ }): (Envelope, _) = gateway.endorse(call).await?;
    gateway.send(envelope.clone(), &tx_id).await?;
    let _: (ValidationCode, u64) = gateway.commit_status(&tx_id).await?;
    let _ = gateway.chaincode_events("asset", None).await?.next().await;

    let orderers = [Orderer::new(connection.clone(), signer.clone())];
    Orderer::broadcast_to_any(&orderers, &envelope).await?;
    orderers[0].broadcast(envelope).await?;
    let _: Block = orderers[0].block(&channel, Position::Newest).await?;
    let _: Block = orderers[0].config_block(&channel).await?;

    let participation = Participation::new(&spec)?;
    let ChannelInfo { name: _, consensus_relation: _, status: _, height: _, .. } =
        participation.join(&block).await?;
    let _: Vec<String> = participation.channels().await?;
    let _: Option<ChannelInfo> = participation.channel(&channel).await?;
    let _: Option<Block> = participation.config_block(&channel).await?;
    participation.remove(&channel).await?;

    let peers = [Peer::new(connection, signer)];
    peers[0].join(&block).await?;
    let _: Vec<String> = peers[0].channels().await?;
    let _: BlockchainInfo = peers[0].chain_info(&channel).await?;
    let _: Block = peers[0].block(&channel, 0).await?;
    let package_id: String = peers[0].install(Bytes::new()).await?;
    let definition = Definition {
        name: "asset".to_owned(),
        version: "1.0".to_owned(),
        sequence: 1,
        policy: Bytes::new(),
        init_required: false,
        collections: None,
    };
    let _: TxId =
        lifecycle::approve(&peers, &orderers, &channel, &definition, Some(&package_id)).await?;
    let _: TxId = lifecycle::commit(&peers, &orderers, &channel, &definition).await?;
    let _: Option<i64> =
        lifecycle::committed(&peers[0], &channel, "asset").await?.map(|found| found.sequence);
    Ok(())
}
