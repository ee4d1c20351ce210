//! TLA+ specifications of transaction commit in which processes read each other's variables.
//!
//! - `TCommit` (Gray, Lamport, Consensus on Transaction Commit, 2006, section 2): a resource
//!   manager prepares, commits if all are prepared or committed, and aborts if none has committed.
//! - `2PCwithBTM` (Demirbas, after Lamport): two-phase commit over shared memory. A resource
//!   manager may fail, and a backup takes over when the transaction manager becomes unavailable.

use super::{EnabledActions, action_id};

/// The number of resource managers.
pub(super) const RM_COUNT: usize = 3;

// The states of a resource manager.
pub(super) const WORKING: u8 = 0;
const PREPARED: u8 = 1;
pub(super) const COMMITTED: u8 = 2;
pub(super) const ABORTED: u8 = 3;
const FAILED: u8 = 4;

pub(super) fn tcommit_actions(cells: &[u8]) -> EnabledActions {
    let can_commit = cells[..RM_COUNT].iter().all(|one| matches!(*one, PREPARED | COMMITTED));
    let can_abort = !cells.contains(&COMMITTED);
    let mut moves = EnabledActions::new(cells);
    for (at, one) in cells[..RM_COUNT].iter().enumerate() {
        for (kind, may, value) in [
            (0, *one == WORKING, PREPARED),
            (1, *one == PREPARED && can_commit, COMMITTED),
            (2, matches!(*one, WORKING | PREPARED) && can_abort, ABORTED),
        ] {
            moves.add(action_id(at, kind), u32::from(may), &[(at, value)]);
        }
    }
    moves
}

// State vector offsets after the resource managers: the transaction manager's state, the resource
// managers' done flags, and the program counters of the manager and its backup.
const MANAGER: usize = RM_COUNT;
const RM_DONE: usize = MANAGER + 1;
const TM_PC: usize = RM_DONE + RM_COUNT;
const BACKUP_PC: usize = TM_PC + 1;
pub(super) const CELLS: usize = BACKUP_PC + 1;

// The states of the transaction manager.
const COMMIT: u8 = 1;
const ABORT: u8 = 2;
const HIDDEN: u8 = 3;

/// Returns the enabled actions of `2PCwithBTM`. TLC evaluates a guard once per witness of each
/// disjunction or quantifier. The commit guard requires of each resource manager that it is
/// prepared or that some resource manager has committed.
pub(super) fn backup_tm_actions(cells: &[u8]) -> EnabledActions {
    let resources = &cells[..RM_COUNT];
    let count = |state: u8| resources.iter().filter(|one| **one == state).count() as u32;
    let committed = count(COMMITTED);
    let witnesses = |one: &u8| u32::from(*one == PREPARED) + committed;
    let can_commit: u32 = resources.iter().map(witnesses).product();
    let can_abort = if committed == 0 { count(ABORTED) + count(FAILED) } else { 0 };
    let tm_state = cells[MANAGER];
    let mut moves = EnabledActions::new(cells);
    for (at, one) in resources.iter().enumerate() {
        let open = matches!(*one, WORKING | PREPARED);
        let works = u32::from(*one == WORKING);
        let must_abort = u32::from(open && tm_state == ABORT);
        moves.add(action_id(at, 0), works, &[(at, PREPARED)]);
        moves.add(action_id(at, 1), u32::from(open && tm_state == COMMIT), &[(at, COMMITTED)]);
        moves.add(action_id(at, 2), works + must_abort, &[(at, ABORTED)]);
        let fails = if count(FAILED) == 0 { FAILED } else { *one };
        moves.add(action_id(at, 3), u32::from(open), &[(at, fails)]);
        moves.add(
            action_id(at, 4),
            u32::from(!open && cells[RM_DONE + at] == 0),
            &[(RM_DONE + at, 1)],
        );
    }
    // The manager's program counter: outcome chosen (1, 2), outcome announced (3, 4), unavailable
    // (5). The backup chooses and announces likewise.
    let (tm_pc, backup_pc) = (cells[TM_PC], cells[BACKUP_PC]);
    let when = |may: bool, witnesses: u32| if may { witnesses } else { 0 };
    moves.add(action_id(RM_COUNT, 0), when(tm_pc == 0, can_commit), &[(TM_PC, 1)]);
    moves.add(action_id(RM_COUNT, 1), when(tm_pc == 0, can_abort), &[(TM_PC, 2)]);
    let announce = [(TM_PC, tm_pc + 2), (MANAGER, tm_pc)];
    moves.add(action_id(RM_COUNT, 2), when(matches!(tm_pc, 1 | 2), 1), &announce);
    moves.add(
        action_id(RM_COUNT, 3),
        when(matches!(tm_pc, 3 | 4), 1),
        &[(TM_PC, 5), (MANAGER, HIDDEN)],
    );
    let takes_over = backup_pc == 0 && tm_state == HIDDEN;
    moves.add(action_id(RM_COUNT, 4), when(takes_over, can_commit), &[(BACKUP_PC, 1)]);
    moves.add(action_id(RM_COUNT, 5), when(takes_over, can_abort), &[(BACKUP_PC, 2)]);
    let announce = [(BACKUP_PC, 3), (MANAGER, backup_pc)];
    moves.add(action_id(RM_COUNT, 6), when(matches!(backup_pc, 1 | 2), 1), &announce);
    let all_done = cells[RM_DONE..RM_DONE + RM_COUNT].iter().all(|over| *over == 1);
    moves.add(action_id(RM_COUNT, 7), when(all_done && tm_pc == 5 && backup_pc == 3, 1), &[]);
    moves
}
