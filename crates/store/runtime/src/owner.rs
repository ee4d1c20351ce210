//! The loop of a node's only owner.

use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::{Process, Protocol};
use quorate_wal::{Disk, Error};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, sleep, timeout_at};

use crate::application::{Application, Backlog};
use crate::node::Node;

/// The number of events, the bytes of their records, and the time after which a commit takes no
/// further event.
const EVENTS_MAX: usize = 1_024;
const BYTES_MAX: usize = 4 << 20;
const TURN: Duration = Duration::from_millis(20);
/// The interval at which an application that waits for another thread is asked again.
const POLL: Duration = Duration::from_millis(1);
/// How long to wait before a disk that is full is tried again.
const FULL: Duration = Duration::from_millis(100);

/// What happens to a node.
#[derive(Debug)]
pub enum Event<A> {
    /// A message came in.
    Heard(Process, Bytes),
    /// The application is asked for something.
    Ask(A),
    /// It is to end, once all is said that it can say.
    Stop,
}

/// Where a node's messages go. Nothing here waits: what cannot be taken is lost, or the links see
/// to it that it is sent later.
pub trait Links {
    /// Sends a message.
    fn send(&mut self, to: Process, message: Bytes);
}

/// Ticks as times.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    began: Instant,
    tick: Duration,
}

impl Clock {
    /// A clock that begins now.
    pub fn new(tick: Duration) -> Self {
        Self { began: Instant::now(), tick }
    }

    /// The number of ticks that have gone.
    pub fn now(&self) -> u64 {
        ticks(self.began.elapsed(), self.tick)
    }

    /// The instant at which so many ticks have gone.
    fn at(&self, ticks: u64) -> Instant {
        let nanos = u128::from(ticks) * self.tick.as_nanos();
        self.began + Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX / 4))
    }
}

/// The number of ticks that are in a time.
fn ticks(time: Duration, tick: Duration) -> u64 {
    u64::try_from(time.as_nanos() / tick.as_nanos().max(1)).unwrap_or(u64::MAX)
}

/// The reason why a node has ended.
#[derive(Debug)]
pub enum Stopped {
    /// It was to, or nobody is left who could ask it anything.
    Asked,
    /// The disk failed: what is on it is not known, and whoever goes on begins anew.
    Disk(Error),
}

/// Runs a node until it is to end, or its disk fails.
///
/// The events that wait are taken, up to bounds on their number, bytes and time. Then their records
/// are brought to the disk, and only then is said what the steps said. `after` sees the node after
/// each commit. Other tasks of the same runtime, such as links, run between two commits.
pub async fn run<P, A, D, L>(
    node: &mut Node<P, A, D>,
    events: &mut Receiver<Event<A::Ask>>,
    links: &mut L,
    clock: Clock,
    mut after: impl FnMut(&mut Node<P, A, D>, &mut L),
) -> Stopped
where
    P: Protocol,
    A: Application<P>,
    D: Disk,
    L: Links,
{
    node.boot(clock.now());
    loop {
        let began = Instant::now();
        let has_sent = match commit(node, links, clock).await {
            Ok(has_sent) => has_sent,
            Err(error) => return Stopped::Disk(error),
        };
        after(node, links);
        // The links send. After a slow commit they also read, before a timer blames the others.
        let is_busy = has_sent || !events.is_empty() || node.backlog() != Backlog::Empty;
        for _ in 0..if began.elapsed() > TURN { 3 } else { u8::from(is_busy) } {
            tokio::task::yield_now().await;
        }
        let settled = !node.is_pending();
        let wakes = node.wakes_at().map(|at| clock.at(at));
        let mut next = match (node.backlog(), wakes) {
            _ if !settled => None,
            (Backlog::Ready, _) => events.try_recv().ok().map(Some),
            (Backlog::Blocked, _) => timeout_at(Instant::now() + POLL, events.recv()).await.ok(),
            (Backlog::Empty, Some(at)) => timeout_at(at, events.recv()).await.ok(),
            (Backlog::Empty, None) => Some(events.recv().await),
        };
        let (began, heard) = (Instant::now(), next.is_some());
        let mut room = if node.is_recorded() { 1 } else { EVENTS_MAX };
        let mut stops = false;
        while let Some(event) = next {
            match event {
                Some(Event::Heard(from, message)) => {
                    if node.hear(from, &message, clock.now()).is_err() {
                        tracing::warn!(%from, "a message that is none of this protocol");
                    }
                }
                Some(Event::Ask(ask)) => node.ask(ask, clock.now()),
                Some(Event::Stop) => stops = true,
                None => return Stopped::Asked,
            }
            room -= 1;
            let goes_on = room > 0 && node.pending_bytes() < BYTES_MAX && began.elapsed() < TURN;
            next = goes_on.then(|| events.try_recv().ok().map(Some)).flatten();
        }
        // What came in time is heard before a round is over.
        if !node.is_recorded() || settled && !heard {
            node.wake(clock.now());
        }
        if stops {
            let ended = commit(node, links, clock).await;
            after(node, links);
            return ended.map_or_else(Stopped::Disk, |_| Stopped::Asked);
        }
    }
}

/// Commits, however long the disk is full. True if it has sent a message.
async fn commit<P, A, D, L>(
    node: &mut Node<P, A, D>,
    links: &mut L,
    clock: Clock,
) -> Result<bool, Error>
where
    P: Protocol,
    A: Application<P>,
    D: Disk,
    L: Links,
{
    let (mut told, mut has_sent) = (false, false);
    loop {
        let send = |to, message| {
            has_sent = true;
            links.send(to, message);
        };
        match node.commit(clock.now(), send) {
            Err(Error::Full { bytes, source }) => {
                if !told {
                    tracing::error!(bytes, %source, "no room for the log: waiting for some");
                }
                told = true;
                sleep(FULL).await;
            }
            ended => return ended.map(|()| has_sent),
        }
    }
}
