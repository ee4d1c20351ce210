//! Draws impossibility proofs and indistinguishability graphs as SVG.

use quorate_prover::{
    Answer, ChainLink, ExecutionsExamined, ProofSearchLimits, ProofSearchResult, Question,
    RoundModel, drawable_graph,
};
use quorate_terminal::file_io;

use super::args::ProofOutputArgs;
use super::picture::{CoveringRingGroup, chain_svg, ring_svg, view_graph_svg};
use super::report::{ProofRequest, question_text};
use crate::failure::Failure;

/// Writes the SVG drawings of an impossibility proof (`--svg`) and of the indistinguishability
/// graph (`--graph`), if requested.
pub(super) fn write(
    request: &ProofRequest,
    proof: &ProofSearchResult,
    output: &ProofOutputArgs,
    limits: ProofSearchLimits,
) -> Result<(), Failure> {
    let question = &request.question;
    if let Some(path) = &output.svg {
        let title = format!("impossible: {}", question_text(question));
        let picture = match (&proof.answer, proof.method) {
            (Answer::Solvable { .. }, _) => {
                return Err(Failure::usage(
                    "there is a chain to draw only for an impossibility: leave out --svg",
                ));
            }
            (Answer::Impossible { chain }, ExecutionsExamined::Covering)
                if !matches!(question.model, RoundModel::Late | RoundModel::LateSigned) =>
            {
                covering(question, chain, &title)
            }
            (Answer::Impossible { chain }, _) => chain_svg(question, chain, &title),
        };
        file_io::write(path, picture.as_bytes())?;
    }
    let Some(path) = &output.graph else { return Ok(()) };
    match drawable_graph(*question, limits) {
        Ok(Some(views)) => {
            let title = format!("the views of {}", question_text(question));
            Ok(file_io::write(path, view_graph_svg(&views, &title).as_bytes())?)
        }
        _ => Err(Failure::usage(
            "the graph has too many views to be drawn: leave out --graph, or take fewer processes \
             or rounds",
        )),
    }
}

/// Draws a three-execution covering argument as a ring.
fn covering(question: &Question, chain: &[ChainLink], title: &str) -> String {
    let faulty = |at: usize| chain.get(at).map(|link| link.execution.faulty.clone());
    let groups = [0, 1, 2].map(|at| CoveringRingGroup {
        processes: faulty(at).unwrap_or_default(),
        copy_label: "has",
        decides: None,
    });
    let names = |of: &[u16]| {
        let names: Vec<String> = of.iter().map(|p| format!("p{p}")).collect();
        if names.is_empty() { "nobody".to_string() } else { names.join(" and ") }
    };
    let [a, b, c] = groups.each_ref().map(|group| names(&group.processes));
    let lie = |traitors: &str| match question.model {
        _ if traitors == "nobody" => "nobody lies".to_string(),
        _ => format!("{traitors} faulty, saying what the copies in the ring say"),
    };
    let scenarios = [
        (1, format!("{}: the others have 0 and must decide 0", lie(&a))),
        (2, format!("{}: {c} with 0 and {a} with 1 must agree", lie(&b))),
        (3, format!("{}: the others have 1 and must decide 1", lie(&c))),
    ];
    ring_svg(&groups, &scenarios, title)
}
