//! Exponential information gathering (EIG): processes relay values along all paths of a tree, then
//! resolve it by recursive majority.
//!
//! Problem: consensus with up to f < n/3 traitors, synchronous, no signatures.
//! Source: Lynch 1996, 6.3.2 (EIGByz); Bar-Noy, Dolev, Dwork, Strong 1987.
//!
//! Every path of f+1 distinct processes contains a correct one, and a node labelled with a correct
//! process resolves to the same value at all correct processes. So every path from the root to a
//! leaf contains such a common node, and the root is common too.
//!
//! What differs: only the deepest level of the tree is stored, since inner nodes are recomputed
//! from the leaves and their received values are not used again.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox,
    LieSpace, Message, Outgoing, Process, Renamed, Renaming, Rounds, Setup, Value, View, mutants,
    rules,
};
use quorate_problems::Consensus;

use crate::eig_tree::{EigPaths, EigTreeLevel, check_tree_size, level_lies, max_depth};
use crate::tally::majority;

rules! {
    RELAY = "1": "In round k, send to all the values of the paths of length k-1 that do not \
        contain you.";
    GATHER = "2": "Set val(x.j) to the value that j sent for the path x. If that value is missing \
        or invalid, then take the default.";
    RESOLVE = "3": "From the leaves up, give each node the strict majority of its children.";
    DECIDE = "4": "If round f+1 has ended, then decide the value of the root.";
}

mutants! {
    OWN_WORD = "own-word" breaks RESOLVE: "trusts its own record of what others said, instead of \
        the majority of the relayed values", "";
    ONE_VOTE = "any-child" breaks RESOLVE: "a node takes the largest value of any child", "";
}

/// The immutable configuration of EIG.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
}

/// The state of one process of EIG.
#[derive(Clone, Data)]
pub struct Eig {
    /// The deepest level of the EIG tree: a value for each path whose length is the number of
    /// completed rounds.
    leaves: Arc<[Value]>,
}

/// One level of the sender's EIG tree: the values of all paths of one length that do not contain
/// the sender.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed, Message))]
pub struct EigLevelMessage(EigTreeLevel);

impl Renamed for EigLevelMessage {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl Bits for EigLevelMessage {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.0.flip(bit, domain);
    }
}

impl Message for EigLevelMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        self.0.label(name)
    }

    fn items(&self, _: Process) -> u64 {
        self.0.paths.count()
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        self.items(to) * u64::from(domain.width())
    }
}

/// Returns the labels of the EIG tree's nodes at depth `rounds`: all sequences of that many
/// distinct processes.
fn paths(group: Group, rounds: u16) -> EigPaths {
    EigPaths::new(group.n, None, rounds)
}

/// Returns the depth of the EIG tree: the last round, capped at the length of the longest path.
fn depth(group: Group, last: u16) -> u16 {
    last.min(max_depth(group.n, None))
}

impl Eig {
    fn gather(&mut self, round: u16, inbox: &Inbox<'_, EigLevelMessage>, view: &View<'_, Config>) {
        view.cite(GATHER);
        let before = paths(view.group, round - 1);
        let known = &self.leaves;
        let relayed = |path: &[Process], j: Process| {
            let heard = if j == view.me {
                known.get(before.rank(path)).copied()
            } else {
                let batch = inbox.from(j);
                batch.map(|batch| batch.0.value(before.without(j), path, view.config.domain))
            };
            heard.unwrap_or(Value::DEFAULT)
        };
        let level = before.next_level(relayed);
        self.leaves = level;
    }

    /// Resolves each node to the child labelled with this process, or to its first child if this
    /// process is on the path. Only the `own-word` mutant does this.
    fn own_relayed_values(
        &self,
        values: &[Value],
        length: u16,
        view: &View<'_, Config>,
    ) -> Vec<Value> {
        let nodes = paths(view.group, length);
        let (below, mut own) = (paths(view.group, length + 1), Vec::new());
        nodes.for_each(&mut |path| {
            let mut child = path.to_vec();
            child.push(view.me);
            let index = match path.contains(&view.me) {
                true => own.len() * nodes.branching(length),
                false => below.rank(&child),
            };
            own.push(values.get(index).copied().unwrap_or(Value::DEFAULT));
        });
        own
    }

    fn root(&self, view: &View<'_, Config>) -> Value {
        let mut values = self.leaves.to_vec();
        for length in (0..depth(view.group, view.last)).rev() {
            let children = paths(view.group, length).branching(length).max(1);
            let of_children = |chunk: &[Value]| {
                let known = chunk.iter().copied();
                match view.has_mutation(ONE_VOTE) {
                    true => known.max(),
                    false => majority(known),
                }
            };
            let resolve = |chunk: &[Value]| of_children(chunk).unwrap_or(Value::DEFAULT);
            let own = view.has_mutation(OWN_WORD) && length > 0;
            values = match own {
                true => self.own_relayed_values(&values, length, view),
                false => values.chunks(children).map(resolve).collect(),
            };
        }
        values.first().copied().unwrap_or(Value::DEFAULT)
    }
}

impl Rounds for Eig {
    type Problem = Consensus;
    type Config = Config;
    type Message = EigLevelMessage;

    fn rounds(group: Group, _: &Config) -> u16 {
        group.f.saturating_add(1)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, _: &View<'_, Config>) -> Self {
        Self { leaves: [input.unwrap_or(Value::DEFAULT)].into() }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<EigLevelMessage> {
        if round > depth(view.group, view.last) {
            return Outgoing::Nothing;
        }
        view.cite(RELAY);
        let all = paths(view.group, round - 1);
        let mine = all.without(view.me);
        let mut values = Vec::new();
        mine.for_each(&mut |path| values.extend(self.leaves.get(all.rank(path))));
        Outgoing::All(EigLevelMessage(EigTreeLevel { paths: mine, values: values.into() }))
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, EigLevelMessage>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        if round <= depth(view.group, view.last) {
            self.gather(round, inbox, view);
        }
        if round < view.last {
            return None;
        }
        view.cite(RESOLVE);
        view.cite(DECIDE);
        Some(self.root(view))
    }

    fn are_symmetric(_: Process, _: Process, _: Group, _: &Config) -> bool {
        true
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        _: Process,
    ) -> LieSpace<'a, EigLevelMessage> {
        if round > depth(traitor.group, traitor.last) {
            return LieSpace::none();
        }
        let relayed_paths = paths(traitor.group, round - 1).without(traitor.me);
        level_lies(relayed_paths, traitor.config.domain, |_| true, EigLevelMessage)
    }

    fn describe() -> Description {
        Description {
            title: "relay all values in a tree, then take majorities from the leaves",
            source: "Lynch 1996, 6.3.2; Bar-Noy, Dolev, Dwork, Strong 1987",
            notes: "This is om for all processes at once, as a consensus protocol. It takes the \
                optimal f+1 rounds, but its messages grow exponentially.\n\n\
                It differs from n runs of om in two ways. A process also relays to processes that \
                are already on the path. And at an inner node it uses the others' reports of what \
                it said itself, where om uses its own value.\n\n\
                A missing or undecodable value counts as the default at every level. Leaving it \
                out of the majority instead is a mistake.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "f+1",
            messages: "(f+1)n(n-1), with n(n-1)(n-1)!/(n-k)! values in round k",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("eig")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        check_tree_size(setup.group, None, 1)?;
        Ok(Config { domain: setup.domain })
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let (n, rounds) = (u64::from(group.n), u64::from(group.f) + 1);
        Some(Cost { rounds, messages: rounds * n * n.saturating_sub(1) })
    }
}

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::THIRD);
    [
        claim("agreement").breaks(&[(3, 1)]).breaks_early(&[(4, 1)]),
        claim("irrevocability"),
        claim("integrity").breaks(&[(3, 1)]),
        claim("validity-all"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
