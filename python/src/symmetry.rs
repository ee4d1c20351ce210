//! Finds the processes that are interchangeable in synchronous rounds, and checks that they are.
//!
//! At first all processes are taken to be. After a search, every recorded step must commute with
//! the transpositions that generate the claimed group, and so must the steps that this check adds.
//! The steps are then closed under the group, which proves the symmetry for all runs (Ip, Dill
//! 1996). A transposition that fails splits its class, and the search is repeated.
//!
//! A *step* is a call of a Python handler with its result. It *stands for* all calls that differ
//! only in what the handler has not *read*, such as its own name or some senders of its inbox. A
//! *class* is a set of interchangeable processes, and a *transposition* exchanges two of them. The
//! *image* of a step is the step of the renamed call. The step *commutes* with a renaming if the
//! result of its image is its own result, renamed.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate::kernel::{Group, Process, Renaming, engine};

use crate::call::{Call, Handler, Reads};
use crate::session::announced;
use crate::steps::{Step, StepTable};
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

    /// Returns true if two processes are claimed to be interchangeable.
    pub(crate) fn relates(&self, a: Process, b: Process) -> bool {
        if self.classes.is_empty() {
            return a == b;
        }
        self.classes[a.index()] == self.classes[b.index()]
    }

    /// Returns the transpositions of each process with the first of its class. Together they
    /// generate every renaming that keeps each process in its class.
    fn generators(&self) -> Vec<(Process, Process, Renaming)> {
        let processes: Vec<Process> = (0..self.classes.len() as u16).map(Process).collect();

        let mut generators = Vec::new();
        for (&process, &first) in processes.iter().zip(&self.classes) {
            if process != first {
                let mut images = processes.clone();
                images.swap(first.index(), process.index());
                generators.push((first, process, engine::renaming(images, Vec::new())));
            }
        }
        generators
    }

    /// Separates two processes. Each process then joins the first class that may still take it.
    ///
    /// The new classes are only the next guess, which is checked like the one before.
    fn refute(&mut self, first: Process, second: Process) {
        let is_new = self.refuted.insert((first, second));
        assert!(is_new, "a refuted transposition is not tried again, so the check ends");

        for process in (0..self.classes.len() as u16).map(Process) {
            let may_join = |earlier: &Process| {
                let leads_a_class = self.classes[earlier.index()] == *earlier;
                leads_a_class && !self.refuted.contains(&(*earlier, process))
            };
            let class = (0..process.0).map(Process).find(may_join).unwrap_or(process);
            self.classes[process.index()] = class;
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

            // Checking a step records its images, which this loop then comes to as well.
            let recorded = (0..).map_while(|number| table.recorded(number));
            for step in witnesses.clone().into_iter().chain(recorded) {
                self.is_anonymous &= is_anonymous(&step);
                let result = check_step(table, &step, &generators);

                // An unfinished check proves nothing, and to claim no symmetry is always sound.
                if must_stop() {
                    return Self::default();
                }
                match result {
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

/// Returns true if neither the state after a step nor its effects name a process.
fn is_anonymous(step: &Step) -> bool {
    !step.state.iter().chain([&step.effects]).any(|tree| tree.summary().has_processes)
}

/// Checks that a step commutes with each generator, for all the calls that it stands for.
fn check_step(
    table: &StepTable,
    step: &Step,
    generators: &[(Process, Process, Renaming)],
) -> Result<(), Asymmetry> {
    for (first, second, by) in generators {
        if !is_image(table, step, &renamed(&step.call, by), by)? {
            return Err(Asymmetry::Transposition(*first, *second));
        }
    }

    // A step that reads only the values of its inbox stands for any senders of those, so its
    // images have them in any order. The result must then be the same in every order.
    let reads_values =
        matches!(step.call.handler, Handler::Receive(_)) && step.reads.has(Reads::VALUES);
    if !reads_values {
        return Ok(());
    }
    let messages: Vec<Tree> = step.call.inbox.iter().flatten().cloned().collect();
    if messages.len() < 2 {
        return Ok(());
    }

    // A swap of the first two and a rotation of all generate every order.
    for length in [2, messages.len()] {
        let mut reordered = messages.clone();
        reordered[..length].rotate_left(1);
        let mut call = step.call.clone();
        for (slot, message) in call.inbox.iter_mut().flatten().zip(reordered) {
            *slot = message;
        }

        if !is_image(table, step, &call, &Renaming::default())? {
            return Err(Asymmetry::All);
        }
    }
    Ok(())
}

/// Makes the step of `call`. Returns true if its result is that of `step`, renamed, and if it
/// stands for the images of all the calls that `step` stands for.
fn is_image(table: &StepTable, step: &Step, call: &Call, by: &Renaming) -> Result<bool, Asymmetry> {
    let image = announced("a handler", || table.try_step(call)).ok_or(Asymmetry::All)?;

    let has_same_result = match (&step.exception, &image.exception) {
        (None, None) => {
            image.state[0] == step.state[0].renamed(by) && image.effects == step.effects.renamed(by)
        }
        // Two exceptions violate the same requirement, whatever their texts are.
        (Some(_), Some(_)) => true,
        _ => false,
    };
    Ok(has_same_result && reads_no_more(table.group, image.reads, step.reads, by))
}

/// Returns true if a step that reads `image` stands for the images, under a transposition, of all
/// the calls of a step that reads `reads`. For that it must read nothing that the latter ignores.
fn reads_no_more(group: Group, image: Reads, reads: Reads, by: &Renaming) -> bool {
    if image.has(Reads::ME) && !reads.has(Reads::ME) {
        return false;
    }
    if reads.has(Reads::INBOX) {
        return true;
    }

    if image.has(Reads::INBOX) || (image.has(Reads::VALUES) && !reads.has(Reads::VALUES)) {
        return false;
    }
    group
        .processes()
        .all(|sender| !image.has_sender(by.process(sender)) || reads.has_sender(sender))
}

/// Returns a call with each process renamed: the receiver, the senders, and those within values.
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
        answers: call.answers.clone(),
    }
}
