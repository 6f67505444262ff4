//! `orderer.yaml` and `ORDERER_*`.

use std::time::Duration;

use weft_base::address::{join, unbracket};
use weft_base::duration;
use weft_yaml::scalar;

use super::{FromFabric, Keys, Values, dialable, orderer_keys, spelling};
use crate::OrdererSettings;

impl FromFabric for OrdererSettings {
    const FILE: &str = "orderer";
    const PREFIX: &str = "ORDERER";
    const EMPTY_OVERRIDES: bool = false;
    const KEYS: &[Keys] = orderer_keys::KEYS;

    fn take(values: &mut Values) {
        const HOST: &str = "ORDERER_GENERAL_LISTENADDRESS";
        let host = values.or(HOST, "127.0.0.1");
        let port = values.or("ORDERER_GENERAL_LISTENPORT", "0");
        let port = match scalar::integer(&port) {
            Some(0) => "7050".to_owned(),
            Some(number) => number.to_string(),
            None => port,
        };
        values.set("ORDERER_GENERAL_LOCALMSPDIR", "msp.dir", "msp".to_owned());
        values.set(HOST, "listen", format!("{host}:{port}"));
        values.set(HOST, "externalAddress", dialable(format!("{host}:{port}")));
        values.set(
            "ORDERER_FILELEDGER_LOCATION",
            "dataDir",
            "/var/hyperledger/production/orderer".to_owned(),
        );
        values.take_security("ORDERER_GENERAL", "CLIENTROOTCAS");
        values.require("ORDERER_GENERAL_BOOTSTRAPMETHOD", "none", "there is no system channel");
        values.take_cluster(&host);
        values.take_admin();
        values.take_recovery();
        values.map_leniently(
            "ORDERER_GENERAL_THROTTLING_RATE",
            "ordererLimits.broadcastRate",
            |rate| u32::try_from(scalar::integer(rate)?).ok().map(|rate| rate.to_string()),
        );
        values.list("ORDERER_GENERAL_TLS_ROOTCAS", "tls.rootCas");
        values.list("ORDERER_ADMIN_TLS_CLIENTROOTCAS", "participation.rootCas");
        values.list("ORDERER_OPERATIONS_TLS_CLIENTROOTCAS", "operations.tls.clientRootCas");
        values.rename(
            "ORDERER",
            &[
                ("GENERAL_LOCALMSPID", "msp.id"),
                ("GENERAL_LOCALMSPDIR", "msp.dir"),
                ("GENERAL_TLS_CERTIFICATE", "tls.cert"),
                ("GENERAL_TLS_PRIVATEKEY", "tls.key"),
                ("GENERAL_MAXRECVMSGSIZE", "limits.maxMessageBytes"),
                ("GENERAL_AUTHENTICATION_TIMEWINDOW", "limits.timeWindow"),
                ("GENERAL_CLUSTER_SENDBUFFERSIZE", "cluster.sendBuffer"),
                ("GENERAL_CLUSTER_DIALTIMEOUT", "cluster.dialTimeout"),
                ("GENERAL_CLUSTER_RPCTIMEOUT", "cluster.rpcTimeout"),
                ("FILELEDGER_LOCATION", "dataDir"),
                ("ADMIN_LISTENADDRESS", "participation.listen"),
                ("OPERATIONS_TLS_CERTIFICATE", "operations.tls.cert"),
                ("OPERATIONS_TLS_PRIVATEKEY", "operations.tls.key"),
                ("CONSENSUS_TICKINTERVALOVERRIDE", "raft.tickInterval"),
            ],
        );
    }
}

impl Values {
    fn take_cluster(&mut self, general_host: &str) {
        const CLUSTER: &str = "ORDERER_GENERAL_CLUSTER";
        let host = self.or(&format!("{CLUSTER}_LISTENADDRESS"), general_host);
        let general = self.value("listen");
        self.map_leniently(&format!("{CLUSTER}_LISTENPORT"), "cluster.listen", |port| {
            let port = u16::try_from(scalar::integer(port)?).ok()?;
            let is_second = port != 0 && !general.ends_with(&format!(":{port}"));
            Some(if is_second { join(unbracket(&host), port) } else { String::new() })
        });
        let server = ["cluster.serverTls.cert", "cluster.serverTls.key"];
        self.take_key_pair(pair(&format!("{CLUSTER}_SERVER")), server);
        let client = ["cluster.clientTls.cert", "cluster.clientTls.key"];
        self.take_key_pair(pair(&format!("{CLUSTER}_CLIENT")), client);
    }

    fn take_admin(&mut self) {
        if scalar::boolean(&self.or("ORDERER_ADMIN_TLS_ENABLED", "false")) == Some(true) {
            let paths = ["participation.tls.cert", "participation.tls.key"];
            self.take_key_pair(pair("ORDERER_ADMIN_TLS_"), paths);
        }
        self.map_leniently(
            "ORDERER_CHANNELPARTICIPATION_MAXREQUESTBODYSIZE",
            "participation.maxRequestBodyBytes",
            |size| spelling::bytes(size).filter(|bytes| *bytes > 0).map(|bytes| bytes.to_string()),
        );
    }

    fn take_recovery(&mut self) {
        const GENERAL: &str = "ORDERER_GENERAL";
        self.map_leniently(
            &format!("{GENERAL}_AUTHENTICATION_NOEXPIRATIONCHECKS"),
            "recovery.acceptExpiredIdentities",
            |flag| scalar::boolean(flag).map(|flag| flag.to_string()),
        );
        // Both listeners share their roots, so the longer shift counts for both.
        let mut longest = Duration::ZERO;
        for section in ["TLS", "CLUSTER"] {
            let name = format!("{GENERAL}_{section}_TLSHANDSHAKETIMESHIFT");
            self.map_leniently(&name, "recovery.tlsTimeShift", |shift| {
                longest = longest.max(spelling::time(shift)?);
                Some(duration::format(longest))
            });
        }
        self.map_leniently(
            "ORDERER_ADMIN_TLS_TLSHANDSHAKETIMESHIFT",
            "recovery.adminTlsTimeShift",
            |shift| spelling::time(shift).map(duration::format),
        );
    }
}

/// The names of a certificate and its key.
fn pair(prefix: &str) -> [String; 2] {
    [format!("{prefix}CERTIFICATE"), format!("{prefix}PRIVATEKEY")]
}
