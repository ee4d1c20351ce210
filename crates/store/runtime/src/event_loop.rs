//! The event loop that drives a node, with group commit.

use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use quorate_kernel::{Process, Protocol};
use quorate_wal::{Disk, Error};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Instant, sleep, timeout_at};

use crate::application::{Application, BacklogStatus};
use crate::node::Node;

/// The maximum number of events that one group commit covers. `BYTES_MAX` and `BATCH_TIME_MAX`
/// bound its bytes of records and its time.
const EVENTS_MAX: usize = 1_024;
const BYTES_MAX: usize = 4 << 20;
const BATCH_TIME_MAX: Duration = Duration::from_millis(20);
/// The interval for polling an application that waits for another thread.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// The delay before a commit is retried on a full disk.
const DISK_FULL_RETRY: Duration = Duration::from_millis(100);

/// An input to a node's event loop.
#[derive(Debug)]
pub enum NodeEvent<A> {
    /// Event-loop input: an encoded message that arrived from the given peer.
    Message(Process, Bytes),
    /// Event-loop input: a request for the node's application.
    Request(A),
    /// Event-loop input that stops the node after a final commit to disk.
    Stop,
}

/// The destination of a node's messages. It must not block: it drops or queues what it cannot send
/// at once.
pub trait MessageSink {
    /// Sends an encoded message to the peer `to`, without blocking.
    fn send(&mut self, to: Process, message: Bytes);

    /// Takes back a message of the peer `from`, with the time that the node needed to handle it.
    fn handled(&mut self, from: Process, message: Bytes, cost: Duration) {
        let _ = (from, message, cost);
    }
}

/// A monotonic clock that converts real time to ticks.
#[derive(Clone, Copy, Debug)]
pub struct TickClock {
    began: Instant,
    tick: Duration,
    /// The number of ticks at `began`.
    origin: u64,
}

impl TickClock {
    /// Creates a clock that starts now, with ticks of length `tick`.
    pub fn new(tick: Duration) -> Self {
        Self { began: Instant::now(), tick, origin: 0 }
    }

    /// Creates a clock that starts at the system's time, so that a restart does not set it back.
    pub fn from_system_time(tick: Duration) -> Self {
        Self { origin: ticks(UNIX_EPOCH.elapsed().unwrap_or_default(), tick), ..Self::new(tick) }
    }

    /// Returns the present time, in ticks.
    pub fn now(&self) -> u64 {
        self.ticks_at(Instant::now())
    }

    /// Returns the time of `instant`, in ticks.
    pub fn ticks_at(&self, instant: Instant) -> u64 {
        self.origin.saturating_add(ticks(instant - self.began, self.tick))
    }

    /// Returns the instant at which the clock reaches `ticks`.
    fn at(&self, ticks: u64) -> Instant {
        let nanos = u128::from(ticks.saturating_sub(self.origin)) * self.tick.as_nanos();
        self.began + Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX / 4))
    }
}

/// Converts a duration to ticks.
fn ticks(time: Duration, tick: Duration) -> u64 {
    u64::try_from(time.as_nanos() / tick.as_nanos().max(1)).unwrap_or(u64::MAX)
}

/// The reason why a node's event loop has ended.
#[derive(Debug)]
pub enum StopReason {
    /// The event loop ended because a stop was requested, or all senders of events were dropped.
    Requested,
    /// The event loop ended because the disk failed. Its contents are unknown, so the process must
    /// restart and recover.
    Disk(Error),
}

/// Runs a node until it is stopped or its disk fails.
///
/// Each iteration handles the waiting events, up to limits on their number, bytes and time, makes
/// their records durable, and only then sends their messages. `after` is called after each commit.
/// Other tasks of the same runtime, such as the links, run between commits.
pub async fn run<P, A, D, L>(
    node: &mut Node<P, A, D>,
    events: &mut Receiver<NodeEvent<A::Request>>,
    links: &mut L,
    clock: TickClock,
    mut after: impl FnMut(&mut Node<P, A, D>, &mut L),
) -> StopReason
where
    P: Protocol,
    A: Application<P>,
    D: Disk,
    L: MessageSink,
{
    node.boot(clock.now());
    loop {
        let began = Instant::now();
        let has_sent = match commit(node, links, clock).await {
            Ok(has_sent) => has_sent,
            Err(error) => return StopReason::Disk(error),
        };
        after(node, links);
        // Yield so that the links can send. After a slow commit let them read too, so that a timer
        // does not suspect peers whose messages are waiting.
        let is_busy = has_sent || !events.is_empty() || node.backlog() != BacklogStatus::Empty;
        for _ in 0..if began.elapsed() > BATCH_TIME_MAX { 3 } else { u8::from(is_busy) } {
            tokio::task::yield_now().await;
        }
        let committed = !node.is_pending();
        let deadline = node.next_deadline().map(|at| clock.at(at));
        let mut next = match (node.backlog(), deadline) {
            _ if !committed => None,
            (BacklogStatus::Ready, _) => events.try_recv().ok().map(Some),
            (BacklogStatus::Blocked, _) => {
                timeout_at(Instant::now() + POLL_INTERVAL, events.recv()).await.ok()
            }
            (BacklogStatus::Empty, Some(at)) => timeout_at(at, events.recv()).await.ok(),
            (BacklogStatus::Empty, None) => Some(events.recv().await),
        };
        let (began, has_event) = (Instant::now(), next.is_some());
        let mut budget = if node.is_recorded() { 1 } else { EVENTS_MAX };
        let mut stops = false;
        while let Some(event) = next {
            match event {
                Some(NodeEvent::Message(from, message)) => {
                    let received = Instant::now();
                    let is_bad = node.receive(from, &message, clock.now()).is_err();
                    links.handled(from, message, received.elapsed());
                    // A traitor must not fill the disk with warnings.
                    if is_bad && node.undecodable().is_power_of_two() {
                        let so_far = node.undecodable();
                        tracing::warn!(%from, so_far, "received an undecodable message");
                    }
                }
                Some(NodeEvent::Request(request)) => node.request(request, clock.now()),
                Some(NodeEvent::Stop) => stops = true,
                None => return StopReason::Requested,
            }
            budget -= 1;
            let continues =
                budget > 0 && node.pending_bytes() < BYTES_MAX && began.elapsed() < BATCH_TIME_MAX;
            next = continues.then(|| events.try_recv().ok().map(Some)).flatten();
        }
        // Handle messages that arrived in time before a timer ends the round.
        if !node.is_recorded() || committed && !has_event {
            node.fire_timers(clock.now());
        }
        if stops {
            let ended = commit(node, links, clock).await;
            after(node, links);
            return ended.map_or_else(StopReason::Disk, |_| StopReason::Requested);
        }
    }
}

/// Makes the node's pending records durable and sends its held messages, retrying for as long as
/// the disk is full. Returns whether a message was sent.
async fn commit<P, A, D, L>(
    node: &mut Node<P, A, D>,
    links: &mut L,
    clock: TickClock,
) -> Result<bool, Error>
where
    P: Protocol,
    A: Application<P>,
    D: Disk,
    L: MessageSink,
{
    let (mut logged, mut has_sent) = (false, false);
    loop {
        let send = |to, message| {
            has_sent = true;
            links.send(to, message);
        };
        match node.commit(clock.now(), send) {
            Err(Error::Full { bytes, source }) => {
                if !logged {
                    tracing::error!(bytes, %source, "no room for the log: waiting for some");
                }
                logged = true;
                sleep(DISK_FULL_RETRY).await;
            }
            ended => return ended.map(|()| has_sent),
        }
    }
}
