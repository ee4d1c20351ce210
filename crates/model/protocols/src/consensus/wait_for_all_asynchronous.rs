//! Wait for all, without rounds: broadcast the proposal, and decide once n values have come.
//!
//! Problem: consensus without failures, on an asynchronous network.
//! Source: Coulouris et al. 2012, 15.5.1, "in a system where processes cannot fail".
//!
//! If nothing fails, every value arrives at some time. All processes then have the same n values,
//! so any symmetric function of them will do. No clock is needed.
//!
//! What differs: nothing.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::convert::Infallible;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Faults, Group, Process, Protocol, Setup,
    Timing, Value, rules,
};
use quorate_problems::Consensus;

use super::wait_for_all::RULE;

rules! {
    TELL = "1": "Send your proposal to all.";
    DECIDE = "2": "If all n values have arrived, then decide a fixed function of them: the minimum \
        or the majority.";
}

/// The state of one process of wait-for-all on an asynchronous network.
#[derive(Clone, Default, Data)]
pub struct AsynchronousWaitForAll {
    values: BTreeMap<Process, Value>,
}

impl Protocol for AsynchronousWaitForAll {
    type Problem = Consensus;
    type Config = Setup;
    type Message = Value;
    type Timer = Infallible;
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, proposal: Value, cx: &mut Context<'_, Self>) {
        cx.cite(TELL);
        cx.broadcast(proposal);
    }

    fn on_message(&mut self, from: Process, value: Value, cx: &mut Context<'_, Self>) {
        if self.values.contains_key(&from) || !cx.config.domain.contains(value) {
            return;
        }
        self.values.insert(from, value);
        if self.values.len() == cx.group.size() {
            cx.cite(DECIDE);
            let all = || self.values.values().copied();
            let is_majority = |it: &Value| 2 * all().filter(|one| one == it).count() > all().len();
            let is_min = cx.config.text(RULE.key) != Some("majority");
            let decision = if is_min { all().min() } else { all().find(is_majority) };
            cx.output(decision.unwrap_or(Value::BOTTOM));
        }
    }

    fn describe() -> Description {
        Description {
            title: "everybody tells everybody, and waits for n values, however long that takes",
            source: "Coulouris et al. 2012, 15.5.1",
            notes: "This is what wait-for-all means with --timing asynchronous or partial. It \
                needs no bound on delays. After one crash, the others may wait for ever.",
            timing: Timing::Asynchronous,
            faults: Faults::None,
            bound: Bound::NO_FAULT,
            rounds: "1 delay",
            messages: "n(n-1)",
            parameters: &[RULE],
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("wait-for-all-asynchronous")
        }
    }

    fn configure(setup: &Setup) -> Result<Setup, String> {
        setup.check_known_with(&[RULE], &[])?;
        setup.choice(&RULE).map(|_| setup.clone())
    }

    fn cost(group: Group, _: &Setup, inputs: &[Option<Value>]) -> Option<Cost> {
        let n = u64::from(group.n);
        let cost = Cost { rounds: u64::from(n > 1), messages: n * n.saturating_sub(1) };
        inputs.iter().all(Option::is_some).then_some(cost)
    }
}

fn claims() -> Vec<Claim> {
    let claim = |name, faults, within| Claim::new(name, faults, within).timed(Timing::Asynchronous);
    [
        claim("agreement", Faults::Crash, Bound::ANY),
        claim("uniform-agreement", Faults::Crash, Bound::ANY),
        claim("irrevocability", Faults::Crash, Bound::ANY),
        claim("validity-all", Faults::Crash, Bound::ANY),
        claim("termination", Faults::Crash, Bound::NO_FAULT).breaks(&[(2, 1)]),
    ]
    .into()
}
