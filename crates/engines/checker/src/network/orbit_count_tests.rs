//! Tests that orbit fingerprints are canonical and distinct, by comparing orbit counts with known
//! counts of unlabelled graphs.

use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, Mutex};

use quorate_kernel::{Process, Value};

use super::global_state_encoding::EncodedGlobalState;
use super::global_state_encoding::orbit_fingerprints::OrbitCanonicaliser;
use super::model::local_state_info::LocalStateInfo;
use super::model::transition::{
    EventEndpoints, InitialState, InternedKind, LivenessStatus, RunStatus, SymmetryImages,
};
use super::model::transition_system::TransitionSystem;
use super::model::transition_table::{CachedTransition, TransitionEffects};
use super::model::worker_tables::WorkerTransitionCache;
use super::question::symmetry::{SymmetryClasses, Transposition};

/// A model of four idle processes whose in-flight messages form a digraph with two edge colours.
/// The colours are values.
struct DigraphSymmetryFixture {
    symmetry: SymmetryClasses,
    images: Vec<SymmetryImages>,
}

const N: u16 = 4;

/// Returns the event id of the message that represents a coloured edge.
fn event_id((from, to, colour): (u16, u16, u16)) -> u32 {
    u32::from((from * N + to) * 2 + colour)
}

fn edges() -> impl Iterator<Item = (u16, u16, u16)> {
    let pairs = (0..N).flat_map(|from| (0..N).map(move |to| (from, to)));
    pairs.flat_map(|(from, to)| (0..2).map(move |colour| (from, to, colour)))
}

fn swapped(swap: Transposition, (from, to, colour): (u16, u16, u16)) -> (u16, u16, u16) {
    let exchange = |a: u16, b: u16, x: u16| match x {
        x if x == a => b,
        x if x == b => a,
        x => x,
    };
    match swap {
        Transposition::Processes(a, b) => (exchange(a, b, from), exchange(a, b, to), colour),
        Transposition::Values(a, b) => (from, to, exchange(a, b, colour)),
    }
}

impl DigraphSymmetryFixture {
    fn new(values: bool) -> Self {
        let processes = vec![(0..N).map(Process).collect()];
        let values = if values { vec![vec![Value(0), Value(1)]] } else { Vec::new() };
        let symmetry = SymmetryClasses { processes, values };
        let swaps = symmetry.swaps();
        let mut images = Vec::new();
        let image =
            |kind, number, images, roles| SymmetryImages { kind, id: number, images, roles };
        for p in 0..N {
            let at = |swap: &Transposition| u32::from(swapped(*swap, (p, p, 0)).0);
            let roles = (0..N).map(|q| u32::from(p == q)).collect();
            images.push(image(
                InternedKind::LocalState,
                p.into(),
                swaps.iter().map(at).collect(),
                roles,
            ));
        }
        for edge @ (from, to, colour) in edges() {
            let at = |swap: &Transposition| event_id(swapped(*swap, edge));
            let role = |p| u32::from(p == from) + 2 * u32::from(p == to) + 4 * u32::from(colour);
            let roles = (0..N).map(role).collect();
            images.push(image(
                InternedKind::Event,
                event_id(edge),
                swaps.iter().map(at).collect(),
                roles,
            ));
        }
        let unchanged = swaps.iter().map(|_| 0).collect();
        images.push(image(InternedKind::Observations, 0, unchanged, vec![0; N.into()].into()));
        Self { symmetry, images }
    }

    /// Returns the number of distinct orbit fingerprints of `states`, and asserts that each state
    /// has the same fingerprint as its images.
    fn count_orbits(self, fifo: bool, states: impl Iterator<Item = Vec<u32>>) -> usize {
        let symmetry = self.symmetry.clone();
        let source: Mutex<Self> = Mutex::new(self);
        let mut tables = WorkerTransitionCache::new(&source);
        let mut orbits = OrbitCanonicaliser::new(&symmetry, N.into());
        let mut fingerprints = HashSet::new();
        let mut by_state = BTreeMap::new();
        for messages in states {
            let mut words: Vec<u32> = (0..u32::from(N)).chain([0, 0, 0, 0]).collect();
            words.extend(&messages);
            let state = EncodedGlobalState { words: &words, n: N.into() };
            let own = state.fingerprint(fifo, &mut tables);
            let fingerprint = orbits.fingerprint(state, own, fifo, &mut tables);
            assert_eq!(orbits.cached(own), Some(fingerprint), "it is remembered");
            fingerprints.insert(fingerprint);
            by_state.insert(messages, fingerprint);
        }
        let all: Vec<(u16, u16, u16)> = edges().collect();
        for (messages, fingerprint) in &by_state {
            for swap in symmetry.swaps() {
                let image = |event: &u32| event_id(swapped(swap, all[*event as usize]));
                let mut image: Vec<u32> = messages.iter().map(image).collect();
                match fifo {
                    true => image.sort_by_key(|event| event / 2),
                    false => image.sort_unstable(),
                }
                assert_eq!(by_state.get(&image), Some(fingerprint), "{messages:?} and {image:?}");
            }
        }
        fingerprints.len()
    }
}

impl TransitionSystem for DigraphSymmetryFixture {
    fn zones(&mut self) -> &mut super::model::zone::Zones {
        unreachable!("the fixture has no time")
    }

    fn waiting(&self, _: usize, _: (u32, RunStatus), _: (u16, u32)) -> LivenessStatus {
        LivenessStatus::default()
    }

    fn group_size(&self) -> usize {
        N.into()
    }

    fn persistence_requirements(&self) -> u64 {
        0
    }

    fn is_round_invariant(&self) -> bool {
        false
    }

    fn drops_obsolete(&self) -> bool {
        false
    }

    fn is_obsolete(&mut self, _: u32, _: u32) -> bool {
        false
    }

    fn local_states(&self, _: usize) -> &[Arc<LocalStateInfo>] {
        &[]
    }

    fn events(&self, from: usize) -> &[EventEndpoints] {
        const INFOS: [EventEndpoints; 32] = {
            let mut all = [EventEndpoints { from: 0, to: 0 }; 32];
            let mut at = 0;
            while at < 32 {
                all[at] = EventEndpoints { from: at as u16 / 8, to: at as u16 / 2 % 4 };
                at += 1;
            }
            all
        };
        &INFOS[from.min(32)..]
    }

    fn roots(&mut self) -> Vec<InitialState> {
        Vec::new()
    }

    fn transitions(&mut self, _: u32, _: u32) -> &[CachedTransition] {
        &[]
    }

    fn effects(&self, _: usize) -> Option<&TransitionEffects> {
        None
    }

    fn interrupted(&mut self, event: u32, _: bool) -> u32 {
        event
    }

    fn signed_lies(&mut self, _: &[u32]) -> Box<[u32]> {
        Box::default()
    }

    fn corrupted(&mut self, event: u32) -> u32 {
        event
    }

    fn observe(&mut self, observations: u32, _: u16, _: u32) -> u32 {
        observations
    }

    fn undecided(&self, _: u32) -> u64 {
        0
    }

    fn violations(&mut self, _: u32, _: RunStatus) -> u64 {
        0
    }

    fn images(&mut self, from: usize) -> Vec<SymmetryImages> {
        self.images[from.min(self.images.len())..].to_vec()
    }

    fn lowest_round(&mut self, _: InternedKind, _: u32) -> Option<u32> {
        None
    }

    fn lower_rounds(&mut self, _: InternedKind, number: u32, _: i64) -> u32 {
        number
    }

    fn bytes(&self) -> u64 {
        0
    }
}

/// Returns every subset of a list, preserving element order.
fn subsets(of: Vec<u32>) -> impl Iterator<Item = Vec<u32>> {
    (0..1u32 << of.len()).map(move |set| {
        let chosen = of.iter().enumerate().filter(|(at, _)| set >> at & 1 == 1);
        chosen.map(|(_, event)| *event).collect()
    })
}

/// There are 218 directed graphs with four nodes, and 3,044 with loops (OEIS A000273, A000595).
#[test]
fn orbit_counts_match_known_digraph_counts() {
    let plain = |loops: bool| {
        let wanted = edges().filter(|(a, b, colour)| *colour == 0 && (loops || a != b));
        subsets(wanted.map(event_id).collect())
    };
    assert_eq!(DigraphSymmetryFixture::new(false).count_orbits(false, plain(false)), 218);
    assert_eq!(DigraphSymmetryFixture::new(false).count_orbits(false, plain(true)), 3_044);
}

/// Tests symmetry reduction over processes and values on graphs in which each pair of processes has
/// at most one message, in either of two colours. There are 42 oriented graphs with four nodes
/// (OEIS A001174); coloured ones are counted with Burnside's lemma over the 24 permutations.
#[test]
fn value_symmetry_matches_burnside_count() {
    let pairs: Vec<(u16, u16)> = (0..N).flat_map(|a| (a + 1..N).map(move |b| (a, b))).collect();
    let all = |colours: u16| {
        let options = usize::from(colours) * 2 + 1;
        let pairs = pairs.clone();
        (0..options.pow(6)).map(move |mut code| {
            let mut messages = Vec::new();
            for (a, b) in &pairs {
                let choice = (code % options) as u16;
                code /= options;
                if choice > 0 {
                    let (from, to) = if choice & 1 == 0 { (*a, *b) } else { (*b, *a) };
                    messages.push(event_id((from, to, (choice - 1) / 2)));
                }
            }
            messages.sort_unstable();
            messages
        })
    };
    assert_eq!(DigraphSymmetryFixture::new(false).count_orbits(false, all(1)), 42);
    let fixed = |moved: &dyn Fn(u32) -> u32| {
        let same = |messages: &Vec<u32>| {
            let mut image: Vec<u32> = messages.iter().map(|event| moved(*event)).collect();
            image.sort_unstable();
            image == *messages
        };
        all(2).filter(same).count()
    };
    let of = |number: u32| edges().nth(number as usize).unwrap_or_default();
    let (mut plain, mut exchanged) = (0, 0);
    for order in permutations() {
        let permuted = |flip: u16| {
            let order = order.clone();
            move |event: u32| {
                let (from, to, colour) = of(event);
                event_id((order[usize::from(from)], order[usize::from(to)], colour ^ flip))
            }
        };
        plain += fixed(&permuted(0));
        exchanged += fixed(&permuted(1));
    }
    assert_eq!(DigraphSymmetryFixture::new(false).count_orbits(false, all(2)), plain / 24);
    assert_eq!(
        DigraphSymmetryFixture::new(true).count_orbits(false, all(2)),
        (plain + exchanged) / 48
    );
}

/// Tests that symmetry reduction distinguishes the orders of messages on a FIFO link. Some links
/// carry up to two different messages.
#[test]
fn fifo_orbits_preserve_queue_order() {
    let wanted = |a: u16, b: u16| [event_id((a, b, 0)), event_id((a, b, 1))];
    let links: [(u16, u16); 4] = [(0, 1), (1, 0), (2, 3), (3, 1)];
    let every = |links: Vec<(u16, u16)>| {
        let mut all: Vec<Vec<u32>> = vec![Vec::new()];
        for (a, b) in links {
            let [one, other] = wanted(a, b);
            let queues = [vec![], vec![one], vec![other], vec![one, other], vec![other, one]];
            let longer = |begun: &Vec<u32>| {
                let begun = begun.clone();
                queues.clone().map(|queue| [begun.clone(), queue].concat())
            };
            all = all.iter().flat_map(longer).collect();
        }
        all
    };
    let closed: HashSet<Vec<u32>> = permutations()
        .flat_map(|order| {
            let mut links: Vec<(u16, u16)> = links
                .iter()
                .map(|(a, b)| (order[usize::from(*a)], order[usize::from(*b)]))
                .collect();
            links.sort_unstable();
            every(links)
        })
        .collect();
    let found = DigraphSymmetryFixture::new(false).count_orbits(true, closed.clone().into_iter());
    let of = |event: &u32| edges().nth(*event as usize).unwrap_or_default();
    let least = |messages: &Vec<u32>| {
        let image = |order: Vec<u16>| {
            let moved = messages.iter().map(|event| {
                let (from, to, colour) = of(event);
                event_id((order[usize::from(from)], order[usize::from(to)], colour))
            });
            let mut image: Vec<u32> = moved.collect();
            image.sort_by_key(|event| event / 2);
            image
        };
        permutations().map(image).min()
    };
    let orbits: HashSet<_> = closed.iter().map(least).collect();
    assert_eq!(found, orbits.len());
}

fn permutations() -> impl Iterator<Item = Vec<u16>> {
    let all = (0..N.pow(4)).map(|code| (0..4).map(|at| code / N.pow(at) % N).collect::<Vec<u16>>());
    all.filter(|order| (0..N).all(|p| order.contains(&p)))
}
