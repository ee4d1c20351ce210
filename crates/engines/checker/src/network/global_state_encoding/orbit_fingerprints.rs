//! Computes orbit fingerprints by canonical labelling: two states get the same fingerprint if a
//! permutation of processes and values maps one to the other, and otherwise only by hash collision.
//!
//! Each process is coloured by a permutation-invariant sum of its roles in the components of the
//! state. Sorting processes by colour gives the canonical representative, which is then
//! fingerprinted. Tied processes may be in any order if swapping them fixes the state. Otherwise
//! colours are refined by those of the processes that occur in the same components. If ties remain,
//! each tied process is individualised in turn and the smallest fingerprint is taken
//! (individualisation and refinement, McKay 1981). Value permutations are few, so all are tried.

use rustc_hash::FxHashMap;

use super::EncodedGlobalState;
use crate::network::model::fingerprint::{Fingerprint, StateComponent, component_hash, mix64};
use crate::network::model::transition::{InternedKind, LOSABLE, UNKNOWN};
use crate::network::model::worker_tables::WorkerTransitionCache;
use crate::network::question::symmetry::{SymmetryClasses, sorted_by_swaps};

/// The maximum number of processes, which sizes the colour arrays.
const N: usize = crate::network::question::symmetry::PROCESSES_MAX as usize;
/// The number of slots in the direct-mapped cache of ids under process permutations. The next
/// constant sizes the cache of orbit fingerprints.
const IMAGE_CACHE_SLOTS: usize = 1 << 15;
const FINGERPRINT_CACHE_SLOTS: usize = 1 << 14;
/// The number of rounds of colour refinement when computing a state's canonical labelling for
/// symmetry reduction.
const REFINEMENT_ROUNDS: usize = 4;

type ProcessColours = [u64; N];

/// One component of a global state: a local state, the run's history of inputs and outputs, or an
/// in-flight message.
#[derive(Clone, Copy)]
struct GlobalStateComponent {
    kind: InternedKind,
    id: u32,
    /// `LOSABLE` for a message that need not arrive, otherwise 0.
    loss_flag: u32,
    /// The position of a message in the queue of its link, if links are FIFO.
    index: Option<u32>,
}

impl GlobalStateComponent {
    /// Returns what this component of a global state would contribute to the state's fingerprint if
    /// its interned id were `id`.
    fn fingerprint(self, id: u32) -> Fingerprint {
        match (self.kind, self.index) {
            (InternedKind::LocalState, _) => {
                component_hash(StateComponent::LocalState, u64::from(id))
            }
            (InternedKind::Observations, _) => {
                component_hash(StateComponent::Observations, u64::from(id))
            }
            (InternedKind::Event, None) => {
                component_hash(StateComponent::Message, u64::from(id | self.loss_flag))
            }
            (InternedKind::Event, Some(index)) => component_hash(
                StateComponent::FifoMessage,
                u64::from(id | self.loss_flag) | u64::from(index) << 32,
            ),
        }
    }

    /// Returns the multiplier of this state component's contribution to process colours, the
    /// permutation-invariant hashes used in canonical labelling.
    fn weight(self) -> u64 {
        let index = u64::from(self.index.unwrap_or(0));
        (index * 4 + if self.loss_flag == 0 { 1 } else { 3 }).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }
}

/// One worker's tables and caches for computing the fingerprint of a state's canonical
/// representative.
pub(crate) struct OrbitCanonicaliser {
    n: usize,
    generator_count: usize,
    /// The sets of interchangeable processes, each with the index of its first symmetry generator.
    sets: Vec<(Vec<u8>, usize)>,
    /// Every permutation of interchangeable values as a sequence of symmetry generators, starting
    /// with the identity.
    values: Vec<Vec<usize>>,
    images: [Vec<u32>; 3],
    role_hashes: [Vec<u64>; 3],
    /// The number of interned values for which the shared interner's images under the symmetry
    /// generators have been copied.
    known: usize,
    permutations: FxHashMap<[u8; N], u32>,
    /// For each process permutation, its decomposition into adjacent transpositions, as generator
    /// indices.
    transpositions: Vec<Box<[u8]>>,
    /// For each pair of processes, 1 plus the id of the permutation that swaps them; 0 if not
    /// computed yet.
    pairs: Vec<u32>,
    recent: Vec<(u64, u32)>,
    fingerprints: Vec<(Fingerprint, Fingerprint)>,
    items: Vec<GlobalStateComponent>,
    renamed: Vec<GlobalStateComponent>,
}

impl OrbitCanonicaliser {
    pub(crate) fn new(symmetry: &SymmetryClasses, n: usize) -> Self {
        let mut first = 0;
        let mut sets = Vec::new();
        for set in &symmetry.processes {
            sets.push((set.iter().map(|p| p.0 as u8).collect::<Vec<u8>>(), first));
            first += set.len() - 1;
        }
        let mut values = vec![Vec::new()];
        for set in &symmetry.values {
            let permutations = permutations(set.len());
            values = values
                .iter()
                .flat_map(|begun: &Vec<usize>| {
                    permutations.iter().map(move |order| {
                        let mut all = begun.clone();
                        sorted_by_swaps(&mut order.clone(), |at| all.push(first + at));
                        all
                    })
                })
                .collect();
            first += set.len() - 1;
        }
        Self {
            n,
            generator_count: first,
            sets,
            values,
            images: Default::default(),
            role_hashes: Default::default(),
            known: 0,
            permutations: FxHashMap::default(),
            transpositions: Vec::new(),
            pairs: vec![0; N * N],
            recent: vec![(0, 0); IMAGE_CACHE_SLOTS],
            fingerprints: vec![(0, 0); FINGERPRINT_CACHE_SLOTS],
            items: Vec::new(),
            renamed: Vec::new(),
        }
    }

    /// Returns the approximate memory use of this worker's symmetry-reduction tables in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let images: usize = self.images.iter().map(Vec::capacity).sum();
        let role_hashes: usize = self.role_hashes.iter().map(Vec::capacity).sum();
        let recent = IMAGE_CACHE_SLOTS * size_of::<(u64, u32)>()
            + FINGERPRINT_CACHE_SLOTS * size_of::<(Fingerprint, Fingerprint)>();
        (images * 4 + role_hashes * 8 + self.transpositions.len() * 64 + recent) as u64
    }

    /// Returns the cached orbit fingerprint of a recently seen state, given its own fingerprint.
    #[inline]
    pub(crate) fn cached(&self, fingerprint: Fingerprint) -> Option<Fingerprint> {
        let (known, orbit) = self.fingerprints[fingerprint as usize % FINGERPRINT_CACHE_SLOTS];
        (known == fingerprint && fingerprint != 0).then_some(orbit)
    }

    /// Computes the orbit fingerprint of a state, given its own fingerprint.
    pub(crate) fn fingerprint(
        &mut self,
        state: EncodedGlobalState<'_>,
        fingerprint: Fingerprint,
        fifo: bool,
        tables: &mut WorkerTransitionCache<'_>,
    ) -> Fingerprint {
        let mut items = std::mem::take(&mut self.items);
        self.collect_components(state, fifo, tables, &mut items);
        let own = items
            .iter()
            .fold(0, |sum: Fingerprint, item| sum.wrapping_add(item.fingerprint(item.id)));
        let rest = fingerprint.wrapping_sub(own);
        let mut best: Option<(u64, Fingerprint)> = None;
        let mut renamed = std::mem::take(&mut self.renamed);
        for at in 0..self.values.len() {
            renamed.clear();
            for item in &items {
                let id = self.permute_values(item.kind, item.id, at, tables);
                renamed.push(GlobalStateComponent { id, ..*item });
            }
            if at > 0 && renamed.iter().zip(&items).all(|(one, other)| one.id == other.id) {
                continue;
            }
            let colours = self.colours(&renamed);
            let sum = self.colour_invariant(&colours);
            if best.is_some_and(|(least, _)| least < sum) {
                continue;
            }
            let candidate = self.canonical_fingerprint(&renamed, colours, false, tables);
            best = match best {
                Some((least, other)) if least == sum => Some((sum, other.min(candidate))),
                _ => Some((sum, candidate)),
            };
        }
        (self.items, self.renamed) = (items, renamed);
        let orbit = rest.wrapping_add(best.map_or(own, |(_, candidate)| candidate));
        self.fingerprints[fingerprint as usize % FINGERPRINT_CACHE_SLOTS] = (fingerprint, orbit);
        orbit
    }

    /// Fills `items` with the components of a global state: its local states, its history of inputs
    /// and outputs, and its in-flight messages.
    fn collect_components(
        &mut self,
        state: EncodedGlobalState<'_>,
        fifo: bool,
        tables: &mut WorkerTransitionCache<'_>,
        items: &mut Vec<GlobalStateComponent>,
    ) {
        items.clear();
        let plain = |kind, id| GlobalStateComponent { kind, id, loss_flag: 0, index: None };
        items.extend(
            state
                .local_states()
                .iter()
                .map(|local_state| plain(InternedKind::LocalState, *local_state)),
        );
        items.push(plain(InternedKind::Observations, state.observations()));
        let mut link = None;
        let mut index = 0;
        for event in state.messages() {
            let mut item = plain(InternedKind::Event, event & !LOSABLE);
            item.loss_flag = event & LOSABLE;
            if fifo {
                let on = tables.event(*event);
                index = if link == Some((on.from, on.to)) { index + 1 } else { 0 };
                link = Some((on.from, on.to));
                item.index = Some(index);
            }
            items.push(item);
        }
        let known = |item: &GlobalStateComponent| {
            let role_hashes = &self.role_hashes[item.kind as usize];
            role_hashes.get(item.id as usize * self.n).is_some_and(|role_hash| *role_hash != 0)
        };
        if !items.iter().all(known) {
            self.catch_up(tables);
        }
    }

    /// Copies the symmetry images that the interner has computed since the last call.
    #[cold]
    fn catch_up(&mut self, tables: &WorkerTransitionCache<'_>) {
        let new = tables.images(self.known);
        self.known += new.len();
        for image in new {
            let (kind, id) = (image.kind as usize, image.id as usize);
            let images = &mut self.images[kind];
            if images.len() < (id + 1) * self.generator_count {
                images.resize((id + 1) * self.generator_count, UNKNOWN);
            }
            images[id * self.generator_count..][..self.generator_count]
                .copy_from_slice(&image.images);
            let role_hashes = &mut self.role_hashes[kind];
            if role_hashes.len() < (id + 1) * self.n {
                role_hashes.resize((id + 1) * self.n, 0);
            }
            let role_hash = |role: &u32| mix64(u64::from(*role) | (kind as u64 + 1) << 40);
            for (to, role) in role_hashes[id * self.n..].iter_mut().zip(&image.roles) {
                *to = role_hash(role);
            }
        }
    }

    /// Returns the id of an interned value's image under one symmetry generator.
    #[inline]
    fn image(
        &mut self,
        kind: InternedKind,
        id: u32,
        swap: usize,
        tables: &WorkerTransitionCache<'_>,
    ) -> u32 {
        let at = id as usize * self.generator_count + swap;
        match self.images[kind as usize].get(at) {
            Some(image) if *image != UNKNOWN => *image,
            _ => {
                self.catch_up(tables);
                let image = self.images[kind as usize].get(at).copied();
                image.filter(|image| *image != UNKNOWN).unwrap_or(id)
            }
        }
    }

    /// Returns the image of an interned state or event under the permutation of proposal values
    /// with index `order`.
    fn permute_values(
        &mut self,
        kind: InternedKind,
        id: u32,
        order: usize,
        tables: &WorkerTransitionCache<'_>,
    ) -> u32 {
        let mut id = id;
        for at in 0..self.values[order].len() {
            id = self.image(kind, id, self.values[order][at], tables);
        }
        id
    }

    /// Returns the image of an interned value under a permutation of processes.
    #[inline]
    fn permute_processes(
        &mut self,
        kind: InternedKind,
        id: u32,
        by: u32,
        tables: &WorkerTransitionCache<'_>,
    ) -> u32 {
        if self.transpositions[by as usize].is_empty() {
            return id;
        }
        let key = (u64::from(by) << 2 | (kind as u64 + 1)) << 32 | u64::from(id);
        let index = (mix64(key) as usize) % IMAGE_CACHE_SLOTS;
        let (known, image) = self.recent[index];
        if known == key {
            return image;
        }
        let mut image = id;
        for at in 0..self.transpositions[by as usize].len() {
            let swap = usize::from(self.transpositions[by as usize][at]);
            image = self.image(kind, image, swap, tables);
        }
        self.recent[index] = (key, image);
        image
    }

    /// Returns the initial colour of each process for canonical labelling: a permutation-invariant
    /// hash of its roles in the state's components.
    fn colours(&self, items: &[GlobalStateComponent]) -> ProcessColours {
        let mut colours: ProcessColours = [0; N];
        for item in items {
            let from = item.id as usize * self.n;
            let Some(role_hashes) = self.role_hashes[item.kind as usize].get(from..from + self.n)
            else {
                continue;
            };
            let weight = item.weight();
            for (colour, role_hash) in colours.iter_mut().zip(role_hashes) {
                *colour = colour.wrapping_add(role_hash.wrapping_mul(weight));
            }
        }
        colours
    }

    /// Performs one round of colour refinement, mixing in the colours of the processes that share
    /// each component.
    fn refined(&self, items: &[GlobalStateComponent], colours: &ProcessColours) -> ProcessColours {
        let mut refined = colours.map(mix64);
        for item in items {
            let from = item.id as usize * self.n;
            let Some(role_hashes) = self.role_hashes[item.kind as usize].get(from..from + self.n)
            else {
                continue;
            };
            let seen = role_hashes
                .iter()
                .zip(colours)
                .map(|(role_hash, colour)| mix64(role_hash ^ colour));
            let sum = seen.fold(item.weight(), u64::wrapping_add);
            for (colour, role_hash) in refined.iter_mut().zip(role_hashes) {
                *colour = colour.wrapping_add(mix64(role_hash.wrapping_add(sum)));
            }
        }
        refined
    }

    /// Returns a hash of the processes' canonical-labelling colours that is invariant under
    /// permutations of interchangeable processes.
    fn colour_invariant(&self, colours: &ProcessColours) -> u64 {
        let mut sum = 0u64;
        let mut fixed = (1u32 << self.n) - 1;
        for (at, (set, _)) in self.sets.iter().enumerate() {
            for p in set {
                sum = sum.wrapping_add(mix64(colours[usize::from(*p)] ^ (at as u64 + 1)));
                fixed &= !(1 << p);
            }
        }
        for at in (0..self.n).filter(|at| fixed >> at & 1 == 1) {
            sum = sum.wrapping_add(mix64(colours[at] ^ (at as u64) << 32));
        }
        sum
    }

    /// Returns the state's smallest fingerprint among the process orders that are consistent with
    /// the canonical-labelling colours.
    fn canonical_fingerprint(
        &mut self,
        items: &[GlobalStateComponent],
        colours: ProcessColours,
        refined: bool,
        tables: &WorkerTransitionCache<'_>,
    ) -> Fingerprint {
        let Some(ambiguous) = self.first_ambiguous_cell(items, &colours, tables) else {
            let by = self.sorting_permutation(&colours);
            return self.permuted_fingerprint(items, by, tables);
        };
        if !refined {
            let mut better = colours;
            for _ in 0..REFINEMENT_ROUNDS {
                better = self.refined(items, &better);
            }
            return self.canonical_fingerprint(items, better, true, tables);
        }
        let mut least = Fingerprint::MAX;
        for p in ambiguous {
            let mut individualised = colours;
            individualised[usize::from(p)] = mix64(!individualised[usize::from(p)]);
            for _ in 0..REFINEMENT_ROUNDS {
                individualised = self.refined(items, &individualised);
            }
            least = least.min(self.canonical_fingerprint(items, individualised, true, tables));
        }
        least
    }

    /// Finds the first class of equally coloured processes whose order affects the state, and
    /// returns one process for each inequivalent choice in it.
    fn first_ambiguous_cell(
        &mut self,
        items: &[GlobalStateComponent],
        colours: &ProcessColours,
        tables: &WorkerTransitionCache<'_>,
    ) -> Option<Vec<u8>> {
        for set in 0..self.sets.len() {
            let mut order = [0; N];
            let order = &mut order[..self.sets[set].0.len()];
            order.copy_from_slice(&self.sets[set].0);
            order.sort_unstable_by_key(|p| (colours[usize::from(*p)], *p));
            let mut from = 0;
            for to in 1..=order.len() {
                let colour = |at: usize| colours[usize::from(order[at])];
                if to < order.len() && colour(to) == colour(from) {
                    continue;
                }
                let representatives = self.representatives(items, set, &order[from..to], tables);
                if representatives.is_some() {
                    return representatives;
                }
                from = to;
            }
        }
        None
    }

    /// Partitions equally coloured processes by whether swapping them leaves the state unchanged.
    /// Returns one process per class, or `None` if there is only one class.
    fn representatives(
        &mut self,
        items: &[GlobalStateComponent],
        set: usize,
        tied: &[u8],
        tables: &WorkerTransitionCache<'_>,
    ) -> Option<Vec<u8>> {
        let mut pairs = tied.windows(2);
        if pairs.all(|pair| self.is_automorphism(items, set, (pair[0], pair[1]), tables)) {
            return None;
        }
        let mut representatives: Vec<u8> = Vec::new();
        for p in tied {
            if !representatives
                .iter()
                .any(|other| self.is_automorphism(items, set, (*other, *p), tables))
            {
                representatives.push(*p);
            }
        }
        (representatives.len() > 1).then_some(representatives)
    }

    /// Returns true if swapping two processes leaves the state unchanged.
    fn is_automorphism(
        &mut self,
        items: &[GlobalStateComponent],
        set: usize,
        (p, q): (u8, u8),
        tables: &WorkerTransitionCache<'_>,
    ) -> bool {
        let by = self.transposition(set, p, q);
        let mut change: Fingerprint = 0;
        for item in items {
            let image = self.permute_processes(item.kind, item.id, by, tables);
            if image != item.id {
                change = change.wrapping_add(item.fingerprint(image));
                change = change.wrapping_sub(item.fingerprint(item.id));
            }
        }
        change == 0
    }

    /// Returns the id of the permutation that swaps two processes of a set.
    fn transposition(&mut self, set: usize, p: u8, q: u8) -> u32 {
        let index = usize::from(p) * N + usize::from(q);
        if self.pairs[index] == 0 {
            let mut colours: ProcessColours = [0; N];
            for (at, other) in self.sets[set].0.iter().enumerate() {
                colours[usize::from(*other)] = at as u64;
            }
            colours.swap(p.into(), q.into());
            self.pairs[index] = self.sorting_permutation(&colours) + 1;
        }
        self.pairs[index] - 1
    }

    /// Returns the id of the permutation that sorts each set of processes by colour.
    fn sorting_permutation(&mut self, colours: &ProcessColours) -> u32 {
        let mut ranks = [0u8; N];
        for (set, _) in &self.sets {
            for p in set {
                let mine = (colours[usize::from(*p)], *p);
                let before = |q: &&u8| (colours[usize::from(**q)], **q) < mine;
                ranks[usize::from(*p)] = set.iter().filter(before).count() as u8;
            }
        }
        if let Some(known) = self.permutations.get(&ranks) {
            return *known;
        }
        let mut transpositions = Vec::new();
        for (set, first) in &self.sets {
            let mut order: Vec<u8> = set.iter().map(|p| ranks[usize::from(*p)]).collect();
            sorted_by_swaps(&mut order, |at| transpositions.push((first + at) as u8));
        }
        let id = self.transpositions.len() as u32;
        self.transpositions.push(transpositions.into());
        self.permutations.insert(ranks, id);
        id
    }

    fn permuted_fingerprint(
        &mut self,
        items: &[GlobalStateComponent],
        by: u32,
        tables: &WorkerTransitionCache<'_>,
    ) -> Fingerprint {
        items.iter().fold(0, |sum: Fingerprint, item| {
            let image = self.permute_processes(item.kind, item.id, by, tables);
            sum.wrapping_add(item.fingerprint(image))
        })
    }
}

/// Returns all permutations of `0..count` in lexicographic order.
fn permutations(count: usize) -> Vec<Vec<u8>> {
    let mut all = vec![Vec::new()];
    for new in 0..count as u8 {
        let index = |order: &Vec<u8>| {
            (0..=order.len())
                .map(|at| {
                    let mut longer = order.clone();
                    longer.insert(at, new);
                    longer
                })
                .collect::<Vec<_>>()
        };
        all = all.iter().flat_map(index).collect();
    }
    all.sort_unstable();
    all
}
