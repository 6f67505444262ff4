//! The identities that have created, endorsed or signed something, and whether the channel still
//! accepts them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use weft_index::read::{Identity, Page};
use weft_index::{IndexError, Reader};

use super::config::allow_config_gap;
use super::parameters::{Answer, Limit, paging};
use super::standing::{self, Holder, Judgement, holder};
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
    let list = move |reader: &mut Reader<'_>| {
        let page = reader.identities(&prefix.unwrap_or_default(), &paging(limit, cursor))?;
        Ok(Page { items: judged(reader, &survey, page.items)?, next: page.next })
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
    let find = move |reader: &mut Reader<'_>| {
        let found = reader.identity(&identity)?;
        Ok(judged(reader, &survey, found.into_iter().collect())?.pop())
    };
    let Some(found) = scope.find(find).await? else {
        return Err(scope.missing("identity").await);
    };
    allow_config_gap(&scope, u64::MAX).await?;
    Ok(found)
}

fn judged(
    reader: &mut Reader<'_>,
    survey: &Survey,
    identities: Vec<Identity>,
) -> Result<Vec<JudgedIdentity>, IndexError> {
    let holders: Vec<Option<Holder>> = identities.iter().map(holder).collect();
    let mut judgements = standing::judge(reader, survey, holders.iter().flatten())?.into_iter();
    let join = |(identity, holder): (Identity, Option<Holder>)| {
        let judgement = holder.and_then(|_| judgements.next());
        let unreadable = || Judgement::unknown("it has no readable certificate");
        JudgedIdentity { identity, judgement: judgement.unwrap_or_else(unreadable) }
    };
    Ok(identities.into_iter().zip(holders).map(join).collect())
}
