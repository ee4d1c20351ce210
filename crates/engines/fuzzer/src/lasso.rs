//! Recognises a state that recurs with higher rounds, so that the run between can repeat for ever.

use quorate_kernel::any::{AnyData, AnyMessage, AnyProtocol, AnyStable};
use quorate_kernel::{Protocol, Renamed, Renaming, engine};

use crate::execution::{Execution, GlobalState, Status};
use crate::transitions::Id;

/// All that determines the future of a run, with its rounds lowered by a multiple of n if the
/// protocol is invariant under that.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct NormalForm {
    locals: Vec<(Option<AnyProtocol>, AnyStable)>,
    timers: Vec<AnyData>,
    messages: Vec<AnyMessage>,
    /// For each timer, its node and the time until it expires.
    expiries: Vec<(u8, u64)>,
    /// For each message, its link and status.
    links: Vec<(u8, u8, Status)>,
    observations: Id,
    /// The tosses of the common coin, without those below all rounds. They are numbered as rounds.
    coins: Vec<(u64, bool)>,
}

impl NormalForm {
    pub(crate) fn of(execution: &Execution<'_>, state: &GlobalState) -> Self {
        let known = &execution.transitions;
        let locals = state.nodes.iter().map(|node| &known.locals[node.local as usize]);
        let (timers, network) = (state.timers.iter(), state.network.iter());
        let mut form = Self {
            locals: locals.map(|local| (local.state.clone(), local.stable.clone())).collect(),
            timers: timers.clone().map(|timer| known.data[timer.id as usize].clone()).collect(),
            messages: (network.clone().map(|one| known.messages[one.message as usize].clone()))
                .collect(),
            expiries: timers.map(|one| (one.node, one.due.saturating_sub(state.clock))).collect(),
            links: network.map(|one| (one.from, one.to, one.status)).collect(),
            observations: state.observations,
            coins: state.coins.clone(),
        };
        if AnyProtocol::is_round_invariant(&execution.instance.config)
            && let Some(lowest) = engine::lowest_round(|by| form.rename(by))
        {
            let n = u32::from(execution.instance.group.n);
            let by = (lowest - 1) / n * n;
            form.rename(&engine::round_shift(by.into()));
            form.coins.retain(|(toss, _)| *toss >= lowest.into());
            form.coins.iter_mut().for_each(|(toss, _)| *toss -= u64::from(by));
        }
        form
    }
}

impl Renamed for NormalForm {
    fn rename(&mut self, by: &Renaming) {
        self.locals.rename(by);
        self.timers.rename(by);
        self.messages.rename(by);
    }
}
