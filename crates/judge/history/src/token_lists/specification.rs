//! The sequential specification of token lists, whose states are lists interned in a trie.

use super::tokens::{FastHashMap, TokenListOperation, TokenListSubhistory, TokenRange};
use crate::search::{SequentialSpecification, UNOBSERVED_STATE, UNOBSERVED_TEXT};

/// The writes and appends of the operations that are left out of the subset being checked while a
/// violation is shrunk.
pub(super) struct OmittedOperationEffects<'s> {
    subhistory: &'s TokenListSubhistory<'s>,
    pushed: FastHashMap<u32, u32>,
    set: FastHashMap<u32, u32>,
    set_to_nothing: u32,
    /// The strings written by the operations left out of the checked subset, if values are split
    /// into single characters.
    written: Vec<&'s [u32]>,
    is_empty: bool,
}

impl<'s> OmittedOperationEffects<'s> {
    pub(super) fn new(subhistory: &'s TokenListSubhistory<'s>, kept: &[u32]) -> Self {
        let mut inside =
            TokenListSubhistory { tokens: Vec::new(), ..TokenListSubhistory::default() };
        let is_empty = kept.len() == subhistory.actions.len();
        let mut written = Vec::new();
        if subhistory.is_by_character && !is_empty {
            let mut is_kept = vec![false; subhistory.actions.len()];
            kept.iter().for_each(|at| is_kept[*at as usize] = true);
            let out = subhistory.actions.iter().zip(is_kept).filter(|(_, kept)| !kept);
            written = out
                .filter_map(|(action, _)| effect(action))
                .map(|p| subhistory.tokens(p))
                .collect();
        } else if !is_empty {
            for at in kept {
                inside.count_write(subhistory, &subhistory.actions[*at as usize]);
            }
        }
        let TokenListSubhistory { pushed, set, empty_sets: set_to_nothing, .. } = inside;
        Self { subhistory, pushed, set, set_to_nothing, written, is_empty }
    }

    /// Returns whether an operation left out of the checked subset appended the interned value
    /// `token`, which is then removed from all lists.
    fn is_appended(&self, token: u32) -> bool {
        !self.is_empty
            && !self.subhistory.is_by_character
            && occurs_outside(&self.subhistory.pushed, &self.pushed, token)
    }

    /// Returns whether an operation left out of the checked subset sets the state to a list other
    /// than `list`.
    fn writes_other(&self, list: &[u32]) -> bool {
        if self.subhistory.is_by_character {
            return self.written.iter().any(|written| *written != list);
        }
        let is_other = |token: &u32| {
            list != [*token] && occurs_outside(&self.subhistory.set, &self.set, *token)
        };
        !self.is_empty
            && (self.subhistory.empty_sets > self.set_to_nothing
                || self.subhistory.set.keys().any(is_other))
    }

    /// Returns whether a read may return `list` at any time, because a write left out of the
    /// checked subset could have produced it.
    fn is_always_readable(&self, list: &[u32]) -> bool {
        if self.is_empty {
            return false;
        }
        if self.subhistory.is_by_character {
            let contains = |slice: &&[u32]| {
                slice.is_empty() || list.windows(slice.len()).any(|window| window == *slice)
            };
            return self.written.iter().any(contains);
        }
        self.subhistory.empty_sets > self.set_to_nothing
            || list.iter().any(|token| occurs_outside(&self.subhistory.set, &self.set, *token))
    }
}

fn occurs_outside(all: &FastHashMap<u32, u32>, some: &FastHashMap<u32, u32>, token: u32) -> bool {
    all.get(&token).is_some_and(|all| *all > some.get(&token).copied().unwrap_or(0))
}

fn effect(action: &TokenListOperation) -> Option<&TokenRange> {
    match action {
        TokenListOperation::Read(_) | TokenListOperation::Differs(_) => None,
        TokenListOperation::Set(slice)
        | TokenListOperation::Cas(_, slice)
        | TokenListOperation::Push(slice) => Some(slice),
    }
}

impl TokenListSubhistory<'_> {
    /// Adds the tokens written by `action`, an operation of the subhistory `of`, to the write
    /// counts.
    fn count_write(&mut self, of: &Self, action: &TokenListOperation) {
        self.tokens.clear();
        let Some(slice) = effect(action) else { return };
        self.tokens.extend_from_slice(of.tokens(slice));
        let whole = 0..self.tokens.len() as u32;
        self.count_written_tokens(&match action {
            TokenListOperation::Push(_) => TokenListOperation::Push(whole),
            _ => TokenListOperation::Set(whole),
        });
    }
}

/// The maximum number of list elements shown when a state is formatted.
const MAX_DISPLAYED_ELEMENTS: usize = 6;

/// A read, write, compare-and-set or append on an object whose state is an interned list of values.
/// A true flag means that the expected list may be observed at any time, because of a write left
/// out of the checked subset.
#[derive(Clone, Copy, PartialEq)]
enum InternedListOperation {
    Read(u32, bool),
    Set(u32),
    Cas(u32, u32, bool),
    /// A refused compare-and-set: the state differs from this list. A true flag means that an
    /// omitted operation may have written a different list.
    Differs(u32, bool),
    /// An append of the interned values in this index range of `TokenListSpecification::pushed`.
    Push(u32, u32),
}

/// The state of an object whose initial value is still unknown. The first read determines it.
const UNKNOWN_STATE: u32 = u32::MAX;

/// A sequential specification for registers, logs, locks and key-value stores whose states are
/// lists of interned values (tokens), stored as the nodes of a trie.
pub(super) struct TokenListSpecification<'s> {
    subhistory: &'s TokenListSubhistory<'s>,
    steps: Vec<InternedListOperation>,
    start: u32,
    trie: FastHashMap<(u32, u32), u32>,
    pushed: Vec<u32>,
    matters_until: Vec<u32>,
}

impl<'s> TokenListSpecification<'s> {
    pub(super) fn new(
        subhistory: &'s TokenListSubhistory<'s>,
        omitted: &OmittedOperationEffects<'_>,
        kept: &[u32],
    ) -> Self {
        let mut object = Self {
            subhistory,
            steps: Vec::with_capacity(kept.len()),
            start: 0,
            trie: FastHashMap::default(),
            pushed: Vec::new(),
            matters_until: Vec::new(),
        };
        object.start =
            subhistory.start().map_or(UNKNOWN_STATE, |tokens| object.intern_list(omitted, tokens));
        for at in kept {
            let step = match &subhistory.actions[*at as usize] {
                TokenListOperation::Read(slice) => {
                    let tokens = subhistory.tokens(slice);
                    InternedListOperation::Read(
                        object.intern_list(omitted, tokens),
                        omitted.is_always_readable(tokens),
                    )
                }
                // Removing omitted appends could hide the difference, so the refusal is treated as
                // a no-op.
                TokenListOperation::Differs(_)
                    if !omitted.is_empty && !subhistory.pushed.is_empty() =>
                {
                    InternedListOperation::Push(0, 0)
                }
                TokenListOperation::Differs(slice) => {
                    let tokens = subhistory.tokens(slice);
                    InternedListOperation::Differs(
                        object.intern_list(omitted, tokens),
                        omitted.writes_other(tokens),
                    )
                }
                TokenListOperation::Set(slice) => InternedListOperation::Set(
                    object.intern_list(omitted, subhistory.tokens(slice)),
                ),
                TokenListOperation::Cas(old, new) => {
                    let tokens = subhistory.tokens(old);
                    let found = object.intern_list(omitted, tokens);
                    let new = object.intern_list(omitted, subhistory.tokens(new));
                    InternedListOperation::Cas(found, new, omitted.is_always_readable(tokens))
                }
                TokenListOperation::Push(slice) => {
                    let start = object.pushed.len() as u32;
                    let tokens = subhistory.tokens(slice).iter().copied();
                    object.pushed.extend(tokens.filter(|token| !omitted.is_appended(*token)));
                    InternedListOperation::Push(start, object.pushed.len() as u32)
                }
            };
            object.steps.push(step);
        }
        object.matters_until = matters_until(subhistory, kept);
        object
    }

    fn intern_list(&mut self, omitted: &OmittedOperationEffects<'_>, tokens: &[u32]) -> u32 {
        tokens.iter().fold(0, |list, token| {
            if omitted.is_appended(*token) { list } else { self.grow(list, *token) }
        })
    }

    /// Returns whether `operation` is an append that adds nothing to the list.
    fn appends_nothing(&self, operation: u32) -> bool {
        let step = &self.steps[operation as usize];
        matches!(step, InternedListOperation::Push(start, end) if start == end)
    }

    fn grow(&mut self, list: u32, token: u32) -> u32 {
        let fresh = self.trie.len() as u32 + 1;
        *self.trie.entry((list, token)).or_insert(fresh)
    }
}

impl SequentialSpecification for TokenListSpecification<'_> {
    fn initial_state(&self) -> u32 {
        self.start
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        match self.steps[operation as usize] {
            InternedListOperation::Read(list, free)
                if list == state || free || state == UNKNOWN_STATE =>
            {
                next.push(list)
            }
            InternedListOperation::Set(list) => next.push(list),
            InternedListOperation::Cas(found, list, free)
                if found == state || free || state == UNKNOWN_STATE =>
            {
                next.push(list);
            }
            InternedListOperation::Differs(..) | InternedListOperation::Push(..)
                if state == UNKNOWN_STATE && !self.appends_nothing(operation) =>
            {
                // The unknown state may be any list that some operation observes, or an unobserved
                // one.
                let all = (0..=self.trie.len() as u32).chain([UNOBSERVED_STATE]);
                all.for_each(|list| self.step(list, operation, next));
                next.sort_unstable();
                next.dedup();
            }
            InternedListOperation::Differs(list, _) if list != state => next.push(state),
            InternedListOperation::Differs(_, free) => {
                next.extend(free.then_some(UNOBSERVED_STATE))
            }
            InternedListOperation::Push(start, end) => {
                // All lists that are not a prefix of an observed list are equivalent.
                let tokens = &self.pushed[start as usize..end as usize];
                let grow = |list: u32, token: &u32| self.trie.get(&(list, *token)).copied();
                next.push(tokens.iter().try_fold(state, grow).unwrap_or(UNOBSERVED_STATE));
            }
            InternedListOperation::Read(..) | InternedListOperation::Cas(..) => {}
        }
    }

    fn is_read_only(&self, operation: u32) -> bool {
        match self.steps[operation as usize] {
            InternedListOperation::Read(..) | InternedListOperation::Differs(..) => true,
            InternedListOperation::Cas(found, list, _) => found == list,
            InternedListOperation::Push(start, end) => start == end,
            InternedListOperation::Set(_) => false,
        }
    }

    fn overwrites(&self, operation: u32) -> bool {
        matches!(self.steps[operation as usize], InternedListOperation::Set(_))
    }

    fn is_always_legal(&self, operation: u32) -> bool {
        matches!(
            self.steps[operation as usize],
            InternedListOperation::Set(_) | InternedListOperation::Push(..)
        )
    }

    fn are_interchangeable(&self, one: u32, other: u32) -> bool {
        self.steps[one as usize] == self.steps[other as usize]
    }

    fn class(&self, operation: u32) -> u64 {
        let pack = |a: u32, b: u32, kind: u64| u64::from(a) << 34 | u64::from(b) << 3 | kind;
        match self.steps[operation as usize] {
            InternedListOperation::Read(list, free) => pack(0, list, u64::from(free)),
            InternedListOperation::Cas(found, list, free) => pack(found, list, 2 | u64::from(free)),
            InternedListOperation::Set(list) => pack(0, list, 4),
            InternedListOperation::Differs(list, _) => pack(0, list, 7),
            InternedListOperation::Push(start, end) if end == start + 1 => {
                pack(0, self.pushed[start as usize], 5)
            }
            InternedListOperation::Push(start, end) => pack(end, start, 6),
        }
    }

    fn matters_until(&self, operation: u32) -> u32 {
        self.matters_until[operation as usize]
    }

    fn bytes(&self) -> usize {
        self.trie.capacity() * 16 + self.pushed.capacity() * 4 + self.steps.len() * 20
    }

    /// Formats a state. Only the last elements of a long list are shown.
    fn format_state(&self, state: u32) -> String {
        match state {
            UNKNOWN_STATE => return "an unknown value".into(),
            UNOBSERVED_STATE => return UNOBSERVED_TEXT.into(),
            _ => {}
        }
        let parent = |list: u32| self.trie.iter().find(|(_, trie)| **trie == list);
        let value =
            |token: u32| self.subhistory.token_ids.iter().find(|(_, number)| **number == token);
        let (mut texts, mut at) = (Vec::new(), state);
        while at != 0 && texts.len() < MAX_DISPLAYED_ELEMENTS {
            let Some(((before, token), _)) = parent(at) else { break };
            texts.extend(value(*token).map(|(value, _)| value.to_string()));
            at = *before;
        }
        texts.extend((at != 0).then(|| "...".to_string()));
        texts.reverse();
        if texts.is_empty() { "nothing".into() } else { texts.join(" ") }
    }
}

/// Returns, for each indeterminate write, the event index of the last completion that observed its
/// value or refused a compare-and-set; 0 if there is none. An unobserved write is equivalent to one
/// that never took effect.
fn matters_until(subhistory: &TokenListSubhistory<'_>, kept: &[u32]) -> Vec<u32> {
    let mut until = vec![0; kept.len()];
    let open = |at: &u32| subhistory.intervals[*at as usize].returned.is_none();
    if !kept.iter().any(open) {
        return until;
    }
    let mut last_observed: FastHashMap<u32, u32> = FastHashMap::default();
    let mut last = 0;
    let mut lists = Vec::new();
    for at in kept {
        let (TokenListOperation::Read(slice) | TokenListOperation::Cas(slice, _)) =
            &subhistory.actions[*at as usize]
        else {
            continue;
        };
        let position = subhistory.intervals[*at as usize].returned.unwrap_or(u32::MAX);
        last = last.max(position);
        lists.push((subhistory.tokens(slice), position));
        for token in subhistory.tokens(slice) {
            let until = last_observed.entry(*token).or_default();
            *until = position.max(*until);
        }
    }
    // A refused compare-and-set can depend on any write.
    let refusals = kept
        .iter()
        .filter(|at| matches!(subhistory.actions[**at as usize], TokenListOperation::Differs(_)));
    let refused =
        refusals.filter_map(|at| subhistory.intervals[*at as usize].returned).max().unwrap_or(0);
    for (at, until) in kept.iter().zip(&mut until) {
        let Some(slice) = effect(&subhistory.actions[*at as usize]).filter(|_| open(at)) else {
            continue;
        };
        *until = match subhistory.tokens(slice) {
            [] => last,
            [one] => last_observed.get(one).copied().unwrap_or(0),
            many => {
                let shows = |(list, position): &(&[u32], u32)| {
                    list.windows(many.len()).any(|window| window == many).then_some(*position)
                };
                lists.iter().filter_map(shows).max().unwrap_or(0)
            }
        }
        .max(refused);
    }
    until
}
