//! The findings of a search, with the names of the protocol.

use quorate_kernel::Protocol;

use super::Interner;
use super::trail::follow;
use crate::network::model::source::Model;
use crate::network::model::step::Way;
use crate::network::model::taken::Taken;
use crate::network::question::findings::{Broken, Findings};
use crate::question::Stop;
/// Puts into words what was found: by requirement, whether it shows in the end, and the way there.
pub(crate) fn conclude<P: Protocol>(
    roles: &mut Interner<'_, P>,
    found: &mut Findings,
    ways: Vec<(usize, bool, Way)>,
    taken: &Taken,
) {
    let broken = ways.iter().fold(0u64, |set, (requirement, ..)| set | 1 << requirement);
    if !roles.has_lapsed() {
        found.met = roles.met(taken);
        found.tested = roles.tested(taken, broken);
    }
    // A persistence property can be false only between the outputs of one step.
    let owed = roles.owed | roles.persistent();
    (found.endless, found.owed, found.lots) = (roles.circles.any(), owed, roles.lots);
    found.keeps_times = roles.keeps_times();
    found.has_lies = roles.infos.iter().any(|info| info.spy || info.copy || !info.words.is_empty());
    found.stopped = found.stopped.or(roles.is_truncated.get().then_some(Stop::Vocabulary));
    found.symmetry = roles.mirrors.in_effect();
    found.broken = ways
        .into_iter()
        .map(|(requirement, over, Way { root, steps, last })| {
            let run = follow(roles, &root, &steps, if over { &last } else { &[] });
            Broken { requirement, over, run }
        })
        .collect();
}
