//! Reaches nodes in the names of their organizations' administrators, within time limits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use weft_client::{Board, ClientError, Connection, Copies, Orderer, Participation, Peer};
use weft_config::{Bundle, Endpoint};
use weft_crypto::{Certificate, Digest};
use weft_model::NodeKind;
use weft_model::channel_config::seats;
use weft_model::sharing::Invitation;
use weft_rpc::tls::RootSet;
use weft_settings::AddressOverride;
use weft_types::{MspId, Timestamp};

use crate::CALL;
use crate::connections::{Connections, Remote};
use crate::node_ref::{Actor, NodeRef};
use crate::nodes::{Node, Nodes};
use crate::testimonies::Testimonies;

/// The name under which [`Access`] has the TLS roots of orderers that are not run here.
pub const ELSEWHERE: &str = "(elsewhere)";
/// The same for peers. A member's CA must not pass for an orderer's.
const PEERS_ELSEWHERE: &str = "(peers elsewhere)";

/// What is known of an organization, or of the ordering service.
#[derive(Clone)]
struct Organization {
    msp_id: MspId,
    roots: Vec<Certificate>,
    admin: Option<Actor>,
}

/// Whose the CAs and the orderers elsewhere are, by the configs that are trusted.
#[derive(Clone, Default)]
struct Owners {
    /// By fingerprint.
    of_cas: BTreeMap<Digest, BTreeSet<MspId>>,
    of_orderers: BTreeMap<Endpoint, BTreeSet<MspId>>,
    /// The CAs that an inviter has chosen, and whether a config has this owner and so is later.
    of_inviter: BTreeSet<Digest>,
    is_admitted: bool,
}

impl Owners {
    fn learn(&mut self, bundle: &Bundle, cas: &[(&MspId, Certificate)]) {
        for (owner, ca) in cas {
            self.of_cas.entry(ca.fingerprint()).or_default().insert((*owner).clone());
        }
        let listed = bundle.orderer_endpoints().into_iter().map(|(_, at)| at.clone());
        let consenters = seats::consenters(bundle);
        for at in listed.chain(consenters.iter().map(|consenter| consenter.endpoint.clone())) {
            // A successor also lists the consenters that it has yet to replace.
            let consenter = consenters.iter().find(|consenter| consenter.endpoint == at);
            let owners = match consenter.and_then(|consenter| consenter.owner.as_ref()) {
                Some(owner) => vec![owner],
                None => bundle.orderer_owners(&at),
            };
            self.of_orderers.entry(at).or_default().extend(owners.into_iter().cloned());
        }
    }

    /// The organizations whose CAs vouch for a node; none if that is not known. The MSP id of an
    /// orderer may be that of the organization that asks.
    fn of<'a>(&'a self, node: &'a NodeRef) -> Vec<&'a MspId> {
        match node.organization.as_str() {
            PEERS_ELSEWHERE => vec![&node.msp_id],
            ELSEWHERE => match self.of_orderers.get(&node.endpoint) {
                Some(owners) if owners.contains(&node.msp_id) => vec![&node.msp_id],
                owners => owners.into_iter().flatten().collect(),
            },
            _ => Vec::new(),
        }
    }

    /// Whether a CA vouches for a node of these owners, or of unknown ones. One that no config has is the
    /// owner's own choice, unless it is the inviter's.
    fn vouches(&self, ca: &Certificate, owners: &[&MspId]) -> bool {
        let ca = ca.fingerprint();
        match self.of_cas.get(&ca) {
            Some(listers) => owners.is_empty() || owners.iter().any(|id| listers.contains(*id)),
            None => !(self.is_admitted && self.of_inviter.contains(&ca)),
        }
    }
}

/// Reaches nodes in the names of their organizations' administrators. Cheap to make and to clone.
#[derive(Clone)]
pub struct Access {
    nodes: Arc<dyn Nodes>,
    /// For the calls that [`Nodes`] lacks, which concern contracts, snapshots and copies.
    connections: Connections,
    organizations: BTreeMap<String, Organization>,
    owners: Owners,
    delay: Duration,
    overrides: Vec<AddressOverride>,
    unaware: Vec<String>,
    /// The addresses elsewhere that are no longer asked. `None` where every call is made.
    silent: Option<watch::Sender<BTreeSet<String>>>,
}

impl Default for Access {
    fn default() -> Access {
        Access::new(Connections::default())
    }
}

impl Access {
    /// Without any organization yet.
    pub fn new(connections: Connections) -> Access {
        Access {
            nodes: Arc::new(connections.clone()),
            connections,
            organizations: BTreeMap::new(),
            owners: Owners::default(),
            delay: Duration::ZERO,
            overrides: Vec::new(),
            unaware: Vec::new(),
            silent: None,
        }
    }

    /// Makes the calls that [`Nodes`] has to these nodes.
    #[must_use]
    pub fn through(self, nodes: Arc<dyn Nodes>) -> Access {
        Access { nodes, ..self }
    }

    /// The present time.
    pub fn now(&self) -> Timestamp {
        self.nodes.now()
    }

    pub(crate) fn nodes(&self) -> &dyn Nodes {
        &*self.nodes
    }

    pub(crate) fn testimonies(&self) -> &Testimonies {
        &self.connections.testimonies
    }

    /// Allows for an ordering service that is [slow](weft_model::Consensus::delay) by design.
    #[must_use]
    pub fn with_delay(self, delay: Duration) -> Access {
        Access { delay, ..self }
    }

    /// How much longer than another call one may take that waits for a block.
    pub fn delay(&self) -> Duration {
        self.delay
    }

    /// Adds an organization: the CAs of its nodes' TLS certificates (roots and intermediates), and
    /// its administrator, if its keys are here.
    #[must_use]
    pub fn with_organization(
        mut self,
        organization: &str,
        msp_id: MspId,
        tls_roots: Vec<Certificate>,
        admin: Option<Actor>,
    ) -> Access {
        self.organizations
            .insert(organization.to_owned(), Organization { msp_id, roots: tls_roots, admin });
        self
    }

    /// Dials nodes that are not run here by these overrides.
    #[must_use]
    pub fn overriding(self, overrides: Vec<AddressOverride>) -> Access {
        Access { overrides, ..self }
    }

    /// Names the nodes here that run without shortcuts for the orderers' public addresses.
    #[must_use]
    pub fn with_unaware(self, unaware: Vec<String>) -> Access {
        Access { unaware, ..self }
    }

    /// An access for one turn. It and its clones wait only once for a silent node of another owner.
    pub(crate) fn for_one_turn(self) -> Access {
        Access { silent: Some(watch::Sender::new(BTreeSet::new())), ..self }
    }

    pub(crate) fn unaware(&self) -> &[String] {
        &self.unaware
    }

    /// Asks orderers that are not run here in the name of that organization's administrator, and trusts
    /// these roots of theirs as well.
    #[must_use]
    pub fn asking_elsewhere(&self, organization: &str, roots: Vec<Certificate>) -> Access {
        let mut access = self.clone();
        access.ask_as(ELSEWHERE, organization, roots);
        access
    }

    /// Asks the orderers and peers of a config in the name of that organization's administrator. Each
    /// needs a certificate from a CA of its own organization.
    #[must_use]
    pub fn trusting(&self, organization: &str, bundle: &Bundle) -> Access {
        let read = |(owner, pem): (_, &_)| Some((owner, Certificate::from_channel_pem(pem).ok()?));
        let pems = bundle.tls_cas().into_iter().map(|(owner, pem)| (owner, &pem[..]));
        let mut cas: Vec<(&MspId, Certificate)> = pems.filter_map(read).collect();
        // One member's CA that TLS cannot use would fail the connections to all members.
        cas.retain(|(_, ca)| RootSet::is_usable(&ca.der().into()));
        let roots = |is_listed: &dyn Fn(&MspId) -> bool| {
            cas.iter().filter(|(owner, _)| is_listed(owner)).map(|(_, ca)| ca.clone()).collect()
        };
        let orders = |id: &MspId| bundle.orderer().is_some_and(|it| it.org_of(id).is_some());
        let is_member = |id: &MspId| bundle.application().is_some_and(|it| it.org_of(id).is_some());
        let mut access = self.asking_elsewhere(organization, roots(&orders));
        access.ask_as(PEERS_ELSEWHERE, organization, roots(&is_member));
        access.owners.learn(bundle, &cas);
        access.owners.is_admitted |= self.organizations.get(organization).is_some_and(|it| {
            cas.iter().any(|(owner, ca)| **owner == it.msp_id && it.roots.contains(ca))
        });
        access
    }

    /// Trusts an invitation's CAs for all nodes elsewhere. They may be later than any config here.
    #[must_use]
    pub fn trusting_invitation(
        &self,
        organization: &str,
        invitation: Option<&Invitation>,
    ) -> Access {
        let mut access = self.clone();
        if let Some(Invitation { tls_roots, inviter_roots, .. }) = invitation {
            access.owners.of_inviter.extend(inviter_roots);
            access.ask_as(ELSEWHERE, organization, tls_roots.clone());
            access.ask_as(PEERS_ELSEWHERE, organization, tls_roots.clone());
        }
        access
    }

    fn ask_as(&mut self, place: &str, organization: &str, mut roots: Vec<Certificate>) {
        let Some(asking) = self.organizations.get(organization) else { return };
        roots.extend(self.organizations.get(place).unwrap_or(asking).roots.iter().cloned());
        // The roots are part of a connection's key.
        roots.sort_by_cached_key(Certificate::fingerprint);
        roots.dedup_by_key(|root| root.fingerprint());
        self.organizations.insert(place.to_owned(), Organization { roots, ..asking.clone() });
    }

    /// An orderer that is not run here, by the address that it announces.
    pub fn elsewhere(&self, endpoint: Endpoint, msp_id: MspId) -> NodeRef {
        self.elsewhere_as(NodeKind::Orderer, endpoint, msp_id)
    }

    /// A node that is not run here, by the address that it announces.
    pub fn elsewhere_as(&self, kind: NodeKind, endpoint: Endpoint, msp_id: MspId) -> NodeRef {
        let organization = if kind == NodeKind::Orderer { ELSEWHERE } else { PEERS_ELSEWHERE };
        let way = AddressOverride::way(&self.overrides, &endpoint.host, endpoint.port);
        let (address, server_name) = way.map_or_else(
            || (endpoint.to_string(), endpoint.host.clone()),
            |way| (way.address, way.server_name),
        );
        NodeRef {
            name: endpoint.to_string(),
            kind,
            organization: organization.to_owned(),
            msp_id,
            endpoint,
            address,
            server_name,
            participation: None,
            operations: None,
        }
    }

    /// The address that a node has now, if it has moved from this one.
    pub(crate) fn moved(&self, from: &Endpoint) -> Option<Endpoint> {
        let way = AddressOverride::way(&self.overrides, &from.host, from.port)?;
        way.address.parse().ok().filter(|_| way.server_name != from.host)
    }

    /// The port for copies at the node's `address`, asked by its own organization's administrator. It has
    /// a connection of its own, so that no other call waits behind a ledger.
    ///
    /// # Errors
    /// As [`Access::orderer`].
    pub fn copies(&self, node: &NodeRef) -> Result<Copies, ClientError> {
        Connection::new(&self.remote(node, &node.organization)?.spec()).map(Copies)
    }

    /// The administrator of an organization.
    pub fn admin(&self, organization: &str) -> Option<&Actor> {
        self.organizations.get(organization)?.admin.as_ref()
    }

    /// Whether the administrator of the organization with this MSP id is here.
    pub fn signs_for(&self, msp_id: &str) -> bool {
        let mut all = self.organizations.values();
        all.any(|known| known.admin.is_some() && known.msp_id.as_str() == msp_id)
    }

    /// The MSP of an organization.
    pub fn msp_id(&self, organization: &str) -> Option<&MspId> {
        self.organizations.get(organization).map(|organization| &organization.msp_id)
    }

    /// An orderer, asked by the administrator of `organization`.
    ///
    /// # Errors
    /// [`ClientError`] when there is no such administrator or certificates cannot be used.
    /// Nothing is dialled yet.
    pub fn orderer(&self, node: &NodeRef, organization: &str) -> Result<Orderer, ClientError> {
        self.remote(node, organization)?.orderer()
    }

    /// A peer, asked by its own organization's administrator.
    ///
    /// # Errors
    /// As [`Access::orderer`].
    pub fn peer(&self, node: &NodeRef) -> Result<Peer, ClientError> {
        self.remote(node, &node.organization)?.peer()
    }

    /// A node's board, asked as [`Access::peer`] asks.
    ///
    /// # Errors
    /// As [`Access::orderer`].
    pub fn board(&self, node: &NodeRef) -> Result<Board, ClientError> {
        self.remote(node, &node.organization)?.its_board()
    }

    /// An orderer's participation API, asked by its own organization's administrator.
    ///
    /// # Errors
    /// As [`Access::orderer`]; also when the node has no such API.
    pub fn participation(&self, node: &NodeRef) -> Result<Participation, ClientError> {
        self.remote(node, &node.organization)?.participation()
    }

    /// A node, called by its own organization's administrator.
    ///
    /// # Errors
    /// [`ClientError`] when there is no such administrator.
    pub fn node(&self, node: &NodeRef) -> Result<Box<dyn Node>, ClientError> {
        self.node_as(node, &node.organization)
    }

    /// The same, called by the administrator of `organization`.
    pub(crate) fn node_as(
        &self,
        node: &NodeRef,
        organization: &str,
    ) -> Result<Box<dyn Node>, ClientError> {
        Ok(self.nodes.node(node, self.actor(organization)?, &self.roots(node)))
    }

    /// Hash of the TLS certificate that a node serves with now.
    ///
    /// # Errors
    /// [`ClientError`] when it cannot be reached or shows a certificate that is not trusted.
    pub async fn served_tls(&self, node: &NodeRef) -> Result<Digest, ClientError> {
        Ok(self.node(node)?.certificate().await?.fingerprint())
    }

    /// A node's answer, if it comes within [`CALL`]. Otherwise the connections to the node are
    /// dropped: another node may have taken its address, which an open connection does not notice.
    ///
    /// # Errors
    /// The call's own, and [`ClientError::Timeout`].
    pub(super) async fn within<T>(
        &self,
        node: &NodeRef,
        what: &'static str,
        call: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let is_elsewhere = [ELSEWHERE, PEERS_ELSEWHERE].contains(&node.organization.as_str());
        let mut known = self.silent.as_ref().filter(|_| is_elsewhere).map(watch::Sender::subscribe);
        // Another call may find the node silent while this call waits.
        let is_silent = async {
            let Some(known) = &mut known else { return false };
            known.wait_for(|silent| silent.contains(&node.address)).await.is_ok()
        };
        let began = Instant::now();
        let answer = tokio::select! {
            biased;
            true = is_silent => {
                let node = node.name.clone();
                Err(ClientError::Timeout { node, what: "an earlier call", seconds: CALL.as_secs() })
            }
            answer = self.limited(CALL, node, what, call) => answer,
        };
        // A dial that an earlier call began runs out of time before this call does.
        if let Some(silent) = &self.silent
            && answer.is_err()
            && began.elapsed() >= CALL / 2
        {
            silent.send_if_modified(|silent| silent.insert(node.address.clone()));
        }
        answer
    }

    /// The same for a call that waits for a block.
    pub(super) async fn within_ordering<T>(
        &self,
        node: &NodeRef,
        what: &'static str,
        call: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        self.limited(CALL.saturating_add(self.delay), node, what, call).await
    }

    /// The same with a limit of the caller's.
    pub(super) async fn limited<T>(
        &self,
        limit: Duration,
        node: &NodeRef,
        what: &'static str,
        call: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let Ok(answer) = timeout(limit, call).await else {
            self.nodes.hang_up(node);
            let (node, seconds) = (node.name.clone(), limit.as_secs());
            return Err(ClientError::Timeout { node, what, seconds });
        };
        answer
    }

    pub(crate) fn actor(&self, organization: &str) -> Result<&Actor, ClientError> {
        self.admin(organization).ok_or_else(|| ClientError::Answer {
            node: organization.to_owned(),
            what: "the organization has no administrator here".to_owned(),
        })
    }

    fn remote(&self, node: &NodeRef, organization: &str) -> Result<Remote, ClientError> {
        Ok(self.connections.to(node, self.actor(organization)?, &self.roots(node)))
    }

    fn roots(&self, node: &NodeRef) -> Vec<Certificate> {
        let owners = self.owners.of(node);
        let all = self.organizations.get(&node.organization).into_iter().flat_map(|it| &it.roots);
        all.filter(|ca| self.owners.vouches(ca, &owners)).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::future::join;

    use super::*;

    #[tokio::test]
    async fn a_turn_waits_once_for_a_silent_node_of_another_owner() {
        let turn = Access::default().for_one_turn();
        let peer = |address: &str| {
            turn.elsewhere_as(
                NodeKind::Peer,
                address.parse().unwrap(),
                MspId::new("Org2MSP").unwrap(),
            )
        };
        let silent = peer("127.0.0.1:1");
        let own = NodeRef { organization: "org1".to_owned(), ..peer("127.0.0.1:2") };
        let no_answer = pending::<Result<(), ClientError>>;
        let _ = join(
            turn.within(&silent, "a call", no_answer()),
            turn.within(&own, "a call", no_answer()),
        )
        .await;

        let is_asked = async |access: Access, node: &NodeRef| {
            access.within(node, "a call", ready(Ok(()))).await.is_ok()
        };
        assert!(!is_asked(turn.clone(), &silent).await);
        assert!(is_asked(turn.clone(), &own).await);
        assert!(is_asked(turn.clone(), &peer("127.0.0.1:3")).await);
        assert!(is_asked(turn.clone().for_one_turn(), &silent).await);
    }

    #[test]
    fn a_members_ca_vouches_for_no_node_of_another() {
        use weft_config::genesis::OrgProfile;
        use weft_testkit::{Network, Org};

        let network = Network::new(2, 1);
        let address = network.orderers[0].endpoint.clone();
        let rival = Org::new("RivalMSP");
        for mut profile in [network.bft_profile("supply"), network.profile("supply")] {
            let claim =
                OrgProfile::ordering(&rival.msp_id, rival.msp_config(), vec![address.clone()]);
            profile.orderer.orgs.push(claim);
            let ca = |org: &Org| org.tls_ca.certificate().clone();
            let (own, partner) = (network.org(1), network.org(2));
            let access = Access::default()
                .with_organization("own", own.msp_id.clone(), vec![ca(own)], None)
                .trusting("own", &weft_testkit::network::bundle(&profile));

            let orderer = access.elsewhere(address.clone(), rival.msp_id.clone());
            assert_eq!(access.roots(&orderer), [ca(&network.orderer_org)]);
            let peer = access.elsewhere_as(NodeKind::Peer, address.clone(), partner.msp_id.clone());
            assert_eq!(access.roots(&peer), [ca(partner)]);
        }
    }

    #[test]
    fn an_inviters_cas_count_only_until_the_admission() {
        use weft_testkit::{Network, Org};

        let network = Network::new(2, 1);
        let ca = |org: &Org| org.tls_ca.certificate().clone();
        let [planted, chosen] = ["PlantedMSP", "ChosenMSP"].map(|id| ca(&Org::new(id)));
        let invitation = Invitation {
            genesis_hash: String::new(),
            orderers: Vec::new(),
            tls_roots: vec![planted.clone(), chosen.clone()],
            inviter_roots: vec![planted.fingerprint()],
        };
        let trusted = |own: &Org| {
            let access = Access::default()
                .with_organization("own", own.msp_id.clone(), vec![ca(own)], None)
                .trusting_invitation("own", Some(&invitation))
                .trusting("own", &network.bundle("supply"));
            let orderer =
                access.elsewhere(network.orderers[0].endpoint.clone(), own.msp_id.clone());
            [&planted, &chosen].map(|ca| access.roots(&orderer).contains(ca))
        };
        assert_eq!(trusted(&Org::new("NewcomerMSP")), [true, true]);
        assert_eq!(trusted(network.org(2)), [false, true]);
    }
}
