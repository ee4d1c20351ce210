//! TLS certificates for the client API: those of servers and those of clients.
//!
//! They have their own certificate authority (CA), which need not be trusted for peer connections.

use std::fs::DirBuilder;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rcgen::{ExtendedKeyUsagePurpose, Issuer, KeyPair, KeyUsagePurpose};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, ServerConfig, SignatureScheme};

use super::{authority_params, certificates, params, write};
use crate::protocol::error::Error;

/// The application protocols offered to clients.
const ALPN_PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// The file name of the client CA's certificate. The next two constants are the CA's key file and
/// common name.
const AUTHORITY: &str = "clients.pem";
const AUTHORITY_KEY: &str = "clients.key";
const NAME: &str = "the authority of clients";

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
        let key = PrivateKeyDer::from_pem_file(&self.key);
        let key = key.map_err(|error| unusable(&self.key, &format!("{error:?}")))?;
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
                let own = PrivateKeyDer::from_pem_file(key);
                let own = own.map_err(|error| unusable(key, &format!("{error:?}")))?;
                let client = client.with_client_auth_cert(certificates(certificate)?, own);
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
/// addresses in `servers`; and a certificate and key named after each user.
///
/// # Errors
/// If a user's name is reserved or cannot be a file name, if a file of the server or of a user
/// exists, or on an I/O error.
pub fn make_for_clients(folder: &Path, servers: &[String], users: &[String]) -> Result<(), Error> {
    let to_error = |error: rcgen::Error| {
        let what = format!("no certificate can be made for it: {error}");
        Error::Certificate { file: folder.into(), what }
    };
    for user in users {
        if user.is_empty() || ["clients", "server"].contains(&&**user) || user.contains(['/', '\0'])
        {
            let what = "no file can be named after that user: choose another name".into();
            return Err(Error::Certificate { file: folder.join(user), what });
        }
    }
    let failed = |source| Error::File { operation: "make the folder", file: folder.into(), source };
    DirBuilder::new().recursive(true).create(folder).map_err(failed)?;
    let issuer = issuer(folder).map_err(to_error)?;
    let authority = match issuer {
        Some(issuer) => issuer,
        None => {
            let (pem, issuer) = super::authority_named(NAME).map_err(to_error)?;
            write(folder, AUTHORITY_KEY, true, &issuer.key().serialize_pem())?;
            write(folder, AUTHORITY, false, &pem)?;
            issuer
        }
    };
    let server = (!servers.is_empty()).then(|| ("server", servers.to_vec()));
    let all = server.into_iter().chain(users.iter().map(|user| (&**user, Vec::new())));
    for (name, addresses) in all {
        let (pem, key) = signed(name, addresses, &authority).map_err(to_error)?;
        write(folder, &format!("{name}.key"), true, &key)?;
        write(folder, &format!("{name}.pem"), false, &pem)?;
    }
    Ok(())
}

/// Rebuilds the CA from its key in `folder`, if the key exists.
fn issuer(folder: &Path) -> Result<Option<Issuer<'static, KeyPair>>, rcgen::Error> {
    let Ok(key) = std::fs::read_to_string(folder.join(AUTHORITY_KEY)) else { return Ok(None) };
    Ok(Some(Issuer::new(authority_params(NAME)?, KeyPair::from_pem(&key)?)))
}

fn signed(
    name: &str,
    addresses: Vec<String>,
    issuer: &Issuer<'_, KeyPair>,
) -> Result<(String, String), rcgen::Error> {
    let mut params = params(addresses, name)?;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    // A server also connects to itself as a client.
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    Ok((params.signed_by(&key, issuer)?.pem(), key.serialize_pem()))
}
