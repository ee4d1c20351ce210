//! Measures the throughput and the round-trip latency of a link on loopback.
//!
//! ```text
//! link_benchmark [MESSAGES [BYTES]]
//! ```
#![allow(clippy::print_stdout)]

use std::net::TcpListener;
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_transport::{
    DeliveryGuarantee, Error, PeerLinks, PeerSecurity, ReceivedMessage, Settings, certs,
};
use tokio::sync::mpsc::{self, Receiver};

/// The number of round trips over which a link's latency is measured.
const ROUND_TRIPS: usize = 5_000;

type Endpoint = (PeerLinks, Receiver<ReceivedMessage>);

async fn pair(
    delivery: DeliveryGuarantee,
    security: impl Fn(u16) -> PeerSecurity,
) -> Result<[Endpoint; 2], Error> {
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").expect("a free port"));
    let address = |one: &TcpListener| one.local_addr().expect("it has one").to_string();
    let peers: Vec<String> = listeners.iter().map(address).collect();
    let mut ends = Vec::new();
    for (me, listener) in (0..).zip(listeners) {
        let (sender, arrivals) = mpsc::channel(1 << 12);
        let settings = Settings::new(me, peers.clone(), delivery, security(me));
        ends.push((PeerLinks::start(settings, listener, sender)?, arrivals));
    }
    ends[0].0.all_connected().await;
    ends[1].0.all_connected().await;
    Ok(ends.try_into().expect("two"))
}

/// Sends `count` messages as fast as the queue accepts them, and returns the time until all have
/// arrived.
async fn stream([a, b]: &mut [Endpoint; 2], count: u64, bytes: usize) -> Duration {
    let message = Bytes::from(vec![7; bytes]);
    let begun = Instant::now();
    let sent = async {
        for _ in 0..count {
            while a.0.send(1, message.clone()).is_err() {
                tokio::task::yield_now().await;
            }
        }
    };
    let received = async {
        for _ in 0..count {
            b.1.recv().await.expect("the links live");
        }
    };
    tokio::join!(sent, received);
    begun.elapsed()
}

/// Measures the round-trip times of one message, and returns them sorted.
async fn round_trips([a, b]: &mut [Endpoint; 2], bytes: usize) -> Vec<Duration> {
    let message = Bytes::from(vec![7; bytes]);
    let mut times = Vec::new();
    for _ in 0..ROUND_TRIPS {
        let begun = Instant::now();
        a.0.send(1, message.clone()).expect("there is room");
        let (_, there) = b.1.recv().await.expect("the links live");
        b.0.send(0, there).expect("there is room");
        a.1.recv().await.expect("the links live");
        times.push(begun.elapsed());
    }
    times.sort_unstable();
    times
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> Result<(), Error> {
    let number = |at: usize| std::env::args().nth(at).and_then(|arg| arg.parse().ok());
    let (count, bytes) = (number(1).unwrap_or(500_000), number(2).unwrap_or(100) as usize);
    let folder = tempfile::tempdir().expect("a folder");
    certs::make(folder.path(), 0, 2)?;
    let identities = [certs::load(folder.path(), 0, 0)?, certs::load(folder.path(), 0, 1)?];
    for delivery in [DeliveryGuarantee::Reliable, DeliveryGuarantee::Lossy] {
        for (name, is_plain) in [("plain", true), ("TLS", false)] {
            let security = |me: u16| match is_plain {
                true => PeerSecurity::Plain,
                false => PeerSecurity::Tls(identities[usize::from(me)].clone()),
            };
            let mut ends = pair(delivery, security).await?;
            let times = round_trips(&mut ends, bytes).await;
            let (median, p99) = (times[ROUND_TRIPS / 2], times[ROUND_TRIPS * 99 / 100]);
            print!("{delivery}, {name}, {bytes} bytes: round trip {median:?}, 99% {p99:?}");
            println!(", at most {:?}", times[ROUND_TRIPS - 1]);
            if delivery == DeliveryGuarantee::Reliable {
                let taken = stream(&mut ends, count, bytes).await;
                println!("  {:.0} messages a second", count as f64 / taken.as_secs_f64());
            }
        }
    }
    Ok(())
}
