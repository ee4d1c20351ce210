//! Makes the certificate of a proof for any number of ballots.
//!
//! A certificate lists the *cuts* (sets of the states between two ballots), the *patterns* of the
//! messages (each up to the numbers of its ballots), and the *representatives* (states that stand
//! for others). The verifier trusts none of that, so a mistake here can only get a certificate
//! refused.
//!
//! A *datum* is a local state or an item (a message or a fact). The data of a protocol have no
//! format of their own. So the certificate says how each one is made from the start, by steps and
//! renumberings of ballots, and its reader makes it again. An *agent* is a process or an
//! independent part of one.

use quorate_kernel::{Message, Value, substitute_names};
use rustc_hash::FxHashMap;

use super::cuts::{CutSearch, Cuts};
use super::division::Division;
use super::numbering::{for_display, union};
use super::patterns::{PatternKind, Patterns};
use super::report::fields_text;
use super::representatives::Representatives;
use super::system::{Datum, LocalId, System};
use crate::network::global_state_encoding::members;
use crate::network::protocol::{InternTable, ProcessEvent};
use crate::network::question::ballots::{BallotCertificate, CertifiedDivision, Derivation};
use crate::network::saturation::Question;
use crate::network::saturation::items::{Item, ItemId};

impl System<'_> {
    /// Returns the text of a datum for a reader. Its ballots are numbered from 1, in their order
    /// among the sorted `ballots`.
    pub(super) fn text_among(&mut self, datum: Datum, ballots: &[u64]) -> String {
        let renumbered = self.renumber(datum, for_display(ballots));
        self.text(datum.with_id(renumbered))
    }

    /// Returns the texts of some local states for a reader. Their ballots are numbered together.
    pub(super) fn texts_of(&mut self, locals: &[LocalId]) -> Vec<String> {
        let ballots = union(locals.iter().map(|local| self.local_ballots(*local)));
        locals.iter().map(|local| self.text_among(Datum::Local(*local), &ballots)).collect()
    }

    /// Returns the text of a datum, with the numbers that its ballots have in the proof.
    ///
    /// A certificate stores these texts, and the verifier compares them with its own. So a change
    /// of their format makes all existing certificates invalid.
    pub(super) fn text(&self, datum: Datum) -> String {
        let marked = match datum {
            Datum::Local(local) => self.marked_text_of_local(local),
            Datum::Item(item) => self.marked_text_of_item(item),
        };

        // The values in a text are marked, so that a front end can give them names.
        substitute_names(&marked, &|value| value.to_string())
    }

    fn marked_text_of_local(&self, local: LocalId) -> String {
        let process = self.local_state(local).process;
        match self.snapshot(local) {
            Some(snapshot) => format!("{process} {}", fields_text(&snapshot)),
            None => format!("{process} down"),
        }
    }

    fn marked_text_of_item(&self, item: ItemId) -> String {
        if let Some(ProcessEvent::Message { from, to, message }) = self.message(item) {
            return format!("{from} to {to}: {} = {message:?}", message.label(&Value::marked));
        }
        match self.item(item) {
            Item::Fact { requirement, who, history } => {
                let name = self.blueprint.question.requirements[*requirement].name;
                format!("{name} at p{who}: {history:?}")
            }
            Item::Invented { pattern, .. } => format!("any {}", self.marked_text_of_item(*pattern)),
            item => format!("{item:?}"),
        }
    }
}

/// How a datum can be made.
#[derive(Clone, Copy)]
enum Origin {
    /// It is the state of this agent before its first boot.
    Start(u16),
    /// It results from the transition with this index, of a local state on a message or on none.
    Step {
        from: LocalId,
        message: Option<ItemId>,
        index: u32,
    },
    /// It results from another datum under the renumbering with this id.
    Renumbered {
        from: Datum,
        renumbering: u32,
    },
    /// It is what is left of a local state at the end of a ballot.
    Forgotten(LocalId),
    Invented {
        pattern: ItemId,
        is_spontaneous: bool,
    },
}

/// Invariant: an origin names only data that had an origin before it, so there are no cycles.
type Origins = FxHashMap<Datum, Origin>;

/// Returns an origin for all that the system has made from the `starts` of its agents. That leaves
/// out some of the messages that were only sampled from random runs.
fn find_origins(system: &System<'_>, starts: &[LocalId]) -> Origins {
    let mut origins = Origins::default();
    for (agent, start) in (0..).zip(starts) {
        origins.insert(Datum::Local(*start), Origin::Start(agent));
    }

    // A step may need a renumbered datum and the other way round, so both lists are read until
    // neither gives a further origin.
    loop {
        let count_before = origins.len();
        add_renumbered_origins(system, &mut origins);
        add_step_origins(system, &mut origins);
        add_loose_origins(system, &mut origins);
        if origins.len() == count_before {
            return origins;
        }
    }
}

/// Gives an origin to the result of each renumbering of a datum that has one.
fn add_renumbered_origins(system: &System<'_>, origins: &mut Origins) {
    for (&(from, renumbering), &result) in &system.renumbered {
        if origins.contains_key(&from) {
            origins.entry(from.with_id(result)).or_insert(Origin::Renumbered { from, renumbering });
        }
    }
}

/// Gives an origin to the states and items that only a loose division has.
fn add_loose_origins(system: &System<'_>, origins: &mut Origins) {
    for (&from, &result) in &system.forgotten {
        if origins.contains_key(&Datum::Local(from)) {
            origins.entry(Datum::Local(result)).or_insert(Origin::Forgotten(from));
        }
    }

    for (id, item) in (0..).zip(&system.graph.items.table) {
        if let Item::Invented { pattern, is_spontaneous } = *item
            && origins.contains_key(&Datum::Item(pattern))
        {
            origins.entry(Datum::Item(id)).or_insert(Origin::Invented { pattern, is_spontaneous });
        }
    }
}

/// Gives an origin to the items and the next state of each transition whose state and message have
/// one.
fn add_step_origins(system: &System<'_>, origins: &mut Origins) {
    for (&(from, message), transitions) in &system.transitions {
        let can_be_made = !transitions.is_empty()
            && origins.contains_key(&Datum::Local(from))
            && message.is_none_or(|message| origins.contains_key(&Datum::Item(message)));
        if !can_be_made {
            continue;
        }

        for (index, transition) in (0..).zip(transitions.iter()) {
            let origin = Origin::Step { from, message, index };
            for item in system.graph.items.of(transition.label) {
                origins.entry(Datum::Item(*item)).or_insert(origin);
            }
            origins.entry(Datum::Local(transition.next)).or_insert(origin);
        }
    }
}

/// A cut in a certificate: the index of a set of local states for each agent, and its items.
type WrittenCut = (Vec<u32>, Vec<u32>);

/// Lists data in an order in which each can be made from those before it. The rest of a
/// certificate names a datum by its index in that list.
struct Writer<'w, 'q> {
    system: &'w System<'q>,
    origins: Origins,
    /// The index in `data` of each datum that has been listed.
    indices: FxHashMap<Datum, u32>,
    data: Vec<(Derivation, String)>,
}

impl Writer<'_, '_> {
    /// Returns the index of a datum, which must have an origin. If it is not listed yet, it is
    /// listed now, after all that it is made from.
    fn index_of(&mut self, datum: Datum) -> u32 {
        if let Some(known) = self.indices.get(&datum) {
            return *known;
        }

        let derivation = match self.origins[&datum] {
            Origin::Start(agent) => Derivation::Start(agent),
            Origin::Step { from, message, index } => {
                let from = self.index_of(Datum::Local(from));
                let message = message.map(|message| self.index_of(Datum::Item(message)));
                match datum {
                    Datum::Local(_) => Derivation::After(from, message, index),
                    Datum::Item(_) => Derivation::Added(from, message, index),
                }
            }
            Origin::Renumbered { from, renumbering } => {
                let pairs = self.system.renumberings[renumbering as usize].clone();
                Derivation::Renumbered(self.index_of(from), pairs)
            }
            Origin::Forgotten(from) => Derivation::Forgotten(self.index_of(Datum::Local(from))),
            Origin::Invented { pattern, is_spontaneous } => {
                Derivation::Invented(self.index_of(Datum::Item(pattern)), is_spontaneous)
            }
        };

        let index = self.data.len() as u32;
        self.indices.insert(datum, index);
        self.data.push((derivation, self.system.text(datum)));
        index
    }

    /// Returns the indices of the patterns of one kind, for all agents.
    ///
    /// A pattern without an origin was only sampled, and no step of the proof sends it. If the
    /// verifier met it after all, it would refuse the certificate.
    fn write_patterns(&mut self, patterns: &[Patterns], kind: PatternKind) -> Vec<u32> {
        let mut indices = Vec::new();
        for &pattern in patterns.iter().flat_map(|of_agent| of_agent.of_kind(kind)) {
            if self.origins.contains_key(&Datum::Item(pattern)) {
                indices.push(self.index_of(Datum::Item(pattern)));
            }
        }
        indices
    }

    /// Returns the indices of each state that is replaced by another, and of its representative.
    fn write_representatives(&mut self, representatives: &Representatives) -> Vec<(u32, u32)> {
        // The pairs are sorted, so that the file does not depend on the order of a hash map.
        let mut pairs = Vec::from_iter(&representatives.of);
        pairs.sort_unstable();

        let mut written = Vec::new();
        for (&replaced, &representative) in pairs {
            if replaced != representative && self.origins.contains_key(&Datum::Local(replaced)) {
                let replaced = self.index_of(Datum::Local(replaced));
                written.push((replaced, self.index_of(Datum::Local(representative))));
            }
        }
        written
    }

    /// Returns the cuts between ballots, and the sets of local states to which they refer. Many
    /// cuts share a set, so each is written once.
    fn write_cuts(&mut self, cuts: &Cuts) -> (Vec<WrittenCut>, Vec<Vec<u32>>) {
        let mut used_sets = InternTable::default();
        let mut written_cuts = Vec::new();
        for cut in cuts.between_ballots() {
            let sets = cut.sets.iter().map(|set| used_sets.insert_full(*set).0 as u32).collect();
            let items = cut.items.iter().map(|item| self.index_of(Datum::Item(item))).collect();
            written_cuts.push((sets, items));
        }

        let mut written_sets = Vec::new();
        for set in used_sets {
            let locals = cuts.set(set).iter();
            written_sets.push(locals.map(|local| self.index_of(Datum::Local(*local))).collect());
        }
        (written_cuts, written_sets)
    }
}

impl CutSearch<'_, '_> {
    /// Returns the certificate of a search that has found all cuts. The first two arguments say
    /// which runs the search has added, since the verifier must add the same (see
    /// [`BallotCertificate`]). `seed` is that of its random runs.
    pub(super) fn certificate(
        &mut self,
        queues_self_messages: bool,
        sends_ahead: bool,
        seed: u64,
    ) -> BallotCertificate {
        let system = self.system();
        let starts = Vec::from_iter((0..system.agent_count()).map(|agent| system.start(agent)));

        let knowledge = &*self.layers.closures.graph.knowledge;
        let mut writer = Writer {
            system: &knowledge.system,
            origins: find_origins(&knowledge.system, &starts),
            indices: FxHashMap::default(),
            data: Vec::new(),
        };
        let patterns = writer.write_patterns(&knowledge.patterns, PatternKind::Sent);
        let spontaneous = writer.write_patterns(&knowledge.patterns, PatternKind::Spontaneous);
        let late = writer.write_patterns(&knowledge.patterns, PatternKind::Late);
        let entering = writer.write_patterns(&knowledge.patterns, PatternKind::Entering);
        let representatives = writer.write_representatives(self.representatives);
        let (cuts, sets) = writer.write_cuts(&self.cuts);

        let blueprint = &knowledge.system.blueprint;
        let name_of = |requirement: usize| blueprint.question.requirements[requirement].name.into();
        BallotCertificate {
            requirements: members(blueprint.served | blueprint.invariants).map(name_of).collect(),
            entries: blueprint.entries,
            queues_self_messages,
            sends_ahead,
            lasting: members(blueprint.lasting).map(name_of).collect(),
            division: knowledge
                .system
                .learned_division()
                .map(|division| certified(&division, blueprint.question, seed)),
            patterns,
            spontaneous,
            late,
            entering,
            representatives,
            sets,
            cuts,
            data: writer.data,
        }
    }
}

/// Returns a division as a certificate has it.
pub(super) fn certified(
    division: &Division,
    question: &Question<'_>,
    seed: u64,
) -> CertifiedDivision {
    if division.is_loose {
        return CertifiedDivision::Loose { seed, description: division.description(question) };
    }

    let mut parts = Vec::new();
    for process in &division.processes {
        let halves =
            process.parts.variables().iter().map(|part| (*part as u64, (part >> 64) as u64));
        parts.push(halves.collect());
    }
    CertifiedDivision::Exact {
        parts,
        timers: division.timers.clone(),
        has_summaries: division.has_summaries,
    }
}
