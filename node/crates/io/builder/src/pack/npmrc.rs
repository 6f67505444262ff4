//! The lines of an `.npmrc`, sorted into those that belong in a package and those of one machine.
//!
//! Only known settings are packed, because a line of any other name may have a secret.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::plan::read_text;
use crate::registries::assignments;

/// The settings of npm and pnpm that decide what is installed and how scripts run.
const SHARED: [&str; 35] = [
    "auto-install-peers",
    "before",
    "build-from-source",
    "dedupe-peer-dependents",
    "enable-pre-post-scripts",
    "engine-strict",
    "exclude-links-from-lockfile",
    "force",
    "foreground-scripts",
    "hoist",
    "hoist-pattern",
    "hoist-workspace-packages",
    "ignore-scripts",
    "include",
    "inject-workspace-packages",
    "install-links",
    "install-strategy",
    "legacy-peer-deps",
    "link-workspace-packages",
    "min-release-age",
    "node-linker",
    "node-options",
    "omit",
    "optional",
    "package-lock",
    "prefer-dedupe",
    "prefer-workspace-packages",
    "public-hoist-pattern",
    "replace-registry-host",
    "resolution-mode",
    "script-shell",
    "shamefully-hoist",
    "shell-emulator",
    "strict-peer-dependencies",
    "strict-peer-deps",
];
/// The settings by which one machine reaches its registries, beside those that begin with `//`.
const ACCESS: [&str; 12] = [
    "_auth",
    "_authToken",
    "_password",
    "always-auth",
    "ca",
    "cafile",
    "email",
    "https-proxy",
    "noproxy",
    "proxy",
    "strict-ssl",
    "username",
];
/// The starts of settings that do not change what a build installs.
const WITHOUT_EFFECT: [&str; 22] = [
    "access",
    "audit",
    "cache",
    "color",
    "commit-hooks",
    "fetch-",
    "fund",
    "git-tag",
    "init",
    "lockfile-version",
    "loglevel",
    "message",
    "omit-lockfile",
    "prefer-o",
    "prefix",
    "progress",
    "provenance",
    "save",
    "sign-git",
    "store-dir",
    "tag-version",
    "update-notifier",
];

/// The settings of one file.
pub(super) struct Npmrc {
    settings: Vec<(String, String)>,
}

impl Npmrc {
    pub(super) fn read(path: &Path) -> Self {
        Self::parse(&read_text(path).unwrap_or_default())
    }

    /// Moves the user and password of a registry's URL to a setting of their own.
    pub(super) fn parse(text: &str) -> Self {
        let mut settings = Vec::new();
        for (name, value) in assignments(text) {
            // A comment may follow the value.
            let value = value.split(" #").next().unwrap_or(value);
            let value = value.split(" ;").next().unwrap_or(value).trim_end();
            match split_login(value).filter(|_| is_registry(name)) {
                Some((scheme, login, place)) => {
                    settings.push((name.to_owned(), format!("{scheme}://{place}")));
                    let login: Vec<u8> = percent_encoding::percent_decode_str(login).collect();
                    let name = format!("//{}/:_auth", place.trim_end_matches('/'));
                    settings.push((name, STANDARD.encode(login)));
                }
                None => settings.push((name.to_owned(), value.to_owned())),
            }
        }
        Self { settings }
    }

    /// The lines for a package.
    pub(super) fn shared_text(&self) -> String {
        self.text(is_shared)
    }

    /// The lines by which this machine reaches its registries.
    pub(super) fn access_text(&self) -> String {
        self.text(|name| name != "cafile" && is_access(name))
    }

    pub(super) fn registries_text(&self) -> String {
        self.text(is_registry)
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.settings.iter().rev().find(|(found, _)| found == name).map(|(_, value)| value.as_str())
    }

    /// The names of the settings that no build gets, and that may have an effect.
    pub(super) fn unknown(&self) -> Vec<&str> {
        let has_effect = |name: &str| !WITHOUT_EFFECT.iter().any(|start| name.starts_with(start));
        let names = self.settings.iter().map(|(name, _)| name.as_str());
        names.filter(|name| !is_shared(name) && !is_access(name) && has_effect(name)).collect()
    }

    fn text(&self, is_wanted: impl Fn(&str) -> bool) -> String {
        let wanted = self.settings.iter().filter(|(name, _)| is_wanted(name));
        let line = |(name, value): &(String, String)| match value.contains(['#', ';', '\\']) {
            true => format!("{name}=\"{value}\"\n"),
            false => format!("{name}={value}\n"),
        };
        wanted.map(line).collect()
    }
}

fn is_registry(name: &str) -> bool {
    name == "registry" || name.starts_with('@') && name.ends_with(":registry")
}

fn is_shared(name: &str) -> bool {
    is_registry(name) || SHARED.contains(&name.trim_end_matches("[]"))
}

fn is_access(name: &str) -> bool {
    name.starts_with("//") || ACCESS.contains(&name.trim_end_matches("[]"))
}

/// The parts of `SCHEME://LOGIN@PLACE`, unless variables stand for the password.
fn split_login(url: &str) -> Option<(&str, &str, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let (login, _) = rest.split('/').next()?.rsplit_once('@')?;
    let is_variable = login.rsplit(':').next()?.starts_with("${");
    (!is_variable).then_some((scheme, login, rest.get(login.len() + 1..)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_secret_is_shared() {
        let npmrc = Npmrc::parse(
            "; ours\r\n@acme:registry = https://me:p%40ss@npm.test/a/ # the company's\r\n\
             //npm.test/:_authToken=\"t0ken\"\nlegacy-peer-deps=true\nsave-exact=true\n\
             github_token=gh\n",
        );
        let shared = "@acme:registry=https://npm.test/a/\nlegacy-peer-deps=true\n";
        assert_eq!(npmrc.shared_text(), shared);
        let access = "//npm.test/a/:_auth=bWU6cEBzcw==\n//npm.test/:_authToken=t0ken\n";
        assert_eq!(npmrc.access_text(), access);
        assert_eq!(npmrc.unknown(), ["github_token"]);
    }
}
