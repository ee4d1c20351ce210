//! Renders an indistinguishability chain as text.

use std::collections::BTreeMap;
use std::fmt::Write;

use quorate_prover::{ChainLink, Question, ReplayedExecution, RoundModel};

/// The line width, in characters, at which a list of faults is wrapped.
const WIDTH: usize = 100;

/// Renders an indistinguishability chain as text, one execution below the other. If it has more
/// than `limit` executions, the middle ones are omitted, with a note.
pub(crate) fn draw_chain(question: &Question, chain: &[ChainLink], limit: usize) -> String {
    let mut out = String::new();
    let head = if chain.len() <= limit { chain.len() } else { limit.saturating_sub(2).max(2) };
    let tail = if chain.len() <= limit { chain.len() } else { chain.len() - 2 };
    let names: Vec<String> = (0..question.n).map(|p| format!("p{p:<2}")).collect();
    let _ = writeln!(out, "          {}", names.concat().trim_end());
    for (at, link) in chain.iter().enumerate() {
        if at >= head && at < tail {
            if at == head {
                let _ = writeln!(out, "   ... {} more executions ...\n", tail - head);
            }
            continue;
        }
        execution(&mut out, question, at, chain.len(), link);
    }
    out
}

fn execution(out: &mut String, question: &Question, at: usize, count: usize, link: &ChainLink) {
    let scene = ReplayedExecution::new(question, &link.execution);
    // The input of a Byzantine process is irrelevant.
    let liars = question.model.is_byzantine();
    let lies = |p: u16| liars && link.execution.faulty.contains(&p);
    let input = |(p, value): (u16, &u8)| match lies(p) {
        true => "?  ".into(),
        false => format!("{value:<3}"),
    };
    let inputs: Vec<String> = (0..).zip(&link.execution.inputs).map(input).collect();
    let faults = scene.as_ref().map_or_else(|| link.execution.faults.clone(), describe_faults);
    let head = format!("run {at:<3}   {}  ", inputs.concat());
    let margin = head.len();
    let _ = writeln!(out, "{head}{}", join_wrapped(&faults, margin));
    let forced = scene.as_ref().and_then(ReplayedExecution::forced);
    if let Some(value) = forced.filter(|_| at == 0 || at + 1 == count) {
        let _ = writeln!(out, "{:10}{}", "", validity_reason(question, value));
    }
    if let Some(p) = link.same {
        let sees = scene.as_ref().and_then(|scene| scene.heard_in_one_round(p));
        let sees = sees.map(|heard| format!(" ({heard})")).unwrap_or_default();
        let next = at + 1;
        let _ = writeln!(out, "  |  p{p} cannot tell run {at} from run {next}{sees}");
    }
}

/// Joins `parts` with semicolons, wrapping lines and indenting them by `margin`.
fn join_wrapped(parts: &[String], margin: usize) -> String {
    let (mut out, mut width) = (String::new(), margin);
    for (at, part) in parts.iter().enumerate() {
        if at > 0 && width + part.len() > WIDTH {
            let _ = write!(out, ";\n{:margin$}", "");
            width = margin;
        } else if at > 0 {
            out.push_str("; ");
        }
        out.push_str(part);
        width += part.len() + 2;
    }
    out
}

/// Explains why validity forces the decision `value`.
pub(crate) fn validity_reason(question: &Question, value: u8) -> String {
    match (question.model, value) {
        (model, 0) if model.is_two_generals() => "nobody wants to attack: 0 must be decided".into(),
        (RoundModel::LateOrder, _) => format!("p0 says {value}: {value} must be decided"),
        (model, _) if model.is_byzantine() => {
            format!("all who do not lie propose {value}: {value} must be decided")
        }
        (model, _) if model.is_two_generals() => {
            "both want to attack and every message arrives: 1 must be decided".into()
        }
        _ => format!("all propose {value}: {value} must be decided"),
    }
}

/// Describes the faults of an execution, one clause each.
pub(crate) fn describe_faults(scene: &ReplayedExecution) -> Vec<String> {
    let names = |of: &[u16]| {
        let names: Vec<String> = of.iter().map(|p| format!("p{p}")).collect();
        names.join(" and ")
    };
    let mut parts: Vec<String> = Vec::new();
    // Merge the faults of one process in one round into one clause.
    let mut lies: BTreeMap<(u16, u16), Vec<(u16, String)>> = BTreeMap::new();
    let mut together: BTreeMap<(u16, u16, &str), Vec<u16>> = BTreeMap::new();
    for fault in scene.faults() {
        let (who, round) = (fault.who, fault.round);
        match fault.kind {
            "lie" => {
                let claims = lies.entry((round, who)).or_default();
                claims.extend(fault.others.into_iter().map(|to| (to, fault.claim.clone())));
            }
            "crash" if fault.others.is_empty() => {
                parts.push(format!("p{who} crashes in round {round}, reaching nobody"));
            }
            "crash" => {
                let reached = names(&fault.others);
                parts.push(format!("p{who} crashes in round {round}, reaching {reached} only"));
            }
            kind => together.entry((round, who, kind)).or_default().extend(fault.others),
        }
    }
    for ((round, who, kind), others) in together {
        let others = names(&others);
        parts.push(match kind {
            "miss" => format!("p{who} misses {others} in round {round}"),
            "omit" => format!("p{who} omits to send to {others} in round {round}"),
            _ => format!("the message of p{who} to {others} in round {round} is lost"),
        });
    }
    for ((round, who), claims) in lies {
        // Claims about several rounds are too long to spell out.
        let text: Vec<String> = claims.iter().map(|(to, claim)| format!("p{to} {claim}")).collect();
        let text = format!("tells {}", text.join(", "));
        let text = if text.len() > 50 { "lies".into() } else { text };
        parts.push(format!("p{who} {text} in round {round}"));
    }
    let quiet = scene.faulty().filter(|p| !scene.faults().any(|fault| fault.who == *p));
    let quiet: Vec<u16> = quiet.collect();
    if !quiet.is_empty() {
        parts.push(format!("{} counts as faulty", names(&quiet)));
    }
    if parts.is_empty() {
        parts.push("nothing goes wrong".into());
    }
    parts
}
