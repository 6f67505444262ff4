//! Rules of Fabric that this validator does not implement. A block that depends on one has no result
//! here, because a guess could give this peer another ledger than Fabric's peers have.

use weft_config::Bundle;
use weft_msp::{Msp, NodeRole};
use weft_types::MspId;

/// The channel capabilities under which Fabric's MSPs know the roles admin and orderer.
const WITH_ALL_ROLES: [&str; 3] = ["V1_4_3", "V2_0", "V3_0"];
/// Those under which they know only client and peer. Without any, they know no roles.
const WITH_TWO_ROLES: [&str; 3] = ["V1_1", "V1_3", "V1_4_2"];

/// What a validator does when a transaction depends on a [`ForeignRule`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum OnForeignRule {
    /// It gives the block no result.
    #[default]
    Refuse,
    /// It applies the default rules, which only peers that do the same agree with.
    ApplyDefault,
}

/// A rule by which Fabric validates a transaction, with the way past it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ForeignRule {
    /// Fabric: core/committer/txvalidator/v14.
    #[error(
        "the application capability is below V2_0, so Fabric's older lifecycle (lscc) decides. \
         Join by a snapshot of a Fabric peer from after the channel's upgrade"
    )]
    OldValidation,
    /// Fabric: msp/mspimplsetup.go.
    #[error(
        "the channel capability is below V1_4_3, so Fabric ignores roles that {0} defines. Join by \
         a snapshot of a Fabric peer from after the channel's upgrade"
    )]
    OldRoles(MspId),
    /// Fabric: core/committer/txvalidator/v20/valinforetriever.
    #[error(
        "only Fabric's older lifecycle (lscc) defines the chaincode {0:?}. Define it with \
         _lifecycle, then join by a later snapshot of a Fabric peer"
    )]
    OldDefinition(String),
    /// Fabric: core/handlers/validation.
    #[error(
        "the chaincode {chaincode:?} has the validation plugin {plugin:?}. Define it with the \
         default plugin, then join by a later snapshot of a peer that has the plugin"
    )]
    Plugin {
        /// The chaincode.
        chaincode: String,
        /// The name in its definition.
        plugin: String,
    },
}

impl ForeignRule {
    /// The rule on which every endorsed transaction under this configuration depends.
    #[must_use]
    pub fn of_config(bundle: &Bundle) -> Option<Self> {
        if !bundle.application()?.capabilities.lifecycle_v2() {
            return Some(Self::OldValidation);
        }
        let has_any = |names: [&str; 3]| names.iter().any(|name| bundle.capabilities().has(name));
        if has_any(WITH_ALL_ROLES) {
            return None;
        }
        let knows_two_roles = has_any(WITH_TWO_ROLES);
        let is_misread = |msp: &Msp| match knows_two_roles {
            true => msp.defines(NodeRole::Admin) || msp.defines(NodeRole::Orderer),
            // Without listed administrators, nobody could have run this channel on Fabric.
            false => msp.roles_enabled() && !msp.admins().is_empty(),
        };
        let misread = bundle.msps().iter().find(|msp| is_misread(msp))?;
        Some(Self::OldRoles(misread.id().clone()))
    }
}
