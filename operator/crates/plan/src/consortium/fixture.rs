//! Companies with their manifests, and a channel that they share, for tests.

use std::collections::BTreeMap;

use weft_config::{Bundle, genesis, update};
use weft_model::channel_config::{
    self, DesiredChannel, DesiredMember, DesiredOrderer, Edit, shared,
};
use weft_model::manifest::Manifest;
use weft_model::sharing::{NewOrdering, Newcomer};
use weft_model::{Chaincode, Network};
use weft_msp::SigningIdentity;
use weft_protos::common::Config;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_testkit::clock::NOW;
use weft_testkit::{OrdererNode, Org};

use crate::revision::revision;

/// The fields of a manifest that tests vary.
#[derive(Clone, Copy)]
pub(crate) struct Fields<'a> {
    pub(crate) ordering: &'a str,
    pub(crate) channel: &'a str,
    pub(crate) chaincode: &'a str,
}

impl Default for Fields<'_> {
    fn default() -> Self {
        Fields {
            ordering: "consensus: BFT",
            channel: "standingConsent: Consenters",
            chaincode: "version: '1', image: asset",
        }
    }
}

/// Company N has the MSPs `OrgNMSP` and `OrdererNMSP`. Its orderers' ports begin at 7050 + 10 N.
pub(crate) struct Company {
    number: u16,
    pub(crate) member: Org,
    pub(crate) ordering: Org,
    pub(crate) orderers: Vec<OrdererNode>,
}

impl Company {
    pub(crate) fn new(number: u16, orderers: u16) -> Company {
        let ordering = Org::new(&format!("Orderer{number}MSP"));
        let orderers = (0..orderers).map(|index| OrdererNode::new(&ordering, 10 * number + index));
        let orderers = orderers.collect();
        Company { number, member: Org::new(&format!("Org{number}MSP")), ordering, orderers }
    }

    /// Its manifest, with the companies of these numbers as partners.
    pub(crate) fn manifest(&self, fields: Fields<'_>, partners: &[u16]) -> Manifest {
        let object = |kind: &str, name: &str, spec: String| {
            format!(
                "---\napiVersion: weft.dev/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\n\
                 spec: {{{spec}}}\n"
            )
        };
        let Fields { ordering, channel, chaincode } = fields;
        let own = format!("mspId: {}, replicas: {}", self.ordering.msp_id, self.orderers.len());
        let network = format!("ordering: {{shared: true, {own}, {ordering}}}");
        let mut text = object("LedgerNetwork", "net", network);
        let mut names = Vec::new();
        for number in std::iter::once(&self.number).chain(partners) {
            let name = format!("org{number}");
            let external = if *number == self.number { "" } else { ", external: {}" };
            let spec = format!("networkRef: net, mspId: Org{number}MSP{external}");
            text += &object("Organization", &name, spec);
            names.push(name);
        }
        let channel = format!("networkRef: net, organizations: [{}], {channel}", names.join(", "));
        text += &object("Channel", "supply", channel);
        text += &object("Chaincode", "asset", format!("channelRef: supply, {chaincode}"));
        Manifest::parse(&text).unwrap()
    }

    pub(crate) fn desired(&self, manifest: &Manifest) -> DesiredChannel {
        let network = network_of(manifest);
        let orderer = |(node, stake): (&OrdererNode, &u64)| DesiredOrderer {
            endpoint: node.endpoint.clone(),
            tls_cert: node.tls.cert_pem(),
            identity: node.identity.certificate().pem().into(),
            stake: *stake,
        };
        let orderers = self.orderers.iter().zip(&network.ordering.stakes).map(orderer).collect();
        let members = BTreeMap::from([(self.member.msp_id.clone(), self.as_member())]);
        let msp = self.ordering.msp_config();
        DesiredChannel::new(&network.ordering, &network.channels[0], msp, orderers, members)
    }

    pub(crate) fn as_newcomer(&self) -> Newcomer {
        let ordering = NewOrdering {
            msp_id: self.ordering.msp_id.clone(),
            msp: self.ordering.msp_config(),
            endpoints: self.orderers.iter().map(|node| node.endpoint.clone()).collect(),
        };
        Newcomer {
            msp_id: self.member.msp_id.clone(),
            member: self.as_member(),
            ordering: (!self.orderers.is_empty()).then_some(ordering),
        }
    }

    pub(crate) fn admins(&self) -> [&SigningIdentity; 2] {
        [&self.ordering.admin, &self.member.admin]
    }

    fn as_member(&self) -> DesiredMember {
        DesiredMember { msp: self.member.msp_config(), anchor_peers: Vec::new() }
    }
}

/// A channel that the first company has founded, and to which the others were admitted.
pub(crate) struct Consortium {
    pub(crate) companies: Vec<Company>,
    pub(crate) bundle: Bundle,
}

impl Consortium {
    /// One company for each number of consenters. The `fields` may name only the first one.
    pub(crate) fn new(fields: Fields<'_>, consenters: &[u16]) -> Consortium {
        let companies = (1..).zip(consenters).map(|(number, count)| Company::new(number, *count));
        let companies: Vec<Company> = companies.collect();
        let founder = companies[0].desired(&companies[0].manifest(fields, &[]));
        let first = genesis::config(&founder.profile(NOW).unwrap()).unwrap();
        let mut bundle = Bundle::new(founder.id.clone(), first).unwrap();
        let named = channel_config::apply(&bundle, &founder, &[Edit::Company]).unwrap();
        bundle = updated(&bundle, &named);
        for company in &companies[1..] {
            bundle = updated(&bundle, &shared::admit(&bundle, &company.as_newcomer()).unwrap());
            let own = Fields { ordering: fields.ordering, ..Fields::default() };
            let desired = company.desired(&company.manifest(own, &[]));
            for node in &company.orderers {
                let edit = Edit::AddConsenter(node.endpoint.clone());
                let next = shared::change_consenter(&bundle, &desired, &edit).unwrap();
                bundle = updated(&bundle, &next);
            }
        }
        Consortium { companies, bundle }
    }
}

/// The config that follows by the update to `after`, whoever would have to sign it.
pub(crate) fn updated(bundle: &Bundle, after: &Config) -> Bundle {
    let update = update::compute(bundle.channel_id(), bundle.config(), after).unwrap();
    Bundle::new(bundle.channel_id().clone(), bundle.preview(&update).unwrap().config).unwrap()
}

pub(crate) fn network_of(manifest: &Manifest) -> Network {
    weft_model::validate(manifest).unwrap().remove(0)
}

pub(crate) fn chaincode_of(manifest: &Manifest) -> Chaincode {
    network_of(manifest).channels.remove(0).chaincodes.remove(0)
}

/// The manifest's definition, committed as the first one.
pub(crate) fn committed(manifest: &Manifest) -> QueryChaincodeDefinitionResult {
    let chaincode = chaincode_of(manifest);
    let first = revision(&chaincode, None).unwrap();
    QueryChaincodeDefinitionResult {
        sequence: first.sequence,
        version: chaincode.version,
        validation_parameter: first.policy,
        init_required: chaincode.init_required,
        collections: first.collections,
        ..QueryChaincodeDefinitionResult::default()
    }
}
