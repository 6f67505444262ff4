//! A newcomer's whole manifest, from an invitation and the company's own objects. Pure.
//!
//! The own objects stay as they are written, but for the settings that the members share. Those come
//! from the invitation, so that the manifest is current with the ledger and proposes nothing.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use weft_api::{API_VERSION, CryptoSuite, OrderingSpec, PolicyOverrides, StandingConsent};
use weft_model::Place;
use weft_model::manifest::{Raw, to_document};
use weft_model::membership::{ConsensusOptions, Contract, InvitationFile};
use weft_model::text::escaped;
use weft_plan::consortium::ledger_spec::organization_name;

use crate::answer::CommandError;

/// The longest name of an object, less the room for a number.
const NAME_LENGTH: usize = 36;

/// What the newcomer brings.
#[derive(Clone, Copy)]
pub(crate) struct Wishes<'a> {
    /// Its own objects.
    pub(crate) objects: &'a [Raw],
    /// The directory that their paths are relative to, if that is not the new manifest's.
    pub(crate) directory: Option<&'a Path>,
    /// The name of its Organization.
    pub(crate) name: Option<&'a str>,
    /// The number of its orderers.
    pub(crate) orderers: Option<u32>,
    pub(crate) place: Place,
}

/// A manifest that is not validated yet.
pub(crate) struct Composed {
    pub(crate) text: String,
    /// What its owner should know about it.
    pub(crate) notes: Vec<String>,
}

/// Writes the manifest.
pub(crate) fn compose(
    invitation: &InvitationFile,
    wishes: Wishes<'_>,
) -> Result<Composed, CommandError> {
    let mut organizations = of_kind(wishes.objects, "Organization");
    let mut own = take_own(&mut organizations, wishes.name)?;
    let own_name = name_of(&own);
    let mut network = match of_kind(wishes.objects, "LedgerNetwork").as_slice() {
        [] => object("LedgerNetwork", text(&own, "spec.networkRef").unwrap_or(&own_name)),
        [only] => only.clone(),
        _ => return Err("your manifest has several LedgerNetworks: keep one".into()),
    };
    let network_name = name_of(&network);
    set_default(&mut own, "spec.networkRef", json!(network_name));
    set_default(&mut own, "spec.mspId", json!(default_msp_id(&own_name)));
    check_free(invitation, &own, "spec.mspId")?;

    let (mut channels, other_channels): (Vec<Value>, Vec<Value>) =
        of_kind(wishes.objects, "Channel")
            .into_iter()
            .partition(|channel| name_of(channel) == invitation.channel.as_str());
    match other_channels.is_empty() {
        true => adopt_ordering(&mut network, &own, invitation, wishes.orderers),
        false => keep_ordering(&mut network, invitation, wishes.orderers)?,
    }
    set(&mut network, "spec.ordering.shared", json!(true));
    let ordering_id = "spec.ordering.mspId";
    set_default(&mut network, ordering_id, json!(OrderingSpec::default().msp_id));
    check_free(invitation, &network, ordering_id)?;
    check_tls(&network, invitation)?;

    organizations.insert(0, own);
    let mut members = vec![own_name];
    members.extend(add_partners(&mut organizations, &network_name, invitation));
    let mut channel =
        channels.pop().unwrap_or_else(|| object("Channel", invitation.channel.as_str()));
    set(&mut channel, "spec.organizations", json!(members));
    let mut notes = Vec::new();
    adopt_terms(&mut channel, &network, invitation, &mut notes);

    let mut chaincodes = of_kind(wishes.objects, "Chaincode");
    for chaincode in &mut chaincodes {
        adopt_definition(chaincode, invitation, &mut notes);
        if let Some(directory) = wishes.directory {
            keep_paths(chaincode, directory);
        }
    }
    let missing = missing_chaincodes(&chaincodes, invitation, wishes.place, &mut notes);
    let all = [vec![network], organizations, other_channels, vec![channel], chaincodes].concat();
    let documents: String = all.iter().map(to_document).collect();
    Ok(Composed { text: documents + &missing, notes })
}

/// The objects of a kind, without what an API server has added to them.
fn of_kind(objects: &[Raw], kind: &str) -> Vec<Value> {
    let plain = |raw: &Raw| {
        let mut plain = object(kind, &raw.id.name);
        for path in ["metadata.namespace", "metadata.labels", "metadata.annotations", "spec"] {
            set(&mut plain, path, get(&raw.value, path).clone());
        }
        plain
    };
    objects.iter().filter(|raw| raw.id.kind == kind).map(plain).collect()
}

/// Takes the Organization that joins out of the list, or makes it.
fn take_own(organizations: &mut Vec<Value>, name: Option<&str>) -> Result<Value, CommandError> {
    let here = organizations.iter().filter(|found| get(found, "spec.external").is_null());
    let names: Vec<String> = here.map(name_of).collect();
    let chosen = match (name, names.as_slice()) {
        (Some(name), []) => return Ok(object("Organization", name)),
        (None, []) => {
            return Err("name your company with --name, or its own objects with -f FILE".into());
        }
        (None, [only]) => Some(only.as_str()),
        (name, _) => name,
    };
    let position = organizations.iter().position(|found| text(found, "metadata.name") == chosen);
    let position = position.ok_or_else(|| {
        format!("your manifest has the Organizations {}: choose one with --name", names.join(", "))
    })?;
    Ok(organizations.remove(position))
}

/// `acme-farms` becomes `AcmeFarmsMSP`.
fn default_msp_id(name: &str) -> String {
    let capitalized = |word: &str| {
        let mut letters = word.chars();
        letters
            .next()
            .map(|first| first.to_ascii_uppercase())
            .into_iter()
            .chain(letters)
            .collect::<String>()
    };
    name.split(['-', '.']).map(capitalized).collect::<String>() + "MSP"
}

fn check_free(invitation: &InvitationFile, own: &Value, path: &str) -> Result<(), CommandError> {
    let Some(taken) = invitation.taken.iter().find(|id| text(own, path) == Some(id.as_str()))
    else {
        return Ok(());
    };
    Err(format!(
        "failed to join channel {}: it has an organization {taken} already; choose another --name, \
         or set another {path} of your {}",
        invitation.channel,
        text(own, "kind").unwrap_or_default()
    )
    .into())
}

/// Gives a new network the channel's cryptography and consensus, and orderers under an id of its own.
fn adopt_ordering(
    network: &mut Value,
    own: &Value,
    invitation: &InvitationFile,
    orderers: Option<u32>,
) {
    if invitation.identity_crypto == CryptoSuite::Gm {
        set_default(network, "spec.crypto", json!(CryptoSuite::Gm));
    }
    if is_gm(network) && invitation.tls_crypto == CryptoSuite::P256 {
        set_default(network, "spec.standardTls", json!(true));
    }
    let options = &invitation.terms.ordering;
    let fields = match options {
        ConsensusOptions::Solo => Vec::new(),
        ConsensusOptions::Raft { raft } => vec![("raft", json!(raft))],
        ConsensusOptions::Bft { bft } => vec![("bft", json!(bft))],
        ConsensusOptions::ProofOfStake { bft, max_change } => {
            vec![("bft", json!(bft)), ("stake.maxChange", json!(max_change))]
        }
        ConsensusOptions::Kafka { brokers, topic, replication_factor } => vec![
            ("kafka.brokers", json!(brokers)),
            ("kafka.topic", json!(topic)),
            ("kafka.replicationFactor", json!(replication_factor)),
        ],
        ConsensusOptions::Paxos { paxos } => vec![("paxos", json!(paxos))],
        ConsensusOptions::ProofOfWork { work } => vec![("work", json!(work))],
    };
    set(network, "spec.ordering.consensus", json!(options)["consensus"].clone());
    for (field, value) in fields {
        set(network, &format!("spec.ordering.{field}"), value);
    }
    let replicas = "spec.ordering.replicas";
    match orderers {
        Some(count) => set(network, replicas, json!(count)),
        None => set_default(network, replicas, json!(u32::from(invitation.terms.shares_ordering))),
    }
    // Every company that names no id would have the same one.
    if text(network, "spec.ordering.mspId").is_none_or(|id| id == OrderingSpec::default().msp_id) {
        let company = text(own, "spec.mspId").unwrap_or_default().trim_end_matches("MSP");
        set(network, "spec.ordering.mspId", json!(format!("{company}OrdererMSP")));
    }
}

/// A network has one ordering service for all its channels, so joining must not change it.
fn keep_ordering(
    network: &mut Value,
    invitation: &InvitationFile,
    orderers: Option<u32>,
) -> Result<(), CommandError> {
    let own: Option<OrderingSpec> = serde_json::from_value(get(network, "spec.ordering").clone())?;
    let mut own = own.unwrap_or_default();
    let consensus = json!(invitation.terms.ordering)["consensus"].take();
    // Only the running network knows its type then, and refuses a manifest with another.
    if own.shared && own.consensus.is_none() {
        own.consensus = serde_json::from_value(consensus.clone())?;
    }
    let has_options = ConsensusOptions::of(&own).as_ref() == Some(&invitation.terms.ordering);
    if has_options && orderers.is_none_or(|count| count == own.replicas) {
        set(network, "spec.ordering.consensus", consensus);
        return Ok(());
    }
    Err(format!(
        "failed to join channel {}: it needs other orderers than the other Channels of LedgerNetwork \
         {} have; join with a LedgerNetwork of its own",
        invitation.channel,
        name_of(network)
    )
    .into())
}

fn is_gm(network: &Value) -> bool {
    text(network, "spec.crypto") == Some("GM")
}

/// This is known before CAs exist, which could not be changed afterwards.
fn check_tls(network: &Value, invitation: &InvitationFile) -> Result<(), CommandError> {
    let has_gm_tls = is_gm(network) && get(network, "spec.standardTls").as_bool() != Some(true);
    if has_gm_tls == (invitation.tls_crypto == CryptoSuite::Gm) {
        return Ok(());
    }
    Err(format!(
        "failed to join channel {}: its nodes use TLS of {}; leave crypto and standardTls out of \
         your LedgerNetwork",
        invitation.channel, invitation.tls_crypto
    )
    .into())
}

/// Adds an Organization for each member that has none. Returns the members' names.
fn add_partners(
    organizations: &mut Vec<Value>,
    network: &str,
    invitation: &InvitationFile,
) -> Vec<String> {
    let mut names = Vec::new();
    for msp_id in &invitation.members {
        let is_it = |found: &&Value| text(found, "spec.mspId") == Some(msp_id.as_str());
        if let Some(known) = organizations.iter().find(is_it) {
            names.push(name_of(known));
            continue;
        }
        let mut taken: BTreeSet<String> = organizations.iter().map(name_of).collect();
        taken.insert(format!("{network}-orderer"));
        let name = free_name(&organization_name(msp_id), &taken);
        let mut partner = object("Organization", &name);
        let spec = json!({"networkRef": network, "mspId": msp_id.as_str(), "external": {}});
        set(&mut partner, "spec", spec);
        organizations.push(partner);
        names.push(name);
    }
    names
}

/// `wanted`, or the same with the first number that makes it differ from these.
fn free_name(wanted: &str, taken: &BTreeSet<String>) -> String {
    let stem: String = wanted.chars().take(NAME_LENGTH).collect();
    let stem = stem.trim_end_matches(['-', '.']);
    let numbered = (2..taken.len() + 2).map(|number| format!("{stem}-{number}"));
    let mut names = std::iter::once(wanted.to_owned()).chain(numbered);
    names.find(|name| !taken.contains(name)).unwrap_or_default()
}

fn adopt_terms(
    channel: &mut Value,
    network: &Value,
    invitation: &InvitationFile,
    notes: &mut Vec<String>,
) {
    let terms = &invitation.terms;
    set_default(channel, "spec.networkRef", json!(name_of(network)));
    set(channel, "spec.invitation", json!(invitation.location));
    set(channel, "spec.batch", json!(terms.batch));
    let has_other_crypto = is_gm(network) != (terms.crypto == CryptoSuite::Gm);
    set(channel, "spec.crypto", json!(has_other_crypto.then_some(terms.crypto)));
    let has_policies = terms.policies != PolicyOverrides::default();
    set(channel, "spec.policies", json!(has_policies.then_some(&terms.policies)));
    set(channel, "spec.acls", json!((!terms.acls.is_empty()).then_some(&terms.acls)));
    if get(network, "spec.ordering.replicas").as_u64() != Some(0) {
        set(channel, "spec.standingConsent", json!(StandingConsent::Consenters));
        notes.push(format!(
            "Channel {} has `standingConsent: Consenters`: your company signs, without being asked, \
             when another one changes its own consenters within its seats",
            invitation.channel
        ));
    }
}

/// The name of a Chaincode on its channel.
fn contract_name(chaincode: &Value) -> String {
    text(chaincode, "spec.name").map_or_else(|| name_of(chaincode), str::to_owned)
}

fn is_on_channel(chaincode: &Value, invitation: &InvitationFile) -> bool {
    text(chaincode, "spec.channelRef") == Some(invitation.channel.as_str())
}

/// Gives an own Chaincode the committed definition of its name.
fn adopt_definition(chaincode: &mut Value, invitation: &InvitationFile, notes: &mut Vec<String>) {
    set_default(chaincode, "spec.channelRef", json!(invitation.channel.as_str()));
    if !is_on_channel(chaincode, invitation) {
        return;
    }
    let name = contract_name(chaincode);
    let Some(contract) = invitation.terms.contracts.iter().find(|found| found.name == name) else {
        notes.push(format!("the channel has no chaincode {name}, so your company will propose it"));
        return;
    };
    if let Some(version) = text(chaincode, "spec.version").filter(|own| *own != contract.version) {
        notes.push(escaped(&format!(
            "the channel has version {} of {name}, not {version}: check that your program is that one",
            contract.version
        )));
    }
    define(chaincode, contract);
}

fn define(chaincode: &mut Value, contract: &Contract) {
    let collections = Some(&contract.collections).filter(|all| !all.is_empty());
    set(chaincode, "spec.version", json!(contract.version));
    set(chaincode, "spec.endorsementPolicy", json!(contract.endorsement_policy));
    set(chaincode, "spec.collections", json!(collections));
    set(chaincode, "spec.collectionsConfig", Value::Null);
    set(chaincode, "spec.initRequired", json!(contract.init_required.then_some(true)));
    if !contract.init_required {
        set(chaincode, "spec.init", Value::Null);
    }
}

/// Keeps a Chaincode's paths pointing where they did, in a manifest of another directory.
fn keep_paths(chaincode: &mut Value, directory: &Path) {
    let is_bare_name = |command: &[Value]| match command {
        [program] => program.as_str().is_some_and(|name| !name.contains('/')),
        _ => false,
    };
    if get(chaincode, "spec.command").as_array().is_some_and(|command| !is_bare_name(command)) {
        set_default(chaincode, "spec.workingDir", json!("."));
    }
    for path in ["spec.source", "spec.workingDir", "spec.collectionsConfig"] {
        let Some(relative) = text(chaincode, path) else { continue };
        let whole = directory.join(relative).components().as_path().display().to_string();
        set(chaincode, path, json!(whole));
    }
}

/// A commented Chaincode for each contract that has none.
fn missing_chaincodes(
    own: &[Value],
    invitation: &InvitationFile,
    place: Place,
    notes: &mut Vec<String>,
) -> String {
    let on_channel = own.iter().filter(|chaincode| is_on_channel(chaincode, invitation));
    let present: BTreeSet<String> = on_channel.map(contract_name).collect();
    let mut taken: BTreeSet<String> = own.iter().map(name_of).collect();
    let mut comments = String::new();
    for contract in
        invitation.terms.contracts.iter().filter(|contract| !present.contains(&contract.name))
    {
        let name = free_name(&object_name(&contract.name), &taken);
        let mut chaincode = object("Chaincode", &name);
        set(&mut chaincode, "spec.channelRef", json!(invitation.channel.as_str()));
        set(&mut chaincode, "spec.name", json!((contract.name != name).then_some(&contract.name)));
        define(&mut chaincode, contract);
        match place {
            Place::Machine => set(&mut chaincode, "spec.source", json!("path/to/your/source")),
            Place::Cluster => set(&mut chaincode, "spec.image", json!("your.registry/your-image")),
        }
        comments += &format!("\n## To endorse {name}, uncomment this and name your own program.\n");
        for line in to_document(&chaincode).lines() {
            comments += &format!("# {line}\n");
        }
        notes.push(format!(
            "your peers do not endorse {name} until you fill in its commented Chaincode in the manifest"
        ));
        taken.insert(name);
    }
    comments
}

/// A valid name for the Chaincode of a contract.
fn object_name(contract: &str) -> String {
    let words = contract.split(|sign: char| !sign.is_ascii_alphanumeric());
    let mut words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    if !words.first().is_some_and(|word| word.starts_with(|sign: char| sign.is_ascii_alphabetic()))
    {
        words.insert(0, "contract");
    }
    let name: String = words.join("-").to_ascii_lowercase().chars().take(NAME_LENGTH).collect();
    name.trim_end_matches('-').to_owned()
}

/// An object with an empty spec.
pub(crate) fn object(kind: &str, name: &str) -> Value {
    json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": {}})
}

fn name_of(object: &Value) -> String {
    text(object, "metadata.name").unwrap_or_default().to_owned()
}

/// The value at a path such as `spec.ordering`; null if there is none.
fn get<'a>(object: &'a Value, path: &str) -> &'a Value {
    path.split('.').fold(object, |value, name| &value[name])
}

fn text<'a>(object: &'a Value, path: &str) -> Option<&'a str> {
    get(object, path).as_str()
}

/// Null removes the field.
pub(crate) fn set(object: &mut Value, path: &str, value: Value) {
    if !object.is_object() {
        *object = json!({});
    }
    match path.split_once('.') {
        Some((name, rest)) => set(&mut object[name], rest, value),
        None if value.is_null() => drop(object.as_object_mut().map(|fields| fields.remove(path))),
        None => object[path] = value,
    }
}

fn set_default(object: &mut Value, path: &str, value: Value) {
    if get(object, path).is_null() {
        set(object, path, value);
    }
}
