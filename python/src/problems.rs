//! Converts the inputs and outputs of each problem, such as consensus, from and to trees.
//!
//! A *tree* is a frozen Python value. An *output* is what a process reports, such as a decision or
//! a delivery. `_api/classes.py` and `_api/problems.py` have checked its shape, so nothing here can
//! fail on what a user writes.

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

    /// Reads an output, as the method of `_api/classes.py` that makes it has recorded it.
    fn output(tree: &Tree) -> Self::Output;

    /// Returns the problem's record of a run in which nothing has happened yet.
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

/// Reads a value. Python's `None` is the value that stands for no value.
fn value(tree: &Tree) -> Value {
    if *tree == Tree::None { Value::BOTTOM } else { Value(number(tree)) }
}

/// Implements [`PythonProblem`] for problems whose input is a plain value. Each line has the
/// problem, its `HAS_NAMELESS_OUTPUTS`, and the function that reads its output.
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

/// Reads `(sender, number, payload)`.
fn delivery(tree: &Tree) -> Delivery {
    let parts = tree.children();
    Delivery { sender: process(&parts[0]), number: number(&parts[1]), payload: value(&parts[2]) }
}

/// Reads `(True, process)` for a suspicion, or `(False, process)` for its end.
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

impl ToTree for Tree {
    fn to_tree(&self) -> Tree {
        self.clone()
    }
}

impl ToTree for Process {
    fn to_tree(&self) -> Tree {
        Tree::Process(*self)
    }
}

impl ToTree for Value {
    fn to_tree(&self) -> Tree {
        if *self == Self::BOTTOM { Tree::None } else { Tree::Value(*self) }
    }
}

impl ToTree for Vec<Value> {
    fn to_tree(&self) -> Tree {
        Tree::tuple(self.iter().map(Value::to_tree))
    }
}

impl ToTree for BTreeSet<Value> {
    fn to_tree(&self) -> Tree {
        Tree::node(Kind::FrozenSet, self.iter().map(Value::to_tree).collect())
    }
}

impl ToTree for Delivery {
    fn to_tree(&self) -> Tree {
        Tree::tuple([self.sender.to_tree(), self.payload.to_tree(), Tree::Int(self.number.into())])
    }
}

impl ToTree for DetectorOutput {
    fn to_tree(&self) -> Tree {
        let (method, process) = match self {
            Self::Suspect(process) => ("suspect", process),
            Self::Trust(process) => ("trust", process),
        };
        Tree::tuple([Tree::Text(method.into()), process.to_tree()])
    }
}

impl ToTree for LogOutput {
    fn to_tree(&self) -> Tree {
        match *self {
            Self::Command { slot, client, number, payload } => {
                let command = [client.to_tree(), Tree::Int(number as i64), payload.to_tree()];
                Tree::tuple([Tree::Int(slot as i64), Tree::tuple(command)])
            }
            Self::Noop { slot } => Tree::tuple([Tree::Int(slot as i64), Tree::None]),
            _ => unreachable!("a class has no other outputs"),
        }
    }
}
