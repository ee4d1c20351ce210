//! Checks that no run of an event-driven automaton ends in a violation.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::{Action, Event, EventAutomaton, Location, Recipients};
use quorate_threshold::theorem::FaultKind;

use super::arithmetic::{
    Cases, Checker, Expression, Refutations, eq, facts_of_sizes, indexed, le, named, number,
    of_process, total, walk,
};
use crate::certificate::{Certificate, Clause, Milestone, Query};

pub(super) fn check(
    certificate: &Certificate,
    body: &EventAutomaton,
    refutations: &mut Refutations<'_>,
) -> Result<(), String> {
    let theorem = &certificate.theorem;
    let runs = Runs::new(certificate, body);
    runs.check_events()?;
    let facts = [facts_of_sizes(&theorem.sizes), runs.facts()].concat();
    let built = RefCell::new(BTreeMap::<(Clause, u32), Option<Cases>>::new());
    for name in &theorem.requirements {
        let (is_complete, violations) =
            runs.violations(name).ok_or_else(|| format!("counting cannot prove {name}"))?;
        if is_complete && (theorem.has_losses || theorem.has_restarts) {
            return Err(format!("with losses or restarts, counting cannot prove {name}"));
        }
        let disjunction = |clause: &Clause, process| {
            let build = || match clause {
                Clause::Path => None,
                Clause::First(milestone) => runs.first(*milestone, process),
                Clause::Last(message, at) => runs.last(*message, at, process),
            };
            let is_true = is_complete || !matches!(clause, Clause::Last(..));
            let mut built = built.borrow_mut();
            built.entry((clause.clone(), process)).or_insert_with(build).clone().filter(|_| is_true)
        };
        for (values, violation) in violations {
            let checker =
                || Checker::new(&certificate.automaton, &[&facts, &violation], &disjunction);
            refutations.require(&Query::Violation(name.clone(), values), checker)?;
        }
    }
    Ok(())
}

/// The ways to violate a requirement, each with the values that it speaks of.
type Violations = Vec<(Vec<u16>, Vec<Expression>)>;

/// Whom a message that a process has sent must reach, or may reach.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Reach {
    itself: bool,
    leader: bool,
    followers: bool,
}

impl Reach {
    fn of(location: &Location, message: usize, counts_replies: bool) -> Self {
        let has = |to| location.history.contains(&Action::Send(message, to));
        let all = has(Recipients::All) || counts_replies && has(Recipients::Sender);
        Self {
            itself: all || has(Recipients::Me) || location.is_leader && has(Recipients::Leader),
            leader: all || has(Recipients::Others) || has(Recipients::Leader),
            followers: all || has(Recipients::Others),
        }
    }

    /// Returns true if the message reaches another process that has this role.
    fn other(self, is_leader: bool) -> bool {
        if is_leader { self.leader } else { self.followers }
    }
}

fn inputs(location: &Location) -> Vec<u16> {
    let value = |action: &Action| if let Action::Input(it) = action { Some(*it) } else { None };
    location.history.iter().filter_map(value).collect()
}

fn outputs(location: &Location) -> Vec<u16> {
    let value = |action: &Action| if let Action::Output(it) = action { Some(*it) } else { None };
    location.history.iter().filter_map(value).collect()
}

fn has_passed(location: &Location, milestone: Milestone) -> bool {
    location.history.iter().any(|action| match (*action, milestone) {
        (Action::Send(sent, _), Milestone::Send(message)) => sent == message,
        (Action::Output(output), Milestone::Output(value)) => output == value,
        (action, milestone) => {
            action == Action::SecondOutput && milestone == Milestone::SecondOutput
        }
    })
}

struct Runs<'c> {
    certificate: &'c Certificate,
    body: &'c EventAutomaton,
    has_traitors: bool,
    /// For each location, those at which a process that was there may be later.
    later: Vec<BTreeSet<usize>>,
}

impl<'c> Runs<'c> {
    fn new(certificate: &'c Certificate, body: &'c EventAutomaton) -> Self {
        let mut later: Vec<BTreeSet<usize>> =
            (0..body.locations.len()).map(|at| [at].into()).collect();
        for (at, location) in body.locations.iter().enumerate() {
            location
                .rules
                .iter()
                .for_each(|(_, tree)| walk(tree, 1, &[], &mut |to, _| later[at].extend([*to])));
        }
        for middle in 0..later.len() {
            let onward = later[middle].clone();
            later
                .iter_mut()
                .filter(|set| set.contains(&middle))
                .for_each(|set| set.extend(&onward));
        }
        Self {
            certificate,
            body,
            has_traitors: certificate.theorem.faults == FaultKind::Byzantine,
            later,
        }
    }

    /// Checks that every location has a rule for every event that can occur there.
    fn check_events(&self) -> Result<(), String> {
        let (Certificate { theorem, automaton, .. }, locations) =
            (self.certificate, &self.body.locations);
        if automaton.problem == "multicast" && theorem.has_restarts {
            return Err("counting does not describe multicasts after a restart".into());
        }
        let mut sent = BTreeSet::new();
        for (it, message) in locations
            .iter()
            .flat_map(|it| (0..self.body.messages.len()).map(move |message| (it, message)))
        {
            let roles =
                [false, true].into_iter().filter(|to| Reach::of(it, message, true).other(*to));
            sent.extend(roles.map(|to| (message, it.is_leader, to)));
        }
        for (at, location) in locations.iter().enumerate() {
            let has_input = |value| location.history.contains(&Action::Input(value));
            let values = || 0..automaton.values.len() as u16;
            let awaits_input = !values().any(has_input)
                && (location.is_leader || automaton.problem != "multicast");
            let inputs =
                values().filter(|it| awaits_input || theorem.has_restarts && has_input(*it));
            let mut events: Vec<Event> = inputs.map(Event::Input).collect();
            events.extend(location.has_timer.then_some(Event::Timeout));
            events.extend(theorem.has_restarts.then_some(Event::Restart));
            for (message, info) in self.body.messages.iter().enumerate() {
                let comes = |from: bool| {
                    let from_other =
                        self.has_traitors || sent.contains(&(message, from, location.is_leader));
                    let from_itself =
                        from == location.is_leader && Reach::of(location, message, true).itself;
                    from_itself || from_other && !(from && location.is_leader)
                };
                events.extend(comes(true).then_some(Event::FromLeader(message)));
                events.extend(
                    (comes(false) && !info.is_leader_only).then_some(Event::FromFollower(message)),
                );
            }
            if let Some(event) =
                events.iter().find(|it| location.rules.iter().all(|rule| rule.0 != **it))
            {
                return Err(format!("location {at} has no rule for {event:?}"));
            }
        }
        Ok(())
    }

    /// Returns the number of correct processes at some locations, and if `counts_crashed` also of
    /// those that have crashed there.
    fn at(&self, counts_crashed: bool, locations: impl IntoIterator<Item = usize>) -> Expression {
        let has_crashed = counts_crashed && self.certificate.theorem.faults == FaultKind::Crash;
        total(locations.into_iter().flat_map(|at| {
            [Some('k'), has_crashed.then_some('d')]
                .into_iter()
                .flatten()
                .map(move |it| indexed(it, at))
        }))
    }

    fn count(&self, counts_crashed: bool, is_selected: &dyn Fn(&Location) -> bool) -> Expression {
        self.at(
            counts_crashed,
            (0..self.body.locations.len()).filter(|at| is_selected(&self.body.locations[*at])),
        )
    }

    fn facts(&self) -> Vec<Expression> {
        let (faults, t, all) =
            (self.certificate.theorem.faults, || named('t'), 0..self.body.locations.len());
        let leaders = || self.count(true, &|it| it.is_leader);
        let mut facts = vec![le(number(0), t()), le(t(), named('f') * (faults != FaultKind::None))];
        facts
            .extend([le(leaders(), number(1)), le(number(1), leaders() + t() * self.has_traitors)]);
        facts.extend(eq(self.count(false, &|_| true) + t(), named('n')));
        if faults == FaultKind::Crash {
            facts.extend(eq(total(all.clone().map(|at| indexed('d', at))), t()));
        }
        facts
            .extend(all.flat_map(|at| ['k', 'd'].map(|letter| le(number(0), indexed(letter, at)))));
        facts
    }

    /// Returns whether only a complete run can violate a requirement, and how.
    fn violations(&self, name: &str) -> Option<(bool, Violations)> {
        let automaton = &self.certificate.automaton;
        let (arity, is_complete) = match (automaton.problem.as_str(), name) {
            ("multicast", "no-duplication") => (0, false),
            ("multicast", "totality") => (0, true),
            ("multicast", "integrity") => (1, false),
            ("multicast", "validity" | "agreement" | "uniform-agreement") => (1, true),
            ("multicast", "consistency") => (2, false),
            ("consensus", "weak-integrity" | "validity-proposed") => (1, false),
            ("consensus", "agreement" | "integrity" | "validity-all") => (2, false),
            ("consensus" | "atomic-commitment", "uniform-agreement") => (2, false),
            ("consensus" | "atomic-commitment", "irrevocability") => (0, false),
            ("consensus" | "atomic-commitment", "termination") => (0, true),
            ("atomic-commitment", "commit-validity") if !self.has_traitors => (0, false),
            _ => return None,
        };
        let decided = self.body.locations.iter().flat_map(outputs);
        let values: BTreeSet<u16> = (0..automaton.values.len() as u16).chain(decided).collect();
        let mut tuples = vec![Vec::new()];
        for _ in 0..arity {
            tuples = tuples
                .iter()
                .flat_map(|it| values.iter().map(move |v| [&it[..], &[*v]].concat()))
                .collect();
        }
        let is_ordered = matches!(name, "integrity" | "validity-all");
        tuples.retain(|it| it.len() < 2 || it[0] < it[1] || is_ordered && it[0] > it[1]);
        Some((
            is_complete,
            tuples.into_iter().map(|it| (it.clone(), self.violation(name, &it))).collect(),
        ))
    }

    /// Returns what is true if a requirement is violated with these values.
    fn violation(&self, name: &str, values: &[u16]) -> Vec<Expression> {
        let some = |counts_crashed, is: &dyn Fn(&Location) -> bool| {
            le(number(1), self.count(counts_crashed, is))
        };
        let none = |counts_crashed, is: &dyn Fn(&Location) -> bool| {
            le(self.count(counts_crashed, is), number(0))
        };
        let has_in = |value| move |it: &Location| inputs(it).contains(&value);
        let has_out = |value| move |it: &Location| outputs(it).contains(&value);
        let waits = some(false, &|it| outputs(it).is_empty());
        let of_all = matches!(name, "uniform-agreement" | "validity-all" | "validity-proposed");
        match (name, values) {
            ("no-duplication", _) => {
                vec![some(true, &|it| has_passed(it, Milestone::SecondOutput))]
            }
            ("totality", _) => vec![some(false, &|it| !outputs(it).is_empty()), waits],
            ("irrevocability", _) => vec![some(true, &|it| outputs(it).len() > 1)],
            ("termination", _) => vec![none(false, &|it| inputs(it).is_empty()), waits],
            ("commit-validity", _) => {
                vec![some(true, &has_out(1)), some(true, &|it| !has_in(1)(it))]
            }
            ("integrity", &[v]) => vec![
                some(true, &has_out(v)),
                none(true, &has_in(v)),
                some(true, &|it| it.is_leader),
            ],
            ("validity", &[v]) => vec![some(false, &|it| has_in(v)(it) && !has_out(v)(it))],
            ("agreement" | "uniform-agreement", &[v]) => {
                vec![some(of_all, &has_out(v)), some(false, &|it| !has_out(v)(it))]
            }
            (_, &[v]) => vec![some(false, &has_out(v)), none(of_all, &has_in(v))],
            ("integrity" | "validity-all", &[v, w]) => vec![
                some(false, &has_out(v)),
                none(of_all, &|it| inputs(it).iter().any(|it| *it != w)),
            ],
            _ => values.iter().map(|v| some(of_all, &has_out(*v))).collect(),
        }
    }

    /// Returns what is true when a process handles `event` at `from`, and is at `to` afterwards.
    /// Only traitors have sent the messages that `is_unsent` selects.
    fn arrivals(
        &self,
        (from, event, to): (&Location, Event, &Location),
        is_unsent: &dyn Fn(usize) -> bool,
        process: u32,
    ) -> Vec<Expression> {
        let honest = |message, role: bool| {
            let reaches = |it: &Location| {
                it.is_leader == role && Reach::of(it, message, true).other(from.is_leader)
            };
            // The process is one of those that are counted. Only a copy to itself can have come.
            let own = number(role == from.is_leader && Reach::of(from, message, true).itself)
                - number(reaches(to));
            (self.count(true, &reaches) + own) * !is_unsent(message)
        };
        let traitors = || named('t') * self.has_traitors;
        let lying_leader =
            || (number(1) - self.count(true, &|it| it.is_leader)) * self.has_traitors;
        let (trigger, sender) = match event {
            Event::FromLeader(it) => (Some(it), honest(it, true) + lying_leader()),
            Event::FromFollower(it) => (Some(it), honest(it, false) + traitors() - lying_leader()),
            _ => (None, number(1)),
        };
        let mut facts = vec![le(number(1), sender)];
        for &message in from.counted.iter().filter(|it| **it < self.body.messages.len()) {
            let count = || of_process('c', message, process);
            facts.push(le(number(trigger == Some(message)), count()));
            facts.push(le(count(), honest(message, false) + honest(message, true) + traitors()));
        }
        facts
    }

    fn first(&self, milestone: Milestone, process: u32) -> Option<Cases> {
        let locations = &self.body.locations;
        if has_passed(&locations[0], milestone) || has_passed(&locations[1], milestone) {
            return None;
        }
        let before = || locations.iter().filter(|it| !has_passed(it, milestone));
        let is_sent_before =
            |message: &usize| before().any(|it| has_passed(it, Milestone::Send(*message)));
        let sent_before: BTreeSet<usize> =
            (0..self.body.messages.len()).filter(is_sent_before).collect();
        let mut cases = BTreeSet::from([vec![le(
            self.count(true, &|it| has_passed(it, milestone)),
            number(0),
        )]]);
        for (from, (event, tree)) in
            before().flat_map(|from| from.rules.iter().map(move |it| (from, it)))
        {
            walk(tree, process, &[], &mut |to, known| {
                if has_passed(&locations[*to], milestone) {
                    let arrivals = self.arrivals(
                        (from, *event, &locations[*to]),
                        &|it| !sent_before.contains(&it),
                        process,
                    );
                    let is_there = le(number(1), self.at(true, self.later[*to].iter().copied()));
                    cases.insert([known, &arrivals, &[is_there]].concat());
                }
            });
        }
        Some(Vec::from_iter(cases).into())
    }

    fn last(&self, message: usize, group: &[usize], process: u32) -> Option<Cases> {
        let (info, locations) = (self.body.messages.get(message)?, &self.body.locations);
        // A copy is surely handled if its sender has sent nothing that could count instead.
        let sure = |it: &Location| {
            let is_rival = |other: usize| {
                other != message && self.body.messages[other].variant == info.variant
            };
            let has_rival = it
                .history
                .iter()
                .any(|it| matches!(it, Action::Send(other, _) if is_rival(*other)));
            if has_rival || info.is_leader_only && !it.is_leader {
                Reach::default()
            } else {
                Reach::of(it, message, false)
            }
        };
        let mut alike = BTreeMap::<_, BTreeSet<usize>>::new();
        for &at in group {
            let location = locations.get(at)?;
            alike.entry((location.is_leader, sure(location))).or_default().insert(at);
        }
        let mut cases =
            BTreeSet::from([vec![le(self.at(false, group.iter().copied()), number(0))]]);
        for ((is_leader, own), group) in alike {
            let senders = [false, true].map(|role| {
                let itself =
                    (number(own.itself) - number(own.other(is_leader))) * (role == is_leader);
                self.count(false, &|it| it.is_leader == role && sure(it).other(is_leader)) + itself
            });
            let all = || total(senders.clone());
            cases.insert(vec![le(all(), number(0))]);
            // The last copy comes no earlier than the process's own.
            for from in locations
                .iter()
                .filter(|it| !own.itself || has_passed(it, Milestone::Send(message)))
            {
                for (event, tree) in &from.rules {
                    let role = [Event::FromFollower(message), Event::FromLeader(message)]
                        .iter()
                        .position(|it| it == event);
                    let Some(role) = role else { continue };
                    walk(tree, process, &[], &mut |to, known| {
                        if !self.later[*to].is_disjoint(&group) {
                            let mut case =
                                [known, &[le(number(1), senders[role].clone())]].concat();
                            case.extend(self.arrivals(
                                (from, *event, &locations[*to]),
                                &|_| false,
                                process,
                            ));
                            let has_counted =
                                from.counted.contains(&message) && !info.may_be_uncounted;
                            case.extend(
                                has_counted.then(|| le(all(), of_process('c', message, process))),
                            );
                            cases.insert(case);
                        }
                    });
                }
            }
        }
        Some(Vec::from_iter(cases).into())
    }
}
