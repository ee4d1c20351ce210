//! The command `certs`: generates TLS certificates for the members of a group, or for clients.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use quorate_server::{
    MEMBER_SLOTS_MAX, make_certificates, make_client_certificates, make_keys,
    make_member_certificates,
};

use crate::text::{argument, print};
use crate::to_failure;
use quorate_cluster::processes::random_id;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;

/// The command-line options of `certs`, which generates TLS certificates for members or clients.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("holder").args(["member", "server", "user"]).multiple(true)))]
pub(crate) struct CertsArgs {
    /// The folder for the certificates; it is created if necessary
    folder: PathBuf,
    /// Number of processes
    #[arg(short, long, value_name = "N", default_value_t = 3)]
    nodes: u16,
    /// For simplex, the number of gateways besides; all processes also get keys to sign with
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..64))]
    gateways: Option<u16>,
    /// The identifier of the cluster, in hexadecimal digits [default: random]
    #[arg(long, value_name = "HEX")]
    cluster: Option<String>,
    /// Create a certificate for serving clients at these hosts instead: localhost,127.0.0.1
    #[arg(long, value_name = "LIST", value_delimiter = ',', conflicts_with = "cluster")]
    server: Vec<String>,
    /// Create a client certificate for this user instead, which replaces a password
    #[arg(long, value_name = "NAME", conflicts_with = "cluster")]
    user: Vec<String>,
    /// Create certificates for these processes instead, with ca.key in the folder: p3,p4
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = parse_process)]
    #[arg(conflicts_with_all = ["nodes", "gateways", "cluster", "server", "user"])]
    member: Vec<u16>,
    /// Replace the certificates of --member, --server or --user; their keys stay
    #[arg(long, requires = "holder")]
    renew: bool,
}

fn parse_process(name: &str) -> Result<u16, &'static str> {
    let number = name.strip_prefix('p').and_then(|digits| digits.parse().ok());
    number.filter(|number| *number < MEMBER_SLOTS_MAX).ok_or("name a process from p0 to p63")
}

/// Runs `certs`: generates a CA and the members' certificates, unless their holders are named.
pub(crate) fn certs(args: &CertsArgs) -> Result<u8, CommandError> {
    if !(args.server.is_empty() && args.user.is_empty()) {
        return for_clients(args);
    }
    if !args.member.is_empty() {
        make_member_certificates(&args.folder, &args.member, args.renew)
            .map_err(|error| to_failure(&error))?;
        print(&format!(
            "The certificates are in {}, good for ten years. A process reads its own when it \
             starts.\n",
            args.folder.display()
        ))?;
        return Ok(exit::AS_EXPECTED);
    }
    let cluster = match &args.cluster {
        None => random_id()?,
        Some(text) => u64::from_str_radix(text, 16).map_err(|_| {
            CommandError::usage(format!(
                "--cluster {text:?} is not a number of up to 16 hexadecimal digits"
            ))
        })?,
    };
    let all = args.nodes.saturating_add(args.gateways.unwrap_or(0));
    if args.nodes == 0 || all > 64 {
        return Err(CommandError::usage("a cluster has between 1 and 64 processes: --nodes 3"));
    }
    make_certificates(&args.folder, cluster, all).map_err(|error| to_failure(&error))?;
    let (folder, last) = (args.folder.display(), all - 1);
    // A string of JSON is also one of TOML.
    let setting = serde_json::Value::from(folder.to_string());
    print(&format!(
        "Certificates of p0 to p{last} in cluster {cluster:x} are in {folder}, good for ten \
         years.\n\nEach process needs ca.pem and its own two files, p0.pem and p0.key for p0, and \
         in its file:\n\n  cluster = \"{cluster:x}\"\n  certificates = {setting}\n\nKeep \
         ca.key away from all of them: it signs further certificates, with --member.\n"
    ))?;
    if let Some(gateways) = args.gateways {
        make_keys(&args.folder, cluster, args.nodes, gateways)
            .map_err(|error| to_failure(&error))?;
        print(&format!(
            "\nThe gateways begin with p{}. Each process also needs public.toml and its own secret \
             key, p0.secret for p0:\n\n  keys = {setting}\n",
            args.nodes
        ))?;
    }
    Ok(exit::AS_EXPECTED)
}

/// Generates the server and user certificates for client connections.
fn for_clients(args: &CertsArgs) -> Result<u8, CommandError> {
    let (folder, shown) = (&args.folder, args.folder.display());
    make_client_certificates(folder, &args.server, &args.user, args.renew)
        .map_err(|error| to_failure(&error))?;
    let mut text = format!("Certificates for clients are in {shown}, good for ten years.\n");
    let file = |stem: &str, ending: &str| argument(folder.join(format!("{stem}.{ending}")));
    let authority = file("clients", "pem");
    if !args.server.is_empty() {
        let (program, certificate, key) = (name(), file("server", "pem"), file("server", "key"));
        text += &format!(
            "\nTo start a cluster with them:\n\n  {program} up raft --cert-file {certificate} \
             --key-file {key} --trusted-ca-file {authority}\n"
        );
    }
    if let Some(user) = args.user.first() {
        let (certificate, key) = (file(user, "pem"), file(user, "key"));
        text += &format!(
            "\nTo use it as {user}:\n\n  etcdctl --endpoints https://ADDRESS --cacert {authority} \
             --cert {certificate} --key {key} get greeting\n"
        );
    }
    print(&text)?;
    Ok(exit::AS_EXPECTED)
}
