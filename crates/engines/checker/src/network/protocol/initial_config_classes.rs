//! Groups the initial configurations that a process cannot distinguish, so that they share local
//! states.

use quorate_kernel::{InputOf, Process, Protocol};
use rustc_hash::FxHashMap;

use crate::network::question::scope::NetworkQuestion;

/// For each process and initial configuration, the first configuration that the process cannot
/// distinguish from it: one with the same Byzantine processes and `origin`, and with the same
/// requests and crash-stop status for that process.
///
/// A process learns the requests of others only through messages, so its local steps are computed
/// once per class.
#[derive(Debug)]
pub(crate) struct InitialConfigClasses {
    slots: usize,
    first: Vec<u16>,
}

impl InitialConfigClasses {
    pub(crate) fn of<P: Protocol>(question: &NetworkQuestion<'_, P>) -> Self {
        let slots = question.slot_count();
        let mut known = FxHashMap::default();
        let mut first = Vec::with_capacity(slots * question.initial_configs.len());
        for (initial_config, number) in question.initial_configs.iter().zip(0u16..) {
            for who in (0..slots as u16).map(Process) {
                // A traitor that sends arbitrary lies receives no requests.
                let is_liar =
                    question.scope.twin_copies == 0 && initial_config.traitors.contains(who);
                let queue = initial_config.requests.get(who.index()).filter(|_| !is_liar);
                let inputs_key = queue.map(|(first, all)| {
                    let inputs = all.iter().map(|(_, input)| input);
                    (*first, inputs.collect::<Vec<&InputOf<P>>>())
                });
                let crash_stop = initial_config.crash_stop.contains(who);
                let part =
                    (who, &initial_config.traitors, initial_config.origin, crash_stop, inputs_key);
                first.push(*known.entry(part).or_insert(number));
            }
        }
        Self { slots, first }
    }

    /// Returns the first initial configuration that process `who` cannot distinguish from the given
    /// one.
    pub(crate) fn representative(&self, who: Process, initial_config: u16) -> u16 {
        let at = usize::from(initial_config) * self.slots + who.index();
        self.first.get(at).copied().unwrap_or(initial_config)
    }
}
