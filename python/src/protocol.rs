//! Runs a subclass of `quorate.Protocol` on the engines.

use quorate::kernel::{
    ByzantineContext, Context, Domain, Group, LieSpace, Process, Protocol, Request, Setup, Value,
};

use crate::problems::{PythonProblem, process};
use crate::state::{Attributes, Disk};
use crate::steps::{ByAddress, Call, Handler, StepTable};
use crate::tree::Tree;

type Config = ByAddress<StepTable>;

/// Runs a handler and applies its effects. Returns the volatile attributes afterwards.
fn handle<Q: PythonProblem>(
    (handler, arguments): (Handler, Vec<Tree>),
    state: &Tree,
    cx: &mut Context<'_, Attributes<Q>>,
) -> Tree {
    let table = &cx.config.0;
    let mut call = Call::new(handler, cx.me, state, arguments);
    call.state[1] = cx.stable().0.clone();
    let mut step = table.step(call.clone());
    // The handler has guessed each result that it was not given. A wrong guess is run again.
    while let Some(&(options, guess, toss)) = step.draws.get(call.choices.len()) {
        let result = match toss {
            Some(toss) => cx.common_coin(toss).into(),
            None => cx.choose(options),
        };
        call.choices.push(result);
        if result != guess {
            step = table.step(call.clone());
        }
    }
    step.raise();
    let [before, after] = [&call.state[1], &step.state[1]];
    if before != after {
        let changed = after.entries().iter().filter(|entry| !before.entries().contains(entry));
        cx.persist(Tree::dict(changed.cloned()));
    }
    for effect in step.effects.children().iter().map(Tree::children) {
        match (effect[0].text(), &effect[1..]) {
            ("send", [to, message]) => cx.send(process(to), message.clone()),
            ("broadcast", [message]) => cx.broadcast(message.clone()),
            ("output", [output]) => cx.output(Q::output(output)),
            // Names that are equal in Python, such as p0 and 0, are one timer.
            ("set_timer", [name, Tree::Int(ticks)]) => {
                cx.set_timer(name.with_plain_ints(), *ticks as u64)
            }
            ("cancel_timer", [name]) => cx.cancel_timer(name.with_plain_ints()),
            _ => unreachable!("the package has no other effects"),
        }
    }
    step.state[0].clone()
}

impl<Q: PythonProblem> Protocol for Attributes<Q> {
    type Problem = Q;
    type Config = Config;
    type Message = Tree;
    type Timer = Tree;
    type Stable = Disk;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        Self::new(handle((Handler::Start, Vec::new()), &Tree::None, cx))
    }

    fn on_input(&mut self, input: Q::Input, cx: &mut Context<'_, Self>) {
        self.0 = handle((Handler::Input, vec![Tree::Value(Q::value(&input))]), &self.0, cx);
    }

    fn on_message(&mut self, from: Process, message: Tree, cx: &mut Context<'_, Self>) {
        self.0 = handle((Handler::Message, vec![Tree::Process(from), message]), &self.0, cx);
    }

    fn on_timer(&mut self, timer: Tree, cx: &mut Context<'_, Self>) {
        self.0 = handle((Handler::Timer, vec![timer]), &self.0, cx);
    }

    fn domain(config: &Config) -> Domain {
        config.0.domain
    }

    /// Gives each process its value `each` times, half a delay apart.
    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<Q::Input>> {
        let each = setup.number("each", 1, 1, 100).expect("it was checked with the configuration");
        let times = if config.0.declaration.has_inputs { each } else { 0 };
        let once = |time: u64| {
            let requests = Request::at_start(inputs.iter().map(|value| value.map(Q::input)));
            requests
                .into_iter()
                .map(move |one| Request { at_ticks: time * setup.delay_ticks / 2, ..one })
        };
        (0..times).flat_map(once).collect()
    }

    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        to: Process,
        _: Option<&Tree>,
    ) -> LieSpace<'a, Tree> {
        liar.config.0.lies((liar.me, to, 0), liar.keys, liar.received)
    }

    /// Returns the attribute `round`, if it is a number.
    fn round(&self) -> u32 {
        let round = self.0.attribute("round").and_then(Tree::number);
        round.map_or(0, |round| round.clamp(0, u32::MAX.into()) as u32)
    }

    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        config.0.declaration.recovery_ms * 1000
    }

    fn is_signed(config: &Config) -> bool {
        config.0.declaration.is_signed
    }

    fn initial_stable(config: &Config) -> Disk {
        Disk::new(config.0.declaration.durable.get().0.clone())
    }
}
