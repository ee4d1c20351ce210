//! Runs a subclass of `quorate.Rounds` on the engines, by implementing their trait `Rounds`.
//!
//! Each handler becomes a [`Call`], whose [`Step`] a table caches. A step has the new state and a
//! tuple of *effects*. In rounds there is at most one effect: what `send` has returned, or the
//! output of `receive`. No process restarts, so only the first, volatile part of a state is used.
//!
//! A class does not declare which processes are interchangeable. The *symmetry* is guessed before a
//! search, and is verified on all its steps afterwards (`symmetry.rs`).

use std::sync::{Arc, Mutex};

use quorate::kernel::{
    ByzantineView, Domain, Group, Inbox, LieSpace, Outgoing, Problem, Process, Rounds, Value, View,
};

use crate::call::{Call, Handler};
use crate::problems::{PythonProblem, process};
use crate::state::Attributes;
use crate::statics::lock;
use crate::steps::{ByAddress, Step, StepTable};
use crate::symmetry::Symmetry;
use crate::tree::Tree;

/// A Python class in synchronous rounds, configured for one group.
pub(crate) struct RoundsConfig {
    pub(crate) table: StepTable,
    pub(crate) rounds: u16,
    /// It is `None`, and nothing is claimed, until a search has undertaken to check it.
    pub(crate) symmetry: Mutex<Option<Symmetry>>,
}

/// Returns the step that a process takes for a call. It unwinds if the handler raises an exception.
fn take(call: &Call, view: &View<'_, Config>) -> Arc<Step> {
    let table = &view.config.0.table;
    let step = table.step(call);
    table.take(call, &step);
    view.cover(&step.points);
    step
}

type Config = ByAddress<RoundsConfig>;

impl<Q: PythonProblem + Problem<Input = Value>> Rounds for Attributes<Q> {
    type Problem = Q;
    type Config = Config;
    type Message = Tree;

    fn rounds(_: Group, config: &Config) -> u16 {
        config.0.rounds
    }

    fn domain(config: &Config) -> Domain {
        config.0.table.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Config>) -> Self {
        let input = vec![input.map_or(Tree::None, Tree::Value)];
        let step = take(&Call::new(Handler::Start, view.me, &Tree::None, input), view);
        Self::new(step.state[0].clone())
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<Tree> {
        let call = Call::new(Handler::Send(round), view.me, &self.0, Vec::new());
        let step = take(&call, view);
        match step.effects.children().first().map(Tree::children) {
            Some([name, message]) if name.text() == "broadcast" => Outgoing::All(message.clone()),
            Some([_, by_receiver]) => {
                let entries = by_receiver.entries().iter();
                Outgoing::To(entries.map(|[to, message]| (process(to), message.clone())).collect())
            }
            _ => Outgoing::Nothing,
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Tree>,
        view: &View<'_, Config>,
    ) -> Option<Q::Output> {
        // The engines let no state change in `send`, so its changes take effect here.
        let sent = take(&Call::new(Handler::Send(round), view.me, &self.0, Vec::new()), view);

        let mut call = Call::new(Handler::Receive(round), view.me, &sent.state[0], Vec::new());
        call.inbox = view.group.processes().map(|from| inbox.from(from).cloned()).collect();
        let step = take(&call, view);
        self.0 = step.state[0].clone();
        step.effects.children().first().map(|effect| Q::output(&effect.children()[1]))
    }

    fn lies<'a>(liar: ByzantineView<'a, Self>, round: u16, to: Process) -> LieSpace<'a, Tree> {
        liar.config.0.table.lies((liar.me, to, round), liar.keys, liar.received)
    }

    fn is_signed(config: &Config) -> bool {
        config.0.table.declaration.is_signed
    }

    fn are_symmetric(a: Process, b: Process, _: Group, config: &Config) -> bool {
        lock(&config.0.symmetry).as_ref().map_or(a == b, |symmetry| symmetry.relates(a, b))
    }

    fn is_anonymous(config: &Config) -> bool {
        lock(&config.0.symmetry).as_ref().is_some_and(|symmetry| symmetry.is_anonymous)
    }

    /// Verifies the symmetry that has been claimed so far, or on the first call the greatest that
    /// is possible. Returns false if it had to be reduced, so that the search must be repeated.
    fn check_symmetry(config: &Config, must_stop: &dyn Fn() -> bool) -> Option<bool> {
        let RoundsConfig { table, symmetry, .. } = &*config.0;
        let so_far = lock(symmetry).clone();
        let claimed = match so_far {
            Some(claimed) => claimed,
            None if Q::HAS_NAMELESS_OUTPUTS => Symmetry::full(table.group),
            None => Symmetry::default(),
        };

        let checked = claimed.clone().checked(table, must_stop);
        let holds = checked == claimed;
        *lock(symmetry) = Some(checked);
        Some(holds)
    }
}
