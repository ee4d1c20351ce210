//! The thread that owns a node: it reads the log, waits until it may take part, and runs.

mod failing;

use std::sync::Arc;
use std::sync::mpsc::{Sender, channel, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use quorate_kernel::{Oracle, Process};
use quorate_log::{Log, TICK};
use quorate_runtime::{
    Clock, Damage, Event, Fate, Links, Logs, Node, ProcessSetup, Recording, Stopped, Storage, run,
};
use quorate_store::Quota;
use quorate_wal::Folder;
use tokio::sync::{mpsc, oneshot};

use self::failing::Failing;
use crate::data;
use crate::kv::{Ask, Founders, Kv};
use crate::settings::{Failure, Settings, member_id};
use crate::shared::Shared;

/// After how many commits the log is measured: that asks the file system.
const MEASURED: u64 = 64;

/// The number of bytes that a log has at least before a state takes its place.
const LOG_BYTES: usize = 32 << 20;

/// The links as the owner's messages go over them.
struct Wire(Arc<quorate_wire::Links>);

impl Links for Wire {
    fn send(&mut self, to: Process, message: Bytes) {
        // What does not go is lost, as on any link of these protocols, and counted there.
        let _ = self.0.send(to.0, message);
    }
}

/// Lets an owner begin, with the links that its node speaks over. If it is dropped before, the
/// owner ends, and has written nothing.
pub(crate) type Go = Sender<Arc<quorate_wire::Links>>;

/// The owner of a node.
pub(crate) struct Owner {
    pub(crate) thread: JoinHandle<Result<Stopped, Failure>>,
    pub(crate) go: Go,
}

/// Starts an owner, which has read the log of its process when this returns; what that knows of the
/// logs of the group.
pub(crate) fn own<L: Log>(
    settings: &Settings,
    place: ProcessSetup<L>,
    (recording, shared): (Option<Recording>, Arc<Shared>),
    (mut heard, ends): (mpsc::Receiver<Event<Ask>>, oneshot::Sender<()>),
) -> Result<(Owner, Arc<Logs>), Failure> {
    let settings = settings.clone();
    let (ready, is_ready) = sync_channel(1);
    let (go, may_go) = channel::<Arc<quorate_wire::Links>>();
    let body = move || {
        // Whoever waits hears of the end, however it comes.
        let _ends = ends;
        let failed = |damage| Failure::Damage(data::log_folder(&settings), damage);
        let read = data::open(&settings).and_then(|disk| {
            let disk = Failing { disk, marker: settings.fail_sync.clone(), shared: shared.clone() };
            let owner = data::owner(&settings)?;
            Storage::read::<L>(disk, owner, (&place.config, place.group.n)).map_err(failed)
        });
        let read = match read {
            Ok(read) => read,
            Err(failure) => {
                let _ = ready.send(Err(failure));
                return Ok(Stopped::Asked);
            }
        };
        let _ = ready.send(Ok(read.logs().clone()));
        let Ok(links) = may_go.recv() else { return Ok(Stopped::Asked) };
        let mut found =
            read.open(quorate_wal::Settings::default()).map_err(|damage| match damage {
                Damage::Log(error) => Failure::Disk(error),
                other => failed(other),
            })?;
        // Whoever says how often the state is to be stored gets that.
        if !settings.parameters.iter().any(|(key, _)| key == "snapshot") {
            found.storage.keep_records(LOG_BYTES);
        }
        let kv = Kv::<L>::new(place.me, place.group.n, shared.clone(), token(&settings)?);
        let member = member_id(settings.cluster, settings.me);
        if settings.quota_bytes > Quota::BYTES_MAX {
            tracing::warn!("the quota is taken as 2 GiB: no store can be larger");
        }
        let kv = kv.limited(Quota { bytes: settings.quota_bytes, member });
        let kv = kv.founded_by(founders(&settings));
        let fate = Fate::drawn(settings.cluster).map_err(Failure::System)?;
        let mut node = Node::new(place, found, fate, kv).map_err(failed)?.recorded(recording);
        let time = tokio::runtime::Builder::new_current_thread().enable_time().build();
        let ended = time.map_err(Failure::System)?.block_on(async {
            let (clock, mut wire) = (clock(node.recording()), Wire(links));
            run(&mut node, &mut heard, &mut wire, clock, |node, _| observe(node, &shared)).await
        });
        if let Some(error) = node.recording().and_then(Recording::failed) {
            tracing::error!(%error, "the trace is not whole");
        }
        Ok(ended)
    };
    let thread = std::thread::Builder::new().name("owner".into()).spawn(body);
    let thread = thread.map_err(Failure::System)?;
    let logs = is_ready.recv().map_err(|_| Failure::Defect("the owner of the node"))??;
    Ok((Owner { thread, go }, logs))
}

/// The first members, as the list of members has them, if members may come and go.
fn founders(settings: &Settings) -> Option<Founders> {
    let member = |at: u16| {
        let url =
            |all: &[String], scheme| all.get(usize::from(at)).map(|to| format!("{scheme}://{to}"));
        let scheme = if settings.client_files.is_some() { "https" } else { "http" };
        quorate_store::Member {
            name: format!("p{at}"),
            peers: url(&settings.peers, "http").into_iter().collect(),
            clients: url(&settings.clients, scheme).into_iter().collect(),
            learner: false,
        }
    };
    let own = member(settings.me);
    Some(Founders {
        members: (0..settings.founders?).map(member).collect(),
        seats: settings.group.n,
        own: (own.name, own.clients),
    })
}

/// The name of the first command of a client in this life.
fn token(settings: &Settings) -> Result<u64, Failure> {
    let mut lots = Fate::drawn(settings.cluster).map_err(Failure::System)?;
    Ok((0..2).fold(0, |all, _| all << 32 | u64::from(lots.choose(u32::MAX))))
}

/// Traces of several processes are put together by the time of day; one goes on from where it was.
fn clock(recording: Option<&Recording>) -> Clock {
    let Some(recording) = recording else { return Clock::new(TICK) };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Clock::at_time(TICK, now.max(Duration::from_micros(recording.went_on_until())))
}

fn observe<L: Log>(node: &mut Node<L, Kv<L>, Failing<Folder>>, told: &Shared) {
    let (garbled, batches) = (node.garbled(), node.logs().own().batches);
    let mut known = told.lock();
    (known.garbled, known.batches) = (garbled, batches);
    if known.commits % MEASURED == 1 {
        known.disk_bytes = node.disk_bytes();
    }
}
