//! Tests of the failure detector monitors: completeness, accuracy and detection time.

use quorate_kernel::{Group, Observation, Observations, Problem, Process, RunEnd};
use quorate_problems::{DetectorHistory, DetectorOutput, FailureDetection};

use super::{P0, P1, P2, end, violated, violation_text};
use DetectorOutput::{Suspect, Trust};

/// Builds the observations of a run in which p2 has the outage `down` and the detectors output
/// `opinions`.
fn observations(
    down: Option<(u64, Option<u64>)>,
    opinions: &[(Process, u64, DetectorOutput)],
) -> DetectorHistory {
    let mut observations =
        <DetectorHistory as Observations<FailureDetection>>::open(Group { n: 3, f: 1 });
    if let Some((from, until)) = down {
        observations.crashed(P2, from);
        if let Some(until) = until {
            observations.restarted(P2, until);
        }
    }
    for (who, at, opinion) in opinions {
        observations.observe(*who, *at, Observation::Output(opinion));
    }
    observations
}

const NOTHING: [&str; 0] = [];

#[test]
fn a_crashed_process_must_be_permanently_suspected_by_all() {
    let gone = end(&[P2], &[]);
    let both = [(P0, 200, Suspect(P2)), (P1, 210, Suspect(P2))];
    assert_eq!(
        violated::<FailureDetection>(&observations(Some((100, None)), &both), &gone),
        NOTHING
    );
    let one = observations(Some((100, None)), &both[..1]);
    assert_eq!(violated::<FailureDetection>(&one, &gone), ["strong-completeness"]);
    let text = violation_text::<FailureDetection>("strong-completeness", &one, &gone);
    assert_eq!(text, "p2 crashed at 100, and p1 does not suspect it in the end");
    let mind_changed = [both[0], both[1], (P1, 300, Trust(P2))];
    let changed = observations(Some((100, None)), &mind_changed);
    assert_eq!(violated::<FailureDetection>(&changed, &gone), ["strong-completeness"]);
    // No violation if the run is incomplete, p2 has restarted, or p1 has crashed too.
    assert_eq!(
        violated::<FailureDetection>(&one, &RunEnd { complete: false, ..gone.clone() }),
        NOTHING
    );
    assert_eq!(
        violated::<FailureDetection>(&observations(Some((100, Some(300))), &[]), &gone),
        NOTHING
    );
    assert_eq!(violated::<FailureDetection>(&one, &end(&[P1, P2], &[])), NOTHING);
}

#[test]
fn suspicion_before_the_crash_violates_strong_accuracy() {
    let early = [(P0, 90, Suspect(P2)), (P1, 100, Suspect(P2))];
    let observations = observations(Some((100, None)), &early);
    assert_eq!(violated::<FailureDetection>(&observations, &end(&[P2], &[])), ["strong-accuracy"]);
    let text =
        violation_text::<FailureDetection>("strong-accuracy", &observations, &end(&[P2], &[]));
    assert_eq!(text, "p0 suspected p2 at 90, when it had not crashed");
    assert_eq!(
        violated::<FailureDetection>(&observations, &end(&[P0, P2], &[])),
        ["strong-accuracy"]
    );
    assert_eq!(violated::<FailureDetection>(&observations, &end(&[P0, P2], &[P0])), NOTHING);
}

#[test]
fn false_suspicions_are_allowed_in_the_first_half_after_gst() {
    let after_gst = RunEnd { gst: 200, ..end(&[], &[]) };
    let early = observations(None, &[(P0, 500, Suspect(P2)), (P0, 600, Trust(P2))]);
    assert_eq!(violated::<FailureDetection>(&early, &after_gst), ["strong-accuracy"]);
    let both = ["strong-accuracy", "eventual-accuracy"];
    let late = observations(None, &[(P0, 500, Suspect(P2)), (P0, 601, Trust(P2))]);
    assert_eq!(violated::<FailureDetection>(&late, &after_gst), both);
    let again = observations(None, &[(P0, 700, Suspect(P2)), (P0, 701, Trust(P2))]);
    assert_eq!(violated::<FailureDetection>(&again, &after_gst), both);
    let text = violation_text::<FailureDetection>("eventual-accuracy", &again, &after_gst);
    assert_eq!(text, "p0 suspects p2 after 600, although it is correct");
    // Exempt: suspicions by or of faulty processes, incomplete runs, and runs that end by GST.
    for exempt in [
        end(&[P0], &[]),
        end(&[P2], &[]),
        RunEnd { complete: false, ..after_gst.clone() },
        RunEnd { gst: 1_000, ..after_gst },
    ] {
        assert_eq!(violated::<FailureDetection>(&again, &exempt), ["strong-accuracy"]);
    }
}

#[test]
fn a_crash_must_be_suspected_by_the_deadline() {
    let due = RunEnd { deadline: 100, ..end(&[P2], &[]) };
    let on_time = [(P0, 250, Suspect(P2)), (P1, 300, Suspect(P2))];
    assert_eq!(
        violated::<FailureDetection>(&observations(Some((200, None)), &on_time), &due),
        NOTHING
    );
    let late = [(P0, 250, Suspect(P2)), (P1, 301, Suspect(P2))];
    let late = observations(Some((200, None)), &late);
    assert_eq!(violated::<FailureDetection>(&late, &due), ["detection-time"]);
    let text = violation_text::<FailureDetection>("detection-time", &late, &due);
    assert_eq!(text, "p2 crashed at 200, and p1 did not suspect it at 300");
    assert_eq!(violated::<FailureDetection>(&late, &end(&[P2], &[])), NOTHING);
    // The deadline does not apply if the run ends or p2 restarts before it.
    assert_eq!(
        violated::<FailureDetection>(&late, &RunEnd { end_time: 299, ..due.clone() }),
        ["strong-completeness"]
    );
    assert_eq!(
        violated::<FailureDetection>(&observations(Some((200, Some(300))), &[]), &due),
        NOTHING
    );
    assert_eq!(
        violated::<FailureDetection>(&observations(Some((200, Some(301))), &[]), &due),
        ["detection-time"]
    );
}

#[test]
fn detector_outputs_are_displayed_as_phrases() {
    let name = |_| String::new();
    assert_eq!(FailureDetection::show(&Suspect(P1), &name), "suspects p1");
    assert_eq!(FailureDetection::show(&Trust(P1), &name), "trusts p1");
    let observations = observations(None, &[(P0, 7, Suspect(P1)), (P0, 9, Trust(P1))]);
    let first = Observations::<FailureDetection>::decision(&observations, P0);
    assert_eq!(first, Some((Suspect(P1), 7)));
}
