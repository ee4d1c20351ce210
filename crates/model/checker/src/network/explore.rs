//! Searches of a protocol with its types. They are made without them, so that the engine is
//! compiled once.

use quorate_kernel::any::{AnyConfig, AnyDatum, AnyProtocol};
use quorate_kernel::{InputOf, Protocol, Requirement};

use super::liveness::endless::look_for_ever;
use super::protocol::Interner;
use super::protocol::logged::Logged;
use super::question::findings::Findings;
use super::question::scope::{Beginning, Inquiry};
use super::search::checkpoint::{Keep, Saved, read_saved};
use super::search::search;
use crate::network::model::hosts::Hosts;
use crate::network::model::source::Model;
use crate::question::{Progress, Stop};

/// Searches every state within the bounds, on `threads` threads.
pub fn explore<P: Protocol>(
    inquiry: &Inquiry<'_, P>,
    threads: usize,
    progress: &Progress,
) -> Findings {
    explore_kept(inquiry, threads, progress, None, None)
}

/// Searches every state within the bounds, breadth first, on `threads` threads: from where another
/// search was stopped, if it was `saved`. If this one is stopped it is kept.
///
/// On one thread a search that goes on finds what it would have found without a stop, run for run;
/// on several the counts and verdicts are the same.
pub fn explore_kept<P: Protocol>(
    inquiry: &Inquiry<'_, P>,
    threads: usize,
    progress: &Progress,
    keep: Option<&Keep>,
    saved: Option<Saved>,
) -> Findings {
    without_types(inquiry, |inquiry| {
        search_breadth_first(inquiry, (None, threads), progress, keep, saved)
    })
}

/// Searches as [`explore_kept`] does, together with other hosts that are asked the same. All find
/// the same. Each has a checkpoint of its own, which is also written from time to time.
pub fn explore_on<P: Protocol>(
    inquiry: &Inquiry<'_, P>,
    (hosts, threads): (&Hosts, usize),
    progress: &Progress,
    keep: Option<&Keep>,
    saved: Option<Saved>,
) -> Findings {
    without_types(inquiry, |inquiry| {
        search_breadth_first(inquiry, (Some(hosts), threads), progress, keep, saved)
    })
}

/// Asks the same without the types.
fn without_types<P: Protocol, T>(
    inquiry: &Inquiry<'_, P>,
    ask: impl FnOnce(&Inquiry<'_, AnyProtocol>) -> T,
) -> T {
    let config = AnyConfig::of::<P>(inquiry.config.clone());
    let begin = |beginning: &Beginning<InputOf<P>>| Beginning {
        traitors: beginning.traitors.clone(),
        doomed: beginning.doomed.clone(),
        origin: beginning.origin,
        requests: beginning
            .requests
            .iter()
            .map(|(first, all)| {
                let asked =
                    all.iter().map(|(number, input)| (*number, AnyDatum::new(input.clone())));
                (*first, asked.collect())
            })
            .collect(),
    };
    ask(&Inquiry {
        group: inquiry.group,
        config: &config,
        scope: inquiry.scope.clone(),
        beginnings: inquiry.beginnings.iter().map(begin).collect(),
        requirements: inquiry.requirements.iter().cloned().map(Requirement::of).collect(),
        budget: inquiry.budget,
        wide: inquiry.wide,
    })
}

/// Searches breadth first. See [`explore_kept`](super::explore_kept).
pub(crate) fn search_breadth_first(
    inquiry: &Inquiry<'_, AnyProtocol>,
    (hosts, threads): (Option<&Hosts>, usize),
    progress: &Progress,
    keep: Option<&Keep>,
    mut saved: Option<Saved>,
) -> Findings {
    let mut tables = Logged::new(Interner::new(inquiry), keep.is_some());
    tables.hosts = hosts;
    match resume(&mut tables, &mut saved) {
        None => return Findings { stopped: Some(Stop::Lost), ..Findings::default() },
        Some(false) => return Findings { refused: true, ..Findings::default() },
        Some(true) => {}
    }
    loop {
        if saved.is_none() && !tables.begin() {
            continue;
        }
        let roots = tables.begun.clone();
        let (mut found, back) = search(inquiry, tables, threads, progress, (keep, saved.take()));
        tables = back;
        if found.stopped == Some(Stop::Lost) || !tables.roles.has_lapsed() {
            look_for_ever(tables.roles, &roots, &mut found, progress);
            return found;
        }
    }
}

/// Fills the tables from a checkpoint, if there is one. False if it does not fit this program, or
/// the checkpoints of the other hosts; `None` if a host is lost.
fn resume(tables: &mut Logged<'_, AnyProtocol>, saved: &mut Option<Saved>) -> Option<bool> {
    let generation =
        |saved: &Option<Saved>| saved.as_ref().map_or(0, |one| one.generation).to_be_bytes();
    let latest = tables.gather(generation(saved).into())?.into_iter().max()?;
    if latest != generation(saved) {
        // This host ended after it wrote its part of the latest one, and before it renamed that.
        *saved = saved.take().and_then(|Saved { source, .. }| {
            let next = read_saved(&source.pending()).ok()?;
            std::fs::rename(source.pending().path, source.path).ok().map(|()| next)
        });
    }
    let hosts = tables.hosts.take();
    let fits = latest == generation(saved)
        && saved.as_ref().is_none_or(|saved| tables.replay(&saved.asked) && tables.knows(saved));
    tables.hosts = hosts;
    Some(tables.gather(vec![fits.into()])?.iter().all(|fits| fits == &[1]))
}
