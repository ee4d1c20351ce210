//! Runs an in-memory server without replication or persistence. Its throughput is that of the API
//! layer alone.
//!
//! ```text
//! single_member [ADDRESS:PORT]
//! ```
#![allow(clippy::print_stderr, clippy::print_stdout)]

#[allow(dead_code)]
#[path = "../tests/suite/local.rs"]
mod local;

use std::net::SocketAddr;
use std::process::ExitCode;

use local::{InjectedReplicaFaults, TestServer};

#[tokio::main]
async fn main() -> ExitCode {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:2379".into());
    let Ok(address) = address.parse::<SocketAddr>() else {
        eprintln!("{address} is not an address with a port, such as 127.0.0.1:2379");
        return ExitCode::FAILURE;
    };
    match TestServer::start_at(address, InjectedReplicaFaults::default()).await {
        Ok(running) => {
            println!("listening on {}", running.url);
            std::future::pending().await
        }
        Err(error) => {
            eprintln!("cannot listen on {address}: {error}");
            ExitCode::FAILURE
        }
    }
}
