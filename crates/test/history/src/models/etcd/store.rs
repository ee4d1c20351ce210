//! The keys, the revision and the leases of etcd, as one row of numbers.

use crate::models::etcd::requests::{
    Asked, Condition, Exchange, Found, Request, Response, Shown, Step, UNSEEN,
};
use crate::models::etcd::told::Told;

/// The revision, the first one that is not compacted, the keys with [`CELL`] numbers each, and the
/// leases.
pub(super) type State = Vec<u32>;

/// The numbers before those of the keys.
const HEAD: usize = 2;
/// For each key: its value, mod revision, version and lease. A key without a mod revision is not
/// there.
const CELL: usize = 4;

/// The numbers of each key.
pub(super) fn cells(state: &State, keys: usize) -> impl Iterator<Item = &[u32]> {
    state[HEAD..HEAD + CELL * keys].chunks_exact(CELL)
}

/// A state that changes, and what is known of its revisions.
pub(super) struct Keys<'s> {
    told: &'s Told,
    /// The place of the first lease.
    end: usize,
    before: &'s State,
    state: State,
}

impl<'s> Keys<'s> {
    /// The store at first: without keys, with revision 1.
    pub(super) fn start(keys: usize) -> State {
        let mut start = vec![0; HEAD + CELL * keys];
        start[0] = 1;
        start
    }

    pub(super) fn new(told: &'s Told, keys: usize, before: &'s State) -> Self {
        Self { told, end: HEAD + CELL * keys, before, state: before.clone() }
    }

    /// The state behind a request, if it can have had its response here. It has to have taken
    /// effect if it is needed; else it need not be looked at where other answers speak against it.
    pub(super) fn take(mut self, exchange: &Exchange, needed: bool) -> Option<State> {
        let Exchange { request, response } = exchange;
        let results = match response {
            Response::Seen { results, .. } => Some(&results[..]),
            _ => None,
        };
        match request {
            Request::Defragment => return Some(self.state),
            Request::Compact(revision) => return self.compact(*revision, response),
            _ if matches!(response, Response::Compacted | Response::Future | Response::Refused) => {
                return Some(self.state);
            }
            Request::Range(asked) => {
                let found = results.and_then(<[Found]>::first);
                found.is_none_or(|found| self.answers(asked, found)).then_some(())?;
            }
            Request::Txn { conditions, success, failure } => {
                let holds = conditions.iter().all(|one| self.holds(one));
                if matches!(response, Response::Seen { succeeded, .. } if *succeeded != holds) {
                    return None;
                }
                self.run(if holds { success } else { failure }, results)?;
                if *response == (Response::Unseen { revision: 0 }) {
                    self.forget();
                }
            }
            Request::Grant(lease) => self.grant(*lease),
            Request::Revoke(lease) => self.revoke(*lease),
        }
        let after = self.state[0];
        if let Response::Seen { revision, .. } | Response::Unseen { revision } = response
            && *revision != 0
            && *revision != after
        {
            return None;
        }
        (needed || after == self.before[0] || self.is_allowed()).then_some(self.state)
    }

    /// True if no answer speaks against the last revision.
    fn is_allowed(&self) -> bool {
        let revision = self.state[0];
        let put = |key: u32| {
            let cell = self.cell(key);
            (cell[1] == revision).then_some(cell[0])
        };
        let now = self.state[HEAD..self.end].chunks_exact(CELL);
        let mut both = (0..).zip(self.before[HEAD..self.end].chunks_exact(CELL).zip(now));
        self.told.allows(revision, put)
            && both.all(|(key, (old, new))| old == new || self.told.lets_change(key, revision))
    }

    fn at(key: u32) -> usize {
        HEAD + CELL * key as usize
    }

    /// Its value, mod revision, version and lease.
    fn cell(&self, key: u32) -> &[u32] {
        &self.state[Self::at(key)..][..CELL]
    }

    fn holds(&self, condition: &Condition) -> bool {
        let cell = self.cell(condition.key);
        match condition.revision {
            Some(revision) => cell[1] == revision,
            None => cell[2] == condition.version,
        }
    }

    /// Takes the steps of a transaction. All that they put have one revision, the next.
    fn run(&mut self, steps: &[Step], results: Option<&[Found]>) -> Option<()> {
        if results.is_some_and(|results| results.len() != steps.len()) {
            return None;
        }
        let revision = self.state[0].saturating_add(1);
        let mut changed = false;
        for (number, step) in steps.iter().enumerate() {
            let found = results.map(|results| &results[number]);
            match *step {
                Step::Range(ref asked) => {
                    found.is_none_or(|found| self.shows(asked, found, true)).then_some(())?;
                }
                Step::Put { key, value, lease } => {
                    // Without its lease, the whole transaction is refused.
                    let there = self.state[self.end..].binary_search(&lease).is_ok();
                    if lease != 0 && !there && !self.told.any_lease {
                        return None;
                    }
                    let version = self.cell(key)[2].saturating_add(1);
                    let cell = [value, revision, version, lease];
                    self.state[Self::at(key)..][..CELL].copy_from_slice(&cell);
                    changed = true;
                }
                Step::Delete { key } => {
                    let there = self.cell(key)[1] != 0;
                    if found.is_some_and(|found| found.deleted != u32::from(there)) {
                        return None;
                    }
                    self.state[Self::at(key)..][..CELL].fill(0);
                    changed |= there;
                }
            }
        }
        self.state[0] += u32::from(changed);
        Some(())
    }

    /// Mod revisions that nobody saw or asked about are the same.
    fn forget(&mut self) {
        let (before, after) = (self.before[0], self.state[0]);
        for (key, cell) in (0..).zip(self.state[HEAD..self.end].chunks_exact_mut(CELL)) {
            if after > before && cell[1] == after && !self.told.tells(key, after) {
                cell[1] = UNSEEN;
            }
        }
    }

    fn grant(&mut self, lease: u32) {
        if let Err(at) = self.state[self.end..].binary_search(&lease)
            && lease != 0
        {
            self.state.insert(self.end + at, lease);
        }
    }

    /// A lease that ends takes its keys with it, in one revision.
    fn revoke(&mut self, lease: u32) {
        if lease == 0 {
            return;
        }
        if let Ok(at) = self.state[self.end..].binary_search(&lease) {
            self.state.remove(self.end + at);
        }
        let cells = self.state[HEAD..self.end].chunks_exact_mut(CELL);
        let held: Vec<&mut [u32]> = cells.filter(|cell| cell[3] == lease).collect();
        let changed = !held.is_empty();
        held.into_iter().for_each(|cell| cell.fill(0));
        self.state[0] += u32::from(changed);
    }

    /// Revisions up to the current one can be compacted, even 0, and each once.
    fn compact(mut self, revision: u32, response: &Response) -> Option<State> {
        let next = revision.saturating_add(1);
        let (compacted, future) = (next <= self.state[1], revision > self.state[0]);
        let fits = match response {
            Response::Compacted => compacted,
            Response::Future => future && !compacted,
            Response::Refused | Response::Unseen { .. } => true,
            Response::Seen { .. } => !compacted && !future,
        };
        if matches!(response, Response::Unseen { .. } | Response::Seen { .. })
            && !compacted
            && !future
        {
            self.state[1] = next;
        }
        fits.then_some(self.state)
    }

    fn answers(&self, asked: &Asked, found: &Found) -> bool {
        match asked.revision {
            0 => self.shows(asked, found, false),
            revision if revision == self.state[0] => self.shows(asked, found, false),
            revision if revision > self.state[0] || revision + 1 < self.state[1] => false,
            _ => self.showed(asked, found),
        }
    }

    /// True if this is what a range gives now. Transactions are recorded without their limits.
    fn shows(&self, asked: &Asked, found: &Found, any_limit: bool) -> bool {
        let there = asked.keys.clone().filter(|key| self.cell(*key)[1] != 0);
        let mut count = 0;
        for key in there {
            if let Some(shown) = found.shown.get(count)
                && !(shown.key == key && self.is(shown, asked.keys_only))
            {
                return false;
            }
            count += 1;
        }
        let limit = if asked.limit == 0 { usize::MAX } else { asked.limit as usize };
        let all = found.shown.len() == count.min(limit);
        let some = any_limit && found.shown.len() < count;
        (all || some) && found.count as usize == count
    }

    fn is(&self, shown: &Shown, keys_only: bool) -> bool {
        let cell = self.cell(shown.key);
        let same = |told: u32, found: u32| told == 0 || told == found;
        (keys_only || shown.value == cell[0])
            && same(shown.revision, cell[1])
            && same(shown.version, cell[2])
    }

    /// True if a range can have given this at an older revision.
    fn showed(&self, asked: &Asked, found: &Found) -> bool {
        let shown = &found.shown;
        let fits = |one: &Shown| {
            asked.keys.contains(&one.key)
                && one.revision <= asked.revision
                && self.told.agrees(one, asked.keys_only)
        };
        let is_cut = asked.limit != 0 && shown.len() == asked.limit as usize;
        let last = shown.last().filter(|_| is_cut).map_or(asked.keys.end, |last| last.key + 1);
        // Keys that are as they were then.
        let mut same = (asked.keys.start..last).filter(|key| {
            let revision = self.cell(*key)[1];
            revision != 0 && revision <= asked.revision
        });
        shown.windows(2).all(|two| two[0].key < two[1].key)
            && shown.iter().all(fits)
            && (is_cut || found.count as usize == shown.len())
            && same.all(|key| {
                let there = shown.binary_search_by_key(&key, |one| one.key);
                there.is_ok_and(|at| self.is(&shown[at], asked.keys_only))
            })
    }
}
