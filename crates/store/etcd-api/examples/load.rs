//! As many operations as some clients get done, each waiting for its last one: beside etcd with the
//! same program.
//!
//! ```text
//! load [--endpoints URL,URL,...] [--clients N] [--connections-per-node K|own]
//!      [--seconds S | --operations N] [--value-bytes B] [--keys N]
//!      [--op put|get|get-serializable|watch|watch-stream|put-watched|keep-alive|fill|page]
//!      [--filled] [--json]
//! ```
//!
//! Clients and connections are spread evenly over the endpoints. `own` is a connection for each
//! client. What is read was written before the time starts, or with `--filled` by an earlier run of
//! as many keys. A key is drawn anew for each operation.
//! The rate is of what was answered within the time; latencies are of all that was answered well.
//!
//! With `watch`, every client watches one key, each with a stream of its own. The key is put again
//! as soon as all have seen it; an operation is an event that a client was told of. With
//! `watch-stream` it is put again as soon as the put is answered, as in etcd's own benchmark. With
//! `keep-alive`, there are as many leases as keys, and an operation is the renewal of one.
//! `put-watched` is `put` while 1,000 streams watch other keys, half of them a prefix.
//! `fill` writes each key once, up to 128 in a transaction, until the time or the quota ends.
//! `page` reads 500 keys from a drawn one on, as a page of a list of all.
#![allow(clippy::print_stderr, clippy::print_stdout)]

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::rc::Rc;
use std::str::FromStr;
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::watch_client::WatchClient;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
    WatchCreateRequest, WatchRequest, WatchResponse, request_op,
};
use serde_json::json;
use tokio::sync::{Notify, mpsc};
use tokio::task::{JoinSet, LocalSet};
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status, Streaming};

/// How long a client waits after an error, so that a server that is down is not all that it sees.
const PAUSE: Duration = Duration::from_millis(10);

/// How many write at once what will be read.
const FILLERS: usize = 64;

/// The number of streams that watch other keys in `put-watched`.
const IDLE_WATCHES: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Op {
    Put,
    Get,
    GetSerializable,
    Watch,
    WatchStream,
    PutWatched,
    KeepAlive,
    Fill,
    Page,
}

const OPS: [(&str, Op); 9] = [
    ("put", Op::Put),
    ("get", Op::Get),
    ("get-serializable", Op::GetSerializable),
    ("watch", Op::Watch),
    ("watch-stream", Op::WatchStream),
    ("put-watched", Op::PutWatched),
    ("keep-alive", Op::KeepAlive),
    ("fill", Op::Fill),
    ("page", Op::Page),
];

#[derive(Clone, Debug)]
struct Plan {
    endpoints: Vec<String>,
    clients: usize,
    /// For each endpoint; `None` for one for each client.
    connections: Option<usize>,
    seconds: f64,
    /// The number of operations, of all clients, instead of a time.
    operations: Option<u64>,
    value: Vec<u8>,
    keys: u64,
    op: Op,
    name: &'static str,
    /// True if what is read is there already.
    filled: bool,
    json: bool,
}

/// What clients saw.
#[derive(Default)]
struct Seen {
    /// How long each operation took.
    took: Vec<Duration>,
    in_time: usize,
    errors: BTreeMap<String, u64>,
}

fn after<T: FromStr>(words: &[String], name: &str, otherwise: T) -> Result<T, String> {
    let Some(at) = words.iter().position(|word| word == name) else { return Ok(otherwise) };
    let said = words.get(at + 1).and_then(|word| word.parse().ok());
    said.ok_or_else(|| format!("{name} needs a value after it"))
}

fn plan() -> Result<Plan, String> {
    let words: Vec<String> = std::env::args().collect();
    let endpoints: String = after(&words, "--endpoints", "127.0.0.1:2379".into())?;
    let url = |place: &str| match place.contains("://") {
        true => place.to_owned(),
        false => format!("http://{place}"),
    };
    let connections: String = after(&words, "--connections-per-node", "4".into())?;
    let op: String = after(&words, "--op", "put".into())?;
    let clients: usize = after(&words, "--clients", 256)?;
    let keys: u64 = after(&words, "--keys", 10_000)?;
    let connections = match connections.as_str() {
        "own" => None,
        many => Some(many.parse().map_err(|_| "--connections-per-node needs a number, or own")?),
    };
    if clients == 0 || keys == 0 || connections == Some(0) {
        return Err("of clients, keys and connections there has to be one at least".into());
    }
    let seconds: f64 = after(&words, "--seconds", 10.0)?;
    let operations = Some(after(&words, "--operations", 0)?).filter(|many| *many > 0);
    if !(0.0..1e6).contains(&seconds) {
        return Err("--seconds needs a number from 0 on, below a million".into());
    }
    let (name, op) = OPS.into_iter().find(|(name, _)| *name == op).ok_or_else(|| {
        format!("{op} is no operation: there are {}", OPS.map(|(name, _)| name).join(", "))
    })?;
    Ok(Plan {
        endpoints: endpoints.split(',').map(url).collect(),
        clients,
        connections,
        seconds: if operations.is_some() { 1e6 } else { seconds },
        operations,
        value: vec![b'x'; after(&words, "--value-bytes", 256)?],
        keys,
        op,
        name,
        filled: words.iter().any(|word| word == "--filled"),
        json: words.iter().any(|word| word == "--json"),
    })
}

async fn connect(url: &str) -> Result<Channel, String> {
    let wrong = |error| format!("{url} does not answer: {error}");
    let endpoint = Endpoint::from_shared(url.to_owned()).map_err(wrong)?;
    let endpoint = endpoint
        .tcp_nodelay(true)
        .connect_timeout(Duration::from_secs(5))
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(16 << 20);
    endpoint.connect().await.map_err(wrong)
}

/// A connection for each client: nodes in turn, and a node's connections in turn.
async fn clients(plan: &Plan) -> Result<Vec<Channel>, String> {
    let nodes = plan.endpoints.len();
    let each = plan.connections.unwrap_or(usize::MAX);
    let mut open: Vec<Vec<Channel>> = vec![Vec::new(); nodes];
    let mut all = Vec::new();
    for at in 0..plan.clients {
        let (node, turn) = (at % nodes, at / nodes % each);
        if turn == open[node].len() {
            open[node].push(connect(&plan.endpoints[node]).await?);
        }
        all.push(open[node][turn].clone());
    }
    Ok(all)
}

fn key(number: u64) -> Vec<u8> {
    format!("load/{number:012}").into_bytes()
}

/// A generator that steps by an odd number and mixes (SplitMix64).
fn draw(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

impl Plan {
    fn put(&self, number: u64) -> PutRequest {
        PutRequest { key: key(number), value: self.value.clone(), ..PutRequest::default() }
    }

    /// The number of puts in a transaction of `fill`.
    fn batch(&self) -> u64 {
        (1_000_000 / (self.value.len() as u64 + 1)).clamp(1, 128)
    }
}

async fn put(client: &mut KvClient<Channel>, plan: &Plan, number: u64) -> Result<(), Status> {
    client.put(plan.put(number)).await.map(drop)
}

async fn operate(client: &mut KvClient<Channel>, plan: &Plan, number: u64) -> Result<(), Status> {
    let mut range = RangeRequest { key: key(number), ..RangeRequest::default() };
    let mut count = 1;
    match plan.op {
        Op::Put | Op::PutWatched => return put(client, plan, number).await,
        Op::Fill => {
            let puts = (number..plan.keys.min(number + plan.batch())).map(|number| RequestOp {
                request: Some(request_op::Request::RequestPut(plan.put(number))),
            });
            let txn = TxnRequest { success: puts.collect(), ..TxnRequest::default() };
            return client.txn(txn).await.map(drop);
        }
        Op::Page => {
            (range.range_end, range.limit, count) = (key(plan.keys), 500, plan.keys - number)
        }
        _ => range.serializable = plan.op == Op::GetSerializable,
    }
    let read = client.range(range).await?.into_inner();
    let is_right = read.count as u64 == count && read.kvs.len() as u64 == count.min(500);
    if is_right { Ok(()) } else { Err(Status::not_found("a key that was put is not there")) }
}

/// Opens a stream with one watch.
async fn watching(
    channel: Channel,
    create: WatchCreateRequest,
) -> Result<Streaming<WatchResponse>, Status> {
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    // The stream of requests stays open.
    let asks = tokio_stream::once(create).chain(tokio_stream::pending());
    Ok(WatchClient::new(channel).watch(asks).await?.into_inner())
}

/// Opens streams that watch keys which nobody writes.
async fn idle_watches(all: &[Channel]) -> Result<Vec<Streaming<WatchResponse>>, Status> {
    let mut streams = Vec::new();
    for (number, channel) in (0..IDLE_WATCHES).zip(all.iter().cycle()) {
        let key = format!("idle/{number}/").into();
        let range_end = if number % 2 == 0 { format!("idle/{number}0").into() } else { Vec::new() };
        let create = WatchCreateRequest { key, range_end, ..WatchCreateRequest::default() };
        streams.push(watching(channel.clone(), create).await?);
    }
    Ok(streams)
}

/// The data that the writer and the watchers of one key share.
#[derive(Default)]
struct Audience {
    /// The time at which each put began.
    puts: RefCell<Vec<Instant>>,
    /// The number of answers that watchers have not had yet.
    waited: Cell<usize>,
    all_saw: Notify,
    /// The time from each put to each watcher.
    took: RefCell<Vec<Duration>>,
}

/// Watches the first key.
async fn watch(channel: Channel, audience: Rc<Audience>) -> Result<(), Status> {
    let create = WatchCreateRequest { key: key(0), ..WatchCreateRequest::default() };
    let (mut answers, mut told) = (watching(channel, create).await?, 0);
    while let Some(answer) = answers.message().await? {
        let (events, now, puts) = (answer.events.len(), Instant::now(), audience.puts.borrow());
        let puts =
            puts.get(told..told + events).ok_or(Status::internal("an event without a put"))?;
        audience.took.borrow_mut().extend(puts.iter().map(|put| now - *put));
        told += events;
        audience.waited.set(audience.waited.get() - events - usize::from(answer.created));
        if audience.waited.get() == 0 {
            audience.all_saw.notify_waiters();
        }
    }
    Err(Status::unavailable("a watch has ended"))
}

/// Waits until all watchers have seen all that there is.
async fn catch_up(
    audience: &Audience,
    watchers: &mut JoinSet<Result<(), Status>>,
) -> Result<(), Status> {
    tokio::select! {
        () = audience.all_saw.notified(), if audience.waited.get() > 0 => Ok(()),
        Some(ended) = watchers.join_next(), if audience.waited.get() > 0 => {
            ended.map_err(|error| Status::internal(error.to_string()))?
        }
        else => Ok(()),
    }
}

/// Puts a key that all clients watch, again and again. The time ends when all have seen all.
async fn watched(all: Vec<Channel>, plan: &mut Plan) -> Result<Seen, Status> {
    let audience = Rc::new(Audience { waited: Cell::new(all.len()), ..Audience::default() });
    let mut writer = KvClient::new(all[0].clone());
    let mut watchers = JoinSet::new();
    for channel in all {
        watchers.spawn_local(watch(channel, audience.clone()));
    }
    catch_up(&audience, &mut watchers).await?;
    let started = Instant::now();
    while started.elapsed().as_secs_f64() < plan.seconds {
        audience.waited.set(audience.waited.get() + watchers.len());
        audience.puts.borrow_mut().push(Instant::now());
        put(&mut writer, plan, 0).await?;
        if plan.op == Op::Watch {
            catch_up(&audience, &mut watchers).await?;
        }
    }
    catch_up(&audience, &mut watchers).await?;
    plan.seconds = started.elapsed().as_secs_f64();
    let took = audience.took.take();
    Ok(Seen { in_time: took.len(), took, ..Seen::default() })
}

/// Grants a client's leases, and renews them one after the other until the time is over.
async fn keep_alive(channel: Channel, plan: Plan, client: u64) -> Result<Seen, Status> {
    let mut lease = LeaseClient::new(channel);
    let own = || (client + 1..=plan.keys).step_by(plan.clients).map(|id| id as i64);
    if !plan.filled {
        for id in own() {
            // An earlier run may have granted it.
            let granted = lease.lease_grant(LeaseGrantRequest { ttl: 3600, id }).await;
            let is_there = |status: &Status| status.code() == Code::FailedPrecondition;
            granted
                .map(drop)
                .or_else(|status| if is_there(&status) { Ok(()) } else { Err(status) })?;
        }
    }
    let (ask, asks) = mpsc::channel(1);
    let mut seen = Seen::default();
    let mut answers = None;
    let end = Instant::now() + Duration::from_secs_f64(plan.seconds);
    let mut asks = Some(ReceiverStream::new(asks));
    for id in own().cycle() {
        let begun = Instant::now();
        if begun >= end {
            break;
        }
        let gone = |_| Status::unavailable("a stream has ended");
        ask.send(LeaseKeepAliveRequest { id }).await.map_err(gone)?;
        if let Some(asks) = asks.take() {
            answers = Some(lease.lease_keep_alive(asks).await?.into_inner());
        }
        let answers = answers.as_mut().ok_or_else(|| Status::internal("no stream"))?;
        match answers.message().await? {
            Some(answer) if answer.ttl > 0 => {}
            _ => return Err(Status::not_found("a lease that was granted is not there")),
        }
        seen.took.push(begun.elapsed());
        seen.in_time += usize::from(Instant::now() <= end);
    }
    Ok(seen)
}

fn text(status: &Status) -> String {
    format!("{:?}: {}", status.code(), status.message())
}

async fn work(
    mut client: KvClient<Channel>,
    plan: Plan,
    seed: u64,
    end: Instant,
    begun: Rc<Cell<u64>>,
) -> Seen {
    let (mut seen, mut state) = (Seen::default(), seed);
    while plan.operations.is_none_or(|most| begun.get() < most) {
        let next = begun.replace(begun.get() + 1) * plan.batch();
        let number = if plan.op == Op::Fill { next } else { draw(&mut state) % plan.keys };
        let begun = Instant::now();
        if begun >= end || number >= plan.keys {
            return seen;
        }
        match operate(&mut client, &plan, number).await {
            Ok(()) => {
                let now = Instant::now();
                seen.took.push(now - begun);
                seen.in_time += usize::from(now <= end);
            }
            Err(status) => {
                *seen.errors.entry(text(&status)).or_default() += 1;
                if status.message().ends_with("database space exceeded") {
                    return seen;
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
    seen
}

/// Writes what will be read.
async fn fill(all: &[Channel], plan: &Plan) -> Result<(), String> {
    let mut fillers = JoinSet::new();
    for filler in 0..FILLERS {
        let (mut client, plan) = (KvClient::new(all[filler % all.len()].clone()), plan.clone());
        fillers.spawn(async move {
            for number in (filler as u64..plan.keys).step_by(FILLERS) {
                put(&mut client, &plan, number).await?;
            }
            Ok::<_, Status>(())
        });
    }
    let done = fillers.join_all().await.into_iter().collect::<Result<(), Status>>();
    done.map_err(|status| format!("a key that was to be read cannot be put: {}", status.message()))
}

fn milliseconds(took: &[Duration], part: f64) -> f64 {
    let at = ((took.len() as f64 * part).ceil() as usize).clamp(1, took.len().max(1)) - 1;
    took.get(at).map_or(0.0, |took| took.as_secs_f64() * 1e3)
}

fn print(plan: &Plan, mut seen: Seen) {
    seen.took.sort_unstable();
    let rate = seen.in_time as f64 / plan.seconds;
    let [p50, p99, max] = [0.5, 0.99, 1.0].map(|part| milliseconds(&seen.took, part));
    let errors: u64 = seen.errors.values().sum();
    if plan.json {
        let report = json!({
            "op": plan.name, "nodes": plan.endpoints.len(),
            "clients": plan.clients, "connections_per_node": plan.connections,
            "seconds": plan.seconds, "value_bytes": plan.value.len(), "keys": plan.keys,
            "operations": seen.took.len(), "operations_per_second": rate,
            "p50_ms": p50, "p99_ms": p99, "max_ms": max, "errors": seen.errors,
        });
        return println!("{report}");
    }
    println!(
        "{rate:.0} operations/s, p50 {p50:.2} ms, p99 {p99:.2} ms, max {max:.2} ms, {} answered \
         well, {errors} errors",
        seen.took.len(),
    );
    for (text, many) in &seen.errors {
        println!("{many} times {text}");
    }
}

async fn run() -> Result<(), String> {
    let mut plan = plan()?;
    let all = clients(&plan).await?;
    if matches!(plan.op, Op::Get | Op::GetSerializable) && !plan.filled {
        fill(&all, &plan).await?;
    }
    if matches!(plan.op, Op::Watch | Op::WatchStream) {
        let seen = watched(all, &mut plan).await.map_err(|status| status.to_string())?;
        print(&plan, seen);
        return Ok(());
    }
    let watched = if plan.op == Op::PutWatched { &all[..] } else { &[] };
    let _streams = idle_watches(watched).await.map_err(|status| status.message().to_owned())?;
    let started = Instant::now();
    let end = started + Duration::from_secs_f64(plan.seconds);
    let begun = Rc::new(Cell::new(0));
    let workers = all.into_iter().zip(0..).map(|(client, number)| {
        let (plan, begun) = (plan.clone(), begun.clone());
        tokio::task::spawn_local(async move {
            if plan.op != Op::KeepAlive {
                return work(KvClient::new(client), plan, number, end, begun).await;
            }
            let done = keep_alive(client, plan, number).await;
            done.unwrap_or_else(|why| Seen { errors: [(text(&why), 1)].into(), ..Seen::default() })
        })
    });
    let workers: Vec<_> = workers.collect();
    let mut sum = Seen::default();
    for worker in workers {
        let seen = worker.await.map_err(|error| format!("a client has failed: {error}"))?;
        sum.took.extend(seen.took);
        sum.in_time += seen.in_time;
        for (text, many) in seen.errors {
            *sum.errors.entry(text).or_default() += many;
        }
    }
    if plan.operations.is_some() || plan.op == Op::Fill {
        plan.seconds = started.elapsed().as_secs_f64();
    }
    print(&plan, sum);
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match LocalSet::new().run_until(run()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
