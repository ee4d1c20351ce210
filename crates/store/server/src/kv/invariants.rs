//! The assertions between a member's log and its store, which run in release builds too.
//!
//! A member that breaks one stops before it answers or sends anything more. They compare only what
//! this member has computed itself, so no client and no traitor can break one.

use quorate_kernel::Process;
use quorate_mvcc::{Command, CommandResult, Error, Store};

use super::KvStateMachine;
use super::log_protocol::{LogPositions, LogProtocol};

impl<L: LogProtocol> KvStateMachine<L> {
    /// Asserts what must hold when all steps so far are durable.
    pub(super) fn assert_invariants(&mut self, state: &L, stable: &L::Stable) {
        let (log, member) = (state.positions(stable), &self.member);
        let revision = member.shared.store().revision();
        assert_log(member.me, &log);
        if let Some((before, applied, revision_before)) = self.checked {
            assert_log_step(&before, &log);
            if before.resets == log.resets {
                assert!(member.applied >= applied, "the applied index never falls");
                let is_replaced = member.applied > applied;
                assert!(is_replaced || revision >= revision_before, "the revision never falls");
            }
        }
        assert!(member.applied <= log.slots, "only what is committed is applied");
        let is_idle = self.queue.is_empty();
        assert!(!is_idle || member.applied == log.slots, "all that is committed gets applied");
        if let Some((index, slots)) = self.snapshots.due {
            assert_eq!(
                (index, slots),
                L::compacted(stable),
                "the next snapshot is that of the log"
            );
            assert!(member.applied < slots, "a snapshot is taken when the store reaches its slot");
        }
        let is_timing = member.leases.timers.is_some();
        assert!(!is_timing || log.leads != Some(false), "only a leader times the leases");
        member.requests.assert_invariants();
        self.checked = Some((log, member.applied, revision));
    }
}

/// Asserts the order of the positions in one log.
fn assert_log(me: Process, log: &LogPositions) {
    assert_eq!(log.term, log.stored_term, "the term is stored: {log:?}");
    assert!(log.snapshot <= log.commit, "a snapshot covers only what is committed: {log:?}");
    assert!(log.stored_commit <= log.commit, "the stored commit index is not ahead: {log:?}");
    assert!(log.commit <= log.last, "what is committed is in the synced log: {log:?}");
    assert!(log.leads != Some(true) || log.vote == Some(me), "a leader has its own vote: {log:?}");
}

/// Asserts what may change in a log from one sync to the next.
fn assert_log_step(before: &LogPositions, log: &LogPositions) {
    let check = |holds: bool, rule| assert!(holds, "{rule}: {before:?} became {log:?}");
    check(log.term >= before.term, "the term never falls");
    if log.term == before.term {
        check(before.vote.is_none() || log.vote == before.vote, "a vote lasts for its term");
        let has_led = before.leads == Some(true) && log.leads == Some(true);
        check(!has_led || log.last >= before.last, "a leader only appends");
    }
    // A member that joins again begins with an empty log.
    if log.resets == before.resets {
        check(log.commit >= before.commit, "the commit index never falls");
        check(log.snapshot >= before.snapshot, "a snapshot replaces no later one");
    }
}

/// Asserts what a command has done to a store whose revision was `before`.
pub(super) fn assert_applied(
    store: &Store,
    before: i64,
    command: &Command,
    answer: &Result<CommandResult, Error>,
) {
    let (revision, command) = (store.revision(), command.inner());
    let most = match command {
        Command::Put(_) | Command::Delete(_) | Command::Txn(_) | Command::Revoke(_) => 1,
        Command::Expire(ids) => ids.len() as i64,
        _ => 0,
    };
    assert!((0..=most).contains(&(revision - before)), "a change has the next revision");
    assert!(store.compacted() <= Some(revision), "no future revision is compacted");
    match (command, answer) {
        (Command::Put(put), Ok(CommandResult::Put(done))) => {
            assert_eq!((done.revision, revision), (before + 1, before + 1), "a put has a revision");
            let has_lease = put.lease == 0 || store.lease(put.lease).is_some();
            assert!(has_lease, "a key is attached only to a lease that lives");
        }
        (Command::Put(_), Err(_)) => assert_eq!(revision, before, "a refused put changes nothing"),
        (Command::Grant { id, .. }, Ok(_)) => assert!(store.lease(*id).is_some(), "a grant lasts"),
        (Command::Revoke(id), Ok(_)) => assert!(store.lease(*id).is_none(), "a revoked lease ends"),
        _ => {}
    }
}
