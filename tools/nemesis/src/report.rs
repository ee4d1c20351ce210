//! The report of a fault injection scenario, as text and as JSON.

use std::time::Duration;

use serde_json::{Value, json};

use crate::cluster::{ClusterSpec, SystemUnderTest};
use crate::history::RecordedOp;
use crate::nemesis::{Nemesis, in_election_timeouts};
use crate::scenarios::FaultScenario;
use crate::verdict::{Verdict, acknowledged};

/// The statistics and the verdict of one fault injection scenario.
#[derive(Clone, Debug)]
pub(crate) struct ScenarioReport {
    scenario: FaultScenario,
    peer: SystemUnderTest,
    nodes: u16,
    seed: u64,
    faults: u32,
    operations: usize,
    acknowledged: usize,
    unknown: usize,
    refused: u32,
    write_gap: f64,
    /// The worst recovery time after a partition, in election timeouts. It is infinite if the
    /// cluster once did not recover, and `None` if no recovery was measured.
    recovery: Option<f64>,
    pub(crate) notes: Vec<String>,
    pub(crate) verdict: Verdict,
    pub(crate) seconds: f64,
}

impl ScenarioReport {
    pub(crate) fn new(scenario: FaultScenario, spec: &ClusterSpec, seed: u64) -> Self {
        Self {
            scenario,
            peer: spec.peer,
            nodes: spec.n,
            seed,
            faults: 0,
            operations: 0,
            acknowledged: 0,
            unknown: 0,
            refused: 0,
            write_gap: 0.0,
            recovery: None,
            notes: Vec::new(),
            verdict: Verdict::default(),
            seconds: 0.0,
        }
    }

    /// Fills in the counts of faults and operations.
    pub(crate) fn record_statistics(
        &mut self,
        nemesis: &Nemesis,
        done: &[RecordedOp],
        write_gap: f64,
    ) {
        self.faults = nemesis.faults;
        self.operations = done.len();
        self.acknowledged = acknowledged(done).count();
        self.unknown = done.iter().filter(|one| one.returned.is_none()).count();
        self.refused = nemesis.history.refused();
        self.write_gap = write_gap;
        self.recovery = worst(&nemesis.recoveries);
        self.notes.clone_from(&nemesis.notes);
        if let Some(cuts) = self.scenario.kind.recovery_bound().map(|_| nemesis.recoveries.len()) {
            let skipped = match nemesis.skipped {
                0 => String::new(),
                count => {
                    format!("; {count} were not made, since the cluster was not ready for one")
                }
            };
            self.notes.push(format!("cuts: {cuts}{skipped}"));
        }
    }

    /// Returns whether the cluster recovered from every partition within the scenario's time limit.
    /// Returns true if there is no limit, and false if there is one but no recovery was measured.
    fn recovered_in_time(&self) -> bool {
        match (self.scenario.kind.recovery_bound(), self.recovery) {
            (Some(bound), Some(worst)) => worst <= bound,
            (Some(_), None) => false,
            (None, _) => true,
        }
    }

    /// Returns whether the fault scenario passed all checks and the cluster recovered within its
    /// time bound.
    pub(crate) fn holds(&self) -> bool {
        self.verdict.holds() && self.recovered_in_time()
    }

    /// Returns the verdict to print. A missed bound on recovery is a violation too.
    fn verdict_word(&self) -> &'static str {
        if self.recovered_in_time() { self.verdict.word() } else { "violated" }
    }

    fn recovery(&self) -> String {
        match self.recovery {
            None => "-".into(),
            Some(worst) if worst.is_infinite() => "never".into(),
            Some(worst) => format!("{worst:.2}"),
        }
    }

    /// Returns the line of column headings for the table of fault scenario results.
    pub(crate) fn heading() -> String {
        format!(
            "{:17} {:>5} {:>6} {:>10} {:>12} {:>8} {:>9} {:>9} {:>8}  verdict\n",
            "scenario",
            "nodes",
            "faults",
            "operations",
            "acknowledged",
            "unknown",
            "silence s",
            "elections",
            "seconds"
        )
    }

    /// Returns the scenario's row of the table, followed by its findings and notes.
    pub(crate) fn line(&self) -> String {
        let mut text = format!(
            "{:17} {:>5} {:>6} {:>10} {:>12} {:>8} {:>9.2} {:>9} {:>8.1}  {}\n",
            self.scenario.name,
            self.nodes,
            self.faults,
            self.operations,
            self.acknowledged,
            self.unknown,
            self.write_gap,
            self.recovery(),
            self.seconds,
            self.verdict_word(),
        );
        if !self.recovered_in_time() && self.verdict.violations.is_empty() {
            text += "  no leader within four election timeouts of a partition\n";
        }
        for line in
            self.verdict.violations.iter().chain(&self.verdict.inconclusive).chain(&self.notes)
        {
            text += &format!("  {line}\n");
        }
        text
    }

    pub(crate) fn json(&self) -> Value {
        json!({
            "scenario": self.scenario.name,
            "group": format!("{:?}", self.peer).to_lowercase(),
            "nodes": self.nodes,
            "seed": self.seed,
            "faults": self.faults,
            "operations": self.operations,
            "acknowledged_writes": self.acknowledged,
            "unknown": self.unknown,
            "refused": self.refused,
            "longest_silence_s": self.write_gap,
            "recovery_election_timeouts": self.recovery.filter(|worst| worst.is_finite()),
            "recovered": self.recovery.is_none_or(f64::is_finite),
            "verdict": self.verdict_word(),
            "wrong": self.verdict.violations,
            "open": self.verdict.inconclusive,
            "notes": self.notes,
            "holds": self.holds(),
            "seconds": self.seconds,
        })
    }
}

/// Returns the longest recovery time in election timeouts. It is infinite if the cluster once did
/// not recover, and `None` if there are no measurements.
fn worst(recoveries: &[Option<Duration>]) -> Option<f64> {
    let times = recoveries.iter().map(|one| one.map_or(f64::INFINITY, in_election_timeouts));
    times.max_by(f64::total_cmp)
}
