//! Tests the renderers on damaged and very long timed runs.

use std::collections::BTreeMap;

use quorate_diagram::{TextOptions, html, mermaid, shiviz, svg, table, text};
use quorate_trace::EventKind;

use crate::exports::{clocks, states};
use crate::malformed_traces::{draw, draw_quickly, places};
use crate::samples::{self, heartbeats, saved};

#[test]
fn times_may_be_missing_huge_or_out_of_order() {
    for (_, valid) in samples::timed() {
        for at in places(&valid) {
            for time in [None, Some(0), Some(u64::MAX), Some(1)] {
                let mut trace = valid.clone();
                trace.events[at].at = time;
                draw_quickly(&trace);
            }
        }
        let mut trace = valid.clone();
        for event in &mut trace.events {
            event.at = event.at.map(|at| u64::MAX - at);
        }
        let drawn = draw(&trace);
        assert!(drawn.contains("Out of order in time:"), "the picture says so");
        let mut trace = valid.clone();
        trace.events.reverse();
        draw(&trace);
    }
}

#[test]
fn invalid_indices_and_processes_are_tolerated() {
    for (_, valid) in samples::timed() {
        for at in places(&valid) {
            for far in [0, 1, 7, u16::MAX] {
                let mut trace = valid.clone();
                trace.events[at].process = far;
                trace.events[at].i = u32::from(far);
                draw_quickly(&trace);
                trace.events.remove(at);
                draw_quickly(&trace);
            }
        }
        let mut trace = valid.clone();
        for event in &mut trace.events {
            match &mut event.kind {
                EventKind::Receive { sent, .. }
                | EventKind::Lost { sent, .. }
                | EventKind::Duplicate { sent, .. } => {
                    *sent = sent.wrapping_sub(3);
                }
                EventKind::Cut { from, to } => from.append(to),
                EventKind::Pause { ticks } => *ticks = u64::MAX,
                EventKind::Step { ticks } => *ticks = i64::MIN,
                EventKind::Drift { ppm } => *ppm = i32::MIN,
                EventKind::Choose { options, chosen } => (*options, *chosen) = (0, u32::MAX),
                _ => {}
            }
        }
        draw(&trace);
    }
}

#[test]
fn extreme_timing_parameters_are_tolerated() {
    for n in [0, 1, 65535] {
        for odd in [0, 1, u64::MAX] {
            let mut trace = saved("paxos-duel");
            trace.header.n = n;
            let time = trace.header.time.as_mut().expect("a run in time");
            (time.ticks_per_ms, time.delay_ticks, time.gst) = (odd, odd, odd);
            (time.end_time, time.round_ticks) = (odd, Some(odd));
            draw(&trace);
        }
    }
    let mut trace = saved("paxos-duel");
    trace.header.time.as_mut().expect("a run in time").end_time = 0;
    trace.events.clear();
    draw(&trace);
}

#[test]
fn cuts_of_many_links_are_bounded() {
    let mut trace = saved("paxos-duel");
    trace.header.n = u16::MAX;
    let all: Vec<u16> = (0..u16::MAX).collect();
    for event in &mut trace.events {
        if let EventKind::Cut { from, to } | EventKind::Heal { from, to } = &mut event.kind {
            (*from, *to) = (all.clone(), all.clone());
        }
    }
    draw_quickly(&trace);
}

#[test]
fn long_run_is_abridged_with_a_note() {
    let trace = heartbeats(5, 3000);
    let drawn = text(&trace, &TextOptions::default());
    assert!(drawn.lines().count() < 700, "the text is cut: {}", drawn.lines().count());
    assert!(drawn.contains("Left out, from ") && drawn.contains("messages sent"), "{drawn}");
    assert!(drawn.contains("‹the end›"), "the end of a long run is drawn");
    let picture = svg(&trace);
    assert!(picture.len() < 2_500_000, "the picture is cut: {}", picture.len());
    assert!(picture.contains("as the picture would be too large"));
    let listed = table(&trace, &TextOptions::default());
    assert!(listed.contains("further steps left out."));
    let diagram = mermaid(&trace);
    assert!(diagram.len() < 50_000 && diagram.contains("Omitted to fit Mermaid"));
    assert!(!html(&trace).is_empty());
}

#[test]
fn large_timed_group_falls_back_to_the_table() {
    let trace = heartbeats(40, 3);
    let drawn = text(&trace, &TextOptions::default());
    assert!(drawn.contains("table instead") && drawn.contains("sends alive to all"), "{drawn}");
    assert!(svg(&trace).contains("p32 to p39 are left out, with their messages."));
}

/// Tests that exported vector clocks grow along deliveries, and that no process's clock includes
/// the network's pseudo-host, `links`.
#[test]
fn timed_vector_clocks_respect_happened_before() {
    for (name, trace) in samples::timed() {
        let clocks = clocks(&shiviz(&trace));
        assert_eq!(clocks.len(), trace.events.len(), "{name}");
        let mut own: BTreeMap<&str, u64> = BTreeMap::new();
        for (at, event) in trace.events.iter().enumerate() {
            let (host, clock) = &clocks[at];
            let count = own.entry(host).or_default();
            *count += 1;
            assert_eq!(clock[host], *count, "{name}: {host} counts from 1 without a gap");
            assert!(host == "links" || !clock.contains_key("links"), "{name}, event {at}");
            if let EventKind::Receive { sent, .. } | EventKind::Duplicate { sent, .. } = event.kind
            {
                let sender = &clocks[sent as usize].1;
                assert!(sender.iter().all(|(p, n)| clock.get(p) >= Some(n)), "{name}, event {at}");
            }
        }
    }
}

#[test]
fn timed_itf_states_list_crashed_processes() {
    let states = states(&saved("paxos-duel"));
    let down = |state: &serde_json::Value| state["down"]["#set"].as_array().expect("a set").len();
    let most = states.iter().map(down).max();
    assert_eq!(most, Some(1), "one process crashes");
    assert_eq!(states.last().map(down), Some(0), "and is up again");
}

/// SVG is XML, so every attribute must have a value.
#[test]
fn svg_attributes_have_values() {
    for (name, trace) in samples::all() {
        for line in svg(&trace).lines().filter(|line| line.starts_with("<g ")) {
            let inner = line.trim_start_matches("<g ").trim_end_matches('>');
            let bare = inner.split('"').step_by(2).map(str::trim).filter(|part| !part.is_empty());
            assert!(bare.clone().all(|part| part.ends_with('=')), "{name}: {line}");
        }
    }
}
