//! Admission at startup: peers confirm that this process's log was not replaced or rolled back
//! before it participates.

use std::sync::Arc;
use std::time::Duration;

use quorate_kernel::Group;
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

/// Returns a refusal that `counts`, if it can be believed. Where members may lie, `voters` is their
/// group, and more than f of them must refuse.
fn refusal(
    answers: &[DialOutcome],
    voters: Option<Group>,
    counts: impl Fn(&HandshakeRefusal) -> bool,
) -> Option<HandshakeRefusal> {
    let (n, f) = voters.map_or((answers.len(), 0), |voters| (voters.size(), voters.f.into()));
    let refusals = answers.iter().take(n).filter_map(|answer| match answer {
        DialOutcome::Refused(why) => Some(*why),
        _ => None,
    });
    refusals.filter(counts).nth(f)
}

/// Combines the outcomes of dialling each peer into a verdict on whether this starting process may
/// participate, ignoring entry `me`.
fn verdict_of(
    answers: &[DialOutcome],
    me: usize,
    voters: Option<Group>,
) -> StartupAdmissionVerdict {
    let others = || {
        let others = answers.iter().enumerate().filter(|(at, _)| *at != me);
        others.map(|(_, answer)| answer).filter(|answer| **answer != DialOutcome::NoAddress)
    };
    let all = 1 + others().count();
    let refused = refusal(answers, voters, |why| why.is_final());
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
/// be no more, and a leader may still need this process. A process that `is_sole_voter` is a
/// quorum, and then needs no peer at all.
///
/// # Errors
/// If a peer refuses this process for good, as when its log has lost data.
pub(crate) async fn admitted(
    links: &Arc<PeerLinks>,
    me: u16,
    voters: Option<Group>,
    (grace, is_sole_voter): (Duration, bool),
) -> Result<(), HandshakeRefusal> {
    let mut answers = links.dial_outcomes();
    let mut until = None;
    loop {
        let verdict = verdict_of(&answers.borrow_and_update(), me.into(), voters);
        match verdict {
            StartupAdmissionVerdict::Admitted => return Ok(()),
            StartupAdmissionVerdict::Refused(why) => return Err(why),
            StartupAdmissionVerdict::NoAnswer if !is_sole_voter => drop(answers.changed().await),
            StartupAdmissionVerdict::NoAnswer | StartupAdmissionVerdict::Incomplete => {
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
pub(crate) async fn refused(links: &Arc<PeerLinks>, voters: Option<Group>) -> HandshakeRefusal {
    let mut answers = links.dial_outcomes();
    loop {
        let is_older = |why: &HandshakeRefusal| {
            matches!(why, HandshakeRefusal::OlderLog { .. } | HandshakeRefusal::Removed { .. })
        };
        if let Some(why) = refusal(&answers.borrow_and_update(), voters, is_older) {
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
            assert_eq!(verdict_of(answers, 0, None), expected, "{answers:?}");
        }
    }

    /// Four members and a gateway: neither a traitor nor the gateway can keep p0 from running.
    #[test]
    fn where_members_may_lie_one_refusal_is_not_enough() {
        let voters = Some(Group { n: 4, f: 1 });
        let older = HandshakeRefusal::OlderLog { from: 0, has: 1, had: 2 };
        let by_one = [Open, Accepted, Refused(older), Accepted, Refused(older)];
        assert_eq!(verdict_of(&by_one, 0, voters), StartupAdmissionVerdict::Admitted);
        assert_eq!(refusal(&by_one, voters, |_| true), None);
        let by_two = [Open, Refused(older), Refused(older), Accepted, Accepted];
        assert_eq!(verdict_of(&by_two, 0, voters), StartupAdmissionVerdict::Refused(older));
    }
}
