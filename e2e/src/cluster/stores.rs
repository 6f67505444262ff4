//! Real destinations for backups, in a namespace of their own: SeaweedFS and the CNCF's registry.

use serde_json::{Value, json};
use weft_crypto::{
    CaProfile, CertificateAuthority, LeafProfile, LeafUsage, Name, PrivateKey, SubjectAltName,
};
use weft_testkit::clock::ALWAYS;

use super::{Cluster, Namespace};

/// The Secrets that the destinations name.
pub const SECRETS: &str = r#"
apiVersion: v1
kind: Secret
metadata: {name: backup-keys}
stringData: {keys: 000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f}
---
apiVersion: v1
kind: Secret
metadata: {name: backup-s3}
stringData: {accessKeyId: weft, secretAccessKey: secret}
---
apiVersion: v1
kind: Secret
metadata: {name: backup-oci}
stringData: {username: weft, password: secret}
"#;

/// An empty bucket `backups` and an empty registry, which other clusters reach as well.
pub struct Stores {
    namespace: Namespace,
    s3: String,
    oci: String,
    /// The CA of the bucket's TLS port.
    ca: CertificateAuthority,
}

impl Stores {
    /// Starts both servers.
    ///
    /// # Errors
    /// When they do not become ready.
    pub async fn start(cluster: &Cluster) -> anyhow::Result<Stores> {
        let namespace = Namespace::new(cluster, "stores").await?;
        let ca = issue_tls(&namespace).await?;
        namespace.apply(include_str!("stores.yaml")).await?;
        namespace.pod_ready("stores").await?;
        let (service, machine) = (namespace.get("Service", "stores").await?, cluster.address()?);
        let [s3, oci] =
            [0, 1].map(|at| format!("{machine}:{}", service["spec"]["ports"][at]["nodePort"]));
        let stores = Stores { namespace, s3, oci, ca };
        stores
            .run("echo s3.bucket.create -name backups | /bin/weed shell -master 127.0.0.1:9333")?;
        Ok(stores)
    }

    /// An example's manifest with this server in place of the example's.
    pub fn in_example(&self, manifest: &str) -> String {
        manifest.replace("https://s3.example.com", &format!("http://{}", self.s3))
    }

    /// The destination of the examples.
    pub fn s3(&self) -> Value {
        json!({"keySecretRef": {"name": "backup-keys"}, "s3": {
            "endpoint": format!("http://{}", self.s3), "bucket": "backups", "prefix": "production",
            "credentialsSecretRef": {"name": "backup-s3"},
        }})
    }

    /// The bucket over TLS, with its name in the host name. `client` gets the Secret of the CA.
    ///
    /// # Errors
    /// When the Secret cannot be written.
    pub async fn s3_with_tls(&self, client: &Namespace) -> anyhow::Result<Value> {
        client.apply_one(&secret("s3-ca", &json!({"ca.crt": self.ca.certificate().pem()}))).await?;
        let mut destination = self.s3();
        destination["caSecretRef"] = json!({"name": "s3-ca"});
        destination["s3"]["endpoint"] =
            format!("https://{}.svc:8443", self.namespace.name()).into();
        destination["s3"]["virtualHosted"] = true.into();
        Ok(destination)
    }

    /// A destination in the registry, whose files are below `/tmp/registry`.
    pub fn oci(&self) -> Value {
        json!({"keySecretRef": {"name": "backup-keys"}, "oci": {
            "repository": format!("{}/weft/backups", self.oci), "plainHttp": true,
            "credentialsSecretRef": {"name": "backup-oci"},
        }})
    }

    /// Runs a command line beside the servers' files.
    ///
    /// # Errors
    /// When it fails, with its output.
    pub fn run(&self, line: &str) -> anyhow::Result<String> {
        let exec = [
            "-n",
            self.namespace.name(),
            "exec",
            "-i",
            "stores",
            "-c",
            "s3",
            "--",
            "/bin/busybox",
            "sh",
            "-e",
        ];
        self.namespace.cluster().kubectl(&exec, line)
    }
}

/// Writes the server's Secret, and returns its CA. The keys are ECDSA in every suite.
async fn issue_tls(namespace: &Namespace) -> anyhow::Result<CertificateAuthority> {
    let root = CaProfile { name: Name::common("stores"), validity: ALWAYS, max_path_len: None };
    let ca = CertificateAuthority::new_root(PrivateKey::generate()?, &root)?;
    let key = PrivateKey::generate()?;
    let server = LeafProfile {
        name: Name::common("backups"),
        sans: vec![SubjectAltName::host(&format!("backups.{}.svc", namespace.name()))],
        usage: LeafUsage::Tls,
        validity: ALWAYS,
        attributes: Vec::new(),
    };
    let certificate = ca.issue(key.public_key(), &server)?;
    let files = json!({"tls.crt": certificate.pem(), "tls.key": key.to_pkcs8_pem()?.as_str()});
    namespace.apply_one(&secret("tls", &files)).await?;
    Ok(ca)
}

fn secret(name: &str, files: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": files})
}
