//! Communication between the hosts of a distributed search (decision 0036).
//!
//! The visited set is partitioned by fingerprint, and each host answers membership queries for its
//! partition. Host 0 is the sequencer for totally ordered broadcasts. It forwards them to a host on
//! demand, so that one message carries many.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use super::fingerprint::Fingerprint;
use super::visited_set::VisitedSet;

/// The types of message between the hosts of a distributed search, stored in the last byte of a
/// message.
mod kind {
    /// Tag of a message that asks a host to insert state fingerprints into its partition of the
    /// visited set. The query number follows the fingerprints.
    pub(super) const QUERY: u8 = 0;
    /// Tag of the reply to a visited-set query: one byte per queried fingerprint (1 if it was new),
    /// followed by the query number.
    pub(super) const REPLY: u8 = 1;
    /// Tag of a message that carries a point-to-point payload from one search host to another.
    pub(super) const DIRECT: u8 = 2;
    /// Tag of a message that submits a broadcast to the sequencer, host 0. The payload is followed
    /// by 1 if it must be forwarded to all hosts at once, and otherwise by 0.
    pub(super) const SUBMIT: u8 = 3;
    /// Tag of a message in which the sequencer forwards a batch of totally ordered broadcasts, each
    /// prefixed with its sender and its length.
    pub(super) const ORDERED: u8 = 4;
}

/// The messages that a host of a distributed search has received from other hosts and not yet
/// consumed.
#[derive(Default)]
struct HostInbox {
    is_lost: bool,
    queries: u32,
    replies: BTreeMap<(u32, usize), Vec<u8>>,
    direct: VecDeque<Vec<u8>>,
    ordered: VecDeque<(usize, Vec<u8>)>,
    visited: Option<Arc<VisitedSet>>,
}

/// One host's endpoint in a distributed search, with links to all hosts including itself.
///
/// Links must be reliable and FIFO. Hosts trust each other.
pub struct DistributedSearchEndpoint {
    pub(crate) index: usize,
    pub(crate) count: usize,
    link: Box<dyn Fn(usize, Vec<u8>) + Send + Sync>,
    inbox: Mutex<HostInbox>,
    arrived: Condvar,
    /// On the sequencer, host 0: for each host, the ordered broadcasts not yet forwarded to it.
    backlogs: Mutex<Vec<Vec<u8>>>,
}

impl std::fmt::Debug for DistributedSearchEndpoint {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "host {} of {}", self.number(), self.count)
    }
}

impl DistributedSearchEndpoint {
    /// Creates the endpoint of host `index` (zero-based) in a distributed search with `count`
    /// hosts. `link` sends a message to a host and must not block.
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

    /// Returns the one-based number of this host, for display.
    pub fn number(&self) -> usize {
        self.index + 1
    }

    /// Handles a message from another host. All messages must be handled by one thread that is not
    /// a search worker.
    pub fn receive(&self, from: usize, message: Vec<u8>) {
        if self.handle(from, message).is_none() {
            self.mark_lost();
        }
    }

    /// Records that a host has failed. The search then stops without proving anything.
    pub fn mark_lost(&self) {
        self.inbox().is_lost = true;
        self.arrived.notify_all();
    }

    /// Returns true if any host of the distributed search has failed.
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
                self.post(from, (kind::REPLY, number), answer_query(&visited, &bytes));
                return Some(());
            }
            kind::SUBMIT => return self.sequence(from, &bytes, number == 1),
            kind::REPLY => drop(self.inbox().replies.insert((number, from), bytes)),
            kind::DIRECT => self.inbox().direct.push_back(bytes),
            kind::ORDERED => return self.take_ordered(&bytes),
            _ => return None,
        }
        self.arrived.notify_all();
        Some(())
    }

    /// Appends a broadcast to the total order, and forwards the backlog to its sender or to all
    /// hosts.
    fn sequence(&self, from: usize, bytes: &[u8], to_all: bool) -> Option<()> {
        let head = [from as u64, bytes.len() as u64].map(u64::to_le_bytes);
        let mut backlogs = self.backlogs.lock().unwrap_or_else(PoisonError::into_inner);
        // The sequencer comes last. With the final broadcast its search ends and closes the links.
        for (to, backlog) in backlogs.iter_mut().enumerate().rev() {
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

    fn inbox(&self) -> MutexGuard<'_, HostInbox> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn post(&self, to: usize, (kind, number): (u8, u32), mut bytes: Vec<u8>) {
        bytes.extend(number.to_le_bytes().into_iter().chain([kind]));
        (self.link)(to, bytes);
    }

    /// Blocks until `take` extracts a value from the received messages. Returns `None` if a host
    /// fails first.
    fn wait<T>(&self, take: impl Fn(&mut HostInbox) -> Option<T>) -> Option<T> {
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

    pub(crate) fn take_direct(&self) -> Option<Vec<u8>> {
        self.wait(|inbox| inbox.direct.pop_front())
    }

    /// Broadcasts bytes to all hosts in total order. Unless it is urgent, another host receives it
    /// only with that host's next broadcast or with an urgent one.
    pub(crate) fn broadcast(&self, bytes: Vec<u8>, is_urgent: bool) {
        match self.index {
            0 => self.sequence(0, &bytes, is_urgent).unwrap_or_else(|| self.mark_lost()),
            _ => self.post(0, (kind::SUBMIT, is_urgent.into()), bytes),
        }
    }

    /// Blocks for the next broadcast and returns it with its sender.
    pub(crate) fn take_broadcast(&self) -> Option<(usize, Vec<u8>)> {
        self.wait(|inbox| inbox.ordered.pop_front())
    }

    /// Sets this host's partition of the visited set, from which it answers queries.
    pub(crate) fn serve(&self, visited: Option<Arc<VisitedSet>>) {
        self.inbox().visited = visited;
    }

    /// Returns the host that owns a fingerprint, using bits that do not determine its position in
    /// the hash table.
    #[inline]
    pub(crate) fn owner(&self, fingerprint: Fingerprint) -> usize {
        (usize::from((fingerprint >> 8) as u16) * self.count) >> 16
    }

    /// Performs [`VisitedSet::insert_all`] on the distributed visited set. Fingerprints whose owner
    /// cannot answer after a host is lost count as already visited.
    pub(crate) fn insert_all(
        &self,
        own: &VisitedSet,
        fingerprints: &[Fingerprint],
        is_new: &mut Vec<bool>,
    ) {
        let capacity = fingerprints.len() * 10 / self.count + 64;
        let mut parts: Vec<Vec<u8>> =
            (0..self.count).map(|_| Vec::with_capacity(capacity)).collect();
        for fingerprint in fingerprints {
            let part = &mut parts[self.owner(*fingerprint)];
            match own.bits() {
                64 => part.extend_from_slice(&(*fingerprint as u64).to_le_bytes()),
                _ => part.extend_from_slice(&fingerprint.to_le_bytes()),
            }
        }
        let number = {
            let mut inbox = self.inbox();
            inbox.queries = inbox.queries.wrapping_add(1);
            inbox.queries
        };
        let is_queried = |host: &usize| *host != self.index && !parts[*host].is_empty();
        let queried: Vec<usize> = (0..self.count).filter(is_queried).collect();
        for host in &queried {
            self.post(*host, (kind::QUERY, number), std::mem::take(&mut parts[*host]));
        }
        parts[self.index] = answer_query(own, &parts[self.index]);
        for host in queried {
            parts[host] =
                self.wait(|inbox| inbox.replies.remove(&(number, host))).unwrap_or_default();
        }
        let mut answers: Vec<_> = parts.iter().map(|part| part.iter()).collect();
        is_new.clear();
        is_new.extend(
            fingerprints
                .iter()
                .map(|fingerprint| answers[self.owner(*fingerprint)].next() == Some(&1)),
        );
    }
}

/// Inserts the state fingerprints that a host has queried into the visited set, and returns one
/// byte for each: 1 if it was new.
fn answer_query(visited: &VisitedSet, bytes: &[u8]) -> Vec<u8> {
    let fingerprints: Vec<Fingerprint> = match visited.bits() {
        64 => bytes.as_chunks().0.iter().map(|one| u64::from_le_bytes(*one).into()).collect(),
        _ => bytes.as_chunks().0.iter().map(|one| u128::from_le_bytes(*one)).collect(),
    };
    let mut is_new = Vec::new();
    visited.insert_all(&fingerprints, &mut is_new);
    is_new.into_iter().map(u8::from).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::{Weak, mpsc};

    use super::*;

    #[test]
    fn the_sequencer_forwards_a_broadcast_before_its_own_search_can_end() {
        let (link, sent) = mpsc::channel();
        let sequencer = Arc::new_cyclic(|own: &Weak<DistributedSearchEndpoint>| {
            let own = own.clone();
            DistributedSearchEndpoint::new(0, 3, move |_, _| {
                let may_have_ended = !own.upgrade().expect("it sends").inbox().ordered.is_empty();
                link.send(may_have_ended).expect("the test listens");
            })
        });
        let last =
            DistributedSearchEndpoint::new(2, 3, move |_, bytes| sequencer.receive(2, bytes));
        last.broadcast(vec![7], true);
        assert_eq!(Vec::from_iter(sent.try_iter()), [false, false]);
    }
}
