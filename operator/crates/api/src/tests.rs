use kube::CustomResourceExt;

use super::*;

#[test]
fn every_field_of_every_crd_has_a_description() {
    fn walk(path: &str, schema: &serde_json::Value, missing: &mut Vec<String>) {
        let Some(properties) = schema.get("properties").and_then(|p| p.as_object()) else {
            if let Some(items) = schema.get("items") {
                walk(path, items, missing);
            }
            return;
        };
        for (name, property) in properties {
            let path = format!("{path}.{name}");
            if property.get("description").is_none() {
                missing.push(path.clone());
            }
            walk(&path, property, missing);
        }
    }
    for crd in crds() {
        let json = serde_json::to_value(&crd).unwrap();
        let schema =
            &json["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
        let mut missing = Vec::new();
        walk("spec", schema, &mut missing);
        assert_eq!(missing, Vec::<String>::new(), "{}", crd.spec.names.kind);
    }
}

/// `kubectl wait weft --all` waits for what a network consists of, and for no backup or update.
#[test]
fn crds_carry_short_names_and_those_of_a_network_the_category() {
    let names = |crd: k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition| {
        let names = crd.spec.names;
        [names.short_names, names.categories].map(Option::unwrap_or_default).concat().join(" ")
    };
    let names: Vec<String> = crds().into_iter().map(names).collect();
    assert_eq!(names, ["cc weft", "ch weft", "cu", "lb", "ln weft", "org weft", "slb"]);
}

#[test]
fn a_new_object_has_a_status_that_is_older_than_its_spec() {
    for crd in crds() {
        let json = serde_json::to_value(&crd).unwrap();
        let status =
            &json["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"];
        assert_eq!(status["default"]["observedGeneration"], -1, "{}", crd.spec.names.kind);
        assert!(status["required"].is_null(), "{}", crd.spec.names.kind);
    }
}

#[test]
fn immutable_fields_are_guarded_by_cel() {
    let crd = serde_json::to_string(&Organization::crd()).unwrap();
    assert!(crd.contains("an MSP id cannot change"));
}

#[test]
fn a_minimal_network_takes_every_default() {
    let network: LedgerNetwork = serde_yaml::from_str(
        "apiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {name: n}\nspec: {}",
    )
    .unwrap();
    assert_eq!(network.spec.ordering.replicas, 3);
    assert_eq!(network.spec.ordering.consensus_type(), ConsensusType::Raft);
    assert_eq!(network.spec.batch.max_message_count, 500);
    assert_eq!(network.spec.deletion_policy, DeletionPolicy::Retain);
}

/// What `kubectl scale`, `kubectl get` and `kubectl explain` make of the kinds.
#[test]
fn kinds_are_scaled_listed_and_explained() {
    fn texts<'a>(schema: &'a serde_json::Value, key: &str, found: &mut Vec<&'a str>) {
        match schema {
            serde_json::Value::Object(fields) => {
                found.extend(fields.get(key).and_then(serde_json::Value::as_str));
                fields.values().for_each(|field| texts(field, key, found));
            }
            serde_json::Value::Array(items) => {
                items.iter().for_each(|item| texts(item, key, found))
            }
            _ => {}
        }
    }
    let mut scaled = Vec::new();
    for crd in crds() {
        let kind = &crd.spec.names.kind;
        let version = serde_json::to_value(&crd.spec.versions[0]).unwrap();
        let replicas = version["subresources"]["scale"]["specReplicasPath"].as_str();
        scaled.extend(replicas.map(|path| format!("{kind}{path}")));
        let columns = version["additionalPrinterColumns"].as_array().unwrap();
        for name in ["Ready", "Status", "Age"] {
            assert!(columns.iter().any(|column| column["name"] == name), "{kind} shows no {name}");
        }
        let (mut formats, mut descriptions) = (Vec::new(), Vec::new());
        texts(&version, "format", &mut formats);
        texts(&version, "description", &mut descriptions);
        // `kubectl` warns of formats that the API server does not know, such as uint32.
        let is_known = |format: &&str| ["date-time", "int32", "int64"].contains(format);
        assert!(formats.iter().all(is_known), "{kind}: {formats:?}");
        let by_generator = |text: &&str| text.contains("Auto-generated");
        assert!(!descriptions.iter().any(by_generator), "{kind}");
    }
    scaled.sort();
    let expected = [
        "Chaincode.spec.replicas",
        "LedgerNetwork.spec.ordering.replicas",
        "Organization.spec.peers.replicas",
    ];
    assert_eq!(scaled, expected);
}
