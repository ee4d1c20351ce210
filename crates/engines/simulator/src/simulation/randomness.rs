//! Supplies a process's random choices and common coins in a simulated run, from a script or from
//! the run's seed.

use std::collections::VecDeque;

use quorate_kernel::{ClockReading, Instant, Process, Randomness, engine};

use crate::plan::RunPlan;
use crate::plan::link_model::{RandomPurpose, draw};

/// The source of randomness for one simulated step: scripted choices and coins if the run has them,
/// and otherwise ones derived from its seed.
pub(crate) struct PlannedRandomness<'a> {
    pub(crate) plan: &'a RunPlan,
    pub(crate) who: Process,
    pub(crate) next: &'a mut u32,
    pub(crate) log: Option<&'a mut Vec<quorate_trace::EventKind>>,
    /// What the clock of the process shows at the end of the step, if the model has clocks.
    pub(crate) clock: Option<i64>,
    /// The earlier readings of a step in which the process pauses.
    pub(crate) readings: &'a mut VecDeque<i64>,
}

impl Randomness for PlannedRandomness<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        let choice_id = (self.who, *self.next);
        *self.next += 1;
        let key = u64::from(choice_id.1) << 16 | u64::from(choice_id.0.0);
        let chosen = match self.plan.choices.get(&choice_id) {
            Some(chosen) => *chosen % options,
            None if self.plan.default_choices => 0,
            None => {
                let drawn = draw(self.plan.seed, RandomPurpose::Choice, key);
                crate::plan::link_model::below(drawn, options.into()) as u32
            }
        };
        if let Some(drawn) = &mut self.log {
            drawn.push(quorate_trace::EventKind::Choose { options, chosen });
        }
        chosen
    }

    fn read_clock(&mut self, _: ClockReading) -> Option<Instant> {
        let at_end = self.clock?;
        let ticks = self.readings.pop_front().unwrap_or(at_end);
        Some(engine::instant(0, self.plan.model.clocks?.reading_at(ticks)))
    }

    fn ticks_until(&mut self, deadline: Instant) -> Option<u64> {
        let (_, reading) = engine::instant_parts(deadline);
        Some(reading.saturating_sub(self.clock?).max(0).unsigned_abs())
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        let coin = match self.plan.coins.get(&toss) {
            Some(coin) => *coin,
            None => {
                self.plan.default_choices
                    || draw(self.plan.seed, RandomPurpose::Coin, toss) & 1 == 1
            }
        };
        if let Some(drawn) = &mut self.log {
            drawn.push(quorate_trace::EventKind::Toss { toss, coin });
        }
        coin
    }
}
