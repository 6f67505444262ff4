//! What clients of the older lifecycle ask.

use prost::Message;
use weft_protos::peer::{ChaincodeData, ChaincodeQueryResponse, Response};

use crate::serving::start_with;
use crate::world::{Draft, World};
use weft_testkit::draft::CHANNEL;

fn listed(response: Response) -> Vec<(String, String)> {
    assert_eq!(response.status, 200, "{}", response.message);
    let found = ChaincodeQueryResponse::decode(response.payload).unwrap();
    found.chaincodes.into_iter().map(|one| (one.name, one.version)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn definitions_and_packages_are_listed() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    let (admin, client) = (world.admin(1), world.client(1));
    assert!(listed(one.call(client, "lscc", &[b"getchaincodes"]).await).is_empty());
    start_with(&world, &[&one, &two], Draft::new("asset"), crate::contracts::contract()).await;
    let asset = [("asset".to_owned(), "1.0".to_owned())];
    for function in ["getchaincodes", "GetChaincodes"] {
        assert_eq!(listed(one.call(client, "lscc", &[function.as_bytes()]).await), asset);
    }
    assert_eq!(listed(one.call_local(admin, "lscc", &[b"getinstalledchaincodes"]).await), asset);
    let refused = one.call_local(client, "lscc", &[b"getinstalledchaincodes"]).await;
    let denied = "access denied for [getinstalledchaincodes]: ";
    assert!(refused.message.starts_with(denied), "{}", refused.message);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_definition_is_given_in_the_older_form() {
    let world = World::new().await;
    let (one, two) = (world.peer(1).await, world.peer(2).await);
    start_with(&world, &[&one, &two], Draft::new("asset"), crate::contracts::contract()).await;
    let client = world.client(2);
    let channel = CHANNEL.as_bytes();
    for function in ["getccdata", "GetChaincodeData"] {
        let found = one.call(client, "lscc", &[function.as_bytes(), channel, b"asset"]).await;
        assert_eq!(found.status, 200, "{}", found.message);
        let data = ChaincodeData::decode(found.payload).unwrap();
        assert_eq!((data.name.as_str(), data.version.as_str()), ("asset", "1.0"));
        assert_eq!((data.escc.as_str(), data.vscc.as_str()), ("escc", "vscc"));
        assert_eq!(data.policy.unwrap().identities.len(), 2);
    }
    let found = one.call(client, "lscc", &[b"getid", channel, b"asset"]).await;
    assert_eq!((found.status, found.payload.as_ref()), (200, b"asset".as_ref()));

    let refusals: [(&[&[u8]], &str); 8] = [
        (&[b"getid", channel, b"none"], "could not find chaincode with name 'none'"),
        (&[b"getid", b"nowhere", b"asset"], "access denied for [getid][nowhere]: "),
        (&[b"getid", channel], "invalid number of arguments to lscc: 2"),
        (&[b"getdepspec", channel, b"asset"], "chaincode asset has no deployment spec"),
        (&[b"getcollectionsconfig", b"asset"], "collections config not defined for chaincode"),
        (&[b"stop"], "invalid function to lscc: stop"),
        (&[b"install", b"x"], "lscc is read-only, install is not supported"),
        (&[b"deploy", channel, b"x"], "lscc is read-only, deploy is not supported"),
    ];
    for (args, expected) in refusals {
        let refused = one.call(client, "lscc", args).await;
        assert_eq!(refused.status, 500);
        assert!(refused.message.starts_with(expected), "{}", refused.message);
    }
}
