//! Texts that the kinds' fields take. The API server checks the patterns (RE2); people read the
//! words.

/// Name of a chaincode (Fabric: `core/chaincode/lifecycle/scc.go`, `ChaincodeNameRegExp`).
pub const CHAINCODE_NAME: &str = "^[a-zA-Z0-9]+([-_][a-zA-Z0-9]+)*$";
/// Version of a chaincode (Fabric: the same file, `ChaincodeVersionRegExp`).
pub const CHAINCODE_VERSION: &str = "^[A-Za-z0-9_.+-]+$";
/// Name of a collection (Fabric: the same file, `collectionNameRegExp`); implicit ones start with `_`.
pub const COLLECTION_NAME: &str = "^[A-Za-z0-9-][A-Za-z0-9_-]*$";
/// MSP id.
pub const MSP_ID: &str = "^[a-zA-Z0-9][a-zA-Z0-9._-]*$";
/// The beginning of a Kafka topic's name: the characters are those of an MSP id.
pub const TOPIC_PREFIX: &str = MSP_ID;
/// Name of a user.
pub const USER_NAME: &str = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$";
/// Name of an object of Kubernetes (RFC 1123, subdomain).
pub const OBJECT_NAME: &str = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$";
/// Value of a label (Kubernetes: `apimachinery/pkg/util/validation/validation.go`).
pub const LABEL_VALUE: &str = "^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$";
/// Name of an environment variable (Kubernetes: the same file, `IsEnvVarName`).
pub const VARIABLE_NAME: &str = "^[-._a-zA-Z][-._a-zA-Z0-9]*$";
/// Duration, as Go reads it.
pub const DURATION: &str = "^([0-9]+([.][0-9]*)?(ns|us|µs|ms|s|m|h))+$";
/// Host name or address with a port from 1 to 65535.
pub const HOST_PORT: &str = "^([A-Za-z0-9._-]+|\\[[0-9a-fA-F:.]+\\]):([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])$";
/// Host name, one with a `*` for its first label, or an address.
pub const HOST: &str = "^(([*][.])?[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?|[0-9a-fA-F:.]*:[0-9a-fA-F.]*:[0-9a-fA-F:.]*)$";
/// The address that a node announces: `host:port` in lower case, with `{name}` and `{index}`.
pub const NODE_ADDRESS: &str =
    "^(([a-z0-9.-]|[{]name[}]|[{]index[}])+|\\[([0-9a-f:.]|[{]index[}])+\\]):([0-9]|[{]index[}])+$";
/// Reference to a container image.
pub const IMAGE: &str = "^[a-zA-Z0-9][a-zA-Z0-9._:/@-]*$";
/// Amount of a resource (Kubernetes: `apimachinery/pkg/api/resource/quantity.go`).
pub const QUANTITY: &str =
    "^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$";
/// Log filter: levels, each for the modules before it (`weft-ops`, `logspec.rs`).
pub const LOG_FILTER: &str = "^(([A-Za-z0-9_-]+((::|[.])[A-Za-z0-9_-]+)*(,[A-Za-z0-9_-]+((::|[.])[A-Za-z0-9_-]+)*)*=)?(off|error|fatal|panic|dpanic|warn|warning|info|debug|trace|OFF|ERROR|FATAL|PANIC|DPANIC|WARN|WARNING|INFO|DEBUG|TRACE)([:,]|$))+$";
/// The serial number of a certificate.
pub const SERIAL: &str = "^[0-9a-fA-F]{1,40}$";
/// Id of a chaincode package (`weft-package`, `id.rs`).
pub const PACKAGE_ID: &str = "^[A-Za-z0-9][A-Za-z0-9_.+-]{0,179}:[0-9a-f]{64}$";
/// An affiliation of a CA server.
pub const AFFILIATION: &str = "^[A-Za-z0-9_-]+([.][A-Za-z0-9_-]+)*$";

/// The id of a backup: network, time and four random digits.
pub const BACKUP_ID: &str = "^[a-z][-a-z0-9]*_[0-9]{8}T[0-9]{6}Z_[0-9a-f]{4}$";

/// A relative path that never leads upwards.
pub const PATH: &str = "^[A-Za-z0-9_][A-Za-z0-9._-]*(/[A-Za-z0-9_][A-Za-z0-9._-]*)*$";

/// URL of a server, without a path.
pub const URL: &str = "^https?://[A-Za-z0-9._-]+(:[0-9]{1,5})?$";

/// Name of a storage account of Azure, which becomes a part of a host name.
pub const AZURE_ACCOUNT: &str = "^[a-z0-9]+$";

/// Name of a container of Azure Blob Storage: the characters are the same as in a user's name.
pub const AZURE_CONTAINER: &str = USER_NAME;

/// Name of a bucket of Google Cloud Storage.
pub const GCS_BUCKET: &str = "^[a-z0-9][a-z0-9._-]*[a-z0-9]$";

/// A registry with a repository.
pub const REPOSITORY: &str = "^[A-Za-z0-9.-]+(:[0-9]{1,5})?(/[a-z0-9][a-z0-9._-]*)+$";

/// A host with at most one `*`.
pub const HOSTS: &str = "^[A-Za-z0-9._-]*[*]?[A-Za-z0-9._-]*$";

/// The same, or an address, with or without a port.
pub const HOSTS_PORT: &str =
    "^([A-Za-z0-9._-]*[*]?[A-Za-z0-9._-]*|\\[[0-9a-fA-F:.]+\\])(:[0-9]{1,5})?$";

/// Base64 in its one canonical form (RFC 4648, 3.5), which alone is read.
pub const BASE64: &str =
    "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$";

/// Name of an archive's volume claim. No claim of a node or of a CA server has such a name.
pub const ARCHIVE_CLAIM: &str = "^([a-z0-9][-a-z0-9]*)?archive$";

/// URL with or without a path, and without a query.
pub const URL_PATH: &str = "^https?://[^/?#@ ]+(/[^?# ]*)?$";

/// One host: a name or an IPv4 address.
pub const HOST_NAME: &str = "^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9])?$";

/// Id of a channel.
pub const CHANNEL_ID: &str = "^[a-z][a-z0-9.-]*$";

/// The same, or `*`.
pub const CHANNEL_IDS: &str = "^([*]|[a-z][a-z0-9.-]*)$";

/// A chaincode and one of its collections, which may be implicit.
pub const COLLECTION_PATH: &str = "^[A-Za-z0-9_-]+/[A-Za-z0-9._-]+$";

/// A chaincode, or one of its functions.
pub const FUNCTION_PATH: &str = "^[A-Za-z0-9_-]+(/.+)?$";

/// Id of a proposal.
pub const PROPOSAL_ID: &str = "^[a-z2-7]{32}$";

/// Hash of a block's header.
pub const BLOCK_HASH: &str = "^[0-9a-f]{64}$";

/// The same, or the word for a ledger that has no block yet.
pub const GENESIS_HASH: &str = "^(new|[0-9a-f]{64})$";

/// A file in a container.
pub const ABSOLUTE_PATH: &str = "^/.+$";

const WORDS: &[(&str, &str)] = &[
    (ABSOLUTE_PATH, "a path that begins with a slash"),
    (GENESIS_HASH, "new, or a hash of 64 lower-case hexadecimal digits"),
    (PROPOSAL_ID, "the id of a proposal: 32 of a-z and 2-7"),
    (BLOCK_HASH, "a hash of 64 lower-case hexadecimal digits"),
    (URL_PATH, "a URL without a query, such as https://example.com/path"),
    (HOST_NAME, "a host name, without a port"),
    (CHANNEL_ID, "a channel id: a-z, 0-9, dots and dashes, the first a letter"),
    (CHANNEL_IDS, "a channel id, or *"),
    (FUNCTION_PATH, "CHAINCODE or CHAINCODE/FUNCTION, such as asset/CreateAsset"),
    (COLLECTION_PATH, "CHAINCODE/COLLECTION, such as asset/prices"),
    (
        ARCHIVE_CLAIM,
        "a name of a-z, 0-9 and inner dashes that ends in archive, such as org1-archive",
    ),
    (BACKUP_ID, "the id of a backup, such as basic_20270101T030000Z_9f2c"),
    (PATH, "names joined by slashes, such as weft/production"),
    (URL, "a URL without a path, such as https://s3.example.com"),
    (AZURE_ACCOUNT, "the name of a storage account: a-z and 0-9"),
    (GCS_BUCKET, "a-z, 0-9, and inner dots, dashes and underscores"),
    (REPOSITORY, "a registry and a repository, such as registry.example.com/weft/backups"),
    (HOSTS, "a host name with at most one *"),
    (HOSTS_PORT, "a host name with at most one *, or an address, with or without a port"),
    (BASE64, "base64"),
    (SERIAL, "a serial number of at most 40 hexadecimal digits"),
    (PACKAGE_ID, "a package id: a label, a colon and 64 lower-case hexadecimal digits"),
    (AFFILIATION, "names joined by dots, such as org1.department1"),
    (CHAINCODE_NAME, "letters and digits, with single dashes or underscores between them"),
    (CHAINCODE_VERSION, "letters, digits and any of _ . + -"),
    (COLLECTION_NAME, "letters, digits, dashes and underscores, the first not an underscore"),
    (MSP_ID, "letters, digits, dots, dashes and underscores, the first a letter or digit"),
    (USER_NAME, "a-z, 0-9 and inner dashes"),
    (OBJECT_NAME, "the name of a Kubernetes object: a-z, 0-9, and inner dots and dashes"),
    (LABEL_VALUE, "letters, digits, and inner dots, dashes and underscores"),
    (VARIABLE_NAME, "letters, digits and any of _ . -, the first not a digit"),
    (DURATION, "a duration, such as 500ms, 30s, 15m, 1h or 1m30s"),
    (HOST_PORT, "host:port"),
    (NODE_ADDRESS, "host:port in lower case, such as {name}.example.com:443"),
    (HOST, "a host name or an address, without a port"),
    (IMAGE, "a container image, such as registry.example/contract:1.0"),
    (QUANTITY, "a quantity, such as 2, 500m, 512Mi or 10Gi"),
    (LOG_FILTER, "a log filter, such as info or info:weft_peer.gateway=debug"),
];

/// What a text of that pattern is, after "must be"; `None` for a pattern that is not of the kinds.
pub fn in_words(pattern: &str) -> Option<&'static str> {
    WORDS.iter().find(|(known, _)| *known == pattern).map(|(_, words)| *words)
}
