//! The thread that owns a node: it reads the log, waits until it may take part, and runs.
//!
//! The links to the other members run on it too. So their messages pass no other thread, and no
//! request of a client delays a heartbeat.

mod failing;

use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Oracle, Process};
use quorate_mvcc::Quota;
use quorate_replication::{Log, TICK};
use quorate_runtime::{
    Application, Clock, Damage, Event, Fate, Links, Logs, Node, ProcessSetup, Stopped, Storage, run,
};
use quorate_wal::Folder;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use self::failing::Failing;
use crate::data;
use crate::kv::{Ask, Founders, Kv};
use crate::settings::{Failure, Settings, member_id};
use crate::shared::Shared;

/// The name of the thread.
pub(crate) const OWNER_THREAD: &str = "owner";

/// How long the links may take to send what is left, once the node has ended.
const FLUSH: Duration = Duration::from_millis(200);

/// The number of bytes that a log has at least before a state takes its place.
const LOG_BYTES: usize = 32 << 20;

/// The links as the owner's messages go over them.
struct Wire(Arc<quorate_transport::Links>);

impl Links for Wire {
    fn send(&mut self, to: Process, message: Bytes) {
        // What does not go is lost, as on any link of these protocols, and counted there.
        let _ = self.0.send(to.0, message);
    }
}

/// Lets an owner begin, with the links that its node speaks over. If it is dropped before, the
/// owner ends, and has written nothing.
pub(crate) type Go = oneshot::Sender<Arc<quorate_transport::Links>>;

/// The owner of a node.
pub(crate) struct Owner {
    pub(crate) thread: JoinHandle<Result<Stopped, Failure>>,
    pub(crate) go: Go,
    /// The runtime of its thread, for the links.
    pub(crate) runtime: Handle,
}

/// Starts an owner, which has read the log of its process when this returns; what that knows of the
/// logs of the group.
pub(crate) fn own<L: Log>(
    settings: &Settings,
    place: ProcessSetup<L>,
    shared: Arc<Shared>,
    (mut heard, ends): (mpsc::Receiver<Event<Ask>>, oneshot::Sender<()>),
) -> Result<(Owner, Arc<Logs>), Failure> {
    let settings = settings.clone();
    let (ready, is_ready) = sync_channel(1);
    let (go, may_go) = oneshot::channel::<Arc<quorate_transport::Links>>();
    let token = token(&settings)?;
    let body = move || {
        // Whoever waits hears of the end, however it comes.
        let _ends = ends;
        let failed = |damage| Failure::Damage(data::log_folder(&settings), damage);
        let mut kv = Kv::<L>::new(place.me, place.group.n, shared.clone(), token);
        let read = data::open(&settings).and_then(|disk| {
            let disk = Failing { disk, marker: settings.fail_sync.clone(), shared: shared.clone() };
            let (owner, of) = (data::owner(&settings)?, (&place.config, place.group.n));
            let load = &mut |part: &[u8]| kv.load(place.me, part);
            let read = Storage::read_loading::<L>(disk, owner, of, load).map_err(failed)?;
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            Ok((read, runtime.map_err(Failure::System)?))
        });
        let (read, runtime) = match read {
            Ok(read) => read,
            Err(failure) => {
                let _ = ready.send(Err(failure));
                return Ok(Stopped::Asked);
            }
        };
        let _ = ready.send(Ok((read.logs().clone(), runtime.handle().clone())));
        let Ok(links) = runtime.block_on(may_go) else { return Ok(Stopped::Asked) };
        let mut found =
            read.open(quorate_wal::Settings::default()).map_err(|damage| match damage {
                Damage::Log(error) => Failure::Disk(error),
                other => failed(other),
            })?;
        // Whoever says how often the state is to be stored gets that.
        if !settings.parameters.iter().any(|(key, _)| key == "snapshot") {
            found.storage.keep_records(LOG_BYTES);
        }
        let member = member_id(settings.cluster, settings.me);
        if settings.quota_bytes > Quota::BYTES_MAX {
            tracing::warn!("the quota is taken as 8 GiB: no store can be larger");
        }
        let kv = kv.limited(Quota { bytes: settings.quota_bytes, member });
        let kv = kv.founded_by(founders(&settings));
        let fate = Fate::drawn(settings.cluster).map_err(Failure::System)?;
        let mut node = Node::new(place, found, fate, kv).map_err(failed)?;
        let ended = runtime.block_on(async {
            let (clock, wire) = (Clock::new(TICK), &mut Wire(links));
            let ended = run(&mut node, &mut heard, wire, clock, |node, _| observe(node, &shared));
            let ended = ended.await;
            let _ = timeout(FLUSH, wire.0.flushed()).await;
            ended
        });
        Ok(ended)
    };
    let thread = std::thread::Builder::new().name(OWNER_THREAD.into()).spawn(body);
    let thread = thread.map_err(Failure::System)?;
    let (logs, runtime) =
        is_ready.recv().map_err(|_| Failure::Defect("the owner of the node"))??;
    Ok((Owner { thread, go, runtime }, logs))
}

/// The first members, as the list of members has them, if members may come and go.
fn founders(settings: &Settings) -> Option<Founders> {
    let member = |at: u16| {
        let url =
            |all: &[String], scheme| all.get(usize::from(at)).map(|to| format!("{scheme}://{to}"));
        let scheme = if settings.client_files.is_some() { "https" } else { "http" };
        quorate_mvcc::Member {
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

fn observe<L: Log>(node: &mut Node<L, Kv<L>, Failing<Folder>>, told: &Shared) {
    let (garbled, batches) = (node.garbled(), node.logs().own().batches);
    let mut known = told.lock();
    (known.garbled, known.batches, known.disk_bytes) = (garbled, batches, node.disk_bytes());
}
