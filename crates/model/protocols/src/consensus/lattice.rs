//! Generalised lattice agreement: processes decide growing sets over a stream of proposed values.
//!
//! Problem: lattice agreement. Source: Di Luna, Anceaume, Querzoni 2020, without Byzantine faults;
//! repaired: Rodriguez 2026. Resilience: n > 2f crashes.
//!
//! In each round, a process discloses its new values to all, and then proposes the set of all
//! values that it knows. An acceptor stores the largest set that it has accepted, and accepts only
//! supersets of it. Two majorities intersect, so any two accepted sets are ordered by inclusion. A
//! rejected proposer learns the missing values and proposes again.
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
    Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, Group, Process,
    ProcessSet, ProofBounds, Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::LatticeAgreement;

use crate::quorum::majority;

rules! {
    DISCLOSE = "1a": "To begin a round, tell all which values you add in it. Pass on the values \
        that others add.";
    PROPOSE = "1b": "If n-f processes have said what they add, then propose the set of all known \
        values.";
    ACCEPT = "2a": "If a set contains the last set that you accepted, and each of its values was \
        added in some round, then accept it.";
    REFUSE = "2b": "If a set does not contain the last set that you accepted, then send back the \
        values that it lacks.";
    REFINE = "2c": "If your set was refused, and each value in the refusal is known to be added in \
        some round, then add those values and propose the new set.";
    DECIDE = "3": "If a majority has accepted your set, then decide it.";
}

mutants! {
    ONE_ROUND = "one-round" breaks ACCEPT: "looks only at sets whose values were all added in the \
        same round", "Di Luna, Anceaume, Querzoni 2020; found by Rodriguez 2026";
    ANY_SET = "accepts-any" breaks ACCEPT: "accepts a set that lacks values of the last one", "";
    TRUSTS_REFUSAL = "trusts-refusal" breaks REFINE: "adds the values of a refusal at once, \
        although a crash may have lost their disclosure", "";
    LAST_ARRIVED = "holds-last-arrived" breaks ACCEPT: "holds back only the proposal of a process \
        that arrived last, although it may be an older one", "";
}

/// The immutable configuration of lattice agreement.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The number of values that each process proposes, one after the other.
    pub proposals_per_process: u16,
}

/// A set of proposed values: an element of the lattice, which is ordered by inclusion.
pub type ValueSet = BTreeSet<Value>;

/// A message of lattice agreement.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Discloses the values that a process adds in a round.
    Disclose(u32, Process, ValueSet),
    /// A proposed set, with the sender's sequence number for the proposal.
    Propose(u32, ValueSet),
    /// Accepts the proposal with this sequence number.
    Accept(u32),
    /// Rejects the proposal with this sequence number, and reports the acceptor's set.
    Refuse(u32, ValueSet),
}

fn show(set: &ValueSet, name: &dyn Fn(Value) -> String) -> String {
    let values: Vec<String> = set.iter().map(|value| name(*value)).collect();
    format!("{{{}}}", values.join(", "))
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Disclose(round, origin, values) => {
                format!("{origin} adds {} in {round}", show(values, name))
            }
            Self::Propose(_, set) => format!("propose {}", show(set, name)),
            Self::Accept(_) => "accept".into(),
            Self::Refuse(_, set) => format!("refuse: {}", show(set, name)),
        }
    }
}

/// The phase of a proposer within a round of lattice agreement.
#[derive(Clone, Default, Data)]
pub enum ProposerPhase {
    /// The proposer has no round in progress.
    #[default]
    Idle,
    /// The proposer is waiting until n-f processes have disclosed the values that they add in this
    /// round.
    Disclosing,
    /// Waiting for a majority to accept the set. Holds the acceptors that have done so.
    Proposing(ValueSet, ProcessSet),
}

/// A process of lattice agreement, which is both proposer and acceptor.
#[derive(Clone, Default, Data)]
pub struct LatticeAgreementProcess {
    /// The proposer's current round of lattice agreement, from 1; 0 before the first.
    round: u32,
    stage: ProposerPhase,
    /// The local inputs to be disclosed in the next round.
    waiting: ValueSet,
    /// The values disclosed in each round, by process.
    disclosed: BTreeMap<u32, BTreeMap<Process, ValueSet>>,
    /// The number of proposals that this process has made, which is the sequence number of its
    /// latest one.
    number: u32,
    /// The acceptor's set: the values of all proposals that it has accepted or refused. It accepts
    /// only supersets of it.
    accepted: ValueSet,
    /// For each process, the newest of its proposals that are held back here because they contain a
    /// value not yet disclosed to this process.
    deferred_proposals: BTreeMap<Process, (u32, ValueSet)>,
    /// The rejections of the current proposal that contain a value not yet disclosed here.
    refusals: BTreeSet<ValueSet>,
}

type Cx<'a> = Context<'a, LatticeAgreementProcess>;

impl LatticeAgreementProcess {
    /// Starts the next round if this process has values to disclose or another process has started
    /// it.
    fn start_round(&mut self, cx: &mut Cx<'_>) {
        let next = self.round + 1;
        let needed = !self.waiting.is_empty() || self.disclosed.contains_key(&next);
        if self.stage == ProposerPhase::Idle && needed {
            cx.cite(DISCLOSE);
            self.round = next;
            self.stage = ProposerPhase::Disclosing;
            cx.broadcast(Message::Disclose(next, cx.me, core::mem::take(&mut self.waiting)));
        }
    }

    fn on_disclose(&mut self, (round, origin): (u32, Process), values: ValueSet, cx: &mut Cx<'_>) {
        let all = self.disclosed.entry(round).or_default();
        if all.contains_key(&origin) {
            return;
        }
        all.insert(origin, values.clone());
        if origin != cx.me {
            cx.cite(DISCLOSE);
            for other in cx.group.others(cx.me).filter(|other| *other != origin) {
                cx.send(other, Message::Disclose(round, origin, values.clone()));
            }
        }
        for (from, (number, set)) in core::mem::take(&mut self.deferred_proposals) {
            self.on_propose(from, number, set, cx);
        }
        self.refine(cx);
        self.start_round(cx);
        let all = &self.disclosed[&round];
        let enough = cx.group.size() - usize::from(cx.group.f);
        let ready = round == self.round && all.len() >= enough && all.contains_key(&cx.me);
        if ready && self.stage == ProposerPhase::Disclosing {
            let known = self.disclosed.values().flat_map(BTreeMap::values).flatten().copied();
            self.propose(known.collect(), cx);
        }
    }

    fn propose(&mut self, set: ValueSet, cx: &mut Cx<'_>) {
        cx.cite(PROPOSE);
        self.number += 1;
        self.refusals.clear();
        cx.broadcast(Message::Propose(self.number, set.clone()));
        self.stage = ProposerPhase::Proposing(set, ProcessSet::new());
    }

    /// Returns true if every value of the set has been disclosed to this process.
    fn is_disclosed(&self, set: &ValueSet, cx: &Cx<'_>) -> bool {
        let mut rounds =
            self.disclosed.values().map(|all| all.values().flatten().copied().collect());
        if cx.has_mutation(ONE_ROUND) {
            return rounds.any(|disclosed: ValueSet| set.is_subset(&disclosed));
        }
        let known: ValueSet = rounds.flat_map(|disclosed: ValueSet| disclosed).collect();
        set.is_subset(&known)
    }

    fn on_propose(&mut self, from: Process, number: u32, set: ValueSet, cx: &mut Cx<'_>) {
        if !self.is_disclosed(&set, cx) {
            // Links may reorder messages, and the proposer counts only answers to its newest set.
            let is_newest =
                self.deferred_proposals.get(&from).is_none_or(|(held, _)| *held < number);
            if is_newest || cx.has_mutation(LAST_ARRIVED) {
                self.deferred_proposals.insert(from, (number, set));
            }
            return;
        }
        if self.accepted.is_subset(&set) || cx.has_mutation(ANY_SET) {
            cx.cite(ACCEPT);
            self.accepted = set;
            return cx.send(from, Message::Accept(number));
        }
        cx.cite(REFUSE);
        self.accepted.extend(set);
        cx.send(from, Message::Refuse(number, self.accepted.clone()));
    }

    fn on_accept(&mut self, from: Process, cx: &mut Cx<'_>) {
        let ProposerPhase::Proposing(set, accepted_by) = &mut self.stage else { return };
        accepted_by.insert(from);
        if accepted_by.len() >= majority(cx.group) {
            cx.cite(DECIDE);
            cx.output(core::mem::take(set));
            self.stage = ProposerPhase::Idle;
            self.refusals.clear();
            self.start_round(cx);
        }
    }

    fn on_refuse(&mut self, more: ValueSet, cx: &mut Cx<'_>) {
        if matches!(self.stage, ProposerPhase::Proposing(..)) {
            self.refusals.insert(more);
            self.refine(cx);
        }
    }

    /// Re-proposes the current set joined with the set that some acceptor sent in its refusal, once
    /// all values of that refusal have been disclosed to this process.
    ///
    /// A correct acceptor has relayed each value of its refusal, so that refusal does not wait for
    /// ever.
    fn refine(&mut self, cx: &mut Cx<'_>) {
        let ProposerPhase::Proposing(set, _) = &self.stage else { return };
        let is_safe =
            |more: &&ValueSet| self.is_disclosed(more, cx) || cx.has_mutation(TRUSTS_REFUSAL);
        let Some(more) = self.refusals.iter().find(is_safe) else { return };
        cx.cite(REFINE);
        self.propose(set | more, cx);
    }
}

impl Protocol for LatticeAgreementProcess {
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
        self.start_round(cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Disclose(round, origin, values) => {
                self.on_disclose((round, origin), values, cx)
            }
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
            notes: "Unlike consensus, it needs neither bounded delays nor randomisation, because \
                the processes need not decide the same set. That is enough for counters, sets and \
                snapshots, where the order of updates does not matter.\n\n\
                With --set each=TIMES, each process proposes that many values in turn: first its \
                input, then the values that follow it.\n\n\
                The mutants trusts-refusal and holds-last-arrived were bugs of this \
                implementation. The Quint specification of the published repair has neither.",
            timing: Timing::Asynchronous,
            faults: Faults::Crash,
            proof: ProofBounds { rounds: 1, proposers: Some(2), ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch::NONE),
            bound: Bound::HALF,
            rounds: "3 delays, and 2 for each refusal",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2"])],
            ..Description::new("lattice-agreement")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["each"])?;
        let proposals_per_process = setup.number("each", 1, 1, 1 << 10)? as u16;
        Ok(Config { domain: setup.domain, proposals_per_process })
    }

    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        let size = setup.domain.size.max(1);
        let all = (0..config.proposals_per_process).flat_map(|time| {
            let next = |value: Value| Value((value.0 + time) % size);
            let requests = Request::at_start(inputs.iter().map(|input| input.map(next)));
            let at_ticks = u64::from(time) * setup.delay_ticks;
            requests.into_iter().map(move |one| Request { at_ticks, ..one })
        });
        all.collect()
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        Setup::DELAY_TICKS
            * (4 + 2 * u64::from(group.n))
            * 2
            * u64::from(config.proposals_per_process + 1)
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
