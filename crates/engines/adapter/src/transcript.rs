//! Turns the steps of one run into the lines that an adapter gets and writes.
//!
//! A search replays and merges histories, so what the adapter has got during the search is no run.
//! Here each node gets just the events of one run, in order, and none of them is a replay.

use std::fmt::Write as _;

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

/// A node from one boot on.
struct Life {
    state: Id,
    events: Vec<Id>,
}

/// Gives the `steps` of a run to the adapter. Each step is a state with the event that follows.
pub(crate) fn exchanges(table: &mut Table, steps: &[(Id, Id)]) -> Result<Vec<Exchange>, String> {
    // For each process, the last life is the one whose node the adapter holds.
    let mut lives = Vec::from_iter((0..table.n).map(|_| Vec::<Life>::new()));
    let mut exchanges = Vec::new();

    for (from, event) in without_lost_writes(table, steps) {
        let process = table.process(from, event);
        let lives = &mut lives[usize::from(process)];

        // The twins of a Byzantine node take turns in one place of the adapter. So the twin whose
        // turn comes gets all its events again.
        let (mut events, mut given) = (Vec::new(), 0);
        if from != DOWN {
            let at = lives.iter().rposition(|life| life.state == from);
            let at = at.expect("each step of a run continues a life");
            events = lives.remove(at).events;
            given = if at == lives.len() { events.len() } else { 0 };
        }
        events.push(event);

        for event in &events[given..] {
            exchanges.push(exchange(table, process, *event)?);
        }
        lives.push(Life { state: table.steps[&(from, event)].to, events });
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
