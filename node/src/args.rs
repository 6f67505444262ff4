//! The command line's arguments for a node, and the settings that they lead to.

use std::path::{Path, PathBuf, absolute};

use anyhow::Context;
use clap::Args;
use tracing::warn;
use weft_ops::logging::{self, LogHandle};
use weft_settings::fabric::{self, FromFabric};
use weft_settings::{Logging, Settings, deprecated_in, ignored_overrides};

/// The arguments of every kind of node.
#[derive(Args)]
pub struct NodeArgs {
    /// The settings file. Relative paths in it start at its own folder. Without one, orderers and peers
    /// read Fabric's orderer.yaml or core.yaml in $FABRIC_CFG_PATH, and Fabric's variables.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print the settings after overrides, and exit.
    #[arg(long)]
    print_config: bool,
}

/// Settings that were read, and not acted on yet.
pub struct Loaded<T> {
    settings: T,
    /// Fabric's settings that mean nothing here.
    without_effect: Vec<String>,
    print: bool,
}

impl NodeArgs {
    /// The settings file: the one named, or else Fabric's.
    pub fn file<T: FromFabric>(&self) -> PathBuf {
        self.config.clone().unwrap_or_else(|| fabrics_directory().join(T::FILE))
    }

    /// Reads the settings file.
    pub fn load<T: Settings>(&self) -> anyhow::Result<Loaded<T>> {
        let path = absolute(self.config.as_ref().context("name the settings with --config FILE")?)?;
        let mut settings = T::load(&read(&path)?, std::env::vars())?;
        settings.resolve_paths(path.parent().unwrap_or(&path));
        Ok(Loaded { settings, without_effect: Vec::new(), print: self.print_config })
    }

    /// Reads the settings file, or without one Fabric's settings.
    pub fn load_or_fabrics<T: FromFabric>(&self) -> anyhow::Result<Loaded<T>> {
        if self.config.is_some() {
            return self.load();
        }
        let folder = absolute(fabrics_directory())?;
        let path = folder.join(T::FILE);
        let text = if path.exists() { read(&path)? } else { String::new() };
        let (mut settings, without_effect) =
            fabric::load::<T>(&text, &Vec::from_iter(std::env::vars())).with_context(|| {
                format!(
                    "without --config, settings come from {} and {}_*",
                    path.display(),
                    T::PREFIX
                )
            })?;
        settings.resolve_paths(&folder);
        Ok(Loaded { settings, without_effect, print: self.print_config })
    }
}

impl<T: Settings> Loaded<T> {
    /// Sets logging up and reports what is ignored; `None` if the settings were only to be printed.
    pub fn begin(
        self,
        logging_of: impl FnOnce(&T) -> &Logging,
    ) -> anyhow::Result<Option<(T, LogHandle)>> {
        let deprecated = deprecated_in(&self.settings);
        if self.print {
            for setting in deprecated {
                eprintln!("warning: {setting}");
            }
            print!("{}", serde_yaml::to_string(&self.settings)?);
            return Ok(None);
        }
        let logging = logging::init(logging_of(&self.settings))?;
        for setting in deprecated {
            warn!("{setting}");
        }
        for name in ignored_overrides::<T>(std::env::vars()) {
            warn!(%name, "the environment variable overrides no setting");
        }
        if !self.without_effect.is_empty() {
            warn!(names = %self.without_effect.join(" "), "these settings of Fabric are without effect");
        }
        Ok(Some((self.settings, logging)))
    }
}

fn fabrics_directory() -> PathBuf {
    Path::new(".").join(std::env::var_os("FABRIC_CFG_PATH").unwrap_or_default())
}

fn read(path: &Path) -> anyhow::Result<String> {
    std::fs::read_to_string(path).with_context(|| format!("failed to read {}", path.display()))
}
