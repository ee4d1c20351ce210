//! Detects diverged replicas by comparing hashes of the store incrementally, like etcd's corruption
//! check.
//!
//! Periodically each member sends its peers the hash of the next range of changes, and they answer
//! whether theirs matches. A member that differs from some peer and does not match a majority stops
//! serving, since it cannot know who is right. The hash combines checksums computed when changes
//! are applied, so its cost is independent of the values' size.
//!
//! If f members may lie, only the word of f+1 that this state differs counts.

use bytes::Bytes;
use quorate_kernel::Process;
use quorate_mvcc::Store;

use super::snapshot::read_u64_pair;

/// The number of key changes after which one round of the corruption check stops hashing, at the
/// next revision boundary.
const CHANGES_PER_CLAIM: usize = 1 << 10;
/// The encoded size in bytes of a hash claim, the message in which a member sends peers a hash of
/// its store.
const CLAIM_BYTES: usize = 8 * 8;
/// The encoded size in bytes of a peer's answer to a hash claim.
const ANSWER_BYTES: usize = 2 * 8;

/// A member's hash of a range of its revision history, for peers to check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct StoreHashClaim {
    /// The number of the corruption-check round in which the sender computed this hash, counted
    /// within its incarnation.
    round: u64,
    /// The number of log slots that the sender had applied when it hashed its store.
    applied: u64,
    revision: i64,
    compacted: i64,
    /// The revision after which the hashed range of key changes starts: the hash covers `after +
    /// 1..=through`.
    after: i64,
    through: i64,
    hash: u64,
    /// A digest of the sender's auth state: its auth revision in the high half, and the hash of all
    /// users and roles in the low half.
    users: u64,
}

/// Packs the store's auth revision and the hash of its users and roles into one number, for the
/// corruption check.
fn users_digest(store: &Store) -> u64 {
    store.users().auth_revision() << 32 | u64::from(store.users().hash())
}

/// The result of checking a peer's hash claim against the local store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum HashComparisonResult {
    /// The hash comparison has no result: there is no answer yet, or the peer is too far behind or
    /// ahead to compare.
    Unknown,
    Same,
    Differs,
}

impl StoreHashClaim {
    fn of(store: &Store, (round, applied, after): (u64, u64, i64)) -> Self {
        let revision = store.revision();
        let (compacted, users) = (store.compacted().unwrap_or(-1), users_digest(store));
        // During garbage collection the claim covers an empty range.
        let (through, hash) =
            store.digest(after, revision, CHANGES_PER_CLAIM).unwrap_or((after, 0));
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
        let (fields, _) = all.as_chunks::<8>();
        let number = |at: usize| u64::from_le_bytes(fields[at]);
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

    /// Compares a peer's claimed hash with the local store, which has applied `applied` log slots.
    fn check(&self, store: &Store, applied: u64) -> HashComparisonResult {
        let (revision, compacted) = (store.revision(), store.compacted().unwrap_or(-1));
        if applied == self.applied && (revision, compacted) != (self.revision, self.compacted) {
            return HashComparisonResult::Differs;
        }
        let users = users_digest(store);
        if users >> 32 == self.users >> 32 && users != self.users {
            return HashComparisonResult::Differs;
        }
        if compacted != self.compacted || revision < self.through {
            return HashComparisonResult::Unknown;
        }
        match store.digest(self.after, self.through, CHANGES_PER_CLAIM) {
            None => HashComparisonResult::Unknown,
            Some(found) if found == (self.through, self.hash) => HashComparisonResult::Same,
            Some(_) => HashComparisonResult::Differs,
        }
    }
}

/// The state of one member's periodic hash comparison with its peers.
#[derive(Debug)]
pub(crate) struct CorruptionCheck {
    me: Process,
    round: u64,
    /// Each peer's answer to whether its store matches this member's latest hash, by process. This
    /// member's entry is unused.
    answers: Vec<HashComparisonResult>,
    /// Bit mask of the cluster's members; other processes' answers to the corruption check are
    /// ignored.
    members: u64,
    /// The revision after which the range hashed in the latest round of the corruption check
    /// starts; `next` is that of the next round.
    last: i64,
    next: i64,
    /// True if a peer's hash has differed during the current pass of the corruption check over the
    /// revision history.
    differed: bool,
    /// Bit mask of the processes whose state differs from this member's.
    differ: u64,
    /// True if the corruption check found a mismatch and no majority matches this member's state.
    lacks_majority: bool,
    /// The number of peers' answers so far that confirmed this member's store hash.
    matches: u64,
    /// The number of members that may lie, if any may.
    traitors: Option<u16>,
}

impl CorruptionCheck {
    pub(crate) fn new(me: Process, n: u16) -> Self {
        let answers = vec![HashComparisonResult::Unknown; n.into()];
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
            lacks_majority: false,
            matches: 0,
            traitors: None,
        }
    }

    /// Sets the bit mask of the members whose answers count in the corruption check.
    pub(crate) fn set_members(&mut self, members: u64) {
        self.members = members;
        self.differ &= members;
    }

    /// Lets only the answers of `members` count, of which `f` may be false.
    pub(crate) fn tolerate_traitors(&mut self, members: u64, f: u16) {
        (self.members, self.traitors) = (members, Some(f));
    }

    /// Returns true if more members have said in this round that they differ than may lie.
    fn is_disputed(&self) -> bool {
        let differ = self.answers.iter().filter(|it| **it == HashComparisonResult::Differs);
        differ.count() > self.traitors.unwrap_or(0).into()
    }

    /// Returns each member's answer to the latest hash comparison, including this member's own
    /// entry, which is always unknown.
    fn member_answers(&self) -> impl Iterator<Item = HashComparisonResult> + '_ {
        let all = (0..).zip(&self.answers);
        all.filter(|(at, _)| self.members >> at & 1 == 1).map(|(_, answer)| *answer)
    }

    /// Returns the results of the corruption check: the bit mask of processes whose state differs,
    /// whether this member must stop serving, and the number of matching answers.
    pub(crate) fn findings(&self) -> (u64, bool, u64) {
        (self.differ, self.lacks_majority, self.matches)
    }

    /// Starts a round of the corruption check, and returns the encoded hash of the store's next
    /// range of changes, to broadcast.
    pub(crate) fn claim(&mut self, store: &Store, applied: u64) -> Vec<u8> {
        self.update_verdict();
        if self.is_disputed() {
            // Repeat the same range until all match or this process exits.
            self.next = self.last;
        } else if self.next >= store.revision() {
            if !self.differed {
                (self.differ, self.lacks_majority) = (0, false);
            }
            (self.next, self.differed) = (0, false);
        }
        self.answers.fill(HashComparisonResult::Unknown);
        self.round += 1;
        let claim = StoreHashClaim::of(store, (self.round, applied, self.next));
        (self.last, self.next) = (self.next, claim.through);
        claim.bytes()
    }

    /// Compares a peer's encoded store hash with the local store, and returns the encoded answer,
    /// or `None` if they cannot be compared.
    pub(crate) fn answer(claim: &[u8], store: &Store, applied: u64) -> Option<Bytes> {
        let claim = StoreHashClaim::read(claim)?;
        let found = match claim.check(store, applied) {
            HashComparisonResult::Unknown => return None,
            HashComparisonResult::Same => 0,
            HashComparisonResult::Differs => 1u64,
        };
        Some([claim.round, found].map(u64::to_le_bytes).concat().into())
    }

    /// Records a peer's answer to this member's store hash. Returns true if it reveals a new
    /// mismatch.
    pub(crate) fn on_answer(&mut self, from: Process, answer: &[u8]) -> bool {
        let reply = read_u64_pair(answer).filter(|_| answer.len() == ANSWER_BYTES);
        let counts = self.members >> from.0 & 1 == 1;
        let reply = reply.filter(|(round, _)| *round == self.round && counts);
        let Some((_, found)) = reply else { return false };
        let differs = found != 0;
        self.matches += u64::from(!differs);
        self.answers[from.index()] =
            if differs { HashComparisonResult::Differs } else { HashComparisonResult::Same };
        let known = self.differ >> from.0 & 1 == 1;
        let differs = differs && self.is_disputed();
        if differs {
            (self.differed, self.differ) = (true, self.differ | 1 << from.0);
        }
        let open =
            self.member_answers().filter(|answer| *answer == HashComparisonResult::Unknown).count();
        // This member's own entry is always unknown.
        if open == 1 {
            self.update_verdict();
        }
        differs && !known
    }

    /// After a hash mismatch, decides whether a majority of the members still has this member's
    /// state.
    fn update_verdict(&mut self) {
        if self.is_disputed() {
            let matches = self
                .member_answers()
                .filter(|answer| *answer == HashComparisonResult::Same)
                .count();
            self.lacks_majority =
                self.traitors.is_some() || 2 * (1 + matches) <= self.member_answers().count();
        }
    }

    /// Returns the bit mask of processes with a corruption alarm: this one if it lacks a majority,
    /// or else those that differ.
    pub(crate) fn alarmed(&self) -> u64 {
        if self.lacks_majority { 1 << self.me.0 } else { self.differ }
    }
}

#[cfg(test)]
mod tests {
    use quorate_mvcc::{AuthChange, Command, Put};

    use crate::kv::corruption_check::*;

    fn put(store: &mut Store, key: &str) {
        store.put(&Put { key: key.into(), ..Put::default() }).expect("it can be put");
    }

    /// Lets every member compare its store's hashes with all others, for enough rounds to cover the
    /// history.
    fn compare(stores: &[&Store], all: &mut [CorruptionCheck], applied: u64) {
        for _ in 0..4 {
            for me in 0..stores.len() {
                let claim = all[me].claim(stores[me], applied);
                for (at, store) in stores.iter().enumerate().filter(|(at, _)| *at != me) {
                    if let Some(answer) = CorruptionCheck::answer(&claim, store, applied) {
                        all[me].on_answer(Process(at as u16), &answer);
                    }
                }
            }
        }
    }

    fn three() -> Vec<CorruptionCheck> {
        (0..3).map(|me| CorruptionCheck::new(Process(me), 3)).collect()
    }

    /// One of p2's 3,000 changes differs: p2 must stop serving, and all raise the alarm for it. The
    /// alarm ends once p2 restarts with the correct state.
    #[test]
    fn diverged_member_stops_and_all_raise_the_alarm() {
        let (mut right, mut wrong) = (Store::default(), Store::default());
        for at in 0..3_000 {
            put(&mut right, &format!("{at}"));
            put(&mut wrong, if at == 2_500 { "x".into() } else { format!("{at}") }.as_str());
        }
        let mut all = three();
        compare(&[&right, &right, &wrong], &mut all, 3_000);
        let found: Vec<_> = all.iter().map(|one| (one.alarmed(), one.findings().1)).collect();
        assert_eq!(found, [(0b100, false), (0b100, false), (0b100, true)]);
        all[2] = CorruptionCheck::new(Process(2), 3);
        compare(&[&right, &right, &right], &mut all, 3_000);
        compare(&[&right, &right, &right], &mut all, 3_000);
        assert!(all.iter().all(|one| one.alarmed() == 0 && !one.findings().1));
    }

    /// The corruption check detects stores that have the same auth revision but different users or
    /// roles.
    #[test]
    fn users_are_compared_too() {
        let with = |name: &str| {
            let mut store = Store::default();
            let add = AuthChange::AddRole(name.into());
            store.apply(&Command::Users(add)).expect("there is none yet");
            store
        };
        let claim = CorruptionCheck::new(Process(0), 3).claim(&with("a"), 1);
        for (name, differs) in [("a", 0), ("b", 1)] {
            let answer = CorruptionCheck::answer(&claim, &with(name), 1).expect("it can say");
            assert_eq!(answer[8], differs, "{name}");
        }
    }

    /// When the hashes of p0 and p2 differ and p1 is down, p0 cannot know who is right, so it stops
    /// serving.
    #[test]
    fn without_a_majority_all_stop() {
        let (mut one, mut other) = (Store::default(), Store::default());
        put(&mut one, "a");
        put(&mut other, "b");
        let mut all = three();
        for _ in 0..2 {
            let claim = all[0].claim(&one, 1);
            let answer = CorruptionCheck::answer(&claim, &other, 1).expect("it can say");
            all[0].on_answer(Process(2), &answer);
        }
        assert!(all[0].findings().1);
    }

    /// A member that is behind or has compacted further does not answer a peer's store hash. With
    /// equally many slots applied, a different revision is a mismatch.
    #[test]
    fn member_that_cannot_compare_does_not_answer() {
        let (mut ahead, mut behind) = (Store::default(), Store::default());
        put(&mut behind, "a");
        put(&mut ahead, "a");
        put(&mut ahead, "b");
        let claim = CorruptionCheck::new(Process(0), 3).claim(&ahead, 2);
        assert_eq!(CorruptionCheck::answer(&claim, &behind, 1), None);
        assert!(CorruptionCheck::answer(&claim, &behind, 2).is_some_and(|answer| answer[8] == 1));
        ahead.compact(2).expect("there is one");
        assert_eq!(CorruptionCheck::answer(&claim, &ahead, 3), None);
        assert_eq!(CorruptionCheck::answer(&claim[1..], &ahead, 3), None);
    }
}
