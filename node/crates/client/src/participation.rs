//! An orderer's participation API: its channels (Fabric: `orderer/common/channelparticipation`).

use prost::Message;
use serde::Deserialize;
use serde_json::json;
use weft_protos::common::Block;
use weft_rpc::https::{Client, ClientOptions, Part, Response};
use weft_rpc::tls::{ReloadingTls, RootSet};
use weft_types::ChannelId;

use crate::connection::ConnectionSpec;
use crate::error::ClientError;

/// An orderer's view of a channel.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ChannelInfo {
    /// The channel.
    pub name: String,
    /// `consenter`, `follower`, `config-tracker` or `other`.
    #[serde(default)]
    pub consensus_relation: String,
    /// `active`, `onboarding`, `inactive` or `failed`.
    #[serde(default)]
    pub status: String,
    /// Number of blocks.
    #[serde(default)]
    pub height: u64,
    /// Hash of the header of block 0, hexadecimal; sent by Weft's orderers once they have that
    /// block.
    #[serde(default)]
    pub genesis_hash: Option<String>,
    /// The reason of the status `failed`; sent by Weft's orderers.
    #[serde(default)]
    pub failure: Option<String>,
    /// Why a channel that runs orders nothing, if that is known; sent by Weft's orderers.
    #[serde(default)]
    pub unavailable: Option<String>,
    /// `asking`, `outdated` or `suspended` while the ledger may be an old copy.
    #[serde(default)]
    pub doubt: Option<String>,
    /// The number of a block that a peer has offered, and that the ledger lacks.
    #[serde(default)]
    pub offered_block: Option<u64>,
    /// The peers that the orderer compares its ledger with; `None` if it compares it with none, as
    /// Fabric's orderers and those of release 0.2.0.
    #[serde(default)]
    pub peers: Option<Vec<String>>,
}

/// How a suspended orderer begins again.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Resumption {
    /// Whether other consenters keep their votes.
    pub beside_others: bool,
    /// Whether a person has given up the blocks that may follow its own.
    pub is_loss_accepted: bool,
}

#[derive(Deserialize)]
struct ChannelList {
    #[serde(default)]
    channels: Option<Vec<ChannelName>>,
}

#[derive(Deserialize)]
struct ChannelName {
    name: String,
}

#[derive(Deserialize)]
struct Consensus {
    role: u64,
    term: u64,
}

#[derive(Deserialize)]
struct Refusal {
    error: String,
}

/// An administrator's view of one orderer.
#[derive(Clone, Debug)]
pub struct Participation {
    address: String,
    client: Client,
}

impl Participation {
    /// The API at `spec.address`; the API requires a client certificate.
    ///
    /// # Errors
    /// [`ClientError::Answer`] when a root certificate cannot be used.
    pub fn new(spec: &ConnectionSpec) -> Result<Participation, ClientError> {
        let roots = spec.roots.iter().map(|root| root.der().to_vec().into()).collect();
        let roots =
            RootSet::fixed(roots).map_err(|error| ClientError::answer(&spec.address, error))?;
        let tls = ReloadingTls::from_parts(spec.client.clone(), roots, RootSet::new());
        let mut client = Client::new(tls, ClientOptions::default()).reusing_connections();
        if let Some(name) = &spec.server_name {
            client = client.with_server_name(name);
        }
        Ok(Participation { address: spec.address.clone(), client })
    }

    /// Names of the orderer's channels.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn channels(&self) -> Result<Vec<String>, ClientError> {
        let response = self.client.get(&self.url("")).await.map_err(self.failed())?;
        let list: ChannelList = self.read(response, 200)?;
        Ok(list.channels.unwrap_or_default().into_iter().map(|channel| channel.name).collect())
    }

    /// One channel, or `None` when the orderer has not joined it.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn channel(&self, channel: &ChannelId) -> Result<Option<ChannelInfo>, ClientError> {
        let response =
            self.client.get(&self.url(&format!("/{channel}"))).await.map_err(self.failed())?;
        if response.status.as_u16() == 404 {
            return Ok(None);
        }
        self.read(response, 200).map(Some)
    }

    /// The values of the metrics `consensus_role` and `consensus_term` for one channel.
    ///
    /// # Errors
    /// [`ClientError::Https`]; [`ClientError::Participation`] also from an orderer without this path.
    pub async fn role_and_term(&self, channel: &ChannelId) -> Result<(u64, u64), ClientError> {
        let url = self.url(&format!("/{channel}/consensus"));
        let response = self.client.get(&url).await.map_err(self.failed())?;
        let Consensus { role, term } = self.read(response, 200)?;
        Ok((role, term))
    }

    /// Joins the channel whose genesis (or later config) block this is.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn join(&self, block: &Block) -> Result<ChannelInfo, ClientError> {
        let part = Part {
            name: "config-block".to_owned(),
            file_name: "config.block".to_owned(),
            content: block.encode_to_vec().into(),
        };
        let response = self
            .client
            .post_multipart(&self.url(""), std::slice::from_ref(&part))
            .await
            .map_err(self.failed())?;
        self.read(response, 201)
    }

    /// Leaves a channel and deletes its ledger.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn remove(&self, channel: &ChannelId) -> Result<(), ClientError> {
        self.obeyed(self.client.delete(&self.url(&format!("/{channel}"))).await)
    }

    /// Names the peers that the orderer compares its ledger of a channel with when it starts.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn set_peers(
        &self,
        channel: &ChannelId,
        peers: &[String],
    ) -> Result<(), ClientError> {
        self.obeyed(
            self.client.put_json(&self.url(&format!("/{channel}/peers")), &json!(peers)).await,
        )
    }

    /// Takes the orderer out of a channel's consensus, until it [resumes](Self::resume).
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn suspend(&self, channel: &ChannelId) -> Result<(), ClientError> {
        self.obeyed(
            self.client.post_json(&self.url(&format!("/{channel}/suspend")), &json!({})).await,
        )
    }

    /// Gives a suspended channel its next block.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn append(&self, channel: &ChannelId, block: &Block) -> Result<(), ClientError> {
        let url = self.url(&format!("/{channel}/blocks"));
        self.obeyed(self.client.post_bytes(&url, block.encode_to_vec().into()).await)
    }

    /// Has a suspended orderer discard its votes and begin again.
    ///
    /// # Errors
    /// [`ClientError::Https`] or [`ClientError::Participation`].
    pub async fn resume(&self, channel: &ChannelId, how: Resumption) -> Result<(), ClientError> {
        let url = self.url(&format!("/{channel}/resume"));
        self.obeyed(self.client.post_json(&url, &json!(how)).await)
    }

    fn obeyed(
        &self,
        answer: Result<Response, weft_rpc::https::ClientError>,
    ) -> Result<(), ClientError> {
        let response = answer.map_err(self.failed())?;
        if response.status.is_success() { Ok(()) } else { Err(self.refused(&response)) }
    }

    /// The newest config block that the orderer has, or `None` when it has not joined the channel
    /// or has no block of it yet. Unlike Deliver this works without a leader. Only Weft's orderers
    /// have this path.
    ///
    /// # Errors
    /// [`ClientError::Https`], [`ClientError::Participation`] or [`ClientError::Answer`].
    pub async fn config_block(&self, channel: &ChannelId) -> Result<Option<Block>, ClientError> {
        let url = self.url(&format!("/{channel}/blocks/config"));
        let response = self.client.get(&url).await.map_err(self.failed())?;
        match response.status.as_u16() {
            404 => Ok(None),
            200 => Block::decode(response.body)
                .map(Some)
                .map_err(|error| ClientError::answer(&self.address, error)),
            _ => Err(self.refused(&response)),
        }
    }

    fn url(&self, path: &str) -> String {
        format!("https://{}/participation/v1/channels{path}", self.address)
    }

    fn failed(&self) -> impl FnOnce(weft_rpc::https::ClientError) -> ClientError + use<'_> {
        |source| ClientError::Https { node: self.address.clone(), source: Box::new(source) }
    }

    fn refused(&self, response: &Response) -> ClientError {
        let message = serde_json::from_slice::<Refusal>(&response.body)
            .map_or_else(|_| response.text(), |refusal| refusal.error);
        let status = response.status.as_u16();
        ClientError::Participation { node: self.address.clone(), status, message }
    }

    fn read<T: for<'de> Deserialize<'de>>(
        &self,
        response: Response,
        expected: u16,
    ) -> Result<T, ClientError> {
        if response.status.as_u16() != expected {
            return Err(self.refused(&response));
        }
        serde_json::from_slice(&response.body)
            .map_err(|error| ClientError::answer(&self.address, error))
    }
}
