//! A closed-loop load generator for the etcd API, for benchmarking this store and etcd with the
//! same client.
//!
//! ```text
//! load [--endpoints URL,URL,...] [--clients N] [--connections-per-node K|own]
//!      [--seconds S | --operations N] [--value-bytes B] [--keys N]
//!      [--op put|get|get-serializable|watch|watch-stream|put-watched|keep-alive|fill|page]
//!      [--filled] [--json]
//! ```
//!
//! Clients and connections are spread evenly over the endpoints; `own` gives each client its own
//! connection. The keys for `get` and `get-serializable` are written before the measurement starts
//! or, with `--filled`, by an earlier run with the same number of keys. `page` always needs such an
//! earlier run. Each operation picks a random key. The rate counts the responses within the time
//! limit; the latencies cover all successful ones.
//!
//! With `watch`, all clients watch one key, each on its own stream. The key is put again once all
//! have seen it, and an operation is one event delivered to one client. With `watch-stream` it is
//! put again as soon as the put returns, as in etcd's own benchmark.
//!
//! With `keep-alive`, there is one lease per key, and an operation is one renewal. `put-watched` is
//! `put` while 1,000 streams watch other keys, half of them by prefix. `fill` writes each key once,
//! up to 128 per transaction, until the time or the quota runs out. `page` reads 500 keys from a
//! random one on, like one page of a full listing.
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

/// The delay after an error, so that fast failures of a crashed server do not dominate the results.
const ERROR_BACKOFF: Duration = Duration::from_millis(10);

/// The number of concurrent writers that preload the keys.
const FILLERS: usize = 64;

/// The number of streams that watch other keys in `put-watched`.
const IDLE_WATCHES: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Debug)]
enum WorkloadKind {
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

const OPS: [(&str, WorkloadKind); 9] = [
    ("put", WorkloadKind::Put),
    ("get", WorkloadKind::Get),
    ("get-serializable", WorkloadKind::GetSerializable),
    ("watch", WorkloadKind::Watch),
    ("watch-stream", WorkloadKind::WatchStream),
    ("put-watched", WorkloadKind::PutWatched),
    ("keep-alive", WorkloadKind::KeepAlive),
    ("fill", WorkloadKind::Fill),
    ("page", WorkloadKind::Page),
];

#[derive(Clone, Debug)]
struct LoadConfig {
    endpoints: Vec<String>,
    clients: usize,
    /// The number of connections per endpoint; `None` for one per client.
    connections: Option<usize>,
    seconds: f64,
    /// The total number of operations to run, instead of a time limit.
    operations: Option<u64>,
    value: Vec<u8>,
    keys: u64,
    op: WorkloadKind,
    name: &'static str,
    /// True if an earlier run has already written the keys to be read, so that the load generator
    /// need not preload them.
    filled: bool,
    json: bool,
}

/// The latencies and errors that clients observed.
#[derive(Default)]
struct LoadMeasurements {
    /// The latency of each successful operation.
    latencies: Vec<Duration>,
    in_time: usize,
    errors: BTreeMap<String, u64>,
}

fn option_value<T: FromStr>(args: &[String], name: &str, default: T) -> Result<T, String> {
    let Some(at) = args.iter().position(|arg| arg == name) else { return Ok(default) };
    let value = args.get(at + 1).and_then(|arg| arg.parse().ok());
    value.ok_or_else(|| format!("{name} needs a value after it"))
}

fn parse_config() -> Result<LoadConfig, String> {
    let args: Vec<String> = std::env::args().collect();
    let endpoints: String = option_value(&args, "--endpoints", "127.0.0.1:2379".into())?;
    let url = |address: &str| match address.contains("://") {
        true => address.to_owned(),
        false => format!("http://{address}"),
    };
    let connections: String = option_value(&args, "--connections-per-node", "4".into())?;
    let op: String = option_value(&args, "--op", "put".into())?;
    let clients: usize = option_value(&args, "--clients", 256)?;
    let keys: u64 = option_value(&args, "--keys", 10_000)?;
    let connections = match connections.as_str() {
        "own" => None,
        count => Some(count.parse().map_err(|_| "--connections-per-node needs a number, or own")?),
    };
    if clients == 0 || keys == 0 || connections == Some(0) {
        return Err("clients, keys and connections must each be at least 1".into());
    }
    let seconds: f64 = option_value(&args, "--seconds", 10.0)?;
    let operations = Some(option_value(&args, "--operations", 0)?).filter(|count| *count > 0);
    if !(0.0..1e6).contains(&seconds) {
        return Err("--seconds needs a number from 0 on, below a million".into());
    }
    let (name, op) = OPS.into_iter().find(|(name, _)| *name == op).ok_or_else(|| {
        format!("{op} is not an operation: choose one of {}", OPS.map(|(name, _)| name).join(", "))
    })?;
    Ok(LoadConfig {
        endpoints: endpoints.split(',').map(url).collect(),
        clients,
        connections,
        seconds: if operations.is_some() { 1e6 } else { seconds },
        operations,
        value: vec![b'x'; option_value(&args, "--value-bytes", 256)?],
        keys,
        op,
        name,
        filled: args.iter().any(|arg| arg == "--filled"),
        json: args.iter().any(|arg| arg == "--json"),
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

/// Returns a channel for each client, assigned round-robin over the nodes and over each node's
/// connections.
async fn clients(config: &LoadConfig) -> Result<Vec<Channel>, String> {
    let nodes = config.endpoints.len();
    let each = config.connections.unwrap_or(usize::MAX);
    let mut open: Vec<Vec<Channel>> = vec![Vec::new(); nodes];
    let mut all = Vec::new();
    for at in 0..config.clients {
        let (node, turn) = (at % nodes, at / nodes % each);
        if turn == open[node].len() {
            open[node].push(connect(&config.endpoints[node]).await?);
        }
        all.push(open[node][turn].clone());
    }
    Ok(all)
}

fn key(number: u64) -> Vec<u8> {
    format!("load/{number:012}").into_bytes()
}

/// Returns the next output of SplitMix64.
fn next_random(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

impl LoadConfig {
    fn put(&self, number: u64) -> PutRequest {
        PutRequest { key: key(number), value: self.value.clone(), ..PutRequest::default() }
    }

    /// Returns the number of puts per transaction in the `fill` workload, which writes each key
    /// once.
    fn batch(&self) -> u64 {
        (1_000_000 / (self.value.len() as u64 + 1)).clamp(1, 128)
    }
}

async fn put(
    client: &mut KvClient<Channel>,
    config: &LoadConfig,
    number: u64,
) -> Result<(), Status> {
    client.put(config.put(number)).await.map(drop)
}

async fn operate(
    client: &mut KvClient<Channel>,
    config: &LoadConfig,
    number: u64,
) -> Result<(), Status> {
    let mut range = RangeRequest { key: key(number), ..RangeRequest::default() };
    let mut count = 1;
    match config.op {
        WorkloadKind::Put | WorkloadKind::PutWatched => return put(client, config, number).await,
        WorkloadKind::Fill => {
            let puts = (number..config.keys.min(number + config.batch())).map(|number| RequestOp {
                request: Some(request_op::Request::RequestPut(config.put(number))),
            });
            let txn = TxnRequest { success: puts.collect(), ..TxnRequest::default() };
            return client.txn(txn).await.map(drop);
        }
        WorkloadKind::Page => {
            (range.range_end, range.limit, count) = (key(config.keys), 500, config.keys - number)
        }
        _ => range.serializable = config.op == WorkloadKind::GetSerializable,
    }
    let read = client.range(range).await?.into_inner();
    let is_expected = read.count as u64 == count && read.kvs.len() as u64 == count.min(500);
    if is_expected { Ok(()) } else { Err(Status::not_found("a key that was put is not there")) }
}

/// Opens a stream with one watch.
async fn open_watch(
    channel: Channel,
    create: WatchCreateRequest,
) -> Result<Streaming<WatchResponse>, Status> {
    let create = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    // The stream of requests stays open.
    let requests = tokio_stream::once(create).chain(tokio_stream::pending());
    Ok(WatchClient::new(channel).watch(requests).await?.into_inner())
}

/// Opens streams that watch keys that are never written.
async fn idle_watches(all: &[Channel]) -> Result<Vec<Streaming<WatchResponse>>, Status> {
    let mut streams = Vec::new();
    for (number, channel) in (0..IDLE_WATCHES).zip(all.iter().cycle()) {
        let key = format!("idle/{number}/").into();
        let range_end = if number % 2 == 0 { format!("idle/{number}0").into() } else { Vec::new() };
        let create = WatchCreateRequest { key, range_end, ..WatchCreateRequest::default() };
        streams.push(open_watch(channel.clone(), create).await?);
    }
    Ok(streams)
}

/// The state that the writer and the watchers of one key share in the watch benchmark: put times,
/// outstanding events and delivery latencies.
#[derive(Default)]
struct WatchFanOut {
    /// The start time of each put to the watched key, from which the delivery latency is measured.
    puts: RefCell<Vec<Instant>>,
    /// The number of events and creation responses that watchers have yet to receive.
    outstanding: Cell<usize>,
    all_saw: Notify,
    /// The latency from each put to its delivery at each watcher.
    latencies: RefCell<Vec<Duration>>,
}

/// Watches the benchmark's first key, and records the latency from each put to the delivery of its
/// event.
async fn watch(channel: Channel, fan_out: Rc<WatchFanOut>) -> Result<(), Status> {
    let create = WatchCreateRequest { key: key(0), ..WatchCreateRequest::default() };
    let (mut responses, mut received) = (open_watch(channel, create).await?, 0);
    while let Some(response) = responses.message().await? {
        let (events, now, puts) = (response.events.len(), Instant::now(), fan_out.puts.borrow());
        let puts = puts
            .get(received..received + events)
            .ok_or(Status::internal("an event without a put"))?;
        fan_out.latencies.borrow_mut().extend(puts.iter().map(|put| now - *put));
        received += events;
        fan_out.outstanding.set(fan_out.outstanding.get() - events - usize::from(response.created));
        if fan_out.outstanding.get() == 0 {
            fan_out.all_saw.notify_waiters();
        }
    }
    Err(Status::unavailable("a watch has ended"))
}

/// Waits until all watchers have received all outstanding events.
async fn catch_up(
    fan_out: &WatchFanOut,
    watchers: &mut JoinSet<Result<(), Status>>,
) -> Result<(), Status> {
    tokio::select! {
        () = fan_out.all_saw.notified(), if fan_out.outstanding.get() > 0 => Ok(()),
        Some(ended) = watchers.join_next(), if fan_out.outstanding.get() > 0 => {
            ended.map_err(|error| Status::internal(error.to_string()))?
        }
        else => Ok(()),
    }
}

/// Repeatedly puts a key that all clients watch. The measurement ends when every event has been
/// delivered.
async fn run_watch_load(
    all: Vec<Channel>,
    config: &mut LoadConfig,
) -> Result<LoadMeasurements, Status> {
    let fan_out =
        Rc::new(WatchFanOut { outstanding: Cell::new(all.len()), ..WatchFanOut::default() });
    let mut writer = KvClient::new(all[0].clone());
    let mut watchers = JoinSet::new();
    for channel in all {
        watchers.spawn_local(watch(channel, fan_out.clone()));
    }
    catch_up(&fan_out, &mut watchers).await?;
    let started = Instant::now();
    while started.elapsed().as_secs_f64() < config.seconds {
        fan_out.outstanding.set(fan_out.outstanding.get() + watchers.len());
        fan_out.puts.borrow_mut().push(Instant::now());
        put(&mut writer, config, 0).await?;
        if config.op == WorkloadKind::Watch {
            catch_up(&fan_out, &mut watchers).await?;
        }
    }
    catch_up(&fan_out, &mut watchers).await?;
    config.seconds = started.elapsed().as_secs_f64();
    let latencies = fan_out.latencies.take();
    Ok(LoadMeasurements { in_time: latencies.len(), latencies, ..LoadMeasurements::default() })
}

/// Grants a client's leases, unless `config.filled` is set, and renews them one after the other
/// until the time is over.
async fn keep_alive(
    channel: Channel,
    config: LoadConfig,
    client: u64,
) -> Result<LoadMeasurements, Status> {
    let mut lease = LeaseClient::new(channel);
    let own = || (client + 1..=config.keys).step_by(config.clients).map(|id| id as i64);
    if !config.filled {
        for id in own() {
            // An earlier run may have granted it.
            let granted = lease.lease_grant(LeaseGrantRequest { ttl: 3600, id }).await;
            let already_exists = |status: &Status| status.code() == Code::FailedPrecondition;
            granted
                .map(drop)
                .or_else(|status| if already_exists(&status) { Ok(()) } else { Err(status) })?;
        }
    }
    let (sender, requests) = mpsc::channel(1);
    let mut measurements = LoadMeasurements::default();
    let mut responses = None;
    let end = Instant::now() + Duration::from_secs_f64(config.seconds);
    let mut requests = Some(ReceiverStream::new(requests));
    for id in own().cycle() {
        let begun = Instant::now();
        if begun >= end {
            break;
        }
        let gone = |_| Status::unavailable("a stream has ended");
        sender.send(LeaseKeepAliveRequest { id }).await.map_err(gone)?;
        if let Some(requests) = requests.take() {
            responses = Some(lease.lease_keep_alive(requests).await?.into_inner());
        }
        let responses = responses.as_mut().ok_or_else(|| Status::internal("no stream"))?;
        match responses.message().await? {
            Some(response) if response.ttl > 0 => {}
            _ => return Err(Status::not_found("a lease that was granted is not there")),
        }
        measurements.latencies.push(begun.elapsed());
        measurements.in_time += usize::from(Instant::now() <= end);
    }
    Ok(measurements)
}

fn text(status: &Status) -> String {
    format!("{:?}: {}", status.code(), status.message())
}

async fn work(
    mut client: KvClient<Channel>,
    config: LoadConfig,
    seed: u64,
    end: Instant,
    begun: Rc<Cell<u64>>,
) -> LoadMeasurements {
    let (mut measurements, mut state) = (LoadMeasurements::default(), seed);
    while config.operations.is_none_or(|most| begun.get() < most) {
        let next = begun.replace(begun.get() + 1) * config.batch();
        let number = if config.op == WorkloadKind::Fill {
            next
        } else {
            next_random(&mut state) % config.keys
        };
        let begun = Instant::now();
        if begun >= end || number >= config.keys {
            return measurements;
        }
        match operate(&mut client, &config, number).await {
            Ok(()) => {
                let now = Instant::now();
                measurements.latencies.push(now - begun);
                measurements.in_time += usize::from(now <= end);
            }
            Err(status) => {
                *measurements.errors.entry(text(&status)).or_default() += 1;
                if status.message().ends_with("database space exceeded") {
                    return measurements;
                }
                tokio::time::sleep(ERROR_BACKOFF).await;
            }
        }
    }
    measurements
}

/// Preloads the keys that will be read.
async fn fill(all: &[Channel], config: &LoadConfig) -> Result<(), String> {
    let mut fillers = JoinSet::new();
    for filler in 0..FILLERS {
        let (mut client, config) = (KvClient::new(all[filler % all.len()].clone()), config.clone());
        fillers.spawn(async move {
            for number in (filler as u64..config.keys).step_by(FILLERS) {
                put(&mut client, &config, number).await?;
            }
            Ok::<_, Status>(())
        });
    }
    let done = fillers.join_all().await.into_iter().collect::<Result<(), Status>>();
    done.map_err(|status| format!("a key that was to be read cannot be put: {}", status.message()))
}

fn quantile_ms(latencies: &[Duration], part: f64) -> f64 {
    let at = ((latencies.len() as f64 * part).ceil() as usize).clamp(1, latencies.len().max(1)) - 1;
    latencies.get(at).map_or(0.0, |latencies| latencies.as_secs_f64() * 1e3)
}

fn print(config: &LoadConfig, mut measurements: LoadMeasurements) {
    measurements.latencies.sort_unstable();
    let rate = measurements.in_time as f64 / config.seconds;
    let [p50, p99, max] = [0.5, 0.99, 1.0].map(|part| quantile_ms(&measurements.latencies, part));
    let errors: u64 = measurements.errors.values().sum();
    if config.json {
        let report = json!({
            "op": config.name, "nodes": config.endpoints.len(),
            "clients": config.clients, "connections_per_node": config.connections,
            "seconds": config.seconds, "value_bytes": config.value.len(), "keys": config.keys,
            "operations": measurements.latencies.len(), "operations_per_second": rate,
            "p50_ms": p50, "p99_ms": p99, "max_ms": max, "errors": measurements.errors,
        });
        return println!("{report}");
    }
    println!(
        "{rate:.0} operations/s, p50 {p50:.2} ms, p99 {p99:.2} ms, max {max:.2} ms, {} answered \
         well, {errors} errors",
        measurements.latencies.len(),
    );
    for (text, count) in &measurements.errors {
        println!("{count} times {text}");
    }
}

async fn run() -> Result<(), String> {
    let mut config = parse_config()?;
    let all = clients(&config).await?;
    if matches!(config.op, WorkloadKind::Get | WorkloadKind::GetSerializable) && !config.filled {
        fill(&all, &config).await?;
    }
    if matches!(config.op, WorkloadKind::Watch | WorkloadKind::WatchStream) {
        let measurements =
            run_watch_load(all, &mut config).await.map_err(|status| status.to_string())?;
        print(&config, measurements);
        return Ok(());
    }
    let watched = if config.op == WorkloadKind::PutWatched { &all[..] } else { &[] };
    let _streams = idle_watches(watched).await.map_err(|status| status.message().to_owned())?;
    let started = Instant::now();
    let end = started + Duration::from_secs_f64(config.seconds);
    let begun = Rc::new(Cell::new(0));
    let workers = all.into_iter().zip(0..).map(|(client, number)| {
        let (config, begun) = (config.clone(), begun.clone());
        tokio::task::spawn_local(async move {
            if config.op != WorkloadKind::KeepAlive {
                return work(KvClient::new(client), config, number, end, begun).await;
            }
            let done = keep_alive(client, config, number).await;
            done.unwrap_or_else(|why| LoadMeasurements {
                errors: [(text(&why), 1)].into(),
                ..LoadMeasurements::default()
            })
        })
    });
    let workers: Vec<_> = workers.collect();
    let mut sum = LoadMeasurements::default();
    for worker in workers {
        let measurements = worker.await.map_err(|error| format!("a client has failed: {error}"))?;
        sum.latencies.extend(measurements.latencies);
        sum.in_time += measurements.in_time;
        for (text, count) in measurements.errors {
            *sum.errors.entry(text).or_default() += count;
        }
    }
    if config.operations.is_some() || config.op == WorkloadKind::Fill {
        config.seconds = started.elapsed().as_secs_f64();
    }
    print(&config, sum);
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
