//! The two CAs of a group, made exactly once, and its MSP without keys.
//!
//! The proof that a CA exists is the fingerprint in the status and, should a status be lost, the one
//! beside the published MSP. During a roll-over it is that one's record.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;
use weft_crypto::{Certificate, Crl};
use weft_model::bundle;
use weft_model::pki::rollover::{CaRef, Phase, Rollover, check_tls_root};
use weft_model::pki::{Register, RootUse, fingerprint};
use weft_model::text::report;
use weft_msp::folder::FolderParts;
use weft_objects::conditions::{Finding, kind};
use weft_objects::group::{GroupSpec, Recorded};
use weft_objects::identity::ca::decide;
use weft_objects::identity::external::ExternalError;
use weft_objects::identity::{Ca, CaError, CaPair, Decision, ExternalCas, Held, KeyPlace, Origin};
use weft_objects::names::{annotation, component, key};
use weft_objects::resources::labels;
use weft_types::Timestamp;

use super::error::GroupError;
use super::secrets::Secrets;
use super::{register, rollover, server, signer};
use crate::controllers::context::Context;
use crate::controllers::stores::find;
use crate::events::Note;

/// The CAs of a group, ready to issue.
#[derive(Debug)]
pub struct Cas {
    /// The CAs.
    pub keys: Keys,
    /// Their fingerprints, for the status.
    pub recorded: Recorded,
    /// What they have issued; empty where others run them.
    pub register: Register,
    /// The last roll-over.
    pub rollover: Option<Rollover>,
    /// Why the next one cannot begin.
    pub held_up: Option<Finding>,
    /// Whether the CA server answers, if there is one.
    pub server: Option<Finding>,
    /// Where new keys are created.
    pub place: KeyPlace,
    /// Whether the signer signs, if there is one.
    pub signer: Option<Finding>,
    /// What was done, for Events.
    pub notes: Vec<Note>,
}

/// Where the keys of a group's CAs are.
#[derive(Debug)]
pub enum Keys {
    /// In these two Secrets.
    Here(Box<CaPair>, [String; 2]),
    /// With others.
    Elsewhere(Box<ExternalCas>),
}

impl Cas {
    /// The certificates and lists of the MSP.
    pub fn parts(&self) -> &FolderParts {
        match &self.keys {
            Keys::Here(pair, _) => pair.parts(),
            Keys::Elsewhere(cas) => cas.msp().parts(),
        }
    }
}

/// Reads the CAs, makes those that were never made, begins a roll-over that is due, revokes what the
/// spec has withdrawn, and publishes the MSP.
///
/// # Errors
/// [`GroupError::Ca`] for one that is gone, altered or unusable: then nothing may be issued or
/// rolled out.
pub async fn ensure(context: &Context, spec: &GroupSpec) -> Result<Cas, GroupError> {
    let published =
        find(&context.stores.config_maps, &spec.namespace, &spec.group.msp()).unwrap_or_default();
    let msp_id = published.data.as_ref().and_then(|bundle| bundle.get(key::MSP_ID));
    // The API server refuses the change, but not a new object in place of a deleted one.
    if let Some(was) = msp_id.filter(|was| *was != spec.msp_id.as_str()) {
        return Err(GroupError::MspId { was: was.clone(), wanted: spec.msp_id.clone() });
    }
    if let Some(external) = &spec.ca.external {
        return read_external(context, spec, &external.bundle_ref.name, &published).await;
    }
    let Some(service) = signer::ensure(context, spec).await? else {
        return read_own(context, spec, &published, KeyPlace::default()).await;
    };
    let mut cas = match read_own(context, spec, &published, KeyPlace::at(service.clone())).await {
        Err(error) if error.is_of_key_holder() => {
            return Err(signer::unavailable(context, spec, report(&error)).await);
        }
        read => read?,
    };
    if let (Keys::Here(_, secrets), None) = (&cas.keys, &cas.signer) {
        cas.signer = Some(signer::ask(context, spec, &service, secrets).await);
    }
    Ok(cas)
}

/// The CAs that the operator runs. `published` is their MSP.
async fn read_own(
    context: &Context,
    spec: &GroupSpec,
    published: &ConfigMap,
    place: KeyPlace,
) -> Result<Cas, GroupError> {
    let bundle = published.data.clone().unwrap_or_default();
    let (secrets, now) = (Secrets { context, spec }, context.now());
    let mut reader =
        Reader { secrets, place, bundle: &bundle, notes: Vec::new(), renewals: BTreeMap::new() };
    let mut rollover =
        rollover::read(secrets, published.annotations().get(annotation::ROLLOVER)).await?;
    let issuing = issuing(spec, rollover.as_ref(), published.annotations());
    let [identity, tls] = reader.pair(&issuing, now).await?;
    let recorded =
        Recorded { identity: Some(identity.fingerprint()), tls: Some(tls.fingerprint()) };
    let mut pair = CaPair::new(spec.msp_id.clone(), identity, tls, spec.certificates)?;

    let mut held_up = None;
    if let Some(generation) = Rollover::due(rollover.as_ref(), &spec.ca) {
        match reader.begin(generation, rollover.as_ref(), &issuing, &pair).await {
            Ok(begun) => rollover = Some(begun),
            // The present CAs go on renewing.
            Err(error) => held_up = Some(Finding::no(kind::ROLLED_OVER, "Waiting", report(&error))),
        }
    }
    if let Some((beside, valid_at)) = rollover.as_ref().and_then(Rollover::beside) {
        let sources = beside.each_ref().map(Source::from);
        // One that was renewed meanwhile is valid now, one that has expired was valid then.
        let cas = match reader.pair(&sources, now).await {
            Err(GroupError::Ca(CaError::Unusable { .. })) => reader.pair(&sources, valid_at).await,
            read => read,
        };
        pair = pair.beside(cas?)?;
    }
    // A renewal is known by the earlier certificate, which the published MSP does not have for ever.
    if let Some(last) = &mut rollover
        && last.follow(&reader.renewals)
    {
        rollover::record(context, spec, last).await?;
    }
    let pair = pair.after(rollover.clone());
    let mut lists = bundle::revocation_lists(&bundle).unwrap_or_default();
    lists.extend(kept_lists(context, spec).unwrap_or_default());
    let server = server::ask(context, spec, &pair, &mut lists).await;
    let (register, (pair, unsigned)) = register::settle(context, spec, &pair, &lists).await?;
    let signer = unsigned.map(|why| signer::away(format!("a revocation is not in force: {why}")));
    keep_lists(secrets, &pair.parts().revocation_lists).await?;
    let secrets = issuing.map(|source| source.secret);
    for use_ in RootUse::ALL {
        context.metrics.ca(spec, use_, &Vec::from_iter(pair.ca(use_).chain().iter()));
    }
    let keys = Keys::Here(Box::new(pair), secrets);
    let Reader { place, notes, .. } = reader;
    let cas = Cas { keys, recorded, register, rollover, held_up, server, place, signer, notes };
    publish(context, spec, &cas).await?;
    Ok(cas)
}

/// Publishes the user's bundle `name`. It is not watched: a change is noticed with the next regular
/// reconcile.
async fn read_external(
    context: &Context,
    spec: &GroupSpec,
    name: &str,
    published: &ConfigMap,
) -> Result<Cas, GroupError> {
    let failed = |source| GroupError::Bundle { name: name.to_owned(), source };
    let given = context.applier.get::<ConfigMap>(&spec.namespace, name).await?;
    let given = given.and_then(|map| map.data).ok_or_else(|| failed(ExternalError::Missing))?;
    let cas = ExternalCas::read(&given, &spec.msp_id, spec.certificates).map_err(failed)?;
    let earlier = published.data.clone().unwrap_or_default();
    let record = |use_, status: &Option<String>, annotation| {
        let recorded = status.as_ref().or(published.annotations().get(annotation));
        let ca =
            cas.to_record(use_, recorded.map(String::as_str), &bundle::published(&earlier, use_));
        let ca = ca.map_err(failed)?;
        context.metrics.ca(spec, use_, &[ca]);
        Ok::<_, GroupError>(Some(fingerprint(ca)))
    };
    let recorded = Recorded {
        identity: record(RootUse::Identity, &spec.recorded.identity, annotation::CA_FINGERPRINT)?,
        tls: record(RootUse::Tls, &spec.recorded.tls, annotation::TLS_CA_FINGERPRINT)?,
    };
    let keys = Keys::Elsewhere(Box::new(cas));
    let cas = Cas {
        keys,
        recorded,
        register: Register::default(),
        rollover: None,
        held_up: None,
        server: None,
        place: KeyPlace::default(),
        signer: None,
        notes: Vec::new(),
    };
    publish(context, spec, &cas).await?;
    Ok(cas)
}

/// Copies the revocation lists into a Secret that stays, and is backed up, with those of the CAs. The
/// published MSP goes with its owner, and channels would then lose the lists as well.
async fn keep_lists(secrets: Secrets<'_>, lists: &[Crl]) -> Result<(), GroupError> {
    if lists.is_empty() {
        return Ok(());
    }
    let pem: String = lists.iter().map(Crl::pem).collect();
    let data = [(key::CRLS.to_owned(), ByteString(pem.into_bytes()))].into();
    Ok(secrets.context.write(&secrets.build(&secrets.spec.group.revoked(), data)).await?)
}

fn kept_lists(context: &Context, spec: &GroupSpec) -> Option<Vec<Crl>> {
    let secret = find(&context.stores.secrets, &spec.namespace, &spec.group.revoked())?;
    Crl::all_from_pem(str::from_utf8(&secret.data.as_ref()?.get(key::CRLS)?.0).ok()?).ok()
}

/// Where a CA is to be found.
struct Source {
    secret: String,
    /// The generation as which it is made if there never was one; `None` for the user's own.
    managed: Option<u32>,
    recorded: Option<String>,
    /// The identity CA whose place it is to take.
    follows: Option<Certificate>,
}

impl From<&CaRef> for Source {
    fn from(CaRef { place, fingerprint }: &CaRef) -> Self {
        let recorded = Some(fingerprint.clone());
        Self { secret: place.clone(), managed: None, recorded, follows: None }
    }
}

/// The CAs of a generation, as the spec names them.
fn named(spec: &GroupSpec, generation: u32) -> [Source; 2] {
    [(RootUse::Identity, &spec.ca.identity_secret_ref), (RootUse::Tls, &spec.ca.tls_secret_ref)]
        .map(|(use_, own)| Source {
            secret: own
                .as_ref()
                .map_or_else(|| spec.group.ca_of(use_, generation), |own| own.name.clone()),
            managed: own.is_none().then_some(generation),
            recorded: None,
            follows: None,
        })
}

/// The CAs that issue now. `beside` are the annotations of the published MSP.
fn issuing(
    spec: &GroupSpec,
    last: Option<&Rollover>,
    beside: &BTreeMap<String, String>,
) -> [Source; 2] {
    if let Some(running) = last.filter(|last| last.phase != Phase::Done) {
        return running.issuing().each_ref().map(Source::from);
    }
    let mut sources = named(spec, last.map_or(0, |last| last.generation));
    let records = [
        (&spec.recorded.identity, annotation::CA_FINGERPRINT),
        (&spec.recorded.tls, annotation::TLS_CA_FINGERPRINT),
    ];
    for (source, (status, annotation)) in sources.iter_mut().zip(records) {
        source.recorded = status.as_ref().or(beside.get(annotation)).cloned();
    }
    // A status may be older than the roll-over.
    for (source, (old, new)) in
        sources.iter_mut().zip(last.iter().flat_map(|last| last.old.iter().zip(&last.new)))
    {
        if source.recorded.as_ref().is_none_or(|recorded| *recorded == old.fingerprint) {
            source.recorded = Some(new.fingerprint.clone());
        }
    }
    // A spec that asks for a roll-over names the next CAs.
    let before = Rollover::due(last, &spec.ca).and(beside.get(annotation::CA_SECRETS));
    for (source, secret) in sources.iter_mut().zip(before.iter().flat_map(|both| both.split(','))) {
        secret.clone_into(&mut source.secret);
    }
    sources
}

struct Reader<'a> {
    secrets: Secrets<'a>,
    place: KeyPlace,
    bundle: &'a BTreeMap<String, String>,
    notes: Vec<Note>,
    /// The fingerprints of renewed CAs, by the recorded ones.
    renewals: BTreeMap<String, String>,
}

impl Reader<'_> {
    async fn pair(
        &mut self,
        [identity, tls]: &[Source; 2],
        at: Timestamp,
    ) -> Result<[Ca; 2], GroupError> {
        let identity = match self.one(RootUse::Identity, identity, at).await {
            // A signer gets both requests at once.
            unsigned @ Err(GroupError::Ca(CaError::Unsigned { .. })) => unsigned,
            read => Ok(read?),
        };
        let tls = self.one(RootUse::Tls, tls, at).await;
        Ok([identity?, tls?])
    }

    async fn one(
        &mut self,
        use_: RootUse,
        source: &Source,
        at: Timestamp,
    ) -> Result<Ca, GroupError> {
        let (secrets, data) = (self.secrets, self.secrets.read(&source.secret).await?);
        let held = Held {
            secret: &source.secret,
            origin: source.managed.map_or(Origin::User, |_| Origin::Managed),
            data: data.as_ref(),
            recorded: source.recorded.as_deref(),
            published: &bundle::published(self.bundle, use_),
        };
        let name = format!("the {} of {}", use_.name(), secrets.spec.msp_id);
        let follows = source.follows.as_ref();
        let decision = decide(&held, &self.place, at)?;
        // A crash right after the CA was created leaves its request behind.
        if let Some(data) = &data {
            secrets.delete_request(&source.secret, data).await?;
        }
        match decision {
            // An organization may outlive its network, and meet one of another suite.
            Decision::Use(ca) => Ok(secrets.check_suite(use_, &source.secret, &ca).map(|()| ca)?),
            Decision::Adopt(ca) => {
                Ok(secrets.check(use_, &source.secret, &ca, follows).map(|()| ca)?)
            }
            Decision::Renewed(ca) => {
                // The same name and key may come with other constraints.
                secrets.check(use_, &source.secret, &ca, follows)?;
                self.renewals.extend(source.recorded.clone().map(|was| (was, ca.fingerprint())));
                self.notes.push(Note::normal("CaRenewed", format!("{name} was renewed")));
                Ok(ca)
            }
            Decision::Make => {
                let generation = source.managed.unwrap_or_default();
                let ca = secrets.make(use_, generation, follows, &self.place).await?;
                self.notes.push(Note::normal("CaCreated", format!("created {name}")));
                Ok(ca)
            }
        }
    }

    /// Gets the next CAs, and records the roll-over to them if nodes accept all four in one MSP.
    async fn begin(
        &mut self,
        generation: u32,
        last: Option<&Rollover>,
        present: &[Source; 2],
        pair: &CaPair,
    ) -> Result<Rollover, GroupError> {
        let Secrets { context, spec } = self.secrets;
        let mut next = named(spec, generation);
        next[0].follows = Some(pair.identity().certificate().clone());
        let cas = self.pair(&next, context.now()).await?;
        for (use_, (source, ca)) in RootUse::ALL.into_iter().zip(next.iter().zip(&cas)) {
            if ca.certificate().public_key() == pair.ca(use_).certificate().public_key() {
                return Err(CaError::Same { secret: source.secret.clone() }.into());
            }
        }
        check_tls_root(pair.tls().chain(), cas[1].chain(), &spec.ca)
            .map_err(|source| CaError::Unusable { secret: next[1].secret.clone(), source })?;
        let refs = |sources: &[Source; 2], cas: [&Ca; 2]| {
            [0, 1].map(|at| CaRef {
                place: sources[at].secret.clone(),
                fingerprint: cas[at].fingerprint(),
            })
        };
        let (old, new) =
            (refs(present, [pair.identity(), pair.tls()]), refs(&next, cas.each_ref()));
        let lists = bundle::revocation_lists(self.bundle).unwrap_or_default();
        pair.clone().beside(cas)?.revoking(&lists, &spec.ca.revoked, context.now())?;
        let begun = Rollover::begin(generation, old, new, context.now()).after(last, &spec.ca);
        rollover::record(context, spec, &begun).await?;
        Ok(begun)
    }
}

async fn publish(context: &Context, spec: &GroupSpec, cas: &Cas) -> Result<(), GroupError> {
    let secrets = match &cas.keys {
        Keys::Here(_, secrets) => Some(secrets.join(",")),
        Keys::Elsewhere(_) => None,
    };
    let data = bundle::of_parts(&spec.msp_id, cas.parts());
    let annotations = [
        (annotation::CA_FINGERPRINT, cas.recorded.identity.clone()),
        (annotation::TLS_CA_FINGERPRINT, cas.recorded.tls.clone()),
        (annotation::CA_SECRETS, secrets),
        (annotation::ROLLOVER, cas.rollover.as_ref().map(rollover::json)),
    ];
    let annotations = annotations.into_iter().filter_map(|(name, value)| Some((name, value?)));
    let map = ConfigMap {
        metadata: ObjectMeta {
            name: Some(spec.group.msp()),
            namespace: Some(spec.namespace.clone()),
            labels: Some(labels::for_part(&spec.group, &spec.network, component::MSP)),
            annotations: Some(annotations.map(|(name, value)| (name.to_owned(), value)).collect()),
            owner_references: Some(vec![spec.owner.clone()]),
            ..ObjectMeta::default()
        },
        data: Some(data),
        ..ConfigMap::default()
    };
    Ok(context.write(&map).await?)
}
