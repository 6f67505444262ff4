//! One orderer without agreement (`solo`), for development. Blocks have the same consenter metadata
//! as with Raft.

use bytes::Bytes;
use weft_config::OrdererConfig;
use weft_config::consensus::SOLO;
use weft_engine::solo::SoloEngine;
use weft_engine::{Engine, Spec};
use weft_settings::OrdererSettings;

use super::consenter::{Consenter, NodeIdentity};
use super::contract::Protocol;
use super::error::ProtocolError;

/// The consensus type `solo`.
pub(super) struct Solo;

impl Protocol for Solo {
    fn name(&self) -> &'static str {
        SOLO
    }

    fn consenters(&self, _: &OrdererConfig) -> Vec<Consenter> {
        vec![Consenter { identity: Bytes::from_static(b"solo"), link: None }]
    }

    fn is_consenter(&self, _: &Consenter, _: &NodeIdentity) -> bool {
        true
    }

    fn restore(
        &self,
        _: &OrdererConfig,
        _: &OrdererSettings,
        spec: Spec,
    ) -> Result<Box<dyn Engine>, ProtocolError> {
        let engine = SoloEngine::restore(spec);
        Ok(Box::new(engine.map_err(|error| ProtocolError::Restore(error.into()))?))
    }
}
