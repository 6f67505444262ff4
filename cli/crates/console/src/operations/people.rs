//! People: all certificates with one common name in one organization, whether of a user or of a node.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Expiry, Identity, Name, Page, Paging};
use weft_index::{IndexError, Reader, Time};
use weft_model::pki::{Entry, stated_attributes};

use super::issued::Record;
use super::parameters::{Answer, Limit, paging};
use super::pasted;
use super::standing::{self, Judgement, Known, Standing};
use crate::channel::Survey;
use crate::problem::Problem;
use crate::scope::Scope;

/// A person's standing follows from so many certificates, the last to expire; and from more, if none of
/// those is trusted.
const JUDGED_CERTIFICATES: [usize; 2] = [8, 1000];

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct People {
    /// Only those whose names start with this.
    pub prefix: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OnePerson {
    /// The MSP id of the person's organization.
    pub organization: Option<String>,
    /// The person's common name.
    pub name: Option<String>,
    /// In place of both, the id of one of the person's identities.
    pub identity: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

/// Who a person is.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Named {
    /// The common name of the person's certificates.
    pub name: String,
    /// The person's organization.
    pub msp_id: String,
}

/// A person, by the certificate that counts: the last to expire of the valid ones, or else of all.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Person {
    #[serde(flatten)]
    pub named: Named,
    /// Whether the organization's record of issued certificates has the person, and a role allows
    /// `Audit`. Otherwise only the certificates that have signed on this channel are shown, and there
    /// may be newer ones.
    pub is_recorded: bool,
    #[serde(flatten)]
    pub certificate: Credential,
}

/// One certificate of a person.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Credential {
    /// Its serial number, hexadecimal.
    pub serial: Option<String>,
    /// Its organizational units, the role among them.
    pub units: Vec<String>,
    /// The attributes that contracts read from it.
    pub attributes: BTreeMap<String, String>,
    /// When it becomes valid, if that is known.
    pub not_before: Option<Time>,
    /// When it expires.
    pub not_after: Option<Time>,
    /// The id of its identity; `null` unless it has signed on this channel.
    pub identity: Option<String>,
    /// The first indexed block that has it.
    pub first_block: Option<u64>,
    /// It as PEM, if the ledger has it.
    pub pem: Option<String>,
    #[serde(flatten)]
    pub judgement: Judgement,
}

/// The identities that a filter of transactions means.
pub(super) enum Creators {
    Certificate(String),
    /// By name.
    Person(String),
}

/// Where a certificate is known from.
enum Source<'a> {
    Ledger(Box<Identity>),
    Record(&'a Entry),
}

/// What people are read from.
struct Directory {
    survey: Arc<Survey>,
    record: Record,
}

pub(crate) async fn people(scope: Scope, wanted: People) -> Answer<Page<Person>> {
    let People { prefix, limit, cursor } = wanted;
    let directory = Directory::open(&scope).await?;
    let list = move |reader: &mut Reader<'_>| {
        let further = directory.record.names();
        let names = reader.names(&prefix.unwrap_or_default(), further, &paging(limit, cursor))?;
        Ok(Page { items: directory.people(reader, &names.items)?, next: names.next })
    };
    let (page, gaps) = scope.read(|reader| reader.with_gaps(None, list)).await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(page)
}

pub(crate) async fn person(scope: Scope, wanted: OnePerson) -> Answer<Person> {
    let name = name_in(&scope, &wanted).await?;
    let directory = Directory::open(&scope).await?;
    let found = scope.read(move |reader| directory.people(reader, &[name])).await?.pop();
    scope.allow_config_gap(u64::MAX).await?;
    match found {
        Some(person) => Ok(person),
        None => Err(scope.missing("person").await),
    }
}

/// The last to expire comes first.
pub(crate) async fn certificates(scope: Scope, wanted: OnePerson) -> Answer<Page<Credential>> {
    let name = name_in(&scope, &wanted).await?;
    let paging = paging(wanted.limit, wanted.cursor);
    let directory = Directory::open(&scope).await?;
    let list = move |reader: &mut Reader<'_>| {
        let seen = reader.identities_of(&name, &paging)?;
        let Page { items, next } = directory.sources(seen, &name, &paging)?;
        Ok(Page { items: directory.judged(reader, items)?, next })
    };
    let (page, gaps) = scope.read(|reader| reader.with_gaps(None, list)).await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(page)
}

async fn name_in(scope: &Scope, wanted: &OnePerson) -> Answer<Name> {
    match (&wanted.organization, &wanted.name, wanted.identity.as_deref().map(pasted::id)) {
        (Some(msp_id), Some(name), None) if !name.is_empty() => Ok(Name::new(msp_id, name)),
        (None, None, Some(id)) => match scope.find(move |reader| reader.name_of(&id)).await? {
            Some(name) if name.name().is_empty() => {
                Err(Problem::not_found("person: it has no name"))
            }
            Some(name) => Ok(name),
            None => Err(scope.missing("identity").await),
        },
        _ => {
            Err(Problem::bad_request("give the parameters organization and name, or else identity"))
        }
    }
}

/// The identities with an id or a name. A text that names nobody is an error, because an empty list would
/// say that somebody has done nothing.
pub(super) async fn creators(scope: &Scope, text: String) -> Answer<Creators> {
    let typed = text.clone();
    let find = move |reader: &mut Reader<'_>| {
        if let Some(identity) = reader.identity(&pasted::id(&typed))? {
            return Ok(Some(Creators::Certificate(identity.signer.id)));
        }
        for name in [&typed, pasted::bare(&typed)] {
            if !name.is_empty() && reader.has_name(name)? {
                return Ok(Some(Creators::Person(name.to_owned())));
            }
        }
        Ok(None)
    };
    if let Some(found) = scope.find(find).await? {
        return Ok(found);
    }
    let record = Record::read(scope).await?;
    match record.of(record.msp_id(), pasted::bare(&text)).next() {
        Some(entry) => Ok(Creators::Person(entry.name().to_owned())),
        None => Err(scope.missing("person: give a whole name").await),
    }
}

impl Named {
    pub(super) fn of(name: &Name) -> Self {
        Self { name: name.name(), msp_id: name.msp_id() }
    }
}

impl Directory {
    async fn open(scope: &Scope) -> Answer<Self> {
        Ok(Self { survey: scope.channel.survey(), record: Record::read(scope).await? })
    }

    fn people(&self, reader: &mut Reader<'_>, names: &[Name]) -> Result<Vec<Person>, IndexError> {
        let [few, many] = JUDGED_CERTIFICATES;
        let mut all = self.people_by(reader, names, few)?;
        for one in
            all.iter_mut().filter(|it| it.certificate.judgement.standing == Standing::Untrusted)
        {
            let name = Name::new(&one.named.msp_id, &one.named.name);
            if let Some(again) = self.people_by(reader, &[name], many)?.pop() {
                *one = again;
            }
        }
        Ok(all)
    }

    /// It leaves out a name without any certificate.
    fn people_by(
        &self,
        reader: &mut Reader<'_>,
        names: &[Name],
        limit: usize,
    ) -> Result<Vec<Person>, IndexError> {
        let mut all = Vec::new();
        let mut counts = Vec::new();
        let mut lasts = reader.last_identities(names, limit)?;
        for name in names {
            let seen = Page::whole(lasts.remove(name).unwrap_or_default());
            let sources = self.sources(seen, name, &Paging::first(limit))?.items;
            counts.push(sources.len());
            all.extend(sources);
        }
        let mut judged = self.judged(reader, all)?.into_iter();
        let person = |(name, count): (&Name, usize)| {
            let named = Named::of(name);
            let is_recorded = self.record.of(&named.msp_id, &named.name).next().is_some();
            // Anybody can make an untrusted certificate with this name.
            let certificate =
                judged.by_ref().take(count).min_by_key(|one| match one.judgement.standing {
                    Standing::Valid => 0,
                    Standing::Untrusted => 2,
                    _ => 1,
                });
            Some(Person { named, is_recorded, certificate: certificate? })
        };
        Ok(names.iter().zip(counts).filter_map(person).collect())
    }

    /// Adds the recorded certificates of a name to a page of its identities.
    fn sources(
        &self,
        Page { items, next }: Page<Identity>,
        name: &Name,
        paging: &Paging,
    ) -> Result<Page<Source<'_>>, IndexError> {
        let seen =
            Page { items: items.into_iter().map(|it| Source::Ledger(it.into())).collect(), next };
        let place = |source: &Source<'_>| match source {
            Source::Ledger(identity) => identity.expiry(),
            Source::Record(entry) => self.record.expiry(entry),
        };
        let before = Expiry::before(paging)?;
        let Named { name, msp_id } = Named::of(name);
        let recorded = self.record.of(&msp_id, &name).map(Source::Record);
        let recorded =
            recorded.filter(|it| before.as_ref().is_none_or(|before| place(it) < *before));
        let recorded = Page::whole(recorded.collect());
        Ok(seen.merge(recorded, paging.limit, |it| Reverse(place(it)), |it| place(it).cursor()))
    }

    fn judged(
        &self,
        reader: &mut Reader<'_>,
        all: Vec<Source<'_>>,
    ) -> Result<Vec<Credential>, IndexError> {
        let known = all.iter().map(|source| match source {
            Source::Ledger(identity) => Known::of(identity),
            Source::Record(entry) => Known::Recorded(entry),
        });
        let known: Vec<Known<'_>> = known.collect();
        let judgements = standing::judge(reader, (&self.survey, &self.record), known.iter())?;
        let attributes = known.iter().map(|known| match known {
            Known::Seen(holder) => stated_attributes(&holder.certificate, |_| true),
            Known::Recorded(entry) => entry.attributes().clone(),
            Known::Unreadable => BTreeMap::new(),
        });
        let facts: Vec<_> = attributes.zip(judgements).collect();
        Ok(all.into_iter().zip(facts).map(Credential::new).collect())
    }
}

impl Credential {
    fn new(
        (source, (attributes, judgement)): (Source<'_>, (BTreeMap<String, String>, Judgement)),
    ) -> Self {
        match source {
            Source::Ledger(identity) => Self {
                serial: identity.serial,
                units: identity.units,
                attributes,
                not_before: identity.not_before,
                not_after: identity.not_after,
                identity: Some(identity.signer.id),
                first_block: Some(identity.first_block),
                pem: identity.certificate,
                judgement,
            },
            Source::Record(entry) => Self {
                serial: Some(entry.serial.clone()),
                units: entry
                    .known_role()
                    .iter()
                    .flat_map(|it| it.split(','))
                    .map(str::to_owned)
                    .collect(),
                attributes,
                not_before: entry.not_before().map(Time::from),
                not_after: Some(entry.not_after().into()),
                identity: None,
                first_block: None,
                pem: None,
                judgement,
            },
        }
    }
}
