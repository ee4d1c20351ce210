//! The local steps that a worker took.

use super::Expander;
use crate::network::model::step::{Kind, Step};
use crate::network::model::taken::{LocalStep, Taken, phase};
impl Taken {
    /// Adds what a worker did.
    pub(crate) fn add(&mut self, expander: &mut Expander<'_>) {
        for (seat, event, known) in expander.tables.landed() {
            if known.taken != 0 {
                let landing = &known.landing;
                let disk = landing.how.bits.as_ref().is_some_and(|(record, _)| record.is_some());
                let step = LocalStep { seat, event, next: landing.seat, disk };
                self.note(step, landing.cited, known.taken);
            }
        }
        self.judged.extend(expander.tables.judged_cases());
        for (seat, steps) in expander.put_off_steps() {
            let mut seat = seat;
            for step in steps {
                let (from, _) = expander.tables.land(seat, step.event);
                let landing = &expander.tables.known[from as usize].landing;
                let local = LocalStep { seat, event: step.event, next: landing.seat, disk: false };
                (seat, _) = (landing.seat, self.note(local, landing.cited, phase::BEFORE_CALM));
            }
        }
    }
}

impl Expander<'_> {
    /// The silent deliveries that were put off, in order, with the seats from which they start;
    /// those with words left out where words are counted.
    fn put_off_steps(&self) -> Vec<(u32, Vec<Step>)> {
        let counted = self.scope.lies.is_some();
        let all = self.locals.iter().flat_map(|(key, local)| {
            let chains = local.chains().map(|steps| (key[0], steps.to_vec()));
            chains.collect::<Vec<_>>()
        });
        let said = |steps: &[Step]| steps.iter().any(|s| s.kind == Kind::Word);
        all.filter(|(_, steps)| !(steps.is_empty() || counted && said(steps))).collect()
    }
}
