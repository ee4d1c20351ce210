//! `certs`: the certificates by which the processes of a group know each other.

use std::path::PathBuf;

use clap::Args;
use quorate_server::{make_certificates, make_client_certificates};

use crate::failed;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::processes::fresh;
use quorate_cli::program::name;

/// What `certs` takes.
#[derive(Args, Debug)]
pub(crate) struct CertsArgs {
    /// The folder for the certificates; it is created if necessary
    folder: PathBuf,
    /// Number of processes
    #[arg(short, long, value_name = "N", default_value_t = 3)]
    nodes: u16,
    /// The identifier of the group, in hexadecimal digits [default: random]
    #[arg(long, value_name = "HEX")]
    cluster: Option<String>,
    /// For clients instead: names and addresses at which they reach the servers:
    /// localhost,127.0.0.1
    #[arg(long, value_name = "LIST", value_delimiter = ',', conflicts_with = "cluster")]
    server: Vec<String>,
    /// For clients instead: a user who shows a certificate in place of a password
    #[arg(long, value_name = "NAME", conflicts_with = "cluster")]
    user: Vec<String>,
}

/// Makes them.
pub(crate) fn certs(args: &CertsArgs) -> Result<u8, Failure> {
    if !(args.server.is_empty() && args.user.is_empty()) {
        return for_clients(args);
    }
    let cluster = match &args.cluster {
        None => fresh()?,
        Some(given) => u64::from_str_radix(given, 16).map_err(|_| {
            Failure::usage(format!(
                "--cluster {given:?} is no number of up to 16 hexadecimal digits"
            ))
        })?,
    };
    if args.nodes == 0 || args.nodes > 64 {
        return Err(Failure::usage("a group has between 1 and 64 processes: --nodes 3"));
    }
    make_certificates(&args.folder, cluster, args.nodes).map_err(|broken| failed(&broken))?;
    let (folder, last) = (args.folder.display(), args.nodes - 1);
    quorate_cli::output::print(&format!(
        "Certificates of p0 to p{last} in group {cluster:x} are in {folder}, good for ten \
         years.\n\nEach process needs ca.pem and its own two files, p0.pem and p0.key for p0, and \
         in its file:\n\n  cluster = \"{cluster:x}\"\n  certificates = \"{folder}\"\n\nKeep \
         ca.key away from all of them: whoever has it can make more.\n"
    ))?;
    Ok(exit::AS_EXPECTED)
}

/// Makes those of servers and users.
fn for_clients(args: &CertsArgs) -> Result<u8, Failure> {
    let (folder, shown) = (&args.folder, args.folder.display());
    make_client_certificates(folder, &args.server, &args.user).map_err(|broken| failed(&broken))?;
    let mut text = format!("Certificates for clients are in {shown}, good for ten years.\n");
    if !args.server.is_empty() {
        text += &format!(
            "\nTo start a group with them:\n\n  {program} up raft --cert-file {shown}/server.pem \
             --key-file {shown}/server.key --trusted-ca-file {shown}/clients.pem\n",
            program = name()
        );
    }
    if let Some(user) = args.user.first() {
        text += &format!(
            "\nTo use it as {user}:\n\n  etcdctl --endpoints https://ADDRESS --cacert \
             {shown}/clients.pem --cert {shown}/{user}.pem --key {shown}/{user}.key get greeting\n"
        );
    }
    quorate_cli::output::print(&text)?;
    Ok(exit::AS_EXPECTED)
}
