//! The keys of `core.yaml` in Fabric 2.5 and 3.1, from its samples and the code that reads them.

use super::Handling::{Harmless, Honoured, Refused, Reported};
use super::Keys;

pub(super) const KEYS: &[Keys] = &[
    Keys::new("peer", "listenAddress", Honoured, "`listen`"),
    Keys::new(
        "peer",
        "address gossip.externalEndpoint",
        Honoured,
        "`externalAddress`; the second goes first",
    ),
    Keys::new(
        "peer",
        "addressAutoDetect",
        Reported(&["false"]),
        "Weft does not detect its address: set `peer.gossip.externalEndpoint`",
    ),
    Keys::new(
        "peer",
        "chaincodeListenAddress chaincodeAddress",
        Honoured,
        "`chaincode.listen`, `chaincode.externalAddress`",
    ),
    Keys::new("peer", "localMspId mspConfigPath", Honoured, "`msp`"),
    Keys::new("peer", "localMspType", Reported(&["bccsp"]), "Weft's peers have X.509 identities"),
    Keys::new("peer", "fileSystemPath", Honoured, "`dataDir`"),
    Keys::new("peer", "authentication.timewindow", Honoured, "`limits.timeWindow`"),
    Keys::new("peer", "maxRecvMsgSize", Honoured, "`limits.maxMessageBytes`"),
    Keys::new("peer", "validatorPoolSize", Honoured, "`validation.workers`"),
    Keys::new("peer", "id networkId", Harmless, "they name Docker's containers"),
    Keys::new(
        "peer",
        "maxSendMsgSize connectiontimeout limits.concurrency.endorserService \
         limits.concurrency.deliverService limits.concurrency.gatewayService",
        Harmless,
        "Weft has its own `limits` and `peerLimits`",
    ),
    Keys::new(
        "peer",
        "client.connTimeout tls.serverhostoverride",
        Harmless,
        "for Fabric's command line",
    ),
    Keys::new("peer", "profile.enabled profile.listenAddress", Harmless, "Go's profiler"),
    Keys::new("peer.gateway", "enabled endorsementTimeout broadcastTimeout", Honoured, "`gateway`"),
    Keys::new(
        "peer.gateway",
        "dialTimeout",
        Harmless,
        "Weft tries another node after its own `gateway.dialTimeout`",
    ),
    Keys::new(
        "peer.keepalive",
        "interval timeout minInterval client.interval client.timeout deliveryClient.interval \
         deliveryClient.timeout",
        Harmless,
        "Weft has its own `limits.keepalive`",
    ),
    Keys::new("peer.gossip", "bootstrap", Honoured, "`knownPeers`"),
    Keys::new("peer.gossip", "endpoint", Harmless, "a peer announces one address to all"),
    Keys::new(
        "peer.gossip",
        "useLeaderElection orgLeader election.startupGracePeriod \
         election.membershipSampleInterval election.leaderAliveThreshold \
         election.leaderElectionDuration",
        Harmless,
        "every peer gets its blocks from the orderers, unless `deliverClient.mode` says \
         otherwise",
    ),
    Keys::new("peer.gossip", "skipBlockVerification", Harmless, "blocks are always verified"),
    Keys::new(
        "peer.gossip",
        "membershipTrackerInterval maxBlockCountToStore maxPropagationBurstLatency \
         maxPropagationBurstSize propagateIterations propagatePeerNum pullInterval pullPeerNum \
         requestStateInfoInterval publishStateInfoInterval stateInfoRetentionInterval \
         publishCertPeriod dialTimeout connTimeout recvBuffSize sendBuffSize digestWaitTime \
         requestWaitTime responseWaitTime aliveTimeInterval aliveExpirationTimeout \
         reconnectInterval maxConnectionAttempts msgExpirationFactor nonBlockingCommitMode",
        Harmless,
        "they tune Fabric's gossip",
    ),
    Keys::new(
        "peer.gossip.state",
        "enabled",
        Reported(&["false"]),
        "a peer takes blocks from the orderers, or with `deliverClient.mode` from its leader",
    ),
    Keys::new(
        "peer.gossip.state",
        "checkInterval responseTimeout batchSize blockBufferSize maxRetries channelSize",
        Harmless,
        "they tune Fabric's transfer of blocks between peers",
    ),
    Keys::new(
        "peer.gossip.pvtData",
        "pullRetryThreshold pushAckTimeout",
        Honoured,
        "`privateData.pullTimeout`, `privateData.pushTimeout`",
    ),
    Keys::new(
        "peer.gossip.pvtData",
        "reconcileSleepInterval reconciliationEnabled",
        Honoured,
        "`privateData.reconcileInterval`",
    ),
    Keys::new(
        "peer.gossip.pvtData.implicitCollectionDisseminationPolicy",
        "requiredPeerCount maxPeerCount",
        Honoured,
        "`privateData.implicitRequiredPeers`, `privateData.implicitMaxPeers`",
    ),
    Keys::new(
        "peer.gossip.pvtData",
        "transientstoreMaxBlockRetention btlPullMargin reconcileBatchSize \
         skipPullingInvalidTransactionsDuringCommit",
        Harmless,
        "they tune Fabric's fetching of private data",
    ),
    Keys::new("peer.tls", "enabled", Refused("true"), "nodes always use TLS"),
    Keys::new(
        "peer.tls",
        "cert.file key.file rootcert.file clientAuthRequired clientRootCAs.files",
        Honoured,
        "`tls`",
    ),
    Keys::new("peer.tls", "clientCert.file clientKey.file", Honoured, "`clientTls`"),
    Keys::new(
        "peer.BCCSP",
        "Default",
        Refused("SW"),
        "a key file can name a key in a token instead",
    ),
    Keys::new("peer.BCCSP", "SW.Hash", Reported(&["SHA2"]), "Weft has no SHA-3"),
    Keys::new(
        "peer.BCCSP",
        "SW.Security SW.FileKeyStore.KeyStore",
        Harmless,
        "the key is in the MSP's `keystore`, and decides the curve",
    ),
    Keys::new(
        "peer.BCCSP.PKCS11",
        "Library Label Pin Hash Security SoftwareVerify Immutable AltID KeyIds",
        Harmless,
        "unused with `SW`",
    ),
    Keys::new(
        "peer.deliveryclient",
        "addressOverrides",
        Honoured,
        "`addressOverrides`; each `caCertsFile` joins `tls.rootCas`",
    ),
    Keys::new(
        "peer.deliveryclient",
        "blockGossipEnabled reconnectTotalTimeThreshold connTimeout reConnectBackoffThreshold \
         blockCensorshipTimeoutKey minimalReconnectInterval policy",
        Harmless,
        "Weft has its own `deliverClient`",
    ),
    Keys::new(
        "peer.handlers",
        "authFilters decorators",
        Reported(&[]),
        "only Fabric's built-in handlers have counterparts: keep a Fabric peer for calls that \
         need others",
    ),
    Keys::new(
        "peer.handlers",
        "endorsers.*.library validators.*.library",
        Reported(&[]),
        "Weft loads no plugins: keep Fabric's peers for the channels that need it",
    ),
    Keys::new(
        "peer.handlers",
        "endorsers.*.name",
        Reported(&["DefaultEndorsement"]),
        "Weft has only the default plugin",
    ),
    Keys::new(
        "peer.handlers",
        "validators.*.name",
        Reported(&["DefaultValidation"]),
        "Weft has only the default plugin",
    ),
    Keys::new("peer.discovery", "enabled orgMembersAllowedAccess", Honoured, "`discovery`"),
    Keys::new(
        "peer.discovery",
        "authCacheEnabled authCacheMaxSize authCachePurgeRetentionRatio",
        Harmless,
        "they tune a cache of Fabric",
    ),
    Keys::new(
        "vm",
        "endpoint docker.tls.enabled docker.tls.ca.file docker.tls.cert.file \
         docker.tls.key.file docker.attachStdout docker.hostConfig.*",
        Harmless,
        "Weft starts no containers",
    ),
    Keys::new(
        "chaincode",
        "externalBuilders installTimeout executetimeout",
        Honoured,
        "the same names in `chaincode`",
    ),
    Keys::new(
        "chaincode",
        "startuptimeout mode",
        Honoured,
        "`chaincode.launchTimeout`, `chaincode.development`",
    ),
    Keys::new(
        "chaincode",
        "builder pull golang.runtime golang.dynamicLink java.runtime node.runtime",
        Harmless,
        "the peer builds with its machine's toolchains",
    ),
    Keys::new("chaincode", "id.path id.name", Harmless, "for a contract's own process"),
    Keys::new(
        "chaincode",
        "keepalive logging.level logging.shim logging.format runtimeParams.useWriteBatch \
         runtimeParams.maxSizeWriteBatch runtimeParams.useGetMultipleKeys \
         runtimeParams.maxSizeGetMultipleKeys",
        Harmless,
        "they tune contracts' streams and logs",
    ),
    Keys::new(
        "chaincode.system",
        "_lifecycle cscc qscc",
        Reported(&["enable", "true", "yes"]),
        "the system chaincode stays on: limit it by the channel's ACLs",
    ),
    Keys::new("chaincode.system", "lscc", Harmless, "`lscc` is read-only"),
    Keys::new("ledger", "state.stateDatabase", Honoured, "`ledger.couchdbCompatibility`"),
    Keys::new(
        "ledger",
        "state.totalQueryLimit history.enableHistoryDatabase snapshots.rootDir",
        Honoured,
        "`ledger.totalQueryLimit`, `ledger.history`, `ledger.snapshotDir`",
    ),
    Keys::new("ledger", "blockchain", Harmless, "an empty section"),
    Keys::new(
        "ledger.state.couchDBConfig",
        "couchDBAddress username password maxRetries maxRetriesOnStartup requestTimeout \
         internalQueryLimit maxBatchUpdateSize createGlobalChangesDB cacheSize",
        Harmless,
        "the peer answers rich queries itself",
    ),
    Keys::new(
        "ledger.pvtdataStore",
        "collElgProcMaxDbBatchSize collElgProcDbBatchesInterval \
         deprioritizedDataReconcilerInterval purgeInterval purgedKeyAuditLogging",
        Harmless,
        "they tune Fabric's store of private data",
    ),
    Keys::new(
        "operations",
        "listenAddress tls.enabled tls.cert.file tls.key.file tls.clientAuthRequired \
         tls.clientRootCAs.files",
        Honoured,
        "`operations`",
    ),
    Keys::new(
        "metrics",
        "provider",
        Reported(&["disabled", "prometheus"]),
        "nothing is sent to StatsD: scrape `/metrics` of the operations port",
    ),
    Keys::new(
        "metrics.statsd",
        "network address writeInterval prefix",
        Harmless,
        "unused without StatsD",
    ),
];
