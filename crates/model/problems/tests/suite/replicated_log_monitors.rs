//! Tests of the replicated log monitors.

use std::sync::Arc;

use quorate_kernel::{Group, Observation, Observations, Process, Value};
use quorate_problems::{
    ChangeRefusal, EntrySummary, LogObservations, LogOutput, LogPosition, LogRequest, Membership,
    MembershipChange, ReplicatedLog, TargetRole,
};

use super::{P0, P1, P2, end, violated};

type ValueLogProblem = ReplicatedLog<Value>;

/// Returns whether this run violates linearizability: p0 writes 0 in slot 1, then p1 outputs `p1`
/// and reads 1 at slot 2.
fn violates_linearizability(p1: &[LogOutput<Value>]) -> bool {
    let mut observations =
        <LogObservations<Value> as Observations<ValueLogProblem>>::open(Group { n: 3, f: 1 });
    let write = LogOutput::Command { slot: 1, client: P0, number: 1, payload: Value(0) };
    observations.observe(P0, 0, Observation::Input(&LogRequest::Write(Value(0))));
    observations.observe(P0, 1, Observation::Output(&write));
    observations.observe(P1, 2, Observation::Input(&LogRequest::Read));
    let read = LogOutput::Answer { number: 1, slot: 2, value: Some(Value(1)) };
    for (at, output) in p1.iter().chain([&read]).enumerate() {
        observations.observe(P1, 3 + at as u64, Observation::Output(output));
    }
    violated::<ValueLogProblem>(&observations, &end(&[Process(2)], &[]))
        .contains(&"linearizability")
}

#[test]
fn a_read_must_return_the_last_write() {
    let one = LogOutput::Command { slot: 1, client: P0, number: 1, payload: Value(0) };
    assert!(
        violates_linearizability(&[one, LogOutput::Noop { slot: 2 }]),
        "0 was written, and 1 was read"
    );
}

/// Tests that a read is not reported as a linearizability violation when its slot is known only
/// from a snapshot, because the process that applied the slot crashed before reporting it.
#[test]
fn a_read_of_a_slot_known_only_from_a_snapshot_is_accepted() {
    let installed =
        LogOutput::Installed { through: 2, applied: vec![(P0, 1), (P1, 1)], members: None };
    assert!(!violates_linearizability(&[installed]), "slot 2 may hold p1's 1");
}

/// Builds the observations of a replicated log run, event by event.
struct LogRunBuilder(LogObservations<Value>);

impl LogRunBuilder {
    fn new() -> Self {
        Self(<LogObservations<Value> as Observations<ValueLogProblem>>::open(Group { n: 3, f: 1 }))
    }

    fn outputs(mut self, who: u16, output: LogOutput<Value>) -> Self {
        self.0.observe(Process(who), 0, Observation::Output(&output));
        self
    }

    /// Reports that `who` stored `entries`, each a (term, client), after the (index, term) position
    /// `after`.
    fn stores(self, who: u16, after: (u64, u32), entries: &[(u32, u16)]) -> Self {
        let entry = |(term, client): &(u32, u16)| {
            let client = Process(*client);
            EntrySummary { term: *term, client, first: 1, count: 1, ..EntrySummary::default() }
        };
        let after = LogPosition { index: after.0, term: after.1 };
        self.outputs(who, LogOutput::Stored { after, entries: entries.iter().map(entry).collect() })
    }

    fn commits(self, who: u16, term: u32, (index, made): (u64, u32)) -> Self {
        let through = LogPosition { index, term: made };
        self.outputs(who, LogOutput::Committed { term, through })
    }

    fn applies(self, who: u16, slot: u64, client: u16) -> Self {
        let payload = Value(client);
        self.outputs(who, LogOutput::Command { slot, client: Process(client), number: 1, payload })
    }

    fn restarts(mut self, who: u16) -> Self {
        Observations::<ValueLogProblem>::crashed(&mut self.0, Process(who), 1);
        Observations::<ValueLogProblem>::restarted(&mut self.0, Process(who), 2);
        self
    }

    fn resets(self, who: u16, time: u64) -> Self {
        self.outputs(who, LogOutput::Reset { time })
    }

    fn violates(&self, requirement: &str) -> bool {
        violated::<ValueLogProblem>(&self.0, &end(&[], &[])).contains(&requirement)
    }
}

#[test]
fn logs_that_match_at_an_index_must_match_before_it() {
    let one = || LogRunBuilder::new().stores(0, (0, 0), &[(1, 0), (1, 1), (2, 2)]);
    let split = |run: LogRunBuilder| run.violates("log-matching");
    assert!(!split(one().stores(1, (0, 0), &[(1, 0), (1, 1)])));
    assert!(!split(one().stores(1, (0, 0), &[(1, 0), (3, 1), (3, 0)])), "nothing after 1 agrees");
    assert!(split(one().stores(1, (0, 0), &[(1, 0), (1, 2)])), "one term, two entries");
    assert!(split(one().stores(1, (0, 0), &[(1, 0), (3, 1), (2, 2)])), "index 2 differs before 3");
    let later = one().stores(1, (0, 0), &[(1, 0), (3, 1)]);
    assert!(split(later.stores(1, (2, 3), &[(2, 2)])), "what was put in later counts too");
    let dropped = LogRunBuilder::new().stores(1, (2, 3), &[(2, 2)]);
    assert!(split(dropped.stores(0, (0, 0), &[(1, 0), (1, 1), (2, 2)])), "the state ends with 3");
    let cut = one().stores(0, (1, 1), &[]).stores(1, (0, 0), &[(1, 0), (1, 2)]);
    assert!(!split(cut), "what was cut off is compared with nothing");
}

#[test]
fn a_leader_must_have_the_entries_committed_in_earlier_terms() {
    let committed =
        |term| LogRunBuilder::new().stores(0, (0, 0), &[(1, 0)]).commits(0, term, (1, 1));
    let lacks = |run: LogRunBuilder| run.violates("leader-completeness");
    let leads = |term| LogOutput::Leads { term };
    assert!(!lacks(committed(1).stores(1, (0, 0), &[(1, 0)]).outputs(1, leads(2))));
    assert!(!lacks(committed(1).stores(1, (4, 2), &[]).outputs(1, leads(3))), "in a state");
    assert!(lacks(committed(1).outputs(1, leads(2))));
    assert!(!lacks(committed(2).outputs(1, leads(2))), "of its own term it may lack something");
    assert!(lacks(committed(1).stores(1, (0, 0), &[(2, 1)]).outputs(1, leads(3))));
    let early = LogRunBuilder::new().outputs(1, leads(2)).stores(0, (0, 0), &[(1, 0)]).commits(
        0,
        1,
        (1, 1),
    );
    assert!(lacks(early), "committed in term 1, after term 2 began without it");
}

#[test]
fn the_commit_index_must_grow_and_stay_within_the_log() {
    let stored = || LogRunBuilder::new().stores(0, (0, 0), &[(1, 0), (1, 1), (2, 2)]);
    let recedes = |run: &LogRunBuilder| run.violates("monotone-commit");
    assert!(!recedes(&stored().commits(0, 1, (1, 1)).commits(0, 2, (3, 2))));
    assert!(recedes(&stored().commits(0, 2, (3, 2)).commits(0, 2, (1, 1))), "back");
    assert!(recedes(&stored().commits(0, 2, (4, 2))), "beyond the log");
    assert!(recedes(&stored().commits(0, 2, (2, 2))), "another entry stands there");
    assert!(recedes(&stored().commits(0, 2, (3, 2)).stores(0, (2, 1), &[])), "cut off");
    let back = || stored().commits(0, 2, (2, 1)).restarts(0);
    assert!(recedes(&back()), "back with nothing");
    assert!(!recedes(&back().stores(0, (2, 1), &[])), "back with the state");
    assert!(recedes(&back().stores(0, (0, 0), &[(1, 0)])), "back with half of it");
    let anew = back().stores(0, (0, 0), &[(1, 0), (1, 1)]).commits(0, 3, (1, 1));
    assert!(!recedes(&anew), "a new life begins before what it had applied");
}

#[test]
fn an_acknowledged_write_must_be_in_every_state_that_covers_its_slot() {
    let written = || LogRunBuilder::new().applies(0, 1, 0);
    let nothing = |run: LogRunBuilder, who| run.outputs(who, LogOutput::Noop { slot: 1 });
    assert!(!written().applies(1, 1, 0).violates("durability"));
    assert!(nothing(written(), 1).violates("durability"));
    assert!(nothing(written(), 1).restarts(1).violates("durability"), "in a life that is over");
    assert!(
        !nothing(LogRunBuilder::new().applies(1, 1, 0), 2).violates("durability"),
        "not told to p0"
    );
    let installed = |applied| LogOutput::Installed { through: 2, applied, members: None };
    assert!(!written().outputs(2, installed(vec![(P0, 1)])).violates("durability"));
    assert!(written().outputs(2, installed(vec![(P1, 1)])).violates("durability"));
    assert!(written().applies(1, 1, 0).violates("uniform-agreement"), "p2 has nothing in the end");
    let all = written().applies(1, 1, 0).applies(2, 1, 0);
    assert!(!all.violates("uniform-agreement"));
}

/// Tests that a removed process which rejoins with an empty log is bound only by what it reports
/// after that reset.
#[test]
fn a_reset_voids_earlier_reports_but_not_later_ones() {
    let stored = |run: LogRunBuilder| run.stores(0, (0, 0), &[(1, 0), (1, 1)]);
    let had = || stored(LogRunBuilder::new()).commits(0, 1, (2, 1));
    let recedes = |run: LogRunBuilder| run.violates("monotone-commit");
    assert!(!recedes(had().resets(0, 1)));
    assert!(!recedes(had().restarts(0).resets(0, 1)), "a crash came before it was said");
    let again = || stored(had().resets(0, 1)).commits(0, 2, (2, 1));
    assert!(!recedes(again()));
    assert!(recedes(again().restarts(0).resets(0, 1)), "that is known, and no second time");
    assert!(!recedes(again().restarts(0).resets(0, 2)));
    assert!(recedes(again().commits(0, 2, (1, 1))), "back");
    let led = || stored(LogRunBuilder::new()).outputs(0, LogOutput::Leads { term: 3 });
    let lacks = |run: LogRunBuilder| run.violates("leader-completeness");
    let after = |run: LogRunBuilder| run.stores(1, (0, 0), &[(1, 0)]).commits(1, 2, (1, 1));
    assert!(!lacks(after(led().resets(0, 1))), "it had led with another log");
    assert!(lacks(after(led().resets(0, 1).outputs(0, LogOutput::Leads { term: 4 }))));
    let nothing = |run: LogRunBuilder| run.outputs(1, LogOutput::Noop { slot: 1 });
    let written = || nothing(LogRunBuilder::new().applies(0, 1, 0));
    assert!(written().resets(1, 1).violates("durability"), "in a life that is over");
    let applied = LogRunBuilder::new().applies(0, 1, 0).applies(1, 1, 0).resets(1, 1);
    assert!(!applied.applies(1, 1, 0).violates("exactly-once"), "to a state without it");
}

/// Returns the requirements violated if p0 is asked for a membership change and a write, and
/// `outputs` follow.
fn violations_after(outputs: &[(Process, LogOutput<Value>)]) -> Vec<&'static str> {
    let mut observations =
        <LogObservations<Value> as Observations<ValueLogProblem>>::open(Group { n: 3, f: 1 });
    let change = LogRequest::Change(MembershipChange::of([(P2, TargetRole::Out)]));
    observations.observe(P0, 0, Observation::Input(&change));
    observations.observe(P0, 1, Observation::Input(&LogRequest::Write(Value(0))));
    for (at, (who, output)) in outputs.iter().enumerate() {
        observations.observe(*who, 2 + at as u64, Observation::Output(output));
    }
    violated::<ValueLogProblem>(&observations, &end(&[], &[]))
}

/// Returns the configuration with these voters that results from p0's change.
fn membership(voters: &[Process]) -> Arc<Membership> {
    let (voters, made) = (voters.to_vec(), vec![(P0, 1, 1)]);
    Membership { voters, applied_changes: made, ..Membership::default() }.into()
}

/// Returns the output of `who` applying a membership entry with these voters in slot 2.
fn members(who: Process, voters: &[Process]) -> (Process, LogOutput<Value>) {
    (who, LogOutput::Members { slot: 2, members: membership(voters) })
}

/// Returns the output of `who` installing a snapshot through slot 2, with these voters.
fn snapshot(who: Process, voters: &[Process]) -> (Process, LogOutput<Value>) {
    let members = Some(membership(voters));
    (who, LogOutput::Installed { through: 2, applied: vec![(P0, 1)], members })
}

fn command(who: Process) -> (Process, LogOutput<Value>) {
    (who, LogOutput::Command { slot: 1, client: P0, number: 1, payload: Value(0) })
}

fn changed(refused: Option<ChangeRefusal>) -> (Process, LogOutput<Value>) {
    (P0, LogOutput::Changed { incarnation: 1, number: 1, refused })
}

#[test]
fn liveness_does_not_apply_to_removed_members() {
    let two = [P0, P1];
    let done = [command(P0), command(P1), members(P0, &two), members(P1, &two), changed(None)];
    assert_eq!(violations_after(&done), [""; 0]);
    let all = [P0, P1, P2];
    let done = [command(P0), command(P1), members(P0, &all), members(P1, &all), changed(None)];
    assert_eq!(violations_after(&done), ["termination", "uniform-agreement"]);
}

/// Tests that the checker takes the membership from an installed snapshot, for when the process
/// that applied the membership entry crashed before reporting it.
#[test]
fn membership_may_be_known_only_from_a_snapshot() {
    let done = |voters: &[Process]| [command(P0), command(P1), snapshot(P1, voters), changed(None)];
    assert_eq!(violations_after(&done(&[P0, P1])), [""; 0]);
    assert_eq!(violations_after(&done(&[P0, P1, P2])), ["termination", "uniform-agreement"]);
    let refused = [command(P0), snapshot(P1, &[P0, P1]), changed(Some(ChangeRefusal::Busy))];
    assert_eq!(violations_after(&refused), ["true-refusals"]);
}

#[test]
fn a_change_needs_a_response_and_a_refused_one_must_not_apply() {
    let all = [command(P0), command(P1), command(P2)];
    assert_eq!(violations_after(&all), ["results"]);
    let refused = [&all[..], &[changed(Some(ChangeRefusal::Busy))]].concat();
    assert_eq!(violations_after(&refused), [""; 0]);
    let made = [&refused[..], &[members(P0, &[P0, P1])]].concat();
    assert_eq!(violations_after(&made), ["true-refusals"]);
}

/// Tests that a process that was reset to an empty log may apply the same commands again, in order
/// from slot 1.
#[test]
fn commands_may_be_reapplied_after_a_reset() {
    let again = [&[command(P0), command(P1), command(P2), changed(Some(ChangeRefusal::Same))][..]];
    let anew = [again[0], &[(P2, LogOutput::Reset { time: 1 }), command(P2)]].concat();
    assert_eq!(violations_after(&anew), [""; 0]);
    let twice = [again[0], &[command(P2)]].concat();
    assert_eq!(violations_after(&twice), ["exactly-once", "in-order"]);
}

/// p1 gives up its first command in term 2. It may be in the log of that term's leader already.
#[test]
fn a_command_that_was_given_up_enters_no_log_in_a_later_term() {
    let gives_up = |number| LogOutput::Abandoned { first: number, last: number, term: 2 };
    let is_late = |number, entry| {
        let run = LogRunBuilder::new().outputs(1, gives_up(number));
        run.stores(0, (0, 0), &[entry]).violates("no-late-writes")
    };
    assert!(is_late(1, (3, 1)));
    assert!(!is_late(1, (2, 1)), "the leader of term 2 may have got it in time");
    assert!(!is_late(1, (3, 2)), "it is the command of another process");
    assert!(!is_late(2, (3, 1)), "another command was given up");
}

/// p1 is given three commands, gives up the first, and has the third applied everywhere.
#[test]
fn termination_excuses_only_the_commands_that_were_given_up() {
    let lacks_one = |last| {
        let mut run = LogRunBuilder::new();
        (0..3).for_each(|_| run.0.observe(P1, 0, Observation::Input(&LogRequest::Write(Value(1)))));
        let third = LogOutput::Command { slot: 1, client: P1, number: 3, payload: Value(1) };
        let run = run.outputs(1, LogOutput::Abandoned { first: 1, last, term: 1 });
        (0..3).fold(run, |run, who| run.outputs(who, third.clone())).violates("termination")
    };
    assert!(lacks_one(1));
    assert!(!lacks_one(2));
}
