//! Turns the steps of one run into the lines that an adapter gets and writes.
//!
//! A search replays and merges histories, so what the adapter has got during the search is no run.
//! Here each node gets just the events of one run, in order, and none of them is a replay.

use std::fmt::Write as _;

use rustc_hash::FxHashMap;

use crate::lines::Event;
use crate::table::{DOWN, Id, Table};

/// One event of a run, with its answer.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// The number of the node that gets the event.
    pub process: u16,
    /// What the clock of that node shows, in microseconds, if the adapter says `clock yes`.
    pub clock: Option<u64>,
    /// The lines of the event, without `!use`. Each ends with a line break.
    pub event: String,
    /// The answer as the adapter has written it, with its last line `.`, but without `state`.
    pub answer: String,
}

/// Gives the `steps` of a run to the adapter. Each step is a state with the event that follows.
pub(crate) fn exchanges(table: &mut Table, steps: &[(Id, Id)]) -> Result<Vec<Exchange>, String> {
    // Before a crash within a step, the simulator tries that step out. A step that changes its
    // node cannot follow itself otherwise, except at a twin, whose node then learns nothing new.
    let mut steps = steps.to_vec();
    steps.dedup_by(|step, previous| step == previous && table.steps[&*step].to != step.0);

    // The state of each node in the adapter, and the events that have led to each state in this
    // run. The table may know a state by the events of another run.
    let mut live = vec![DOWN; table.n.into()];
    let mut histories = FxHashMap::<Id, Vec<Id>>::default();
    let mut exchanges = Vec::new();

    for (from, event) in without_lost_writes(table, &steps) {
        let process = table.process(from, event);
        let mut history = if from == DOWN { Vec::new() } else { histories[&from].clone() };

        // The twins of a Byzantine node take turns in one place of the adapter. So the twin whose
        // turn comes gets all its events again.
        let given = if live[usize::from(process)] == from { history.len() } else { 0 };
        history.push(event);
        for event in &history[given..] {
            exchanges.push(exchange(table, process, *event)?);
        }

        let to = table.steps[&(from, event)].to;
        live[usize::from(process)] = to;
        histories.insert(to, history);
    }
    Ok(exchanges)
}

/// Drops each step whose write a crash has interrupted. Such a step has sent nothing, so the run is
/// the same without it. Then each boot has a disk that its node has named in its last answer.
fn without_lost_writes(table: &Table, steps: &[(Id, Id)]) -> Vec<(Id, Id)> {
    let mut kept = Vec::<(Id, Id)>::new();
    for &(from, event) in steps {
        if let Event::Boot { me, disk: Some(disk), .. } = &table.events[event as usize].event
            && let Some(last) = kept.iter().rposition(|step| table.process(step.0, step.1) == me.0)
        {
            let to = table.steps[&kept[last]].to;
            let status = table.status(to);
            let is_named = status.disk.as_ref() == Some(disk) || status.unsynced.contains(disk);
            // A step that has panicked names no disk, and stays.
            if to != DOWN && !is_named {
                kept.remove(last);
            }
        }
        kept.push((from, event));
    }
    kept
}

fn exchange(table: &mut Table, process: u16, event: Id) -> Result<Exchange, String> {
    let (_, written) = table.ask(process, &[], event)?;
    let mut answer = String::new();
    for line in written.lines().filter(|line| line.split(' ').next() != Some("state")) {
        let _ = writeln!(answer, "{line}");
    }

    let (event, mut lines) = (&table.events[event as usize], String::new());
    event.write("", &mut lines);
    Ok(Exchange { process, clock: event.clock.map(|clock| clock.0), event: lines, answer })
}
