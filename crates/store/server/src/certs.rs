//! TLS configuration for peer connections and for clients.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use quorate_etcd_api::TlsConfigProvider;
use quorate_transport::certs::client_api::{ServerTlsFiles, make_for_clients};
use quorate_transport::{PeerSecurity, certs};

use crate::settings::ServerError;

/// Minimum interval between checks for changed certificate files.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// Loads mutual TLS from `folder`. Without a directory, returns plain TCP, which is limited to
/// loopback.
pub(crate) fn security(
    folder: Option<&Path>,
    me: u16,
    cluster: u64,
) -> Result<PeerSecurity, ServerError> {
    let Some(folder) = folder else { return Ok(PeerSecurity::Plain) };
    certs::load(folder, cluster, me).map(PeerSecurity::Tls).map_err(ServerError::Links)
}

/// Generates peer certificates for the `n` processes of a group.
///
/// # Errors
/// If the files already exist, or on an I/O error.
pub fn make_certificates(folder: &Path, cluster: u64, n: u16) -> Result<(), ServerError> {
    certs::make(folder, cluster, n).map_err(ServerError::Links)
}

/// Signs peer certificates for `processes` with the CA in `folder`, or renews those that they have.
///
/// # Errors
/// If the CA is missing, if the files already exist without `renew`, or on an I/O error.
pub fn make_member_certificates(
    folder: &Path,
    processes: &[u16],
    renew: bool,
) -> Result<(), ServerError> {
    certs::make_for_processes(folder, processes, renew).map_err(ServerError::Links)
}

/// Generates or renews client API certificates for servers with the given host names, and for
/// `users`.
///
/// # Errors
/// If the files already exist without `renew`, or on an I/O error.
pub fn make_client_certificates(
    folder: &Path,
    servers: &[String],
    users: &[String],
    renew: bool,
) -> Result<(), ServerError> {
    make_for_clients(folder, servers, users, renew).map_err(ServerError::Links)
}

/// Returns the modification time of each TLS file.
fn modification_times(files: &ServerTlsFiles) -> Vec<Option<SystemTime>> {
    let all = [Some(&files.certificate), Some(&files.key), files.authority.as_ref()];
    let time = |file: Option<&std::path::PathBuf>| file?.metadata().ok()?.modified().ok();
    all.map(time).into()
}

/// Returns a provider of the client listener's TLS configuration that reloads changed files. If
/// they are invalid, it keeps the previous configuration.
pub(crate) fn certificates(files: &ServerTlsFiles) -> Result<TlsConfigProvider, ServerError> {
    let files = files.clone();
    let first =
        (Instant::now(), modification_times(&files), files.server().map_err(ServerError::Links)?);
    let state = Mutex::new(first);
    Ok(Arc::new(move || {
        let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.0.elapsed() > RELOAD_INTERVAL {
            state.0 = Instant::now();
            let now = modification_times(&files);
            if state.1 != now {
                match files.server() {
                    Ok(server) => {
                        tracing::info!("reloaded the certificate for clients");
                        (state.1, state.2) = (now, server);
                    }
                    Err(error) => {
                        tracing::warn!(%error, "cannot reload the certificate; using the old one");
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

    /// The certificate and the key are replaced one after the other. The old pair is served until
    /// the new files match.
    #[test]
    fn new_certificate_is_served_without_a_restart() {
        let at = tempfile::tempdir().expect("there is room for a folder");
        let (servers, users) = (["localhost".to_string()], ["next".to_string()]);
        make_client_certificates(at.path(), &servers, &users, false).expect("the folder is empty");
        let file = |name: &str| at.path().join(name);
        let (certificate, key) = (file("server.pem"), file("server.key"));
        let files = ServerTlsFiles { certificate, key, authority: None };
        let current = certificates(&files).expect("they were made so");
        let first = current();
        std::fs::copy(file("next.pem"), &files.certificate).expect("it can be replaced");
        sleep(RELOAD_INTERVAL + RELOAD_INTERVAL / 10);
        assert!(Arc::ptr_eq(&first, &current()), "a certificate without its key");
        std::fs::copy(file("next.key"), &files.key).expect("it can be replaced");
        let replaced = Instant::now();
        while Arc::ptr_eq(&first, &current()) {
            assert!(replaced.elapsed() < 20 * RELOAD_INTERVAL, "the new certificate is not shown");
            sleep(RELOAD_INTERVAL / 10);
        }
    }
}
