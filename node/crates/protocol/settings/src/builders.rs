//! Settings for the packages that a peer builds: source packages and external builders.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Variables that tell toolchains about proxies, registries and CAs.
const REGISTRY_VARIABLES: [&str; 25] = [
    "HTTP_PROXY",
    "HTTPS_PROXY",
    "NO_PROXY",
    "http_proxy",
    "https_proxy",
    "no_proxy",
    "SSL_CERT_FILE",
    "SSL_CERT_DIR",
    "GIT_SSL_CAINFO",
    "GOPROXY",
    "GOSUMDB",
    "GONOSUMDB",
    "GONOPROXY",
    "GOPRIVATE",
    "GOTOOLCHAIN",
    "NODE_EXTRA_CA_CERTS",
    "NPM_CONFIG_REGISTRY",
    "NPM_CONFIG_CAFILE",
    "npm_config_registry",
    "npm_config_cafile",
    "MAVEN_ARGS",
    "MAVEN_OPTS",
    "MVNW_REPOURL",
    "GRADLE_OPTS",
    "JAVA_TOOL_OPTIONS",
];

/// Packages of the types `golang`, `node` and `java`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SourcePackages {
    /// What an install does with a source package that no external builder takes. Default `auto`.
    pub mode: SourceMode,
    /// Whether builds and contracts need the sandbox. Default `required`.
    pub sandbox: SandboxMode,
    /// Names of the peer's environment variables that builds get, beside `PATH` and `JAVA_HOME`. A
    /// build can also read a file or directory that such a variable names. Default: the variables
    /// for proxies, CAs and the registries of Go, npm, Maven and Gradle.
    pub propagate_environment: Vec<String>,
    /// Files and directories that the sandbox can read, beside the system's and the toolchain's.
    /// Default none.
    pub readable_paths: Vec<PathBuf>,
    /// Files and directories that the sandbox cannot read even below a readable directory, beside
    /// the peer's settings, keys, data and log. Default none.
    pub hidden_paths: Vec<PathBuf>,
    /// A text file with the ids of packages that you trust, one a line; it is read for each build
    /// and start. These packages run even on a machine without a sandbox, and share
    /// `trustedCache`. Default none.
    pub trusted_packages: PathBuf,
    /// A directory in which builds of trusted packages keep downloads and compiled dependencies.
    /// Peers that share it build each such package once. Every other build starts with an empty
    /// cache. Default none.
    pub trusted_cache: PathBuf,
    /// A directory with the settings and credentials of private registries: any of `npmrc`,
    /// `npm-ca.pem`, `netrc`, `settings.xml`, `settings-security.xml` and `env`. It is read for each
    /// build. The scripts of every package's build can read them; contracts cannot. Default none.
    pub registry_files: PathBuf,
}

impl Default for SourcePackages {
    fn default() -> Self {
        Self {
            mode: SourceMode::default(),
            sandbox: SandboxMode::default(),
            propagate_environment: REGISTRY_VARIABLES.map(str::to_owned).to_vec(),
            readable_paths: Vec::new(),
            hidden_paths: Vec::new(),
            trusted_packages: PathBuf::new(),
            trusted_cache: PathBuf::new(),
            registry_files: PathBuf::new(),
        }
    }
}

/// What an install does with a source package.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum SourceMode {
    /// `store` in a Kubernetes pod, `build` elsewhere.
    #[default]
    Auto,
    /// The peer builds the package and runs its contract.
    Build,
    /// The peer stores the package, also one of the type `k8s`, and waits for its contract to
    /// register.
    Store,
    /// The install fails.
    Refuse,
}

/// Whether builds and contracts need the sandbox.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum SandboxMode {
    /// A machine without a sandbox refuses source packages.
    #[default]
    Required,
    /// On a machine without a sandbox, source packages run with all rights of the peer's user, and
    /// can read its keys and ledgers.
    Optional,
}

/// A builder that follows Fabric's protocol. Its programs run outside of the sandbox.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ExternalBuilder {
    /// Its name, which builds remember. Required.
    pub name: String,
    /// The directory with `bin/detect`, `bin/build`, and optionally `bin/release` and `bin/run`.
    /// Required.
    pub path: PathBuf,
    /// Names of the peer's environment variables that its programs get, beside `PATH`, `TMPDIR`,
    /// `LD_LIBRARY_PATH` and `LIBPATH`. Default none.
    pub propagate_environment: Vec<String>,
}

/// Reads Fabric's `chaincode.externalBuilders`, whose keys have any case. A builder without a name
/// is named after its directory, as in Fabric.
pub(crate) fn from_fabric(yaml: &str) -> Result<Vec<ExternalBuilder>, weft_yaml::YamlError> {
    type Fields = std::collections::BTreeMap<String, serde_yaml::Value>;
    let mut builders = Vec::new();
    for fields in weft_yaml::from_str::<Vec<Fields>>(yaml)? {
        let mut builder = ExternalBuilder::default();
        for (key, value) in fields.into_iter().filter(|(_, value)| !value.is_null()) {
            match key.to_lowercase().as_str() {
                "name" => builder.name = serde_yaml::from_value(value)?,
                "path" => builder.path = serde_yaml::from_value(value)?,
                "propagateenvironment" | "environmentwhitelist" => {
                    let names: Vec<String> = serde_yaml::from_value(value)?;
                    builder.propagate_environment.extend(names);
                }
                _ => {}
            }
        }
        if builder.name.is_empty() {
            let directory = builder.path.file_name().unwrap_or_default();
            builder.name = directory.to_string_lossy().into_owned();
        }
        builders.push(builder);
    }
    Ok(builders)
}
