//! Fuzzes the server with random and corrupted requests.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use prost_reflect::DynamicMessage;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::transport::Channel;

use crate::grpc_reflection_client::{calls, filled, send};
use crate::local::{InjectedReplicaFaults, TestServer};
use crate::request_generator::RequestGenerator;

/// The name of the fuzzed server's threads, by which the panic hook recognises them.
const THREAD_NAME: &str = "damaged";
/// The number of panics on the fuzzed server's threads.
static PANICS: AtomicUsize = AtomicUsize::new(0);

/// The total number of corrupted requests that the fuzz test sends.
const REQUESTS: usize = 2000;
/// The maximum number of fuzz requests in flight at once.
const CONCURRENCY: usize = 32;
/// The time to wait for a response. Some calls block indefinitely by design.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(100);
/// The number of bytes by which the process may grow during the test.
const MEMORY_GROWTH_MAX: usize = 256 << 20;

const PATHS: [&str; 12] = [
    "kv/range",
    "kv/put",
    "kv/txn",
    "kv/lease/timetolive",
    "watch",
    "lease/keepalive",
    "cluster/member/add",
    "maintenance/alarm",
    "auth/role/grant",
    "auth/user/get",
    "lock/unlock",
    "election/proclaim",
];

fn corrupt(generator: &mut RequestGenerator, bytes: &mut Vec<u8>) {
    for _ in 0..generator.below(4) {
        let at = generator.below(bytes.len() + 1);
        match generator.below(4) {
            0 => bytes.insert(at, generator.number() as u8),
            1 => bytes.truncate(at),
            2 => bytes.extend((0..at).map(|_| 0xff)),
            _ => {
                bytes.iter_mut().skip(at).take(1).for_each(|byte| *byte ^= generator.number() as u8)
            }
        }
    }
}

/// Sends a corrupted gRPC message, sometimes to the wrong method. Returns whether the call
/// succeeded.
async fn fuzz_grpc(channel: Channel, seed: u64) -> bool {
    let mut generator = RequestGenerator::new(seed);
    let (all, texts) = (calls(), ["", "a", "b", "\0", "ann"]);
    let mut call = &all[generator.below(all.len())];
    let mut message = filled(call, texts[generator.below(texts.len())]);
    corrupt(&mut generator, &mut message);
    if generator.odds(10) {
        call = &all[generator.below(all.len())];
    }
    matches!(timeout(RESPONSE_TIMEOUT, send(&channel, call, message, None)).await, Ok(Ok(_)))
}

/// Posts a corrupted JSON request on a new connection. Returns whether the status was 200.
async fn fuzz_json(address: String, seed: u64) -> bool {
    let mut generator = RequestGenerator::new(seed);
    let all = calls();
    let call = &all[generator.below(all.len())];
    let message = DynamicMessage::decode(call.input(), &filled(call, "a")[..]).expect("it is one");
    let mut body = serde_json::to_vec(&message).expect("it can be told");
    corrupt(&mut generator, &mut body);
    let path = PATHS[generator.below(PATHS.len())];
    let head = format!(
        "POST /v3/{path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    // The server may respond before it has read the whole request.
    let _ = stream.write_all(&[head.as_bytes(), &body].concat()).await;
    let mut answer = [0; 12];
    let read = timeout(RESPONSE_TIMEOUT, stream.read_exact(&mut answer)).await;
    matches!(read, Ok(Ok(_))) && &answer == b"HTTP/1.1 200"
}

/// Returns the resident memory of this process in bytes, or 0 if `/proc` does not report it.
fn resident() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<usize>().ok());
    kilobytes.unwrap_or(0) << 10
}

/// The server must not panic or leak memory, and must still serve valid requests afterwards.
#[test]
fn corrupted_requests_do_not_harm_the_server() {
    let before = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        if std::thread::current().name() == Some(THREAD_NAME) {
            PANICS.fetch_add(1, Ordering::Relaxed);
        }
        before(info);
    }));
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(2).thread_name(THREAD_NAME).enable_all().build();
    let answered = runtime.expect("threads can be started").block_on(async {
        let running = TestServer::start(InjectedReplicaFaults::default()).await;
        let address = running.url.trim_start_matches("http://").to_string();
        let channel = Channel::from_shared(running.url.clone()).expect("it is a URL");
        let channel = channel.connect().await.expect("it listens");
        let (begun, mut answered) = (resident(), 0);
        let mut in_flight = JoinSet::new();
        for seed in 0..REQUESTS as u64 {
            if seed % 4 == 0 {
                in_flight.spawn(fuzz_json(address.clone(), seed));
            } else {
                in_flight.spawn(fuzz_grpc(channel.clone(), seed));
            }
            if in_flight.len() >= CONCURRENCY {
                let done = in_flight.join_next().await.expect("some are under way");
                answered += usize::from(done.expect("whoever asks does not panic"));
            }
        }
        in_flight.join_all().await;
        let growth = resident().saturating_sub(begun);
        assert!(growth < MEMORY_GROWTH_MAX, "{growth} bytes more");
        let mut server = crate::differential::ComparedServerClient::connect(&running.url)
            .await
            .expect("it listens");
        assert!(server.revision().await > 1, "nothing was written");
        running.stop().await;
        answered
    });
    assert_eq!(PANICS.load(Ordering::Relaxed), 0);
    assert!(answered > REQUESTS / 10, "only {answered} requests meant anything");
}
