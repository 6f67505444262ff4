//! The functions of `_lifecycle` for a channel (Fabric: core/chaincode/lifecycle/lifecycle.go, scc.go).
//!
//! [`ChannelCall`] is one call; the functions are its methods.

use bytes::Bytes;
use weft_config::Bundle;
use weft_ledger::Simulator;
use weft_msp::policy::application::{ApplicationPolicy, DEFAULT_ENDORSEMENT};
use weft_types::MspId;
use weft_validation::lifecycle::collections;
use weft_validation::lifecycle::layout::{self, LayoutError, NAMESPACES, SEQUENCE};
use weft_validation::lifecycle::state::{AccessError, Public};
use weft_validation::lifecycle::{
    Definition, ENDORSEMENT_PLUGIN, Parameters, VALIDATION_PLUGIN, is_default_validation,
};

use super::args::{check_name, check_version};
use super::error::FunctionError;
use super::sources::Sources;

/// One call of a function for a channel.
pub struct ChannelCall<'a> {
    /// The channel's configuration.
    pub bundle: &'a Bundle,
    /// The installed packages, and the peer's organization.
    pub sources: &'a Sources,
    /// The simulation.
    pub simulator: &'a mut Simulator,
}

impl<'a> ChannelCall<'a> {
    pub(super) fn msp_id(&self) -> &'a MspId {
        self.sources.msp_id()
    }

    pub(super) fn channel(&self) -> String {
        self.bundle.channel_id().to_string()
    }

    /// MSP ids of the organizations whose approvals count.
    pub(super) fn organizations(&self) -> Vec<MspId> {
        let application = self.bundle.application();
        application.map(|all| all.msp_ids().cloned().collect()).unwrap_or_default()
    }

    pub(super) fn current_sequence(&mut self, name: &str) -> Result<i64, FunctionError> {
        layout::read_number(&mut Public(self.simulator), NAMESPACES, name, SEQUENCE)
            .map_err(FunctionError::Layout)
    }

    pub(super) fn current(&mut self, name: &str) -> Result<Option<Definition>, FunctionError> {
        Definition::read(&mut Public(self.simulator), name).map_err(FunctionError::Layout)
    }

    /// Checks a definition without its approvals.
    pub(super) fn validate(&mut self, proposed: &Definition) -> Result<(), FunctionError> {
        check_name(&proposed.name)?;
        check_version(proposed.version())?;
        let current = self.current(&proposed.name)?;
        if current.is_none() {
            // Fabric's peers also read the definitions of the older lifecycle, and all endorsers must
            // record the same reads.
            let read = self.simulator.get_state("lscc", &proposed.name);
            read.map_err(|error| {
                FunctionError::Layout(LayoutError::Access(AccessError::Simulation(error)))
            })?;
        }
        let current = current.as_ref().map(|current| &current.parameters.collections);
        let msps = self.bundle.msps();
        collections::check(&proposed.parameters.collections, current, msps)
            .map_err(FunctionError::Collections)?;
        let parameter = &proposed.parameters.validation_parameter;
        if !parameter.is_empty() && is_default_validation(&proposed.parameters.validation_plugin) {
            ApplicationPolicy::decode(parameter.clone()).map_err(FunctionError::Policy)?;
        }
        Ok(())
    }

    /// Sets the fields that a definition leaves to the channel.
    pub(super) fn set_defaults(&self, parameters: &mut Parameters) -> Result<(), FunctionError> {
        if parameters.endorsement_plugin.is_empty() {
            ENDORSEMENT_PLUGIN.clone_into(&mut parameters.endorsement_plugin);
        }
        if parameters.validation_plugin.is_empty() {
            VALIDATION_PLUGIN.clone_into(&mut parameters.validation_plugin);
        }
        if parameters.validation_parameter.is_empty() {
            parameters.validation_parameter = self.default_policy()?;
        }
        Ok(())
    }

    fn default_policy(&self) -> Result<Bytes, FunctionError> {
        if self.bundle.policies().get(DEFAULT_ENDORSEMENT).is_err() {
            let (channel, policy) = (self.channel(), DEFAULT_ENDORSEMENT);
            return Err(FunctionError::NoDefaultPolicy { channel, policy });
        }
        Ok(ApplicationPolicy::ChannelReference(DEFAULT_ENDORSEMENT.to_owned()).encode())
    }
}
