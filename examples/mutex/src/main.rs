//! Lamport's mutual exclusion (Lamport 1978), with a custom problem, FIFO links and a leads-to
//! property.
//!
//! Each process requests the lock once. It enters when its request is the oldest that it knows of
//! and it has received a later message from every process. This is safe only on FIFO links.

use std::collections::{BTreeMap, BTreeSet};

use quorate::prelude::*;

/// The problem and its observations: the processes that are in the critical section.
#[derive(Clone, Default, Data)]
struct MutualExclusion(ProcessSet);

#[derive(Clone, Data)]
enum Section {
    Enters,
    Leaves,
}

impl Problem for MutualExclusion {
    const NAME: &'static str = "mutual-exclusion";
    type Input = Value;
    type Output = Section;
    type Observations = Self;

    fn requirements() -> &'static [Requirement<Self>] {
        const {
            &[Requirement::new(
                "exclusion",
                "no two are inside",
                RequirementClass::Safety,
                exclusion,
            )]
        }
    }
}

fn exclusion(inside: &MutualExclusion, _: &RunEnd) -> Result<(), Violation> {
    let (witnesses, text) = (inside.0.iter().collect(), format!("{:?} are inside", inside.0));
    if inside.0.len() <= 1 { Ok(()) } else { Err(Violation { witnesses, text }) }
}

impl Observations<Self> for MutualExclusion {
    fn open(_: Group) -> Self {
        Self::default()
    }

    fn observe(&mut self, who: Process, _: u64, seen: Observation<'_, Self>) {
        match seen {
            Observation::Output(Section::Enters) => _ = self.0.insert(who),
            Observation::Output(Section::Leaves) => _ = self.0.remove(who),
            Observation::Input(_) => {}
        }
    }
}

#[derive(Clone, Data)]
enum Kind {
    Request,
    Ack,
    Release,
}

#[derive(Clone, Default, Data)]
struct Mutex {
    clock: u32,
    /// The pending requests, oldest first.
    queue: BTreeSet<(u32, Process)>,
    /// The latest timestamp from each process.
    heard: BTreeMap<Process, u32>,
    waits: bool,
}

impl Protocol for Mutex {
    type Problem = MutualExclusion;
    type Message = (Kind, u32);
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        (self.clock, self.waits) = (self.clock + 1, true);
        cx.broadcast((Kind::Request, self.clock));
    }

    fn on_message(&mut self, from: Process, (kind, time): (Kind, u32), cx: &mut Context<'_, Self>) {
        self.clock = self.clock.max(time) + 1;
        self.heard.insert(from, time);
        match kind {
            Kind::Request => {
                self.queue.insert((time, from));
                cx.send(from, (Kind::Ack, self.clock));
            }
            Kind::Ack => {}
            Kind::Release => self.queue.retain(|(_, who)| *who != from),
        }
        let Some(&(asked, first)) = self.queue.first() else { return };
        let later = self.heard.values().filter(|time| **time > asked).count();
        if self.waits && first == cx.me && later == cx.group.size() {
            self.waits = false;
            cx.output(Section::Enters);
            cx.set_timer((), 1_000);
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.output(Section::Leaves);
        cx.broadcast((Kind::Release, self.clock));
    }

    fn describe() -> Description {
        Description {
            title: "the oldest request enters, by logical clocks",
            source: "Lamport 1978",
            fifo: true,
            faults: Faults::None,
            bound: Bound::NO_FAULT,
            promises: &["exclusion"],
            ..Description::of::<Self>()
        }
    }
}

/// Requires that p1, whose requests lose a tie, does not wait for ever.
fn served(
    mutex: quorate::Subject<Mutex, MutualExclusion>,
) -> quorate::Subject<Mutex, MutualExclusion> {
    let waits = |state: &State<'_, Mutex>| state.process(Process(1)).is_some_and(|p1| p1.waits);
    mutex.leads_to("served", waits, move |state| !waits(state))
}

fn main() -> std::process::ExitCode {
    quorate_commands::Program::new()
        .with(served(protocol()))
        .with_cluster(quorate_cluster::run)
        .run()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn two() -> Question {
        Question::new(2, 0).inputs([0, 0]).max_timeouts(2)
    }

    #[test]
    fn it_needs_fifo_links() -> quorate::Result<()> {
        served(protocol()).check(&two())?.assert_proved();
        let unordered =
            quorate::protocol_as::<Mutex>(Description { fifo: false, ..Mutex::describe() });
        unordered.check(&two())?.assert_violated("exclusion");
        Ok(())
    }

    #[test]
    fn one_lost_message_can_block_it() -> quorate::Result<()> {
        let question = two().require("served");
        served(protocol()).check(&question.clone().max_losses(0))?.assert_proved();
        served(protocol()).check(&question.max_losses(1))?.assert_violated("served");
        Ok(())
    }
}
