//! Rules of Fabric that the validator does not implement.

use bytes::Bytes;
use prost::Message;
use weft_config::capabilities::Scope;
use weft_config::{Bundle, edit};
use weft_ledger::Version;
use weft_ledger::state::VersionedValue;
use weft_msp::policy::dsl;
use weft_protos::peer::ChaincodeData;
use weft_testkit::definition::{definition, entries};
use weft_testkit::draft::{CHAINCODE, Draft};
use weft_types::ValidationCode::{self, *};
use weft_validation::lifecycle::NAMESPACE;
use weft_validation::{
    CheckedBlock, ForeignRule, OnForeignRule, ValidateError, Validator, transaction,
};

use crate::support::World;

type Verdict = Result<ValidationCode, ForeignRule>;

fn verdict(world: &World, draft: &Draft, on_foreign: OnForeignRule) -> Verdict {
    let transactions = transaction::check_all(&world.bundle, [draft.raw()]);
    let block = CheckedBlock { number: 9, bundle: &world.bundle, transactions: &transactions };
    match Validator::new(on_foreign).validate(block, world.before()) {
        Ok(validated) => Ok(validated.codes[0]),
        Err(ValidateError::Foreign { tx_id, rule }) => {
            assert_eq!(tx_id, draft.id());
            Err(rule)
        }
        Err(error) => panic!("{error}"),
    }
}

#[track_caller]
fn check(world: &World, draft: &Draft, expected: &Verdict, by_default_rules: ValidationCode) {
    assert_eq!(verdict(world, draft, OnForeignRule::Refuse), *expected);
    assert_eq!(verdict(world, draft, OnForeignRule::ApplyDefault), Ok(by_default_rules));
}

fn with_capability(scope: Scope, name: &str) -> World {
    let mut world = World::new();
    let mut config = world.bundle.config().clone();
    edit::set_capabilities(&mut config, scope, &[name.to_owned()].into()).unwrap();
    world.bundle = Bundle::new(world.bundle.channel_id().clone(), config).unwrap();
    world
}

fn put(world: &mut World, namespace: &str, key: &str, value: Bytes) {
    let value = VersionedValue { value, metadata: Bytes::new(), version: Version::new(0, 0) };
    world.state.public.insert((namespace.to_owned(), key.to_owned()), value);
}

fn define_by_lscc(world: &mut World, name: &str, plugin: &str) {
    let old = ChaincodeData {
        name: name.to_owned(),
        vscc: plugin.to_owned(),
        policy: Some(dsl::parse("OR('Org2MSP.peer')").unwrap()),
        ..Default::default()
    };
    put(world, "lscc", name, old.encode_to_vec().into());
}

fn plugin(chaincode: &str) -> Verdict {
    Err(ForeignRule::Plugin { chaincode: chaincode.to_owned(), plugin: "own".to_owned() })
}

#[test]
fn an_old_application_capability_gives_no_result() {
    let world = with_capability(Scope::Application, "V1_4_2");
    let mut draft = world.draft();
    check(&world, &draft, &Err(ForeignRule::OldValidation), Valid);
    // All versions check the creator alike.
    draft.creator = weft_testkit::Org::new("Org1MSP").client;
    check(&world, &draft, &Ok(BadCreatorSignature), BadCreatorSignature);
}

#[test]
fn an_old_channel_capability_gives_no_result_for_newer_roles() {
    let world = with_capability(Scope::Channel, "V1_4_2");
    let found = verdict(&world, &world.draft(), OnForeignRule::Refuse);
    assert!(matches!(found, Err(ForeignRule::OldRoles(_))), "{found:?}");
    let world = with_capability(Scope::Channel, "V1_4_3");
    check(&world, &world.draft(), &Ok(Valid), Valid);
}

#[test]
fn an_old_definition_gives_no_result_for_an_endorsed_transaction() {
    let mut world = World::new();
    define_by_lscc(&mut world, "old", "vscc");
    let foreign = Err(ForeignRule::OldDefinition("old".to_owned()));

    let mut draft = world.draft();
    draft.set.read("old", "key", None);
    check(&world, &draft, &Ok(Valid), Valid);
    draft.set.write_hash("old", "secrets", "key");
    check(&world, &draft, &foreign, InvalidChaincode);

    let mut draft = world.draft();
    draft.set = Default::default();
    draft.invoke("old");
    check(&world, &draft, &foreign, InvalidChaincode);
    draft.endorsers.pop();
    check(&world, &draft, &Ok(EndorsementPolicyFailure), InvalidChaincode);

    define_by_lscc(&mut world, "old", "own");
    check(&world, &draft, &plugin("old"), InvalidChaincode);
}

#[test]
fn a_new_definition_replaces_an_old_one() {
    let mut world = World::new();
    define_by_lscc(&mut world, CHAINCODE, "own");
    check(&world, &world.draft(), &Ok(Valid), Valid);
}

#[test]
fn a_plugin_gives_no_result_whoever_endorsed() {
    let mut world = World::new();
    let mut custom = definition("custom", "OR('Org2MSP.peer')");
    custom.parameters.validation_plugin = "own".to_owned();
    for (key, value) in entries(&custom) {
        put(&mut world, NAMESPACE, &key, value);
    }
    check(&world, &world.draft(), &Ok(Valid), Valid);

    let mut draft = world.draft();
    draft.set = Default::default();
    draft.invoke("custom");
    check(&world, &draft, &plugin("custom"), Valid);
    draft.endorsers.clear();
    check(&world, &draft, &plugin("custom"), EndorsementPolicyFailure);
}
