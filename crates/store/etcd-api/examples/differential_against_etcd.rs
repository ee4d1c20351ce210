//! Differential test: sends the same random requests to etcd and to a server of this crate, and
//! stops at the first response that differs.
//!
//! ```text
//! differential_against_etcd [--requests N] [--seed S] [--endpoint URL]
//! ```
//!
//! It starts its own etcd. The server under test runs in this process, unless `--endpoint` names
//! one, whose store must be empty.
#![allow(clippy::print_stderr, clippy::print_stdout)]

#[path = "../tests/suite/differential.rs"]
mod differential;
#[allow(dead_code)]
#[path = "../tests/suite/etcd.rs"]
mod etcd;
#[path = "../tests/suite/historical_watches.rs"]
mod historical_watches;
#[allow(dead_code)]
#[path = "../tests/suite/local.rs"]
mod local;
#[path = "../tests/suite/messages.rs"]
mod messages;
#[allow(dead_code)]
#[path = "../../mvcc/tests/suite/request_generator.rs"]
mod request_generator;

use std::process::ExitCode;
use std::str::FromStr;
use std::time::Instant;

use differential::ComparedServerClient;
use etcd::EtcdProcess;
use local::{InjectedReplicaFaults, TestServer};

/// Parses the value of the command-line option `name`, if it is present.
fn option_value<T: FromStr>(name: &str) -> Result<Option<T>, String> {
    let args: Vec<String> = std::env::args().collect();
    let Some(at) = args.iter().position(|arg| arg == name) else { return Ok(None) };
    let value = args.get(at + 1).and_then(|arg| arg.parse().ok());
    value.map(Some).ok_or_else(|| format!("{name} needs a value after it"))
}

/// Connects to a server and checks that its store is empty.
async fn connect(url: &str) -> Result<ComparedServerClient, String> {
    let server = ComparedServerClient::connect(url).await;
    let mut server = server.map_err(|error| format!("{url} does not answer: {error}"))?;
    match server.revision().await {
        1 => Ok(server),
        0 => Err(format!("{url} refuses to be read: start a server of its own for this")),
        _ => Err(format!("something is stored at {url}: start a server with nothing in it")),
    }
}

async fn run() -> Result<(), String> {
    let requests = option_value("--requests")?.unwrap_or(100_000);
    let seed = option_value("--seed")?.unwrap_or(1);
    let etcd =
        EtcdProcess::start().await.ok_or("etcd is not installed here: install etcd 3.5.30")?;
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let url = option_value::<String>("--endpoint")?.unwrap_or_else(|| running.url.clone());
    let (mut ours, mut theirs) = (connect(&url).await?, connect(&etcd.url).await?);
    let started = Instant::now();
    let count = differential::compare(&mut ours, &mut theirs, seed, requests).await?;
    let differential::ComparisonCounts { requests, refused, hashes, events, revision } = count;
    println!(
        "{requests} requests answered alike, {refused} of them refused, {hashes} hashes, \
         {events} events, up to revision {revision}, in {:.1} s",
        started.elapsed().as_secs_f64(),
    );
    Ok(())
}

#[tokio::main]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
