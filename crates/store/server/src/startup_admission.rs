//! Admission at startup: peers confirm that this process's log was not replaced or rolled back
//! before it participates.

use std::sync::Arc;
use std::time::Duration;

use quorate_transport::protocol::handshake::HandshakeRefusal;
use quorate_transport::{DialOutcome, PeerLinks};
use tokio::time::{Instant, timeout_at};

/// The peers' verdict on whether a starting process may participate, given the id and length of its
/// log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum StartupAdmissionVerdict {
    /// The starting process may participate: with the peers that accept its log it forms a
    /// majority, and no answer is outstanding.
    Admitted,
    /// Some peers have accepted the starting process, but too few for a majority, or others that
    /// might refuse it have not answered yet.
    Incomplete,
    /// No peer has accepted the starting process in a handshake yet.
    NoAnswer,
    Refused(HandshakeRefusal),
}

/// Combines the outcomes of dialling each peer into a verdict on whether this starting process may
/// participate, ignoring entry `me`.
fn verdict_of(answers: &[DialOutcome], me: usize) -> StartupAdmissionVerdict {
    let others = || {
        let others = answers.iter().enumerate().filter(|(at, _)| *at != me);
        others.map(|(_, answer)| answer).filter(|answer| **answer != DialOutcome::NoAddress)
    };
    let all = 1 + others().count();
    let refused = others().find_map(|answer| match answer {
        DialOutcome::Refused(why) if why.is_final() => Some(*why),
        _ => None,
    });
    let accepted = others().filter(|answer| **answer == DialOutcome::Accepted).count();
    match refused {
        Some(why) => StartupAdmissionVerdict::Refused(why),
        None if accepted == 0 && all > 1 => StartupAdmissionVerdict::NoAnswer,
        None if 2 * (1 + accepted) <= all => StartupAdmissionVerdict::Incomplete,
        None if others().any(|answer| *answer == DialOutcome::None) => {
            StartupAdmissionVerdict::Incomplete
        }
        None => StartupAdmissionVerdict::Admitted,
    }
}

/// Waits until this process and the peers that accept it form a majority, and all others have
/// answered or are unreachable. After `grace` one accepting peer suffices: in a partition there may
/// be no more, and a leader may still need this process.
///
/// # Errors
/// If a peer refuses this process for good, as when its log has lost data.
pub(crate) async fn admitted(
    links: &Arc<PeerLinks>,
    me: u16,
    grace: Duration,
) -> Result<(), HandshakeRefusal> {
    let mut answers = links.dial_outcomes();
    let mut until = None;
    loop {
        let verdict = verdict_of(&answers.borrow_and_update(), me.into());
        match verdict {
            StartupAdmissionVerdict::Admitted => return Ok(()),
            StartupAdmissionVerdict::Refused(why) => return Err(why),
            StartupAdmissionVerdict::NoAnswer => drop(answers.changed().await),
            StartupAdmissionVerdict::Incomplete => {
                let until = *until.get_or_insert_with(|| Instant::now() + grace);
                if timeout_at(until, answers.changed()).await.is_err() {
                    return Ok(());
                }
            }
        }
    }
}

/// Waits until a peer reports that this process's log was rolled back, or that this process was
/// removed from the cluster. After admission, such a report can come from a peer that was
/// unreachable at startup.
pub(crate) async fn refused(links: &Arc<PeerLinks>) -> HandshakeRefusal {
    let mut answers = links.dial_outcomes();
    loop {
        let older = |answer: &DialOutcome| match answer {
            DialOutcome::Refused(
                why @ (HandshakeRefusal::OlderLog { .. } | HandshakeRefusal::Removed { .. }),
            ) => Some(*why),
            _ => None,
        };
        if let Some(why) = answers.borrow_and_update().iter().find_map(older) {
            return why;
        }
        if answers.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_transport::DialOutcome::{Accepted, NoAddress, None as Open, Refused, Unreachable};

    use super::*;

    #[test]
    fn a_majority_and_all_who_answer_decide() {
        let (me, other) = (Open, HandshakeRefusal::Unknown { from: 0 });
        let older = HandshakeRefusal::OlderLog { from: 0, has: 1, had: 2 };
        for (answers, expected) in [
            (&[me][..], StartupAdmissionVerdict::Admitted),
            (&[me, Unreachable], StartupAdmissionVerdict::NoAnswer),
            (&[me, Accepted], StartupAdmissionVerdict::Admitted),
            (&[me, Accepted, Open], StartupAdmissionVerdict::Incomplete),
            (&[me, Accepted, Unreachable], StartupAdmissionVerdict::Admitted),
            (&[me, Unreachable, Unreachable], StartupAdmissionVerdict::NoAnswer),
            (&[me, Accepted, Refused(older)], StartupAdmissionVerdict::Refused(older)),
            (&[me, Open, Refused(older)], StartupAdmissionVerdict::Refused(older)),
            (&[me, Accepted, Refused(other)], StartupAdmissionVerdict::Admitted),
            (&[me, Accepted, Unreachable, Unreachable], StartupAdmissionVerdict::Incomplete),
            (
                &[me, Accepted, Accepted, Unreachable, Unreachable],
                StartupAdmissionVerdict::Admitted,
            ),
            (&[me, Accepted, Unreachable, NoAddress, NoAddress], StartupAdmissionVerdict::Admitted),
            (&[me, Unreachable, Unreachable, NoAddress], StartupAdmissionVerdict::NoAnswer),
        ] {
            assert_eq!(verdict_of(answers, 0), expected, "{answers:?}");
        }
    }
}
