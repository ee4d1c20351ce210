//! Converts the inputs and outputs of each problem from and to trees. `_problems.py` has checked
//! the shape of an output.

use std::collections::BTreeSet;

use quorate::kernel::{Group, Observations, Problem, Process, Value};
use quorate::problems::{
    AtomicCommitment, Consensus, CoordinatedAttack, Delivery, DetectorOutput, FailureDetection,
    Generals, InteractiveConsistency, LatticeAgreement, LeaderElection, LogOutput, LogRequest,
    Multicast, ReplicatedLog, Unspecified,
};

use crate::steps::{ByAddress, StepTable};
use crate::tree::{Kind, Tree};

/// A problem that a Python class can solve.
pub(crate) trait PythonProblem: Problem<Output: ToTree> {
    /// Whether its requirements still hold when processes are renamed but outputs are not.
    const HAS_NAMELESS_OUTPUTS: bool = false;

    /// Returns the input by which a process is given a value.
    fn input(value: Value) -> Self::Input;

    /// Returns the value that an input gives.
    fn value(input: &Self::Input) -> Value;

    fn output(tree: &Tree) -> Self::Output;

    fn observations(_: &ByAddress<StepTable>, group: Group) -> Self::Observations {
        Observations::open(group)
    }
}

fn number<T: TryFrom<i64>>(tree: &Tree) -> T {
    tree.number().and_then(|number| number.try_into().ok()).expect("the package checks outputs")
}

pub(crate) fn process(tree: &Tree) -> Process {
    Process(number(tree))
}

fn value(tree: &Tree) -> Value {
    if *tree == Tree::None { Value::BOTTOM } else { Value(number(tree)) }
}

macro_rules! with_values_as_inputs {
    ($($problem:ty, $nameless:literal => $output:expr;)*) => { $(
        impl PythonProblem for $problem {
            const HAS_NAMELESS_OUTPUTS: bool = $nameless;

            fn input(value: Value) -> Value {
                value
            }

            fn value(input: &Value) -> Value {
                *input
            }

            fn output(tree: &Tree) -> Self::Output {
                $output(tree)
            }
        }
    )* };
}

with_values_as_inputs! {
    Consensus, true => value;
    Generals, true => value;
    AtomicCommitment, true => value;
    CoordinatedAttack, true => value;
    InteractiveConsistency, false => values::<Vec<_>>;
    LatticeAgreement, true => values::<BTreeSet<_>>;
    Multicast, false => delivery;
    FailureDetection, false => suspicion;
    LeaderElection, false => process;
    Unspecified<Value, Tree>, false => Tree::clone;
}

fn values<C: FromIterator<Value>>(tree: &Tree) -> C {
    tree.children().iter().map(value).collect()
}

fn delivery(tree: &Tree) -> Delivery {
    let parts = tree.children();
    Delivery { sender: process(&parts[0]), number: number(&parts[1]), payload: value(&parts[2]) }
}

fn suspicion(tree: &Tree) -> DetectorOutput {
    match tree.children() {
        [Tree::Bool(true), whom] => DetectorOutput::Suspect(process(whom)),
        parts => DetectorOutput::Trust(process(&parts[1])),
    }
}

impl PythonProblem for ReplicatedLog {
    fn input(value: Value) -> LogRequest {
        LogRequest::Write(value)
    }

    fn value(input: &LogRequest) -> Value {
        let LogRequest::Write(value) = input else { unreachable!("only writes are requested") };
        *value
    }

    fn output(tree: &Tree) -> LogOutput {
        match tree.children() {
            [slot, client, count, payload] => LogOutput::Command {
                slot: number(slot),
                client: process(client),
                number: number(count),
                payload: value(payload),
            },
            parts => LogOutput::Noop { slot: number(&parts[0]) },
        }
    }
}

/// An output as a predicate sees it: the arguments of the method that has made it.
pub(crate) trait ToTree {
    fn to_tree(&self) -> Tree;
}

macro_rules! to_tree {
    ($($it:ident: $output:ty => $tree:expr;)*) => { $(
        impl ToTree for $output {
            fn to_tree(&self) -> Tree {
                let $it = self;
                $tree
            }
        }
    )* };
}

to_tree! {
    it: Tree => it.clone();
    it: Process => Tree::Process(*it);
    it: Value => if *it == Value::BOTTOM { Tree::None } else { Tree::Value(*it) };
    it: Vec<Value> => Tree::tuple(it.iter().map(Value::to_tree));
    it: BTreeSet<Value> => Tree::node(Kind::FrozenSet, it.iter().map(Value::to_tree).collect());
    it: Delivery => {
        Tree::tuple([it.sender.to_tree(), it.payload.to_tree(), Tree::Int(it.number.into())])
    };
    it: DetectorOutput => match it {
        DetectorOutput::Suspect(p) => Tree::tuple([Tree::Text("suspect".into()), p.to_tree()]),
        DetectorOutput::Trust(p) => Tree::tuple([Tree::Text("trust".into()), p.to_tree()]),
    };
    it: LogOutput => match *it {
        LogOutput::Command { slot, client, number, payload } => {
            let command = [client.to_tree(), Tree::Int(number as i64), payload.to_tree()];
            Tree::tuple([Tree::Int(slot as i64), Tree::tuple(command)])
        }
        LogOutput::Noop { slot } => Tree::tuple([Tree::Int(slot as i64), Tree::None]),
        _ => unreachable!("a class has no other outputs"),
    };
}
