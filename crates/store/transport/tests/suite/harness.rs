//! Test helpers that start linked endpoints and wait for events.

use std::future::Future;
use std::net::TcpListener;
use std::time::Duration;

use bytes::Bytes;
use quorate_transport::{
    DeliveryGuarantee, Error, PeerLinks, PeerSecurity, ReceivedMessage, Settings,
};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64;
use tokio::sync::mpsc::{self, Receiver};

/// The timeout of each wait, over a hundred times longer than any should take.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The links of one process, with the channel of its received messages.
pub(crate) struct TestEndpoint {
    pub(crate) links: PeerLinks,
    pub(crate) arrivals: Receiver<ReceivedMessage>,
}

/// Binds `n` listeners to free ports, and returns them with their addresses.
pub(crate) fn listeners(n: usize) -> (Vec<TcpListener>, Vec<String>) {
    let all: Vec<TcpListener> =
        (0..n).map(|_| TcpListener::bind("127.0.0.1:0").expect("a free port")).collect();
    let address = |one: &TcpListener| one.local_addr().expect("it has one").to_string();
    let addresses = all.iter().map(address).collect();
    (all, addresses)
}

/// Returns settings with frequent keepalives and an idle timeout long enough for a busy machine.
pub(crate) fn settings(me: u16, peers: &[String], delivery: DeliveryGuarantee) -> Settings {
    Settings {
        cluster: 7,
        fingerprint: 11,
        keepalive: Duration::from_millis(50),
        idle_timeout: Duration::from_secs(20),
        ..Settings::new(me, peers.to_vec(), delivery, PeerSecurity::Plain)
    }
}

/// Starts one endpoint whose receive channel holds `capacity` messages.
pub(crate) fn start(
    settings: Settings,
    listener: TcpListener,
    capacity: usize,
) -> Result<TestEndpoint, Error> {
    let (sender, arrivals) = mpsc::channel(capacity);
    Ok(TestEndpoint { links: PeerLinks::start(settings, listener, sender)?, arrivals })
}

/// Starts `n` endpoints and waits until all are connected.
pub(crate) async fn group(
    n: usize,
    delivery: DeliveryGuarantee,
    change: impl Fn(&mut Settings),
) -> Vec<TestEndpoint> {
    let (listeners, peers) = listeners(n);
    let mut ends = Vec::new();
    for (me, listener) in listeners.into_iter().enumerate() {
        let mut settings = settings(me as u16, &peers, delivery);
        change(&mut settings);
        ends.push(start(settings, listener, 64).expect("the settings fit"));
    }
    for end in &ends {
        within_timeout("all are connected", end.links.all_connected()).await;
    }
    ends
}

/// Awaits `future`, and panics with `what` on a timeout.
pub(crate) async fn within_timeout<T>(what: &str, future: impl Future<Output = T>) -> T {
    let waited = tokio::time::timeout(TEST_TIMEOUT, future).await;
    waited.unwrap_or_else(|_| panic!("{what}: timed out"))
}

/// Polls until `condition` holds.
pub(crate) async fn until(what: &str, condition: impl Fn() -> bool) {
    let watched = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    within_timeout(what, watched).await;
}

/// Builds a message whose contents are determined by `number`, so that the receiver can verify it.
pub(crate) fn message(number: u64) -> Bytes {
    let length = 8 + (number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize % 400;
    let mut bytes = vec![number as u8; length];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    bytes.into()
}

/// Returns a message's number, and asserts that the message is intact.
pub(crate) fn number(bytes: &Bytes) -> u64 {
    let number = u64::from_le_bytes(bytes[..8].try_into().expect("eight bytes"));
    assert_eq!(*bytes, message(number), "a message is not as it was sent");
    number
}

/// Sends a message, retrying while the queue is full.
pub(crate) async fn send(links: &PeerLinks, to: u16, bytes: Bytes) {
    while let Err(error) = links.send(to, bytes.clone()) {
        assert!(matches!(error, Error::Full { .. }), "{error}");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Returns a seeded generator of random numbers below a given bound.
pub(crate) fn random_source(seed: u64) -> impl FnMut(u64) -> u64 {
    let mut rng = Pcg64::seed_from_u64(seed);
    move |count| rng.next_u64() % count.max(1)
}
