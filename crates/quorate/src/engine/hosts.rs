//! Reads the hosts file and connects the machines of a distributed search.
//!
//! Every machine (*host*) runs the same command with the same file, which has one address with a
//! port on each line. The position of its address in that file is a host's number.

use std::net::{SocketAddr, TcpListener, ToSocketAddrs};
use std::path::Path;

use quorate_checker::network::NetworkSearchOptions;

use crate::distributed_search::{ClusterConnectError, ClusterConnection};
use crate::error::{Error, Result};
use crate::experiment::Experiment;
use crate::progress::{Progress, report};
use crate::question::resources::{HOSTS_BYTES_MAX, Sharing};

/// Connects a search to the other hosts, if the question has any. All hosts must ask the same
/// question.
pub(super) fn connect(
    experiment: &Experiment,
    sharing: &Sharing,
    options: &mut NetworkSearchOptions,
) -> Result<Option<ClusterConnection>> {
    let Some(file) = &sharing.hosts else { return Ok(None) };
    let question = experiment.explicit().group(experiment.group);
    let addresses = read_addresses(file)?;

    // This host is the first address that it can listen on, so several can share one machine.
    let bind = |(index, address)| Some((index, TcpListener::bind(address).ok()?));
    let (index, listener) = addresses.iter().enumerate().find_map(bind).ok_or_else(|| {
        Error::File(format!("{} has no free address of this machine", file.display()))
    })?;

    // Hosts with different versions or questions would exchange states that do not fit, so they
    // compare this hash when they connect.
    let count = addresses.len();
    let question_hash =
        blake3::hash(format!("{} {count} {question}", env!("CARGO_PKG_VERSION")).as_bytes());
    report(&Progress::Waiting { host: index + 1, hosts: count });
    let connection =
        ClusterConnection::connect(&addresses, (index, listener), question_hash.as_bytes());
    let connection = connection.map_err(|error| match error {
        ClusterConnectError::JoinTimeout(_) => Error::Unfinished(error.to_string()),
        ClusterConnectError::ConfigMismatch => Error::question(error),
        ClusterConnectError::Threads(_) => Error::Defect(error.to_string()),
    })?;
    options.hosts = Some(connection.hosts.clone());
    Ok(Some(connection))
}

/// Reads at most 256 different addresses. A `#` begins a comment, and blank lines are skipped.
fn read_addresses(file: &Path) -> Result<Vec<SocketAddr>> {
    let content = quorate_files::read_text(file, HOSTS_BYTES_MAX)?;
    let mut addresses = Vec::new();
    for (line, number) in content.lines().zip(1..) {
        let text = line.split('#').next().unwrap_or_default().trim();
        if text.is_empty() {
            continue;
        }

        let wrong =
            |why| Error::File(format!("{}, line {number}: `{text:.80}` {why}", file.display()));
        match text.to_socket_addrs().ok().and_then(|mut found| found.next()) {
            Some(address) if addresses.contains(&address) => return Err(wrong("is named twice")),
            Some(_) if addresses.len() > u8::MAX.into() => {
                return Err(wrong("is one more than 256 hosts"));
            }
            Some(address) if address.port() != 0 => addresses.push(address),
            _ => return Err(wrong("is no known address with a port, such as 10.0.0.1:2101")),
        }
    }
    Ok(addresses)
}
