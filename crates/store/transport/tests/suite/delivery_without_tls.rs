//! Tests of links without TLS.

use bytes::Bytes;
use quorate_transport::DeliveryGuarantee::{Lossy, Reliable};

use crate::harness::{TestEndpoint, group, message, number, send, within_timeout};

const MESSAGES: u64 = 10_000;

/// Sends many messages in both directions, and asserts that all arrive in order.
async fn exchange(ends: Vec<TestEndpoint>) {
    let both = ends.into_iter().enumerate().map(|(me, mut end)| async move {
        let to = 1 - me as u16;
        let sent = async {
            for at in 0..MESSAGES {
                send(&end.links, to, message(at)).await;
            }
            end.links.flushed().await;
        };
        let received = async {
            for at in 0..MESSAGES {
                let (from, bytes) = end.arrivals.recv().await.expect("the links live");
                assert_eq!((from, number(&bytes)), (to, at));
            }
        };
        tokio::join!(sent, received);
        let counters = end.links.counters(to).expect("there is such a peer");
        assert_eq!(counters.sent_messages.get(), MESSAGES);
        assert_eq!(counters.received_messages.get(), MESSAGES);
        assert_eq!((counters.dialled.get(), counters.dropped_messages.get()), (1, 0));
        assert_eq!((counters.queued_messages.get(), counters.queued_bytes.get()), (0, 0));
        end
    });
    let mut both = both.map(tokio::spawn);
    let (a, b) = (both.next().expect("one"), both.next().expect("another"));
    let (a, b) = within_timeout("all messages arrive", async { tokio::join!(a, b) }).await;
    drop((a.expect("it is well"), b.expect("it is well")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reliable_links_deliver_all_that_is_sent_both_ways() {
    exchange(group(2, Reliable, |_| {}).await).await;
}

#[tokio::test]
async fn lossy_links_lose_nothing_as_long_as_there_is_room() {
    exchange(group(2, Lossy, |_| {}).await).await;
}

#[tokio::test]
async fn every_process_receives_from_every_other_with_its_sender() {
    let mut ends = group(5, Reliable, |_| {}).await;
    for (me, end) in ends.iter().enumerate() {
        for to in (0..5).filter(|to| usize::from(*to) != me) {
            end.links.send(to, message(me as u64)).expect("there is room");
        }
    }
    for (me, end) in ends.iter_mut().enumerate() {
        let mut senders = Vec::new();
        for _ in 0..4 {
            let (from, bytes) =
                within_timeout("it arrives", end.arrivals.recv()).await.expect("it lives");
            assert_eq!(u64::from(from), number(&bytes));
            senders.push(from);
        }
        senders.sort_unstable();
        let others: Vec<u16> = (0..5).filter(|other| usize::from(*other) != me).collect();
        assert_eq!(senders, others);
    }
}

/// p1 floods p0, which keeps what it gets. Its window is then full, and p2 is still heard.
#[tokio::test]
async fn a_peer_that_floods_fills_only_its_own_window() {
    let mut ends = group(3, Reliable, |settings| settings.receive_window = Some(4)).await;
    for at in 0..100 {
        send(&ends[1].links, 0, message(at)).await;
    }
    let mut held = Vec::new();
    for _ in 0..4 {
        held.push(within_timeout("it arrives", ends[0].arrivals.recv()).await.expect("it lives"));
    }
    send(&ends[2].links, 0, message(500)).await;
    for expected in [(2, 500), (1, 4)] {
        let (from, bytes) =
            within_timeout("it arrives", ends[0].arrivals.recv()).await.expect("it lives");
        assert_eq!((from, number(&bytes)), expected);
        held.pop();
    }
}

#[tokio::test]
async fn long_message_is_fragmented_and_stays_in_order() {
    let mut ends = group(2, Reliable, |_| {}).await;
    let long: Bytes = (0..20 << 20).map(|at: u32| (at ^ at >> 11) as u8).collect();
    let (mut to, from) = (ends.pop().expect("two"), ends.pop().expect("two"));
    for bytes in [message(1), long.clone(), message(2), Bytes::new(), message(3)] {
        send(&from.links, 1, bytes).await;
    }
    for expected in [message(1), long, message(2), Bytes::new(), message(3)] {
        let (_, bytes) = within_timeout("it arrives", to.arrivals.recv()).await.expect("it lives");
        assert!(bytes == expected, "{} bytes came where {} were due", bytes.len(), expected.len());
    }
    within_timeout("all is acknowledged", from.links.flushed()).await;
}
