//! Tests of the monitors of consensus.

use quorate_kernel::{Group, Observation, Observations, Problem, Value};
use quorate_problems::Consensus;

use crate::{P0, P1, end, violated};

/// The simulator observes the outputs of a Byzantine process's handlers. If that process changes
/// its decision first, a correct process that does the same must still be reported.
#[test]
fn a_traitor_does_not_hide_a_changed_decision() {
    type Recorded = <Consensus as Problem>::Observations;
    let mut recorded = <Recorded as Observations<Consensus>>::open(Group { n: 3, f: 1 });
    for (who, is_violated) in [(P0, false), (P1, true)] {
        for value in [Value(0), Value(1)] {
            Observations::<Consensus>::observe(&mut recorded, who, 1, Observation::Output(&value));
        }
        let names = violated::<Consensus>(&recorded, &end(&[P0], &[P0]));
        assert_eq!(names.contains(&"irrevocability"), is_violated);
    }
}
