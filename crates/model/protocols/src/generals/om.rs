//! The oral messages algorithm OM(m): Byzantine generals without signatures.
//!
//! Problem: the Byzantine generals with up to f < n/3 traitors, synchronous, no signatures.
//! Source: Lamport, Shostak, Pease 1982, section 3; Coulouris et al. 2012, 15.5.3 for f = 1.
//!
//! The commander sends its order. Every lieutenant then acts as the commander of OM(m-1) to relay
//! what it received. Finally each lieutenant takes the majority of its own and the relayed values.
//!
//! What differs: the recursion is unrolled into rounds. Each value is labelled with the path of
//! processes that relayed it. All values of a round for one receiver travel in one message, which
//! is counted as the number of messages that the paper sends. As in the paper, and unlike in eig, a
//! lieutenant uses its own received value directly.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Figure, Group,
    Inbox, LieSpace, Message, Outgoing, Parameter, Process, Renamed, Renaming, Rounds, Setup,
    Value, View, mutants, rules,
};
use quorate_problems::Generals;

use crate::eig_tree::{EigPaths, EigTreeLevel, check_tree_size, level_lies, max_depth};
use crate::tally::majority;

rules! {
    ORDER = "1": "The commander sends its order to every lieutenant.";
    OBEY = "OM(0)": "If there is no round left to pass the order on, then a lieutenant uses the \
        order that it received, or retreat if none came.";
    RELAY = "2": "If rounds are left, then each lieutenant passes the order that it received on to \
        the others, as their commander.";
    GATHER = "3a": "A lieutenant notes the order that each other lieutenant has passed on. If none \
        came, then it notes retreat.";
    MAJORITY = "3b": "A lieutenant uses the majority of the noted orders and the order that it \
        received itself.";
    OWN_ORDER = "4": "The commander follows its own order.";
}

mutants! {
    TIE_COMMANDER = "tie-commander" breaks MAJORITY: "keeps the value that it received itself if \
        there is no majority", "";
    EARLY = "one-round-early" breaks RELAY: "obeys after f rounds", "";
    HEARSAY = "hearsay-only" breaks MAJORITY: "leaves what it received itself out of the \
        majority", "";
    LEFT_OUT = "missing-left-out" breaks GATHER: "leaves a missing value out of the majority, \
        instead of counting retreat", "";
}

/// The rule that picks a value when none has a majority.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum TieBreak {
    /// Break a tie by using the default order, RETREAT.
    Default,
    /// Break a tie by using the value received directly from the commander.
    Commander,
    /// Break a tie by using the median of the values, or the lower of the two middle values.
    Median,
}

/// The immutable configuration of the oral messages algorithm OM(m).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that the commander may give as its order.
    pub domain: Domain,
    /// The process that gives the order.
    pub commander: Process,
    /// The rule that picks a value when none has a majority.
    pub tie: TieBreak,
}

impl Config {
    /// Returns the set of relay paths (sequences of distinct processes) of the given length that
    /// start at the commander.
    fn paths(&self, group: Group, length: u16) -> EigPaths {
        EigPaths::new(group.n, Some(self.commander), length)
    }

    /// Returns the last round in which any process relays values: the maximum depth of the tree, or
    /// `last` if the run ends earlier.
    fn depth(&self, group: Group, last: u16) -> u16 {
        last.min(max_depth(group.n, Some(self.commander)))
    }
}

/// The state of one general in the oral messages algorithm OM(m).
#[derive(Clone, Data)]
pub struct OralMessages {
    /// The order that this general gives if it is the commander; `None` at a lieutenant.
    order: Option<Value>,
    /// The values received in each round. Round k has one value for each path of length k that does
    /// not contain this process.
    received: Vec<Arc<[Value]>>,
}

/// The values that a general sends in one round. In round k, there is one for each path of length
/// k-1 that does not contain the general.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed, Message))]
pub struct RelayedValues(EigTreeLevel);

impl Renamed for RelayedValues {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl Bits for RelayedValues {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.0.flip(bit, domain);
    }
}

impl Message for RelayedValues {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        self.0.label(name)
    }

    fn messages(&self, to: Process) -> u64 {
        self.0.paths.count_avoiding(to)
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        self.items(to) * u64::from(domain.width())
    }
}

/// Addresses `relay` to every other process for which it contains a value.
fn to_recipients(relay: RelayedValues, view: &View<'_, Config>) -> Outgoing<RelayedValues> {
    let others = view.group.others(view.me).filter(|to| relay.messages(*to) > 0);
    let list: Vec<(Process, RelayedValues)> = others.map(|to| (to, relay.clone())).collect();
    if list.is_empty() { Outgoing::Nothing } else { Outgoing::To(list) }
}

impl OralMessages {
    fn gather(&mut self, round: u16, inbox: &Inbox<'_, RelayedValues>, view: &View<'_, Config>) {
        // The last round is the innermost call of the recursion.
        if round == view.last {
            view.cite(OBEY);
        }
        if view.last > 1 {
            view.cite(GATHER);
        }
        let config = view.config;
        let before = config.paths(view.group, round - 1);
        let missing = match view.has_mutation(LEFT_OUT) {
            true => Value::BOTTOM,
            false => Value::DEFAULT,
        };
        let level = before.without(view.me).next_level(|path, j| {
            let relay = inbox.from(j);
            let value = relay.map(|relay| relay.0.value(before.without(j), path, config.domain));
            value.unwrap_or(missing)
        });
        let paths = config.paths(view.group, round).without(view.me);
        view.computed("tree", || paths.labelled(&level));
        self.received.push(level);
    }

    /// Resolves the tree of relayed values by recursive majority, from the leaves to the root.
    fn resolve(&self, view: &View<'_, Config>) -> Value {
        let Some((longest, shorter)) = self.received.split_last() else { return Value::DEFAULT };
        let mut values = longest.to_vec();
        for (at, level) in shorter.iter().enumerate().rev() {
            view.cite(MAJORITY);
            let length = at as u16 + 1;
            let paths = view.config.paths(view.group, length).without(view.me);
            if let [own] = **level {
                view.draw("majority", || majority_figure(own, &values, view));
            }
            let relayed = values.chunks(paths.branching(length).max(1));
            let pairs = level.iter().zip(relayed);
            values =
                pairs.map(|(own, relayed)| majority_or_tie_break(*own, relayed, view)).collect();
        }
        values.first().copied().unwrap_or(Value::DEFAULT)
    }

    /// Draws the majorities below a path, which has this `index` among those of its length.
    fn tree(&self, path: &[Process], index: usize, view: &View<'_, Config>) -> (Value, Figure) {
        let own = self.received[path.len() - 1].get(index).copied().unwrap_or(Value::DEFAULT);
        let node = |value: Value, children| {
            Figure::Tree(format!("{}: {}", path[path.len() - 1], value.marked()), children)
        };
        if path.len() == self.received.len() {
            return (own, node(own, Vec::new()));
        }
        let others = Vec::from_iter(view.group.others(view.me).filter(|it| !path.contains(it)));
        let below = |(at, next): (usize, &Process)| self.tree(&[path, &[*next]].concat(), at, view);
        let (values, mut children): (Vec<_>, Vec<_>) =
            (index * others.len()..).zip(&others).map(below).unzip();
        children.insert(0, node(own, Vec::new()));
        let value = majority_or_tie_break(own, &values, view);
        (value, node(value, children))
    }
}

/// The most leaves of a tree that is drawn.
const DRAWN_LEAVES_MAX: usize = 40;

fn majority_figure(own: Value, relayed: &[Value], view: &View<'_, Config>) -> Figure {
    let own = Some(own).filter(|_| !view.has_mutation(HEARSAY));
    let all = own.iter().chain(relayed).copied().filter(|value| !value.is_bottom());
    let result = if majority(all.clone()).is_some() { "majority" } else { "no majority" };
    Figure::Text(format!("{result} of {}", Vec::from_iter(all.map(Value::marked)).join(" ")))
}

/// Returns the majority of a lieutenant's own value and those relayed to it, or applies the
/// tie-break rule if there is none.
fn majority_or_tie_break(own: Value, relayed: &[Value], view: &View<'_, Config>) -> Value {
    let own_vote = Some(own).filter(|_| !view.has_mutation(HEARSAY));
    let all = relayed.iter().copied().chain(own_vote).filter(|value| !value.is_bottom());
    let tie = if view.has_mutation(TIE_COMMANDER) { TieBreak::Commander } else { view.config.tie };
    majority(all.clone()).unwrap_or_else(|| match tie {
        TieBreak::Default => Value::DEFAULT,
        TieBreak::Commander => own,
        TieBreak::Median => {
            let mut ordered: Vec<Value> = all.collect();
            ordered.sort_unstable();
            ordered.get(ordered.len().saturating_sub(1) / 2).copied().unwrap_or(Value::DEFAULT)
        }
    })
}

impl Rounds for OralMessages {
    type Problem = Generals;
    type Config = Config;
    type Message = RelayedValues;

    fn rounds(group: Group, _: &Config) -> u16 {
        group.f.saturating_add(1)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Config>) -> Self {
        let is_commander = view.me == view.config.commander;
        let order = is_commander.then_some(input.unwrap_or(Value::DEFAULT));
        Self { order, received: Vec::new() }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<RelayedValues> {
        if round > view.config.depth(view.group, view.last) {
            return Outgoing::Nothing;
        }
        let paths = view.config.paths(view.group, round - 1).without(view.me);
        let (rule, values) = match (round, self.order) {
            (1, Some(order)) => (ORDER, Some([order].into())),
            (_, None) if round > 1 => (RELAY, self.received.get(usize::from(round) - 2).cloned()),
            _ => return Outgoing::Nothing,
        };
        let Some(values) = values else { return Outgoing::Nothing };
        view.cite(rule);
        to_recipients(RelayedValues(EigTreeLevel { paths, values }), view)
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, RelayedValues>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        if self.order.is_none() && round <= view.config.depth(view.group, view.last) {
            self.gather(round, inbox, view);
        }
        let is_early = view.has_mutation(EARLY) && view.last > 1;
        let is_due = if is_early { round + 1 == view.last } else { round >= view.last };
        if !is_due {
            return None;
        }
        if self.order.is_some() {
            view.cite(OWN_ORDER);
            return self.order;
        }
        // After a flipped bit, a level may be missing, or the commander may have no order.
        let is_whole = view.me != view.config.commander
            && self.received.len() == usize::from(view.config.depth(view.group, round));
        if is_whole && self.received.last().is_some_and(|it| it.len() <= DRAWN_LEAVES_MAX) {
            view.draw("tree", || self.tree(&[view.config.commander], 0, view).1);
        }
        Some(self.resolve(view))
    }

    fn are_symmetric(a: Process, b: Process, _: Group, config: &Config) -> bool {
        a == b || a != config.commander && b != config.commander
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, RelayedValues> {
        let (config, group) = (traitor.config, traitor.group);
        let sends = (traitor.me == config.commander) == (round == 1);
        let receives = to != config.commander && to != traitor.me;
        if !sends || !receives || round > config.depth(group, traitor.last) {
            return LieSpace::none();
        }
        let relayed_paths = config.paths(group, round - 1).without(traitor.me);
        level_lies(relayed_paths, config.domain, |path| !path.contains(&to), RelayedValues)
    }

    fn describe() -> Description {
        Description {
            title: "OM(f), the Byzantine generals with oral messages",
            source: "Lamport, Shostak, Pease 1982, section 3",
            notes: "Where course notes say \"impossible for f <= n/3\", read: impossible for n <= \
                3f. With three generals and one traitor, RETREAT on a tie breaks IC2 (a loyal \
                commander orders 1, the traitor says 0) and keeps IC1; tie=commander keeps IC2 and \
                breaks IC1.\n\n\
                tie=commander is wrong beyond n = 3 too. If no value has a majority, each \
                lieutenant follows the order that it received. This happens at n = 5, f = 1 with a \
                traitor that orders 0 0 1 1, and at n = 4 with three values. The default and the \
                median are both correct. With four generals, 4 4 1 gives 4, and 1 3 4 gives the \
                default, or 3 by the median.\n\n\
                A value must carry its path. A missing value counts as RETREAT at every level and \
                is not left out of the majority.\n\n\
                More than f+1 rounds do harm: OM(m) needs n > 2f + m to keep IC2, so OM(2) breaks \
                with four generals and one traitor (--rounds 3).",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "f+1",
            messages: "(n-1) + (n-1)(n-2) + ..., f+1 terms",
            special: Some("commander"),
            one_input: true,
            parameters: &[TIE],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("om")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[TIE])?;
        check_tree_size(setup.group, Some(setup.special), 1)?;
        let tie = match setup.choice(&TIE)? {
            "commander" => TieBreak::Commander,
            "median" => TieBreak::Median,
            _ => TieBreak::Default,
        };
        Ok(Config { domain: setup.domain, commander: setup.special, tie })
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        Some(Cost { rounds: u64::from(group.f) + 1, messages: messages(group)? })
    }
}

const TIE: Parameter = Parameter {
    key: "tie",
    values: &["default", "commander", "median"],
    text: "what to use without a majority: RETREAT, what the commander said, or the median",
};

/// Returns the number of messages of OM(f): the sum of (n-1)(n-2)...(n-k) over the rounds k.
/// Returns `None` on overflow.
pub(crate) fn messages(group: Group) -> Option<u64> {
    let (mut all, mut round) = (0u64, 1u64);
    for k in 1..=group.f.saturating_add(1).min(group.n) {
        round = round.checked_mul(u64::from(group.n - k))?;
        all = all.checked_add(round)?;
    }
    Some(all)
}

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::THIRD);
    [
        claim("ic1").breaks(&[(4, 2)]).breaks_early(&[(4, 1)]),
        claim("ic2").breaks(&[(3, 1)]),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
