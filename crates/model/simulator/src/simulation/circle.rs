//! Whether a run has come back to where it was, so that it can go round for ever.

use quorate_kernel::{Process, Protocol, Renamed, Renaming, engine};

use crate::simulation::{Node, Simulation};

/// A process with its running timers, as far as it decides what can come.
#[derive(PartialEq)]
pub(crate) struct Image<P: Protocol> {
    state: Option<P>,
    stable: P::Stable,
    timers: Vec<P::Timer>,
}

impl<P: Protocol> Renamed for Image<P> {
    fn rename(&mut self, by: &Renaming) {
        self.state.rename(by);
        self.stable.rename(by);
        self.timers.rename(by);
    }
}

impl<P: Protocol> Simulation<'_, P> {
    /// All processes as they are now, with rounds counted from the lowest where that is sound.
    pub(crate) fn image_now(&self) -> Vec<Image<P>> {
        let image = |node: &Node<P>| {
            let mut timers: Vec<P::Timer> =
                node.timers.iter().map(|(timer, ..)| timer.clone()).collect();
            timers.sort_unstable();
            Image { state: node.host.state().cloned(), stable: node.host.stable().clone(), timers }
        };
        // What a traitor's own handlers do has no bearing on its lies.
        let counts = |who: Process| self.is_copy(who) || !self.traitors.contains(who);
        let nodes = self.nodes.iter().zip(0..).filter(|(_, who)| counts(Process(*who)));
        let mut all: Vec<Image<P>> = nodes.map(|(node, _)| image(node)).collect();
        if P::is_round_invariant(self.arena.config)
            && let Some(lowest) = engine::lowest(|look| all.rename(look))
        {
            all.rename(&engine::lowered(i64::from(lowest) - 1));
        }
        all
    }
}
