//! Coverage of a search or sweep: the rules executed, the faults injected after each rule, and the
//! requirements tested non-vacuously.

use std::collections::BTreeMap;
use std::fmt::Write;

use quorate_checker::network::SearchFindings;
use quorate_kernel::Rule;
use serde_json::{Value as Json, json};

use quorate_cli::text::grouped;

/// The placeholder for the index of the last executed protocol rule, for a process that has not
/// executed any yet.
pub(crate) const NO_RULE_YET: u8 = u8::MAX;
/// The maximum number of protocol rules listed per fault kind in the coverage table.
const PHASES_SHOWN_MAX: usize = 8;

/// For each fault kind, how often it hit a process, by the index of the rule that the process had
/// last executed.
pub(crate) type FaultCountsByLastRule = BTreeMap<String, BTreeMap<u8, u64>>;

/// Which protocol rules a set of runs executed and, for a search, which faults occurred and which
/// requirements were tested.
#[derive(Clone, Debug, Default)]
pub(crate) struct RuleAndFaultCoverage {
    /// The id of each rule of the protocol, and whether some run executed it.
    pub(crate) rules: Vec<(&'static str, bool)>,
    searched: Option<SearchCoverage>,
}

/// The coverage data that only a model-checking search collects: the faults tried after each
/// protocol rule, and the requirements tested non-vacuously.
#[derive(Clone, Debug)]
struct SearchCoverage {
    faults_by_rule: FaultCountsByLastRule,
    /// Each requirement's name, and whether some run tested it non-vacuously.
    tested: Vec<(&'static str, bool)>,
}

/// Builds the rule coverage from a bit mask of the rules executed.
pub(crate) fn coverage_of(rules: &[Rule], executed_rules: u64) -> RuleAndFaultCoverage {
    let fired = rules.iter().enumerate().map(|(at, rule)| (rule.id, executed_rules >> at & 1 == 1));
    RuleAndFaultCoverage { rules: fired.collect(), searched: None }
}

impl RuleAndFaultCoverage {
    /// Builds the coverage of a search, including its faults and tested requirements.
    pub(crate) fn searched(
        rules: &[Rule],
        found: &SearchFindings,
        requirements: impl Iterator<Item = &'static str>,
    ) -> Self {
        let tested = requirements.enumerate().map(|(at, name)| (name, found.tested >> at & 1 == 1));
        let searched = Some(SearchCoverage {
            faults_by_rule: found.fault_coverage.clone(),
            tested: tested.collect(),
        });
        Self { searched, ..coverage_of(rules, found.fired_rules) }
    }

    /// Adds the rules in a bit mask to those that some run executed.
    pub(crate) fn add_rules(&mut self, rules: &[Rule], executed_rules: u64) {
        let mut all = coverage_of(rules, executed_rules).rules;
        all.iter_mut().zip(&self.rules).for_each(|((_, fired), (_, before))| *fired |= before);
        self.rules = all;
    }

    fn ids(&self) -> Vec<&'static str> {
        self.rules.iter().map(|(id, _)| *id).collect()
    }

    /// Renders the protocol rules that no run executed, and a table of the faults tried by the rule
    /// that the process had last executed.
    pub(crate) fn text(&self) -> String {
        let mut out = String::new();
        let idle = self.rules.iter().filter(|(_, fired)| !fired).map(|(id, _)| *id);
        let idle: Vec<&str> = idle.collect();
        if !idle.is_empty() {
            let rules = if idle.len() == 1 { "rule" } else { "rules" };
            let _ = writeln!(out, "No run executed {rules} {}.", idle.join(", "));
        }
        let Some(searched) = &self.searched else { return out };
        let title = "Faults tried, by the last rule that the process had executed";
        out.push_str(&faults_by_rule_text(&searched.faults_by_rule, &self.ids(), title));
        out
    }

    /// Returns, as JSON, the id of each protocol rule and whether some run executed it.
    pub(crate) fn rules_json(&self) -> Json {
        let rule = |(id, fired): &(&str, bool)| json!({"id": id, "fired": fired});
        self.rules.iter().map(rule).collect()
    }

    /// Returns the fault and requirement coverage of a search as JSON.
    pub(crate) fn searched_json(&self) -> Option<Json> {
        let SearchCoverage { faults_by_rule, tested } = self.searched.as_ref()?;
        let tested_json = |(name, was): &(&str, bool)| json!({"name": name, "tested": was});
        Some(json!({
            "met": faults_by_rule_json(faults_by_rule, &self.ids()),
            "requirements": tested.iter().map(tested_json).collect::<Vec<Json>>(),
        }))
    }
}

fn phase_name(rule: u8, ids: &[&'static str]) -> &'static str {
    match rule {
        NO_RULE_YET => "(none)",
        rule => ids.get(usize::from(rule)).copied().unwrap_or("?"),
    }
}

/// Renders a table of how often each fault kind hit a process after each rule. Empty if there were
/// no faults.
pub(crate) fn faults_by_rule_text(
    faults_by_rule: &FaultCountsByLastRule,
    ids: &[&'static str],
    title: &str,
) -> String {
    let mut out = String::new();
    if faults_by_rule.is_empty() {
        return out;
    }
    let _ = writeln!(out, "{title}:");
    for (fault, phases) in faults_by_rule {
        let cell = |(at, count): (&u8, &u64)| {
            (*count, format!("{} {}", phase_name(*at, ids), grouped((*count).into())))
        };
        let mut cells: Vec<(u64, String)> = phases.iter().map(cell).collect();
        cells.sort_by_key(|cell| std::cmp::Reverse(cell.0));
        let shown: Vec<String> =
            cells.iter().take(PHASES_SHOWN_MAX).map(|(_, text)| text.clone()).collect();
        let shown = if shown.is_empty() { "never occurred".into() } else { shown.join(", ") };
        let more = cells.len().saturating_sub(PHASES_SHOWN_MAX);
        let more = if more > 0 { format!(", {more} more") } else { String::new() };
        let _ = writeln!(out, "  {fault:<18} {shown}{more}");
    }
    out
}

/// Returns, as JSON, how often each fault kind hit a process after each protocol rule.
pub(crate) fn faults_by_rule_json(
    faults_by_rule: &FaultCountsByLastRule,
    ids: &[&'static str],
) -> Json {
    let of = |phases: &BTreeMap<u8, u64>| -> Json {
        let all = phases.iter().map(|(at, count)| (phase_name(*at, ids).to_string(), json!(count)));
        Json::Object(all.collect())
    };
    Json::Object(faults_by_rule.iter().map(|(fault, phases)| (fault.clone(), of(phases))).collect())
}
