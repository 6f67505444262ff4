//! The [report](weft_report) of a node that serves none, from its metrics. Such a node is Fabric's, or
//! of release 0.2.0 during an upgrade.

use weft_report::{
    ChannelReport, ContractReport, Fault, NodeReport, Origin, Role, Standing, Volume,
};

use crate::exposition::{self, Sample};

pub(crate) const FIRST_BLOCK: &str = "ledger_first_block";
pub(crate) const PRIVATE_WRITES: &str = "private_data_lacking";
pub(crate) const SEARCHING: &str = "private_data_searching";
pub(crate) const INDEXES: &str = "ledger_indexes_incomplete";
pub(crate) const PACKAGES: &str = "chaincode_packages_lacking";
pub(crate) const DAMAGED_SEGMENTS: &str = "ledger_archive_damaged_segments";
pub(crate) const ARCHIVE_FAILING: &str = "ledger_archive_failing";

/// What a node's metrics say.
pub fn report(metrics: &str) -> NodeReport {
    of_samples(&exposition::read(metrics))
}

/// The same from metrics that are parsed already.
pub fn of_samples(samples: &[Sample]) -> NodeReport {
    let whole = |name: &str| samples.iter().find(|sample| sample.name == name)?.whole();
    let is_wefts = samples.iter().any(|sample| sample.name == "weft_build_info");
    let bytes = whole("weft_volume_available_bytes").zip(whole("weft_volume_capacity_bytes"));
    let mut report = NodeReport {
        origin: if is_wefts { Origin::WeftMetrics } else { Origin::FabricMetrics },
        volume: bytes
            .map(|(available_bytes, capacity_bytes)| Volume { available_bytes, capacity_bytes }),
        ..NodeReport::default()
    };
    for sample in samples {
        let label = |name: &str| sample.labels.get(name).cloned();
        if let Some(channel) = label("channel") {
            sample
                .whole()
                .inspect(|value| add_to_channel(report.channel(&channel), sample, *value));
        } else if let Some(id) = label("chaincode") {
            add_to_contract(report.contracts.entry(id).or_default(), sample);
        } else if sample.name == "node_round_trip_seconds" {
            let micros = (sample.value * 1e6).round() as u64;
            report.round_trips_micros.extend(label("node").map(|address| (address, micros)));
        } else if sample.name == "weft_certificate_ca_info" {
            match label("certificate").as_deref() {
                Some("signing") => report.cas.signing = label("key_id"),
                Some("tls") => report.cas.tls = label("key_id"),
                _ => report.cas.trusted.extend(label("key_id")),
            }
        }
    }
    report
}

fn add_to_channel(channel: &mut ChannelReport, sample: &Sample, value: u64) {
    let holdings = &mut channel.holdings;
    let standing = &mut channel.standing;
    match sample.name.as_str() {
        "ledger_blockchain_height" | "participation_height" => channel.height = value,
        FIRST_BLOCK => holdings.first_block = Some(value),
        PRIVATE_WRITES => holdings.private_values_lacking = Some(value),
        SEARCHING => holdings.is_searching = value > 0,
        INDEXES => holdings.indexes_building = value,
        PACKAGES => holdings.packages_lacking = value,
        DAMAGED_SEGMENTS => holdings.archive.get_or_insert_default().damaged_segments = value,
        ARCHIVE_FAILING => holdings.archive.get_or_insert_default().is_failing = value > 0,
        // The metrics do not say where.
        "ledger_forked" if value > 0 => channel.fault = Some(Fault::Forked { block: 0 }),
        "consensus_term" => standing.get_or_insert_default().term = value,
        "consensus_role" => {
            standing.get_or_insert_default().role = Role::numbered(value).unwrap_or_default();
        }
        // Weft has these beside `consensus_role`, which says more.
        "consensus_etcdraft_is_leader" | "consensus_BFT_is_leader" => {
            let role = if value == 1 { Role::Leader } else { Role::Follower };
            standing.get_or_insert(Standing { role, ..Standing::default() });
        }
        _ => {}
    }
}

fn add_to_contract(contract: &mut ContractReport, sample: &Sample) {
    let value = sample.value;
    match sample.name.as_str() {
        "chaincode_connections" => contract.connections = Some(value as u64),
        "chaincode_launch_failures" => contract.launch_failures = value as u64,
        "chaincode_unresponsive" => contract.is_unresponsive = value > 0.0,
        "chaincode_last_hang_timestamp_seconds" => contract.last_hang_ms = (value * 1e3) as u64,
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_release_and_fabric_are_read_from_their_metrics() {
        let weft = report(
            r#"weft_build_info{version="0.2.0"} 1
            consensus_etcdraft_is_leader{channel="supply"} 0
            consensus_role{channel="supply"} 4
            consensus_term{channel="supply"} 9
            weft_volume_available_bytes 1e9
            weft_volume_capacity_bytes 2e9
            weft_certificate_ca_info{certificate="tls",key_id="0a"} 1
            weft_certificate_ca_info{certificate="trusted",key_id="0b"} 1
            chaincode_connections{chaincode="asset:1"} 2"#,
        );
        let standing = weft.channels["supply"].standing.as_ref().unwrap();
        assert_eq!(
            (weft.origin, standing.role, standing.term),
            (Origin::WeftMetrics, Role::Quarantined, 9)
        );
        assert_eq!(weft.volume.unwrap().capacity_bytes, 2_000_000_000);
        assert_eq!((weft.cas.tls.as_deref(), weft.cas.trusted.len()), (Some("0a"), 1));
        assert_eq!(weft.contracts["asset:1"].connections, Some(2));

        let fabric = report(r#"consensus_BFT_is_leader{channel="supply"} 1"#);
        let standing = fabric.channels["supply"].standing.as_ref().unwrap();
        assert_eq!((fabric.origin, standing.role), (Origin::FabricMetrics, Role::Leader));
    }
}
