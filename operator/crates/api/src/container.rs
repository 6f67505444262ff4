//! Kubernetes' own types in the kinds' fields: environment and resources of containers.
//!
//! With the feature `kube` they are those of `k8s-openapi`. Without it they are own types that
//! accept the same YAML, which is all that `weft up` needs.

#[cfg(feature = "kube")]
pub use k8s_openapi::api::core::v1::{EnvVar, ResourceRequirements};
#[cfg(not(feature = "kube"))]
pub use plain::{EnvVar, ResourceRequirements};

#[cfg(not(feature = "kube"))]
mod plain {
    use std::collections::BTreeMap;

    use schemars::JsonSchema;
    use serde::{Deserialize, Serialize};

    /// A variable of a container's environment.
    #[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
    #[serde(rename_all = "camelCase")]
    pub struct EnvVar {
        /// Its name.
        pub name: String,
        /// Its value.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub value: Option<String>,
        /// The object of a cluster that has the value.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub value_from: Option<BTreeMap<String, serde_json::Value>>,
    }

    /// CPU and memory of a container, by name.
    #[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
    #[serde(rename_all = "camelCase")]
    pub struct ResourceRequirements {
        /// Claims of devices.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub claims: Option<Vec<BTreeMap<String, String>>>,
        /// The most that it may use.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub limits: Option<BTreeMap<String, Quantity>>,
        /// The amount that is reserved for it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub requests: Option<BTreeMap<String, Quantity>>,
    }

    /// An amount such as `2` or `512Mi`.
    #[derive(Serialize, Deserialize, Clone, Debug, PartialEq)]
    #[serde(untagged)]
    pub enum Quantity {
        /// As a number. A whole one must stay whole when the manifest is written again.
        Number(serde_json::Number),
        /// As text.
        Text(String),
    }

    impl JsonSchema for Quantity {
        fn schema_name() -> std::borrow::Cow<'static, str> {
            "Quantity".into()
        }

        fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
            schemars::json_schema!({ "x-kubernetes-int-or-string": true })
        }
    }
}
