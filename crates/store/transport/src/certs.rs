//! Peer certificates: a certificate authority (CA) for the group and a certificate for each
//! process.
//!
//! A certificate identifies its process by name: `p3.00000000000000a7.quorate` is process 3 of
//! cluster `a7`. The CA's key can issue more certificates, so no process should have it: each needs
//! only `ca.pem` and its own two files.

pub mod client_api;

use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use time::{Duration, OffsetDateTime};

use crate::protocol::error::Error;

/// Validity period of a certificate in days: ten years.
const VALIDITY_DAYS: i64 = 3652;
/// Certificates are backdated by this many days, to tolerate clock skew between machines.
const CLOCK_SKEW_DAYS: i64 = 1;

const AUTHORITY: &str = "ca.pem";
const AUTHORITY_KEY: &str = "ca.key";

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
/// `folder` as `ca.pem`, `ca.key`, `p0.pem`, `p0.key` and so on. Only the file owner can read the
/// keys.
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
    let failed =
        |doing| move |source| Error::File { operation: doing, file: folder.into(), source };
    let whole = std::path::absolute(folder).map_err(failed("find"))?;
    // Sync the directory, its newly created ancestors, and the first ancestor that existed.
    let missing = whole.ancestors().take_while(|at| !at.exists()).count();
    let unsynced: Vec<&Path> = whole.ancestors().take(missing + 1).collect();
    DirBuilder::new().recursive(true).create(folder).map_err(failed("make the folder"))?;
    let to_error = |error: rcgen::Error| {
        let what = format!("no certificate can be made for it: {error}");
        Error::Certificate { file: folder.into(), what }
    };
    let (authority, issuer) = authority(cluster).map_err(to_error)?;
    write(folder, AUTHORITY_KEY, true, &issuer.key().serialize_pem())?;
    write(folder, AUTHORITY, false, &authority)?;
    for process in 0..n {
        let (certificate, key) = certificate(&name(cluster, process), &issuer).map_err(to_error)?;
        write(folder, &key_file(process), true, &key)?;
        write(folder, &certificate_file(process), false, &certificate)?;
    }
    let sync = |at: &Path| File::open(at).and_then(|at| at.sync_all());
    unsynced.into_iter().try_for_each(sync).map_err(failed("sync the folder"))
}

/// Returns the parameters common to all certificates: the subject's names and the validity period.
fn params(names: Vec<String>, common_name: &str) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(names)?;
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = OffsetDateTime::now_utc() - Duration::days(CLOCK_SKEW_DAYS);
    params.not_after = OffsetDateTime::now_utc() + Duration::days(VALIDITY_DAYS);
    Ok(params)
}

fn authority(cluster: u64) -> Result<(String, Issuer<'static, KeyPair>), rcgen::Error> {
    authority_named(&format!("the authority of {cluster:016x}"))
}

fn authority_params(name: &str) -> Result<CertificateParams, rcgen::Error> {
    let mut params = params(Vec::new(), name)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn authority_named(name: &str) -> Result<(String, Issuer<'static, KeyPair>), rcgen::Error> {
    let params = authority_params(name)?;
    let key = KeyPair::generate()?;
    let certificate = params.self_signed(&key)?;
    Ok((certificate.pem(), Issuer::new(params, key)))
}

fn certificate(name: &str, issuer: &Issuer<'_, KeyPair>) -> Result<(String, String), rcgen::Error> {
    let mut params = params(vec![name.into()], name)?;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    let certificate = params.signed_by(&key, issuer)?;
    Ok((certificate.pem(), key.serialize_pem()))
}

/// Writes and syncs a new file. Fails if it exists.
fn write(folder: &Path, name: &str, secret: bool, text: &str) -> Result<(), Error> {
    let file = folder.join(name);
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, if secret { 0o600 } else { 0o644 });
    let written = options.open(&file).and_then(|mut opened| {
        opened.write_all(text.as_bytes())?;
        opened.sync_all()
    });
    written.map_err(|source| Error::File { operation: "write", file, source })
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
    let key =
        PrivateKeyDer::from_pem_file(&key_file).map_err(|error| read_error(&key_file, error))?;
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

/// Reads all certificates of a PEM file. Fails if there is none.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    let all: Vec<CertificateDer<'static>> = read.map_err(|error| read_error(file, error))?;
    if all.is_empty() { Err(read_error(file, pem::Error::NoItemsFound)) } else { Ok(all) }
}

fn read_error(file: &Path, error: pem::Error) -> Error {
    match error {
        pem::Error::Io(source) => {
            let doing = match source.kind() {
                io::ErrorKind::NotFound => "find the certificates, which have to be made first, in",
                _ => "read",
            };
            Error::File { operation: doing, file: file.into(), source }
        }
        error => invalid_file(file, &format!("it is no PEM file of what it should be ({error:?})")),
    }
}

fn invalid_file(file: &Path, why: &dyn std::fmt::Display) -> Error {
    let what = format!(
        "{why}; copy the file again from where the certificates of the cluster were made, or make \
         new ones for all processes"
    );
    Error::Certificate { file: file.into(), what }
}
