//! The watches of one stream.
//!
//! Each watch knows the next revision that it has to tell. Whenever the index says that its keys
//! have changed, the events from there on are read and told. So one that begins in the past, one
//! that reads slowly and one that has told everything are the same. Nothing is read before the
//! client can take it.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use prost::Message;
use quorate_mvcc::{Caller, Error, Events, Store, Wanted, Watched};
use tokio::time::Instant;
use tokio_stream::Stream;
use tonic::{Status, Streaming};

use crate::gate::Gate;
use crate::proto::etcdserverpb as pb;
use crate::proto::etcdserverpb::watch_create_request::FilterType;
use crate::proto::etcdserverpb::watch_request::RequestUnion;
use crate::proto::mvccpb;
use crate::replica::{Replica, Unavailable};
use crate::watch_index::{Changed, Subscription};
use crate::{answers, refused};

/// The time without a leader after which a stream that wants one ends.
const LEADERLESS: Duration = Duration::from_secs(3);

/// The number of what is about no watch, or about one that was refused.
const NO_WATCH: i64 = -1;

/// What does not fit into so many bytes with the first events, if there is a bound; those stay.
fn rest(events: &mut Vec<mvccpb::Event>, bytes_max: Option<usize>) -> Option<Vec<mvccpb::Event>> {
    let (mut bytes, bytes_max) = (0, bytes_max?);
    let fits = events.iter().position(|event| {
        bytes += event.encoded_len();
        bytes > bytes_max
    });
    let rest = events.split_off(fits?.max(1));
    (!rest.is_empty()).then_some(rest)
}

/// The reason for which a watch is refused, as clients compare it.
fn denied(error: Error) -> String {
    let status = refused::error(error);
    format!("rpc error: code = {:?} desc = {}", status.code(), status.message())
}

/// A watch.
struct Watch {
    watched: Watched,
    /// The first revision that is not told.
    next: i64,
    /// The revision after which the index notes its changes.
    indexed: i64,
    /// True if it waits in [`Watches::due`].
    is_due: bool,
    fragment: bool,
    progress: bool,
    /// When something was told last.
    told: Instant,
}

impl Watch {
    /// Passes over the revisions in which its keys did not change, so that it does not matter if
    /// those are compacted. That is known only if it has told all that was before the index knew.
    fn skip_unchanged(&mut self, id: i64, changed: &Changed) {
        if self.next > self.indexed {
            let first = changed.first.get(&id).copied().unwrap_or(changed.through + 1);
            self.next = self.next.max(first);
        }
        self.indexed = changed.through;
    }

    /// True if it starts after the next revision. It is told no progress: a client that resumes
    /// from there would get events from before its start (etcd#20221).
    fn is_in_future(&self, revision: i64) -> bool {
        self.next > revision + 1
    }

    /// True if it has nothing to tell of a store as it is.
    fn is_current(&self, store: &Store) -> bool {
        let is_nothing = |read: Events| read.events.is_empty() && read.next > store.revision();
        self.next > store.revision() || store.events(&self.watched, self.next).is_ok_and(is_nothing)
    }
}

/// All watches of a stream, as the stream of their answers.
pub(crate) struct Watches<R> {
    gate: Gate<R>,
    caller: Caller,
    /// `None` once the client has asked for everything; it still reads.
    requests: Option<Streaming<pb::WatchRequest>>,
    answers: VecDeque<pb::WatchResponse>,
    all: BTreeMap<i64, Watch>,
    subscription: Subscription,
    /// The watches that may have something to tell, in turn.
    due: VecDeque<i64>,
    /// The next number that is given to a watch.
    number: i64,
    /// How often it was asked how far everything is told, and not answered.
    asked: usize,
    /// The last tick of the index that was seen.
    ticks: u64,
    /// Since when there is no leader, if somebody wants one.
    wants_leader: bool,
    leaderless: Option<Instant>,
    /// True once it has given the reason for its end.
    has_ended: bool,
}

impl<R: Replica> Stream for Watches<R> {
    type Item = Result<pb::WatchResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = &mut *self;
        if this.has_ended {
            return Poll::Ready(None);
        }
        while this.answers.is_empty()
            && let Some(requests) = &mut this.requests
            && let Poll::Ready(request) = Pin::new(requests).poll_next(cx)
        {
            match request {
                Some(Ok(request)) => this.take(request),
                Some(Err(_)) => return Poll::Ready(None),
                None => this.requests = None,
            }
        }
        if this.answers.is_empty() {
            let changed = this.subscription.take(cx.waker());
            if let Err(why) = this.note(&changed) {
                this.has_ended = true;
                return Poll::Ready(Some(Err(refused::unavailable(why))));
            }
            this.advance();
        }
        let Some(answer) = this.answers.pop_front() else {
            if !this.due.is_empty() {
                // A watch reads much of the past that is not for it: others have a turn.
                cx.waker().wake_by_ref();
            }
            return Poll::Pending;
        };
        Poll::Ready(Some(Ok(answer)))
    }
}

impl<R: Replica> Watches<R> {
    pub(super) fn new(
        gate: Gate<R>,
        requests: Streaming<pb::WatchRequest>,
        (caller, wants_leader): (Caller, bool),
    ) -> Self {
        Self {
            subscription: gate.watches.subscribe(&gate.replica, &gate.stopped),
            gate,
            caller,
            requests: Some(requests),
            answers: VecDeque::new(),
            all: BTreeMap::new(),
            due: VecDeque::new(),
            number: 0,
            asked: 0,
            ticks: 0,
            wants_leader,
            leaderless: None,
            has_ended: false,
        }
    }

    fn take(&mut self, request: pb::WatchRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(request)) => self.create(request),
            Some(RequestUnion::CancelRequest(request)) => {
                self.cancel(request.watch_id, self.header(), pb::WatchResponse::default());
            }
            Some(RequestUnion::ProgressRequest(_)) => self.asked += 1,
            None => {}
        }
    }

    fn create(&mut self, asked: pb::WatchCreateRequest) {
        // A key alone that is empty stands for the first that there can be.
        let key = if asked.key.is_empty() { vec![0] } else { asked.key };
        let wanted = Wanted { key, end: asked.range_end };
        let taken = asked.watch_id != 0 && self.all.contains_key(&asked.watch_id);
        let may = self.gate.replica.read(|store| store.users().allow_read(&self.caller, &wanted));
        let why = match may {
            _ if asked.start_revision < 0 => Error::Compacted.to_string(),
            Err(error) => denied(error.into()),
            Ok(()) if wanted.is_empty() => "mvcc: watcher range is empty".into(),
            Ok(()) if taken => "mvcc: duplicate watch ID provided on the WatchStream".into(),
            Ok(()) => String::new(),
        };
        let header = self.header();
        let refused = !why.is_empty();
        let watch_id = match asked.watch_id {
            _ if refused => NO_WATCH,
            0 => self.free_number(),
            chosen => chosen,
        };
        if !refused {
            let has = |filter: FilterType| asked.filters.contains(&filter.into());
            let (no_puts, no_deletes) = (has(FilterType::Noput), has(FilterType::Nodelete));
            let now = header.as_ref().map_or(0, |header| header.revision);
            let watch = Watch {
                indexed: self.subscription.add(watch_id, &wanted),
                watched: Watched { wanted, no_puts, no_deletes, previous: asked.prev_kv },
                next: if asked.start_revision == 0 { now + 1 } else { asked.start_revision },
                fragment: asked.fragment,
                progress: asked.progress_notify,
                told: Instant::now(),
                is_due: true,
            };
            self.all.insert(watch_id, watch);
            self.due.push_back(watch_id);
        }
        self.answers.push_back(pb::WatchResponse {
            header,
            watch_id,
            created: true,
            canceled: refused,
            cancel_reason: why,
            ..pb::WatchResponse::default()
        });
    }

    /// Ends a watch, with the reason that an answer has. One that there is not is not answered.
    fn cancel(&mut self, id: i64, header: Option<pb::ResponseHeader>, why: pb::WatchResponse) {
        let Some(watch) = self.all.remove(&id) else { return };
        self.subscription.remove(id);
        if watch.is_due {
            self.due.retain(|due| *due != id);
        }
        self.answers.push_back(pb::WatchResponse { header, watch_id: id, canceled: true, ..why });
    }

    fn free_number(&mut self) -> i64 {
        while self.all.contains_key(&self.number) {
            self.number += 1;
        }
        self.number += 1;
        self.number - 1
    }

    /// Notes the watches that are due: those whose keys have changed, and once a second all.
    ///
    /// # Errors
    /// If the stream is to end.
    fn note(&mut self, changed: &Changed) -> Result<(), Unavailable> {
        if changed.is_stopped {
            return Err(Unavailable::Stopped);
        }
        let is_tick = std::mem::replace(&mut self.ticks, changed.ticks) != changed.ticks;
        if is_tick && self.lacks_leader() {
            return Err(Unavailable::NoLeader);
        }
        let looks_at_all = is_tick || self.asked > 0 && self.due.is_empty();
        let due = &mut self.due;
        let mut note = |id: i64, watch: &mut Watch| {
            watch.skip_unchanged(id, changed);
            due.extend((!std::mem::replace(&mut watch.is_due, true)).then_some(id));
        };
        if looks_at_all {
            self.all.iter_mut().for_each(|(id, watch)| note(*id, watch));
            return Ok(());
        }
        for id in changed.first.keys() {
            self.all.get_mut(id).into_iter().for_each(|watch| note(*id, watch));
        }
        Ok(())
    }

    /// Lets the watches that are due have a turn, until one has something to tell.
    fn advance(&mut self) {
        for _ in 0..self.due.len() {
            self.due.pop_front().into_iter().for_each(|id| self.tell(id));
            if !self.answers.is_empty() {
                break;
            }
        }
        if self.due.is_empty() && self.asked > 0 {
            self.say_progress();
        }
    }

    /// Tells some of what a watch has not told.
    fn tell(&mut self, id: i64) {
        let Some(watch) = self.all.get_mut(&id) else { return };
        let (events, revision, compacted) = self.gate.replica.read(|store| {
            let may = store.users().allow_read(&self.caller, &watch.watched.wanted);
            let events =
                may.map_err(Error::from).and_then(|()| store.events(&watch.watched, watch.next));
            (events, store.revision(), store.compacted().unwrap_or(-1))
        });
        let none = pb::WatchResponse::default();
        watch.is_due = false;
        let Events { events, next } = match events {
            Ok(events) => events,
            Err(Error::Compacted) => {
                let why = pb::WatchResponse { compact_revision: compacted, ..none };
                return self.cancel(id, self.gate.header(0), why);
            }
            // It may not be told any more.
            Err(error) => {
                let why = pb::WatchResponse { cancel_reason: denied(error), ..none };
                return self.cancel(id, self.gate.header(revision), why);
            }
        };
        (watch.next, watch.is_due) = (next, next <= revision);
        self.due.extend(watch.is_due.then_some(id));
        let interval = self.gate.options.watch_progress_interval;
        let is_silent =
            || watch.progress && !watch.is_in_future(revision) && watch.told.elapsed() >= interval;
        if events.is_empty() && (watch.is_due || !is_silent()) {
            return;
        }
        // Without events it says how far everything is told.
        watch.told = Instant::now();
        let answer = pb::WatchResponse { header: self.gate.header(revision), watch_id: id, ..none };
        let mut events = events.into_iter().map(answers::event).collect();
        let bytes_max = watch.fragment.then_some(self.gate.options.max_request_bytes);
        while let Some(rest) = rest(&mut events, bytes_max) {
            let events = std::mem::replace(&mut events, rest);
            self.answers.push_back(pb::WatchResponse { events, fragment: true, ..answer.clone() });
        }
        self.answers.push_back(pb::WatchResponse { events, ..answer });
    }

    /// Says that everything through the store's revision is told, if it is. If not, the index wakes
    /// the stream, and it is tried again. While a watch is in the future, requests are dropped.
    fn say_progress(&mut self) {
        let through = self.gate.replica.read(|store| {
            if self.all.values().any(|watch| watch.is_in_future(store.revision())) {
                self.asked = 0;
                return None;
            }
            self.all.values().all(|watch| watch.is_current(store)).then(|| store.revision())
        });
        if let Some(through) = through {
            let (header, watch_id) = (self.gate.header(through), NO_WATCH);
            self.answers.push_back(pb::WatchResponse { header, watch_id, ..Default::default() });
            self.asked -= 1;
        }
    }

    fn lacks_leader(&mut self) -> bool {
        let leads = !self.wants_leader || self.gate.replica.status().leader != 0;
        self.leaderless = (!leads).then(|| self.leaderless.unwrap_or_else(Instant::now));
        self.leaderless.is_some_and(|since| since.elapsed() >= LEADERLESS)
    }

    fn header(&self) -> Option<pb::ResponseHeader> {
        self.gate.header(self.gate.replica.read(|store| store.revision()))
    }
}
