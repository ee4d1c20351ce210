//! The names of what a process keeps in and beside its data folder.

use std::path::{Path, PathBuf};

/// The folder of the log and the values.
pub(crate) const LOG_DIR: &str = "log";

/// The folder of the evidence against members that have lied.
pub(crate) const EVIDENCE_DIR: &str = "evidence";

/// The file that caches peer addresses, as one slot and address per line. It lets a restarted
/// member find peers added after its configuration was written.
pub const PEERS_FILE: &str = "peers";

/// The file with the public keys, in a data folder or in a folder of keys.
pub const PUBLIC_KEYS_FILE: &str = "public.toml";

/// The file that says how the process has last served its clients, if it used TLS.
pub(crate) const CLIENT_TLS_FILE: &str = "client-tls";

/// Returns the file that records the log's batch count. It lies next to the data directory, so that
/// it survives if that is emptied, replaced or not mounted.
pub(crate) fn high_water_file(data: &Path) -> Option<PathBuf> {
    let name = data.file_name()?.to_string_lossy();
    Some(data.with_file_name(format!("{name}.batches")))
}
