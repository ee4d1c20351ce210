//! Works out how the processes of a question fail, and whether they need a network.
//!
//! Terms:
//! - The *script* lists the events that the question gives, such as a crash at 150 ms.
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for.
//! - The *group* is the n processes of which f may fail. A *role* is a further kind of process,
//!   such as a client, with a count and an f of its own.
//! - A *traitor* is a Byzantine process. With `Omission` a faulty process fails to send messages,
//!   and with `GeneralOmission` also to receive them.
//! - Faults, timings and links are ordered from the mildest to the worst, so `a > b` means that `a`
//!   is worse.
//! - A *sweep* is a batch of random runs in virtual time, which only a network has.

use std::collections::BTreeSet;

use quorate_kernel::{Faults, Links, Process, ProcessSet, Timing};
use quorate_simulator::semantics::{FaultModel, UNBOUNDED};

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::{Max, Model, Question};
use crate::script::Event;
use crate::task::Task;

/// Returns the largest number of bits that flip in a run: the given bound, or else as many as the
/// script has.
pub(super) fn flips(question: &Question) -> Result<u16> {
    let scripted = question.script.iter().filter(|event| matches!(event, Event::Flip { .. }));
    let scripted = scripted.count();
    let Some(bound) = question.model.max_flips else { return Ok(scripted as u16) };

    let most = bound.count().unwrap_or(u16::MAX);
    if scripted > usize::from(most) {
        refuse!("max-flips" => "the script has more flips than {most}: leave out `max-flips`");
    }
    Ok(most)
}

impl Experiment {
    /// Returns the kind of links, if the question gives it, or implies it by counting losses.
    pub(crate) fn given_links(&self) -> Option<Links> {
        self.question.model.links.or(self.question.bounds.max_losses.map(|_| Links::Lossy))
    }

    /// Returns false if the question can be answered in synchronous rounds, which have neither
    /// time nor disks, and whose links can only lose messages.
    pub(super) fn needs_network(&self) -> bool {
        let Question { model, script, .. } = &self.question;
        !self.descriptor.in_rounds
            || self.task == Task::Sweep
            || model.timing.is_some_and(|timing| timing != Timing::Synchronous)
            || model.links.is_some_and(|links| links != Links::Lossy)
            || model.fifo
            || model.reorder
            || model.lossy_disks
            || script.iter().any(Event::needs_network)
    }

    /// Returns how processes fail if the question does not say. Who gives an f to a protocol that
    /// tolerates no faults wants to see what crashes do to it.
    pub(super) fn usual_faults(&self) -> Faults {
        let has_faulty = self.group.f > 0 || self.descriptor.roles.iter().any(|role| role.f > 0);
        match self.descriptor.faults {
            Faults::None if has_faulty => Faults::Crash,
            declared => declared,
        }
    }

    /// Returns the kind of faults that is given, or else the worst that the script needs, or else
    /// the usual one.
    ///
    /// # Errors
    /// If the script has faults of a kind that the result does not include.
    pub(super) fn fault_kind(&self) -> Result<Faults> {
        let given = self.question.model.faults;
        let mut scripted = self.scripted_faults();
        let kind = given.or(scripted.last().copied()).unwrap_or(self.usual_faults());

        // This keeps the scripted kinds that `kind` does not include.
        scripted.retain(|needed| match (needed, kind) {
            (Faults::Omission, Faults::GeneralOmission) => false,
            // A process that restarts is not faulty.
            (Faults::Crash, Faults::None) => !self.restarts_beside(kind),
            // To crash is one thing that a traitor may do.
            (Faults::Crash, Faults::Byzantine) => false,
            _ => *needed != kind,
        });
        let Some(excluded) = scripted.first() else { return Ok(kind) };

        if given.is_some() {
            refuse!("faults" => "`faults = {}` does not allow the scripted faults, which need {}",
                kind.name(), excluded.name());
        }
        refuse!(
            "one experiment has one kind of faulty process; {} and {} are two: choose one",
            excluded.name(),
            kind.name()
        )
    }

    /// Returns the kinds of faults that the events of the script need.
    fn scripted_faults(&self) -> BTreeSet<Faults> {
        // In rounds with lossy links, a message that is not received is the link's fault.
        let links_lose = !self.needs_network() && self.given_links() == Some(Links::Lossy);

        let mut kinds = BTreeSet::new();
        for event in self.question.script.iter() {
            let kind = match event {
                Event::Crash { .. } => Faults::Crash,
                Event::Omit { .. } => Faults::Omission,
                Event::OmitReceive { .. } if !links_lose => Faults::GeneralOmission,
                Event::Traitor { .. } | Event::Twin { .. } | Event::Lie { .. } => Faults::Byzantine,
                _ => continue,
            };
            kinds.insert(kind);
        }
        kinds
    }

    /// Returns the processes that are scripted to crash in a model with traitors and no crashes.
    /// Each counts as a traitor, which sends nothing from its crash on.
    pub(crate) fn silent_traitors(&self) -> ProcessSet {
        let mut silent = ProcessSet::new();
        if self.faults != Faults::Byzantine || self.restarts_beside(self.faults) {
            return silent;
        }

        for event in self.question.script.iter() {
            if let Event::Crash { process, .. } = event {
                silent.insert(Process(*process));
            }
        }
        silent
    }

    /// Returns true if processes may restart in a model with these faults. Beside worse faults than
    /// crashes, they do so only in a protocol that is made for both.
    pub(super) fn restarts_beside(&self, faults: Faults) -> bool {
        let Question { model, bounds, script, .. } = &self.question;
        if model.crash_stop {
            return false;
        }

        let is_asked = bounds.max_restarts > Some(Max::Count(0))
            || script.iter().any(|event| matches!(event, Event::Restart { .. }));
        match faults {
            Faults::None | Faults::Crash => self.descriptor.has_restarts() || is_asked,
            _ => self.descriptor.restarts && self.descriptor.faults == faults,
        }
    }

    pub(crate) fn has_omissions(&self) -> bool {
        matches!(self.faults, Faults::Omission | Faults::GeneralOmission)
    }

    /// Returns what may fail in synchronous rounds.
    pub(crate) fn fault_model(&self) -> FaultModel {
        // Rounds duplicate nothing, begin together and have no restarts. The other fields that are
        // not read here ask for a network.
        let Model {
            faults: given_faults,
            timing: _,
            clocks: _,
            links: _,
            fifo: _,
            reorder: _,
            no_duplicates: _,
            requests_first: _,
            optional_requests: _,
            queue_self_messages: _,
            crash_stop: _,
            lossy_disks: _,
            max_flips: _,
            protect,
        } = self.question.model;

        // If only flipped bits are asked for, no process fails.
        let has_only_flips = self.flips > 0
            && given_faults.is_none()
            && self.question.script.iter().all(|event| matches!(event, Event::Flip { .. }));
        let faults = if has_only_flips { Faults::None } else { self.faults };

        let losses_max = if self.given_links() == Some(Links::Lossy) {
            self.question.bounds.max_losses.and_then(Max::count).map_or(UNBOUNDED, u16::from)
        } else {
            0
        };
        FaultModel {
            flips_max: self.flips,
            losses_max,
            protection: protect.unwrap_or_default(),
            ..FaultModel::of(self.group, faults)
        }
    }
}
