//! The options of a search besides its experiment.

use crate::engine::reproduce;
use crate::input::args::{BoundArgs, FairnessWord, KeptArgs, LiarWord};
use crate::input::experiment::Experiment;
/// The options of a search besides its experiment.
pub(crate) struct Given<'a> {
    pub(crate) bounds: &'a BoundArgs,
    pub(crate) threads: usize,
    pub(crate) memory_bytes: u64,
    pub(crate) kept: &'a KeptArgs,
    /// True if runs without end are left out.
    pub(crate) is_narrow: bool,
    /// The number of states at which the search stops, since random runs can answer instead.
    pub(crate) states_max: Option<u64>,
    /// When the question was asked. `--budget` counts from then.
    pub(crate) started: std::time::Instant,
}

/// The command that asks the same again.
pub(crate) fn line_of(experiment: &Experiment, bounds: &BoundArgs) -> String {
    let mut line = reproduce::in_time("check", experiment);
    let numbers = [
        ("timers", bounds.timers.map(u16::from)),
        ("crashes", bounds.crashes.map(u16::from)),
        ("restarts", bounds.restarts.map(u16::from)),
        ("lies", bounds.lies),
        ("pace", bounds.pace.map(u16::from)),
    ];
    for (name, number) in numbers {
        if let Some(number) = number {
            line.push_str(&format!(" --{name} {number}"));
        }
    }
    let flags = [
        ("once", bounds.once),
        ("requests-first", bounds.requests_first),
        ("wide", bounds.wide),
        ("no-reduction", bounds.no_reduction),
        ("any-lots", bounds.any_lots),
        ("no-symmetry", bounds.no_symmetry),
    ];
    for (name, set) in flags {
        if set {
            line.push_str(&format!(" --{name}"));
        }
    }
    for (name, number) in [("undecided", bounds.undecided), ("odds", bounds.odds)] {
        if let Some(number) = number {
            line.push_str(&format!(" --{name} {number}"));
        }
    }
    line.push_str(bounds.search.option());
    if bounds.liar == LiarWord::Twins {
        line.push_str(" --liar twins");
    }
    if bounds.fairness == FairnessWord::Strong {
        line.push_str(" --fairness strong");
    }
    line
}
