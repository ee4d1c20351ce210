//! Divides a process into parts that share no variable, from the footprints of its steps.
//!
//! The search runs one copy of the process for each part, and gives it only that part's events. A
//! step of that copy is the step of the whole process, since it touches nothing that another part
//! writes. Whatever a handler touches first depends only on its event, so that decides the part.

use quorate_kernel::Footprint;

/// The most parts of a process. Any further ones are searched together with the last.
const PARTS_MAX: usize = 4;

/// The parts that the steps so far allow.
#[derive(Clone, Debug, Default)]
pub(super) struct Parts {
    /// The variables that steps read and write, and whether those steps are boots.
    footprints: Vec<(u64, u64, bool)>,
    /// The variables of each part. Nothing is listed for a process that is searched as a whole.
    variables: Vec<u64>,
}

impl Parts {
    /// Returns the parts that have these variables. [`Parts::learn`] then checks them.
    pub(super) fn with(variables: &[u64]) -> Self {
        let mut parts = Self::default();
        parts.footprints.extend(variables.iter().map(|writes| (0, *writes, false)));
        parts.variables = parts.partition();
        parts
    }

    pub(super) fn count(&self) -> usize {
        self.variables.len().max(1)
    }

    pub(super) fn variables(&self) -> &[u64] {
        &self.variables
    }

    /// Returns the part that takes a step. One that touches only constants goes to the first.
    pub(super) fn of(&self, Footprint { reads, writes, .. }: Footprint) -> usize {
        self.variables.iter().position(|own| own & (reads | writes) != 0).unwrap_or(0)
    }

    /// Takes note of a step. Returns false if that changes the number of parts, or the part of an
    /// earlier step.
    pub(super) fn learn(&mut self, footprint: Footprint, is_boot: bool) -> bool {
        let new = (footprint.reads, footprint.writes, is_boot);
        if self.footprints.contains(&new) {
            return true;
        }
        let layout = |parts: &Self, known: usize| {
            let steps = parts.footprints[..known].iter().filter(|(.., is_boot)| !is_boot);
            let part = |&(reads, writes, _): &_| parts.of(Footprint { reads, writes, ..footprint });
            (parts.count(), Vec::from_iter(steps.map(part)))
        };
        let known = self.footprints.len();
        let before = layout(self, known);
        self.footprints.push(new);
        self.variables = self.partition();
        before == layout(self, known)
    }

    /// Joins the variables that occur in one step. Constants join nothing, and a boot that reads
    /// only constants does the same in every copy.
    fn partition(&self) -> Vec<u64> {
        let counts = |&(reads, writes, is_boot): &(u64, u64, bool), written: u64| {
            !is_boot || reads & (written | writes) != 0
        };
        let mut written = 0;
        for _ in 0..=self.footprints.len() {
            let steps = self.footprints.iter().filter(|step| counts(step, written));
            written = steps.fold(0, |all, (_, writes, _)| all | writes);
        }
        let mut parts = Vec::<u64>::new();
        for (reads, writes, _) in self.footprints.iter().filter(|step| counts(step, written)) {
            let touched = writes | reads & written;
            let joined =
                parts.extract_if(.., |part| *part & touched != 0).fold(touched, |a, b| a | b);
            parts.extend((joined != 0).then_some(joined));
        }
        parts.sort_unstable_by_key(|part| part.trailing_zeros());
        let further = parts.drain(parts.len().min(PARTS_MAX - 1)..).reduce(|a, b| a | b);
        parts.extend(further);
        parts
    }
}
