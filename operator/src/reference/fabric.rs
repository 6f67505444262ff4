//! `docs/reference/fabric-settings.md`: what a node does with each key of Fabric's files.

use weft_settings::fabric::{FromFabric, Handling, Keys};
use weft_settings::{OrdererSettings, PeerSettings};

use super::page::banner;
use super::table;

const INTRODUCTION: &str = "\
# Fabric's settings

Without `--config`, `weft-node orderer` reads `orderer.yaml` and `ORDERER_*`, and `weft-node peer`
reads `core.yaml` and `CORE_*`. Fabric's variables override the file, and
[`WEFT_*`](node-settings.md) overrides both. `--print-config` shows the result. **Name
an empty data directory**: Weft does not read Fabric's ledgers.

The file is optional. The node takes the one that Fabric would take, logs which, and resolves
relative paths from its directory:

| | Orderer | Peer |
| --- | --- | --- |
| Directories, in order | `$FABRIC_CFG_PATH`, the working directory, `/etc/hyperledger/fabric` | only `$FABRIC_CFG_PATH` if it is set; otherwise the other two |
| Endings, in order | `.yaml`, `.yml` | `.json`, `.yaml`, `.yml`; a file in another format that Fabric would take, such as `core.toml`, is an error |
| An empty variable | counts as not set | clears the file's value |

Values have Fabric's forms: `:7051` listens on every address, `1` and `T` are true, `0x10` is 16,
and a duration without a unit counts nanoseconds. Zero selects the default where it does in Fabric.
A value that Fabric would silently take for false or zero, such as `yes`, is an error.

`FABRIC_LOGGING_SPEC` and `FABRIC_LOGGING_FORMAT=json` are honoured. A peer whose settings name
CouchDB does not connect to it, but [behaves as a peer on CouchDB
does](../develop/rich-queries.md#beside-peers-on-couchdb). [The Compose
example](../../examples/compose/README.md) uses Fabric's variables.

The tables have every key of Fabric 2.5 and 3.1. A key's variable is its path in upper case with `_`
for `.`, after `CORE_` or `ORDERER_`. A key is one of these:

- **Honoured**, as the [setting](node-settings.md) in the last column.
- **Harmless** to ignore. One warning names all such keys, and unknown ones.
- **Reported** unless it is unset or has a listed value, because Fabric's node would behave
  otherwise. The node starts, logs an error with the remedy, and shows it in `/healthz` under
  `degraded`. `--print-config` prints these findings too. **Settle them before you rely on the
  node.**
- **Refused** unless it is unset or has the listed value. For a [key in a token](../operate/keys.md),
  name it in the key file.

";

/// The page on Fabric's settings.
pub(super) fn fabric_settings() -> String {
    let mut page = banner("weft-operator docs");
    page.push_str(INTRODUCTION);
    append_keys::<OrdererSettings>(&mut page);
    append_keys::<PeerSettings>(&mut page);
    page.truncate(page.trim_end().len());
    page.push('\n');
    page
}

fn append_keys<T: FromFabric>(page: &mut String) {
    page.push_str(&format!("## {}.yaml\n\n", T::FILE));
    let rows = Vec::from_iter(T::KEYS.iter().map(row));
    table::append(page, &["Section", "Keys", "Handling", "Setting, reason or remedy"], &rows);
}

fn row(keys: &Keys) -> Vec<String> {
    let handling = match keys.handling {
        Handling::Honoured => "honoured".to_owned(),
        Handling::Harmless => "harmless".to_owned(),
        Handling::Reported([]) => "**reported**".to_owned(),
        Handling::Reported(values) => {
            format!("**reported** unless {}", quoted(values.iter().copied()))
        }
        Handling::Refused(value) => format!("**refused** unless `{value}`"),
    };
    let names = quoted(keys.names.split_whitespace());
    vec![format!("`{}`", keys.section), names, handling, keys.note.to_owned()]
}

fn quoted<'a>(words: impl Iterator<Item = &'a str>) -> String {
    Vec::from_iter(words.map(|word| format!("`{word}`"))).join(", ")
}
