//! TLS certificates for the client API: those of servers and those of clients.
//!
//! They have their own certificate authority (CA), which need not be trusted for peer connections.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};

use super::authority::{Authority, NAME_PREFIX};
use super::{certificates, create_folder, not_pem, pem_text};
use crate::protocol::error::Error;

/// The application protocols offered to clients.
const ALPN_PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// The name of the two files of the clients' CA, without their endings.
const AUTHORITY: &str = "clients";

/// The TLS files with which a server serves and authenticates clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ServerTlsFiles {
    /// The file with the server's certificate chain, including any intermediate certificates.
    pub certificate: PathBuf,
    /// The file with the server's private TLS key.
    pub key: PathBuf,
    /// The file of the CA that must have signed client certificates; `None` if clients need no
    /// certificate.
    pub authority: Option<PathBuf>,
}

fn unusable(file: &Path, why: &dyn std::fmt::Display) -> Error {
    let what = format!("{why}; it must be a PEM file for clients, as `quorate certs` makes them");
    Error::Certificate { file: file.into(), what }
}

fn private_key(file: &Path) -> Result<PrivateKeyDer<'static>, Error> {
    let key = PrivateKeyDer::from_pem_slice(pem_text(file)?.as_bytes());
    key.map_err(|error| unusable(file, &not_pem(&error)))
}

/// Reads the trusted root certificates from a file.
fn roots(file: &Path) -> Result<Arc<RootCertStore>, Error> {
    let mut roots = RootCertStore::empty();
    for authority in certificates(file)? {
        roots.add(authority).map_err(|error| unusable(file, &error))?;
    }
    Ok(Arc::new(roots))
}

impl ServerTlsFiles {
    fn own(&self) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), Error> {
        let key = private_key(&self.key)?;
        Ok((certificates(&self.certificate)?, key))
    }

    /// Builds the TLS configuration of the client listener.
    ///
    /// # Errors
    /// If a file is unreadable or invalid.
    pub fn server(&self) -> Result<Arc<ServerConfig>, Error> {
        let (own, key) = self.own()?;
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&self.certificate, &error))?;
        let builder = match &self.authority {
            None => builder.with_no_client_auth(),
            Some(file) => {
                let roots = roots(file)?;
                let clients = WebPkiClientVerifier::builder_with_provider(roots, provider);
                builder.with_client_cert_verifier(
                    clients.build().map_err(|error| unusable(file, &error))?,
                )
            }
        };
        let server = builder.with_single_cert(own, key);
        let mut server = server.map_err(|error| unusable(&self.certificate, &error))?;
        server.alpn_protocols = ALPN_PROTOCOLS.map(Vec::from).into();
        Ok(Arc::new(server))
    }

    /// Builds a client configuration from a server's own files. It trusts that server's certificate
    /// and any signed by the CA, and presents the server's certificate as its own.
    ///
    /// # Errors
    /// If a file is unreadable or invalid.
    pub fn client(&self) -> Result<Arc<ClientConfig>, Error> {
        let (own, key) = self.own()?;
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let others = self.authority.as_ref().map(|file| {
            let verifier =
                WebPkiServerVerifier::builder_with_provider(roots(file)?, provider.clone());
            verifier.build().map_err(|error| unusable(file, &error))
        });
        let (certificate, others) = (own[0].clone(), others.transpose()?);
        let known = PinnedVerifier { certificate, others, provider: provider.clone() };
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&self.certificate, &error))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(known))
            .with_client_auth_cert(own, key);
        let mut client = client.map_err(|error| unusable(&self.certificate, &error))?;
        client.alpn_protocols = vec![ALPN_PROTOCOLS[0].into()];
        Ok(Arc::new(client))
    }
}

/// The TLS files with which a client verifies the servers and authenticates to them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientTlsFiles {
    /// The file of the CA that the client trusts to have signed the servers' certificates.
    pub authority: PathBuf,
    /// The files with the client's certificate and private key, if the servers require one.
    pub own: Option<(PathBuf, PathBuf)>,
}

impl ClientTlsFiles {
    /// Builds the client's TLS configuration.
    ///
    /// # Errors
    /// If a file is unreadable or invalid.
    pub fn client(&self) -> Result<Arc<ClientConfig>, Error> {
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&self.authority, &error))?
            .with_root_certificates(roots(&self.authority)?);
        let mut client = match &self.own {
            None => client.with_no_client_auth(),
            Some((certificate, key)) => {
                let key = private_key(key)?;
                let client = client.with_client_auth_cert(certificates(certificate)?, key);
                client.map_err(|error| unusable(certificate, &error))?
            }
        };
        client.alpn_protocols = vec![ALPN_PROTOCOLS[0].into()];
        Ok(Arc::new(client))
    }
}

/// A verifier that accepts one pinned certificate, whatever its names, and those signed by a CA.
#[derive(Debug)]
struct PinnedVerifier {
    certificate: CertificateDer<'static>,
    others: Option<Arc<WebPkiServerVerifier>>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for PinnedVerifier {
    fn verify_server_cert(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        status: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if *presented == self.certificate {
            return Ok(ServerCertVerified::assertion());
        }
        match &self.others {
            Some(others) => others.verify_server_cert(presented, intermediates, name, status, now),
            None => Err(rustls::CertificateError::ApplicationVerificationFailure.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signed, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Generates certificates for the client API, valid for ten years, in `folder`: the CA
/// (`clients.pem`, `clients.key`) unless it exists; `server.pem` and `server.key` for the names or
/// addresses in `servers`; and a certificate and key named after each user. With `renew`, it
/// replaces the certificates that these have, and keeps their keys.
///
/// # Errors
/// If a user's name is reserved or cannot be a file name, if a file of the server or of a user
/// exists without `renew`, or on an I/O error.
pub fn make_for_clients(
    folder: &Path,
    servers: &[String],
    users: &[String],
    renew: bool,
) -> Result<(), Error> {
    for user in users {
        if user.is_empty() || ["clients", "server"].contains(&&**user) || user.contains(['/', '\0'])
        {
            let what = "no file can be named after that user: choose another name".into();
            return Err(Error::Certificate { file: folder.join(user), what });
        }
    }
    create_folder(folder)?;
    let authority = match renew || folder.join(AUTHORITY).with_extension("pem").exists() {
        true => Authority::open(folder, AUTHORITY)?,
        false => Authority::create(folder, AUTHORITY, &format!("{NAME_PREFIX}{AUTHORITY}"))?,
    };
    if !servers.is_empty() {
        authority.issue("server", "server", servers.to_vec(), renew)?;
    }
    users.iter().try_for_each(|user| authority.issue(user, user, Vec::new(), renew))
}
