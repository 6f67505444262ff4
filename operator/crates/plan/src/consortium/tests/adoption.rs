//! A channel that is older than its manifest, and has only one owner.

use weft_config::genesis::{self, PolicyRule};
use weft_config::{Bundle, edit};
use weft_model::channel_config::{self, DesiredChannel, Edit};
use weft_protos::msp::FabricMspConfig;
use weft_testkit::Org;
use weft_testkit::clock::NOW;

use crate::consortium::Review;
use crate::consortium::fixture::{Company, Fields, updated};
use crate::consortium::settings::Setting;

const RESOURCE: &str = "peer/Propose";

fn desired(company: &Company, channel: &str) -> DesiredChannel {
    let fields = Fields { ordering: "consensus: Raft", channel, ..Fields::default() };
    company.desired(&company.manifest(fields, &[]))
}

/// The channel has a policy, an ACL, a listed administrator and a second CA that no manifest names.
fn older_channel(company: &Company) -> Bundle {
    let profile = desired(company, "").profile(NOW).unwrap();
    let first = Bundle::new(desired(company, "").id, genesis::config(&profile).unwrap()).unwrap();
    let mut config = first.config().clone();
    let mut msp = FabricMspConfig {
        admins: vec![company.member.client.certificate().pem().into()],
        ..company.member.msp_config()
    };
    msp.root_certs.extend(Org::new("Org1MSP").msp_config().root_certs);
    edit::set_msp(&mut config, &company.member.msp_id, &msp).unwrap();
    edit::set_acl(&mut config, RESOURCE, Some("Admins")).unwrap();
    let rule = PolicyRule::parse("ALL Endorsement").unwrap();
    edit::set_policy(&mut config, "/Channel/Application", "Endorsement", &rule).unwrap();
    updated(&first, &config)
}

#[test]
fn what_the_manifest_omits_stays_until_it_is_named_and_edited() {
    let company = Company::new(1, 1);
    let bundle = older_channel(&company);
    let review = |channel: &str, last: Option<&Review>| {
        let last = last.map(|last| &last.record);
        Review::of(&bundle, &desired(&company, channel), &company.admins(), last, NOW).unwrap()
    };
    let acl = Edit::Acl(RESOURCE.to_owned());
    assert!(review("", None).direct.contains(&acl), "a manifest decides all of its own channel");

    let first = review("adopted: true", None);
    assert_eq!(first.direct, []);
    assert!(first.behind.contains(&Setting::Acl(RESOURCE.to_owned())), "{first:?}");
    assert!(first.behind.contains(&Setting::Policy("Endorsement")), "{first:?}");
    assert_eq!(review("", Some(&first)).direct, [], "the record remembers the adoption");

    let named = review(&format!("acls: {{{RESOURCE}: Admins}}"), Some(&first));
    assert_eq!(named.direct, []);
    assert_eq!(review("", Some(&named)).direct, [acl]);
}

#[test]
fn an_msp_only_gains_revocations() {
    let mut company = Company::new(1, 1);
    let bundle = older_channel(&company);
    let user = company.member.identity("user", weft_msp::NodeRole::Client);
    company.member.revoke(&[user.certificate().clone()]);
    let desired = desired(&company, "adopted: true");
    let review = Review::of(&bundle, &desired, &company.admins(), None, NOW).unwrap();
    assert_eq!(review.direct, [Edit::Msp(company.member.msp_id.clone())]);

    let after =
        updated(&bundle, &channel_config::apply(&bundle, &desired, &review.direct).unwrap());
    let msp = |bundle: &Bundle| {
        bundle.application().unwrap().org_of(&company.member.msp_id).unwrap().org.msp.clone()
    };
    let revocation_list = company.member.msp_config().revocation_list;
    assert_eq!(msp(&after), FabricMspConfig { revocation_list, ..msp(&bundle) });
}

#[test]
fn a_channel_that_other_orderers_began_counts_as_adopted() {
    let company = Company::new(1, 1);
    let own = desired(&company, "");
    let begun_by = |desired: &DesiredChannel| {
        Bundle::new(own.id.clone(), genesis::config(&desired.profile(NOW).unwrap()).unwrap())
    };
    assert!(!own.has_other_founder(&begun_by(&own).unwrap()));
    assert!(own.has_other_founder(&begun_by(&desired(&Company::new(2, 1), "")).unwrap()));
}
