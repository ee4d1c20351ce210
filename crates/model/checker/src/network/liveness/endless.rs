//! Runs without end, after the search: whether what is owed comes in all that are fair.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use quorate_kernel::{Links, Protocol};

use super::chase::chase;
use super::fair::{Circles, Lasso};
use super::graph::Graph;
use super::rounds::Heights;
use crate::network::limits::Limits;
use crate::network::model::step::Step;
use crate::network::model::tables::Tables;
use crate::network::model::transition::Root;
use crate::network::protocol::Interner;
use crate::network::protocol::mirrors::Mirrors;
use crate::network::protocol::trail::follow;
use crate::network::question::fairness::Fairness;
use crate::network::question::findings::{Broken, Findings, Forever};
use crate::network::question::scope::Scope;
use crate::network::state::members;
use crate::network::successors::Expander;
use crate::question::{Progress, Stop};

/// Up to which round processes are looked at, as many times the group, where nothing is said: by
/// the search of everything, and by the one depth first.
const APART: (u32, u32) = (2, 6);

/// The number of states that are met at most in a search depth first.
const CHASED_MAX: usize = 200_000;

/// Looks for runs without end that break what is owed and is not broken yet.
///
/// With partial synchrony they are looked for in the calm. Otherwise timers go off any number of
/// times, and first, where it is simplest, nothing fails and no message is lost: a run without end
/// that there is then, there is in any case.
pub(crate) fn look_for_ever<P: Protocol>(
    mut roles: Interner<'_, P>,
    roots: &[Root],
    found: &mut Findings,
    progress: &Progress,
) {
    let wanted = found.wanted();
    if roles.inquiry.scope.fairness.is_none() {
        return;
    }
    let (scope, budget) = (&roles.inquiry.scope, &roles.inquiry.budget);
    let cut = found.cut_off.any() && !scope.calm;
    // Nobody may wait so far only because a timer is blocked after GST.
    let may_block = scope.calm && found.broken.is_empty();
    if !(found.endless || cut) || found.stopped.is_some() || wanted == 0 && !may_block {
        return;
    }
    let own = budget.endless.map(|longest| Instant::now() + longest);
    let deadline = [budget.deadline, own].into_iter().flatten().min();
    let limits = Limits { deadline, memory_bytes: budget.memory_bytes, progress };
    let whole = Scope { collapse: false, ..scope.clone() };
    let open = Scope {
        timers: None,
        rounds: scope.rounds.or(Some(APART.0 * u32::from(roles.inquiry.group.n))),
        ..whole.clone()
    };
    let mild = Scope {
        links: if open.links == Links::Lossy { Links::Reliable } else { open.links },
        any_number: false,
        losses: None,
        crashes: 0,
        flips: 0,
        patient: true,
        ..open.clone()
    };
    let plain: Vec<Root> = roots.iter().filter(|root| roles.is_plain(root)).cloned().collect();
    let is_mild = mild == open && plain.len() == roots.len();
    roles.mirrors = Mirrors::default();
    if whole.calm {
        look(roles, (&whole, roots, true), (found, roots), &limits);
        return;
    }
    let roles = look(roles, (&mild, &plain, is_mild), (found, roots), &limits);
    let lossy = open.links == Links::Lossy;
    if !is_mild && !lossy && found.wanted() != 0 {
        look(roles, (&open, roots, true), (found, roots), &limits);
    }
}

/// Looks for them within a scope, from some of the roots.
fn look<'q, P: Protocol>(
    roles: Interner<'q, P>,
    (scope, from, whole): (&Scope, &[Root], bool),
    (found, roots): (&mut Findings, &[Root]),
    limits: &Limits<'_>,
) -> Interner<'q, P> {
    let (group, seats) = (roles.inquiry.group, roles.inquiry.seats());
    let said = roles.inquiry.scope.rounds;
    let shared = Mutex::new(roles);
    let wanted = found.wanted();
    let far = Scope { rounds: said.or(Some(APART.1 * u32::from(group.n))), ..scope.clone() };
    let mut expander = Expander::new(Tables::new(&shared), &far, seats);
    expander.watch = Some((limits.progress, limits.deadline));
    let mut heights = Heights::new(group.size(), &expander.tables);
    let asked = (wanted, scope.fairness.unwrap_or_default());
    let chased = match scope.calm {
        true => None,
        false => chase(&mut expander, &mut heights, from, asked, (limits, CHASED_MAX)),
    };
    // A loop is followed with the rounds that it really has, however high.
    let free = Scope { rounds: None, ..scope.clone() };
    let mut shown: Vec<Loop> = Vec::new();
    let mut chased_graph = None;
    if let Some((graph, lassos)) = chased {
        expander.scope = &free;
        let real = |one| round_twice(&graph, &mut expander, &mut heights, one);
        shown.extend(lassos.iter().filter_map(real));
        chased_graph = Some(graph).filter(|_| !shown.is_empty());
    }
    let (graph, all, stopped) = match chased_graph {
        Some(graph) => (graph, false, None),
        None => {
            expander.scope = scope;
            let (graph, lassos, stopped) =
                everywhere(&mut expander, &mut heights, from, asked, (limits, found));
            expander.scope = &free;
            let real = |one| round_twice(&graph, &mut expander, &mut heights, one);
            shown.extend(lassos.iter().filter_map(real));
            expander.scope = scope;
            // What could not be followed is not shown, and nothing is proved then either.
            let all = shown.len() == lassos.len();
            (graph, all, stopped)
        }
    };
    let left = shown.iter().fold(wanted, |left, one| left & !(1 << one.requirement));
    expander.scope = &free;
    let ends = complete_runs(&graph, &mut expander, &mut heights, left);
    let whole = whole && all && ends.iter().all(Option::is_some);
    shown.extend(ends.into_iter().flatten());
    let (states, transitions) = (graph.len() as u64, graph.transitions());
    found.forever = Some(Forever { stopped, cut_off: graph.cut_off, whole, states, transitions });
    found.endless = found.forever.is_none_or(|forever| !forever.is_complete());
    drop(expander);
    let mut roles = shared.into_inner().unwrap_or_else(PoisonError::into_inner);
    for Loop { requirement, root, steps, stem, raised } in shown {
        let words = graph.words(root);
        let Some(root) = roots.iter().find(|root| root.words == words) else { continue };
        let mut run = follow(&mut roles, root, &steps, &[]);
        (run.circle, run.raised) = (stem, raised as u32);
        found.broken.push(Broken { requirement, over: stem.is_none(), run });
    }
    found.broken.sort_by_key(|broken| broken.requirement);
    roles
}

/// A run that goes round or is complete, with the rounds that it really has.
struct Loop {
    requirement: usize,
    root: u32,
    steps: Vec<Step>,
    /// The number of steps that there are before it goes round, if it does.
    stem: Option<usize>,
    /// By how much rounds are higher each time.
    raised: i64,
}

/// Follows a loop twice; `None` if it does not come back as it should.
fn round_twice(
    graph: &Graph,
    expander: &mut Expander<'_>,
    heights: &mut Heights,
    (requirement, lasso): &(usize, Lasso),
) -> Option<Loop> {
    let way = [&lasso.stem[..], &lasso.circle, &lasso.circle].concat();
    let (mut steps, raised) = graph.really(expander, heights, lasso.root, &way)?;
    let (stem, circle) = (lasso.stem.len(), lasso.circle.len());
    let after = |len: usize| if len == 0 { 0 } else { raised[len - 1] };
    let once = after(stem + circle) - after(stem);
    steps.truncate(stem + circle);
    let (requirement, root) = (*requirement, lasso.root);
    let again = after(stem + 2 * circle) - after(stem + circle) == once;
    again.then_some(Loop { requirement, root, steps, stem: Some(stem), raised: once })
}

/// The whole graph, and all that it has.
fn everywhere(
    expander: &mut Expander<'_>,
    heights: &mut Heights,
    from: &[Root],
    (wanted, fairness): (u64, Fairness),
    (limits, found): (&Limits<'_>, &mut Findings),
) -> (Graph, Vec<(usize, Lasso)>, Option<Stop>) {
    let lowered = Graph::build(expander, from, Some(heights), limits);
    let (graph, stopped) =
        lowered.or_else(|| Graph::build(expander, from, None, limits)).unwrap_or_default();
    if stopped.is_some() {
        return (graph, Vec::new(), stopped);
    }
    let mut circles = Circles::new(&graph, expander, fairness);
    let (lassos, stopped) = circles.find(wanted, limits);
    found.unclear |= circles.unclear;
    found.blocks_timers |= circles.blocks_timers;
    (graph, lassos, stopped)
}

/// For each wanted requirement that a complete run violates, such a run; `None` if it could not be
/// followed. These runs have more timeouts than those of the search before.
fn complete_runs(
    graph: &Graph,
    expander: &mut Expander<'_>,
    heights: &mut Heights,
    mut wanted: u64,
) -> Vec<Option<Loop>> {
    let mut all = Vec::new();
    for (end, ledger, case) in &graph.over {
        let broken = expander.tables.judge(*ledger, *case) & wanted;
        wanted &= !broken;
        for requirement in members(broken) {
            let (root, way) = graph.steps_to(expander, *end);
            let steps = graph.really(expander, heights, root, &way).map(|(steps, _)| steps);
            all.push(steps.map(|steps| Loop { requirement, root, steps, stem: None, raised: 0 }));
        }
    }
    all
}
