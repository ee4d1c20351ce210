//! Tests of handshake refusals and of invalid settings and addresses.

use std::net::TcpListener;
use std::sync::Arc;

use bytes::Bytes;
use quorate_transport::protocol::handshake::{HandshakeRefusal, LogIdAndLength};
use quorate_transport::{DeliveryGuarantee, DialOutcome, Error, HandshakeHooks, Settings};

use crate::harness::{group, listeners, settings, start, until};

/// Starts two endpoints, the second with changed settings, and asserts that both report a refusal
/// containing `expected`.
async fn assert_mutual_refusal(change: impl Fn(&mut Settings), expected: &str) {
    let (listeners, peers) = listeners(2);
    let mut ends = Vec::new();
    for (me, listener) in listeners.into_iter().enumerate() {
        let mut settings = settings(me as u16, &peers, DeliveryGuarantee::Reliable);
        if me == 1 {
            change(&mut settings);
        }
        ends.push(start(settings, listener, 1).expect("the settings fit"));
    }
    for (me, end) in ends.iter().enumerate() {
        let links = &end.links;
        let there = 1 - me as u16;
        until("the one that dials is told", || {
            links
                .last_error(there)
                .is_some_and(|why| why.contains(expected) && why.contains("refused by"))
        })
        .await;
        until("the other one says so too", || {
            links.last_listener_error().is_some_and(|why| why.contains(expected))
        })
        .await;
        let counters = links.counters(there).expect("there is such a peer");
        assert_eq!((counters.dialled.get(), counters.accepted.get()), (0, 0));
        assert!(counters.failed.get() > 0 && links.listener_counters().refused.get() > 0);
        assert_eq!(links.connected().borrow()[usize::from(there)], Default::default());
    }
}

#[tokio::test]
async fn another_cluster_is_refused() {
    assert_mutual_refusal(|settings| settings.cluster = 0xa8, "00000000000000a8").await;
}

#[tokio::test]
async fn another_configuration_is_refused_and_both_are_told() {
    assert_mutual_refusal(|settings| settings.fingerprint = 0xb7, "00000000000000b7").await;
    assert_mutual_refusal(|settings| settings.fingerprint = 0xb7, "000000000000000b").await;
}

#[tokio::test]
async fn different_delivery_guarantee_is_refused() {
    assert_mutual_refusal(
        |settings| settings.delivery = DeliveryGuarantee::Lossy,
        "give both the same",
    )
    .await;
}

#[tokio::test]
async fn another_process_than_the_one_that_is_wanted_is_refused() {
    let (listeners, mut peers) = listeners(3);
    peers.swap(1, 2);
    let mut ends = Vec::new();
    for (me, listener) in listeners.into_iter().enumerate() {
        let settings = settings(me as u16, &peers, DeliveryGuarantee::Lossy);
        ends.push(start(settings, listener, 1).expect("the settings fit"));
    }
    let expected = "p1 was wanted, and p2 is there";
    until("it is told", || ends[0].links.last_error(1).is_some_and(|why| why.contains(expected)))
        .await;
    let said = || ends[2].links.last_listener_error().is_some_and(|why| why.contains(expected));
    until("it is said there", said).await;
    assert_eq!(ends[0].links.counters(1).expect("a peer").dialled.get(), 0);
}

#[tokio::test]
async fn without_certificates_only_loopback_addresses_are_allowed() {
    let (mut own, peers) = listeners(1);
    let own = own.pop().expect("one");
    let elsewhere = vec![peers[0].clone(), "192.0.2.1:4000".into()];
    let refused = start(settings(0, &elsewhere, DeliveryGuarantee::Lossy), own, 1).err();
    assert!(matches!(refused, Some(Error::Plain { .. })));
    let error = refused.expect("it is refused").to_string();
    assert!(error.contains("192.0.2.1:4000 is not a loopback address"), "{error}");
    let everywhere = TcpListener::bind("0.0.0.0:0").expect("a free port");
    let refused = start(settings(0, &peers, DeliveryGuarantee::Lossy), everywhere, 1).err();
    assert!(matches!(refused, Some(Error::Plain { .. })));
}

#[tokio::test]
async fn invalid_settings_and_unknown_recipients_are_rejected() {
    let refused = |change: fn(&mut Settings)| {
        let (mut own, peers) = listeners(1);
        let mut settings = settings(0, &peers, DeliveryGuarantee::Reliable);
        change(&mut settings);
        start(settings, own.pop().expect("one"), 1).err().expect("it is refused").to_string()
    };
    assert!(refused(|settings| settings.me = 1).contains("is out of range"));
    assert!(refused(|settings| settings.idle_timeout = settings.keepalive).contains("idle"));
    let short = |settings: &mut Settings| settings.message_max = 10;
    let ends = group(2, DeliveryGuarantee::Reliable, short).await;
    let sent = |to, bytes| ends[0].links.send(to, Bytes::from(vec![0; bytes]));
    assert!(matches!(sent(0, 1), Err(Error::NoPeer { to: 0, n: 2 })));
    assert!(matches!(sent(2, 1), Err(Error::NoPeer { to: 2, n: 2 })));
    assert!(matches!(sent(1, 11), Err(Error::TooLong { bytes: 11, max: 10 })));
    sent(1, 10).expect("it is not too long");
}

#[test]
fn links_say_that_they_need_a_runtime() {
    let (mut own, peers) = listeners(1);
    let refused =
        start(settings(0, &peers, DeliveryGuarantee::Lossy), own.pop().expect("one"), 1).err();
    assert!(matches!(refused, Some(Error::NoRuntime)));
}

/// Handshake hooks that answer every peer's log with a fixed result.
#[derive(Debug)]
struct FixedLogCheck {
    own: LogIdAndLength,
    refuses: Option<HandshakeRefusal>,
}

impl HandshakeHooks for FixedLogCheck {
    fn own_log(&self) -> LogIdAndLength {
        self.own
    }

    fn check_peer_log(&self, _: u16, _: LogIdAndLength) -> Result<(), HandshakeRefusal> {
        self.refuses.map_or(Ok(()), Err)
    }
}

/// p0 refuses p1 for a rolled-back log, a removal or a replaced log, and both report the same
/// reason. p1 still accepts p0.
#[tokio::test]
async fn replaced_or_rolled_back_log_is_refused_with_a_reason() {
    for (why, expected) in [
        (
            HandshakeRefusal::OlderLog { from: 1, has: 5, had: 9 },
            "the log of p1 has 5 batches and had 9",
        ),
        (HandshakeRefusal::Removed { from: 1 }, "p1 is no member of the cluster any more"),
        (HandshakeRefusal::OtherLog { from: 1 }, "the log of p1 is not the one that p1 had"),
    ] {
        let (listeners, peers) = listeners(2);
        let mut ends = Vec::new();
        for (me, listener) in listeners.into_iter().enumerate() {
            let mut settings = settings(me as u16, &peers, DeliveryGuarantee::Lossy);
            let own = LogIdAndLength { log: 7, batches: 5 };
            let refuses = Some(why).filter(|_| me == 0);
            settings.hooks = Some(Arc::new(FixedLogCheck { own, refuses }));
            ends.push(start(settings, listener, 1).expect("the settings fit"));
        }
        let mut answers = ends[1].links.dial_outcomes();
        let told = answers.wait_for(|answers| answers[0] == DialOutcome::Refused(why)).await;
        drop(told.expect("the links live"));
        assert!(ends[1].links.last_error(0).expect("it is refused").contains(expected));
        assert!(ends[0].links.last_listener_error().expect("it refuses").contains(expected));
        let mut answers = ends[0].links.dial_outcomes();
        drop(
            answers
                .wait_for(|answers| answers[1] == DialOutcome::Accepted)
                .await
                .expect("they live"),
        );
    }
}
