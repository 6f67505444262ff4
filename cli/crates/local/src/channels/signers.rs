//! Who signs the config updates of a channel: its members by the manifest, and those that the ledger
//! still has. A member has a say in its own removal, also when the manifest no longer describes it.

use std::collections::BTreeSet;

use weft_config::Bundle;
use weft_converge::Access;
use weft_model::Channel;
use weft_msp::SigningIdentity;
use weft_protos::msp::FabricMspConfig;
use weft_types::MspId;

use crate::certificates::access::{ADMIN, load_actor};
use crate::directory::layout::ORDERING;
use crate::manifest::owners::own_members;
use crate::network::LocalNetwork;

/// The organizations whose administrators sign an update of `current`, and an access that has them.
pub(crate) fn find_signers(
    local: &LocalNetwork,
    mut access: Access,
    channel: &Channel,
    current: Option<&Bundle>,
) -> (Access, Vec<String>) {
    let own = own_members(&local.network, channel);
    let mut signers: Vec<String> = own.iter().map(|member| member.name.clone()).collect();
    let members = current.and_then(Bundle::application).into_iter();
    for member in members.flat_map(|application| application.orgs.values()) {
        let msp_id = &member.org.msp_id;
        if let Some(known) = local.network.organizations.iter().find(|o| o.msp_id == *msp_id) {
            if known.external.is_none() && !signers.contains(&known.name) {
                signers.push(known.name.clone());
            }
        } else if let Some(name) = former_organization(local, msp_id, &member.org.msp)
            && let Ok(admin) = load_actor(&local.layout, &name, ADMIN, msp_id)
        {
            access = access.with_organization(&name, msp_id.clone(), Vec::new(), Some(admin));
            signers.push(name);
        }
    }
    (access, signers)
}

/// Whether the directory has the CAs of an organization that is no member by the manifest.
pub(crate) fn may_have_former_members(local: &LocalNetwork, channel: &Channel) -> bool {
    let mut names = local.state.cas.keys().filter_map(|key| Some(key.split_once('/')?.0));
    names.any(|name| name != ORDERING && channel.organizations.iter().all(|own| own != name))
}

/// The directory of an organization that the manifest no longer has, found by its root.
fn former_organization(
    local: &LocalNetwork,
    msp_id: &MspId,
    msp: &FabricMspConfig,
) -> Option<String> {
    let names = local.state.cas.keys().filter_map(|key| Some(key.split_once('/')?.0));
    let names: BTreeSet<&str> = names.collect();
    let has_root = |name: &&str| {
        let folder = local.layout.organization(name).join("msp");
        weft_msp_folder::load_definition(&folder, msp_id)
            .is_ok_and(|own| own.root_certs.iter().any(|root| msp.root_certs.contains(root)))
    };
    let mut former = names.into_iter().filter(|name| !local.organizations.contains_key(*name));
    former.find(has_root).map(str::to_owned)
}

/// The administrators of the orderers and of `signers`.
pub(crate) fn admins<'a>(access: &'a Access, signers: &[String]) -> Vec<&'a SigningIdentity> {
    let names = std::iter::once(ORDERING).chain(signers.iter().map(String::as_str));
    names.filter_map(|name| Some(access.admin(name)?.signer.as_ref())).collect()
}
