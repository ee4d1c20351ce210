//! The hosts of one search, and what they tell each other (decision 0036).
//!
//! Each host owns the fingerprints of a part of all states, and answers whether they are new.
//! Whatever all hosts must see in the same order goes through host 0. It passes that on when a host
//! asks for it, so that one message brings many.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use super::print::Fingerprint;
use super::visited::Visited;

/// The last byte of a message says what it is.
mod kind {
    /// Fingerprints for their owner, and the number of the query.
    pub(super) const QUERY: u8 = 0;
    /// For each of these whether it was new, and the same number.
    pub(super) const REPLY: u8 = 1;
    /// Bytes for one host.
    pub(super) const DIRECT: u8 = 2;
    /// Bytes that host 0 is to pass on to all, and 1 if all wait for them.
    pub(super) const SUBMIT: u8 = 3;
    /// Several of these, passed on: each after its sender and its length.
    pub(super) const ORDERED: u8 = 4;
}

/// The messages that have arrived and were not taken yet.
#[derive(Default)]
struct Inbox {
    is_lost: bool,
    queries: u32,
    replies: BTreeMap<(u32, usize), Vec<u8>>,
    direct: VecDeque<Vec<u8>>,
    ordered: VecDeque<(usize, Vec<u8>)>,
    visited: Option<Arc<Visited>>,
}

/// One host's end of the links to all hosts of a search, itself included.
///
/// Links must be reliable and keep order. Hosts trust each other.
pub struct Hosts {
    pub(crate) index: usize,
    pub(crate) count: usize,
    link: Box<dyn Fn(usize, Vec<u8>) + Send + Sync>,
    inbox: Mutex<Inbox>,
    arrived: Condvar,
    /// At host 0, for each host, the broadcasts that were not passed on to it yet.
    backlogs: Mutex<Vec<Vec<u8>>>,
}

impl std::fmt::Debug for Hosts {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "host {} of {}", self.number(), self.count)
    }
}

impl Hosts {
    /// Host `index` of `count`, from 0. `link` sends a message to a host, and must not wait.
    pub fn new(
        index: usize,
        count: usize,
        link: impl Fn(usize, Vec<u8>) + Send + Sync + 'static,
    ) -> Self {
        Self {
            index,
            count,
            link: Box::new(link),
            inbox: Mutex::default(),
            arrived: Condvar::new(),
            backlogs: Mutex::new(vec![Vec::new(); count]),
        }
    }

    /// The number of this host for people, from 1.
    pub fn number(&self) -> usize {
        self.index + 1
    }

    /// Handles a message. All must be handled by one thread, which is not one that searches.
    pub fn receive(&self, from: usize, message: Vec<u8>) {
        if self.handle(from, message).is_none() {
            self.lose();
        }
    }

    /// Notes that a host is lost. The search stops, and proves nothing.
    pub fn lose(&self) {
        self.inbox().is_lost = true;
        self.arrived.notify_all();
    }

    /// True if a host is lost.
    pub fn is_lost(&self) -> bool {
        self.inbox().is_lost
    }

    fn handle(&self, from: usize, mut bytes: Vec<u8>) -> Option<()> {
        let [number @ .., kind] = *bytes.last_chunk::<5>()?;
        let number = u32::from_le_bytes(number);
        bytes.truncate(bytes.len() - 5);
        match kind {
            kind::QUERY => {
                let visited = self.inbox().visited.clone()?;
                self.post(from, (kind::REPLY, number), look_up(&visited, &bytes));
                return Some(());
            }
            kind::SUBMIT => return self.order(from, &bytes, number == 1),
            kind::REPLY => drop(self.inbox().replies.insert((number, from), bytes)),
            kind::DIRECT => self.inbox().direct.push_back(bytes),
            kind::ORDERED => return self.take_ordered(&bytes),
            _ => return None,
        }
        self.arrived.notify_all();
        Some(())
    }

    /// Gives a broadcast its place in the order. Passes on all so far, to its sender or to all.
    fn order(&self, from: usize, bytes: &[u8], to_all: bool) -> Option<()> {
        let head = [from as u64, bytes.len() as u64].map(u64::to_le_bytes);
        let mut backlogs = self.backlogs.lock().unwrap_or_else(PoisonError::into_inner);
        for (to, backlog) in backlogs.iter_mut().enumerate() {
            backlog.extend(head.as_flattened());
            backlog.extend(bytes);
            match to {
                _ if to != from && !to_all => {}
                0 => self.take_ordered(&std::mem::take(backlog))?,
                _ => self.post(to, (kind::ORDERED, 0), std::mem::take(backlog)),
            }
        }
        Some(())
    }

    fn take_ordered(&self, mut bytes: &[u8]) -> Option<()> {
        let mut inbox = self.inbox();
        while let Some((from, rest)) = bytes.split_first_chunk() {
            let (length, rest) = rest.split_first_chunk()?;
            let one;
            (one, bytes) = rest.split_at_checked(u64::from_le_bytes(*length) as usize)?;
            inbox.ordered.push_back((u64::from_le_bytes(*from) as usize, one.into()));
        }
        drop(inbox);
        self.arrived.notify_all();
        Some(())
    }

    fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn post(&self, to: usize, (kind, number): (u8, u32), mut bytes: Vec<u8>) {
        bytes.extend(number.to_le_bytes().into_iter().chain([kind]));
        (self.link)(to, bytes);
    }

    /// Waits until `take` finds something; `None` if a host is lost before.
    fn wait<T>(&self, take: impl Fn(&mut Inbox) -> Option<T>) -> Option<T> {
        let mut inbox = self.inbox();
        while !inbox.is_lost {
            if let Some(found) = take(&mut inbox) {
                return Some(found);
            }
            inbox = self.arrived.wait(inbox).unwrap_or_else(PoisonError::into_inner);
        }
        None
    }

    pub(crate) fn send(&self, to: usize, bytes: Vec<u8>) {
        self.post(to, (kind::DIRECT, 0), bytes);
    }

    pub(crate) fn take_sent(&self) -> Option<Vec<u8>> {
        self.wait(|inbox| inbox.direct.pop_front())
    }

    /// Sends bytes to all hosts. All get all broadcasts in the same order. Unless it is urgent, the
    /// others get it only with their own next one, or with one that is.
    pub(crate) fn broadcast(&self, bytes: Vec<u8>, is_urgent: bool) {
        match self.index {
            0 => self.order(0, &bytes, is_urgent).unwrap_or_else(|| self.lose()),
            _ => self.post(0, (kind::SUBMIT, is_urgent.into()), bytes),
        }
    }

    /// The next broadcast, with its sender.
    pub(crate) fn take_broadcast(&self) -> Option<(usize, Vec<u8>)> {
        self.wait(|inbox| inbox.ordered.pop_front())
    }

    /// Sets this host's part of the visited states, from which it answers the others.
    pub(crate) fn serve(&self, visited: Option<Arc<Visited>>) {
        self.inbox().visited = visited;
    }

    /// The host that keeps a fingerprint, by bits that do not select its place there.
    #[inline]
    pub(crate) fn owner(&self, print: Fingerprint) -> usize {
        (usize::from((print >> 8) as u16) * self.count) >> 16
    }

    /// Does what [`Visited::insert_all`] does, on all hosts. After a loss, nothing is new.
    pub(crate) fn insert_all(&self, own: &Visited, prints: &[Fingerprint], fresh: &mut Vec<bool>) {
        let room = prints.len() * 10 / self.count + 64;
        let mut parts: Vec<Vec<u8>> = (0..self.count).map(|_| Vec::with_capacity(room)).collect();
        for print in prints {
            let part = &mut parts[self.owner(*print)];
            match own.bits() {
                64 => part.extend_from_slice(&(*print as u64).to_le_bytes()),
                _ => part.extend_from_slice(&print.to_le_bytes()),
            }
        }
        let number = {
            let mut inbox = self.inbox();
            inbox.queries = inbox.queries.wrapping_add(1);
            inbox.queries
        };
        let is_asked = |host: &usize| *host != self.index && !parts[*host].is_empty();
        let asked: Vec<usize> = (0..self.count).filter(is_asked).collect();
        for host in &asked {
            self.post(*host, (kind::QUERY, number), std::mem::take(&mut parts[*host]));
        }
        parts[self.index] = look_up(own, &parts[self.index]);
        for host in asked {
            parts[host] =
                self.wait(|inbox| inbox.replies.remove(&(number, host))).unwrap_or_default();
        }
        let mut answers: Vec<_> = parts.iter().map(|part| part.iter()).collect();
        fresh.clear();
        fresh.extend(prints.iter().map(|print| answers[self.owner(*print)].next() == Some(&1)));
    }
}

/// Enters the fingerprints of a query, and returns a byte for each: 1 if it is new.
fn look_up(visited: &Visited, bytes: &[u8]) -> Vec<u8> {
    let prints: Vec<Fingerprint> = match visited.bits() {
        64 => bytes.as_chunks().0.iter().map(|one| u64::from_le_bytes(*one).into()).collect(),
        _ => bytes.as_chunks().0.iter().map(|one| u128::from_le_bytes(*one)).collect(),
    };
    let mut fresh = Vec::new();
    visited.insert_all(&prints, &mut fresh);
    fresh.into_iter().map(u8::from).collect()
}
