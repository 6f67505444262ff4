//! Where a company's network runs: what the commands need of a machine or a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use weft_api::{ChaincodeSpec, ChannelSpec, DecisionSpec, LedgerNetworkSpec, OrganizationSpec};
use weft_client::{Board, Orderer, Peer};
use weft_model::Place;
use weft_model::manifest::{Manifest, Object};
use weft_model::membership::Applicant;
use weft_msp::SigningIdentity;
use weft_types::ChannelId;

use crate::answer::CommandError;

/// A directory of `weft up`, or a namespace.
pub trait Site {
    /// Which of the two.
    const PLACE: Place;

    /// What it runs now.
    fn present(&self) -> impl Future<Output = Result<Present, CommandError>>;

    /// The error of a command that finds no channel there.
    fn no_channel(&self) -> CommandError;

    /// Its nodes that may have a channel.
    fn nodes(
        &self,
        channel: &OwnChannel,
    ) -> impl Future<Output = Result<Vec<OwnNode>, CommandError>>;

    /// What to change in the manifest of a channel and its chaincodes, which lags behind the ledger.
    fn behind(
        &self,
        channel: &OwnChannel,
    ) -> impl Future<Output = Result<Vec<String>, CommandError>>;

    /// Has the owner's manifest name the ledger before its first partner is admitted, so that a start
    /// without state founds no second one. Returns what the person still has to do for that.
    fn name_ledger(&self, channel: &OwnChannel, hash: &str) -> Result<String, CommandError>;

    /// Adds a decision to the end of a Channel's.
    fn decide(
        &self,
        channel: &ChannelId,
        decision: DecisionSpec,
    ) -> impl Future<Output = Result<(), CommandError>>;

    /// Has CAs and addresses made for the manifest in that file.
    fn apply(&self, manifest: &Path) -> impl Future<Output = Result<(), CommandError>>;

    /// The MSPs and addresses of a member and of the channel's orderers here, once they exist.
    fn applicant(
        &self,
        channel: &OwnChannel,
        member: &Object<OrganizationSpec>,
        patience: Duration,
    ) -> impl Future<Output = Result<Applicant, CommandError>>;
}

/// How the program is called for a place.
pub(super) fn program(place: Place) -> &'static str {
    match place {
        Place::Machine => "weft",
        Place::Cluster => "kubectl weft",
    }
}

/// What a site runs.
#[derive(Clone, Debug, Default)]
pub struct Present {
    /// Its objects.
    pub manifest: Manifest,
    /// The hash of the genesis block of each channel that it has a ledger of, by the channel's name.
    pub genesis_hashes: BTreeMap<String, String>,
    /// The names of the channels whose orderers refuse this company.
    pub refused: BTreeSet<String>,
}

/// A channel, as this company's manifest has it.
#[derive(Clone, Debug)]
pub struct OwnChannel {
    /// Its id.
    pub id: ChannelId,
    /// Its spec.
    pub spec: ChannelSpec,
    /// Its network.
    pub network: Object<LedgerNetworkSpec>,
    /// The network's organizations that run here.
    pub organizations: Vec<Object<OrganizationSpec>>,
    /// Its chaincodes.
    pub chaincodes: Vec<Object<ChaincodeSpec>>,
}

/// A node of this company, asked by its administrator.
pub struct OwnNode {
    /// What it serves.
    pub service: Service,
    /// Its board.
    pub board: Board,
    /// That administrator.
    pub admin: Arc<SigningIdentity>,
    /// Puts an error's text into terms of what the connection goes through, and keeps that open.
    pub explain: Box<dyn Fn(String) -> String + Send + Sync>,
}

/// A peer or an orderer.
pub enum Service {
    /// It knows the chaincodes too.
    Peer(Peer),
    /// It knows only the config.
    Orderer(Orderer),
}

impl Present {
    /// The channel of that name, or the only one.
    ///
    /// # Errors
    /// When there is none, or several; the error lists them.
    pub fn channel(&self, name: Option<&str>) -> Result<OwnChannel, CommandError> {
        let Manifest { networks, organizations, channels, chaincodes } = &self.manifest;
        let names: Vec<&str> = channels.iter().map(|channel| channel.name.as_str()).collect();
        let names = names.join(", ");
        let channel = match (name, channels.as_slice()) {
            (None, [only]) => only,
            (None, _) => {
                return Err(format!(
                    "there are several channels: {names}; choose one with --channel"
                )
                .into());
            }
            (Some(name), _) => channels
                .iter()
                .find(|channel| channel.name == name)
                .ok_or_else(|| format!("there is no channel {name:?}; there are: {names}"))?,
        };
        let network_name = &channel.spec.network_ref;
        let network = networks.iter().find(|network| network.name == *network_name);
        let network =
            network.ok_or_else(|| format!("there is no LedgerNetwork {network_name:?}"))?;
        let mut organizations = organizations.clone();
        organizations
            .retain(|own| own.spec.network_ref == *network_name && own.spec.external.is_none());
        let mut chaincodes = chaincodes.clone();
        chaincodes.retain(|chaincode| chaincode.spec.channel_ref == channel.name);
        Ok(OwnChannel {
            id: ChannelId::new(&channel.name)?,
            spec: channel.spec.clone(),
            network: network.clone(),
            organizations,
            chaincodes,
        })
    }
}

impl OwnChannel {
    /// Whether this company runs orderers.
    pub fn runs_orderers(&self) -> bool {
        self.network.spec.ordering.replicas > 0
    }

    /// Whether the organization with this MSP id is this company's.
    pub(super) fn is_own(&self, msp_id: &str) -> bool {
        self.organizations.iter().any(|own| own.spec.msp_id == msp_id)
            || (self.runs_orderers() && self.network.spec.ordering.msp_id == msp_id)
    }

    /// Whether one of these MSP ids is this company's.
    pub(super) fn is_among(&self, msp_ids: &[String]) -> bool {
        msp_ids.iter().any(|msp_id| self.is_own(msp_id))
    }
}
