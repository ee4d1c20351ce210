//! How the processes of a group know each other, and their clients.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use quorate_etcd_api::Certificates;
use quorate_transport::certs::clients::{ClientFiles, make_for_clients};
use quorate_transport::{Security, certs};

use crate::settings::Failure;

/// How often it is looked whether the files for clients have changed.
const LOOK: Duration = Duration::from_secs(1);

/// By the certificates in a folder; by none, on one machine only, if there is no folder.
pub(crate) fn security(folder: Option<&Path>, me: u16, cluster: u64) -> Result<Security, Failure> {
    let Some(folder) = folder else { return Ok(Security::Plain) };
    certs::load(folder, cluster, me).map(Security::Tls).map_err(Failure::Links)
}

/// Makes certificates for the processes of a group.
///
/// # Errors
/// If some are there already, or the system says no.
pub fn make_certificates(folder: &Path, cluster: u64, n: u16) -> Result<(), Failure> {
    certs::make(folder, cluster, n).map_err(Failure::Links)
}

/// Makes certificates for servers that clients reach at these names, and for users.
///
/// # Errors
/// If some are there already, or the system says no.
pub fn make_client_certificates(
    folder: &Path,
    servers: &[String],
    users: &[String],
) -> Result<(), Failure> {
    make_for_clients(folder, servers, users).map_err(Failure::Links)
}

/// When each of the files was written last.
fn written(files: &ClientFiles) -> Vec<Option<SystemTime>> {
    let all = [Some(&files.certificate), Some(&files.key), files.authority.as_ref()];
    let time = |file: Option<&std::path::PathBuf>| file?.metadata().ok()?.modified().ok();
    all.map(time).into()
}

/// What is shown to clients, by files that are read again when they have changed. Those that cannot
/// be used then change nothing.
pub(crate) fn certificates(files: &ClientFiles) -> Result<Certificates, Failure> {
    let files = files.clone();
    let first = (Instant::now(), written(&files), files.server().map_err(Failure::Links)?);
    let state = Mutex::new(first);
    Ok(Arc::new(move || {
        let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.0.elapsed() > LOOK {
            state.0 = Instant::now();
            let now = written(&files);
            if state.1 != now {
                match files.server() {
                    Ok(server) => {
                        tracing::info!("clients are shown the new certificate");
                        (state.1, state.2) = (now, server);
                    }
                    Err(error) => {
                        tracing::warn!(%error, "clients are shown the certificate from before");
                    }
                }
            }
        }
        state.2.clone()
    }))
}

#[cfg(test)]
mod tests {
    use std::thread::sleep;

    use super::*;

    /// The certificate and its key are replaced one after the other. Until they fit together,
    /// clients are shown what they were shown before.
    #[test]
    fn a_new_certificate_is_shown_without_a_restart() {
        let at = tempfile::tempdir().expect("there is room for a folder");
        let (servers, users) = (["localhost".to_string()], ["next".to_string()]);
        make_client_certificates(at.path(), &servers, &users).expect("the folder is empty");
        let file = |name: &str| at.path().join(name);
        let (certificate, key) = (file("server.pem"), file("server.key"));
        let files = ClientFiles { certificate, key, authority: None };
        let shown = certificates(&files).expect("they were made so");
        let first = shown();
        std::fs::copy(file("next.pem"), &files.certificate).expect("it can be replaced");
        sleep(LOOK + LOOK / 10);
        assert!(Arc::ptr_eq(&first, &shown()), "a certificate without its key");
        std::fs::copy(file("next.key"), &files.key).expect("it can be replaced");
        let replaced = Instant::now();
        while Arc::ptr_eq(&first, &shown()) {
            assert!(replaced.elapsed() < 20 * LOOK, "the new certificate is not shown");
            sleep(LOOK / 10);
        }
    }
}
