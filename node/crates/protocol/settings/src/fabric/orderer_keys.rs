//! The keys of `orderer.yaml` in Fabric 2.5 and 3.1, from its samples and the code that reads them.

use super::Handling::{Harmless, Honoured, Refused, Reported};
use super::Keys;

pub(super) const KEYS: &[Keys] = &[
    Keys::new("General", "ListenAddress ListenPort", Honoured, "`listen`, `externalAddress`"),
    Keys::new("General", "LocalMSPID LocalMSPDir", Honoured, "`msp`"),
    Keys::new(
        "General",
        "MaxRecvMsgSize Authentication.TimeWindow",
        Honoured,
        "`limits.maxMessageBytes`, `limits.timeWindow`",
    ),
    Keys::new(
        "General",
        "Authentication.NoExpirationChecks",
        Honoured,
        "`recovery.acceptExpiredIdentities`",
    ),
    Keys::new("General", "BootstrapMethod", Refused("none"), "there is no system channel"),
    Keys::new(
        "General",
        "BootstrapFile GenesisMethod GenesisFile",
        Harmless,
        "unused without a system channel",
    ),
    Keys::new(
        "General",
        "MaxSendMsgSize ConnectionTimeout Keepalive.ServerMinInterval Keepalive.ServerInterval \
         Keepalive.ServerTimeout Backoff.BaseDelay Backoff.Multiplier Backoff.MaxDelay",
        Harmless,
        "Weft has its own `limits`",
    ),
    Keys::new(
        "General",
        "Throttling.Rate",
        Honoured,
        "`ordererLimits.broadcastRate`, by signer and also without client certificates",
    ),
    Keys::new(
        "General",
        "Throttling.InactivityTimeout",
        Harmless,
        "a sender's share ends after 5 s",
    ),
    Keys::new("General", "Profile.Enabled Profile.Address", Harmless, "Go's profiler"),
    Keys::new(
        "General",
        "TLS.TLSHandshakeTimeShift Cluster.TLSHandshakeTimeShift",
        Honoured,
        "`recovery.tlsTimeShift`, the longer of the two",
    ),
    Keys::new("General.TLS", "Enabled", Refused("true"), "nodes always use TLS"),
    Keys::new(
        "General.TLS",
        "Certificate PrivateKey RootCAs ClientAuthRequired ClientRootCAs",
        Honoured,
        "`tls`",
    ),
    Keys::new("General.Cluster", "ListenAddress ListenPort", Honoured, "`cluster.listen`"),
    Keys::new(
        "General.Cluster",
        "ServerCertificate ServerPrivateKey",
        Honoured,
        "`cluster.serverTls`",
    ),
    Keys::new(
        "General.Cluster",
        "ClientCertificate ClientPrivateKey",
        Honoured,
        "`cluster.clientTls`",
    ),
    Keys::new("General.Cluster", "SendBufferSize DialTimeout RPCTimeout", Honoured, "`cluster`"),
    Keys::new(
        "General.Cluster",
        "RootCAs",
        Harmless,
        "the channel's config has the consenters' CAs",
    ),
    Keys::new(
        "General.Cluster",
        "ReplicationBufferSize ReplicationPullTimeout ReplicationRetryTimeout \
         ReplicationMaxRetries ReplicationBackgroundRefreshInterval ReplicationPolicy",
        Harmless,
        "Weft has its own `cluster.replication`",
    ),
    Keys::new(
        "General.Cluster",
        "CertExpirationWarningThreshold",
        Harmless,
        "metrics show when certificates expire",
    ),
    Keys::new(
        "General.BCCSP",
        "Default",
        Refused("SW"),
        "a key file can name a key in a token instead",
    ),
    Keys::new("General.BCCSP", "SW.Hash", Reported(&["SHA2"]), "Weft has no SHA-3"),
    Keys::new(
        "General.BCCSP",
        "SW.Security SW.FileKeyStore.KeyStore",
        Harmless,
        "the key is in the MSP's `keystore`, and decides the curve",
    ),
    Keys::new(
        "General.BCCSP.PKCS11",
        "Library Label Pin Hash Security SoftwareVerify Immutable AltID KeyIds \
         FileKeyStore.KeyStore",
        Harmless,
        "unused with `SW`",
    ),
    Keys::new("FileLedger", "Location", Honoured, "`dataDir`"),
    Keys::new("FileLedger", "Prefix", Harmless, "Fabric ignores it too"),
    Keys::new("Consensus", "TickIntervalOverride", Honoured, "`raft.tickInterval`"),
    Keys::new(
        "Consensus",
        "WALDir SnapDir EvictionSuspicion Type",
        Harmless,
        "the consensus log is in `dataDir`, and the channel's config has the type",
    ),
    Keys::new("Admin", "ListenAddress TLS.ClientRootCAs", Honoured, "`participation`"),
    Keys::new(
        "Admin",
        "TLS.Enabled TLS.Certificate TLS.PrivateKey",
        Honoured,
        "`participation.tls`; without `Enabled` the port has TLS too, with the node's \
         certificate",
    ),
    Keys::new(
        "Admin",
        "TLS.ClientAuthRequired TLS.RootCAs",
        Harmless,
        "administrators always show a certificate",
    ),
    Keys::new("Admin", "TLS.TLSHandshakeTimeShift", Honoured, "`recovery.adminTlsTimeShift`"),
    Keys::new(
        "ChannelParticipation",
        "MaxRequestBodySize",
        Honoured,
        "`participation.maxRequestBodyBytes`",
    ),
    Keys::new("ChannelParticipation", "Enabled", Harmless, "it is always on, as in Fabric 3"),
    Keys::new(
        "Operations",
        "ListenAddress TLS.Enabled TLS.Certificate TLS.PrivateKey TLS.ClientAuthRequired \
         TLS.ClientRootCAs",
        Honoured,
        "`operations`",
    ),
    Keys::new(
        "Operations",
        "TLS.RootCAs TLS.TLSHandshakeTimeShift",
        Harmless,
        "Fabric ignores them too",
    ),
    Keys::new(
        "Metrics",
        "Provider",
        Reported(&["disabled", "prometheus"]),
        "nothing is sent to StatsD: scrape `/metrics` of the operations port",
    ),
    Keys::new(
        "Metrics.Statsd",
        "Network Address WriteInterval Prefix",
        Harmless,
        "unused without StatsD",
    ),
    Keys::new(
        "Debug",
        "BroadcastTraceDir DeliverTraceDir",
        Harmless,
        "requests are not traced to files",
    ),
    Keys::new(
        "Kafka",
        "Retry.* Topic.* TLS.* SASLPlain.* Verbose Version",
        Harmless,
        "for Fabric's former consensus type; Weft's own has `kafka`",
    ),
];
