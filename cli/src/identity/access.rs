//! Who can act for an organization, by its record of issued certificates and its CA server.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use weft_api::{OrganizationSpec, UserSpec};
use weft_config::Bundle;
use weft_crypto::{Certificate, Crl};
use weft_model::pki::{Barred, Register, Role, cause_in, read_revocation_list, serial_of};
use weft_types::Timestamp;

use super::{IssueArgs, View};
use crate::answer::{CommandError, Output, put};
use crate::local::unknown;
use crate::table::Table;

/// The users of an organization, and all certificates that they were given.
pub struct Users {
    /// Name of the organization.
    pub organization: String,
    /// Its MSP.
    pub msp_id: String,
    /// The users of its spec, the administrator first.
    pub specs: Vec<UserSpec>,
    /// The names of their Secrets, in a cluster.
    pub secrets: BTreeMap<String, String>,
    /// The record.
    pub register: Register,
    /// The present.
    pub now: Timestamp,
}

impl Users {
    /// Prints every certificate with which a user can sign now: the recorded ones, then `enrolled`.
    ///
    /// # Errors
    /// If the output cannot be written.
    pub fn list(&self, enrolled: &[Certificate], output: Output) -> Result<(), CommandError> {
        for barred in self.specs.iter().filter_map(|user| self.register.barred(&user.name)) {
            eprintln!("{barred}");
        }
        let mut views = self.views();
        views.extend(self.enrolled_views(enrolled));
        if let Some(text) = output.structured(&views)? {
            return put(&text);
        }
        let mut table = Table::new(&["USER", "ROLE", "EXPIRES", "SERIAL", "SOURCE"]);
        for one in views {
            let source = if one.enrolled { "ca-server" } else { "manifest" }.to_owned();
            table.row(vec![one.user.to_owned(), one.role, one.not_after, one.serial, source]);
        }
        put(&table.render())
    }

    /// In the order of the spec, and each user's newest first.
    fn views(&self) -> Vec<View<'_>> {
        let mut views = Vec::new();
        for entry in self.register.acting(self.now) {
            let Some(user) = &entry.user else { continue };
            views.push(View {
                organization: &self.organization,
                msp_id: &self.msp_id,
                user,
                secret: self.secrets.get(user).map(String::as_str),
                enrolled: false,
                role: entry.known_role().unwrap_or("unknown").to_owned(),
                subject: entry.subject.clone(),
                serial: entry.serial.clone(),
                not_after: entry.not_after().to_string(),
                folder: None,
            });
        }
        let place = |user: &str| self.specs.iter().position(|spec| spec.name == user);
        views.sort_by_key(|view| place(view.user).unwrap_or(usize::MAX));
        views
    }

    /// By name, and each user's newest first.
    fn enrolled_views<'a>(&'a self, enrolled: &'a [Certificate]) -> Vec<View<'a>> {
        let mut sorted = Vec::from_iter(enrolled);
        sorted.sort_by_key(|one| (one.subject_cn(), Reverse(one.not_before())));
        let view = |certificate: &'a Certificate| View {
            organization: &self.organization,
            msp_id: &self.msp_id,
            user: certificate.subject_cn().unwrap_or_default(),
            secret: None,
            enrolled: true,
            role: role_of(certificate).to_owned(),
            subject: certificate.subject_text().to_owned(),
            serial: serial_of(certificate),
            not_after: certificate.not_after().to_string(),
            folder: None,
        };
        sorted.into_iter().map(view).collect()
    }

    /// Checks that the user of `identity issue` would get a certificate.
    ///
    /// # Errors
    /// If it was revoked on purpose, and the command does not replace that.
    pub fn check(&self, args: &IssueArgs) -> Result<(), CommandError> {
        let Some(Barred { user, serial }) = self.register.barred(&args.export.who.user) else {
            return Ok(());
        };
        if args.replaces.as_ref().is_some_and(|named| self.register.lifts_bar(&user, named)) {
            return Ok(());
        }
        Err(format!("{user} is revoked; to issue a new key, pass --replaces {serial}").into())
    }

    /// The revocation of a user, also of one that the spec no longer has.
    ///
    /// # Errors
    /// If it never had a certificate, unless the spec lacks it and it `may_be_enrolled`.
    pub fn revocation(
        &self,
        user: &str,
        may_be_enrolled: bool,
    ) -> Result<Revocation, CommandError> {
        let serials = self.register.serials_of(user, self.now);
        if serials.is_empty() {
            let others = self.specs.iter().map(|spec| spec.name.as_str());
            if others.clone().any(|name| name == user) {
                return Err(
                    format!("{user} has no certificate yet: remove it from spec.users").into()
                );
            }
            if !may_be_enrolled {
                return Err(unknown("user", user, others));
            }
        }
        Ok(Revocation {
            organization: self.organization.clone(),
            msp_id: self.msp_id.clone(),
            user: user.to_owned(),
            serials,
        })
    }
}

/// The units of an enrolled certificate also have the parts of an affiliation.
fn role_of(certificate: &Certificate) -> &'static str {
    let mut units =
        [Role::Admin, Role::Orderer, Role::Peer, Role::Client].map(Role::unit).into_iter();
    units.find(|unit| certificate.subject_ous().iter().any(|own| own == unit)).unwrap_or("none")
}

/// A user to revoke.
pub struct Revocation {
    /// Name of the organization.
    pub organization: String,
    /// Its MSP.
    pub msp_id: String,
    /// Name of the user.
    pub user: String,
    /// The numbers of its certificates.
    pub serials: Vec<String>,
}

impl Revocation {
    /// Removes the user from its organization's spec, and revokes its certificates there.
    pub fn add_to(&self, spec: &mut OrganizationSpec) {
        spec.users.retain(|one| one.name != self.user);
        for serial in &self.serials {
            if !spec.ca.revoked.contains(serial) {
                spec.ca.revoked.push(serial.clone());
            }
        }
    }

    /// Whether a channel with this config has revoked all the certificates, or lacks the organization.
    /// That a certificate is not valid now proves nothing: an earlier one may be, or the clock is wrong.
    pub fn is_in_force(&self, config: &Bundle) -> bool {
        let members = config.application().into_iter().flat_map(|members| members.orgs.values());
        let orderers = config.orderer().into_iter().flat_map(|orderers| orderers.orgs.values());
        let orgs = members.map(|member| &member.org).chain(orderers.map(|orderer| &orderer.org));
        orgs.filter(|org| org.msp_id.as_str() == self.msp_id).all(|org| {
            let lists = org.msp.revocation_list.iter().filter_map(read_revocation_list);
            let lists: Vec<Crl> = lists.collect();
            self.serials.iter().all(|serial| cause_in(&lists, serial).is_some())
        })
    }
}

#[cfg(test)]
mod tests {
    use weft_msp::NodeRole;
    use weft_testkit::Network;
    use weft_testkit::network::bundle;

    use super::*;

    #[test]
    fn a_user_is_refused_only_when_all_its_certificates_are_revoked() {
        let mut network = Network::new(1, 1);
        let all = ["present", "tls", "earlier"]
            .map(|name| network.orgs[0].identity(name, NodeRole::Client).certificate().clone());
        let mut user = Revocation {
            organization: "org1".to_owned(),
            msp_id: network.orgs[0].msp_id.to_string(),
            user: "ada".to_owned(),
            serials: all.iter().map(serial_of).collect(),
        };
        let mut config_with = |revoked: &[Certificate]| {
            network.orgs[0].revoke(revoked);
            bundle(&network.profile("supply"))
        };
        let partly = config_with(&all[..2]);
        assert!(!user.is_in_force(&partly));
        assert!(user.is_in_force(&config_with(&all)));
        user.msp_id = "LeftMSP".to_owned();
        assert!(user.is_in_force(&partly));
        user.msp_id = network.orderer_org.msp_id.to_string();
        assert!(!user.is_in_force(&partly));
    }
}
