//! The sequential specification of etcd's key-value store, with revisions and leases.
//!
//! The rules are those of etcd's own robustness tests (etcd-io/etcd, `tests/robustness/model`). The
//! store starts empty at revision 1. A transaction or a lease revocation creates one revision for
//! all the keys that it changes. Leases end only by revocation.
//!
//! A read at an old revision is checked only against what is known of that revision: the keys
//! unchanged since then, and the values put by the requests that created the revisions it returns.
//! If it omits a key that has since been deleted, that goes undetected.

mod requests;
mod revision_constraints;
mod state_transitions;

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use super::interned_model::InternedStateTable;
use crate::history::Operation;
use crate::models::etcd::requests::{
    EtcdInterner, KeyValue, Request, RequestResponse, Response, TxnOp, UNOBSERVED,
};
use crate::models::etcd::revision_constraints::RevisionConstraints;
use crate::models::etcd::state_transitions::{EtcdState, EtcdStateTransition, cells};
use crate::search::{RealTimeInterval, SequentialSpecification};
use crate::subhistory::{KeySubhistory, LinearizationProblem, with_omitted};

/// The operations of an etcd history. While shrinking, omitted operations may take effect at any
/// time, but must create the revisions that their responses report.
pub(crate) struct EtcdSubhistory<'o> {
    names: EtcdInterner<'o>,
    exchanges: Vec<RequestResponse>,
    spans: Vec<RealTimeInterval>,
    history_indices: Vec<usize>,
}

impl<'o> EtcdSubhistory<'o> {
    pub(crate) fn new(operations: &[(usize, &'o Operation)]) -> Self {
        let names = EtcdInterner::new(operations.iter().map(|(_, one)| *one));
        let nothing = RequestResponse { request: Request::Defragment, response: Response::Refused };
        let exchange = |one: &Operation| names.exchange(one).unwrap_or_else(|| nothing.clone());
        Self {
            exchanges: operations.iter().map(|(_, one)| exchange(one)).collect(),
            spans: operations.iter().map(|(_, one)| one.interval()).collect(),
            history_indices: operations.iter().map(|(index, _)| *index).collect(),
            names,
        }
    }
}

impl EtcdSubhistory<'_> {
    /// Returns whether the responses report more revisions than the recorded requests can have
    /// created.
    pub(crate) fn lacks_writers(&self) -> bool {
        let writers = self.exchanges.iter().filter(|one| !one.is_read_only());
        let writers =
            writers.filter(|one| matches!(one.request, Request::Txn { .. } | Request::Revoke(_)));
        self.exchanges.iter().map(RequestResponse::revision).max().unwrap_or(0) as usize
            > 1 + writers.count()
    }
}

impl KeySubhistory for EtcdSubhistory<'_> {
    fn count(&self) -> u32 {
        self.exchanges.len() as u32
    }

    fn history_index(&self, operation: u32) -> usize {
        self.history_indices[operation as usize]
    }

    fn interval(&self, operation: u32) -> RealTimeInterval {
        self.spans[operation as usize]
    }

    fn search_problem(&self, kept: &[u32]) -> LinearizationProblem<'_> {
        let all = with_omitted(&self.spans, kept);
        let all: Vec<(&RequestResponse, RealTimeInterval)> =
            all.into_iter().map(|(at, span)| (&self.exchanges[at as usize], span)).collect();
        let spans = all.iter().map(|(_, span)| *span).collect();
        LinearizationProblem {
            object: Box::new(EtcdSpecification::new(&self.names, &all, kept.len() < all.len())),
            intervals: spans,
        }
    }

    fn share_value(&self, one: u32, other: u32) -> bool {
        let [one, other] = [one, other].map(|at| &self.exchanges[at as usize]);
        let observed = |exchange: &RequestResponse| match &exchange.response {
            Response::Received { results, .. } => {
                results.iter().flat_map(|it| &it.kvs).cloned().collect()
            }
            _ => Vec::<KeyValue>::new(),
        };
        let made = |exchange: &RequestResponse, observed: &[KeyValue]| match exchange.response {
            Response::Received { revision, .. } => {
                observed.iter().any(|it| it.revision == revision)
            }
            _ => false,
        };
        made(one, &observed(other)) || made(other, &observed(one))
    }
}

/// The etcd model as the linearizability search sees it, with interned states.
struct EtcdSpecification<'s> {
    names: &'s EtcdInterner<'s>,
    facts: RevisionConstraints,
    /// The history's distinct request-response pairs, each with a flag that is true if it must take
    /// effect because it completed.
    kinds: Vec<(RequestResponse, bool)>,
    kind_of: Vec<u32>,
    /// For each revision created by an operation that was omitted while shrinking, that operation's
    /// index in `kinds`. It is applied when another operation needs the revision, instead of being
    /// searched.
    claimed: HashMap<u32, u32, FxBuildHasher>,
    matters_until: Vec<u32>,
    states: InternedStateTable<EtcdState>,
}

impl<'s> EtcdSpecification<'s> {
    fn new(
        names: &'s EtcdInterner<'s>,
        all: &[(&RequestResponse, RealTimeInterval)],
        is_subset: bool,
    ) -> Self {
        let facts = RevisionConstraints::new(all, is_subset);
        let mut numbers: HashMap<(RequestResponse, bool), u32, FxBuildHasher> = HashMap::default();
        let mut kinds = Vec::new();
        let mut kind_of = Vec::with_capacity(all.len());
        for (exchange, span) in all {
            let mut kind = ((*exchange).clone(), span.returned.is_some());
            merge_unobserved_values(&mut kind.0, &facts);
            let number = *numbers.entry(kind.clone()).or_insert(kinds.len() as u32);
            if number as usize == kinds.len() {
                kinds.push(kind);
            }
            kind_of.push(number);
        }
        let mut claimed: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
        let mut until = |(at, (exchange, span)): (usize, &(&RequestResponse, RealTimeInterval))| {
            if span.returned.is_some() {
                return 0;
            }
            let kind = kind_of[at];
            let own = exchange
                .created_revision()
                .filter(|it| *claimed.entry(*it).or_insert(kind) == kind);
            if own.is_some() { 0 } else { facts.matters_until(exchange) }
        };
        let matters_until = all.iter().enumerate().map(&mut until).collect();
        let start = EtcdStateTransition::start(names.keys.len());
        let bytes = size_of_val(&*start);
        let states = InternedStateTable::new(start, bytes);
        Self { names, facts, kinds, kind_of, claimed, matters_until, states }
    }

    fn revision(&self, state: u32) -> u32 {
        self.states.get(state).map_or(0, |state| state[0])
    }

    /// Returns the state after the request-response pair `kind`, or `None` if it is illegal in
    /// `state`.
    fn apply(&mut self, state: u32, kind: u32) -> Option<u32> {
        let (exchange, is_required) = &self.kinds[kind as usize];
        let (facts, count) = (&self.facts, self.names.keys.len());
        self.states.step(state, kind, |from| {
            let to = EtcdStateTransition::new(facts, count, from).apply(exchange, *is_required)?;
            let bytes = size_of_val(&*to);
            Some((to, bytes))
        })
    }
}

/// Replaces the never-observed values of a put without a response by one placeholder, since they
/// are equivalent.
fn merge_unobserved_values(exchange: &mut RequestResponse, facts: &RevisionConstraints) {
    let RequestResponse { request, response: Response::Missing { .. } } = exchange else { return };
    let Request::Txn { success, failure, .. } = request else { return };
    for step in success.iter_mut().chain(failure) {
        if let TxnOp::Put { key, value, .. } = step
            && !facts.is_value_observed(*key, *value)
        {
            *value = UNOBSERVED;
        }
    }
}

impl SequentialSpecification for EtcdSpecification<'_> {
    fn initial_state(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        let kind = self.kind_of[operation as usize];
        let (exchange, is_required) = &self.kinds[kind as usize];
        let changes = matches!(exchange.request, Request::Txn { .. } | Request::Revoke(_));
        // An optional write creates a revision only after those that other operations report.
        let goal = if *is_required || !changes { exchange.revision() } else { u32::MAX };
        let mut at = state;
        loop {
            let following = self.revision(at).saturating_add(1);
            let other = self.claimed.get(&following).copied();
            if goal != u32::MAX || other.is_none() && self.facts.is_unclaimed(following) {
                let found = self.apply(at, kind);
                next.extend(found);
                if found.is_some() {
                    return;
                }
            }
            let Some(other) = other.filter(|_| following <= goal) else { return };
            let Some(after) = self.apply(at, other).filter(|after| *after != at) else { return };
            at = after;
        }
    }

    fn is_read_only(&self, operation: u32) -> bool {
        let (exchange, _) = &self.kinds[self.kind_of[operation as usize] as usize];
        exchange.is_read_only()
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

    fn format_state(&self, state: u32) -> String {
        const MAX_DISPLAYED_KEYS: usize = 8;
        let Some(state) = self.states.get(state) else { return String::new() };
        let mut text = format!("revision {}", state[0]);
        let cells = self.names.keys.iter().zip(cells(state, self.names.keys.len()));
        let mut present = cells.filter(|(_, cell)| cell[1] > 0);
        for (key, cell) in present.by_ref().take(MAX_DISPLAYED_KEYS) {
            let value = self.names.values.get(cell[0] as usize);
            let value = value.map_or("an unobserved value".into(), ToString::to_string);
            text += &format!(", {key} = {value}");
        }
        match present.count() {
            0 => text,
            more => format!("{text}, and {more} more keys"),
        }
    }
}
