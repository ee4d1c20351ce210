//! Divides a process into *parts*, such as a proposer and an acceptor.
//!
//! The parts are learned from the *accesses* of steps: the variables that each reads and writes.
//! They are the finest division in which no access has variables of two parts. A variable that no
//! step changes is a *constant*, and every part may read it. If a new access changes the division,
//! the search begins again. So a search that ends has had the right parts for all of its steps.

use quorate_kernel::Footprint;

/// A set of variables. The low 64 bits are those of a [`Footprint`], and the high ones its timers.
pub(super) type Variables = u128;

/// Returns the timers with these bits as a set of variables.
pub(super) const fn timer_variables(timers: u64) -> Variables {
    (timers as Variables) << 64
}

/// Returns each variable of a set as a set of its own.
pub(super) fn each_variable(variables: Variables) -> impl Iterator<Item = Variables> {
    (0..Variables::BITS).map(|index| 1 << index).filter(move |variable| variables & variable != 0)
}

/// The most parts of a process. Any further ones are searched together with the last, which is
/// always sound, because a larger part is nearer to the whole process.
const PARTS_MAX: usize = 6;

/// The variables that some step ties together.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Access {
    pub(super) reads: Variables,
    pub(super) writes: Variables,
    /// Whether the step is a boot. Every copy of the process boots, so a boot has no single part.
    pub(super) is_boot: bool,
}

impl Access {
    /// Returns an access that makes these variables one part.
    pub(super) fn writing(writes: Variables) -> Self {
        Self { writes, ..Self::default() }
    }

    pub(super) fn touched(self) -> Variables {
        self.reads | self.writes
    }

    /// Returns true if the step ties its variables together, given those that are known to be
    /// `changing`. A boot that reads only constants does not: it does the same in every copy.
    fn joins_variables(self, changing: Variables) -> bool {
        !self.is_boot || self.reads & (changing | self.writes) != 0
    }
}

/// The parts that the steps so far allow.
#[derive(Clone, Debug, Default)]
pub(super) struct Parts {
    accesses: Vec<Access>,
    /// The variables of each part. Invariant: this is [`Parts::partition`] of the accesses, so the
    /// sets are disjoint and not empty. The list is empty while no step has changed a variable.
    variables: Vec<Variables>,
}

impl Parts {
    /// Returns the number of parts, which is 1 for a process that is searched as a whole.
    pub(super) fn count(&self) -> usize {
        self.variables.len().max(1)
    }

    /// Returns the variables of each part.
    pub(super) fn variables(&self) -> &[Variables] {
        &self.variables
    }

    /// Returns the variables of one part.
    pub(super) fn variables_of(&self, part: usize) -> Variables {
        self.variables.get(part).copied().unwrap_or(0)
    }

    /// Returns the variables of all parts.
    pub(super) fn owned(&self) -> Variables {
        self.variables.iter().fold(0, |owned, variables| owned | variables)
    }

    /// Returns the first part that has one of these variables.
    pub(super) fn part_with(&self, variables: Variables) -> Option<usize> {
        self.variables.iter().position(|of_part| of_part & variables != 0)
    }

    /// Takes note of a step. Returns false if that changes the number of parts, the part of an
    /// earlier step, or that of a timer or the inputs. Whatever was searched with the old parts is
    /// then invalid.
    pub(super) fn learn(&mut self, access: Access) -> bool {
        if self.accesses.contains(&access) {
            return true;
        }

        let earlier_steps = self.accesses.len();
        let layout_before = self.layout(earlier_steps);
        self.accesses.push(access);
        self.variables = self.partition();
        self.layout(earlier_steps) == layout_before
    }

    /// Returns all that a search has relied on: the timers, inputs and outputs of each part, and
    /// the part of each of the first `count` steps, except boots.
    fn layout(&self, count: usize) -> (Vec<Variables>, Vec<usize>) {
        let events_of = |part| self.variables_of(part) >> Footprint::VARIABLES;
        let steps = self.accesses[..count].iter().filter(|access| !access.is_boot);
        let parts = steps.map(|access| self.part_with(access.touched()).unwrap_or(0));
        ((0..self.count()).map(events_of).collect(), parts.collect())
    }

    /// Returns the variables that are no constants.
    fn changing_variables(&self) -> Variables {
        // What a boot writes is changing if the boot reads something changing, so this is a least
        // fixed point. Each round before it is reached takes in at least one more access.
        let mut changing = 0;
        for _ in 0..=self.accesses.len() {
            let joining = self.accesses.iter().filter(|access| access.joins_variables(changing));
            changing = joining.fold(0, |written, access| written | access.writes);
        }
        changing
    }

    /// Returns the finest division of the changing variables in which no step touches two parts.
    fn partition(&self) -> Vec<Variables> {
        let changing = self.changing_variables();

        let mut parts = Vec::<Variables>::new();
        for access in &self.accesses {
            let touched = access.writes | (access.reads & changing);
            if !access.joins_variables(changing) || touched == 0 {
                continue;
            }

            // All parts that the step touches become one.
            let overlapping = parts.extract_if(.., |part| *part & touched != 0);
            let joined = overlapping.fold(touched, |joined, part| joined | part);
            parts.push(joined);
        }

        // The order must not depend on the order of the steps, because it numbers the parts.
        parts.sort_unstable_by_key(|part| part.trailing_zeros());
        if parts.len() > PARTS_MAX {
            let last = parts.drain(PARTS_MAX - 1..).fold(0, |joined, part| joined | part);
            parts.push(last);
        }

        debug_assert_eq!(
            parts.iter().map(|part| part.count_ones()).sum::<u32>(),
            changing.count_ones(),
            "each changing variable is in exactly one part"
        );
        parts
    }
}
