//! Checks each declaration that a requirement is monotone, on generated runs: from the step that
//! violates it on, the facts must show a violation, in any order.

use std::sync::Arc;

use quorate_kernel::monotone::LocalEvent::{Crashed, Input, Output, Restarted};
use quorate_kernel::monotone::{History, LocalEvent, Monotone, Witnesses, each_output};
use quorate_kernel::{Observations, Problem, Process, Requirement, RunEnd, Value};
use quorate_problems::*;
use quorate_seeds::{seed, size};

/// A linear congruential generator, with the constants of Knuth's MMIX.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }

    fn value(&mut self) -> Value {
        Value(u16::from(self.below(4) == 0))
    }

    fn process(&mut self) -> Process {
        Process(self.below(3) as u16)
    }
}

/// Draws an input, and an output of one of the kinds that the bits of a number allow.
type Draws<P> =
    (fn(&mut Random) -> <P as Problem>::Input, fn(&mut Random, u64) -> <P as Problem>::Output);
type Events<P> = Vec<(Process, History<P>)>;

/// Returns true if the facts show a violation, as [`Witnesses`] defines that.
fn show_violation<P: Problem>(
    requirement: &Requirement<P>,
    witnesses: Witnesses,
    (inputs, facts): (&Events<P>, &Events<P>),
    end: &RunEnd,
) -> bool {
    let end = RunEnd {
        faulty: if witnesses.has_inputs() { &end.faulty } else { &end.byzantine }.clone(),
        ..end.clone()
    };
    let rejects = |shown: &[&(Process, History<P>)]| {
        let mut seen = P::Observations::open(end.group);
        for (who, events) in
            inputs.iter().filter(|_| witnesses.has_inputs()).chain(shown.iter().copied())
        {
            events.iter().for_each(|event| event.record(*who, &mut seen));
        }
        requirement.check(&seen, &end).is_err()
    };
    let mut pairs = facts
        .iter()
        .flat_map(|one| facts.iter().filter(move |it| *it != one).map(move |other| (one, other)));
    let rejects_one = facts.iter().any(|one| rejects(&[one]));
    match witnesses {
        Witnesses::All | Witnesses::AllWithInputs => rejects(&Vec::from_iter(facts)),
        Witnesses::Two => {
            rejects_one
                || pairs.any(|(one, other)| {
                    rejects(&[
                        one,
                        &(one.0, if one.0 == other.0 { vec![Crashed, Restarted] } else { vec![] }),
                        other,
                    ])
                })
        }
        _ => rejects_one,
    }
}

/// Draws a run. If it violates the requirement, returns its steps, and whether the facts show that.
fn violating_run<P: Problem>(
    requirement: &Requirement<P>,
    (input, output): Draws<P>,
    random: &mut Random,
) -> Option<(Events<P>, bool)> {
    let Monotone { witnesses, facts_of } = requirement.declaration()?;
    let traitors = Vec::from_iter((random.below(4) == 0).then(|| random.process()));
    let mut end = RunEnd { complete: false, ..crate::end(&traitors, &traitors) };
    let (mut seen, mut summaries, kinds) = (
        P::Observations::open(end.group),
        vec![Vec::new(); 3],
        random.below(1 << 16) & random.below(1 << 16),
    );
    let (mut steps, mut inputs, mut facts) = (Vec::new(), Vec::new(), Vec::new());
    let (mut violated, mut is_shown) = (None, true);
    for _ in 0..16 {
        let Some(who) = Some(random.process()).filter(|it| !traitors.contains(it)) else {
            continue;
        };
        let mut step: History<P> = Vec::from_iter((!end.correct(who)).then_some(Restarted));
        end.faulty.remove(who);
        if step.is_empty() && violated.is_none() && random.below(3) == 0 {
            step.push(Input(input(random)));
            inputs.push((who, step.clone()));
            if witnesses == Witnesses::OneWithInputs && random.below(4) == 0 {
                step[0].record(who, &mut seen);
            }
        }
        step.extend((0..random.below(3)).map(|_| Output(output(random, kinds))));
        if random.below(6) == 0 {
            step.push(Crashed);
            end.faulty.insert(who);
        }
        step.iter().for_each(|event: &LocalEvent<P>| event.record(who, &mut seen));
        for fact in facts_of(&mut summaries[who.index()], &step).into_iter().map(|it| (who, it)) {
            if !facts.contains(&fact) {
                facts.insert(random.below(facts.len() as u64 + 1) as usize, fact);
            }
        }
        steps.push((who, step));
        violated = violated.or(requirement.check(&seen, &end).err().map(|_| end.clone()));
        if let Some(end) = &violated {
            is_shown &= show_violation(requirement, witnesses, (&inputs, &facts), end);
            if !is_shown || random.below(2) == 0 {
                break;
            }
        }
    }
    violated.map(|_| (steps, is_shown))
}

/// Returns the shortest generated run whose violation the facts do not show.
fn missed<P: Problem>(requirement: &Requirement<P>, draws: Draws<P>) -> Option<Events<P>> {
    let runs = size(2_000, 300_000);
    let random = &mut Random(seed(1));
    let violating =
        Vec::from_iter((0..runs).filter_map(|_| violating_run(requirement, draws, random)));
    assert!(violating.len() > runs / 100, "few runs violate {}", requirement.name);
    violating
        .into_iter()
        .filter(|(_, is_shown)| !is_shown)
        .map(|(steps, _)| steps)
        .min_by_key(Vec::len)
}

fn assert_declarations<P: Problem>(draws: Draws<P>, undeclared_safety: &[&str]) {
    for requirement in P::requirements().iter().filter(|it| !it.class.is_progress()) {
        match undeclared_safety.contains(&requirement.name) {
            true => assert!(requirement.declaration().is_none()),
            false => assert_eq!(missed(requirement, draws), None, "{}", requirement.name),
        }
    }
}

#[test]
fn one_shot_problems() {
    assert_declarations::<Consensus>((Random::value, |it, _| it.value()), &[]);
    assert_declarations::<AtomicCommitment>(
        (|it| Value(1 - it.value().0), |it, _| it.value()),
        &["abort-validity"],
    );
    assert_declarations::<LatticeAgreement>(
        (Random::value, |it, _| [it.value(), it.value()].into()),
        &[],
    );
}

fn delivery(random: &mut Random, _: u64) -> Delivery {
    Delivery { sender: random.process(), number: 1 + random.value().0, payload: random.value() }
}

#[test]
fn multicast() {
    assert_declarations::<Multicast>(
        (Random::value, delivery),
        &["agreement", "uniform-agreement"],
    );
}

fn log_output(random: &mut Random, kinds: u64) -> LogOutput {
    let (slot, term, number, client) = (
        1 + random.below(3) * random.below(2),
        1 + random.below(3) as u32,
        1 + random.below(2),
        random.process(),
    );
    let position = |index| LogPosition { index, term: term.min(index as u32) };
    let members = || {
        Arc::new(Membership { applied_changes: [(client, 0, 1)].into(), ..Membership::default() })
    };
    let entry = |random: &mut Random| EntrySummary {
        term: 1 + u32::from(random.value().0),
        client: Process(random.value().0),
        first: 1,
        count: 1,
        members: false,
    };
    match (0..30).map(|_| random.below(16)).find(|kind| kinds >> kind & 1 == 1).unwrap_or(0) {
        0 | 1 => LogOutput::Command { slot, client, number, payload: random.value() },
        2 => LogOutput::Noop { slot },
        3 => LogOutput::Installed {
            through: slot,
            applied: vec![(client, number - 1)],
            members: (term == 1).then(members),
        },
        4 | 5 => LogOutput::Leads { term },
        6..9 => LogOutput::Stored {
            after: position(slot - 1),
            entries: (0..random.below(4)).map(|_| entry(random)).collect(),
        },
        9 | 10 => LogOutput::Committed { term, through: position(slot) },
        11 => LogOutput::Members { slot: slot - 1, members: members() },
        12 => LogOutput::Changed {
            incarnation: 0,
            number: 1,
            refused: (number == 1).then_some(ChangeRefusal::Busy),
        },
        13 => LogOutput::Reset { time: number },
        _ => LogOutput::Abandoned { first: 1, last: number, term: term - 1 },
    }
}

#[test]
fn replicated_log() {
    assert_declarations::<ReplicatedLog>(
        (|it| LogRequest::Write(it.value()), log_output),
        &["linearizability"],
    );
}

#[test]
fn an_order_is_not_a_function_of_a_set() {
    for name in ["fifo", "total-order", "no-duplication"] {
        let right = Multicast::requirements().iter().find(|it| it.name == name).expect(name);
        let wrong = right
            .clone()
            .declared(Monotone { witnesses: Witnesses::All, facts_of: Arc::new(each_output) });
        assert!(missed(&wrong, (Random::value, delivery)).is_some(), "{name}");
    }
}
