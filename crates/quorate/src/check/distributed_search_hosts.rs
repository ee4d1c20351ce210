//! `check --hosts`: reads the hosts file and connects the machines of a distributed search.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};
use std::path::Path;

use crate::distributed_search::{ClusterConnectError, ClusterConnection};

use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::file_io;

/// Connects to the machines of a distributed search that are listed in `file`. All of them must run
/// the same check, given by `question`.
pub(super) fn connect(file: &Path, question: &str) -> Result<ClusterConnection, CommandError> {
    let addresses = read_addresses(file)?;
    let bind = |(index, address)| Some((index, TcpListener::bind(address).ok()?));
    let (index, listener) = addresses.iter().enumerate().find_map(bind).ok_or_else(|| {
        CommandError::file(format!("{} has no free address of this machine", file.display()))
    })?;
    let count = addresses.len();
    let question_hash =
        blake3::hash(format!("{} {count} {question}", env!("CARGO_PKG_VERSION")).as_bytes());
    let _ = writeln!(io::stderr(), "host {} of {count}: waiting for the others", index + 1);
    ClusterConnection::connect(&addresses, (index, listener), question_hash.as_bytes()).map_err(
        |error| match error {
            ClusterConnectError::JoinTimeout(_) => {
                CommandError { code: exit::INCONCLUSIVE, ..CommandError::usage(error.to_string()) }
            }
            ClusterConnectError::ConfigMismatch => CommandError::usage(error.to_string()),
            ClusterConnectError::Threads(_) => CommandError::internal(error.to_string()),
        },
    )
}

fn read_addresses(file: &Path) -> Result<Vec<SocketAddr>, CommandError> {
    let mut all = Vec::new();
    for (line, number) in file_io::read_text(file)?.lines().zip(1..) {
        let text = line.split('#').next().unwrap_or_default().trim();
        let wrong = |why| {
            CommandError::file(format!("{}, line {number}: `{text:.80}` {why}", file.display()))
        };
        match text.to_socket_addrs().ok().and_then(|mut found| found.next()) {
            _ if text.is_empty() => {}
            Some(address) if all.contains(&address) => return Err(wrong("is named twice")),
            Some(_) if all.len() > u8::MAX.into() => {
                return Err(wrong("is one more than 256 hosts"));
            }
            Some(address) if address.port() != 0 => all.push(address),
            _ => return Err(wrong("is no known address with a port, such as 10.0.0.1:2101")),
        }
    }
    Ok(all)
}
