//! The identities that have created, endorsed or signed something, and whether the channel still
//! accepts them.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Identity, Page};
use weft_index::{IndexError, Reader};

use super::issued::Record;
use super::parameters::{Answer, Limit, paging};
use super::pasted;
use super::standing::{self, Judgement, Known};
use crate::channel::Survey;
use crate::scope::Scope;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Identities {
    /// Only those whose names start with this.
    pub prefix: Option<String>,
    pub limit: Option<Limit>,
    /// `next` of the page before.
    pub cursor: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct OneIdentity {
    /// Its id.
    pub identity: String,
}

/// An identity, and how it stands under the config in force.
#[derive(Serialize, JsonSchema)]
pub(crate) struct JudgedIdentity {
    #[serde(flatten)]
    pub identity: Identity,
    #[serde(flatten)]
    pub judgement: Judgement,
}

pub(crate) async fn identities(scope: Scope, wanted: Identities) -> Answer<Page<JudgedIdentity>> {
    let Identities { prefix, limit, cursor } = wanted;
    let survey = scope.channel.survey();
    let record = Arc::new(Record::read(&scope).await?);
    let list = move |reader: &mut Reader<'_>| {
        let page = reader.identities(&prefix.unwrap_or_default(), &paging(limit, cursor))?;
        Ok(Page { items: judged(reader, (&survey, &record), page.items)?, next: page.next })
    };
    let (page, gaps) = scope.read(|reader| reader.with_gaps(None, list)).await?;
    scope.allow_gap(gaps.first().copied())?;
    Ok(page)
}

pub(crate) async fn identity(
    scope: Scope,
    OneIdentity { identity }: OneIdentity,
) -> Answer<JudgedIdentity> {
    let survey = scope.channel.survey();
    let record = Arc::new(Record::read(&scope).await?);
    let find = move |reader: &mut Reader<'_>| {
        let found = reader.identity(&pasted::id(&identity))?;
        Ok(judged(reader, (&survey, &record), found.into_iter().collect())?.pop())
    };
    let Some(found) = scope.find(find).await? else {
        return Err(scope.missing("identity").await);
    };
    scope.allow_config_gap(u64::MAX).await?;
    Ok(found)
}

fn judged(
    reader: &mut Reader<'_>,
    context: (&Survey, &Record),
    identities: Vec<Identity>,
) -> Result<Vec<JudgedIdentity>, IndexError> {
    let known: Vec<Known<'_>> = identities.iter().map(Known::of).collect();
    let judgements = standing::judge(reader, context, known.iter())?;
    let all = identities.into_iter().zip(judgements);
    Ok(all.map(|(identity, judgement)| JudgedIdentity { identity, judgement }).collect())
}
