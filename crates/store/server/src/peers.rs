//! The addresses of processes, as the list of members has them.

use std::fs;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use quorate_etcd_api::Replica;
use quorate_kernel::Process;
use quorate_mvcc::{Command, Member, Members};
use quorate_runtime::Event;
use quorate_transport::Links;
use quorate_transport::protocol::hello::Refusal;
use quorate_wal::durable::write_file;
use tokio::time::sleep;

use crate::gatekeeper::Gatekeeper;
use crate::kv::roster::bit;
use crate::replica::Handle;
use crate::settings::Settings;

/// The time between two looks at the list.
const LOOK: Duration = Duration::from_millis(250);
/// The file in a process's folder that has the addresses: a number and an address a line. With it a
/// process that starts again finds members that came after its settings were written.
const FILE: &str = "peers";

/// The address of a member's first URL.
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

/// Where each process was reached when this one ran last; where its settings say, if it never did.
pub(crate) fn known(settings: &Settings) -> Vec<String> {
    let mut all = settings.peers.clone();
    let text = fs::read_to_string(settings.data.join(FILE)).unwrap_or_default();
    for (number, address) in read(&text) {
        if let Some(known) = all.get_mut(usize::from(number)) {
            *known = address.into();
        }
    }
    all
}

/// Has the links follow the list of members, and the group's version their programs. It ends the
/// process once it is no member any more, or cannot take part in that version.
pub(crate) async fn follow(
    handle: Handle,
    (links, gate): (Arc<Links>, Arc<Gatekeeper>),
    folder: impl AsRef<Path> + Send,
    forgot: Arc<OnceLock<Refusal>>,
) {
    let mut last = String::new();
    while !handle.events.is_closed() {
        sleep(LOOK).await;
        let now = text(handle.shared.store().members());
        if now != last {
            read(&now).for_each(|(number, address)| links.set_address(number, address));
            if let Err(error) = write_file(&folder.as_ref().join(FILE), now.as_bytes()) {
                tracing::warn!(%error, "the addresses of the members cannot be written");
            }
            last = now;
        }
        if handle.shared.known().removed {
            tracing::warn!("this process is no member of the group any more");
            let _ = handle.events.send(Event::Stop).await;
            return;
        }
        if let Some(why) = gate.outgrown() {
            let _ = forgot.set(why);
            let _ = handle.events.send(Event::Stop).await;
            return;
        }
        raise_version(&handle, &gate).await;
    }
}

/// The leader raises the group's version if all members can take part in a newer one.
async fn raise_version(handle: &Handle, gate: &Gatekeeper) {
    let known = handle.shared.known();
    if known.leader != Some(handle.me) {
        return;
    }
    let members = (known.voters | known.learners) & !bit(Process(handle.me));
    let others = (0..u64::BITS as u16).filter(|at| members >> at & 1 == 1);
    if let Some(version) = gate.next_version(others) {
        // If that fails, it is tried again.
        let _ = handle.propose(Command::Version(version).encode()).await;
    }
}
