//! Metrics of the operator and of its networks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use prometheus::{
    HistogramOpts, HistogramVec, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
};
use weft_model::NodeKind;
use weft_model::pki::{CaChain, RootUse};
use weft_objects::names::{self, Group};
use weft_types::Timestamp;

/// Labels, which are fields of log lines as well.
pub mod field {
    /// Kind of an object.
    pub const KIND: &str = "kind";
    /// Namespace of an object.
    pub const NAMESPACE: &str = "namespace";
    /// Name of an object.
    pub const NAME: &str = "name";
    /// `success` or `error`.
    pub const RESULT: &str = "result";
    /// What was done.
    pub const VERB: &str = "verb";
    /// `signing` or `tls`; of a CA `ca` or `tlsca`, with `-intermediate` or `-root` for those above it.
    pub const CERTIFICATE: &str = "certificate";
    /// Name of a network.
    pub const NETWORK: &str = "network";
    /// Name of a channel.
    pub const CHANNEL: &str = "channel";
    /// Name of a node.
    pub const NODE: &str = "node";
    /// `orderer` or `peer`.
    pub const ROLE: &str = "role";
}

/// The `kind` of the reconciles that poll peers for their packages.
pub const PACKAGES: &str = "Packages";

/// The certificates of an identity, and those of CAs.
const CERTIFICATES: [&str; 9] = [
    "signing",
    "tls",
    "encryption",
    "ca",
    "ca-intermediate",
    "ca-root",
    "tlsca",
    "tlsca-intermediate",
    "tlsca-root",
];

/// An object, as metrics name it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ObjectKey {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
}

/// The metrics of the operator. Clones share them.
#[derive(Clone)]
pub struct Metrics {
    reconciles: IntCounterVec,
    durations: HistogramVec,
    writes: IntCounterVec,
    ready: IntGaugeVec,
    certificates: IntGaugeVec,
    lifetimes: IntGaugeVec,
    wanted: IntGaugeVec,
    needed: IntGaugeVec,
    heights: IntGaugeVec,
    backups: IntGaugeVec,
    leader: IntGauge,
    /// Channels and nodes whose heights are shown.
    shown: Arc<Mutex<BTreeSet<(ObjectKey, String, String)>>>,
    /// The wanted nodes of each group: network, role and name.
    groups: Arc<Mutex<Groups>>,
}

/// By namespace and group.
type Groups = BTreeMap<(String, Group), BTreeSet<[String; 3]>>;

impl Metrics {
    /// Makes the metrics in a registry.
    ///
    /// # Errors
    /// When the registry has metrics of these names.
    pub fn register(registry: &Registry) -> Result<Metrics, prometheus::Error> {
        let counter = |name: &str, help: &str, labels: &[&str]| {
            let counter = IntCounterVec::new(Opts::new(name, help), labels)?;
            registry.register(Box::new(counter.clone()))?;
            Ok::<_, prometheus::Error>(counter)
        };
        let gauge = |name: &str, help: &str, labels: &[&str]| {
            let gauge = IntGaugeVec::new(Opts::new(name, help), labels)?;
            registry.register(Box::new(gauge.clone()))?;
            Ok::<_, prometheus::Error>(gauge)
        };
        let options = HistogramOpts::new(
            "weft_operator_reconcile_duration_seconds",
            "Time of a reconciliation.",
        );
        let buckets = vec![0.005, 0.01, 0.025, 0.05, 0.1, 0.2, 0.5, 1.0, 2.5, 5.0, 15.0];
        let durations = HistogramVec::new(options.buckets(buckets), &[field::KIND])?;
        registry.register(Box::new(durations.clone()))?;
        let leader =
            IntGauge::new("weft_operator_leader", "1 on the leading replica, 0 on a standby.")?;
        registry.register(Box::new(leader.clone()))?;
        Ok(Metrics {
            reconciles: counter(
                "weft_operator_reconcile_total",
                "Number of reconciliations.",
                &[field::KIND, field::RESULT],
            )?,
            writes: counter(
                "weft_operator_writes_total",
                "Writes to the API server.",
                &[field::KIND, field::VERB],
            )?,
            ready: gauge(
                "weft_operator_ready",
                "1 for an object whose condition Ready is True, 0 for another.",
                &[field::NAMESPACE, field::KIND, field::NAME],
            )?,
            certificates: gauge(
                "weft_operator_certificate_expiry_seconds",
                "When a certificate of a CA, node, user or contract expires, in seconds since 1970.",
                &[field::NAMESPACE, field::NAME, field::CERTIFICATE],
            )?,
            lifetimes: gauge(
                "weft_operator_certificate_lifetime_seconds",
                "How long such a certificate is valid in all.",
                &[field::NAMESPACE, field::NAME, field::CERTIFICATE],
            )?,
            wanted: gauge(
                "weft_operator_node_wanted",
                "1 for each node that should run.",
                &[field::NAMESPACE, field::NETWORK, field::ROLE, field::NODE],
            )?,
            needed: gauge(
                "weft_operator_orderers_needed",
                "How many orderers of a network have to run for it to order transactions.",
                &[field::NAMESPACE, field::NETWORK],
            )?,
            backups: gauge(
                "weft_operator_backup_timestamp_seconds",
                "When a backup, or the last good one of a schedule, was taken, in seconds since 1970.",
                &[field::NAMESPACE, field::KIND, field::NAME],
            )?,
            heights: gauge(
                "weft_operator_ledger_height",
                "Number of blocks of a channel at a node.",
                &[field::NAMESPACE, field::NETWORK, field::CHANNEL, field::NODE],
            )?,
            durations,
            leader,
            shown: Arc::default(),
            groups: Arc::default(),
        })
    }

    /// Starts to measure a reconciliation.
    pub fn reconcile(&self, kind: &'static str) -> Reconciling {
        Reconciling { metrics: self.clone(), kind, began: Instant::now() }
    }

    /// A write to the API server.
    pub fn write(&self, kind: &str, verb: &str) {
        self.writes.with_label_values(&[kind, verb]).inc();
    }

    /// Whether an object is ready.
    pub fn ready(&self, object: &ObjectKey, kind: &str, ready: bool) {
        let labels = [object.namespace.as_str(), kind, object.name.as_str()];
        self.ready.with_label_values(&labels).set(i64::from(ready));
    }

    /// When a certificate expires, and how long it is valid in all.
    pub fn certificate(
        &self,
        namespace: &str,
        name: &str,
        which: &str,
        ends: Timestamp,
        life: Duration,
    ) {
        let labels = [namespace, name, which];
        self.certificates.with_label_values(&labels).set(ends.seconds());
        let life = i64::try_from(life.as_secs()).unwrap_or(i64::MAX);
        self.lifetimes.with_label_values(&labels).set(life);
    }

    /// The same of a CA, of its root, and of the first to expire between the two.
    pub fn ca(&self, namespace: &str, group: &Group, use_: RootUse, chain: &CaChain) {
        let between = chain.below_root().skip(1).min_by_key(|one| one.not_after());
        let (name, root) = (group.ca(use_), chain.iter().skip(1).last());
        for (place, one) in
            [("", Some(chain.certificate())), ("-intermediate", between), ("-root", root)]
        {
            let which = format!("{}{place}", use_.label());
            let Some(one) = one else {
                self.forget_certificate([namespace, &name, &which]);
                continue;
            };
            let life = one.not_after().since(one.not_before()).unwrap_or_default();
            self.certificate(namespace, &name, &which, one.not_after(), life);
        }
    }

    /// The nodes of a group that should run.
    pub fn wanted(
        &self,
        (namespace, network): (&str, &str),
        group: &Group,
        kind: NodeKind,
        nodes: impl Iterator<Item = String>,
    ) {
        let of_node = |node| [network.to_owned(), kind.word().to_owned(), node];
        self.set_wanted(namespace, group, nodes.map(of_node).collect());
    }

    /// How many orderers of a network have to run.
    pub fn needed(&self, (namespace, network): (&str, &str), orderers: usize) {
        let orderers = i64::try_from(orderers).unwrap_or(i64::MAX);
        self.needed.with_label_values(&[namespace, network]).set(orderers);
    }

    fn set_wanted(&self, namespace: &str, group: &Group, nodes: BTreeSet<[String; 3]>) {
        let labels = |node: &[String; 3]| -> Vec<String> {
            std::iter::once(namespace.to_owned()).chain(node.iter().cloned()).collect()
        };
        for node in &nodes {
            self.wanted.with_label_values(&labels(node)).set(1);
        }
        let key = (namespace.to_owned(), group.clone());
        let mut groups = self.groups.lock();
        let gone = groups.remove(&key).unwrap_or_default();
        for node in gone.difference(&nodes) {
            let _ = self.wanted.remove_label_values(&labels(node));
            // An orderer's Secret may stay.
            self.forget_certificates(&key.0, &names::node_identity(&node[2]));
        }
        if !nodes.is_empty() {
            groups.insert(key, nodes);
        }
    }

    /// The height of a channel at a node.
    pub fn height(&self, channel: &ObjectKey, network: &str, node: &str, height: u64) {
        let labels = [channel.namespace.as_str(), network, channel.name.as_str(), node];
        self.shown.lock().insert((channel.clone(), network.to_owned(), node.to_owned()));
        let height = i64::try_from(height).unwrap_or(i64::MAX);
        self.heights.with_label_values(&labels).set(height);
    }

    /// When a backup was taken, RFC 3339; `None` while there is no good one.
    pub fn backup(&self, object: &ObjectKey, kind: &str, taken: Option<&str>) {
        let labels = [object.namespace.as_str(), kind, object.name.as_str()];
        match taken.and_then(|text| text.parse::<k8s_openapi::jiff::Timestamp>().ok()) {
            Some(time) => self.backups.with_label_values(&labels).set(time.as_second()),
            None => drop(self.backups.remove_label_values(&labels)),
        }
    }

    /// Whether this replica reconciles.
    pub fn leads(&self, leads: bool) {
        self.leader.set(i64::from(leads));
    }

    /// Drops the series of a deleted object.
    pub fn forget(&self, kind: &str, object: &ObjectKey) {
        // A series that never was has nothing to remove.
        let (namespace, name) = (object.namespace.as_str(), object.name.as_str());
        let _ = self.ready.remove_label_values(&[namespace, kind, name]);
        self.backup(object, kind, None);
        self.forget_certificates(namespace, name);
        let group = match kind {
            "LedgerNetwork" => {
                let _ = self.needed.remove_label_values(&[namespace, name]);
                Some(Group::Ordering(name.to_owned()))
            }
            "Organization" => Some(Group::Organization(name.to_owned())),
            _ => None,
        };
        if let Some(group) = group {
            self.set_wanted(namespace, &group, BTreeSet::new());
            // Their Secrets may stay.
            for use_ in [RootUse::Identity, RootUse::Tls] {
                self.forget_certificates(namespace, &group.ca(use_));
            }
        }
        if kind != "Channel" {
            return;
        }
        let mut shown = self.shown.lock();
        let (gone, kept) =
            std::mem::take(&mut *shown).into_iter().partition(|(channel, _, _)| channel == object);
        *shown = kept;
        let gone: BTreeSet<_> = gone;
        for (channel, network, node) in gone {
            let labels = [channel.namespace.as_str(), &network, &channel.name, &node];
            let _ = self.heights.remove_label_values(&labels);
        }
    }
}

impl Metrics {
    fn forget_certificates(&self, namespace: &str, name: &str) {
        for which in CERTIFICATES {
            self.forget_certificate([namespace, name, which]);
        }
    }

    fn forget_certificate(&self, labels: [&str; 3]) {
        let _ = self.certificates.remove_label_values(&labels);
        let _ = self.lifetimes.remove_label_values(&labels);
    }
}

/// A running reconciliation.
pub struct Reconciling {
    metrics: Metrics,
    kind: &'static str,
    began: Instant,
}

impl Reconciling {
    /// It succeeded.
    pub fn done(self) {
        self.count("success");
    }

    /// It failed and will be retried.
    pub fn failed(self) {
        self.count("error");
    }

    fn count(self, result: &str) {
        self.metrics.reconciles.with_label_values(&[self.kind, result]).inc();
        let seconds = self.began.elapsed().as_secs_f64();
        self.metrics.durations.with_label_values(&[self.kind]).observe(seconds);
    }
}
