//! Peer certificates: a certificate authority (CA) for the group and a certificate for each
//! process.
//!
//! A certificate identifies its process by name: `p3.00000000000000a7.quorate` is process 3 of
//! cluster `a7`. The CA's key can issue more certificates, so no process should have it: each needs
//! only `ca.pem` and its own two files.

mod authority;
pub mod client_api;

use std::fs::{DirBuilder, File};
use std::io;
use std::path::Path;
use std::sync::Arc;

use quorate_files::{ReadError, excerpt, read_text};
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};

use self::authority::{Authority, NAME_PREFIX};
use crate::protocol::error::Error;

const AUTHORITY_STEM: &str = "ca";
const AUTHORITY: &str = "ca.pem";
const AUTHORITY_KEY: &str = "ca.key";

/// The largest PEM file, in bytes. A bundle of all public authorities has a twentieth of that.
const PEM_BYTES_MAX: u64 = 4 << 20;

/// The mutual TLS configuration of a process: its certificate and the CA that it trusts.
#[derive(Clone, Debug)]
pub struct TlsIdentity {
    pub(crate) me: u16,
    pub(crate) cluster: u64,
    pub(crate) client: Arc<ClientConfig>,
    pub(crate) server: Arc<ServerConfig>,
}

/// Returns the DNS name in the certificate of a process.
pub fn name(cluster: u64, process: u16) -> String {
    format!("p{process}.{cluster:016x}.quorate")
}

fn certificate_file(process: u16) -> String {
    format!("p{process}.pem")
}

fn key_file(process: u16) -> String {
    format!("p{process}.key")
}

/// Generates a CA and certificates for `n` processes, valid for ten years, and writes them to
/// `folder` as `ca.pem`, `ca.key`, `p0.pem`, `p0.key` and so on. Only their owner can read them.
///
/// # Errors
/// If one of the files exists, in which case nothing is written; or on an I/O error.
pub fn make(folder: &Path, cluster: u64, n: u16) -> Result<(), Error> {
    let names = (0..n).flat_map(|process| [certificate_file(process), key_file(process)]);
    let mut all = [AUTHORITY.to_string(), AUTHORITY_KEY.to_string()].into_iter().chain(names);
    if let Some(there) = all.find(|name| folder.join(name).symlink_metadata().is_ok()) {
        let what = "it is there already, and is not replaced: take another folder".into();
        return Err(Error::Certificate { file: folder.join(there), what });
    }
    create_folder(folder)?;
    let authority = Authority::create(folder, AUTHORITY_STEM, &authority_name(cluster))?;
    (0..n).try_for_each(|process| issue_to_process(&authority, cluster, process, false))
}

/// Durably creates a folder that only its owner can use. One that exists keeps its mode.
fn create_folder(folder: &Path) -> Result<(), Error> {
    let failed = |operation| move |source| Error::File { operation, file: folder.into(), source };
    let whole = std::path::absolute(folder).map_err(failed("find"))?;
    let missing = whole.ancestors().take_while(|at| !at.exists()).count();

    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(folder).map_err(failed("make the folder"))?;

    // The name of a new folder is durable once its parent is synced.
    let sync = |at: &Path| File::open(at).and_then(|at| at.sync_all());
    whole.ancestors().skip(1).take(missing).try_for_each(sync).map_err(failed("sync the folder"))
}

/// Signs certificates for `processes` with the CA that [`make`] has written to `folder`. With
/// `renew`, it replaces the certificates that they have, and keeps their keys.
///
/// # Errors
/// If the folder lacks the CA or its key, if a file exists without `renew`, or on an I/O error.
pub fn make_for_processes(folder: &Path, processes: &[u16], renew: bool) -> Result<(), Error> {
    let authority = Authority::open(folder, AUTHORITY_STEM)?;
    let cluster = authority.name.strip_prefix(NAME_PREFIX);
    let Some(cluster) = cluster.and_then(|digits| u64::from_str_radix(digits, 16).ok()) else {
        return Err(invalid_file(&folder.join(AUTHORITY), &"it is not the authority of a cluster"));
    };
    processes.iter().try_for_each(|process| issue_to_process(&authority, cluster, *process, renew))
}

fn authority_name(cluster: u64) -> String {
    format!("{NAME_PREFIX}{cluster:016x}")
}

fn issue_to_process(
    authority: &Authority<'_>,
    cluster: u64,
    process: u16,
    renew: bool,
) -> Result<(), Error> {
    let name = name(cluster, process);
    authority.issue(&format!("p{process}"), &name, vec![name.clone()], renew)
}

/// Loads the certificates of process `me`, and checks that they are its own and currently valid.
///
/// # Errors
/// If a file is unreadable or invalid.
pub fn load(folder: &Path, cluster: u64, me: u16) -> Result<TlsIdentity, Error> {
    let (authority_file, own_file) = (folder.join(AUTHORITY), folder.join(certificate_file(me)));
    let mut roots = RootCertStore::empty();
    for authority in certificates(&authority_file)? {
        roots.add(authority).map_err(|error| invalid_file(&authority_file, &error))?;
    }
    let own = certificates(&own_file)?;
    let key_file = folder.join(key_file(me));
    let key = PrivateKeyDer::from_pem_slice(pem_text(&key_file)?.as_bytes());
    let key = key.map_err(|error| invalid_file(&key_file, &not_pem(&error)))?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let roots = Arc::new(roots);
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.clone(), provider.clone())
        .build()
        .map_err(|error| invalid_file(&authority_file, &error))?;
    let name = server_name(cluster, me).map_err(|error| invalid_file(&own_file, &error))?;
    verifier
        .verify_server_cert(&own[0], &own[1..], &name, &[], UnixTime::now())
        .map_err(|error| invalid_file(&own_file, &error))?;
    let clients = WebPkiClientVerifier::builder_with_provider(roots, provider.clone())
        .build()
        .map_err(|error| invalid_file(&authority_file, &error))?;
    let mut client = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .map_err(|error| invalid_file(&own_file, &error))?
        .with_webpki_verifier(verifier)
        .with_client_auth_cert(own.clone(), key.clone_key())
        .map_err(|error| invalid_file(&key_file, &error))?;
    client.resumption = Resumption::disabled();
    let mut server = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| invalid_file(&own_file, &error))?
        .with_client_cert_verifier(clients)
        .with_single_cert(own, key)
        .map_err(|error| invalid_file(&key_file, &error))?;
    server.send_tls13_tickets = 0;
    Ok(TlsIdentity { me, cluster, client: Arc::new(client), server: Arc::new(server) })
}

/// Returns the TLS server name that the certificate of a process must match.
pub(crate) fn server_name(
    cluster: u64,
    process: u16,
) -> Result<ServerName<'static>, rustls::pki_types::InvalidDnsNameError> {
    ServerName::try_from(name(cluster, process))
}

/// Reads the text of a PEM file.
fn pem_text(file: &Path) -> Result<String, Error> {
    read_text(file, PEM_BYTES_MAX).map_err(|error| match error {
        ReadError::Io(file, source) if source.kind() == io::ErrorKind::NotFound => {
            let operation = "find the certificates, which have to be made first, in";
            Error::File { operation, file, source }
        }
        ReadError::Io(file, source) => Error::File { operation: "read", file, source },
        error => Error::Text(error),
    })
}

/// Reads all certificates of a PEM file. Fails if there is none.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let read = CertificateDer::pem_slice_iter(pem_text(file)?.as_bytes()).collect::<Result<_, _>>();
    let all: Vec<_> = read.map_err(|error| invalid_file(file, &not_pem(&error)))?;
    if all.is_empty() {
        return Err(invalid_file(file, &not_pem(&pem::Error::NoItemsFound)));
    }
    Ok(all)
}

fn not_pem(error: &pem::Error) -> String {
    format!("it is no PEM file of what it should be ({})", excerpt(&format!("{error:?}")))
}

fn invalid_file(file: &Path, why: &dyn std::fmt::Display) -> Error {
    let what = format!(
        "{why}; copy the file again from where the certificates of the cluster were made. If they \
         are of another cluster, make new ones for all: quorate certs FOLDER --cluster HEX"
    );
    Error::Certificate { file: file.into(), what }
}
