//! `check --hosts`: the file of hosts, and the links to them.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};
use std::path::Path;

use quorate_distributed_search::{Error, Link};

use quorate_cli::failure::{Failure, exit};
use quorate_cli::files;

/// Connects to the hosts of a file, which must all ask the same question.
pub(super) fn connect(file: &Path, question: &str) -> Result<Link, Failure> {
    let addresses = read_addresses(file)?;
    let bind = |(index, address)| Some((index, TcpListener::bind(address).ok()?));
    let (index, listener) = addresses.iter().enumerate().find_map(bind).ok_or_else(|| {
        Failure::file(format!("{} has no free address of this machine", file.display()))
    })?;
    let count = addresses.len();
    let asked =
        blake3::hash(format!("{} {count} {question}", env!("CARGO_PKG_VERSION")).as_bytes());
    let _ = writeln!(io::stderr(), "host {} of {count}: waiting for the others", index + 1);
    Link::connect(&addresses, (index, listener), asked.as_bytes()).map_err(|error| match error {
        Error::Absent(_) => {
            Failure { code: exit::INCONCLUSIVE, ..Failure::usage(error.to_string()) }
        }
        Error::OtherQuestion => Failure::usage(error.to_string()),
        Error::Threads(_) => Failure::internal(error.to_string()),
    })
}

fn read_addresses(file: &Path) -> Result<Vec<SocketAddr>, Failure> {
    let mut all = Vec::new();
    for (line, number) in files::read_text(file)?.lines().zip(1..) {
        let text = line.split('#').next().unwrap_or_default().trim();
        let wrong =
            |why| Failure::file(format!("{}, line {number}: `{text:.80}` {why}", file.display()));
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
