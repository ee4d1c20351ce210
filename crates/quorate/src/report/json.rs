//! JSON forms of a report's requirement results and process summaries.

use serde_json::{Value as Json, json};

use crate::report::{EventTime, ProcessOutcomeSummary, RequirementResult, Verdict};

pub(crate) fn judgment_json(line: &RequirementResult) -> Json {
    let witness = (line.verdict == Verdict::Violated).then(|| {
        let processes: Vec<String> = line.witnesses.iter().map(|p| format!("p{p}")).collect();
        json!({"processes": processes, "because": line.because, "found": line.remark})
    });
    let verdict = if line.verdict == Verdict::Proved { Verdict::Holds } else { line.verdict };
    json!({
        "name": line.name, "promised": line.promised, "verdict": verdict.word(),
        "witness": witness,
    })
}

pub(crate) fn process_json(line: &ProcessOutcomeSummary) -> Json {
    let mut process = json!({
        "id": format!("p{}", line.process),
        "faulty": line.faulty,
        "fault": line.fault,
        "input": line.input,
        "output": line.output,
        "at": line.at.map(EventTime::json),
    });
    if let Some(leads) = &line.leads {
        process["leads"] = json!(leads);
    }
    process
}

/// Encodes a run count as an integer if it is below 2^53, and otherwise as a float.
pub(crate) fn runs_json(runs: u128) -> Json {
    match u64::try_from(runs) {
        Ok(runs) if runs < 1 << 53 => json!(runs),
        _ => json!(runs as f64),
    }
}
