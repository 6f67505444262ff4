//! Settings in Fabric's words: `orderer.yaml` with `ORDERER_*`, and `core.yaml` with `CORE_*`.
//!
//! Both are brought to the names of the variables first, as Fabric matches keys whatever their case.
//! Those with a meaning here become overrides of Weft's settings; the others are reported as their
//! [`Handling`] says.

mod keys;
mod orderer;
mod orderer_keys;
mod peer;
mod peer_keys;
mod spelling;

use std::collections::BTreeMap;

use serde_yaml::{Mapping, Value};
use weft_yaml::{Document, YamlError, scalar};

use crate::{
    AddressOverride, ExternalBuilder, KnownPeer, PeerSettings, Problem, Settings, SettingsError,
    override_names,
};

pub use keys::{Handling, Keys};

/// Settings that Fabric has a file for.
pub trait FromFabric: Settings {
    /// The file's name, without its ending.
    const FILE: &str;
    /// The first word of the variables.
    const PREFIX: &str;
    /// Whether an empty variable clears the file's value. Otherwise it counts as not set.
    const EMPTY_OVERRIDES: bool;
    /// Every key of the file in Fabric 2.5 and 3.1.
    const KEYS: &[Keys] = &[];

    /// Takes the values that have a meaning here.
    fn take(values: &mut Values);
}

/// Settings that came from Fabric's, and what became of the rest.
#[derive(Debug)]
pub struct Taken<T> {
    /// Weft's settings.
    pub settings: T,
    /// The names of harmless and unknown settings.
    pub without_effect: Vec<String>,
    /// The settings by which Fabric's node would behave otherwise. They never quote a value.
    pub findings: Vec<Problem>,
}

/// As [`load_with_findings`], with only the names of the settings that are without effect.
///
/// # Errors
/// [`SettingsError`] names the setting at fault.
pub fn load<T: FromFabric>(
    yaml: &str,
    env: &[(String, String)],
) -> Result<(T, Vec<String>), SettingsError> {
    let Taken { settings, mut without_effect, findings } = load_with_findings(yaml, env)?;
    without_effect.extend(findings.into_iter().map(|finding| finding.path));
    Ok((settings, without_effect))
}

/// Reads Fabric's file, which may be empty, then its variables, then Weft's.
///
/// # Errors
/// [`SettingsError`] names the setting at fault.
pub fn load_with_findings<T: FromFabric>(
    yaml: &str,
    env: &[(String, String)],
) -> Result<Taken<T>, SettingsError> {
    let whole = unreadable::<T>;
    let file = Document::first(yaml).map_err(whole)?;
    let mut values = Values::of::<T>(&file, env).map_err(whole)?;
    T::take(&mut values);
    values.take_shared(T::PREFIX);
    values.take_findings(T::PREFIX, T::KEYS);
    if !values.problems.is_empty() {
        return Err(SettingsError::Invalid(values.problems));
    }
    let defaults = serde_yaml::to_value(T::default()).map_err(|error| whole(error.into()))?;
    let overrides = override_names::<T>().into_iter().filter_map(|(name, path)| {
        let (_, text) = values.taken.get(path.as_str())?;
        let default = path.split('.').fold(&defaults, |section, key| &section[key]);
        Some((name, spelling::convert(&path, default, text)?))
    });
    let unread = file.is_followed().then(|| format!("{}.yaml(after its first document)", T::FILE));
    let yaml = values.lists().map_err(whole)?;
    match T::load(&yaml, overrides.chain(env.iter().cloned())) {
        Ok(settings) => {
            let without_effect = unread.into_iter().chain(values.left.into_keys()).collect();
            Ok(Taken { settings, without_effect, findings: values.findings })
        }
        Err(error) => Err(values.in_fabrics_words(error)),
    }
}

fn unreadable<T: FromFabric>(source: YamlError) -> SettingsError {
    SettingsError::Yaml { path: format!("{}.yaml", T::FILE), source }
}

/// Whether a peer's file and variables name CouchDB, also if no node would start with them.
#[must_use]
pub fn names_couchdb(yaml: &str, env: &[(String, String)]) -> bool {
    let read = Document::first(yaml).and_then(|file| Values::of::<PeerSettings>(&file, env));
    read.is_ok_and(|mut values| {
        PeerSettings::take(&mut values);
        values.value("ledger.couchdbCompatibility") == "true"
    })
}

fn flatten(name: String, value: &Value, found: &mut BTreeMap<String, String>) {
    let Value::Mapping(fields) = value else {
        found.insert(name, text(value));
        return;
    };
    for (key, value) in fields {
        flatten(format!("{name}_{}", text(key).to_uppercase().replace('.', "_")), value, found);
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Sequence(items) if items.iter().all(Value::is_null) => String::new(),
        Value::Sequence(items) if !items.iter().any(Value::is_mapping) => {
            format!("[{}]", items.iter().map(text).collect::<Vec<_>>().join(","))
        }
        other => serde_yaml::to_string(other).unwrap_or_default().trim().to_owned(),
    }
}

/// Fabric's settings on their way to Weft's.
#[derive(Default)]
pub struct Values {
    /// By the name of the variable.
    left: BTreeMap<String, String>,
    /// By the path of Weft's setting: Fabric's name, and the value.
    taken: BTreeMap<&'static str, (String, String)>,
    /// Fabric's name of the settings that it did not set.
    absent: BTreeMap<&'static str, String>,
    /// A setting that no variable of Weft stands for.
    known_peers: Vec<KnownPeer>,
    external_builders: Vec<ExternalBuilder>,
    address_overrides: Vec<AddressOverride>,
    problems: Vec<Problem>,
    findings: Vec<Problem>,
}

impl Values {
    /// The values of a file, overridden by the variables.
    fn of<T: FromFabric>(file: &Document, env: &[(String, String)]) -> Result<Self, YamlError> {
        let document = weft_yaml::from_value::<Option<Mapping>>(file.value()?)?;
        let mut values = Self::default();
        flatten(
            T::PREFIX.to_owned(),
            &Value::Mapping(document.unwrap_or_default()),
            &mut values.left,
        );
        let is_fabrics = |name: &str| {
            name.split('_').next() == Some(T::PREFIX) || name.starts_with("FABRIC_LOGGING_")
        };
        let set = env.iter().filter(|(_, value)| T::EMPTY_OVERRIDES || !value.is_empty());
        values.left.extend(set.filter(|(name, _)| is_fabrics(name)).cloned());
        values.left.retain(|_, value| !value.is_empty());
        Ok(values)
    }

    fn map(&mut self, name: &str, path: &'static str, meaning: impl FnOnce(String) -> String) {
        match self.left.remove(name) {
            Some(value) => self.set(name, path, meaning(value)),
            None => drop(self.absent.insert(path, name.to_owned())),
        }
    }

    fn set(&mut self, name: &str, path: &'static str, value: String) {
        self.taken.insert(path, (name.to_owned(), value));
    }

    /// Settings with the same meaning in both.
    fn rename(&mut self, prefix: &str, names: &[(&str, &'static str)]) {
        for (name, path) in names {
            self.map(&format!("{prefix}_{name}"), path, |value| value);
        }
    }

    fn list(&mut self, name: &str, path: &'static str) {
        self.map(name, path, |value| spelling::items(&value).join(","));
    }

    /// A value that is no boolean is passed on, and refused there.
    fn client_auth(&mut self, name: &str, path: &'static str) {
        self.map(name, path, |value| match scalar::boolean(&value) {
            Some(true) => "required".to_owned(),
            Some(false) => "optional".to_owned(),
            None => value,
        });
    }

    fn or(&mut self, name: &str, default: &str) -> String {
        self.left.remove(name).unwrap_or_else(|| default.to_owned())
    }

    /// A setting of which Weft has one value, and without which the node would be another one.
    fn require(&mut self, name: &str, only: &str, why: &str) {
        let value = self.or(name, only);
        let value = scalar::boolean(&value).map_or(value, |flag| flag.to_string());
        if !value.eq_ignore_ascii_case(only) {
            let reason = format!("must be {only}: {why}");
            self.problems.push(Problem { path: name.to_owned(), reason });
        }
    }

    /// Takes a setting with which 0.1.0 started whatever its value. So a value without a `meaning`
    /// is a finding, and no error.
    fn map_leniently(
        &mut self,
        name: &str,
        path: &'static str,
        meaning: impl FnOnce(&str) -> Option<String>,
    ) {
        match self.left.remove(name).map(|value| meaning(&value)) {
            Some(Some(value)) => self.set(name, path, value),
            Some(None) => self.report(name, "its value cannot be used"),
            None => drop(self.absent.insert(path, name.to_owned())),
        }
    }

    fn take_key_pair(
        &mut self,
        [cert, key]: [String; 2],
        [cert_path, key_path]: [&'static str; 2],
    ) {
        let is_whole = self.left.contains_key(&cert) && self.left.contains_key(&key);
        for (name, path) in [(cert, cert_path), (key, key_path)] {
            if !is_whole && self.left.remove(&name).is_some() {
                self.report(&name, "a certificate and its key go together");
            }
            self.map(&name, path, |file| file);
        }
    }

    fn report(&mut self, name: &str, reason: &str) {
        self.findings.push(Problem { path: name.to_owned(), reason: reason.to_owned() });
    }

    fn take_findings(&mut self, prefix: &str, table: &[Keys]) {
        for (name, value) in std::mem::take(&mut self.left) {
            match keys::find(table, prefix, &name).and_then(|found| found.finding(&value)) {
                Some(reason) => self.report(&name, reason),
                None => drop(self.left.insert(name, value)),
            }
        }
    }

    fn take_security(&mut self, prefix: &str, client_roots: &str) {
        self.require(&format!("{prefix}_TLS_ENABLED"), "true", "nodes always use TLS");
        let instead = "for a key in a token, put its PKCS#11 URI into the MSP's keystore";
        self.require(&format!("{prefix}_BCCSP_DEFAULT"), "SW", instead);
        self.client_auth(&format!("{prefix}_TLS_CLIENTAUTHREQUIRED"), "tls.clientAuth");
        // Fabric opens them only then, and its sample names a file that need not exist.
        if self.value("tls.clientAuth") == "required" {
            self.list(&format!("{prefix}_TLS_{client_roots}"), "tls.clientRootCas");
        }
    }

    fn value(&self, path: &str) -> String {
        self.taken.get(path).map(|(_, value)| value.clone()).unwrap_or_default()
    }

    /// The settings that have no variable, as YAML.
    fn lists(&self) -> Result<String, YamlError> {
        let mut lists = BTreeMap::new();
        if !self.known_peers.is_empty() {
            lists.insert("knownPeers", serde_yaml::to_value(&self.known_peers)?);
        }
        if !self.address_overrides.is_empty() {
            lists.insert("addressOverrides", serde_yaml::to_value(&self.address_overrides)?);
        }
        if !self.external_builders.is_empty() {
            let chaincode = BTreeMap::from([("externalBuilders", &self.external_builders)]);
            lists.insert("chaincode", serde_yaml::to_value(chaincode)?);
        }
        Ok(serde_yaml::to_string(&lists)?)
    }

    fn take_shared(&mut self, prefix: &str) {
        let operations = format!("{prefix}_OPERATIONS");
        self.rename(
            &operations,
            &[("LISTENADDRESS", "operations.listen"), ("TLS_ENABLED", "operations.tls.enabled")],
        );
        self.client_auth(
            &format!("{operations}_TLS_CLIENTAUTHREQUIRED"),
            "operations.tls.clientAuth",
        );
        self.rename("FABRIC_LOGGING", &[("SPEC", "logging.spec")]);
        if self.left.get("FABRIC_LOGGING_FORMAT").is_some_and(|format| format == "json") {
            self.rename("FABRIC_LOGGING", &[("FORMAT", "logging.format")]);
        }
    }

    fn in_fabrics_words(&self, mut error: SettingsError) -> SettingsError {
        let taken = |path: &str| self.taken.get(path).map(|(name, _)| name);
        match &mut error {
            SettingsError::Override { variable, path, .. } => {
                if let Some(name) = taken(path) {
                    variable.clone_from(name);
                }
            }
            SettingsError::Invalid(problems) => {
                for Problem { path, .. } in problems {
                    if let Some(name) = taken(path).or(self.absent.get(path.as_str())) {
                        *path = format!("{name} ({path})");
                    }
                }
            }
            SettingsError::Yaml { .. } => {}
        }
        error
    }
}

/// Fabric's nodes may name no address of their own but the one that they listen at.
fn dialable(address: String) -> String {
    spelling::with_local_host(&address, "localhost")
}

#[cfg(test)]
mod tests;
