//! Makes the certificate of a proof for any number of ballots.
//!
//! The states of a protocol have no format of their own. So the certificate says how each one is
//! made from the start, by steps and renumberings, and its reader makes it again.

use quorate_kernel::{Message, Value, substitute_names};
use rustc_hash::FxHashMap;

use super::cuts::CutSearch;
use super::numbering::{for_display, union};
use super::patterns::Patterns;
use super::report::fields_text;
use super::system::{Datum, System};
use crate::network::global_state_encoding::members;
use crate::network::protocol::{InternTable, ProcessEvent};
use crate::network::question::ballots::{BallotCertificate, Derivation};
use crate::network::saturation::items::Item;

impl System<'_> {
    /// Returns the text of a local state, a message or a fact, for a reader. Its ballots are
    /// numbered from 1, in their order among the sorted `ballots`.
    pub(super) fn text_among(&mut self, datum: Datum, ballots: &[u64]) -> String {
        let id = self.renumber(datum, for_display(ballots));
        match datum {
            Datum::Local(_) => self.text(Datum::Local(id)),
            Datum::Item(_) => self.text(Datum::Item(id)),
        }
    }

    /// Returns the same for some local states, whose ballots are numbered together.
    pub(super) fn texts_of(&mut self, locals: &[u32]) -> Vec<String> {
        let ballots = union(locals.iter().map(|local| self.local_ballots(*local)));
        locals.iter().map(|local| self.text_among(Datum::Local(*local), &ballots)).collect()
    }

    /// Returns the text of a local state, a message or a fact, with the numbers of the proof.
    pub(super) fn text(&self, datum: Datum) -> String {
        let marked = match datum {
            Datum::Local(id) => {
                let fields = self.snapshot(id).as_ref().map_or_else(|| "down".into(), fields_text);
                format!("{} {fields}", self.local_state(id).process)
            }
            Datum::Item(id) => match (self.message(id), self.item(id)) {
                (Some(ProcessEvent::Message { from, to, message }), _) => {
                    format!("{from} to {to}: {} = {message:?}", message.label(&Value::marked))
                }
                (_, Item::Fact { requirement, who, history }) => {
                    format!(
                        "{} at p{who}: {history:?}",
                        self.blueprint.question.requirements[*requirement].name
                    )
                }
                (_, other) => format!("{other:?}"),
            },
        };
        substitute_names(&marked, &|value| value.to_string())
    }
}

/// How a local state or an item can be made.
#[derive(Clone, Copy)]
enum Origin {
    /// It is the state of this agent before its first boot.
    Start(u16),
    /// It results from the transition with this index, of a local state and a message or none.
    Step(u32, Option<u32>, u32),
    /// It is a datum under the renumbering with this id.
    Renumbered(Datum, u32),
}

/// Returns an origin for all that the system has made from its start. That leaves out some of the
/// messages that were only sampled.
fn origins(system: &System<'_>, starts: &[u32]) -> FxHashMap<Datum, Origin> {
    let (mut all, mut known) = (FxHashMap::default(), 0);
    all.extend(starts.iter().zip(0..).map(|(id, agent)| (Datum::Local(*id), Origin::Start(agent))));
    while std::mem::replace(&mut known, all.len()) < all.len() {
        for (&(from, pairs), &id) in &system.renumbered {
            if all.contains_key(&from) {
                let made = if matches!(from, Datum::Local(_)) {
                    Datum::Local(id)
                } else {
                    Datum::Item(id)
                };
                all.entry(made).or_insert(Origin::Renumbered(from, pairs));
            }
        }
        for (&(from, message), steps) in
            system.transitions.iter().filter(|(_, steps)| !steps.is_empty())
        {
            if all.contains_key(&Datum::Local(from))
                && message.is_none_or(|item| all.contains_key(&Datum::Item(item)))
            {
                for (at, step) in (0..).zip(steps.iter()) {
                    let items = system.graph.items.of(step.label).iter().copied().map(Datum::Item);
                    for made in items.chain([Datum::Local(step.next)]) {
                        all.entry(made).or_insert(Origin::Step(from, message, at));
                    }
                }
            }
        }
    }
    all
}

/// Lists data in an order in which each can be made from those before it.
struct Writer<'w, 'q> {
    system: &'w System<'q>,
    origins: &'w FxHashMap<Datum, Origin>,
    indices: FxHashMap<Datum, u32>,
    data: Vec<(Derivation, String)>,
}

impl Writer<'_, '_> {
    fn index(&mut self, datum: Datum) -> u32 {
        if let Some(known) = self.indices.get(&datum) {
            return *known;
        }
        let derivation = match self.origins[&datum] {
            Origin::Start(agent) => Derivation::Start(agent),
            Origin::Step(from, message, outcome) => {
                let step = if matches!(datum, Datum::Local(_)) {
                    Derivation::After
                } else {
                    Derivation::Added
                };
                step(
                    self.index(Datum::Local(from)),
                    message.map(|item| self.index(Datum::Item(item))),
                    outcome,
                )
            }
            Origin::Renumbered(from, pairs) => Derivation::Renumbered(
                self.index(from),
                self.system.renumberings[pairs as usize].clone(),
            ),
        };
        self.indices.insert(datum, self.data.len() as u32);
        self.data.push((derivation, self.system.text(datum)));
        self.data.len() as u32 - 1
    }

    fn all(&mut self, kind: fn(u32) -> Datum, ids: impl Iterator<Item = u32>) -> Vec<u32> {
        ids.map(|id| self.index(kind(id))).collect()
    }
}

impl CutSearch<'_, '_> {
    /// Returns the certificate of a search that has found all cuts.
    pub(super) fn certificate(
        &mut self,
        queues_self_messages: bool,
        sends_ahead: bool,
    ) -> BallotCertificate {
        let system = self.system();
        let starts = Vec::from_iter((0..system.agents()).map(|agent| system.start(agent)));
        let known = &*self.search.closures.graph.known;
        let (blueprint, mut sets) = (&known.system.blueprint, InternTable::default());
        let origins = &origins(&known.system, &starts);
        let is_made = |pattern: &u32| origins.contains_key(&Datum::Item(*pattern));
        let mut writer = Writer {
            system: &known.system,
            origins,
            indices: FxHashMap::default(),
            data: Vec::new(),
        };
        let kinds: [fn(&Patterns) -> &_; 4] =
            [|own| &own.all, |own| &own.spontaneous, |own| &own.late, |own| &own.entering];
        let [patterns, spontaneous, late, entering] = kinds.map(|kind| {
            writer.all(Datum::Item, known.patterns.iter().flat_map(kind).copied().filter(is_made))
        });
        let mut replaced = Vec::from_iter(
            self.representatives
                .of
                .iter()
                .filter(|(own, other)| own != other && origins.contains_key(&Datum::Local(**own))),
        );
        replaced.sort_unstable();
        let pair = |(own, other): (&u32, &u32)| {
            (writer.index(Datum::Local(*own)), writer.index(Datum::Local(*other)))
        };
        let representatives = replaced.into_iter().map(pair).collect();
        let cuts =
            Vec::from_iter(self.cuts.all.iter().skip(1).filter(|cut| !cut.is_dropped).map(|cut| {
                let own = cut.sets.iter().map(|set| sets.insert_full(*set).0 as u32);
                (own.collect(), writer.all(Datum::Item, cut.items.iter()))
            }));
        let sets =
            sets.iter().map(|set| writer.all(Datum::Local, self.cuts.set(*set).iter().copied()));
        BallotCertificate {
            requirements: members(blueprint.served)
                .map(|at| blueprint.question.requirements[at].name.into())
                .collect(),
            entries: blueprint.entries,
            queues_self_messages,
            sends_ahead,
            parts: blueprint.parts.as_ref().map(|parts| parts.variables().to_vec()),
            patterns,
            spontaneous,
            late,
            entering,
            representatives,
            sets: sets.collect(),
            cuts,
            data: writer.data,
        }
    }
}
