//! The reasons for the early end of a search.

use quorate_checker::Stop;
/// The reason for the end of a search, and a remedy.
pub(crate) fn why(stop: Stop) -> String {
    match stop {
        Stop::Time => "the time was up (raise it with --budget)".into(),
        Stop::Halt => "it was told to stop".into(),
        Stop::Memory => "the memory was full (raise it with --memory)".into(),
        Stop::Disk(kind) => format!(
            "states that waited could not be kept on disk: {kind} (name another folder in the \
             environment as TMPDIR, or raise --memory)"
        ),
        Stop::Lost => "another host has ended, or cannot be reached".into(),
        Stop::Vocabulary => {
            "a traitor has more lies, or a step more outcomes, than can be enumerated".into()
        }
        Stop::Beginnings => {
            "there are too many inputs and sets of faulty processes (name some with --inputs)"
                .into()
        }
        Stop::Patterns => {
            "so many bits can flip in too many patterns (take a smaller --max-flips)".into()
        }
    }
}
