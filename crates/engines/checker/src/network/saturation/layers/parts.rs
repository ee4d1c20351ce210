//! Divides a process into *parts* that share no variable, such as a proposer and an acceptor.
//!
//! The proof for all ballots runs one copy of the process for each part, and gives it only that
//! part's events. A step of that copy is the step of the whole process, since it touches nothing
//! that another part writes. Whatever a handler touches first depends only on its event, so that
//! decides the part.
//!
//! The parts are learned from the *footprints* of steps: the variables that each reads and writes.
//! A set of variables is a `u64`, in which bit k stands for variable k. A variable that no step
//! changes is a *constant*, and every part may read it. If a new footprint changes the division,
//! the search begins again. So a search that ends has had the right parts for all of its steps.

use quorate_kernel::Footprint;

/// The most parts of a process. Any further ones are searched together with the last, which is
/// always sound, because a larger part is nearer to the whole process.
const PARTS_MAX: usize = 4;

/// The variables that some step has touched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Access {
    reads: u64,
    writes: u64,
    /// Whether the step is a boot. Every copy of the process boots, so a boot has no single part.
    is_boot: bool,
}

impl Access {
    /// Returns true if the step ties its variables together, given those that are known to be
    /// `changing`. A boot that reads only constants does not: it does the same in every copy.
    fn joins_variables(self, changing: u64) -> bool {
        !self.is_boot || self.reads & (changing | self.writes) != 0
    }
}

/// The parts that the steps so far allow.
#[derive(Clone, Debug, Default)]
pub(super) struct Parts {
    accesses: Vec<Access>,
    /// The variables of each part. Invariant: this is [`Parts::partition`] of the accesses, so the
    /// sets are disjoint and not empty. The list is empty while no step has changed a variable.
    variables: Vec<u64>,
}

impl Parts {
    /// Returns the parts that a certificate claims. The claim is not trusted: it is taken as one
    /// step for each part, and [`Parts::learn`] notices any later step that contradicts it.
    pub(super) fn with(variables: &[u64]) -> Self {
        let access = |writes: &u64| Access { reads: 0, writes: *writes, is_boot: false };
        let mut parts =
            Self { accesses: variables.iter().map(access).collect(), variables: vec![] };
        parts.variables = parts.partition();
        parts
    }

    /// Returns the number of parts, which is 1 for a process that is searched as a whole.
    pub(super) fn count(&self) -> usize {
        self.variables.len().max(1)
    }

    /// Returns the variables of each part.
    pub(super) fn variables(&self) -> &[u64] {
        &self.variables
    }

    /// Returns the part that takes a step. The step must have been learned, so that it touches the
    /// variables of at most one part.
    pub(super) fn of(&self, footprint: Footprint) -> usize {
        self.part_with(footprint.reads | footprint.writes)
    }

    /// Returns the part that has one of these variables. Constants alone go to the first part.
    fn part_with(&self, touched: u64) -> usize {
        self.variables.iter().position(|variables| variables & touched != 0).unwrap_or(0)
    }

    /// Takes note of a step. Returns false if that changes the number of parts, or the part of an
    /// earlier step. Whatever was searched with the old parts is then invalid.
    pub(super) fn learn(&mut self, footprint: Footprint, is_boot: bool) -> bool {
        let access = Access { reads: footprint.reads, writes: footprint.writes, is_boot };
        if self.accesses.contains(&access) {
            return true;
        }

        let earlier_steps = self.accesses.len();
        let layout_before = self.layout(earlier_steps);
        self.accesses.push(access);
        self.variables = self.partition();
        self.layout(earlier_steps) == layout_before
    }

    /// Returns all that a search has relied on: the number of parts, and the part of each of the
    /// first `count` steps, except boots.
    fn layout(&self, count: usize) -> (usize, Vec<usize>) {
        let steps = self.accesses[..count].iter().filter(|access| !access.is_boot);
        let parts = steps.map(|access| self.part_with(access.reads | access.writes));
        (self.count(), parts.collect())
    }

    /// Returns the variables that are no constants.
    fn changing_variables(&self) -> u64 {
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
    fn partition(&self) -> Vec<u64> {
        let changing = self.changing_variables();

        let mut parts = Vec::<u64>::new();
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
