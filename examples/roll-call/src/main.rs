//! Every process broadcasts its value, and decides the minimum once it has received all values.

use quorate::prelude::*;
use std::collections::BTreeMap;

#[derive(Clone, Default, Data)]
struct RollCall(BTreeMap<Process, Value>);

impl Protocol for RollCall {
    type Problem = Consensus;
    type Message = Value;
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        cx.broadcast(value);
    }

    fn on_message(&mut self, from: Process, value: Value, cx: &mut Context<'_, Self>) {
        self.0.insert(from, value);
        if self.0.len() == cx.group.size() {
            cx.output(self.0.values().copied().fold(value, Value::min));
        }
    }
}

fn main() -> std::process::ExitCode {
    quorate_commands::Program::new().protocol::<RollCall>().with_cluster(quorate_cluster::run).run()
}
