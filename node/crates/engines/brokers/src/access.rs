//! The configuration that all clients share (librdkafka: `CONFIGURATION.md`). It holds the password, so
//! it is never printed.

use std::path::Path;

use rdkafka::ClientConfig;
use rdkafka::config::RDKafkaLogLevel;
use weft_base::report;
use weft_engine::partition::Fault;
use weft_settings::{Kafka, SaslMechanism};

use crate::topic::Topic;

/// Reads the files that the settings name.
pub(crate) fn config(topic: &Topic, settings: &Kafka) -> Result<ClientConfig, Fault> {
    let Kafka { tls, sasl } = settings;
    let protocol = match (tls.enabled, sasl.mechanism.is_some()) {
        (false, false) => "plaintext",
        (false, true) => "sasl_plaintext",
        (true, false) => "ssl",
        (true, true) => "sasl_ssl",
    };
    let mut config = ClientConfig::new();
    config
        .set_log_level(RDKafkaLogLevel::Warning)
        .set("bootstrap.servers", topic.brokers.join(","))
        .set("client.id", "weft")
        .set("security.protocol", protocol)
        // Otherwise a question about a deleted topic could create it again.
        .set("allow.auto.create.topics", "false")
        .set("enable.metrics.push", "false")
        .set("socket.keepalive.enable", "true")
        .set("socket.nagle.disable", "true")
        .set("reconnect.backoff.max.ms", "1000");
    if tls.enabled {
        let roots: Result<Vec<_>, _> = tls.root_certificates.iter().map(|at| read(at)).collect();
        config.set("ssl.ca.pem", roots?.join("\n"));
    }
    if tls.enabled && !tls.certificate.as_os_str().is_empty() {
        config.set("ssl.certificate.pem", read(&tls.certificate)?);
        let key = weft_keyfile::read(&tls.key).map_err(|error| Fault::Denied(report(&error)))?;
        config.set("ssl.key.pem", key.as_str());
    }
    if let Some(mechanism) = sasl.mechanism {
        config.set("sasl.mechanism", name_of(mechanism));
        config.set("sasl.username", read(&sasl.username_file)?);
        config.set("sasl.password", read(&sasl.password_file)?);
    }
    Ok(config)
}

fn name_of(mechanism: SaslMechanism) -> &'static str {
    match mechanism {
        SaslMechanism::Plain => "PLAIN",
        SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
        SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
    }
}

/// A file's text without the end of its last line.
fn read(path: &Path) -> Result<String, Fault> {
    match std::fs::read_to_string(path) {
        Ok(text) => Ok(text.trim_end_matches(['\r', '\n']).to_owned()),
        Err(error) => Err(Fault::Denied(format!("{} cannot be read: {error}", path.display()))),
    }
}
