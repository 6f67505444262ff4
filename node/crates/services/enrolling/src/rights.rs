//! What an identity may do, by its attributes `hf.*` (fabric-ca: `lib/attr/attribute.go`).

use crate::affiliation::Affiliation;
use crate::error::{Refusal, allow};
use crate::identity::{Attribute, Identity};
use crate::request::boolean;

/// The types of the identities that it manages.
const ROLES: &str = "hf.Registrar.Roles";
/// Those of them that registrars of its making may manage; all of them if it is absent.
const DELEGATE_ROLES: &str = "hf.Registrar.DelegateRoles";
/// The attributes that it gives; a name may end in `*`.
const ATTRIBUTES: &str = "hf.Registrar.Attributes";

pub(crate) const REVOKER: &str = "hf.Revoker";
pub(crate) const GEN_CRL: &str = "hf.GenCRL";
pub(crate) const INTERMEDIATE_CA: &str = "hf.IntermediateCA";
pub(crate) const AFFILIATION_MANAGER: &str = "hf.AffiliationMgr";

const LISTS: [&str; 3] = [ROLES, DELEGATE_ROLES, ATTRIBUTES];
const FLAGS: [&str; 4] = [REVOKER, GEN_CRL, INTERMEDIATE_CA, AFFILIATION_MANAGER];

/// All rights.
pub(crate) fn all() -> Vec<Attribute> {
    let values = LISTS.map(|name| (name, "*")).into_iter().chain(FLAGS.map(|name| (name, "true")));
    values
        .map(|(name, value)| Attribute { name: name.into(), value: value.into(), ecert: false })
        .collect()
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

impl Identity {
    pub(crate) fn has(&self, flag: &str) -> bool {
        boolean(self.value(flag)) == Some(true)
    }

    fn lists(&self, list: &str, item: &str) -> bool {
        items(self.value(list)).any(|one| match one.strip_suffix('*') {
            Some(start) => item.starts_with(start),
            None => item == one,
        })
    }

    pub(crate) fn needs(&self, flag: &str) -> Result<(), Refusal> {
        allow(self.has(flag), || format!("'{}' does not have {flag}", self.id))
    }

    pub(crate) fn is_registrar(&self) -> Result<(), Refusal> {
        allow(items(self.value(ROLES)).next().is_some(), || {
            format!("'{}' is not a registrar", self.id)
        })
    }

    pub(crate) fn oversees(&self, affiliation: &Affiliation) -> Result<(), Refusal> {
        let Self { id, affiliation: own, .. } = self;
        allow(own.contains(affiliation), || format!("'{id}' acts within affiliation '{own}' alone"))
    }

    pub(crate) fn manages(&self, other: &Self) -> Result<(), Refusal> {
        self.oversees(&other.affiliation)?;
        allow(self.lists(ROLES, &other.kind), || {
            format!("'{}' does not manage the type '{}'", self.id, other.kind)
        })
    }

    /// Whether it may give this attribute to an identity that it manages, or remove it.
    pub(crate) fn grants(&self, attribute: &Attribute) -> Result<(), Refusal> {
        let (name, value) = (attribute.name.as_str(), &attribute.value);
        if name.starts_with("hf.") && !LISTS.contains(&name) && !FLAGS.contains(&name) {
            return Err(Refusal::Forbidden(format!("the attribute {name} is reserved")));
        }
        if FLAGS.contains(&name) && boolean(value).is_none() {
            return Err(Refusal::Malformed(format!("{name} must be true or false")));
        }
        let is_limited = !self.value(DELEGATE_ROLES).is_empty();
        let is_delegable = match name {
            // Removing the limit would lift it.
            DELEGATE_ROLES if is_limited && value.is_empty() => self.lists(name, "*"),
            ROLES | DELEGATE_ROLES if is_limited => {
                items(value).all(|one| self.lists(DELEGATE_ROLES, one))
            }
            _ => true,
        };
        let may = self.lists(ATTRIBUTES, name) && self.holds(attribute) && is_delegable;
        allow(may, || format!("'{}' may not give {name}={value}", self.id))
    }

    /// Whether it has all the rights of `other`, and so may change or remove it. Fabric CA does not
    /// ask this.
    pub(crate) fn outranks(&self, other: &Self) -> Result<(), Refusal> {
        if self.id == other.id {
            return Ok(());
        }
        let is_off = |one: &Attribute| FLAGS.contains(&&*one.name) && !other.has(&one.name);
        let holds_all = other.attributes.iter().all(|one| is_off(one) || self.holds(one))
            && items(other.value(other.delegable())).all(|one| self.lists(self.delegable(), one));
        allow(holds_all, || format!("'{}' has rights that '{}' lacks", other.id, self.id))
    }

    /// Whether it may set the secret of one whom it outranks, and so get the attributes that
    /// contracts trust.
    pub(crate) fn may_become(&self, other: &Self) -> Result<(), Refusal> {
        other.attributes.iter().try_for_each(|Attribute { name, value, .. }| {
            let may = name.starts_with("hf.")
                || self.value(name) == value
                || self.lists(ATTRIBUTES, name);
            allow(may, || format!("'{}' has {name}, which '{}' may not give", other.id, self.id))
        })
    }

    /// The attribute that lists the types which it may hand on.
    fn delegable(&self) -> &'static str {
        if self.value(DELEGATE_ROLES).is_empty() { ROLES } else { DELEGATE_ROLES }
    }

    /// Whether it has all the rights that an attribute gives.
    fn holds(&self, Attribute { name, value, .. }: &Attribute) -> bool {
        match name.as_str() {
            ROLES | DELEGATE_ROLES => items(value).all(|one| self.lists(ROLES, one)),
            ATTRIBUTES => items(value).all(|one| self.lists(ATTRIBUTES, one)),
            flag => !FLAGS.contains(&flag) || self.has(flag),
        }
    }
}
