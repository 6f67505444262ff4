//! A group's [record of issued certificates](Register). It is a Secret beside those of the CAs, so that
//! it outlives the users' Secrets, and a backup has it.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use weft_crypto::Crl;
use weft_model::pki::{self, Holding, Register};
use weft_model::text::report;
use weft_objects::group::GroupSpec;
use weft_objects::identity::{CaError, CaPair, holding};
use weft_objects::names::{Group, component, label};
use weft_objects::resources::labels::{self, label_of};

use super::error::GroupError;
use crate::apply::{Created, Replaced};
use crate::controllers::context::Context;
use crate::controllers::stores::find;

/// How often a change is tried while others write the record. The controllers of channels do.
const ATTEMPTS: usize = 5;

/// The record of one group.
pub struct Stored<'a> {
    /// The operator.
    pub context: &'a Context,
    /// The group's namespace.
    pub namespace: &'a str,
    /// Name of its network.
    pub network: &'a str,
    /// The group.
    pub group: &'a Group,
}

/// Records what the group's Secrets hold, and what its spec revokes. Returns the record, and the CAs
/// with lists that follow it. `lists` are those that are known. If a signer is away, the CAs have those
/// lists, and come with its error.
pub(super) async fn settle(
    context: &Context,
    spec: &GroupSpec,
    pair: &CaPair,
    lists: &[Crl],
) -> Result<(Register, (CaPair, Option<String>)), GroupError> {
    let now = context.now();
    let group = spec.group.name();
    let held =
        |secret: &Secret| Some(holding(secret.data.as_ref()?, label_of(secret, label::USER)));
    let secrets = context.select(&spec.namespace, |secret: &Secret| spec.owns(secret));
    let holdings: Vec<Holding> = secrets.iter().filter_map(|secret| held(secret)).collect();
    let signed = pair.signed(lists);
    let settle = |register: &mut Register| {
        holdings.iter().for_each(|one| register.note(one, &group, &spec.users, &signed));
        register.follow(&signed);
        register.settle(&spec.users, &spec.ca.revoked, pair.parts().cas(), now);
        let revoked = [register.revocations(now), pki::on_purpose(&spec.ca.revoked)].concat();
        let revoking = |revoked| pair.clone().revoking_for(lists, revoked, now);
        match revoking(&revoked).map_err(GroupError::from) {
            // It is recorded, so that no manifest takes it back before the signer has returned.
            Err(error) if error.is_of_key_holder() => Ok((revoking(&[])?, Some(report(&error)))),
            // What a CA cannot revoke is not recorded, so that the edit can be taken back.
            revoking => Ok((revoking?, None)),
        }
    };
    Stored::of(context, spec).change(settle).await
}

/// Records certificates that were issued just now.
pub(super) async fn note(
    context: &Context,
    spec: &GroupSpec,
    issued: &[Holding],
) -> Result<(), GroupError> {
    let note = |register: &mut Register| {
        issued.iter().for_each(|one| register.note(one, &spec.group.name(), &spec.users, &[]));
        Ok(())
    };
    if issued.is_empty() { Ok(()) } else { Stored::of(context, spec).change(note).await.map(drop) }
}

impl<'a> Stored<'a> {
    fn of(context: &'a Context, spec: &'a GroupSpec) -> Self {
        Stored { context, namespace: &spec.namespace, network: &spec.network, group: &spec.group }
    }

    /// Records what these lists of a channel revoke. The changed Secret has the group reconciled.
    ///
    /// # Errors
    /// [`GroupError`] for a record that cannot be read or written.
    pub async fn follow(&self, lists: &[Crl]) -> Result<(), GroupError> {
        let follow = |register: &mut Register| {
            register.follow(lists);
            Ok(())
        };
        self.change(follow).await.map(drop)
    }

    /// The cache only tells whether there is something to write: a change is made to the live record.
    async fn change<T>(
        &self,
        change: impl Fn(&mut Register) -> Result<T, GroupError>,
    ) -> Result<(Register, T), GroupError> {
        let name = self.group.issued();
        let changed = |secret: Option<&Secret>| {
            let before = read(&name, secret)?;
            let mut after = before.clone();
            let value = change(&mut after)?;
            Ok::<_, GroupError>((after != before, after, value))
        };
        let cached = find(&self.context.stores.secrets, self.namespace, &name);
        if let (false, register, value) = changed(cached.as_deref())? {
            return Ok((register, value));
        }
        for _ in 0..ATTEMPTS {
            let live = self.context.applier.get::<Secret>(self.namespace, &name).await?;
            let (differs, register, value) = changed(live.as_ref())?;
            if !differs || self.write(live, &register).await? {
                return Ok((register, value));
            }
        }
        Err(CaError::RegisterContested { secret: name }.into())
    }

    /// Whether it was written: not if `live` is outdated. It has no owner, like the CAs.
    async fn write(&self, live: Option<Secret>, register: &Register) -> Result<bool, GroupError> {
        let applier = &self.context.applier;
        let mut secret = live.clone().unwrap_or_default();
        secret.metadata = ObjectMeta {
            name: Some(self.group.issued()),
            namespace: Some(self.namespace.to_owned()),
            ..secret.metadata
        };
        let labels = labels::for_part(self.group, self.network, component::CA);
        secret.metadata.labels.get_or_insert_default().extend(labels);
        let json = ByteString(register.to_json().into_bytes());
        secret.data = Some([(Register::FILE.to_owned(), json)].into());
        Ok(match live {
            Some(live) => matches!(applier.replace(&live, &secret).await?, Replaced::Done),
            None => matches!(applier.create(&secret).await?, Created::New(_)),
        })
    }
}

fn read(name: &str, secret: Option<&Secret>) -> Result<Register, CaError> {
    secret.map_or_else(
        || Ok(Register::default()),
        |secret| weft_objects::identity::register(name, secret),
    )
}
