//! Keeps the peers' addresses in step with the member list.
//!
//! A member that has missed a change of the list may not know where to answer its leader, and so
//! could never learn of it from the log. So each member tells its list to those who are silent.

use std::fs;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use quorate_files::write_private;
use quorate_kernel::engine::decode;
use quorate_kernel::{Process, encoded};
use quorate_mvcc::{Member, Members};
use quorate_runtime::{Envelope, NodeEvent};
use quorate_transport::PeerLinks;
use tokio::time::sleep;

use crate::data_layout::PEERS_FILE;
use crate::kv::ADDRESSES;
use crate::kv::membership::bit;
use crate::node_handle::NodeHandle;
use crate::settings::Settings;

/// Interval between checks of the replicated member list for new peer addresses or this member's
/// removal.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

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

/// The newest member list that a peer has told, with the number of slots that the peer had applied.
#[derive(Clone, Default)]
pub(crate) struct ToldAddresses(Arc<Mutex<(u64, String)>>);

impl ToldAddresses {
    fn lock(&self) -> MutexGuard<'_, (u64, String)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes a peer's message if it has a member list. That needs no running event loop.
    pub(crate) fn take(&self, message: &[u8]) -> Option<()> {
        let payload = Envelope::read(message).filter(|it| !it.is_protocol)?.payload;
        let told = decode(payload.strip_prefix(&[ADDRESSES])?, 0, None).ok()?;
        let mut newest = self.lock();
        *newest = std::mem::take(&mut *newest).max(told);
        Some(())
    }
}

/// Updates the links from the newest member list. Stops the member once it is removed.
pub(crate) async fn follow_member_list(
    handle: NodeHandle,
    links: Arc<PeerLinks>,
    told: ToldAddresses,
) {
    let mut last = String::new();
    while !handle.events.is_closed() {
        sleep(POLL_INTERVAL).await;
        let status = handle.shared.status();
        let newest =
            told.lock().clone().max((status.commands, text(handle.shared.store().members())));
        let payload = &[&[ADDRESSES], &encoded(&newest)[..]].concat();
        let (_, now) = newest;
        for (silent, _) in read(&now).filter(|(to, _)| status.alive & bit(Process(*to)) == 0) {
            let _ = links.send(
                silent,
                Envelope { header: Default::default(), is_protocol: false, payload }.bytes(),
            );
        }
        if now != last {
            read(&now).for_each(|(number, address)| links.set_address(number, address));
            if let Err(error) = write_private(&handle.folder.join(PEERS_FILE), now.as_bytes()) {
                tracing::warn!(%error, "the addresses of the members cannot be written");
            }
            last = now;
        }
        if handle.shared.status().removed {
            tracing::warn!("this process is no member of the cluster any more");
            let _ = handle.events.send(NodeEvent::Stop).await;
            return;
        }
    }
}
