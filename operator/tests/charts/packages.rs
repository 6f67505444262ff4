//! The operator for those without Helm: the kustomize base, and the ClusterServiceVersion for the Operator
//! Lifecycle Manager (olm.operatorframework.io/docs/concepts/crds/clusterserviceversion).

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{check_or_write, files, text, yaml};

fn rendered(kind: &str, name: &str) -> Value {
    let all = text("charts/kustomize/operator.yaml");
    let mut all =
        serde_yaml::Deserializer::from_str(&all).map(|one| Value::deserialize(one).unwrap());
    all.find(|one| one["kind"] == kind && one["metadata"]["name"] == name).unwrap()
}

fn annotation(name: &str) -> Value {
    let chart = yaml("charts/weft-operator/Chart.yaml");
    serde_yaml::from_str(chart["annotations"][format!("artifacthub.io/{name}")].as_str().unwrap())
        .unwrap()
}

#[test]
fn every_package_has_every_kind() {
    let (base, listed) = (text("charts/kustomization.yaml"), annotation("crds"));
    for file in files("crds", ".yaml") {
        assert!(base.contains(&format!("/crds/{file}")), "{file}");
        let name = &yaml(&format!("crds/{file}"))["metadata"]["name"];
        assert!(listed.as_array().unwrap().iter().any(|one| one["name"] == *name), "{file}");
    }
}

#[test]
fn the_cluster_service_version_is_that_of_the_chart() {
    let (chart, version) = (yaml("charts/weft-operator/Chart.yaml"), env!("CARGO_PKG_VERSION"));
    let mut deployment = rendered("Deployment", "weft-operator")["spec"].take();
    let pod = &mut deployment["template"]["spec"];
    // OpenShift chooses these itself.
    let context = pod["securityContext"].as_object_mut().unwrap();
    context.retain(|field, _| ["runAsNonRoot", "seccompProfile"].contains(&field.as_str()));
    let image = pod["containers"][0]["image"].clone();
    let rules = |kind, name| json!([{"serviceAccountName": "weft-operator", "rules": rendered(kind, name)["rules"]}]);
    let modes = ["OwnNamespace", "SingleNamespace", "MultiNamespace", "AllNamespaces"];
    let described = json!({
        "apiVersion": "operators.coreos.com/v1alpha1",
        "kind": "ClusterServiceVersion",
        "metadata": {
            "name": format!("weft-operator.v{version}"),
            "annotations": {
                "alm-examples": annotation("crdsExamples").to_string(),
                "capabilities": annotation("operatorCapabilities"),
                "categories": "Database",
                "containerImage": image,
            },
        },
        "spec": {
            "displayName": "Weft",
            "description": chart["description"],
            "keywords": chart["keywords"],
            "provider": {"name": "Weft"},
            "version": version,
            "maturity": "alpha",
            "minKubeVersion": "1.34.0",
            "installModes": modes.map(|mode| json!({"type": mode, "supported": mode == "AllNamespaces"})),
            "customresourcedefinitions": {"owned": annotation("crds")},
            "install": {"strategy": "deployment", "spec": {
                "clusterPermissions": rules("ClusterRole", "weft-operator"),
                "permissions": rules("Role", "weft-operator-lease"),
                "deployments": [{"name": "weft-operator", "spec": deployment}],
            }},
        },
    });
    let head = "# Written by `make packages` from the chart weft-operator.\n";
    check_or_write(
        "charts/olm/clusterserviceversion.yaml",
        &format!("{head}{}", serde_yaml::to_string(&described).unwrap()),
    );
}

/// A reason that passes by itself must not fail a sync.
#[test]
fn argo_knows_the_reasons_that_pass() {
    let (script, page) = (text("charts/argocd/health.lua"), text("docs/reference/conditions.md"));
    let section = page.split("\n## ").find(|one| one.starts_with("It passes by itself")).unwrap();
    // These are of conditions that `Ready` does not wait for.
    let apart =
        ["Trusting", "Reissuing", "Retiring", "NotReady", "OutOfSync", "AddressPending", "NoSeat"];
    let words: Vec<&str> = script.split(|sign: char| !sign.is_ascii_alphabetic()).collect();
    for reason in section.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next()) {
        assert!(apart.contains(&reason) || words.contains(&reason), "{reason}");
    }
}
