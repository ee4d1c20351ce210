//! The state of a process compared with the others', a part at a time.
//!
//! Now and then each process tells the others the hash of some changes of its store, other ones
//! each time, and they say whether they have the same. One whose state differs from others', and is
//! not that of a majority, must not serve: nobody can tell which is right. The hash is made of the
//! checksums that changes get when they are applied, so its cost does not depend on their values.

use bytes::Bytes;
use quorate_kernel::Process;
use quorate_mvcc::Store;

use super::sealed::pair;

/// The number of changes that are hashed at a time.
const CHANGES: usize = 1 << 10;
/// The bytes of a claim, and of an answer to one.
const CLAIM_BYTES: usize = 8 * 8;
const ANSWER_BYTES: usize = 2 * 8;

/// A claim of a process about a part of its state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Claim {
    /// The number of the claim in this life of the process.
    round: u64,
    /// The number of commands, and of entries that do nothing, that it has applied.
    applied: u64,
    revision: i64,
    compacted: i64,
    /// The hash of the changes after a revision, through another.
    after: i64,
    through: i64,
    hash: u64,
    /// The number of changes of users there were, and the hash of all users.
    users: u64,
}

/// The two as one number.
fn users(store: &Store) -> u64 {
    store.users().changes() << 32 | u64::from(store.users().hash())
}

/// The finding of another process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Answer {
    /// It has not said yet, or cannot say: it is behind or ahead.
    Unknown,
    Same,
    Differs,
}

impl Claim {
    fn of(store: &Store, (round, applied, after): (u64, u64, i64)) -> Self {
        let revision = store.revision();
        let (compacted, users) = (store.compacted().unwrap_or(-1), users(store));
        // While garbage is collected, the claim is about no change.
        let (through, hash) = store.digest(after, revision, CHANGES).unwrap_or((after, 0));
        Self { round, applied, revision, compacted, after, through, hash, users }
    }

    fn bytes(&self) -> Vec<u8> {
        let Self { round, applied, revision, compacted, after, through, hash, users } = *self;
        let [revision, compacted, after, through] =
            [revision, compacted, after, through].map(|one| one as u64);
        let all = [round, applied, revision, compacted, after, through, hash, users];
        all.map(u64::to_le_bytes).concat()
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let all: &[u8; CLAIM_BYTES] = bytes.try_into().ok()?;
        let (words, _) = all.as_chunks::<8>();
        let number = |at: usize| u64::from_le_bytes(words[at]);
        let signed = |at| number(at) as i64;
        Some(Self {
            round: number(0),
            applied: number(1),
            revision: signed(2),
            compacted: signed(3),
            after: signed(4),
            through: signed(5),
            hash: number(6),
            users: number(7),
        })
    }

    /// The finding of a process that has applied so much, in its store.
    fn holds(&self, store: &Store, applied: u64) -> Answer {
        let (revision, compacted) = (store.revision(), store.compacted().unwrap_or(-1));
        if applied == self.applied && (revision, compacted) != (self.revision, self.compacted) {
            return Answer::Differs;
        }
        let users = users(store);
        if users >> 32 == self.users >> 32 && users != self.users {
            return Answer::Differs;
        }
        if compacted != self.compacted || revision < self.through {
            return Answer::Unknown;
        }
        match store.digest(self.after, self.through, CHANGES) {
            None => Answer::Unknown,
            Some(found) if found == (self.through, self.hash) => Answer::Same,
            Some(_) => Answer::Differs,
        }
    }
}

/// The results of comparing the state of a process with the others'.
#[derive(Debug)]
pub(crate) struct Comparison {
    me: Process,
    round: u64,
    /// The answers to the last claim, by process; this one's own means nothing.
    answers: Vec<Answer>,
    /// The members, a bit for each: nobody else counts.
    members: u64,
    /// After which revision the last claim began, and the next begins.
    last: i64,
    next: i64,
    /// True if something differed since the changes were gone through from the beginning.
    differed: bool,
    /// Whose state differs, a bit for each process.
    differ: u64,
    /// True if no majority has this process's state.
    odd: bool,
    /// The number of times that another had the same.
    same: u64,
}

impl Comparison {
    pub(crate) fn new(me: Process, n: u16) -> Self {
        let answers = vec![Answer::Unknown; n.into()];
        let (last, next, differed) = (0, 0, false);
        let members = u64::MAX >> (64 - u32::from(n.clamp(1, 64)));
        Self {
            me,
            round: 0,
            answers,
            members,
            last,
            next,
            differed,
            differ: 0,
            odd: false,
            same: 0,
        }
    }

    /// Others are members from now on.
    pub(crate) fn set_members(&mut self, members: u64) {
        self.members = members;
        self.differ &= members;
    }

    /// The answers of the members, this process included.
    fn counted(&self) -> impl Iterator<Item = Answer> + '_ {
        let all = (0..).zip(&self.answers);
        all.filter(|(at, _)| self.members >> at & 1 == 1).map(|(_, answer)| *answer)
    }

    /// Whose state differs, a bit for each process; whether this process must not serve; and how
    /// often another had the same.
    pub(crate) fn found(&self) -> (u64, bool, u64) {
        (self.differ, self.odd, self.same)
    }

    /// The next claim, for all others.
    pub(crate) fn claim(&mut self, store: &Store, applied: u64) -> Vec<u8> {
        self.judge();
        if self.answers.contains(&Answer::Differs) {
            // Until all have the same there, or this process ends.
            self.next = self.last;
        } else if self.next >= store.revision() {
            if !self.differed {
                (self.differ, self.odd) = (0, false);
            }
            (self.next, self.differed) = (0, false);
        }
        self.answers.fill(Answer::Unknown);
        self.round += 1;
        let claim = Claim::of(store, (self.round, applied, self.next));
        (self.last, self.next) = (self.next, claim.through);
        claim.bytes()
    }

    /// The answer to a claim, if this process can say.
    pub(crate) fn answer(claim: &[u8], store: &Store, applied: u64) -> Option<Bytes> {
        let claim = Claim::read(claim)?;
        let found = match claim.holds(store, applied) {
            Answer::Unknown => return None,
            Answer::Same => 0,
            Answer::Differs => 1u64,
        };
        Some([claim.round, found].map(u64::to_le_bytes).concat().into())
    }

    /// Another has answered; whether its state differs, and was not known to.
    pub(crate) fn hears(&mut self, from: Process, answer: &[u8]) -> bool {
        let said = pair(answer).filter(|_| answer.len() == ANSWER_BYTES);
        let counts = self.members >> from.0 & 1 == 1;
        let said = said.filter(|(round, _)| *round == self.round && counts);
        let Some((_, found)) = said else { return false };
        let differs = found != 0;
        self.same += u64::from(!differs);
        self.answers[from.index()] = if differs { Answer::Differs } else { Answer::Same };
        let known = self.differ >> from.0 & 1 == 1;
        if differs {
            (self.differed, self.differ) = (true, self.differ | 1 << from.0);
        }
        let open = self.counted().filter(|answer| *answer == Answer::Unknown).count();
        // This process's own is always open.
        if open == 1 {
            self.judge();
        }
        differs && !known
    }

    /// Decides whether this process is the odd one, where some differ.
    fn judge(&mut self) {
        if self.answers.contains(&Answer::Differs) {
            let same = self.counted().filter(|answer| *answer == Answer::Same).count();
            self.odd = 2 * (1 + same) <= self.counted().count();
        }
    }

    /// The processes with an alarm: this one, if its state is the odd one, or those that differ.
    pub(crate) fn alarmed(&self) -> u64 {
        if self.odd { 1 << self.me.0 } else { self.differ }
    }
}

#[cfg(test)]
mod tests {
    use quorate_mvcc::{Change, Command, Put};

    use crate::kv::comparison::*;

    fn put(store: &mut Store, key: &str) {
        store.put(&Put { key: key.into(), ..Put::default() }).expect("it can be put");
    }

    /// Each tells all others, as often as it takes to go through everything.
    fn compare(stores: &[&Store], all: &mut [Comparison], applied: u64) {
        for _ in 0..4 {
            for me in 0..stores.len() {
                let claim = all[me].claim(stores[me], applied);
                for (at, store) in stores.iter().enumerate().filter(|(at, _)| *at != me) {
                    if let Some(answer) = Comparison::answer(&claim, store, applied) {
                        all[me].hears(Process(at as u16), &answer);
                    }
                }
            }
        }
    }

    fn three() -> Vec<Comparison> {
        (0..3).map(|me| Comparison::new(Process(me), 3)).collect()
    }

    /// p2 has another value than p0 and p1, among 3,000 changes: p2 must not serve, and all know
    /// why. Once p2 has begun anew with the right state, the alarm ends.
    #[test]
    fn the_odd_one_stops_and_the_others_know() {
        let (mut right, mut wrong) = (Store::default(), Store::default());
        for at in 0..3_000 {
            put(&mut right, &format!("{at}"));
            put(&mut wrong, if at == 2_500 { "x".into() } else { format!("{at}") }.as_str());
        }
        let mut all = three();
        compare(&[&right, &right, &wrong], &mut all, 3_000);
        let found: Vec<_> = all.iter().map(|one| (one.alarmed(), one.found().1)).collect();
        assert_eq!(found, [(0b100, false), (0b100, false), (0b100, true)]);
        all[2] = Comparison::new(Process(2), 3);
        compare(&[&right, &right, &right], &mut all, 3_000);
        compare(&[&right, &right, &right], &mut all, 3_000);
        assert!(all.iter().all(|one| one.alarmed() == 0 && !one.found().1));
    }

    /// Two have as many changes of users, and other users: whoever is allowed something differs.
    #[test]
    fn users_are_compared_too() {
        let with = |name: &str| {
            let mut store = Store::default();
            let add = Change::AddRole(name.into());
            store.apply(&Command::Users(add)).expect("there is none yet");
            store
        };
        let claim = Comparison::new(Process(0), 3).claim(&with("a"), 1);
        for (name, differs) in [("a", 0), ("b", 1)] {
            let answer = Comparison::answer(&claim, &with(name), 1).expect("it can say");
            assert_eq!(answer[8], differs, "{name}");
        }
    }

    /// With p1 down nobody knows whether p0 or p2 is right: both stop.
    #[test]
    fn without_a_majority_all_stop() {
        let (mut one, mut other) = (Store::default(), Store::default());
        put(&mut one, "a");
        put(&mut other, "b");
        let mut all = three();
        for _ in 0..2 {
            let claim = all[0].claim(&one, 1);
            let answer = Comparison::answer(&claim, &other, 1).expect("it can say");
            all[0].hears(Process(2), &answer);
        }
        assert!(all[0].found().1);
    }

    /// A process that is behind, or has compacted more, says nothing; one that has applied as much
    /// has the same revision.
    #[test]
    fn who_cannot_say_does_not() {
        let (mut ahead, mut behind) = (Store::default(), Store::default());
        put(&mut behind, "a");
        put(&mut ahead, "a");
        put(&mut ahead, "b");
        let claim = Comparison::new(Process(0), 3).claim(&ahead, 2);
        assert_eq!(Comparison::answer(&claim, &behind, 1), None);
        assert!(Comparison::answer(&claim, &behind, 2).is_some_and(|answer| answer[8] == 1));
        ahead.compact(2).expect("there is one");
        assert_eq!(Comparison::answer(&claim, &ahead, 3), None);
        assert_eq!(Comparison::answer(&claim[1..], &ahead, 3), None);
    }
}
