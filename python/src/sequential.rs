//! A Python class as the sequential specification of a linearizable object.
//!
//! The user's class attribute `sequential` is a plain class, such as a register, whose methods are
//! the operations. To find an order that explains a history, the engines apply operations to copies
//! of it. The object, an operation and a result are all *trees*, which are frozen Python values.
//! The table of steps calls Python once for each distinct pair of an object and an operation.

use std::cmp::Ordering;

use quorate::kernel::{Group, Process, Renamed, Renaming, Value};
use quorate::problems::{Linearizable, Linearizations, OperationEvent, Sequential};

use crate::call::{Call, Handler};
use crate::problems::{PythonProblem, ToTree};
use crate::steps::{ByAddress, StepTable};
use crate::tree::{Kind, Tree};

/// An instance of the class attribute `sequential`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Object {
    /// It is `Tree::None` before the first operation.
    state: Tree,
    /// The table that runs the operations. Only the default value has none.
    table: Option<ByAddress<StepTable>>,
}

impl Object {
    /// Returns the effects of a call into Python, or `None` if the session has stopped. The verdict
    /// is then discarded, so the callers may go on with any result.
    fn effects(&self, handler: Handler, arguments: Vec<Tree>) -> Option<Tree> {
        let call = Call::new(handler, Process(0), &Tree::None, arguments);
        let step = self.table.as_ref()?.0.try_step(&call)?;
        Some(step.effects.clone())
    }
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
        // An operation has the name of the method and the tuple of its arguments.
        let arguments = [operation.children(), std::slice::from_ref(&self.state)].concat();
        let Some(effects) = self.effects(Handler::Operation, arguments) else { return Tree::None };

        let [state, result] = effects.children() else {
            unreachable!("`_execution/sequential.py` returns the object and the result");
        };
        self.state = state.clone();
        result.with_plain_ints()
    }

    /// Compares two results as Python does. Different trees may be equal there, as 1 and 1.0 are.
    fn accepts(&self, expected: &Tree, actual: &Tree) -> bool {
        if expected == actual {
            return true;
        }
        let arguments = vec![expected.clone(), actual.clone()];
        self.effects(Handler::Compare, arguments) == Some(Tree::Bool(true))
    }
}

impl PythonProblem for Linearizable<Object> {
    fn input(value: Value) -> Value {
        value
    }

    fn value(input: &Value) -> Value {
        *input
    }

    /// Reads what `self.fail`, `self.respond` and `self.invoke` record: 0, 1 and 2 items.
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
