//! Leases: who counts their time, and how clients hear of it.
//!
//! The leader counts. Whoever is asked by a client asks the leader, which answers once it knows
//! that it still led when the question came. So what it says was true, even if another leads by
//! now: that one gives every lease its full time, from later on.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use quorate_etcd_api::LeaseTime;
use quorate_kernel::Process;
use quorate_mvcc::{Change, Command, Done, Error, Lessor, SESSION_TTL, Store};
use tokio::sync::oneshot::Sender;

use super::{LEASE, LEASE_TIME};

/// The number of leases that are ended by one command at most.
const AT_ONCE: usize = 1_000;
/// After how long a leader says again that it counts, if that has not come into the log.
const AGAIN: Duration = Duration::from_secs(1);
/// A question, and an answer, as bytes: the number; the lease and whether it is renewed; for how
/// many seconds it was granted and how many milliseconds are left.
const QUESTION_BYTES: usize = 17;
const ANSWER_BYTES: usize = 24;
/// The time for which a lease was granted that has ended.
const ENDED: i64 = -1;

/// A question of a client of some process about a lease.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Question {
    from: Process,
    number: u64,
    pub(crate) lease: i64,
    renew: bool,
}

impl Question {
    fn bytes(&self) -> [u8; QUESTION_BYTES] {
        let mut bytes = [0; QUESTION_BYTES];
        bytes[..8].copy_from_slice(&self.number.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.lease.to_le_bytes());
        bytes[16] = self.renew.into();
        bytes
    }

    fn read(from: Process, bytes: &[u8; QUESTION_BYTES]) -> Self {
        let (words, rest) = bytes.as_chunks::<8>();
        let [number, lease] = [words[0], words[1]].map(u64::from_le_bytes);
        Self { from, number, lease: lease as i64, renew: rest == [1] }
    }
}

/// The questions of clients, and the time that this process counts if it leads.
#[derive(Debug, Default)]
pub(crate) struct Leases {
    now: Duration,
    /// The time of leases, and the term in which it is counted.
    counted: Option<(u64, Lessor)>,
    /// The term in which this process has said last that it counts, and when.
    said: (u64, Duration),
    /// The number of the last question of a client of this process, and who waits for which.
    asked: u64,
    waiting: BTreeMap<u64, Sender<Option<LeaseTime>>>,
    /// Questions and answers that have not left yet, as bytes.
    questions: Vec<u8>,
    answers: BTreeMap<Process, Vec<u8>>,
}

impl Leases {
    /// No questions yet. They are numbered after `first`, which is drawn in each life of the
    /// process, so that a late answer to an earlier life fits none.
    pub(crate) fn numbered_from(first: u64) -> Self {
        Self { asked: first, ..Self::default() }
    }

    /// A client asks for a lease, to be renewed or not.
    pub(crate) fn asks(
        &mut self,
        me: Process,
        (lease, renew): (i64, bool),
        to: Sender<Option<LeaseTime>>,
    ) -> Question {
        self.asked = self.asked.wrapping_add(1);
        self.waiting.insert(self.asked, to);
        Question { from: me, number: self.asked, lease, renew }
    }

    /// A question goes to the leader.
    pub(crate) fn forward(&mut self, question: &Question) {
        self.questions.extend(question.bytes());
    }

    /// The questions of another process.
    pub(crate) fn questions<'w>(
        &self,
        from: Process,
        words: &'w [u8],
    ) -> impl Iterator<Item = Question> + use<'w> {
        let (questions, _) = words.as_chunks::<QUESTION_BYTES>();
        questions.iter().map(move |bytes| Question::read(from, bytes))
    }

    /// Answers a question, if this process counts; `granted` is the time for which the lease was
    /// granted, if it is there.
    pub(crate) fn answer(&mut self, me: Process, question: &Question, granted: Option<i64>) {
        let Some((_, lessor)) = &mut self.counted else { return };
        let granted = granted
            .filter(|granted| !question.renew || lessor.renew(question.lease, *granted))
            .unwrap_or(ENDED);
        let left = u64::try_from(lessor.left(question.lease).as_millis()).unwrap_or(u64::MAX);
        let words = [question.number, granted as u64, left].map(u64::to_le_bytes);
        if question.from == me {
            self.hears(words.as_flattened());
        } else {
            self.answers.entry(question.from).or_default().extend(words.as_flattened());
        }
    }

    /// The leader has answered.
    pub(crate) fn hears(&mut self, words: &[u8]) {
        let (answers, _) = words.as_chunks::<ANSWER_BYTES>();
        for bytes in answers {
            let (words, _) = bytes.as_chunks::<8>();
            let [number, granted, left] = [words[0], words[1], words[2]].map(u64::from_le_bytes);
            let Some(to) = self.waiting.remove(&number) else { continue };
            let time = LeaseTime { granted: granted as i64, left: Duration::from_millis(left) };
            // Whoever does not wait any more does not mind.
            let _ = to.send((time.granted != ENDED).then_some(time));
        }
    }

    /// What has to be said to other processes.
    pub(crate) fn words(&mut self, leader: Option<Process>) -> Vec<(Process, Bytes)> {
        let words = |kind: u8, words: &[u8]| Bytes::from([&[kind], words].concat());
        let mut all = Vec::new();
        if !self.questions.is_empty() {
            all.extend(leader.map(|leader| (leader, words(LEASE, &self.questions))));
            self.questions.clear();
        }
        let answers = std::mem::take(&mut self.answers);
        all.extend(answers.into_iter().map(|(to, answers)| (to, words(LEASE_TIME, &answers))));
        all
    }

    /// A command was applied to the store, by a process that leads in a term if it leads.
    pub(crate) fn applied(
        &mut self,
        command: &Command,
        answer: &Result<Done, Error>,
        store: &Store,
        term: u64,
    ) {
        if answer.is_err() {
            return;
        }
        if let Command::CountIn(counts) = command
            && (*counts, *counts) == (term, self.said.0)
        {
            self.counted = Some((term, Lessor::new(store, self.now)));
        }
        let Some((_, lessor)) = &mut self.counted else { return };
        match command.inner() {
            Command::Grant { id, ttl } => drop(lessor.renew(*id, *ttl)),
            Command::Revoke(id) => lessor.ended(*id),
            Command::Users(Change::Login { .. }) => {
                if let Ok(Done::Login(number)) = answer {
                    lessor.renew(-number, SESSION_TTL);
                }
            }
            Command::Expire { ids, .. } => {
                // Those of an earlier term stay.
                let ended = ids.iter().filter(|id| store.granted(**id).is_none());
                ended.for_each(|id| lessor.ended(*id));
            }
            _ => {}
        }
    }

    /// This process does not count any more.
    pub(crate) fn stop(&mut self) {
        self.counted = None;
    }

    /// It is so late, and this process leads in this term, if it does. What is to be replicated:
    /// that it counts, or that leases end.
    pub(crate) fn tick(&mut self, now: Duration, leads: Option<u64>) -> Option<Command> {
        self.now = now;
        self.waiting.retain(|_, to| !to.is_closed());
        if self.counted.as_ref().is_some_and(|(term, _)| Some(*term) != leads) {
            self.stop();
        }
        let term = leads?;
        let Some((_, lessor)) = &mut self.counted else {
            if self.said.0 == term && now < self.said.1 + AGAIN {
                return None;
            }
            self.said = (term, now);
            return Some(Command::CountIn(term));
        };
        let ids = lessor.tick(now, AT_ONCE);
        (!ids.is_empty()).then_some(Command::Expire { ids, term })
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::channel;

    use super::*;

    /// A member asks about lease 1 and restarts. Then it asks about lease 2, and the leader's
    /// answer to the first question arrives. It was once given to the second client.
    #[test]
    fn an_answer_does_not_cross_a_restart() {
        let me = Process(1);
        let before = Leases::numbered_from(5 << 32).asks(me, (1, true), channel().0);
        let (mut leases, (to, mut answer)) = (Leases::numbered_from(9 << 32), channel());
        let now = leases.asks(me, (2, true), to);
        leases.hears([before.number, 60, 1_000].map(u64::to_le_bytes).as_flattened());
        assert!(answer.try_recv().is_err());
        leases.hears([now.number, 5, 1_000].map(u64::to_le_bytes).as_flattened());
        assert_eq!(answer.try_recv().map(|time| time.map(|time| time.granted)), Ok(Some(5)));
    }
}
