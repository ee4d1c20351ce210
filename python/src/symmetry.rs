//! Finds the processes that are interchangeable in synchronous rounds, and checks that they are.
//!
//! At first all processes are taken to be. After a search, every recorded step must commute with
//! the transpositions that generate the claimed group, and so must the steps that this check adds.
//! The steps are then closed under the group, which proves the symmetry for all runs (Ip, Dill
//! 1996). A transposition that fails splits its class, and the search is repeated.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate::kernel::{Group, Process, Renaming, engine};

use crate::session::announced;
use crate::steps::{Call, Handler, Reads, Step, StepTable};
use crate::tree::Tree;

/// The symmetry that is claimed so far.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Symmetry {
    /// For each process, the first one of its class. It is empty if nothing is claimed.
    classes: Vec<Process>,
    /// Whether no state and no message names a process.
    pub(crate) is_anonymous: bool,
    /// The transpositions that have failed.
    refuted: BTreeSet<(Process, Process)>,
}

/// The reason why a step is not symmetric.
enum Asymmetry {
    Transposition(Process, Process),
    /// The step depends on the order of its messages, or the check was stopped.
    All,
}

impl Symmetry {
    /// Claims that all processes are interchangeable.
    pub(crate) fn full(group: Group) -> Self {
        Self { classes: vec![Process(0); group.size()], is_anonymous: true, ..Self::default() }
    }

    pub(crate) fn relates(&self, a: Process, b: Process) -> bool {
        a == b || !self.classes.is_empty() && self.classes[a.index()] == self.classes[b.index()]
    }

    /// Returns the transpositions of each process with the first of its class.
    fn generators(&self) -> Vec<(Process, Process, Renaming)> {
        let all = || (0..self.classes.len() as u16).map(Process);
        let pairs = all().map(|p| (self.classes[p.index()], p)).filter(|(first, p)| first != p);
        let swap = |(a, b): (Process, Process)| {
            let mut images: Vec<Process> = all().collect();
            images.swap(a.index(), b.index());
            (a, b, engine::renaming(images, Vec::new()))
        };
        pairs.map(swap).collect()
    }

    /// Separates two processes. Each process then joins the first class that may still take it.
    fn refute(&mut self, a: Process, b: Process) {
        self.refuted.insert((a, b));
        for p in (0..self.classes.len() as u16).map(Process) {
            let is_first = |q: &Process| self.classes[q.index()] == *q;
            let mut firsts = (0..p.0).map(Process).filter(is_first);
            self.classes[p.index()] =
                firsts.find(|q| !self.refuted.contains(&(*q, p))).unwrap_or(p);
        }
    }

    /// Returns the part of this symmetry that holds for all steps of the table and their orbits.
    pub(crate) fn checked(mut self, table: &StepTable, must_stop: &dyn Fn() -> bool) -> Self {
        // A step that has refuted one transposition usually refutes the next one too.
        let mut witnesses: Vec<Arc<Step>> = Vec::new();
        'restart: loop {
            let generators = self.generators();
            if generators.is_empty() {
                return Self::default();
            }
            let recorded = (0..).map_while(|at| table.recorded(at));
            for step in witnesses.clone().into_iter().chain(recorded) {
                self.is_anonymous &= is_anonymous(&step);
                match check_step(table, &step, &generators) {
                    _ if must_stop() => return Self::default(),
                    Ok(()) => {}
                    Err(Asymmetry::All) => return Self::default(),
                    Err(Asymmetry::Transposition(a, b)) => {
                        self.refute(a, b);
                        witnesses.retain(|known| !Arc::ptr_eq(known, &step));
                        witnesses.insert(0, step);
                        continue 'restart;
                    }
                }
            }
            return self;
        }
    }
}

fn is_anonymous(step: &Step) -> bool {
    !step.state.iter().chain([&step.effects]).any(|tree| tree.summary().has_processes)
}

/// Checks one step for all the calls that it stands for.
fn check_step(
    table: &StepTable,
    step: &Step,
    generators: &[(Process, Process, Renaming)],
) -> Result<(), Asymmetry> {
    let is_image = |call: Call, by: &Renaming| {
        let image = announced("a handler", || table.try_step(&call)).ok_or(Asymmetry::All)?;
        let same_result = match (&step.exception, &image.exception) {
            (None, None) => {
                image.state[0] == step.state[0].renamed(by)
                    && image.effects == step.effects.renamed(by)
            }
            (ours, theirs) => ours.is_some() == theirs.is_some(),
        };
        Ok(same_result && reads_no_more(table.group, image.reads, step.reads, by))
    };
    for (a, b, by) in generators {
        if !is_image(renamed(&step.call, by), by)? {
            return Err(Asymmetry::Transposition(*a, *b));
        }
    }
    // Such a step stands for any senders of its messages, so its images have them in any order.
    // A swap and a rotation generate all orders.
    if matches!(step.call.handler, Handler::Receive(_)) && step.reads.has(Reads::VALUES) {
        let messages: Vec<Tree> = step.call.inbox.iter().flatten().cloned().collect();
        for rotated in [2, messages.len()].into_iter().filter(|_| messages.len() > 1) {
            let (mut call, mut messages) = (step.call.clone(), messages.clone());
            messages[..rotated].rotate_left(1);
            call.inbox.iter_mut().flatten().zip(messages).for_each(|(slot, new)| *slot = new);
            if !is_image(call, &Renaming::default())? {
                return Err(Asymmetry::All);
            }
        }
    }
    Ok(())
}

/// Returns true if a step that reads `image` stands for the images, under a transposition, of all
/// the calls of one that reads `reads`.
fn reads_no_more(group: Group, image: Reads, reads: Reads, by: &Renaming) -> bool {
    let is_within = |bit| !image.has(bit) || reads.has(bit);
    let has_sender = |p: Process| !image.has_sender(by.process(p)) || reads.has_sender(p);
    let is_part =
        || is_within(Reads::INBOX) && is_within(Reads::VALUES) && group.processes().all(has_sender);
    is_within(Reads::ME) && (reads.has(Reads::INBOX) || is_part())
}

fn renamed(call: &Call, by: &Renaming) -> Call {
    let mut inbox = call.inbox.clone();
    by.by_process(&mut inbox);
    Call {
        handler: call.handler,
        me: by.process(call.me),
        state: call.state.each_ref().map(|tree| tree.renamed(by)),
        arguments: call.arguments.iter().map(|tree| tree.renamed(by)).collect(),
        inbox,
        choices: call.choices.clone(),
    }
}
