//! Tests the text and SVG renderings of proofs.

use quorate_prover::{Answer, ProofSearchLimits, Question, RoundModel, drawable_graph, prove};

use super::{chain_svg, draw_chain, view_graph_svg};

#[test]
fn chain_picture_shows_every_execution_and_witness() {
    for problem in
        [Question::new(RoundModel::Crash, 3, 1, 1), Question::new(RoundModel::LossInTurn, 2, 0, 3)]
    {
        let Answer::Impossible { chain } = prove(problem, ProofSearchLimits::NONE).unwrap().answer
        else {
            panic!("{problem:?}")
        };
        let picture = chain_svg(&problem, &chain, "a < b");
        assert!(picture.contains("a &lt; b"));
        for (at, link) in chain.iter().enumerate() {
            assert!(picture.contains(&format!(">run {at}<")), "run {at}");
            assert_eq!(link.same.is_some(), picture.contains(&format!("same in run {}", at + 1)));
        }
        let values = 2 * usize::from(problem.n);
        assert!(picture.matches("class=\"v0\"").count() >= values / 2);
        assert_eq!(picture.matches("must be decided").count(), 2);
        let text = draw_chain(&problem, &chain, usize::MAX);
        assert_eq!(text.matches("cannot tell").count(), chain.len() - 1);
    }
}

#[test]
fn long_chain_is_abridged_with_a_note() {
    let problem = Question::new(RoundModel::Crash, 4, 2, 2);
    let Answer::Impossible { chain } = prove(problem, ProofSearchLimits::NONE).unwrap().answer
    else {
        panic!()
    };
    assert_eq!(chain.len(), 32);
    assert!(chain_svg(&problem, &chain, "").contains("... 8 more executions ..."));
    let text = draw_chain(&problem, &chain, 12);
    assert!(text.contains("... 20 more executions ..."), "{text}");
    assert!(text.contains("run 31"), "{text}");
}

#[test]
fn the_graph_of_three_processes_has_its_views_in_the_order_of_the_chain() {
    let views = drawable_graph(Question::new(RoundModel::Crash, 3, 1, 1), ProofSearchLimits::NONE)
        .unwrap()
        .unwrap();
    assert_eq!(views.views.len(), 48);
    // A chain has one more execution than it has linking views.
    assert_eq!(views.chain.len(), 6);
    let columns: Vec<usize> = views.chain.iter().map(|at| views.views[*at].column).collect();
    assert_eq!(columns, [5, 4, 3, 2, 1, 0]);
    assert!(view_graph_svg(&views, "").contains(">p1 -00<"));
    assert_eq!(
        drawable_graph(Question::new(RoundModel::Crash, 4, 2, 2), ProofSearchLimits::NONE),
        Ok(None)
    );
}
