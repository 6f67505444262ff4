//! What `weft identity` reads of an organization's CAs on this machine.

use std::path::Path;

use weft_api::OrganizationSpec;
use weft_crypto::Certificate;
use weft_local::directory::layout::Layout;
use weft_local::directory::state::State;
use weft_local::network::connection::ConnectionFile;
use weft_local::nodes::HOST;
use weft_model::manifest::Object;
use weft_model::pki::{RootUse, ca_name, read_revocation_list};
use weft_model::text::report;
use weft_types::MspId;

use crate::answer::CommandError;
use crate::identity::{CaServer, Gap, Trust, unlisted};
use crate::local::{explain_if_stopped, text};

/// The CAs of an organization.
pub(super) struct Cas<'a> {
    pub layout: &'a Layout,
    pub organization: Object<OrganizationSpec>,
}

impl Cas<'_> {
    /// The certificates of its server that can sign now.
    pub(super) async fn enrolled(&self, dir: &Path) -> Result<Vec<Certificate>, CommandError> {
        let ask = async {
            let Some(server) = self.server()? else { return Ok(Vec::new()) };
            Ok::<_, CommandError>(self.trust()?.accepted(server.certificates().await?))
        };
        ask.await.map_err(|error| explain_if_stopped(dir, report(&*unlisted(&error))).into())
    }

    /// Revokes a user at its server; whether that knows the user.
    pub(super) async fn revoke(&self, user: &str) -> Result<bool, CommandError> {
        let Some(server) = self.server()? else { return Ok(false) };
        Ok(server.revoke(&self.organization.name, user).await?.is_some())
    }

    /// Says which certificates are out of reach.
    pub(super) fn warn_of_gaps(&self, state: &State) -> Result<(), CommandError> {
        let Object { name, spec } = &self.organization;
        let msp_id = MspId::new(&spec.msp_id)?;
        let last = state.rollovers.get(name).map_or(0, |last| last.generation);
        let is_made_here = |ca: &Certificate| {
            let mut names = (0..=last).map(|at| ca_name(&msp_id, RootUse::Identity, at));
            names.any(|name| ca.subject_cn() == Some(&name.common_name))
        };
        // Another run may be rewriting the MSP, and a warning must not hold up a revocation.
        if self.trust().is_ok_and(|trust| !trust.cas.iter().all(is_made_here)) {
            eprintln!("warning: {}", Gap::ForeignCa);
        }
        if spec.ca.server.is_none()
            && self.layout.organization(name).join("ca-server/data").exists()
        {
            eprintln!("warning: {}", Gap::RemovedServer);
        }
        Ok(())
    }

    fn server(&self) -> Result<Option<CaServer>, CommandError> {
        let spec = &self.organization.spec;
        if spec.ca.server.is_none() {
            return Ok(None);
        }
        let mut all = ConnectionFile::load(self.layout)?.into_iter().flat_map(|file| file.cas);
        let entry = all.find(|one| one.msp_id == spec.msp_id).ok_or("it was never started")?;
        let roots = Certificate::all_from_pem(&text(&entry.tls_ca_cert)?)?;
        Ok(Some(CaServer::new(&entry.url, HOST, &roots, &text(&entry.password)?)))
    }

    fn trust(&self) -> Result<Trust, CommandError> {
        let Object { name, spec } = &self.organization;
        let directory = self.layout.organization(name).join("msp");
        let msp = weft_msp_folder::load_definition(&directory, &MspId::new(&spec.msp_id)?)?;
        let cas = msp.root_certs.iter().chain(&msp.intermediate_certs);
        Ok(Trust {
            cas: cas.map(|pem| Certificate::from_channel_pem(pem)).collect::<Result<_, _>>()?,
            lists: msp.revocation_list.iter().filter_map(read_revocation_list).collect(),
        })
    }
}
