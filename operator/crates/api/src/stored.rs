//! Objects as an API server has them. Its definitions may be newer than this program.
//!
//! | The object has | It is read |
//! | --- | --- |
//! | an unknown field in its spec | without the field, which stays in [`Stored::spec`] |
//! | an unknown field in its status | with the field in `newer`, and so written back |
//! | an unknown value, such as a new consensus type | with a placeholder; [`unknown_value`] reports it |
//!
//! An object with an unknown value is never left out: it would look deleted, and the programs that
//! read it act on deletions.

mod placeholder;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use kube::core::ObjectMeta;
use kube::{Resource, ResourceExt};
use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::GROUP;

/// The annotation that carries [`unknown_value`] through caches. It exists in memory alone: an API
/// server accepts no name with a space.
const UNKNOWN_VALUE: &str = "weft.dev/unknown value";

/// The schema of each kind, by its name.
static SCHEMAS: LazyLock<BTreeMap<String, Value>> = LazyLock::new(|| {
    let schemas = crate::crds().into_iter().filter_map(|crd| {
        let schema = crd.spec.versions.first()?.schema.as_ref()?.open_api_v3_schema.as_ref()?;
        Some((crd.spec.names.kind.clone(), serde_json::to_value(schema).ok()?))
    });
    schemas.collect()
});

/// An object to or from an API server: use `Api<Stored<K>>` in place of `Api<K>`. Kinds of other API
/// groups pass through unchanged.
#[derive(Clone, Debug)]
pub struct Stored<K> {
    /// The object, as far as this program knows its fields.
    pub object: K,
    /// The whole spec, which is written in place of the object's. Null writes the object's own.
    pub spec: Value,
}

/// The first value of an object that this program does not know, as in `spec.crypto is "PQ"`. The
/// object has a placeholder there, so nothing may be decided from its spec.
pub fn unknown_value<K: Resource>(object: &K) -> Option<&str> {
    object.annotations().get(UNKNOWN_VALUE).map(String::as_str)
}

impl<K> From<K> for Stored<K> {
    fn from(object: K) -> Self {
        Stored { object, spec: Value::Null }
    }
}

impl<'de, K: Resource<DynamicType = ()> + DeserializeOwned> Deserialize<'de> for Stored<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if K::group(&()) != GROUP {
            return K::deserialize(deserializer).map(Stored::from);
        }
        let mut json = Value::deserialize(deserializer)?;
        let object = K::deserialize(&json).or_else(|error| with_placeholders(json.clone(), error));
        let spec = json.get_mut("spec").map(Value::take).unwrap_or_default();
        Ok(Stored { object: object.map_err(D::Error::custom)?, spec })
    }
}

/// Reads an object that failed to decode with `error`.
fn with_placeholders<K: Resource<DynamicType = ()> + DeserializeOwned>(
    mut json: Value,
    error: serde_json::Error,
) -> Result<K, serde_json::Error> {
    let Some(schema) = SCHEMAS.get(K::kind(&()).as_ref()).filter(|_| json.is_object()) else {
        return Err(error);
    };
    let mut unknown = Vec::new();
    placeholder::replace_unknown(schema, &mut json, "", &mut unknown);
    let mut object = K::deserialize(&json).or_else(|_| {
        // The schema does not show every fault, such as base64 with wrong padding.
        json["spec"] = placeholder::of(&schema["properties"]["spec"]);
        K::deserialize(&json)
    })?;
    let first = unknown.into_iter().next().unwrap_or_else(|| format!("spec: {error}"));
    object.annotations_mut().insert(UNKNOWN_VALUE.to_owned(), first);
    Ok(object)
}

impl<K: Resource + Serialize + Clone> Serialize for Stored<K> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.spec.is_null() {
            return self.object.serialize(serializer);
        }
        let mut object = self.object.clone();
        if let Some(annotations) = &mut object.meta_mut().annotations {
            annotations.remove(UNKNOWN_VALUE);
        }
        let mut json = serde_json::to_value(object).map_err(S::Error::custom)?;
        json["spec"] = self.spec.clone();
        json.serialize(serializer)
    }
}

impl<K: Resource> Resource for Stored<K> {
    type DynamicType = K::DynamicType;
    type Scope = K::Scope;

    fn kind(dynamic: &K::DynamicType) -> Cow<'_, str> {
        K::kind(dynamic)
    }

    fn group(dynamic: &K::DynamicType) -> Cow<'_, str> {
        K::group(dynamic)
    }

    fn version(dynamic: &K::DynamicType) -> Cow<'_, str> {
        K::version(dynamic)
    }

    fn plural(dynamic: &K::DynamicType) -> Cow<'_, str> {
        K::plural(dynamic)
    }

    fn meta(&self) -> &ObjectMeta {
        self.object.meta()
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        self.object.meta_mut()
    }
}
