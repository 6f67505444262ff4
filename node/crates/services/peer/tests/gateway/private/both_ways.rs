//! Two peers have one stream for everything, whichever of them has opened it.

use weft_endorsing::gossip::message;
use weft_protos::gossip::gossip_message::Content;
use weft_testkit::draft::CHANNEL;
use weft_types::ChannelId;

use super::fake::{self, Fake};
use super::hostile::{digest, payload};
use super::{asking, implicit, meet, only, push, quick, start, wanted};
use crate::node::{Node, Setup, until};
use crate::world::World;

/// The other side pushes and pulls on the stream that this one has opened, as Fabric's peers do.
#[tokio::test(flavor = "multi_thread")]
async fn a_stream_is_used_in_both_directions() {
    let world = World::new().await;
    let (fake, address) = Fake::listen(&world, 2, fake::takes).await;
    let setup = Setup { also_known: vec![address], ..quick() };
    let a = Node::start_on(&world, 1, "peer0", &[], setup).await;
    a.sees(2).await;
    let sent = push(asking(implicit(2), 1, 1), "there");
    assert_eq!(a.pushes(&sent).await, Ok(()));
    assert_eq!(fake.asked(), 1);
    let channel = ChannelId::new(CHANNEL).unwrap();
    let received = push(implicit(1), "here");
    let request = message::private_data(5, &channel, payload(&received));
    let Some(Content::Ack(ack)) = fake.ask(5, request).await else { panic!("no acknowledgement") };
    assert_eq!(ack.error, "");
    assert!(a.has(&received));
    let held = push(implicit(2), "held");
    a.keep(&held);
    let request = message::private_request(6, &channel, vec![digest(&wanted(&held, 0, &[]))]);
    let Some(Content::PrivateRes(answer)) = fake.ask(6, request).await else { panic!("no values") };
    assert_eq!(answer.elements[0].payload, only(&held.writes));
    assert_eq!(fake.streams(), 1);
}

/// A peer that cannot be reached is a full member, as it has opened a stream itself.
#[tokio::test(flavor = "multi_thread")]
async fn pushes_are_acknowledged_on_the_stream_of_the_other_side() {
    let world = World::new().await;
    let a = start(&world, 1, "peer0", &[]).await;
    let fake = Fake::start(&world, 2, "fake", &a, fake::takes).await;
    a.sees(2).await;
    let sent = push(asking(implicit(2), 1, 1), "value");
    assert_eq!(a.pushes(&sent).await, Ok(()));
    assert_eq!(fake.asked(), 1);
}

/// Peers that begin to talk at the same moment can open a stream each; nothing is lost then, nor when one
/// of them ends.
#[tokio::test(flavor = "multi_thread")]
async fn peers_that_call_each_other_at_once_lose_nothing() {
    let world = World::new().await;
    let a = start(&world, 1, "peer0", &[]).await;
    let b = start(&world, 2, "peer0", &[]).await;
    // They learn of each other at about the same time.
    let c = start(&world, 1, "peer1", &[&a, &b]).await;
    let d = start(&world, 2, "peer1", &[&a, &b]).await;
    meet(&[&a, &b, &c, &d]).await;
    for round in 0..20 {
        let of = |org| push(asking(implicit(org), 2, 2), format!("{round}"));
        let (to_two, to_one) = (of(2), of(1));
        let pushed = tokio::join!(c.pushes(&to_two), d.pushes(&to_one));
        assert_eq!(pushed, (Ok(()), Ok(())), "round {round}");
        until(|| b.has(&to_two) && a.has(&to_one)).await;
        let wanted = [wanted(&to_one, 0, &[&a]), wanted(&to_two, 0, &[&b])];
        let pulled = tokio::join!(c.pulls(&wanted[..1]), d.pulls(&wanted[1..]));
        assert_eq!(pulled, (only(&to_one.writes), only(&to_two.writes)), "round {round}");
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
}
