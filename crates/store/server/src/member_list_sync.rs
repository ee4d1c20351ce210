//! Keeps the peers' addresses in step with the member list.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use quorate_mvcc::{Member, Members};
use quorate_runtime::NodeEvent;
use quorate_transport::PeerLinks;
use quorate_wal::durable_files::write_file;
use tokio::time::sleep;

use crate::node_handle::NodeHandle;
use crate::settings::Settings;

/// Interval between checks of the replicated member list for new peer addresses or this member's
/// removal.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The file in the data directory that caches peer addresses, as one slot and address per line. It
/// lets a restarted member find peers added after its configuration was written.
const PEERS_FILE: &str = "peers";

/// Returns the `host:port` of a member's first peer URL.
fn address(member: &Member) -> Option<&str> {
    member.peers.first()?.split_once("://").map(|(_, address)| address)
}

fn text(members: &Members) -> String {
    let line = |(number, member)| Some(format!("{number} {}\n", address(member)?));
    members.iter().filter_map(line).collect()
}

fn read(text: &str) -> impl Iterator<Item = (u16, &str)> {
    let pairs = text.lines().filter_map(|line| line.split_once(' '));
    pairs.filter_map(|(number, address)| Some((number.parse().ok()?, address)))
}

/// Returns each peer's address as cached by the last run, or else as configured.
pub(crate) fn known_addresses(settings: &Settings) -> Vec<String> {
    let mut all = settings.peers.clone();
    let text = fs::read_to_string(settings.data.join(PEERS_FILE)).unwrap_or_default();
    for (number, address) in read(&text) {
        if let Some(known) = all.get_mut(usize::from(number)) {
            *known = address.into();
        }
    }
    all
}

/// Updates the links from the member list. Stops the member once it is removed.
pub(crate) async fn follow_member_list(
    handle: NodeHandle,
    links: Arc<PeerLinks>,
    folder: impl AsRef<Path> + Send,
) {
    let mut last = String::new();
    while !handle.events.is_closed() {
        sleep(POLL_INTERVAL).await;
        let now = text(handle.shared.store().members());
        if now != last {
            read(&now).for_each(|(number, address)| links.set_address(number, address));
            if let Err(error) = write_file(&folder.as_ref().join(PEERS_FILE), now.as_bytes()) {
                tracing::warn!(%error, "the addresses of the members cannot be written");
            }
            last = now;
        }
        if handle.shared.status().removed {
            tracing::warn!("this process is no member of the group any more");
            let _ = handle.events.send(NodeEvent::Stop).await;
            return;
        }
    }
}
