//! A certificate authority (CA) whose files are in a folder, and the certificates that it signs.

use std::fmt::Display;
use std::io::Write;
use std::path::{Path, PathBuf};

use quorate_files::{NewFile, excerpt};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use time::{Duration, OffsetDateTime};

use super::{certificates, pem_text};
use crate::protocol::error::Error;

/// Validity period of a certificate in days: ten years.
const VALIDITY_DAYS: i64 = 3652;
/// Certificates are backdated by this many days, to tolerate clock skew between machines.
const CLOCK_SKEW_DAYS: i64 = 1;
/// The words with which the common name of each of our CAs begins.
pub(super) const NAME_PREFIX: &str = "the authority of ";

/// A CA with its key. It writes each certificate as `STEM.pem`, and the key of that as `STEM.key`.
pub(super) struct Authority<'a> {
    folder: &'a Path,
    /// The common name of the CA.
    pub(super) name: String,
    issuer: Issuer<'static, KeyPair>,
}

impl<'a> Authority<'a> {
    /// Generates a CA with the common name `name`, and writes its two files.
    pub(super) fn create(folder: &'a Path, stem: &str, name: &str) -> Result<Self, Error> {
        let (file, key_file) = files(folder, stem);
        let failed = |error| refusal(&file, error);
        let (params, key) = (authority_params(name), KeyPair::generate().map_err(failed)?);
        let certificate = params.self_signed(&key).map_err(failed)?;
        write_new(&key_file, &key.serialize_pem())?;
        write_new(&file, &certificate.pem())?;
        Ok(Self { folder, name: name.into(), issuer: Issuer::new(params, key) })
    }

    /// Reads a CA that `create` has written. Its file may have got the certificates of other CAs.
    pub(super) fn open(folder: &'a Path, stem: &str) -> Result<Self, Error> {
        let (file, key_file) = files(folder, stem);
        let (all, key) = (certificates(&file)?, read_key(&key_file)?);
        let mut all = all.iter().filter_map(|certificate| issuer_and_key(certificate));
        let own =
            all.find(|(name, its)| name.starts_with(NAME_PREFIX) && its == key.public_key_raw());
        let Some((name, _)) = own else {
            return Err(refusal(&file, format!("`quorate certs` has not made it with {stem}.key")));
        };
        Ok(Self { folder, issuer: Issuer::new(authority_params(&name), key), name })
    }

    /// Signs a certificate for `name` at `hosts`. A renewal keeps the key, so that one file changes
    /// atomically, and a process that reads the pair meanwhile finds it whole.
    pub(super) fn issue(
        &self,
        stem: &str,
        name: &str,
        hosts: Vec<String>,
        renew: bool,
    ) -> Result<(), Error> {
        let (file, key_file) = files(self.folder, stem);
        let failed = |error| refusal(&file, error);
        let mut params = params(CertificateParams::new(hosts).map_err(failed)?, name);
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // A process dials its peers, and a server also connects to itself as a client.
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let sign = |key: &KeyPair| params.signed_by(key, &self.issuer).map_err(failed);
        if !renew {
            if file.exists() || key_file.exists() {
                return Err(refusal(&file, "it is there already; --renew replaces it"));
            }
            let key = KeyPair::generate().map_err(failed)?;
            write_new(&key_file, &key.serialize_pem())?;
            return write_new(&file, &sign(&key)?.pem());
        }
        if issuer_and_key(&certificates(&file)?[0]).is_none_or(|(issuer, _)| issuer != self.name) {
            return Err(refusal(&file, "another authority has signed it, and must renew it"));
        }
        let renewed = sign(&read_key(&key_file)?)?.pem();
        let replaced = quorate_files::write(&file, renewed.as_bytes());
        replaced.map_err(|source| Error::File { operation: "replace", file, source })
    }
}

fn files(folder: &Path, stem: &str) -> (PathBuf, PathBuf) {
    (folder.join(format!("{stem}.pem")), folder.join(format!("{stem}.key")))
}

fn refusal(file: &Path, why: impl Display) -> Error {
    Error::Certificate { file: file.into(), what: format!("no certificate is made: {why}") }
}

/// Returns the common name of a certificate's issuer, and the public key that it certifies.
fn issuer_and_key(der: &[u8]) -> Option<(String, Vec<u8>)> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    let issuer = certificate.issuer().iter_common_name().next()?.as_str().ok()?;
    Some((issuer.into(), certificate.public_key().subject_public_key.data.to_vec()))
}

fn read_key(file: &Path) -> Result<KeyPair, Error> {
    KeyPair::from_pem(&pem_text(file)?).map_err(|error| refusal(file, excerpt(&error.to_string())))
}

/// Adds what all certificates have: the common name and the validity period.
fn params(mut params: CertificateParams, common_name: &str) -> CertificateParams {
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = OffsetDateTime::now_utc() - Duration::days(CLOCK_SKEW_DAYS);
    params.not_after = OffsetDateTime::now_utc() + Duration::days(VALIDITY_DAYS);
    params
}

fn authority_params(name: &str) -> CertificateParams {
    let mut params = params(CertificateParams::default(), name);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

/// Durably writes a file that only its owner can read. Fails if it exists.
fn write_new(file: &Path, text: &str) -> Result<(), Error> {
    let written = NewFile::create_private(file).and_then(|mut new| {
        new.write_all(text.as_bytes())?;
        new.commit_new()
    });
    written.map_err(|source| Error::File { operation: "write", file: file.into(), source })
}
