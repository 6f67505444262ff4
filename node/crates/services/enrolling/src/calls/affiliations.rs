//! `affiliations`.

use serde::Deserialize;
use serde_json::{Value, json};

use super::identities;
use crate::affiliation::Affiliation;
use crate::authentication::Call;
use crate::error::{Refusal, allow};
use crate::identity::Identity;
use crate::rights::AFFILIATION_MANAGER;

/// An affiliation with all that is in it.
struct Tree {
    top: Affiliation,
    names: Vec<Affiliation>,
    members: Vec<Identity>,
}

impl Tree {
    fn read(call: &Call<'_>, name: &str) -> Result<Self, Refusal> {
        let top = overseen(call, name)?;
        call.registry.check_affiliation(&top)?;
        Ok(Self {
            names: call.registry.affiliations(&top)?,
            members: call.registry.identities(&top)?,
            top,
        })
    }

    /// The same, to be changed with its members.
    fn take(call: &mut Call<'_>, name: &str) -> Result<Self, Refusal> {
        let (tree, caller) = (Self::read(call, name)?, call.caller());
        allow(tree.top != caller.affiliation, || "one's own affiliation stays".to_owned())?;
        tree.members.iter().try_for_each(|one| caller.manages(one).and(caller.outranks(one)))?;
        if !tree.members.is_empty() {
            needs_force(call, "it has members")?;
        }
        tree.names.iter().for_each(|name| call.registry.delete_affiliation(name));
        Ok(tree)
    }

    fn view(&self, name: &Affiliation) -> Value {
        let children = self.names.iter().filter(|one| one.parent().as_ref() == Some(name));
        let members = self.members.iter().filter(|one| one.affiliation == *name);
        let lists: [(_, Vec<_>); 2] = [
            ("affiliations", children.map(|child| self.view(child)).collect()),
            ("identities", members.map(Identity::view).collect()),
        ];
        let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
        lists.map(|(key, list)| (key, list.into())).chain([("name", json!(name))]).collect()
    }
}

fn overseen(call: &Call<'_>, name: &str) -> Result<Affiliation, Refusal> {
    call.caller().needs(AFFILIATION_MANAGER)?;
    let name = Affiliation::parse(name)?;
    call.caller().oversees(&name)?;
    Ok(name)
}

fn needs_force(call: &Call<'_>, why: &str) -> Result<(), Refusal> {
    let refusal =
        || Refusal::Malformed(format!("this change of the affiliation needs force: {why}"));
    call.request.flag("force")?.then_some(()).ok_or_else(refusal)
}

/// The name in the request's body, which must be free.
fn new_name(call: &Call<'_>) -> Result<Affiliation, Refusal> {
    #[derive(Deserialize)]
    struct Named {
        name: String,
    }
    let name = overseen(call, &call.request.fields::<Named>()?.name)?;
    match call.registry.has_affiliation(&name)? {
        true => Err(Refusal::AffiliationExists(name.to_string())),
        false => Ok(name),
    }
}

pub(crate) fn add(call: &mut Call<'_>) -> Result<Value, Refusal> {
    let name = new_name(call)?;
    if !call.registry.has_affiliation(&name.parent().unwrap_or_default())? {
        needs_force(call, "its parent does not exist")?;
    }
    call.registry.put_affiliation(&name);
    Ok(json!({ "name": name }))
}

pub(crate) fn list(call: &mut Call<'_>) -> Result<Value, Refusal> {
    let top = overseen(call, call.caller().affiliation.as_str())?;
    let tree = Tree { names: call.registry.affiliations(&top)?, members: Vec::new(), top };
    // Fabric CA leaves out a root with a single child.
    let only = tree.names.first().filter(|first| tree.names.iter().all(|one| first.contains(one)));
    Ok(tree.view(only.unwrap_or(&tree.top)))
}

pub(crate) fn get(call: &mut Call<'_>, name: &str) -> Result<Value, Refusal> {
    let mut tree = Tree::read(call, name)?;
    tree.members.retain(|member| call.caller().manages(member).is_ok());
    Ok(tree.view(&tree.top))
}

/// Certificates keep the old name until their holders enroll again.
pub(crate) fn rename(call: &mut Call<'_>, name: &str) -> Result<Value, Refusal> {
    let (new, mut tree) = (new_name(call)?, Tree::take(call, name)?);
    for name in &mut tree.names {
        *name = name.moved(&tree.top, &new)?;
        call.registry.put_affiliation(name);
    }
    for member in &mut tree.members {
        member.affiliation = member.affiliation.moved(&tree.top, &new)?;
        call.registry.put_identity(member, "moved");
    }
    Ok(tree.view(&new))
}

pub(crate) fn remove(call: &mut Call<'_>, name: &str) -> Result<Value, Refusal> {
    identities::check_removal(call)?;
    let tree = Tree::take(call, name)?;
    if tree.names.len() > 1 {
        needs_force(call, "it has others below it")?;
    }
    tree.members.iter().try_for_each(|member| identities::delete(call, &member.id))?;
    Ok(tree.view(&tree.top))
}
