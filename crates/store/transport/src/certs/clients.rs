//! Certificates for those who are served: what a server shows them, and what they show.
//!
//! They have an authority of their own. Whoever serves clients need not trust it among the
//! processes of the group.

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

/// The protocols that are spoken to clients.
const PROTOCOLS: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// The authority of clients: its files, and what it is called.
const AUTHORITY: &str = "clients.pem";
const AUTHORITY_KEY: &str = "clients.key";
const NAME: &str = "the authority of clients";

/// The files by which clients know a server, and it them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientFiles {
    /// The certificate of the server, with those between it and its authority.
    pub certificate: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// The authority that must have signed what clients show; `None` if they need show nothing.
    pub authority: Option<PathBuf>,
}

fn unusable(file: &Path, why: &dyn std::fmt::Display) -> Error {
    let what = format!("{why}; it must be a PEM file for clients, as `quorate certs` makes them");
    Error::Certificate { file: file.into(), what }
}

/// The authorities of a file.
fn roots(file: &Path) -> Result<Arc<RootCertStore>, Error> {
    let mut roots = RootCertStore::empty();
    for authority in certificates(file)? {
        roots.add(authority).map_err(|error| unusable(file, &error))?;
    }
    Ok(Arc::new(roots))
}

impl ClientFiles {
    fn own(&self) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), Error> {
        let key = PrivateKeyDer::from_pem_file(&self.key);
        let key = key.map_err(|error| unusable(&self.key, &format!("{error:?}")))?;
        Ok((certificates(&self.certificate)?, key))
    }

    /// What is shown to clients, and asked of them.
    ///
    /// # Errors
    /// If a file cannot be read, or is of no use.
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
        server.alpn_protocols = PROTOCOLS.map(Vec::from).into();
        Ok(Arc::new(server))
    }

    /// What a client needs that has the files of a server: it knows that server by its certificate,
    /// and others of the group by their authority, and shows the same certificate itself.
    ///
    /// # Errors
    /// If a file cannot be read, or is of no use.
    pub fn client(&self) -> Result<Arc<ClientConfig>, Error> {
        let (own, key) = self.own()?;
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let others = self.authority.as_ref().map(|file| {
            let verifier =
                WebPkiServerVerifier::builder_with_provider(roots(file)?, provider.clone());
            verifier.build().map_err(|error| unusable(file, &error))
        });
        let (certificate, others) = (own[0].clone(), others.transpose()?);
        let known = Known { certificate, others, provider: provider.clone() };
        let client = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| unusable(&self.certificate, &error))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(known))
            .with_client_auth_cert(own, key);
        let mut client = client.map_err(|error| unusable(&self.certificate, &error))?;
        client.alpn_protocols = vec![PROTOCOLS[0].into()];
        Ok(Arc::new(client))
    }
}

/// The files by which a client knows the servers of a group, and they it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TrustFiles {
    /// The authority that has signed the certificates of the servers.
    pub authority: PathBuf,
    /// The certificate of the client and its key, if servers ask for one.
    pub own: Option<(PathBuf, PathBuf)>,
}

impl TrustFiles {
    /// The files that the client needs.
    ///
    /// # Errors
    /// If a file cannot be read, or is of no use.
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
        client.alpn_protocols = vec![PROTOCOLS[0].into()];
        Ok(Arc::new(client))
    }
}

/// Takes one certificate, whatever names are in it, and those of an authority.
#[derive(Debug)]
struct Known {
    certificate: CertificateDer<'static>,
    others: Option<Arc<WebPkiServerVerifier>>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Known {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        between: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        status: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if *shown == self.certificate {
            return Ok(ServerCertVerified::assertion());
        }
        match &self.others {
            Some(others) => others.verify_server_cert(shown, between, name, status, now),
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

/// Makes certificates for clients of a group, good for ten years, and writes them into a folder:
/// `clients.pem` and `clients.key` of their authority, unless it is there; `server.pem` and
/// `server.key` for servers that are reached at these names or addresses; and a pair for each user,
/// whose name is in it.
///
/// # Errors
/// If one of the files is there already, or the system says no.
pub fn make_for_clients(folder: &Path, servers: &[String], users: &[String]) -> Result<(), Error> {
    let made = |error: rcgen::Error| {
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
    let failed = |source| Error::File { doing: "make the folder", file: folder.into(), source };
    DirBuilder::new().recursive(true).create(folder).map_err(failed)?;
    let issuer = issuer(folder).map_err(made)?;
    let authority = match issuer {
        Some(issuer) => issuer,
        None => {
            let (pem, issuer) = super::authority_named(NAME).map_err(made)?;
            write(folder, AUTHORITY_KEY, true, &issuer.key().serialize_pem())?;
            write(folder, AUTHORITY, false, &pem)?;
            issuer
        }
    };
    let server = (!servers.is_empty()).then(|| ("server", servers.to_vec()));
    let all = server.into_iter().chain(users.iter().map(|user| (&**user, Vec::new())));
    for (name, addresses) in all {
        let (pem, key) = signed(name, addresses, &authority).map_err(made)?;
        write(folder, &format!("{name}.key"), true, &key)?;
        write(folder, &format!("{name}.pem"), false, &pem)?;
    }
    Ok(())
}

/// The authority of a folder, if there is one: its certificate follows from its key.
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
    // A server asks itself, too.
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    Ok((params.signed_by(&key, issuer)?.pem(), key.serialize_pem()))
}
