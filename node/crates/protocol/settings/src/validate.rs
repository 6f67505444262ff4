//! Checks of fields and of the relations between them. The error lists all problems, each with the
//! path of its field.

mod signer;

use std::path::{Path, PathBuf};
use std::time::Duration;

use weft_base::address::HostPort;

use crate::addresses::{is_address, is_loopback, valid_host};
use crate::pruning::{self, Owner};
use crate::shared::{Backup, ClientAuth, Limits, Logging, Msp, Operations, Storage, Tls};
use crate::{
    AddressOverride, CaSettings, EncryptionScope, Kafka, KeyPair, OrdererSettings, PeerSettings,
    Problem, SaslMechanism, Settings, SettingsError,
};

impl Settings for OrdererSettings {
    fn validate(&self) -> Result<(), SettingsError> {
        let mut check = Check::default();
        check.msp(&self.msp);
        check.address("listen", &self.listen);
        check.address("externalAddress", &self.external_address);
        check.external("externalAddress", &self.external_address);
        check.tls(&self.tls);
        check.operations(&self.operations);
        check.set("dataDir", &self.data_dir);
        check.limits(&self.limits);
        check.storage(&self.storage, Owner::Orderer);
        check.backup(&self.backup);
        check.logging(&self.logging);
        check.overrides(&self.address_overrides);
        check.participation(self);
        check.cluster(self);
        check.positive("batching.maxInFlight", self.batching.max_in_flight);
        let raft = &self.raft;
        if let Some(interval) = raft.tick_interval {
            check.duration("raft.tickInterval", interval);
        }
        if raft.snapshot_interval_bytes == Some(0) {
            check.problem("raft.snapshotIntervalBytes", "must be greater than 0");
        }
        check.kafka(&self.kafka);
        if self.mining.hash_rate == 0 {
            check.problem("mining.hashRate", "must be greater than 0");
        }
        let limits = &self.orderer_limits;
        check.positive("ordererLimits.broadcastStreams", limits.broadcast_streams);
        check.positive("ordererLimits.broadcastInFlight", limits.broadcast_in_flight);
        check.positive("ordererLimits.queueLength", limits.queue_length);
        check.positive("ordererLimits.queueBytes", limits.queue_bytes);
        check.distinct(&[
            ("listen", &self.listen),
            ("operations.listen", &self.operations.listen),
            ("participation.listen", &self.participation.listen),
            ("cluster.listen", &self.cluster.listen),
        ]);
        check.finish()
    }

    fn resolve_paths(&mut self, base: &Path) {
        resolve(base, [&mut self.msp.dir, &mut self.data_dir, &mut self.logging.file.path]);
        resolve_tls(base, &mut self.tls, &mut self.operations);
        resolve(base, self.participation.root_cas.iter_mut());
        for (_, KeyPair { cert, key }) in self.key_pairs_mut() {
            resolve(base, [cert, key]);
        }
        resolve(base, self.storage.archive.paths_mut());
        let Kafka { tls, sasl, .. } = &mut self.kafka;
        resolve(base, tls.root_certificates.iter_mut().chain([&mut tls.certificate, &mut tls.key]));
        resolve(base, [&mut sasl.username_file, &mut sasl.password_file]);
    }
}

impl Settings for PeerSettings {
    fn validate(&self) -> Result<(), SettingsError> {
        let mut check = Check::default();
        check.msp(&self.msp);
        check.address("listen", &self.listen);
        check.address("externalAddress", &self.external_address);
        check.external("externalAddress", &self.external_address);
        check.tls(&self.tls);
        check.operations(&self.operations);
        check.set("dataDir", &self.data_dir);
        check.limits(&self.limits);
        let encrypts = self.encryption.scope == EncryptionScope::All;
        check.storage(&self.storage, if encrypts { Owner::EncryptingPeer } else { Owner::Peer });
        check.backup(&self.backup);
        check.logging(&self.logging);
        check.overrides(&self.address_overrides);
        check.key_pair("clientTls", &self.client_tls);
        check.chaincode(self);
        check.threads("validation.readers", self.validation.readers);
        let is_known = |entry: &&String| *entry == "*" || names_channel(entry);
        for entry in self.validation.fabric_results_on.iter().filter(|entry| !is_known(entry)) {
            check.problem(
                "validation.fabricResultsOn",
                format!("must list channels or *, not {entry:?}"),
            );
        }
        for entry in self.validation.default_rules_on.iter().filter(|entry| !names_channel(entry)) {
            check
                .problem("validation.defaultRulesOn", format!("must list channels, not {entry:?}"));
        }
        if self.encryption.scope != EncryptionScope::None {
            check.set("encryption.keyFile", &self.encryption.key_file);
        } else if !self.encryption.key_file.as_os_str().is_empty() {
            check.problem("encryption.scope", "must be privateData or all where keyFile is set");
        }
        check.duration("gateway.endorsementTimeout", self.gateway.endorsement_timeout);
        check.duration("gateway.broadcastTimeout", self.gateway.broadcast_timeout);
        check.duration("gateway.dialTimeout", self.gateway.dial_timeout);
        check.chaincodes("gateway.hotKeyExclusions", &self.gateway.hot_key_exclusions);
        check.functions("gateway.revealingFunctions", &self.gateway.revealing_functions);
        check.duration("discovery.refreshInterval", self.discovery.refresh_interval);
        for (index, peer) in self.known_peers.iter().enumerate() {
            check.text(&format!("knownPeers[{index}].mspId"), &peer.msp_id);
            check.address(&format!("knownPeers[{index}].address"), &peer.address);
        }
        check.deliver_client(self);
        check.private_data(self);
        check.positive("ledger.totalQueryLimit", self.ledger.total_query_limit);
        check.positive("ledger.maxQueryBytes", self.ledger.max_query_bytes);
        check.duration("ledger.queryTimeout", self.ledger.query_timeout);
        let limits = &self.peer_limits;
        check.positive("peerLimits.concurrentEndorsements", limits.concurrent_endorsements);
        check.positive("peerLimits.gatewayConcurrency", limits.gateway_concurrency);
        check.positive("peerLimits.discoveryConcurrency", limits.discovery_concurrency);
        check.positive("peerLimits.discoveryAnswerBytes", limits.discovery_answer_bytes);
        check.positive("peerLimits.outgoingConnections", limits.outgoing_connections);
        check.positive("peerLimits.eventBuffer", limits.event_buffer);
        check.distinct(&[
            ("listen", &self.listen),
            ("operations.listen", &self.operations.listen),
            ("chaincode.listen", &self.chaincode.listen),
        ]);
        check.finish()
    }

    fn resolve_paths(&mut self, base: &Path) {
        resolve(base, [&mut self.msp.dir, &mut self.data_dir, &mut self.logging.file.path]);
        resolve(base, &mut self.chaincode.client_root_cas);
        resolve(base, self.storage.archive.paths_mut());
        let source = &mut self.chaincode.source;
        resolve(base, source.readable_paths.iter_mut().chain(&mut source.hidden_paths));
        resolve(base, [&mut source.trusted_packages, &mut source.trusted_cache]);
        resolve(base, [&mut source.registry_files]);
        resolve(base, self.chaincode.external_builders.iter_mut().map(|builder| &mut builder.path));
        resolve(base, [&mut self.encryption.key_file, &mut self.ledger.snapshot_dir]);
        resolve_tls(base, &mut self.tls, &mut self.operations);
        resolve(base, [&mut self.client_tls.cert, &mut self.client_tls.key]);
    }
}

impl Settings for CaSettings {
    fn validate(&self) -> Result<(), SettingsError> {
        let mut check = Check::default();
        check.address("listen", &self.listen);
        if self.tls == Tls::default() {
            check.filled("hosts", &self.hosts);
        } else {
            check.tls(&self.tls);
        }
        check.operations(&self.operations);
        check.set("dataDir", &self.data_dir);
        check.limits(&self.limits);
        check.storage(&self.storage, Owner::Ca);
        check.backup(&self.backup);
        check.logging(&self.logging);
        check.names("cas", self.cas.iter().map(|ca| ca.name.as_str()).collect());
        for (index, ca) in self.cas.iter().enumerate() {
            let at = |field| format!("cas[{index}].{field}");
            check.set(&at("cert"), &ca.cert);
            check.set(&at("key"), &ca.key);
            if ca.tls_cert.as_os_str().is_empty() != ca.tls_key.as_os_str().is_empty() {
                check.problem(&at("tlsKey"), "must be set together with tlsCert");
            }
            check.set(&at("bootstrap.secretFile"), &ca.bootstrap.secret_file);
            check.duration(&at("policy.lifetime"), ca.policy.lifetime);
            check.duration(&at("policy.caLifetime"), ca.policy.ca_lifetime);
            check.duration(&at("policy.lockout"), ca.policy.lockout);
            check.positive(&at("policy.maxAttempts"), ca.policy.max_attempts as usize);
        }
        check.finish()
    }

    fn resolve_paths(&mut self, base: &Path) {
        resolve(base, [&mut self.data_dir, &mut self.logging.file.path]);
        resolve_tls(base, &mut self.tls, &mut self.operations);
        for ca in &mut self.cas {
            resolve(base, [&mut ca.cert, &mut ca.key, &mut ca.tls_cert, &mut ca.tls_key]);
            resolve(base, [&mut ca.request, &mut ca.bootstrap.secret_file]);
        }
    }
}

fn resolve<'a>(base: &Path, paths: impl IntoIterator<Item = &'a mut PathBuf>) {
    for path in paths {
        if !path.as_os_str().is_empty() {
            *path = base.join(&path);
        }
    }
}

fn resolve_tls(base: &Path, tls: &mut Tls, operations: &mut Operations) {
    resolve(base, [&mut tls.cert, &mut tls.key]);
    resolve(base, tls.root_cas.iter_mut().chain(&mut tls.client_root_cas).chain(&mut tls.crls));
    resolve(base, [&mut operations.tls.cert, &mut operations.tls.key]);
    resolve(base, operations.tls.client_root_cas.iter_mut());
}

#[derive(Default)]
struct Check(Vec<Problem>);

impl Check {
    fn problem(&mut self, path: &str, reason: impl Into<String>) {
        self.0.push(Problem { path: path.to_owned(), reason: reason.into() });
    }

    fn finish(self) -> Result<(), SettingsError> {
        if self.0.is_empty() { Ok(()) } else { Err(SettingsError::Invalid(self.0)) }
    }

    fn text(&mut self, path: &str, value: &str) {
        if value.is_empty() {
            self.problem(path, "must be set");
        }
    }

    fn set(&mut self, path: &str, value: &Path) {
        if value.as_os_str().is_empty() {
            self.problem(path, "must be set");
        }
    }

    fn filled<T>(&mut self, path: &str, list: &[T]) {
        if list.is_empty() {
            self.problem(path, "must have at least one entry");
        }
    }

    /// The names of a list's entries. They may become those of folders.
    fn names(&mut self, path: &str, names: Vec<&str>) {
        self.filled(path, &names);
        for (index, name) in names.iter().enumerate() {
            let path = format!("{path}[{index}].name");
            if !valid_host(name) || !name.starts_with(char::is_alphanumeric) {
                self.problem(&path, "must be letters and digits, with inner dots and dashes");
            } else if names.iter().take(index).any(|other| other == name) {
                self.problem(&path, format!("{name:?} is there twice"));
            }
        }
    }

    fn positive(&mut self, path: &str, value: usize) {
        if value == 0 {
            self.problem(path, "must be greater than 0");
        }
    }

    fn duration(&mut self, path: &str, value: Duration) {
        if value.is_zero() {
            self.problem(path, "must be longer than 0s");
        }
    }

    /// `host:port`, the host a name, an IPv4 address or an IPv6 address in brackets.
    fn address(&mut self, path: &str, value: &str) {
        if value.is_empty() {
            return self.problem(path, "must be set");
        }
        if !is_address(value) {
            self.problem(path, format!("{value:?} is not host:port"));
        }
    }

    fn optional_address(&mut self, path: &str, value: &str) {
        if !value.is_empty() {
            self.address(path, value);
        }
    }

    /// An address that others dial: neither the unspecified address nor port 0.
    fn external(&mut self, path: &str, value: &str) {
        let Some(address) = HostPort::parse(value) else { return };
        if address.port == 0 || matches!(address.written_host, "0.0.0.0" | "[::]") {
            self.problem(path, format!("{value:?} cannot be dialled by others"));
        }
    }

    fn distinct(&mut self, listeners: &[(&str, &String)]) {
        for (index, (path, address)) in listeners.iter().enumerate() {
            let clash = listeners.iter().take(index).find(|(_, other)| {
                !address.is_empty() && other == address && !address.ends_with(":0")
            });
            if let Some((other, _)) = clash {
                self.problem(path, format!("{address:?} is also the address of {other}"));
            }
        }
    }

    fn msp(&mut self, msp: &Msp) {
        self.text("msp.id", &msp.id);
        self.set("msp.dir", &msp.dir);
    }

    fn tls(&mut self, tls: &Tls) {
        self.set("tls.cert", &tls.cert);
        self.set("tls.key", &tls.key);
        if tls.root_cas.is_empty() {
            self.problem("tls.rootCas", "must name at least one file");
        }
        self.paths("tls.rootCas", &tls.root_cas);
        self.paths("tls.clientRootCas", &tls.client_root_cas);
        self.paths("tls.crls", &tls.crls);
    }

    /// Files that would be ignored are refused: who names them believes that they protect.
    fn kafka(&mut self, Kafka { tls, sasl, plaintext }: &Kafka) {
        if tls.enabled && *plaintext {
            self.problem("kafka.plaintext", "must be false where kafka.tls.enabled is true");
        }
        let named = |path: &PathBuf| !path.as_os_str().is_empty();
        if tls.enabled {
            self.filled("kafka.tls.rootCertificates", &tls.root_certificates);
            self.paths("kafka.tls.rootCertificates", &tls.root_certificates);
        } else if !tls.root_certificates.is_empty() || named(&tls.certificate) {
            self.problem("kafka.tls.enabled", "must be true where certificates are named");
        }
        if named(&tls.certificate) != named(&tls.key) {
            self.problem("kafka.tls.key", "must be set together with kafka.tls.certificate");
        }
        if sasl.mechanism == Some(SaslMechanism::Plain) && !tls.enabled {
            self.problem("kafka.tls.enabled", "must be true for PLAIN, which sends the password");
        }
        if sasl.mechanism.is_some() {
            self.set("kafka.sasl.usernameFile", &sasl.username_file);
            self.set("kafka.sasl.passwordFile", &sasl.password_file);
        } else if named(&sasl.username_file) || named(&sasl.password_file) {
            self.problem("kafka.sasl.mechanism", "must be set where credentials are named");
        }
    }

    fn paths(&mut self, path: &str, values: &[PathBuf]) {
        for (index, value) in values.iter().enumerate() {
            self.set(&format!("{path}[{index}]"), value);
        }
    }

    fn operations(&mut self, operations: &Operations) {
        self.optional_address("operations.listen", &operations.listen);
        let tls = &operations.tls;
        if tls.cert.as_os_str().is_empty() != tls.key.as_os_str().is_empty() {
            self.problem("operations.tls.key", "must be set together with operations.tls.cert");
        }
        if !tls.enabled && tls.client_auth == ClientAuth::Required {
            self.problem("operations.tls.clientAuth", "needs operations.tls.enabled");
        }
    }

    fn limits(&mut self, limits: &Limits) {
        if limits.max_message_bytes < 64 * 1024 {
            self.problem("limits.maxMessageBytes", "must be at least 65536 (64 KiB)");
        }
        if u32::try_from(limits.max_message_bytes).is_err() {
            self.problem("limits.maxMessageBytes", "must be less than 4 GiB");
        }
        if limits.max_query_bytes < 16 * 1024 {
            self.problem("limits.maxQueryBytes", "must be at least 16384 (16 KiB)");
        }
        self.positive("limits.maxConnections", limits.max_connections);
        self.positive("limits.strangerConnections", limits.stranger_connections);
        self.positive("limits.maxCalls", limits.max_calls);
        self.positive("limits.strangerCalls", limits.stranger_calls);
        self.positive("limits.strangerSendBytes", limits.stranger_send_bytes);
        self.positive("limits.receiveBytes", limits.receive_bytes);
        self.positive("limits.strangerReceiveBytes", limits.stranger_receive_bytes);
        self.positive("limits.sendBytes", limits.send_bytes);
        if (1..64 << 20).contains(&limits.memory_bytes) {
            self.problem("limits.memoryBytes", "must be 0, or at least 67108864 (64 MiB)");
        }
        self.positive("limits.deliverStreams", limits.deliver_streams);
        self.positive("limits.deliverBuffer", limits.deliver_buffer);
        self.concurrent_reads(limits);
        self.duration("limits.handshakeTimeout", limits.handshake_timeout);
        if let Some(timeout) = limits.first_message_timeout {
            self.duration("limits.firstMessageTimeout", timeout);
        }
        self.duration("limits.messageTimeout", limits.message_timeout);
        self.duration("limits.timeWindow", limits.time_window);
        if !limits.keepalive.interval.is_zero() {
            self.duration("limits.keepalive.timeout", limits.keepalive.timeout);
        }
    }

    fn storage(&mut self, storage: &Storage, owner: Owner) {
        self.0.extend(pruning::problems(&storage.keep, &storage.archive, owner));
        let sizes = [
            ("storage.writeBufferBytes", storage.write_buffer_bytes),
            ("storage.writeAheadLogBytes", storage.write_ahead_log_bytes),
        ];
        for (path, bytes) in sizes {
            if (1..64 * 1024).contains(&bytes) {
                self.problem(path, "must be 0, or at least 65536 (64 KiB)");
            }
        }
        self.threads("storage.backgroundJobs", storage.background_jobs);
    }

    fn threads(&mut self, path: &str, count: usize) {
        if count > 256 {
            self.problem(path, "must be at most 256");
        }
    }

    /// Long reads must leave a permit to the short ones.
    fn concurrent_reads(&mut self, limits: &Limits) {
        let reads = limits.concurrent_reads;
        self.threads("limits.concurrentReads", reads);
        if reads == 1 {
            self.problem("limits.concurrentReads", "must be 0, or at least 2");
        }
        if limits.concurrent_queries > 128 {
            self.problem("limits.concurrentQueries", "must be at most 128");
        } else if reads > 0 && limits.concurrent_queries >= reads {
            self.problem("limits.concurrentQueries", "must be less than limits.concurrentReads");
        }
    }

    fn backup(&mut self, backup: &Backup) {
        if backup.await_copy || !backup.listen.is_empty() {
            self.address("backup.listen", &backup.listen);
        }
    }

    fn overrides(&mut self, overrides: &[AddressOverride]) {
        for (index, one) in overrides.iter().enumerate() {
            self.text(&format!("addressOverrides[{index}].from"), &one.from);
            self.text(&format!("addressOverrides[{index}].to"), &one.to);
        }
    }

    fn logging(&mut self, logging: &Logging) {
        if logging.file.max_bytes < 64 * 1024 {
            self.problem("logging.file.maxBytes", "must be at least 65536 (64 KiB)");
        }
        self.positive("logging.file.maxFiles", logging.file.max_files);
    }

    fn participation(&mut self, settings: &OrdererSettings) {
        let participation = &settings.participation;
        self.optional_address("participation.listen", &participation.listen);
        if participation.client_auth == ClientAuth::Optional {
            self.problem(
                "participation.clientAuth",
                "must be required: the API has no other authentication",
            );
        }
        self.key_pair("participation.tls", &participation.tls);
        self.paths("participation.rootCas", &participation.root_cas);
        self.positive("participation.maxRequestBodyBytes", participation.max_request_body_bytes);
    }

    fn key_pair(&mut self, path: &str, pair: &KeyPair) {
        if pair.is_set() {
            self.set(&format!("{path}.cert"), &pair.cert);
            self.set(&format!("{path}.key"), &pair.key);
        }
    }

    fn cluster(&mut self, settings: &OrdererSettings) {
        let cluster = &settings.cluster;
        self.optional_address("cluster.listen", &cluster.listen);
        self.key_pair("cluster.serverTls", &cluster.server_tls);
        self.key_pair("cluster.clientTls", &cluster.client_tls);
        self.duration("cluster.dialTimeout", cluster.dial_timeout);
        self.duration("cluster.rpcTimeout", cluster.rpc_timeout);
        self.positive("cluster.sendBuffer", cluster.send_buffer);
        let replication = &cluster.replication;
        self.duration("cluster.replication.pullTimeout", replication.pull_timeout);
        self.duration("cluster.replication.retryInterval", replication.retry_interval);
        self.duration("cluster.replication.refreshInterval", replication.refresh_interval);
        self.positive("cluster.replication.bufferBytes", replication.buffer_bytes);
    }

    fn chaincode(&mut self, settings: &PeerSettings) {
        let chaincode = &settings.chaincode;
        let open = !chaincode.listen.is_empty() && !is_loopback(&chaincode.listen);
        if chaincode.development && open && !chaincode.development_anywhere {
            let listen = &chaincode.listen;
            self.problem(
                "chaincode.development",
                format!(
                    "lets any process that reaches {listen} register as any contract: set \
                     chaincode.listen to a loopback address such as 127.0.0.1:7052, or \
                     chaincode.developmentAnywhere to true"
                ),
            );
        }
        self.optional_address("chaincode.listen", &chaincode.listen);
        self.paths("chaincode.clientRootCas", &chaincode.client_root_cas);
        self.duration("chaincode.executeTimeout", chaincode.execute_timeout);
        self.duration("chaincode.startupTimeout", chaincode.startup_timeout);
        self.duration("chaincode.installTimeout", chaincode.install_timeout);
        self.duration("chaincode.launchTimeout", chaincode.launch_timeout);
        self.optional_address("chaincode.externalAddress", &chaincode.external_address);
        self.paths("chaincode.source.readablePaths", &chaincode.source.readable_paths);
        self.paths("chaincode.source.hiddenPaths", &chaincode.source.hidden_paths);
        for (index, builder) in chaincode.external_builders.iter().enumerate() {
            self.text(&format!("chaincode.externalBuilders[{index}].name"), &builder.name);
            self.set(&format!("chaincode.externalBuilders[{index}].path"), &builder.path);
        }
        self.positive("chaincode.maxPackageBytes", chaincode.max_package_bytes);
        self.positive("chaincode.maxCallDepth", chaincode.max_call_depth);
        if chaincode.max_package_bytes > settings.limits.max_message_bytes {
            self.problem("chaincode.maxPackageBytes", "must not exceed limits.maxMessageBytes");
        }
    }

    fn chaincodes(&mut self, path: &str, entries: &[String]) {
        for entry in entries.iter().filter(|entry| !names_chaincode(entry)) {
            self.problem(
                path,
                format!("must list chaincodes as NAME or CHANNEL.NAME, not {entry:?}"),
            );
        }
    }

    fn functions(&mut self, path: &str, entries: &[String]) {
        let is_function =
            |(of, function): (&str, &str)| names_chaincode(of) && !function.is_empty();
        for entry in entries.iter().filter(|entry| !entry.split_once('/').is_some_and(is_function))
        {
            let forms = "CHAINCODE/FUNCTION or CHANNEL.CHAINCODE/FUNCTION";
            self.problem(path, format!("must list functions as {forms}, not {entry:?}"));
        }
    }

    fn private_data(&mut self, settings: &PeerSettings) {
        let private = &settings.private_data;
        self.chaincodes("privateData.openImplicitCollections", &private.open_implicit_collections);
        self.duration("privateData.pushTimeout", private.push_timeout);
        self.positive("privateData.maxBytes", private.max_bytes);
        // A message holds one collection's writes and their context.
        if private.max_bytes > settings.limits.max_message_bytes / 2 {
            self.problem("privateData.maxBytes", "must not exceed half of limits.maxMessageBytes");
        }
    }

    fn deliver_client(&mut self, settings: &PeerSettings) {
        let client = &settings.deliver_client;
        self.duration("deliverClient.minBackoff", client.min_backoff);
        if client.max_backoff < client.min_backoff {
            self.problem("deliverClient.maxBackoff", "must not be shorter than minBackoff");
        }
        self.duration("deliverClient.dialTimeout", client.dial_timeout);
        self.duration("deliverClient.stallTimeout", client.stall_timeout);
        self.positive("deliverClient.bufferBlocks", client.buffer_blocks);
        self.positive("deliverClient.bufferBytes", client.buffer_bytes);
    }
}

fn names_chaincode(entry: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    entry.split('.').all(|part| !part.is_empty() && part.chars().all(is_allowed))
}

fn names_channel(entry: &str) -> bool {
    let is_allowed = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '.' | '-');
    entry.starts_with(|c: char| c.is_ascii_lowercase()) && entry.chars().all(is_allowed)
}
