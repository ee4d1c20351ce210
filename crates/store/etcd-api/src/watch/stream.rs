//! The watchers of one gRPC watch stream.
//!
//! Each watcher tracks the next revision that it must send. When the watch index reports that its
//! keys have changed, the events from that revision on are read from the store. Unlike in etcd,
//! synced, unsynced and slow watchers therefore share one code path. No events are read until the
//! client can receive them.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use prost::Message;
use quorate_mvcc::{Caller, Error, KeyRange, Store, WatchEventBatch, WatchFilter};
use tokio::time::{Instant, Sleep, sleep};
use tokio_stream::Stream;
use tonic::{Status, Streaming};

use crate::api_server::ApiServer;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::watch_create_request::FilterType;
use crate::proto::etcdserverpb::watch_request::RequestUnion;
use crate::proto::mvccpb;
use crate::replica::{Replica, Unavailable};
use crate::watch_index::{Changes, Conditions, Cursor, Subscription, read_from};
use crate::{grpc_errors, response_conversion};

/// The shortest time between two looks at the watchers that want progress notifications.
const PROGRESS_TICK: Duration = Duration::from_secs(1);

/// The watch ID of a response that concerns no single watcher, or a rejected one.
const NO_WATCH: i64 = -1;

/// Keeps in `events` the prefix that fits into `bytes_max` (at least one event), and returns the
/// remainder. Returns `None` if there is no limit or no remainder.
fn split_fragment(
    events: &mut Vec<mvccpb::Event>,
    bytes_max: Option<usize>,
) -> Option<Vec<mvccpb::Event>> {
    let (mut bytes, bytes_max) = (0, bytes_max?);
    let fits = events.iter().position(|event| {
        bytes += event.encoded_len();
        bytes > bytes_max
    });
    let rest = events.split_off(fits?.max(1));
    (!rest.is_empty()).then_some(rest)
}

/// Formats an error as the `cancel_reason` that etcd clients compare against.
fn cancel_reason_for(error: Error) -> String {
    let status = grpc_errors::store_error(error);
    format!("rpc error: code = {:?} desc = {}", status.code(), status.message())
}

/// The filter and delivery position of one watcher.
struct Watcher {
    filter: WatchFilter,
    cursor: Cursor,
    /// True if it starts at a revision that was compacted when it was created.
    is_too_late: bool,
    /// True if the watcher is in the queue of those that may have unsent events,
    /// [`WatcherStream::due`].
    is_due: bool,
    fragment: bool,
    progress: bool,
    /// The time at which the last response was sent to this watcher.
    last_sent: Instant,
}

impl Watcher {
    /// Returns whether the watcher starts beyond the next revision. Such a watcher gets no progress
    /// notifications, because a client that resumed from one would receive events from before its
    /// start (etcd#20221).
    fn is_in_future(&self, revision: i64) -> bool {
        self.cursor.next > revision + 1
    }

    /// Returns whether the watcher has no unsent events in `store`.
    fn is_synced(&self, store: &Store) -> bool {
        let is_empty =
            |read: WatchEventBatch| read.events.is_empty() && read.next > store.revision();
        self.cursor.next > store.revision()
            || store.events(&self.filter, self.cursor.next).is_ok_and(is_empty)
    }
}

/// The watchers of one gRPC stream, polled as a stream of watch responses.
pub(crate) struct WatcherStream<R> {
    api: ApiServer<R>,
    caller: Caller,
    /// The incoming requests of the watch stream; `None` once the client has closed its side, while
    /// it may still receive.
    requests: Option<Streaming<pb::WatchRequest>>,
    responses: VecDeque<pb::WatchResponse>,
    watchers: BTreeMap<i64, Watcher>,
    subscription: Subscription,
    /// The IDs of the watchers that may have unsent events, in round-robin order.
    due: VecDeque<i64>,
    /// The next automatically assigned watch ID.
    next_id: i64,
    /// The number of the client's progress requests on this watch stream that are still unanswered.
    progress_requests: usize,
    /// The conditions when this stream was last polled.
    conditions: Conditions,
    /// Runs while a watcher wants progress notifications.
    progress_timer: Option<Pin<Box<Sleep>>>,
    /// True if the client set the `hasleader` metadata, so that the watch stream must end when the
    /// cluster has no leader.
    requires_leader: bool,
    /// True once the watch stream has yielded its final error.
    has_ended: bool,
}

impl<R: Replica> Stream for WatcherStream<R> {
    type Item = Result<pb::WatchResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        if this.has_ended {
            return Poll::Ready(None);
        }
        while this.responses.is_empty()
            && let Some(requests) = &mut this.requests
            && let Poll::Ready(request) = Pin::new(requests).poll_next(cx)
        {
            match request {
                Some(Ok(request)) => this.handle_request(request),
                Some(Err(_)) => return Poll::Ready(None),
                None => this.requests = None,
            }
        }
        if this.responses.is_empty() {
            let changed = this.subscription.take(cx.waker());
            let is_tick = this.poll_progress_timer(cx);
            if let Err(reason) = this.mark_due(&changed, is_tick) {
                this.has_ended = true;
                return Poll::Ready(Some(Err(grpc_errors::unavailable(reason))));
            }
            this.advance();
        }
        let Some(response) = this.responses.pop_front() else {
            if !this.due.is_empty() || this.progress_requests > 0 {
                // A watcher is scanning history without finding events: yield to other tasks.
                cx.waker().wake_by_ref();
            }
            return Poll::Pending;
        };
        Poll::Ready(Some(Ok(response)))
    }
}

impl<R: Replica> WatcherStream<R> {
    pub(super) fn new(
        api: ApiServer<R>,
        requests: Streaming<pb::WatchRequest>,
        (caller, requires_leader): (Caller, bool),
    ) -> Self {
        Self {
            subscription: api.watches.subscribe(&api.replica, &api.stopped),
            api,
            caller,
            requests: Some(requests),
            responses: VecDeque::new(),
            watchers: BTreeMap::new(),
            due: VecDeque::new(),
            next_id: 0,
            progress_requests: 0,
            conditions: Conditions::default(),
            progress_timer: None,
            requires_leader,

            has_ended: false,
        }
    }

    fn handle_request(&mut self, request: pb::WatchRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(request)) => self.create(request),
            Some(RequestUnion::CancelRequest(request)) => {
                self.cancel(request.watch_id, self.header(), pb::WatchResponse::default());
            }
            Some(RequestUnion::ProgressRequest(_)) => self.progress_requests += 1,
            None => {}
        }
    }

    fn create(&mut self, request: pb::WatchCreateRequest) {
        // An empty key means the smallest possible key.
        let key = if request.key.is_empty() { vec![0] } else { request.key };
        let key_range = KeyRange { key, end: request.range_end };
        let taken = request.watch_id != 0 && self.watchers.contains_key(&request.watch_id);
        let authorised =
            self.api.replica.read(|store| store.users().check_read(&self.caller, &key_range));
        let reason = match authorised {
            _ if request.start_revision < 0 => Error::Compacted.to_string(),
            Err(error) => cancel_reason_for(error.into()),
            Ok(()) if key_range.is_empty() => "mvcc: watcher range is empty".into(),
            Ok(()) if taken => "mvcc: duplicate watch ID provided on the WatchStream".into(),
            Ok(()) => String::new(),
        };
        let header = self.header();
        let refused = !reason.is_empty();
        let watch_id = match request.watch_id {
            _ if refused => NO_WATCH,
            0 => self.allocate_id(),
            chosen => chosen,
        };
        if !refused {
            let has = |filter: FilterType| request.filters.contains(&filter.into());
            let (no_puts, no_deletes) = (has(FilterType::Noput), has(FilterType::Nodelete));
            let now = header.as_ref().map_or(0, |header| header.revision);
            let next = if request.start_revision == 0 { now + 1 } else { request.start_revision };
            if request.progress_notify && self.progress_timer.is_none() {
                self.progress_timer =
                    Some(Box::pin(sleep(self.api.options.watch_progress_interval)));
            }
            let watch = Watcher {
                cursor: Cursor { next, indexed: self.subscription.add(watch_id, &key_range) },
                is_too_late: request.start_revision > 0
                    && self.api.replica.read(Store::compacted) >= Some(next),
                filter: WatchFilter { key_range, no_puts, no_deletes, previous: request.prev_kv },

                fragment: request.fragment,
                progress: request.progress_notify,
                last_sent: Instant::now(),
                is_due: true,
            };
            self.watchers.insert(watch_id, watch);
            self.due.push_back(watch_id);
        }
        self.responses.push_back(pb::WatchResponse {
            header,
            watch_id,
            created: true,
            canceled: refused,
            cancel_reason: reason,
            ..pb::WatchResponse::default()
        });
    }

    /// Cancels a watcher and queues a response with the fields of `reason`. An unknown ID gets no
    /// response.
    fn cancel(&mut self, id: i64, header: Option<pb::ResponseHeader>, reason: pb::WatchResponse) {
        let Some(watch) = self.watchers.remove(&id) else { return };
        self.subscription.remove(id);
        if watch.is_due {
            self.due.retain(|due| *due != id);
        }
        self.responses.push_back(pb::WatchResponse {
            header,
            watch_id: id,
            canceled: true,
            ..reason
        });
    }

    fn allocate_id(&mut self) -> i64 {
        while self.watchers.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        self.next_id - 1
    }

    /// Returns true if a progress notification may be due.
    fn poll_progress_timer(&mut self, cx: &mut Context<'_>) -> bool {
        let mut has_fired = false;
        while self.progress_timer.as_mut().is_some_and(|timer| timer.as_mut().poll(cx).is_ready()) {
            let interval = self.api.options.watch_progress_interval;
            let wait = |watch: &Watcher| {
                interval.checked_sub(watch.last_sent.elapsed()).unwrap_or_default()
            };
            let wait = self.watchers.values().filter(|watch| watch.progress).map(wait).min();
            self.progress_timer = wait.map(|wait| Box::pin(sleep(wait.max(PROGRESS_TICK))));
            has_fired = true;
        }
        has_fired
    }

    /// Queues for delivery the watchers whose keys have changed. Queues all of them if rights have
    /// changed, or progress is to be told.
    ///
    /// # Errors
    /// Fails if the stream must end: at shutdown, when a required leader is missing, or when the
    /// state is corrupt.
    fn mark_due(&mut self, changed: &Changes, is_tick: bool) -> Result<(), Unavailable> {
        let before = std::mem::replace(&mut self.conditions, changed.conditions);
        let Conditions { failure, lacks_leader, auth } = self.conditions;
        failure.map_or(Ok(()), Err)?;
        if lacks_leader && self.requires_leader && self.api.replica.status().leader == 0 {
            return Err(Unavailable::NoLeader);
        }
        let checks_all =
            is_tick || auth != before.auth || self.progress_requests > 0 && self.due.is_empty();
        let due = &mut self.due;
        let mut mark = |id: i64, watch: &mut Watcher| {
            watch.cursor.skip_unchanged(id, changed);
            due.extend((!std::mem::replace(&mut watch.is_due, true)).then_some(id));
        };
        if checks_all {
            self.watchers.iter_mut().for_each(|(id, watch)| mark(*id, watch));
            return Ok(());
        }
        for id in changed.first.keys() {
            self.watchers.get_mut(id).into_iter().for_each(|watch| mark(*id, watch));
        }
        Ok(())
    }

    /// Serves the queued watchers in turn, until one produces a response.
    fn advance(&mut self) {
        for _ in 0..self.due.len() {
            self.due.pop_front().into_iter().for_each(|id| self.send_events(id));
            if !self.responses.is_empty() {
                break;
            }
        }
        if self.due.is_empty() && self.progress_requests > 0 {
            self.send_progress();
        }
    }

    /// Reads the next batch of a watcher's unsent events and queues it as a response. Cancels the
    /// watcher if the events are compacted or it has lost its read permission.
    fn send_events(&mut self, id: i64) {
        let Some(watch) = self.watchers.get_mut(&id) else { return };
        let (replica, Watcher { filter, cursor, .. }) = (&*self.api.replica, &*watch);
        let from = if watch.is_too_late { i64::MAX } else { cursor.next };
        let events = read_from(replica, from, |store| store.events(filter, cursor.next));
        let (events, revision, compacted) = replica.read(|store| {
            let authorised = store.users().check_read(&self.caller, &filter.key_range);
            (
                authorised.map_err(Error::from).and(events),
                store.revision(),
                store.compacted().unwrap_or(-1),
            )
        });
        let none = pb::WatchResponse::default();
        (watch.is_due, watch.is_too_late) = (false, false);
        let WatchEventBatch { events, next } = match events {
            Ok(events) => events,
            Err(Error::Compacted) => {
                let reason = pb::WatchResponse { compact_revision: compacted, ..none };
                return self.cancel(id, self.api.header(0), reason);
            }
            // The caller has lost its read permission.
            Err(error) => {
                let reason = pb::WatchResponse { cancel_reason: cancel_reason_for(error), ..none };
                return self.cancel(id, self.api.header(revision), reason);
            }
        };
        (watch.cursor.next, watch.is_due) = (next, next <= revision);
        self.due.extend(watch.is_due.then_some(id));
        let interval = self.api.options.watch_progress_interval;
        let is_idle = || {
            watch.progress && !watch.is_in_future(revision) && watch.last_sent.elapsed() >= interval
        };
        if events.is_empty() && (watch.is_due || !is_idle()) {
            return;
        }
        // A response without events is a progress notification.
        watch.last_sent = Instant::now();
        let response =
            pb::WatchResponse { header: self.api.header(revision), watch_id: id, ..none };
        let mut events = events.into_iter().map(response_conversion::event).collect();
        let bytes_max = watch.fragment.then_some(self.api.options.max_request_bytes);
        while let Some(rest) = split_fragment(&mut events, bytes_max) {
            let events = std::mem::replace(&mut events, rest);
            self.responses.push_back(pb::WatchResponse {
                events,
                fragment: true,
                ..response.clone()
            });
        }
        self.responses.push_back(pb::WatchResponse { events, ..response });
    }

    /// Answers a progress request if all watchers are synced. Otherwise the stream is polled again
    /// later for another attempt. While a watcher starts in the future, progress requests are
    /// dropped.
    fn send_progress(&mut self) {
        let through = self.api.replica.read(|store| {
            if self.watchers.values().any(|watch| watch.is_in_future(store.revision())) {
                self.progress_requests = 0;
                return None;
            }
            self.watchers.values().all(|watch| watch.is_synced(store)).then(|| store.revision())
        });
        if let Some(through) = through {
            let (header, watch_id) = (self.api.header(through), NO_WATCH);
            self.responses.push_back(pb::WatchResponse { header, watch_id, ..Default::default() });
            self.progress_requests -= 1;
        }
    }

    fn header(&self) -> Option<pb::ResponseHeader> {
        self.api.header(self.api.replica.read(|store| store.revision()))
    }
}
