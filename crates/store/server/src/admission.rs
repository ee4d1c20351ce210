//! The admission of a process by the others, before it takes part.

use std::sync::Arc;
use std::time::Duration;

use quorate_transport::protocol::hello::Refusal;
use quorate_transport::{Answer, Links};
use tokio::time::{Instant, timeout_at};

/// The verdict of the others on a process's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Said {
    /// It may take part.
    Yes,
    /// Some who may know better have not answered yet.
    NotAll,
    /// Nobody has answered.
    Nobody,
    No(Refusal),
}

/// The verdict of these answers, without this process's own, which is none.
fn said(answers: &[Answer], me: usize) -> Said {
    let others = || {
        let others = answers.iter().enumerate().filter(|(at, _)| *at != me);
        others.map(|(_, answer)| answer).filter(|answer| **answer != Answer::Absent)
    };
    let all = 1 + others().count();
    let refused = others().find_map(|answer| match answer {
        Answer::Refused(why) if why.is_final() => Some(*why),
        _ => None,
    });
    let welcome = others().filter(|answer| **answer == Answer::Welcome).count();
    match refused {
        Some(why) => Said::No(why),
        None if welcome == 0 && all > 1 => Said::Nobody,
        None if 2 * (1 + welcome) <= all => Said::NotAll,
        None if others().any(|answer| *answer == Answer::None) => Said::NotAll,
        None => Said::Yes,
    }
}

/// Waits until this process and those that know nothing against it are a majority, and everybody
/// else has answered or is away. After `patience` one other is enough: where links are cut there
/// may be no more, and a leader may need this process all the same.
///
/// # Errors
/// If somebody knows that this process has forgotten something.
pub(crate) async fn admitted(
    links: &Arc<Links>,
    me: u16,
    patience: Duration,
) -> Result<(), Refusal> {
    let mut answers = links.answers();
    let mut until = None;
    loop {
        let said = said(&answers.borrow_and_update(), me.into());
        match said {
            Said::Yes => return Ok(()),
            Said::No(why) => return Err(why),
            Said::Nobody => drop(answers.changed().await),
            Said::NotAll => {
                let until = *until.get_or_insert_with(|| Instant::now() + patience);
                if timeout_at(until, answers.changed()).await.is_err() {
                    return Ok(());
                }
            }
        }
    }
}

/// Waits until somebody who was away before knows that this process has forgotten something, or was
/// removed.
pub(crate) async fn refused(links: &Arc<Links>) -> Refusal {
    let mut answers = links.answers();
    loop {
        let older = |answer: &Answer| match answer {
            Answer::Refused(why @ (Refusal::OlderLog { .. } | Refusal::Removed { .. })) => {
                Some(*why)
            }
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
    use quorate_transport::Answer::{Absent, None as Open, Refused, Silent, Welcome};

    use super::*;

    #[test]
    fn a_majority_and_all_who_answer_decide() {
        let (me, other) = (Open, Refusal::Unknown { from: 0 });
        let older = Refusal::OlderLog { from: 0, has: 1, had: 2 };
        for (answers, due) in [
            (&[me][..], Said::Yes),
            (&[me, Silent], Said::Nobody),
            (&[me, Welcome], Said::Yes),
            (&[me, Welcome, Open], Said::NotAll),
            (&[me, Welcome, Silent], Said::Yes),
            (&[me, Silent, Silent], Said::Nobody),
            (&[me, Welcome, Refused(older)], Said::No(older)),
            (&[me, Open, Refused(older)], Said::No(older)),
            (&[me, Welcome, Refused(other)], Said::Yes),
            (&[me, Welcome, Silent, Silent], Said::NotAll),
            (&[me, Welcome, Welcome, Silent, Silent], Said::Yes),
            (&[me, Welcome, Silent, Absent, Absent], Said::Yes),
            (&[me, Silent, Silent, Absent], Said::Nobody),
        ] {
            assert_eq!(said(answers, 0), due, "{answers:?}");
        }
    }
}
