//! The variables of the machine of a protocol in Rust, and how one step writes them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_kernel::engine::run_with_opaque_ballots;
use quorate_kernel::{Domain, Fields, Stable, Style, Term, Value};

use super::dialogue::{self, Followed, Running};
use super::machine::{Answer, Datum, Effects, Event, Pattern, Question, Variable};
use super::patterns::Patterns;
use super::symbols::{Keeping, Parts, SLOTS};

/// The variables of the first role. Those of each further role follow.
pub(super) const MEMORY: usize = 0;
pub(super) const DISK: usize = 1;

/// A process with a log has one role. These are the first [slots](SLOTS) of its two variables.
pub(super) const FIRST_MEMORY_SLOT: u8 = 2;
pub(super) const FIRST_DISK_SLOT: u8 = FIRST_MEMORY_SLOT + SLOTS;

/// Such a process may get any number of inputs. So this variable is a timer that runs as long as
/// the process does, and stands for the next input.
pub(super) const NEXT_INPUT: usize = (FIRST_DISK_SLOT + SLOTS) as usize;

const READS_BALLOT: &str =
    "a handler prints or encodes a ballot, or reads its number; only copy and compare them";

/// What the roles of a machine have in common.
pub(super) struct Shared {
    pub(super) patterns: Patterns,
    pub(super) variables: Vec<Variable>,
    /// The pattern of the id of each timer, by its variable. That is its content while it runs.
    pub(super) timers: BTreeMap<usize, Pattern>,
    /// Those of the timers whose id has a name. Each stands for all that differ only in it.
    pub(super) named_timers: BTreeSet<usize>,
    /// The content of a memory before the boot, and of a timer that does not run.
    pub(super) nothing: Pattern,
    /// The content of a slot that has a handle.
    pub(super) slot: Pattern,
    /// For the pattern of each memory and disk, the variable after the last slot that it uses.
    pub(super) ends_of_slots: BTreeMap<Pattern, u8>,
    pub(super) domain: Domain,
    pub(super) followed: Followed,
    pub(super) has_first_leader: bool,
}

impl Shared {
    pub(super) fn has_log(&self) -> bool {
        self.followed != Followed::Nothing
    }

    /// Returns how a memory or a disk is kept, whose slots would begin with this variable.
    pub(super) fn keeping(&self, first_slot: u8) -> Keeping {
        if self.followed == Followed::Chains { Keeping::Slots(first_slot) } else { Keeping::Plain }
    }
}

/// One step of a process.
pub(super) struct Step<'a> {
    pub(super) event: &'a Event,
    pub(super) shared: &'a mut Shared,
    pub(super) effects: Effects,
}

impl Step<'_> {
    pub(super) fn write(&mut self, variable: usize, content: Datum) {
        self.effects.writes.retain(|(written, _)| *written != variable);

        // With a log the prover's work grows with the writes, and most steps change little.
        // No state is lost, since a variable without a write keeps its content. A crash after such
        // a record is one before the step, whose outputs wait for all of its records.
        let before = dialogue::known_fact(&Question::Variable(variable));
        let is_as_before = matches!(before, Some(Answer::Content(before)) if before == content);
        if !(is_as_before && self.shared.has_log()) {
            self.effects.writes.push((variable, content));
        }
    }

    /// Writes a memory or a disk, and those of its slots that have changed.
    pub(super) fn write_parts(&mut self, variable: usize, parts: Parts) {
        // A step that has not read the variable writes its first content.
        let end_before = match dialogue::known_fact(&Question::Variable(variable)) {
            Some(Answer::Content(before)) => {
                self.shared.ends_of_slots.get(&before.pattern).copied()
            }
            _ => None,
        };
        let pattern = parts.datum.pattern;
        self.write(variable, parts.datum);
        let Some(end) = parts.end_of_slots else { return };
        self.shared.ends_of_slots.insert(pattern, end);

        for (slot, handle) in parts.changed_slots {
            let content =
                Datum { pattern: self.shared.slot, logs: [handle][..].into(), ..Datum::default() };
            self.write(slot.into(), content);
        }
        for slot in end..end_before.unwrap_or(0) {
            self.write(slot.into(), Datum { pattern: self.shared.nothing, ..Datum::default() });
        }
    }

    /// Writes a disk. Returns true if it has an entry that passes for applied.
    pub(super) fn write_disk(
        &mut self,
        variable: usize,
        disk: impl Stable,
    ) -> Result<bool, String> {
        let keeping = self.shared.keeping(FIRST_DISK_SLOT);
        let mut parts = self.shared.patterns.parts(disk, fields_text, keeping)?;
        let has_applied = parts.has_applied;
        parts.datum = without_voters(parts.datum)?;

        // An earlier record of this step may have changed a slot that this disk has as it was.
        let slots = usize::from(FIRST_DISK_SLOT)..NEXT_INPUT;
        self.effects
            .writes
            .retain(|(written, _)| keeping == Keeping::Plain || !slots.contains(written));
        self.write_parts(variable, parts);
        Ok(has_applied)
    }

    pub(super) fn value_index(&self, value: Value) -> Result<u8, String> {
        let index = u8::try_from(value.0).ok().filter(|_| self.shared.domain.contains(value));
        index.ok_or_else(|| format!("a handler outputs {value}, which cannot be proposed"))
    }
}

/// Runs code of the protocol.
pub(super) fn run_handler(handler: impl FnOnce()) -> Result<(), String> {
    if dialogue::run_as(Running::Handler, || run_with_opaque_ballots(handler)) {
        return Err(READS_BALLOT.into());
    }
    Ok(())
}

pub(super) fn value_name(value: Value) -> String {
    value.to_string()
}

pub(super) fn fields_text<T: Fields>(data: &T) -> String {
    let mut texts = Vec::new();
    data.fields(&mut |name, field| {
        texts.push(format!("{name} {}", Term::shown(field).text(Style::Full, &value_name)));
    });
    texts.join(", ")
}

/// Refuses a message or a disk that has a set of votes or a table.
pub(super) fn without_voters(datum: Datum) -> Result<Datum, String> {
    if !datum.voters.is_empty() {
        return Err("votes or a table of indices are stored or sent; keep them in memory".into());
    }
    Ok(datum)
}
