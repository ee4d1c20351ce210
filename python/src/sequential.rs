//! A Python class as the sequential specification of a linearizable object.

use std::cmp::Ordering;

use quorate::kernel::{Group, Process, Renamed, Renaming, Value};
use quorate::problems::{Linearizable, Linearizations, OperationEvent, Sequential};

use crate::problems::{PythonProblem, ToTree};
use crate::steps::{ByAddress, Call, Handler, StepTable};
use crate::tree::{Kind, Tree};

/// An instance of the class attribute `sequential`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Object {
    /// It is `Tree::None` before the first operation.
    state: Tree,
    table: Option<ByAddress<StepTable>>,
}

impl PartialOrd for Object {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Object {
    fn cmp(&self, other: &Self) -> Ordering {
        self.state.cmp(&other.state)
    }
}

impl Renamed for Object {
    fn rename(&mut self, by: &Renaming) {
        self.state.rename(by);
    }
}

impl Sequential for Object {
    type Operation = Tree;
    type Response = Tree;

    fn apply(&mut self, operation: &Tree) -> Tree {
        let arguments = [operation.children(), std::slice::from_ref(&self.state)].concat();
        let call = Call::new(Handler::Operation, Process(0), &Tree::None, arguments);
        let Some(step) = self.table.as_ref().and_then(|table| table.0.try_step(&call)) else {
            return Tree::None;
        };
        self.state = step.effects.children()[0].clone();
        step.effects.children()[1].with_plain_ints()
    }

    fn accepts(&self, expected: &Tree, actual: &Tree) -> bool {
        let call = || {
            Call::new(
                Handler::Compare,
                Process(0),
                &Tree::None,
                vec![expected.clone(), actual.clone()],
            )
        };
        let compared = || self.table.as_ref()?.0.try_step(&call());
        expected == actual || compared().is_some_and(|step| step.effects == Tree::Bool(true))
    }
}

impl PythonProblem for Linearizable<Object> {
    fn input(value: Value) -> Value {
        value
    }

    fn value(input: &Value) -> Value {
        *input
    }

    fn output(tree: &Tree) -> Self::Output {
        match tree.children() {
            [] => OperationEvent::Fail,
            [result] => OperationEvent::Respond(result.with_plain_ints()),
            call => OperationEvent::Invoke(Tree::node(Kind::Object, call.to_vec())),
        }
    }

    fn observations(table: &ByAddress<StepTable>, _: Group) -> Self::Observations {
        Linearizations::of(Object { state: Tree::None, table: Some(table.clone()) })
    }
}

impl ToTree for OperationEvent<Tree, Tree> {
    fn to_tree(&self) -> Tree {
        let (tag, rest) = match self {
            Self::Invoke(call) => ("invoke", call.children()),
            Self::Respond(result) => ("respond", std::slice::from_ref(result)),
            Self::Fail => ("fail", &[][..]),
        };
        Tree::tuple([Tree::Text(tag.into())].into_iter().chain(rest.iter().cloned()))
    }
}
