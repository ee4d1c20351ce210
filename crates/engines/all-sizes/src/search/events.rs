//! The proof for an event-driven protocol: count what has ever been sent.
//!
//! One formula describes the end of every finite run by the number of processes at each location.
//! Whatever was done at all, somebody did first, and for a reason. If the run is complete, every
//! correct process has also handled the last copy of every message.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::{
    Action, Automaton, Event, EventAutomaton, Location, Recipients, Unknown,
};
use quorate_threshold::theorem::{FaultKind, Theorem};

use super::formula::{
    Atom, Formula, Guard, Sum, at_least, at_most, equal, global, guard_atoms, paths, variable,
};
use super::queries::{Queries, Stopped};
use super::solver::Solver;
use crate::certificate::{Clause, Milestone, Query};

/// Returns true if only a complete run can violate a requirement of this problem.
fn is_liveness(problem: &str, requirement: &str) -> bool {
    match problem {
        "multicast" => {
            matches!(requirement, "validity" | "agreement" | "uniform-agreement" | "totality")
        }
        _ => requirement == "termination",
    }
}

pub(super) fn is_covered(problem: &str, theorem: &Theorem, requirement: &str) -> bool {
    let is_known = match (problem, requirement) {
        ("multicast" | "consensus" | "atomic-commitment", _)
            if is_liveness(problem, requirement) =>
        {
            !theorem.has_losses && !theorem.has_restarts
        }
        ("multicast", name) => matches!(name, "no-duplication" | "integrity" | "consistency"),
        ("consensus" | "atomic-commitment", "uniform-agreement" | "irrevocability") => true,
        ("consensus", "agreement" | "integrity" | "weak-integrity") => true,
        ("consensus", "validity-all" | "validity-proposed") => true,
        // The vote of a traitor is not known.
        ("atomic-commitment", "commit-validity") => theorem.faults != FaultKind::Byzantine,
        _ => false,
    };
    is_known && !(problem == "multicast" && theorem.has_restarts)
}

/// Returns the milestones that a process at this location has passed.
pub(crate) fn milestones(location: &Location) -> BTreeSet<Milestone> {
    let all = location.history.iter().filter_map(|action| match *action {
        Action::Input(_) => None,
        Action::Send(message, _) => Some(Milestone::Send(message)),
        Action::Output(value) => Some(Milestone::Output(value)),
        Action::SecondOutput => Some(Milestone::SecondOutput),
    });
    all.collect()
}

/// One path through the handler of one event.
pub(crate) struct Rule<'a> {
    pub(crate) from: usize,
    pub(crate) event: Event,
    pub(crate) guard: Guard<'a>,
    pub(crate) to: usize,
}

pub(crate) fn rules(body: &EventAutomaton) -> Vec<Rule<'_>> {
    let mut rules = Vec::new();
    for (from, location) in body.locations.iter().enumerate() {
        for (event, tree) in &location.rules {
            rules.extend(paths(tree).into_iter().map(|(guard, to)| Rule {
                from,
                event: *event,
                guard,
                to: *to,
            }));
        }
    }
    rules
}

fn has_sent(location: &Location, message: usize, recipients: &[Recipients]) -> bool {
    recipients.iter().any(|to| location.history.contains(&Action::Send(message, *to)))
}

/// Returns true if a process at this location has surely sent a message to every other process with
/// the role `is_leader`.
fn reaches_others(location: &Location, message: usize, is_leader: bool) -> bool {
    has_sent(location, message, &[Recipients::All, Recipients::Others])
        || is_leader && has_sent(location, message, &[Recipients::Leader])
}

fn reaches_itself(location: &Location, message: usize) -> bool {
    has_sent(location, message, &[Recipients::All, Recipients::Me])
        || location.is_leader && has_sent(location, message, &[Recipients::Leader])
}

/// Returns true if a process at this location has sent a message to somebody that it cannot name.
fn has_replied(location: &Location, message: usize) -> bool {
    has_sent(location, message, &[Recipients::Sender])
}

/// The numbers of processes at the locations of an automaton.
#[derive(Clone, Copy)]
struct Counters<'a> {
    locations: &'a [Location],
    faults: FaultKind,
}

impl Counters<'_> {
    /// Returns the number of processes at a location, including those that have crashed there.
    fn at(self, at: usize) -> Sum {
        variable('k', at, 0) + variable('d', at, 0) * i64::from(self.faults == FaultKind::Crash)
    }

    fn select(self, is_selected: impl Fn(&Location) -> bool) -> impl Iterator<Item = usize> {
        (0..self.locations.len()).filter(move |at| is_selected(&self.locations[*at]))
    }

    /// Returns the number of processes that follow the protocol and are at the selected locations.
    fn honest(self, is_selected: impl Fn(&Location) -> bool) -> Sum {
        self.select(is_selected).map(|at| self.at(at)).sum()
    }

    fn correct(self, is_selected: impl Fn(&Location) -> bool) -> Sum {
        self.select(is_selected).map(|at| variable('k', at, 0)).sum()
    }

    fn traitors(self) -> Sum {
        global('t') * i64::from(self.faults == FaultKind::Byzantine)
    }

    /// Returns 1 if the leader is a traitor, and otherwise 0.
    fn lying_leader(self) -> Sum {
        (Sum::from(1) - self.honest(|it| it.is_leader))
            * i64::from(self.faults == FaultKind::Byzantine)
    }

    fn facts(self) -> Vec<Atom> {
        let (t, all) = (global('t'), 0..self.locations.len());
        let tolerated = global('f') * i64::from(self.faults != FaultKind::None);
        let mut facts: Vec<Atom> =
            all.clone().map(|at| at_least(variable('k', at, 0), 0)).collect();
        if self.faults == FaultKind::Crash {
            facts.extend(all.clone().map(|at| at_least(variable('d', at, 0), 0)));
            facts.extend(equal(all.map(|at| variable('d', at, 0)).sum::<Sum>(), &t));
        }
        let leaders = self.honest(|it| it.is_leader);
        facts.extend([at_most(&leaders, 1), at_least(leaders + self.traitors(), 1)]);
        facts.extend(equal(self.correct(|_| true), global('n') - &t));
        facts.extend([at_least(&t, 0), at_most(t, tolerated)]);
        facts
    }

    /// Returns the ways to violate a requirement, each with the values that it speaks of.
    fn violations(self, automaton: &Automaton, requirement: &str) -> Vec<(Vec<u16>, Vec<Atom>)> {
        let outputs =
            |it: &Location| it.history.iter().filter(|it| matches!(it, Action::Output(_))).count();
        let out = |v: u16| move |it: &Location| it.history.contains(&Action::Output(v));
        let input = |v: u16| move |it: &Location| it.history.contains(&Action::Input(v));
        let other_input = |it: &Location, v: Option<u16>| {
            it.history.iter().any(|it| matches!(it, Action::Input(w) if Some(*w) != v))
        };
        let (some, none) = (|sum: Sum| at_least(sum, 1), |sum: Sum| at_most(sum, 0));
        let mut values: BTreeSet<u16> = (0..automaton.values.len() as u16).collect();
        let actions = self.locations.iter().flat_map(|it| &it.history);
        values.extend(
            actions.filter_map(|it| if let Action::Output(v) = it { Some(*v) } else { None }),
        );
        let one = |atoms: Vec<Atom>| vec![(Vec::new(), atoms)];
        let each = |atoms: &dyn Fn(u16) -> Vec<Atom>| {
            values.iter().map(|v| (vec![*v], atoms(*v))).collect()
        };
        let pairs = |is_ordered: bool, atoms: &dyn Fn(u16, u16) -> Vec<Atom>| {
            let all = values.iter().flat_map(|v| values.iter().map(move |w| (*v, *w)));
            all.filter(|(v, w)| v < w || is_ordered && v > w)
                .map(|(v, w)| (vec![v, w], atoms(v, w)))
                .collect()
        };
        let (correct, honest) = (
            |it: &dyn Fn(&Location) -> bool| self.correct(it),
            |it: &dyn Fn(&Location) -> bool| self.honest(it),
        );
        let is_uniform =
            matches!(requirement, "uniform-agreement" | "validity-all" | "validity-proposed");
        let counted =
            |it: &dyn Fn(&Location) -> bool| if is_uniform { honest(it) } else { correct(it) };
        match (automaton.problem == "multicast", requirement) {
            (_, "no-duplication") => {
                one(vec![some(honest(&|it| it.history.contains(&Action::SecondOutput)))])
            }
            (true, "integrity") => each(&|v| {
                vec![
                    some(honest(&out(v))),
                    some(honest(&|it| it.is_leader)),
                    none(honest(&input(v))),
                ]
            }),
            (_, "validity") => each(&|v| vec![some(correct(&|it| input(v)(it) && !out(v)(it)))]),
            (true, "agreement" | "uniform-agreement") => {
                each(&|v| vec![some(counted(&out(v))), some(correct(&|it| !out(v)(it)))])
            }
            (_, "totality") => one(vec![
                some(correct(&|it| outputs(it) > 0)),
                some(correct(&|it| outputs(it) == 0)),
            ]),
            (_, "consistency" | "agreement" | "uniform-agreement") => {
                pairs(false, &|v, w| vec![some(counted(&out(v))), some(counted(&out(w)))])
            }
            (_, "irrevocability") => one(vec![some(honest(&|it| outputs(it) > 1))]),
            (_, "commit-validity") => {
                one(vec![some(honest(&out(1))), some(honest(&|it| !input(1)(it)))])
            }
            (_, "validity-proposed" | "weak-integrity") => {
                each(&|v| vec![some(correct(&out(v))), none(counted(&input(v)))])
            }
            (_, "validity-all" | "integrity") => pairs(true, &|v, w| {
                vec![some(correct(&out(v))), none(counted(&|it| other_input(it, Some(w))))]
            }),
            _ => one(vec![
                none(correct(&|it| !other_input(it, None))),
                some(correct(&|it| outputs(it) == 0)),
            ]),
        }
    }
}

/// Builds the disjunctions of an automaton.
struct Builder<'a> {
    automaton: &'a Automaton,
    body: &'a EventAutomaton,
    counters: Counters<'a>,
    rules: Vec<Rule<'a>>,
    /// For each location, those that can be reached from it, including itself.
    later: Vec<BTreeSet<usize>>,
}

impl<'a> Builder<'a> {
    fn new(automaton: &'a Automaton, body: &'a EventAutomaton, faults: FaultKind) -> Self {
        let rules = rules(body);
        let mut next = vec![BTreeSet::<usize>::new(); body.locations.len()];
        rules.iter().for_each(|rule| next[rule.from].extend([rule.to]));
        let reachable = |start: usize| {
            let (mut seen, mut pending) = (BTreeSet::from([start]), vec![start]);
            while let Some(at) = pending.pop() {
                pending.extend(next[at].iter().filter(|next| seen.insert(**next)));
            }
            seen
        };
        let later = (0..body.locations.len()).map(reachable).collect();
        Self {
            automaton,
            body,
            counters: Counters { locations: &body.locations, faults },
            rules,
            later,
        }
    }

    /// Returns the message that a rule handles, and whether the leader sent it.
    fn trigger(rule: &Rule<'_>) -> Option<(usize, bool)> {
        match rule.event {
            Event::FromLeader(message) => Some((message, true)),
            Event::FromFollower(message) => Some((message, false)),
            _ => None,
        }
    }

    /// Returns what is true if a process applies a rule while no process but a traitor has sent one
    /// of the messages `unsent`.
    fn is_enabled(&self, rule: &Rule<'_>, unsent: &BTreeSet<usize>, process: u32) -> Vec<Atom> {
        let (from, to) = (&self.body.locations[rule.from], &self.body.locations[rule.to]);
        let may_reach = |it: &Location, message| {
            reaches_others(it, message, from.is_leader) || has_replied(it, message)
        };
        // The process itself is among those that are counted, but its own copy may not have come.
        let senders = |message, roles: &[bool]| {
            let own = Sum::from(reaches_itself(from, message) || has_replied(from, message))
                - may_reach(to, message);
            let all =
                self.counters.honest(|it| roles.contains(&it.is_leader) && may_reach(it, message));
            (all + own * i64::from(roles.contains(&from.is_leader)))
                * i64::from(!unsent.contains(&message))
        };
        let mut atoms = guard_atoms(self.automaton, &rule.guard, process);
        let terms = atoms.iter().flat_map(|atom| &atom.0.0).filter(|(name, _)| name.letter == 'c');
        let counted: BTreeSet<usize> = terms.map(|(name, _)| name.index as usize).collect();
        for &message in &counted {
            let count = variable('c', message, process);
            let is_trigger = Self::trigger(rule).is_some_and(|it| it.0 == message)
                && from.counted.contains(&message);
            let most = senders(message, &[false, true]) + self.counters.traitors();
            // A trigger that nobody can have sent makes a false inequality, which drops the case.
            atoms.extend(Some(at_least(&most, is_trigger)).filter(|it| it.0.0.is_empty()));
            atoms.extend([at_least(&count, is_trigger), at_most(count, most)]);
        }
        // If the message is counted, its count already says that somebody has sent it.
        let uncounted = Self::trigger(rule).filter(|(message, _)| !counted.contains(message));
        atoms.extend(uncounted.map(|(message, is_leader)| {
            let leader = self.counters.lying_leader();
            let traitors = if is_leader { leader } else { self.counters.traitors() - leader };
            at_least(senders(message, &[is_leader]) + traitors, 1)
        }));
        atoms
    }

    /// Returns a key that is equal for rules for which `is_enabled` says the same.
    fn signature(&self, rule: &Rule<'a>) -> (Event, Guard<'a>, Vec<bool>) {
        let (from, to) = (&self.body.locations[rule.from], &self.body.locations[rule.to]);
        let is_quotient = |it: &(Unknown, i64)| matches!(it.0, Unknown::Quotient(_));
        let terms = || rule.guard.iter().flat_map(|(test, _)| &test.terms);
        let is_read = |message: &usize| {
            Self::trigger(rule).is_some_and(|it| it.0 == *message)
                || terms().any(|it| it.0 == Unknown::Count(*message) || is_quotient(it))
        };
        let own = (0..self.body.messages.len()).filter(is_read).flat_map(|message| {
            let sent_before = reaches_itself(from, message) || has_replied(from, message);
            let sent_after =
                reaches_others(to, message, from.is_leader) || has_replied(to, message);
            [sent_before, sent_after, from.counted.contains(&message)]
        });
        (rule.event, rule.guard.clone(), own.chain([from.is_leader]).collect())
    }

    /// Adds for each milestone that nobody has passed it, or somebody was the first.
    fn add_firsts(&self, formula: &mut Formula) {
        let passed: Vec<BTreeSet<Milestone>> = self.body.locations.iter().map(milestones).collect();
        for milestone in passed.iter().flatten().collect::<BTreeSet<_>>() {
            // A process that starts with it has had no reason.
            if passed[..2].iter().any(|initial| initial.contains(milestone)) {
                continue;
            }
            let implies = |message: &usize| {
                passed
                    .iter()
                    .all(|it| it.contains(milestone) || !it.contains(&Milestone::Send(*message)))
            };
            let unsent = (0..self.body.messages.len()).filter(implies).collect();
            let mut ways = BTreeMap::new();
            for rule in self.rules.iter().filter(|it| {
                !passed[it.from].contains(milestone) && passed[it.to].contains(milestone)
            }) {
                ways.entry(self.signature(rule))
                    .or_insert((rule, BTreeSet::<usize>::new()))
                    .1
                    .extend(&self.later[rule.to]);
            }
            let process = formula.disjunctions.len() as u32 + 1;
            let mut cases = vec![vec![at_most(
                self.counters.honest(|it| milestones(it).contains(milestone)),
                0,
            )]];
            let mut reasons = BTreeMap::<_, BTreeSet<usize>>::new();
            for (rule, later) in ways.into_values() {
                reasons.entry(self.is_enabled(rule, &unsent, process)).or_default().extend(later);
            }
            cases.extend(reasons.into_iter().map(|(atoms, later)| {
                let is_there =
                    at_least(later.into_iter().map(|at| self.counters.at(at)).sum::<Sum>(), 1);
                [atoms, vec![is_there]].concat()
            }));
            formula.either(Clause::First(*milestone), process, cases);
        }
    }

    /// Returns true if no receiver drops this message of a process at this location. One would if
    /// it had counted another message of the same variant.
    fn is_surely_handled(&self, location: &Location, message: usize) -> bool {
        let is_rival = |other: usize| {
            other != message
                && self.body.messages[other].variant == self.body.messages[message].variant
        };
        let has_rival = location
            .history
            .iter()
            .any(|it| matches!(it, Action::Send(other, _) if is_rival(*other)));
        !has_rival && (location.is_leader || !self.body.messages[message].is_leader_only)
    }

    /// Adds that every correct process has handled the last copy of a message.
    fn add_last(&self, message: usize, formula: &mut Formula) {
        let locations = &self.body.locations;
        let mut kinds = BTreeMap::<_, Vec<&Rule<'_>>>::new();
        for rule in
            self.rules.iter().filter(|it| Self::trigger(it).is_some_and(|it| it.0 == message))
        {
            kinds.entry(self.signature(rule)).or_default().push(rule);
        }
        let kinds: Vec<Vec<&Rule<'_>>> = kinds.into_values().collect();
        let mut groups = BTreeMap::<_, Vec<usize>>::new();
        for (at, location) in locations.iter().enumerate() {
            let is_sure = self.is_surely_handled(location, message);
            let has_own = is_sure && reaches_itself(location, message);
            let is_sender = is_sure && reaches_others(location, message, location.is_leader);
            let leads_here = |rule: &&Rule<'_>| {
                let has_sent =
                    || milestones(&locations[rule.from]).contains(&Milestone::Send(message));
                self.later[rule.to].contains(&at) && (!has_own || has_sent())
            };
            let ways: Vec<usize> =
                (0..kinds.len()).filter(|kind| kinds[*kind].iter().any(leads_here)).collect();
            let own = i64::from(has_own) - i64::from(is_sender);
            groups.entry((location.is_leader, own, ways)).or_default().push(at);
        }
        let cases = |(is_leader, own, ways): &(bool, i64, Vec<usize>), process| {
            self.last_cases(
                message,
                *is_leader,
                *own,
                ways.iter().map(|kind| kinds[*kind][0]),
                process,
            )
        };
        let mut merged = BTreeMap::<_, (_, Vec<usize>)>::new();
        for (key, group) in &groups {
            merged.entry(cases(key, 1)).or_insert((key, Vec::new())).1.extend(group);
        }
        for (key, group) in merged.into_values() {
            let process = formula.disjunctions.len() as u32 + 1;
            let nobody = at_most(group.iter().map(|at| variable('k', *at, 0)).sum::<Sum>(), 0);
            let cases = [vec![nobody]].into_iter().chain(cases(key, process)).collect();
            formula.either(Clause::Last(message, group), process, cases);
        }
    }

    /// Returns the cases for a process with the role `is_leader`: no copy of the message must come,
    /// or it applied one of the rules to the last. `own` corrects the number of copies for its own.
    fn last_cases<'r>(
        &self,
        message: usize,
        is_leader: bool,
        own: i64,
        rules: impl Iterator<Item = &'r Rule<'r>>,
        process: u32,
    ) -> BTreeSet<Vec<Atom>> {
        let senders = |role: bool| {
            let is_sender = |it: &Location| {
                self.is_surely_handled(it, message) && reaches_others(it, message, is_leader)
            };
            self.counters.correct(|it| it.is_leader == role && is_sender(it))
                + own * i64::from(role == is_leader)
        };
        let all = senders(false) + senders(true);
        let ways = rules.map(|rule| {
            let is_counted = self.body.locations[rule.from].counted.contains(&message);
            let copies = match is_counted && !self.body.messages[message].may_be_uncounted {
                true => at_least(variable('c', message, process), &all),
                false => at_least(senders(rule.event == Event::FromLeader(message)), 1),
            };
            let mut case = self.is_enabled(rule, &BTreeSet::new(), process);
            case.push(copies);
            // A rule without a test applies to any copy.
            case.retain(|_| !rule.guard.is_empty());
            case
        });
        let ways: BTreeSet<Vec<Atom>> = ways.chain([vec![at_most(&all, 0)]]).collect();
        let implies = |strong: &[Atom], weak: &[Atom]| {
            weak.iter().all(|weak| strong.iter().any(|it| it.0.0 == weak.0.0 && it.0.1 >= weak.0.1))
        };
        // A case that implies another one adds nothing.
        let is_needed =
            |case: &&Vec<Atom>| !ways.iter().any(|it| implies(case, it) && !implies(it, case));
        ways.iter().filter(is_needed).cloned().collect()
    }
}

/// The formulas of all finite runs and of all complete ones. They do not depend on the sizes.
pub(super) struct EventFormulas {
    finite: Solver,
    complete: Solver,
}

impl EventFormulas {
    pub(super) fn new(automaton: &Automaton, body: &EventAutomaton, theorem: &Theorem) -> Self {
        let builder = Builder::new(automaton, body, theorem.faults);
        let mut formula = Formula::of(builder.counters.facts());
        builder.add_firsts(&mut formula);
        let finite = Solver::default().and(&formula);
        if theorem.requirements.iter().any(|name| is_liveness(&automaton.problem, name)) {
            (0..body.messages.len()).for_each(|message| builder.add_last(message, &mut formula));
        }
        Self { finite, complete: Solver::default().and(&formula) }
    }

    pub(super) fn prove(
        &self,
        automaton: &Automaton,
        body: &EventAutomaton,
        queries: &mut Queries<'_>,
    ) -> Result<(), Stopped> {
        let theorem = queries.theorem;
        let counters = Counters { locations: &body.locations, faults: theorem.faults };
        let sizes = Formula::of_sizes(&theorem.sizes);
        for name in &theorem.requirements {
            let runs =
                if is_liveness(&automaton.problem, name) { &self.complete } else { &self.finite };
            for (values, atoms) in counters.violations(automaton, name) {
                if queries.failed.contains(name) || queries.is_hopeless() {
                    break;
                }
                let mut violation = runs.and(&sizes).and(&Formula::of(atoms));
                if queries.is_possible(Query::Violation(name.clone(), values), &mut violation)? {
                    queries.fail(|it| it == name);
                }
            }
        }
        Ok(())
    }
}
