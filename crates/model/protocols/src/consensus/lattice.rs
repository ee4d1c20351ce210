//! Lattice agreement in rounds, for values that go on coming.
//!
//! Problem: lattice agreement. Source: Di Luna, Anceaume, Querzoni 2020, without liars; repaired:
//! Rodriguez 2026. Resilience: n > 2f crashes.
//!
//! A process tells all the value that it adds in a round, and then proposes the set of all values
//! that it knows. Acceptors keep the largest set that they accepted, and accept only sets that
//! contain it. Two majorities share an acceptor, so of two sets that are accepted one contains the
//! other. Whoever is refused learns what it lacks, and asks again.
//!
//! A proposal or a refusal is held back until each of its values was disclosed to the receiver.
//! The published error is in this check: it has to be made value by value. Termination needs the
//! check of refusals even without Byzantine faults. An acceptor that crashes may be the only
//! process that knows a value, and no correct acceptor would answer a proposal with that value.
//!
//! What differs: the source tolerates Byzantine faults, and discloses values by Byzantine reliable
//! broadcast. Here processes only crash, and each relays the disclosures that it receives.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Process, ProcessSet, Protocol,
    Request, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::LatticeAgreement;

use crate::ballot::majority;

rules! {
    DISCLOSE = "1a": "begin a round: tell all the values that are added in it; pass on what others \
        add";
    PROPOSE = "1b": "n-f processes have said what they add: propose the set of all known values";
    ACCEPT = "2a": "accept a set that contains the last one accepted, if each of its values was \
        added in some round";
    REFUSE = "2b": "otherwise send back what the set lacks";
    REFINE = "2c": "a set was refused: once each value of the refusal is known to be added in some \
        round, add what the set lacks, and propose the new one";
    DECIDE = "3": "a majority has accepted the set: decide it";
}

mutants! {
    ONE_ROUND = "one-round" breaks ACCEPT: "looks only at sets whose values were all added in the \
        same round", "Di Luna, Anceaume, Querzoni 2020; found by Rodriguez 2026";
    ANY_SET = "accepts-any" breaks ACCEPT: "accepts a set that lacks values of the last one", "";
    ANY_REFUSAL = "trusts-refusal" breaks REFINE: "adds the values of a refusal at once, although \
        a crash may have lost their disclosure", "";
    LAST_ARRIVED = "holds-last-arrived" breaks ACCEPT: "holds back only the proposal of a process \
        that arrived last, although it may be an older one", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The number of values that each process proposes, one after the other.
    pub times: u16,
}

/// A set of values.
pub type Set = BTreeSet<Value>;

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// What a process adds in a round.
    Add(u32, Process, Set),
    /// A proposal, with its number among those of the sender.
    Propose(u32, Set),
    /// That one is accepted.
    Accept(u32),
    /// It is refused, since the acceptor has this set.
    Refuse(u32, Set),
}

fn show(set: &Set, name: &dyn Fn(Value) -> String) -> String {
    let values: Vec<String> = set.iter().map(|value| name(*value)).collect();
    format!("{{{}}}", values.join(", "))
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Add(round, whose, values) => {
                format!("{whose} adds {} in {round}", show(values, name))
            }
            Self::Propose(_, set) => format!("propose {}", show(set, name)),
            Self::Accept(_) => "accept".into(),
            Self::Refuse(_, set) => format!("refuse: {}", show(set, name)),
        }
    }
}

/// What a process does in its round.
#[derive(Clone, Default, Data)]
pub enum Stage {
    /// Nothing: the round is over, or none has begun.
    #[default]
    Idle,
    /// It waits for what the others add.
    Adding,
    /// It proposes a set: who has accepted that.
    Proposing(Set, ProcessSet),
}

/// Proposer and acceptor in one.
#[derive(Clone, Default, Data)]
pub struct Lattice {
    /// The round, from 1.
    round: u32,
    stage: Stage,
    /// The own values that wait for the next round.
    waiting: Set,
    /// What was added in each round, by process.
    added: BTreeMap<u32, BTreeMap<Process, Set>>,
    /// The number of proposals so far.
    number: u32,
    /// The last set accepted.
    accepted: Set,
    /// The newest proposal of each process with a value that is not known yet.
    later: BTreeMap<Process, (u32, Set)>,
    /// The refusals of the current proposal that have a value that is not known yet.
    refusals: BTreeSet<Set>,
}

type Cx<'a> = Context<'a, Lattice>;

impl Lattice {
    /// Begins the next round if there is something to add, or another process has begun it.
    fn begin(&mut self, cx: &mut Cx<'_>) {
        let next = self.round + 1;
        let called = !self.waiting.is_empty() || self.added.contains_key(&next);
        if self.stage == Stage::Idle && called {
            cx.cite(DISCLOSE);
            self.round = next;
            self.stage = Stage::Adding;
            cx.broadcast(Message::Add(next, cx.me, core::mem::take(&mut self.waiting)));
        }
    }

    fn on_add(&mut self, (round, whose): (u32, Process), values: Set, cx: &mut Cx<'_>) {
        let all = self.added.entry(round).or_default();
        if all.contains_key(&whose) {
            return;
        }
        all.insert(whose, values.clone());
        if whose != cx.me {
            cx.cite(DISCLOSE);
            for other in cx.group.others(cx.me).filter(|other| *other != whose) {
                cx.send(other, Message::Add(round, whose, values.clone()));
            }
        }
        for (from, (number, set)) in core::mem::take(&mut self.later) {
            self.on_propose(from, number, set, cx);
        }
        self.refine(cx);
        self.begin(cx);
        let all = &self.added[&round];
        let enough = cx.group.size() - usize::from(cx.group.f);
        let ready = round == self.round && all.len() >= enough && all.contains_key(&cx.me);
        if ready && self.stage == Stage::Adding {
            let known = self.added.values().flat_map(BTreeMap::values).flatten().copied();
            self.propose(known.collect(), cx);
        }
    }

    fn propose(&mut self, set: Set, cx: &mut Cx<'_>) {
        cx.cite(PROPOSE);
        self.number += 1;
        self.refusals.clear();
        cx.broadcast(Message::Propose(self.number, set.clone()));
        self.stage = Stage::Proposing(set, ProcessSet::new());
    }

    /// True if nobody can have invented a value of the set.
    fn is_known(&self, set: &Set, cx: &Cx<'_>) -> bool {
        let mut rounds = self.added.values().map(|all| all.values().flatten().copied().collect());
        if cx.is_flawed(ONE_ROUND) {
            return rounds.any(|added: Set| set.is_subset(&added));
        }
        let known: Set = rounds.flat_map(|added: Set| added).collect();
        set.is_subset(&known)
    }

    fn on_propose(&mut self, from: Process, number: u32, set: Set, cx: &mut Cx<'_>) {
        if !self.is_known(&set, cx) {
            // Links may reorder messages, and the proposer counts only answers to its newest set.
            let is_newest = self.later.get(&from).is_none_or(|(held, _)| *held < number);
            if is_newest || cx.is_flawed(LAST_ARRIVED) {
                self.later.insert(from, (number, set));
            }
            return;
        }
        if self.accepted.is_subset(&set) || cx.is_flawed(ANY_SET) {
            cx.cite(ACCEPT);
            self.accepted = set;
            return cx.send(from, Message::Accept(number));
        }
        cx.cite(REFUSE);
        self.accepted.extend(set);
        cx.send(from, Message::Refuse(number, self.accepted.clone()));
    }

    fn on_accept(&mut self, from: Process, cx: &mut Cx<'_>) {
        let Stage::Proposing(set, accepted_by) = &mut self.stage else { return };
        accepted_by.insert(from);
        if accepted_by.len() >= majority(cx.group) {
            cx.cite(DECIDE);
            cx.output(core::mem::take(set));
            self.stage = Stage::Idle;
            self.refusals.clear();
            self.begin(cx);
        }
    }

    fn on_refuse(&mut self, more: Set, cx: &mut Cx<'_>) {
        if matches!(self.stage, Stage::Proposing(..)) {
            self.refusals.insert(more);
            self.refine(cx);
        }
    }

    /// Proposes a larger set if all values of some refusal are known.
    ///
    /// A correct acceptor has relayed each value of its refusal, so that refusal does not wait for
    /// ever.
    fn refine(&mut self, cx: &mut Cx<'_>) {
        let Stage::Proposing(set, _) = &self.stage else { return };
        let is_safe = |more: &&Set| self.is_known(more, cx) || cx.is_flawed(ANY_REFUSAL);
        let Some(more) = self.refusals.iter().find(is_safe) else { return };
        cx.cite(REFINE);
        self.propose(set | more, cx);
    }
}

impl Protocol for Lattice {
    type Problem = LatticeAgreement;
    type Config = Config;
    type Message = Message;
    type Timer = Infallible;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round
    }

    fn start(_: &mut Cx<'_>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.waiting.insert(value);
        self.begin(cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Add(round, whose, values) => self.on_add((round, whose), values, cx),
            Message::Propose(number, set) => self.on_propose(from, number, set, cx),
            Message::Accept(number) if number == self.number => self.on_accept(from, cx),
            Message::Refuse(number, set) if number == self.number => self.on_refuse(set, cx),
            Message::Accept(_) | Message::Refuse(..) => {}
        }
    }

    fn on_timer(&mut self, never: Infallible, _: &mut Cx<'_>) {
        match never {}
    }

    fn describe() -> Description {
        Description {
            aliases: &["generalized-lattice-agreement"],
            title: "decide growing sets, of which one always contains the other",
            source: "Di Luna, Anceaume, Querzoni 2020; repaired: Rodriguez 2026",
            notes: "It needs no bound on delays and no luck, although consensus does: the \
                processes need not decide the same. That is enough for counters, sets and \
                snapshots, where the order of changes does not matter. With --set each=TIMES each \
                process proposes as many values, one after the other: its input first, then the \
                values that follow it. The mutants trusts-refusal and holds-last-arrived were \
                errors of this implementation. The Quint specification of the published repair has \
                neither.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            default_search: Some(Search::NONE),
            bound: Bound::HALF,
            rounds: "3 delays, and 2 for each refusal",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("lattice-agreement")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[], &["each"])?;
        let times = setup.number("each", 1, 1, 1 << 10)? as u16;
        Ok(Config { domain: setup.domain, times })
    }

    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        let size = setup.domain.size.max(1);
        let all = (0..config.times).flat_map(|time| {
            let next = |value: Value| Value((value.0 + time) % size);
            let asked = Request::at_once(inputs.iter().map(|input| input.map(next)));
            let at_ticks = u64::from(time) * setup.delay_ticks;
            asked.into_iter().map(move |one| Request { at_ticks, ..one })
        });
        all.collect()
    }

    fn calm_ticks(group: Group, config: &Config) -> u64 {
        Setup::DELAY_TICKS * (4 + 2 * u64::from(group.n)) * 2 * u64::from(config.times + 1)
    }
}

fn claims() -> Vec<Claim> {
    let claim = |requirement, bound| {
        Claim::new(requirement, Faults::Crash, bound).timed(Timing::Asynchronous)
    };
    let safe = ["comparability", "stability", "validity-proposed"];
    let safe = safe.map(|requirement| claim(requirement, Bound::ANY));
    let decided = claim("termination", Bound::HALF).breaks(&[(2, 1)]);
    safe.into_iter().chain([decided]).collect()
}
