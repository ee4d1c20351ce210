//! Tests of links under cut connections, stalled peers and restarts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_seeds::{seeds, size};
use quorate_transport::DeliveryGuarantee::{self, Lossy, Reliable};
use quorate_transport::{Error, PeerSecurity, Settings};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::certs;
use crate::harness::random_source;
use crate::harness::{
    TestEndpoint, group, listeners, message, number, send, settings, start, until, within_timeout,
};

const MESSAGES: u64 = 10_000;
/// The upper limit on the number of bytes that one direction of a connection carries before the
/// proxy cuts it.
const CUT_AFTER_MAX: u64 = 60_000;

/// A TCP proxy that cuts connections or discards their traffic.
#[derive(Default)]
struct FaultProxy {
    /// True if the proxy cuts connections after a random number of bytes; `blackholes` makes it
    /// discard all traffic.
    cuts: AtomicBool,
    blackholes: AtomicBool,
    /// The number of connections that the proxy has cut; `made` counts those established.
    cut: AtomicU64,
    made: AtomicU64,
}

impl FaultProxy {
    /// Starts forwarding connections to `to`, and returns the proxy's address.
    async fn start(self: &Arc<Self>, to: String, seed: u64) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("it has one").to_string();
        let proxy = self.clone();
        tokio::spawn(async move {
            let mut draw = random_source(seed);
            loop {
                let (near, _) = listener.accept().await.expect("it can accept");
                if let Ok(far) = TcpStream::connect(&to).await {
                    proxy.made.fetch_add(1, SeqCst);
                    let byte_limits = [draw(CUT_AFTER_MAX), draw(CUT_AFTER_MAX)];
                    tokio::spawn(proxy.clone().pass(near, far, byte_limits));
                }
            }
        });
        address
    }

    /// Proxies both directions of a connection until one is cut at its byte limit, which loses the
    /// data in flight.
    async fn pass(self: Arc<Self>, near: TcpStream, far: TcpStream, byte_limits: [u64; 2]) {
        for end in [&near, &far] {
            end.set_nodelay(true).expect("it is a connection");
        }
        let ((near_read, near_write), (far_read, far_write)) =
            (near.into_split(), far.into_split());
        tokio::select! {
            () = self.one_way(near_read, far_write, byte_limits[0]) => {}
            () = self.one_way(far_read, near_write, byte_limits[1]) => {}
        }
    }

    async fn one_way(
        &self,
        mut from: impl AsyncReadExt + Unpin,
        mut to: impl AsyncWriteExt + Unpin,
        byte_limit: u64,
    ) {
        let (mut passed, mut bytes) = (0, [0; 4096]);
        while let Ok(count @ 1..) = from.read(&mut bytes).await {
            passed += count as u64;
            if self.cuts.load(SeqCst) && passed > byte_limit {
                let rest = count - (passed - byte_limit) as usize;
                let _ = to.write_all(&bytes[..rest]).await;
                self.cut.fetch_add(1, SeqCst);
                return;
            }
            if !self.blackholes.load(SeqCst) && to.write_all(&bytes[..count]).await.is_err() {
                return;
            }
        }
    }
}

/// Starts two endpoints that reach each other only through proxies.
async fn behind_proxies(
    seed: u64,
    delivery: DeliveryGuarantee,
    change: impl Fn(&mut Settings),
) -> ([TestEndpoint; 2], [Arc<FaultProxy>; 2]) {
    let (listeners, addresses) = listeners(2);
    let proxies: [Arc<FaultProxy>; 2] = Default::default();
    let mut peers = Vec::new();
    for (at, proxy) in proxies.iter().enumerate() {
        peers.push(proxy.start(addresses[at].clone(), seed + at as u64).await);
    }
    let mut ends = listeners.into_iter().enumerate().map(|(me, listener)| {
        let mut settings = settings(me as u16, &peers, delivery);
        change(&mut settings);
        start(settings, listener, 64).expect("the settings fit")
    });
    let ends = [ends.next().expect("two"), ends.next().expect("two")];
    for end in &ends {
        within_timeout("all are connected", end.links.all_connected()).await;
    }
    (ends, proxies)
}

/// Sends `count` messages and asserts that as many arrive in order.
async fn lose_nothing(mut end: TestEndpoint, to: u16, count: u64) -> TestEndpoint {
    let sent = async {
        for at in 0..count {
            send(&end.links, to, message(at)).await;
        }
        end.links.flushed().await;
    };
    let received = async {
        for at in 0..count {
            let (_, bytes) = end.arrivals.recv().await.expect("the links live");
            assert_eq!(number(&bytes), at, "a message is lost, repeated or out of turn");
        }
    };
    within_timeout("all messages arrive", async { tokio::join!(sent, received) }).await;
    assert!(end.arrivals.try_recv().is_err(), "a message is repeated");
    end
}

async fn cut_and_lose_nothing(seed: u64, count: u64, change: impl Fn(&mut Settings)) {
    let (ends, proxies) = behind_proxies(seed, Reliable, change).await;
    proxies.iter().for_each(|proxy| proxy.cuts.store(true, SeqCst));
    let [a, b] = ends;
    let both = [tokio::spawn(lose_nothing(a, 1, count)), tokio::spawn(lose_nothing(b, 0, count))];
    let mut resent = 0;
    for (me, end) in both.into_iter().enumerate() {
        let end = end.await.expect("it is well");
        let counters = end.links.counters(1 - me as u16).expect("there is such a peer");
        assert_eq!(counters.received_messages.get(), count);
        assert_eq!((counters.dropped_messages.get(), counters.malformed.get()), (0, 0));
        resent += counters.resent_messages.get();
    }
    let cut: u64 = proxies.iter().map(|proxy| proxy.cut.load(SeqCst)).sum();
    assert!(cut > count / 500 && resent > cut, "{cut} connections cut, {resent} messages resent");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reliable_links_lose_repeat_and_reorder_nothing_where_connections_are_cut() {
    for seed in seeds(1, 2) {
        cut_and_lose_nothing(10 * seed, size(MESSAGES / 4, MESSAGES), |_| {}).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reliable_tls_links_survive_cut_connections() {
    let folder = certs::folder(7, 2);
    let change = |settings: &mut Settings| {
        settings.security = PeerSecurity::Tls(certs::load(folder.path(), 7, settings.me));
    };
    cut_and_lose_nothing(77, MESSAGES / 4, change).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lossy_links_never_reorder_or_duplicate_when_connections_are_cut() {
    let (ends, proxies) = behind_proxies(5, Lossy, |_| {}).await;
    proxies.iter().for_each(|proxy| proxy.cuts.store(true, SeqCst));
    let [a, mut b] = ends;
    let last_received = AtomicU64::new(0);
    let dialled = &a.links.counters(1).expect("there is such a peer").dialled;
    let sent = async {
        let mut connected = a.links.connected();
        let mut at = 0;
        // Keep sending until one of the last messages arrives.
        while last_received.load(SeqCst) < MESSAGES {
            connected.wait_for(|connected| connected[1].to).await.expect("the links live");
            let before = dialled.get();
            for _ in 0..50 {
                at += 1;
                a.links.send(1, message(at)).expect("lossy links refuse nothing");
            }
            while last_received.load(SeqCst) < at.min(MESSAGES) && dialled.get() == before {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
    };
    let received = async {
        let (mut last, mut count) = (0, 0);
        while last < MESSAGES {
            let (_, bytes) = b.arrivals.recv().await.expect("the links live");
            let number = number(&bytes);
            assert!(last < number, "{number} after {last}");
            last_received.store(number, SeqCst);
            (last, count) = (number, count + 1);
        }
        count
    };
    let ((), count) =
        within_timeout("the last arrives", async { tokio::join!(sent, received) }).await;
    assert!(count > MESSAGES / 2 && count < MESSAGES, "{count} messages arrived");
    assert!(proxies[1].cut.load(SeqCst) > 2);
}

#[tokio::test]
async fn silent_peer_hits_the_idle_timeout() {
    let quick = |settings: &mut Settings| settings.idle_timeout = Duration::from_millis(300);
    let ([a, mut b], proxies) = behind_proxies(1, Reliable, quick).await;
    proxies[1].blackholes.store(true, SeqCst);
    a.links.send(1, message(1)).expect("there is room");
    let counters = a.links.counters(1).expect("there is such a peer");
    until("the connection is given up", || a.links.last_error(1).is_some()).await;
    let trouble = a.links.last_error(1).expect("there was trouble");
    assert!(trouble.contains("received for 300ms") || trouble.contains("closed"), "{trouble}");
    assert_eq!(counters.queued_messages.get(), 1);
    proxies[1].blackholes.store(false, SeqCst);
    let (_, bytes) = within_timeout("it arrives", b.arrivals.recv()).await.expect("the links live");
    assert_eq!(number(&bytes), 1);
    within_timeout("it is acknowledged", a.links.flushed()).await;
    assert!(counters.dialled.get() > 1 && counters.resent_messages.get() > 0);
}

#[tokio::test]
async fn slow_receiver_causes_backpressure_not_a_timeout() {
    let bytes_max = 300_000;
    let small = |settings: &mut Settings| {
        (settings.queue_bytes, settings.queue_messages) = (bytes_max, 1_000);
        (settings.keepalive, settings.idle_timeout) =
            (Duration::from_millis(20), Duration::from_secs(1));
    };
    let mut ends = group(2, Reliable, small).await;
    let (mut b, a) = (ends.pop().expect("two"), ends.pop().expect("two"));
    let counters = a.links.counters(1).expect("there is such a peer");
    let piece = Bytes::from(vec![7; 10_000]);
    let (mut taken, begun, mut refused) = (0_u64, Instant::now(), 0);
    // Run for longer than the idle timeout.
    while begun.elapsed() < Duration::from_millis(2_200) {
        match a.links.send(1, piece.clone()) {
            Ok(()) => taken += 1,
            Err(Error::Full { to: 1, bytes, .. }) => {
                assert!(bytes <= bytes_max, "{bytes} bytes wait");
                refused += 1;
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            Err(error) => panic!("{error}"),
        }
    }
    assert!(refused > 10 && taken >= 64 + 30, "{taken} taken, {refused} refused");
    assert!(counters.queued_bytes.get() <= bytes_max as u64);
    for _ in 0..taken {
        let (_, bytes) =
            within_timeout("it arrives", b.arrivals.recv()).await.expect("the links live");
        assert_eq!(bytes, piece);
    }
    within_timeout("all is acknowledged", a.links.flushed()).await;
    assert_eq!((counters.dialled.get(), counters.resent_messages.get()), (1, 0));
}

#[tokio::test]
async fn lossy_links_drop_what_a_slow_end_does_not_take_and_count_it() {
    let small = |settings: &mut Settings| settings.queue_messages = 10;
    let mut ends = group(2, Lossy, small).await;
    let (mut b, a) = (ends.pop().expect("two"), ends.pop().expect("two"));
    let counters = a.links.counters(1).expect("there is such a peer");
    let mut sent = 0;
    while counters.dropped_messages.get() < 100 {
        a.links.send(1, message(sent)).expect("lossy links refuse nothing");
        sent += 1;
    }
    assert!(counters.queued_messages.get() <= 10);
    within_timeout("what was taken is written", a.links.flushed()).await;
    let taken = sent - counters.dropped_messages.get();
    let mut last = None;
    for _ in 0..taken {
        let (_, bytes) =
            within_timeout("it arrives", b.arrivals.recv()).await.expect("the links live");
        assert!(last < Some(number(&bytes)));
        last = Some(number(&bytes));
    }
    assert_eq!(counters.queued_messages.get(), 0);
}

/// Restarts the receiver repeatedly while connections are cut. No message may be duplicated or
/// reordered across incarnations. Once an incarnation has received a message, it must not miss any
/// later one.
async fn restart_receiver_repeatedly(seed: u64) {
    let (mut draw, last) = (random_source(seed), MESSAGES / 3);
    let (mut listeners, addresses) = listeners(2);
    let proxy = Arc::<FaultProxy>::default();
    let peers = vec![addresses[0].clone(), proxy.start(addresses[1].clone(), seed).await];
    let (again, own) = (listeners.pop().expect("two"), listeners.pop().expect("two"));
    let few = Settings { queue_messages: 200, ..settings(0, &peers, Reliable) };
    let a = start(few, own, 64).expect("the settings fit");
    proxy.cuts.store(true, SeqCst);
    let last_received = AtomicU64::new(0);
    let sent = async {
        let mut at = 0;
        while last_received.load(SeqCst) < last {
            match a.links.send(1, message(at)) {
                Ok(()) => at += 1,
                Err(_) => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        }
    };
    let received = async {
        let (mut expected, mut lost, mut incarnations) = (0, 0, 0);
        while expected <= last {
            let own = again.try_clone().expect("it can be cloned");
            let mut b = start(settings(1, &peers, Reliable), own, 64).expect("the settings fit");
            let (begun, lifetime) = (expected, 1 + draw(800));
            for at in 0..lifetime {
                let (_, bytes) = b.arrivals.recv().await.expect("the links live");
                let number = number(&bytes);
                assert!(
                    number == expected || number > expected && at == 0,
                    "{number} and not {expected}"
                );
                lost += number - expected;
                expected = number + 1;
            }
            b.links.close().await;
            incarnations += u64::from(expected > begun);
            last_received.store(expected - 1, SeqCst);
        }
        (lost, incarnations)
    };
    let (_, (lost, incarnations)) =
        within_timeout("the last arrives", async { tokio::join!(sent, received) }).await;
    assert!(lost > 0 && lost < last && incarnations > 3, "{lost} lost in {incarnations} lives");
    assert_eq!(a.links.counters(1).expect("a peer").malformed.get(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarting_receiver_gets_no_duplicates() {
    for seed in 0..2 {
        restart_receiver_repeatedly(100 + seed).await;
    }
}

#[tokio::test]
async fn restarted_peer_receives_what_is_sent_after_its_first_message() {
    let (mut listeners, peers) = listeners(2);
    let again = listeners[1].try_clone().expect("it can be cloned");
    let (b, a) = (listeners.pop().expect("two"), listeners.pop().expect("two"));
    let mut a = start(settings(0, &peers, Reliable), a, 64).expect("the settings fit");
    let mut b = start(settings(1, &peers, Reliable), b, 64).expect("the settings fit");
    let first = b.links.incarnation();
    for at in 0..100 {
        send(&a.links, 1, message(at)).await;
        send(&b.links, 0, message(at)).await;
    }
    for end in [&mut a, &mut b] {
        for at in 0..100 {
            let (_, bytes) =
                within_timeout("it arrives", end.arrivals.recv()).await.expect("it lives");
            assert_eq!(number(&bytes), at);
        }
    }
    within_timeout("all is acknowledged", a.links.flushed()).await;
    within_timeout("it ends", b.links.close()).await;
    until("it is missed", || a.links.connected().borrow()[1] == Default::default()).await;
    for at in 100..200 {
        send(&a.links, 1, message(at)).await;
    }
    b = start(settings(1, &peers, Reliable), again, 64).expect("the settings fit");
    assert_ne!(b.links.incarnation(), first);
    // Messages that were never sent survive the restart, and sequence numbers start again.
    send(&b.links, 0, message(0)).await;
    let (_, bytes) = within_timeout("it arrives", a.arrivals.recv()).await.expect("the links live");
    assert_eq!(number(&bytes), 0);
    send(&a.links, 1, message(200)).await;
    for at in 100..=200 {
        let (_, bytes) =
            within_timeout("it arrives", b.arrivals.recv()).await.expect("the links live");
        assert_eq!(number(&bytes), at);
    }
    within_timeout("all is acknowledged", a.links.flushed()).await;
}
