//! Explains why a search stopped early.

use quorate_checker::StopReason;
/// Returns why a search stopped early, with a remedy where there is one.
pub(crate) fn stop_reason_text(stop: StopReason) -> String {
    match stop {
        StopReason::Time => "the time was up (raise it with --budget)".into(),
        StopReason::Halt => "it was interrupted".into(),
        StopReason::Memory => "the memory was full (raise it with --memory)".into(),
        StopReason::Disk(kind) => format!(
            "frontier states could not be spilled to disk: {kind} (set TMPDIR to another folder, \
             or raise --memory)"
        ),
        StopReason::HostLost => "another host has ended, or cannot be reached".into(),
        StopReason::EnumerationLimit => {
            "a traitor has more lies, or a step more outcomes, than can be enumerated".into()
        }
        StopReason::TooManyInitialConfigs => {
            "there are too many inputs and sets of faulty processes (name some with --inputs)"
                .into()
        }
        StopReason::TooManyFlipPatterns => {
            "there are too many patterns of flipped bits (take a smaller --max-flips)".into()
        }
    }
}
