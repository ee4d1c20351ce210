//! Requests that nobody means: drawn at random, or damaged on their way.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use prost_reflect::DynamicMessage;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::transport::Channel;

use crate::draw::Draw;
use crate::local::{Running, Trouble};
use crate::raw::{calls, filled, send};

/// The threads on which requests are answered, and how many of them panicked.
const NAME: &str = "damaged";
static PANICS: AtomicUsize = AtomicUsize::new(0);

/// The number of requests, and of those that are sent at once.
const REQUESTS: usize = 2000;
const AT_ONCE: usize = 32;
/// How long an answer is waited for: some calls wait for something that does not come.
const PATIENCE: Duration = Duration::from_millis(100);
/// The number of bytes by which the process may grow meanwhile.
const GROWTH: usize = 256 << 20;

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

fn damage(draw: &mut Draw, bytes: &mut Vec<u8>) {
    for _ in 0..draw.below(4) {
        let at = draw.below(bytes.len() + 1);
        match draw.below(4) {
            0 => bytes.insert(at, draw.number() as u8),
            1 => bytes.truncate(at),
            2 => bytes.extend((0..at).map(|_| 0xff)),
            _ => bytes.iter_mut().skip(at).take(1).for_each(|byte| *byte ^= draw.number() as u8),
        }
    }
}

/// A message of some call, to that call or to another.
async fn ask(channel: Channel, seed: u64) -> bool {
    let mut draw = Draw::new(seed);
    let (all, texts) = (calls(), ["", "a", "b", "\0", "ann"]);
    let mut call = &all[draw.below(all.len())];
    let mut message = filled(call, texts[draw.below(texts.len())]);
    damage(&mut draw, &mut message);
    if draw.odds(10) {
        call = &all[draw.below(all.len())];
    }
    matches!(timeout(PATIENCE, send(&channel, call, message, None)).await, Ok(Ok(_)))
}

/// The same in JSON, over a connection of its own.
async fn post(address: String, seed: u64) -> bool {
    let mut draw = Draw::new(seed);
    let all = calls();
    let call = &all[draw.below(all.len())];
    let message = DynamicMessage::decode(call.input(), &filled(call, "a")[..]).expect("it is one");
    let mut body = serde_json::to_vec(&message).expect("it can be told");
    damage(&mut draw, &mut body);
    let path = PATHS[draw.below(PATHS.len())];
    let head = format!(
        "POST /v3/{path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    // It may answer before it has read everything.
    let _ = stream.write_all(&[head.as_bytes(), &body].concat()).await;
    let mut answer = [0; 12];
    let read = timeout(PATIENCE, stream.read_exact(&mut answer)).await;
    matches!(read, Ok(Ok(_))) && &answer == b"HTTP/1.1 200"
}

/// The memory of this process.
fn resident() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<usize>().ok());
    kilobytes.unwrap_or(0) << 10
}

/// Nobody panics, nothing grows, and what is asked well afterwards is answered.
#[test]
fn damaged_requests_break_nothing() {
    let before = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        if std::thread::current().name() == Some(NAME) {
            PANICS.fetch_add(1, Ordering::Relaxed);
        }
        before(info);
    }));
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(2).thread_name(NAME).enable_all().build();
    let answered = runtime.expect("threads can be started").block_on(async {
        let running = Running::start(Trouble::default()).await;
        let address = running.url.trim_start_matches("http://").to_string();
        let channel = Channel::from_shared(running.url.clone()).expect("it is a URL");
        let channel = channel.connect().await.expect("it listens");
        let (begun, mut answered) = (resident(), 0);
        let mut asked = JoinSet::new();
        for seed in 0..REQUESTS as u64 {
            if seed % 4 == 0 {
                asked.spawn(post(address.clone(), seed));
            } else {
                asked.spawn(ask(channel.clone(), seed));
            }
            if asked.len() >= AT_ONCE {
                let done = asked.join_next().await.expect("some are under way");
                answered += usize::from(done.expect("whoever asks does not panic"));
            }
        }
        asked.join_all().await;
        let growth = resident().saturating_sub(begun);
        assert!(growth < GROWTH, "{growth} bytes more");
        let mut server = crate::beside::Server::connect(&running.url).await.expect("it listens");
        assert!(server.revision().await > 1, "nothing was written");
        running.stop().await;
        answered
    });
    assert_eq!(PANICS.load(Ordering::Relaxed), 0);
    assert!(answered > REQUESTS / 10, "only {answered} requests meant anything");
}
