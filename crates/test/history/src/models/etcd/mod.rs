//! The store of etcd: the answers that its keys, revisions and leases allow.
//!
//! The rules are those of etcd's own robustness tests (etcd-io/etcd, `tests/robustness/model`). The
//! store is empty at first, with revision 1. A transaction, or a lease that ends, makes one
//! revision for all keys that it changes. Leases end only if they are revoked.
//!
//! A read of an old revision is held against what is known of that revision: keys that were not
//! changed since, and what the requests put that made the revisions it shows. A key that was there
//! then and is not now may be missing in it, and nobody notices.

mod requests;
mod store;
mod told;

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use super::numbered::States;
use crate::history::Operation;
use crate::models::etcd::requests::{Exchange, Names, Request, Response, Shown, Step, UNSEEN};
use crate::models::etcd::store::{Keys, State, cells};
use crate::models::etcd::told::Told;
use crate::part::{Machine, Part, with_others};
use crate::search::{Span, Specification};

/// The operations of a history of etcd. In a witness, those that are left out may have taken effect
/// at any time, but made the revisions that their responses claim.
pub(crate) struct Etcd<'o> {
    names: Names<'o>,
    exchanges: Vec<Exchange>,
    spans: Vec<Span>,
    origin: Vec<usize>,
}

impl<'o> Etcd<'o> {
    pub(crate) fn new(operations: &[(usize, &'o Operation)]) -> Self {
        let names = Names::new(operations.iter().map(|(_, one)| *one));
        let nothing = Exchange { request: Request::Defragment, response: Response::Refused };
        let exchange = |one: &Operation| names.exchange(one).unwrap_or_else(|| nothing.clone());
        Self {
            exchanges: operations.iter().map(|(_, one)| exchange(one)).collect(),
            spans: operations.iter().map(|(_, one)| one.span()).collect(),
            origin: operations.iter().map(|(place, _)| *place).collect(),
            names,
        }
    }
}

impl Etcd<'_> {
    /// True if the answers have more revisions than all requests can have made.
    pub(crate) fn lacks_writers(&self) -> bool {
        let writers = self.exchanges.iter().filter(|one| !one.observes());
        let writers =
            writers.filter(|one| matches!(one.request, Request::Txn { .. } | Request::Revoke(_)));
        self.exchanges.iter().map(Exchange::revision).max().unwrap_or(0) as usize
            > 1 + writers.count()
    }
}

impl Part for Etcd<'_> {
    fn count(&self) -> u32 {
        self.exchanges.len() as u32
    }

    fn origin(&self, operation: u32) -> usize {
        self.origin[operation as usize]
    }

    fn span(&self, operation: u32) -> Span {
        self.spans[operation as usize]
    }

    fn machine(&self, kept: &[u32]) -> Machine<'_> {
        let all = with_others(&self.spans, kept);
        let all: Vec<(&Exchange, Span)> =
            all.into_iter().map(|(at, span)| (&self.exchanges[at as usize], span)).collect();
        let spans = all.iter().map(|(_, span)| *span).collect();
        Machine { object: Box::new(Store::new(&self.names, &all, kept.len() < all.len())), spans }
    }

    fn related(&self, one: u32, other: u32) -> bool {
        let [one, other] = [one, other].map(|at| &self.exchanges[at as usize]);
        let shown = |exchange: &Exchange| match &exchange.response {
            Response::Seen { results, .. } => {
                results.iter().flat_map(|it| &it.shown).cloned().collect()
            }
            _ => Vec::<Shown>::new(),
        };
        let made = |exchange: &Exchange, shown: &[Shown]| match exchange.response {
            Response::Seen { revision, .. } => shown.iter().any(|it| it.revision == revision),
            _ => false,
        };
        made(one, &shown(other)) || made(other, &shown(one))
    }
}

/// The store in a search.
struct Store<'s> {
    names: &'s Names<'s>,
    told: Told,
    /// What is asked and answered, and whether somebody needs it to have taken effect.
    kinds: Vec<(Exchange, bool)>,
    kind_of: Vec<u32>,
    /// What made a revision, if nobody needs it and its response says so. It takes effect where
    /// something else needs that revision, and is not searched.
    claimed: HashMap<u32, u32, FxBuildHasher>,
    matters_until: Vec<u32>,
    states: States<State>,
}

impl<'s> Store<'s> {
    fn new(names: &'s Names<'s>, all: &[(&Exchange, Span)], is_part: bool) -> Self {
        let told = Told::new(all, is_part);
        let mut numbers: HashMap<(Exchange, bool), u32, FxBuildHasher> = HashMap::default();
        let mut kinds = Vec::new();
        let mut kind_of = Vec::with_capacity(all.len());
        for (exchange, span) in all {
            let mut kind = ((*exchange).clone(), span.returned.is_some());
            forget_unseen(&mut kind.0, &told);
            let number = *numbers.entry(kind.clone()).or_insert(kinds.len() as u32);
            if number as usize == kinds.len() {
                kinds.push(kind);
            }
            kind_of.push(number);
        }
        let mut claimed: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        let mut until = |(at, (exchange, span)): (usize, &(&Exchange, Span))| {
            if span.returned.is_some() {
                return 0;
            }
            let kind = kind_of[at];
            let own = exchange.made().filter(|it| *claimed.entry(*it).or_insert(kind) == kind);
            if own.is_some() { 0 } else { told.matters_until(exchange) }
        };
        let matters_until = all.iter().enumerate().map(&mut until).collect();
        let start = Keys::start(names.keys.len());
        let bytes = size_of_val(&*start);
        let states = States::new(start, bytes);
        Self { names, told, kinds, kind_of, claimed, matters_until, states }
    }

    fn revision(&self, state: u32) -> u32 {
        self.states.get(state).map_or(0, |state| state[0])
    }

    /// The state behind what is asked and answered, if it fits here.
    fn take(&mut self, state: u32, kind: u32) -> Option<u32> {
        let (exchange, needed) = &self.kinds[kind as usize];
        let (told, count) = (&self.told, self.names.keys.len());
        self.states.step(state, kind, |from| {
            let to = Keys::new(told, count, from).take(exchange, *needed)?;
            let bytes = size_of_val(&*to);
            Some((to, bytes))
        })
    }
}

/// Values that nobody saw are the same, if nobody knows that they were put.
fn forget_unseen(exchange: &mut Exchange, told: &Told) {
    let Exchange { request, response: Response::Unseen { .. } } = exchange else { return };
    let Request::Txn { success, failure, .. } = request else { return };
    for step in success.iter_mut().chain(failure) {
        if let Step::Put { key, value, .. } = step
            && !told.shows(*key, *value)
        {
            *value = UNSEEN;
        }
    }
}

impl Specification for Store<'_> {
    fn start(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        let kind = self.kind_of[operation as usize];
        let (exchange, needed) = &self.kinds[kind as usize];
        let changes = matches!(exchange.request, Request::Txn { .. } | Request::Revoke(_));
        // What nobody needs makes a revision behind all that others claim to have made.
        let goal = if *needed || !changes { exchange.revision() } else { u32::MAX };
        let mut at = state;
        loop {
            let following = self.revision(at).saturating_add(1);
            let other = self.claimed.get(&following).copied();
            if goal != u32::MAX || other.is_none() && self.told.is_free(following) {
                let found = self.take(at, kind);
                next.extend(found);
                if found.is_some() {
                    return;
                }
            }
            let Some(other) = other.filter(|_| following <= goal) else { return };
            let Some(after) = self.take(at, other).filter(|after| *after != at) else { return };
            at = after;
        }
    }

    fn observes(&self, operation: u32) -> bool {
        let (exchange, _) = &self.kinds[self.kind_of[operation as usize] as usize];
        exchange.observes()
    }

    fn class(&self, operation: u32) -> u64 {
        self.kind_of[operation as usize].into()
    }

    fn matters_until(&self, operation: u32) -> u32 {
        self.matters_until[operation as usize]
    }

    fn bytes(&self) -> usize {
        self.states.bytes()
    }

    fn show(&self, state: u32) -> String {
        const SHOWN_MAX: usize = 8;
        let Some(state) = self.states.get(state) else { return String::new() };
        let mut text = format!("revision {}", state[0]);
        let cells = self.names.keys.iter().zip(cells(state, self.names.keys.len()));
        let mut there = cells.filter(|(_, cell)| cell[1] > 0);
        for (key, cell) in there.by_ref().take(SHOWN_MAX) {
            let value = self.names.values.get(cell[0] as usize);
            let value = value.map_or("a value that nobody saw".into(), ToString::to_string);
            text += &format!(", {key} = {value}");
        }
        match there.count() {
            0 => text,
            more => format!("{text}, and {more} more keys"),
        }
    }
}
