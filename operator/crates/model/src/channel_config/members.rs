//! Members that come and go, and the record of the ones that have gone.

use weft_config::edit::{self, EditError};
use weft_config::genesis::OrgProfile;
use weft_config::{Bundle, company};
use weft_msp::PrincipalRole;
use weft_protos::common::Config;
use weft_types::MspId;

use super::seats;

const APPLICATION_GROUP: &str = "/Channel/Application";

/// Adds a member. If its id is a former member's, the config then says that this one has returned.
pub(super) fn add(
    config: &mut Config,
    before: &Bundle,
    msp_id: &MspId,
    profile: &OrgProfile,
) -> Result<(), EditError> {
    if company::is_former(before, msp_id) {
        edit::remove_policy(config, APPLICATION_GROUP, &company::former_policy(msp_id))?;
    }
    edit::add_application_org(config, profile)
}

/// Makes the member whose group has this name a former one.
pub(super) fn dismiss(config: &mut Config, group: &str, msp_id: &MspId) -> Result<(), EditError> {
    edit::remove_application_org(config, group)?;
    let former = seats::tally(msp_id, PrincipalRole::Member, 0);
    edit::set_policy(config, APPLICATION_GROUP, &company::former_policy(msp_id), &former)
}
