//! Keeps the evidence against members in files, which anybody can check with the public keys.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use quorate_files::{read_text, write_private};
use quorate_kernel::Process;
use quorate_wal::private_files::create_dir_all;

use crate::data_layout::EVIDENCE_DIR;
use crate::node_handle::NodeHandle;
use crate::replication::{Evidence, PublicKeys, SigningKeys};

/// The largest file of evidence, in bytes.
pub const EVIDENCE_BYTES_MAX: u64 = 64 << 10;

/// The interval at which new evidence is written.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the file in a data directory that has the evidence against `member`, if there is any.
pub fn evidence_file(data: &Path, member: Process) -> PathBuf {
    data.join(EVIDENCE_DIR).join(format!("{member}.json"))
}

/// Returns the valid evidence in a data directory.
pub fn stored_evidence(data: &Path, keys: &PublicKeys) -> Vec<Evidence> {
    let read = |member| {
        let text = read_text(&evidence_file(data, member), EVIDENCE_BYTES_MAX).ok()?;
        Evidence::from_json(&text, keys).ok()?.ok().filter(|it| it.member() == member)
    };
    keys.voters().processes().filter_map(read).collect()
}

/// Writes each new piece of evidence to its file. A failed write is tried again.
pub(crate) async fn store_evidence(handle: NodeHandle, keys: Arc<SigningKeys>) {
    let mut stored = stored_evidence(&handle.folder, &keys.public);
    while !handle.events.is_closed() {
        tokio::time::sleep(POLL_INTERVAL).await;
        for evidence in handle.shared.evidence() {
            let file = evidence_file(&handle.folder, evidence.member());
            let write = || {
                file.parent().map_or(Ok(()), create_dir_all)?;
                write_private(&file, evidence.to_json(&keys.public).as_bytes())
            };
            if !stored.contains(&evidence) && write().is_ok() {
                tracing::error!("{evidence}. The evidence is in {}", file.display());
                stored.push(evidence);
            }
        }
    }
}
