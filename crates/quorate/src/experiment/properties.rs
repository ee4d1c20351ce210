//! Adds the properties that a question names, and that its protocol does not declare.
//!
//! A *property* is a requirement on the states of all processes. Three kinds can be derived for a
//! protocol that does not have them: that no run ends in a deadlock, that no run ends with a
//! request unserved, and a *condition*, such as `never role = Leader`, which asks whether something
//! can happen.
//!
//! Terms:
//! - The *modality* of a property says when it must hold. `Final` means in each state in which
//!   nothing can happen any more. `Never` marks the negation of something that may be reachable, so
//!   its violation is the answer "yes".
//! - A protocol *has its own problem* if its requirements are not those of a built-in problem, such
//!   as consensus.
//! - A *quiet run* is a run without faults. Here it only boots the processes.
//! - `Waiting` guesses from such runs which fields show that a request is not yet served.

use std::sync::Arc;

use quorate_kernel::any::{AnyData, AnyRounds, Modality, NO_DEADLOCK, StateProperty};
use quorate_kernel::{Annotations, DataType, Field, Fields, Term, Value, engine};

use super::condition::{Condition, InitialFields, NEVER};
use super::waiting::{ALL_SERVED, QuietRun, Waiting};
use crate::error::{Result, refuse};
use crate::experiment::Experiment;

impl Experiment {
    /// Derives a property for each such name in `require`. A requirement of the protocol with the
    /// same name takes precedence. Unknown names are refused later, when requirements are selected.
    pub(super) fn add_named_properties(&mut self) -> Result<()> {
        for name in self.question.subject.require.clone() {
            if self.has_requirement(&name) {
                continue;
            }
            let property = match &*name {
                NO_DEADLOCK => self.waiting(NO_DEADLOCK)?,
                ALL_SERVED => self.waiting(ALL_SERVED)?,
                _ if name.starts_with(NEVER) => {
                    let condition = self.condition(&name)?;
                    StateProperty::of_facts(condition.name, Modality::Never, condition)
                }
                _ => continue,
            };
            Arc::make_mut(&mut self.entry).require_property(property);
        }
        Ok(())
    }

    /// Returns true if the protocol or its problem has a requirement of this name.
    pub(crate) fn has_requirement(&self, name: &str) -> bool {
        self.invariants.iter().any(|invariant| invariant.name == name)
            || self.descriptor.requirements.iter().any(|standard| standard.name == name)
    }

    /// Returns the names of the requirements that negate what the protocol says can happen.
    pub fn reachability(&self) -> impl Iterator<Item = &'static str> {
        self.declared
            .properties
            .iter()
            .filter(|property| property.modality == Modality::Never)
            .map(|property| property.name)
    }

    /// Reads a condition, unless this experiment or its parent has read it. They share it, because
    /// a condition collects what the runs have shown about it.
    fn condition(&mut self, name: &str) -> Result<Arc<Condition>> {
        if let Some(known) = self.conditions.iter().find(|known| known.name == name) {
            return Ok(Arc::clone(known));
        }

        let names = (self.everyone().n, &self.names.values[..]);
        let condition = Arc::new(Condition::read(name, self, names, &self.initial_fields()?)?);
        if self.task.is_check() {
            condition.check_inequalities(self)?;
        }
        self.conditions.push(Arc::clone(&condition));
        Ok(condition)
    }

    /// Returns the fields that the processes have at their start.
    fn initial_fields(&self) -> Result<InitialFields> {
        let setup = self.setup();
        let mut fields = InitialFields::new();
        let mut add = |name, content: &dyn Field| {
            let (ty, contents) = fields.entry(name).or_insert((DataType::Dynamic, Vec::new()));
            // A volatile field comes last, and hides a stored one of the same name.
            *ty = content.field_type();
            contents.push(Term::exact(content));
        };

        if let Some(configure) = &self.code.in_rounds {
            let config = self.set_up(|| configure(&setup))?.config().with(self.instrumentation());
            // In rounds, the fields of one process with the input 0 stand for those of all.
            let key = engine::signing_key(self.distinguished);
            let notes = Annotations::new(false);
            let view = engine::view(&key, self.group, &config, 1, &notes);
            engine::start::<AnyRounds>(Some(AnyData::new(Value(0))), &view).fields(&mut add);
        } else {
            let run = QuietRun::new(self, &*self.set_up(|| (self.code.configure)(&setup))?);
            for who in self.everyone().processes() {
                run.each_field(who, &mut add);
            }
        }
        Ok(fields)
    }

    /// Derives the property [`NO_DEADLOCK`] or [`ALL_SERVED`] from the fields in which a process
    /// shows that it waits. Refuses a protocol that has no such fields.
    fn waiting(&self, name: &'static str) -> Result<StateProperty> {
        let protocol = self.set_up(|| (self.code.configure)(&self.setup()))?;
        let allows_some = name == NO_DEADLOCK;
        // A built-in problem has its own requirements for progress, such as termination, and in
        // rounds no process waits for a request to be served.
        let waiting = if self.descriptor.has_own_problem && !self.descriptor.in_rounds {
            Waiting::new(self, &*protocol, allows_some)
        } else {
            None
        };
        let Some(waiting) = waiting else {
            refuse!("require" => "{} does not say in which states a run may end: give it is_final, \
                or require termination if its problem has that", self.descriptor.name);
        };

        let mut property = StateProperty::of_facts(name, Modality::Final, Arc::new(waiting));
        property.text = if allows_some {
            "no run ends while all that make requests wait (is_final can allow that)"
        } else {
            "no run ends while a request waits"
        };
        Ok(property)
    }
}
