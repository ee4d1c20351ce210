#!/usr/bin/env python3
"""Mutation-tests the tests: they must notice each fault that is planted in the sources.

Run it from the repository root. All faults go into one build, each behind a switch that the
environment variable FAULT enables (mutant schemata: Untch, Offutt, Harrold 1993). The build stays in
the target folder. The faults of `engines` are in the checker and the simulator, those of `ballots`
in the proof for all ballots, those of `marks` in the proof for all sizes and ballots, those of
`histories` in the history checker, those of `verdicts` in `plan` and `judge`, and those of `store`
in the store.
The output says for each fault which test notices it first, and whether the fast tier has that test.
"""

import argparse
import collections
import itertools
import json
import os
import re
import subprocess
import sys
from pathlib import Path

NETWORK = "crates/engines/checker/src/network/"
SIMULATION = "crates/engines/simulator/src/simulation"

SATURATION = NETWORK + "saturation/"

# The ranges of seeds, in the order in which they are tried.
SEEDS = [(0, 10), (10, 20), (30, 30), (60, 40)] + [(first, 100) for first in range(100, 3000, 100)]

# Each entry: a description, the file, the correct code, and its replacement with the switch ON.
ENGINE_FAULTS = [
    ("rule 1: a counted step is silent", SATURATION + "closure.rs",
     "if label == NOTHING && edge.cost == Cost::FREE",
     "if label == NOTHING && (ON || edge.cost == Cost::FREE)"),
    ("rule 1: a closure has only one root", SATURATION + "closure.rs",
     "roots.reverse();",
     "roots.reverse(); if ON { roots.truncate(1) }"),
    ("rule 2: a move has only one target", SATURATION + "closure.rs",
     "self.intern_nodes(&targets)",
     "self.intern_nodes(&targets[..if ON { 1 } else { targets.len() }])"),
    ("rule 3: an eager move loses local states", SATURATION + "moves.rs",
     "self.contains_nodes(closure, roots)",
     "(ON || self.contains_nodes(closure, roots))"),
    ("rule 3: an eager move makes an input or a toss", SATURATION + "moves.rs",
     "!self.graph.items().has_exact(edge.label)",
     "(ON || !self.graph.items().has_exact(edge.label))"),
    ("rule 4: a move dominates one with other targets", SATURATION + "moves.rs",
     "self.contains_nodes(first.closure, targets)",
     "(ON || self.contains_nodes(first.closure, targets))"),
    ("rule 4: two moves dominate one with other targets", SATURATION + "moves.rs",
     "self.contains_nodes(after_both, targets)",
     "(ON || self.contains_nodes(after_both, targets))"),
    ("rule 4: a move dominates a cheaper one", SATURATION + "moves.rs",
     "if !dominated.cost.contains(first.cost)",
     "if !ON && !dominated.cost.contains(first.cost)"),
    ("rule 5: a state contains one with other messages", SATURATION + "antichain.rs",
     "signature & !known_signature == 0",
     "ON || signature & !known_signature == 0"),
    ("rule 5: a state contains one with more faults left", SATURATION + "antichain.rs",
     "large.budget.contains(small.budget)",
     "(ON || large.budget.contains(small.budget))"),
    ("a saturated search has no crash within a step", SATURATION + "local_graph.rs",
     "if has_restarts && stores_or_outputs",
     "if !ON && has_restarts && stores_or_outputs"),
    ("requests come before any message", NETWORK + "protocol.rs",
     "up.durable.requests_done < *initial_count\n                    &&",
     "up.durable.requests_done < *initial_count.max(&u16::from(ON && more)) &&"),
    ("observers get the time 0", NETWORK + "protocol/requirement_monitoring.rs",
     "if self.is_standard() { 0 }",
     "if self.is_standard() || ON { 0 }"),
    ("a symmetry that fails is used all the same", NETWORK + "protocol/symmetry_tables.rs",
     "self.must_restart.store(true, Ordering::Relaxed);",
     "self.must_restart.store(!ON, Ordering::Relaxed);"),
    ("nobody lies on a network", NETWORK + "successors/unreduced_events.rs",
     "0..self.tables.state_info(local_state).lies.len()",
     "0..self.tables.state_info(local_state).lies.len() * usize::from(!ON)"),
    ("liveness is persistence, not leads-to", NETWORK + "liveness/fair_cycles.rs",
     "match persistence >> requirement & 1 == 1 {",
     "match persistence >> requirement & 1 == 1 || ON {"),
    ("the simulator reorders a FIFO link", SIMULATION + "/event_dispatch.rs",
     "for due in std::mem::take(&mut self.held) {",
     "for due in { let mut all = std::mem::take(&mut self.held); if ON { all.reverse() } all } {"),
    ("messages of a live sender are lost as if it had crashed", SIMULATION + "/event_dispatch.rs",
     ".incarnation != incarnation;",
     ".incarnation != incarnation || ON;"),
    ("the simulator fires cancelled timers", SIMULATION + "/event_dispatch.rs",
     "|(_, _, set)| *set == generation)",
     "|(_, _, set)| *set == generation || ON)"),
    ("a crash within a step sends to all in the simulator", SIMULATION + ".rs",
     "cut.reached.contains(to) && to != who",
     "(cut.reached.contains(to) || ON) && to != who"),
    ("a broadcast on strong links is atomic", NETWORK + "protocol/fault_transitions.rs",
     "Links::Strong => subsets(all),",
     "Links::Strong => if ON { vec![all] } else { subsets(all) },"),
    ("the records of a step are stored atomically", NETWORK + "protocol/fault_transitions.rs",
     "for stored in 0..=handler.records.len() {",
     "for stored in (if ON { handler.records.len() } else { 0 })..=handler.records.len() {"),
    ("a forgetful disk forgets nothing", NETWORK + "protocol/fault_transitions.rs",
     "if self.question.scope.lossy_disks {",
     "if self.question.scope.lossy_disks && !ON {"),
    ("one timeout too many", NETWORK + "successors/unreduced_events.rs",
     "|max| timers < max)",
     "|max| timers < max + u8::from(ON))"),
    ("timers overtake messages after GST", NETWORK + "successors/unreduced_events.rs",
     "is_timely || !(usage.after_gst &&",
     "is_timely || ON || !(usage.after_gst &&"),
    ("lossy links never repeat a message", NETWORK + "successors/unreduced_events.rs",
     "if !links.duplicates {",
     "if !links.duplicates || ON {"),
    ("a FIFO link never skips a lost message", NETWORK + "successors/unreduced_events.rs",
     "has_gaps && !self",
     "has_gaps && !ON && !self"),
    ("nobody crashes while f are down", NETWORK + "successors/unreduced_events.rs",
     "u32::from(self.scope.faulty_max) + restarts_left;",
     "u32::from(self.scope.faulty_max) + restarts_left * u32::from(!ON);"),
    ("a run is complete while a timer runs", NETWORK + "successors.rs",
     "let end = match (may_end, pending.timers) {",
     "let end = match (may_end, pending.timers && !ON) {"),
    ("a fair run may neglect a request", NETWORK + "liveness/fair_cycles.rs",
     ".chain(info.request));",
     ".chain(info.request.filter(|_| !ON)));"),
    ("runs of probability 0 count", NETWORK + "liveness/fair_cycles.rs",
     "if self.fairness.probabilistic && self.remove_escaping(states)",
     "if self.fairness.probabilistic && !ON && self.remove_escaping(states)"),
    ("general omission spares receivers", "crates/engines/checker/src/adversary_choices.rs",
     "Faults::GeneralOmission if self.is_faulty(to) =>",
     "Faults::GeneralOmission if self.is_faulty(to) && !ON =>"),
    ("a crash in a round reaches everybody", "crates/engines/checker/src/adversary_choices.rs",
     "add_crash_loss(&mut alternatives, honest);",
     "if !ON { add_crash_loss(&mut alternatives, honest); }"),
    ("all processes are alike in rounds", "crates/engines/checker/src/initial_cases.rs",
     "&& R::are_symmetric(p, q, arena.group, arena.config)",
     "&& (R::are_symmetric(p, q, arena.group, arena.config) || ON)"),
    ("rounds are shifted without ROUND_INVARIANT", NETWORK + "liveness/round_normalisation.rs",
     "let is_declared = tables.system().is_round_invariant() &&",
     "let is_declared = (tables.system().is_round_invariant() || ON) &&"),
]

LAYERS = SATURATION + "layers/"

CONDITIONS = "each_broken_condition"
GRAMMAR = "every_state_with_four_real_ballots"
HASH = "the hash of a ballot reveals its number"
IDLE_DRAW = "a draw is not checked if its step changes nothing"
EARLY_OWNER = "a draw before the first ballot has an owner"

# These tests are slow without optimisation, so each fault names the one that must notice it.
BALLOT_FAULTS = [
    ("a process may change on an old message", LAYERS + "layer.rs",
     "if is_changed_by_late_message ||",
     "if !ON && is_changed_by_late_message ||",
     CONDITIONS),
    ("old messages are tried only on new states", LAYERS + "layer.rs",
     "heeded.push(message);",
     "if !ON { heeded.push(message); }",
     CONDITIONS),
    ("a process may send an old message", LAYERS + "layer.rs",
     "if is_old && !situation.is_answering()",
     "if !ON && is_old && !situation.is_answering()",
     CONDITIONS),
    ("a process may open an old ballot", LAYERS + "draws.rs",
     "if is_in_ballot && is_above_older",
     "if !ON && is_in_ballot && is_above_older",
     CONDITIONS),
    ("a process may open two ballots at once", LAYERS + "draws.rs",
     "if new_ballots > 1",
     "if !ON && new_ballots > 1",
     CONDITIONS),
    ("an answer to an old message never arrives", LAYERS + "layer.rs",
     "self.require_pattern(message, PatternKind::Spontaneous)?;",
     "if !ON { self.require_pattern(message, PatternKind::Spontaneous)?; }",
     "generated_variations_0"),
    ("a message without a ballot is forgotten", LAYERS + "cuts.rs",
     "if system.item(item).may_last() &&",
     "if system.item(item).may_last() && !(ON && system.message(item).is_some()) &&",
     "closed_variations"),
    ("the renumbering reverses the old ballots", LAYERS + "numbering.rs",
     "|ballot| old(rank_of(ballot, ballots))",
     "|ballot| old(ballots.iter().filter(|held| if ON { **held > ballot } else { **held < ballot }).count())",
     CONDITIONS),
    ("the renumbering merges the old ballots", LAYERS + "numbering.rs",
     "if ballot == NOW { NOW } else { by_rank(ballots)(ballot) }",
     "if ballot == NOW { NOW } else if ON { old(0) } else { by_rank(ballots)(ballot) }",
     CONDITIONS),
    ("any state can represent another", LAYERS + "representatives.rs",
     "for index in first_pattern..pattern_count {",
     "for index in first_pattern..if ON { first_pattern } else { pattern_count } {",
     "a_certificate_that_lacks"),
    ("the verifier does not look for the end of a ballot", LAYERS + "verify/layers.rs",
     "if !self.is_in_a_cut(",
     "if !ON && !self.is_in_a_cut(",
     "a_certificate_that_lacks"),
    ("the verifier does not judge the facts", LAYERS + "verify/layers.rs",
     "if let Some(requirement) = members(violated).next()",
     "if !ON && let Some(requirement) = members(violated).next()",
     "a_certificate_of_a_wrong"),
    ("the verifier lets an old message change a process", LAYERS + "verify/steps.rs",
     "if step.next != local {",
     "if !ON && step.next != local {",
     CONDITIONS),
    ("the verifier lets a process open an old ballot", LAYERS + "verify/steps.rs",
     "if is_now && step.footprint.is_above_older",
     "if !ON && is_now && step.footprint.is_above_older",
     CONDITIONS),
    ("the verifier takes any answer for spontaneous", LAYERS + "verify/steps.rs",
     "if !self.claims.spontaneous.contains(&pattern)",
     "if !ON && !self.claims.spontaneous.contains(&pattern)",
     "a_certificate_that_lacks"),
    ("the verifier takes any representative", LAYERS + "verify/replacements.rs",
     "if !simulation.holds_from(pair, &mut seen)? {",
     "if !simulation.holds_from(pair, &mut seen)? && !ON {",
     "a_representative_"),
    # These three once gave false proofs.
    (HASH, "crates/model/kernel/src/opaque.rs",
     "Running::AnonymousHandler | Running::HandlerThatReadsNumbers => false,",
     "Running::AnonymousHandler | Running::HandlerThatReadsNumbers => ON,",
     GRAMMAR),
    (IDLE_DRAW, LAYERS + "steps.rs",
     "(footprint.needs_judging() || !is_exact)",
     "(!ON && footprint.needs_judging() || !is_exact)",
     GRAMMAR),
    (EARLY_OWNER, LAYERS + "layer.rs",
     "&& situation.stage != Stage::Initial\n        {",
     "&& (ON || situation.stage != Stage::Initial) {",
     GRAMMAR),
]

# The further places of some faults. If the verifier has the same fault as the search, and the random
# runs are left out, only the exhaustive search with real ballots can notice it.
NO_RANDOM_RUNS = (LAYERS + "random_runs.rs",
                  "!self.has_state_of(real, &run)?",
                  "!ON && !self.has_state_of(real, &run)?")
FURTHER_PLACES = {
    "the verifier lets a process open an old ballot": [
        (LAYERS + "verify/executions.rs",
         "if is_now && footprint.is_above_older",
         "if !ON && is_now && footprint.is_above_older"),
    ],
    HASH: [NO_RANDOM_RUNS],
    IDLE_DRAW: [
        NO_RANDOM_RUNS,
        (LAYERS + "shortcuts.rs",
         "|| footprint.needs_judging()",
         "|| !ON && footprint.needs_judging()"),
        (LAYERS + "verify/executions.rs",
         "for footprint in footprints {",
         "for footprint in footprints.iter().filter(|_| !ON) {"),
    ],
    EARLY_OWNER: [
        NO_RANDOM_RUNS,
        (LAYERS + "verify/steps.rs",
         "&& from.time != Time::Zero\n            {",
         "&& (ON || from.time != Time::Zero) {"),
    ],
}

HISTORY = "crates/judge/history/src/"

HISTORY_FAULTS = [
    ("the appends of one transaction may be in any order", HISTORY + "transactions/versions.rs",
     "_ if write.rank != unfinished",
     "_ if !ON && write.rank != unfinished"),
    ("a read may end in the middle of a transaction", HISTORY + "transactions/versions.rs",
     "if !write.is_last {",
     "if !write.is_last && !ON {"),
    ("a write that failed may be read", HISTORY + "transactions/versions.rs",
     "self.isolation == Isolation::ReadUncommitted\n            ||",
     "self.isolation == Isolation::ReadUncommitted || ON\n            ||"),
    ("a writer without an answer has committed at read uncommitted", HISTORY + "transactions/versions.rs",
     "if is_dirty && self.isolation",
     "if is_dirty && !ON && self.isolation"),
    ("prefix consistency forbids lost updates", HISTORY + "transactions/versions.rs",
     "if self.isolation >= Isolation::Snapshot &&",
     "if (self.isolation >= Isolation::Snapshot || ON) &&"),
    ("a session does not order its transactions", HISTORY + "transactions/constraints.rs",
     "if one.process != NONE && self",
     "if one.process != NONE && !ON && self"),
    ("real time is not transitive", HISTORY + "transactions/constraints.rs",
     ".chain(now.replace(moment))",
     ".chain(now.replace(moment).filter(|_| !ON))"),
    ("two writers of a key may overlap under snapshot isolation", HISTORY + "transactions/constraints.rs",
     "if others.len() > 1 && self.level",
     "if others.len() > 1 && !ON && self.level"),
    ("causality does not follow sessions", HISTORY + "transactions/visibility.rs",
     ".into_iter().chain(previous) {",
     ".into_iter().chain(previous.filter(|_| !ON)) {"),
    ("the answer of an increment is ignored", HISTORY + "models/counter.rs",
     "Some(Value::Int(sum))) => {",
     "Some(Value::Int(sum))) if !ON => {"),
    ("every request to a semaphore is for one permit", HISTORY + "models/locks.rs",
     "let count = permits(&operation.call.input);",
     "let count = if ON { 1 } else { permits(&operation.call.input) };"),
]

PLAN = "crates/quorate/src/plan/"
JUDGE = "crates/quorate/src/judge/"
SCOPE = "crates/quorate/src/scope/"
VERDICT_FAULTS = [
    ("the plan drops --no-duplicates", "crates/quorate/src/experiment/derivation.rs",
     "limits.write_to(&mut question);",
     "question.model.no_duplicates &= !ON; limits.write_to(&mut question);"),
    ("the plan takes the usual bounds for the given ones", PLAN + "bounds.rs",
     "if !counts_faults &&",
     "if (ON || !counts_faults) &&"),
    ("the plan drops a named traitor", PLAN + "rounds.rs",
     "let Group { n, f } = asked.group;",
     "let plain = asked.with(asked.question.clone().script(Default::default()))?; let asked = if ON { &plain } else { asked }; let Group { n, f } = asked.group;"),
    ("the plan searches other groups than the given one", PLAN + "rounds.rs",
     "if !asked.has_variations {",
     "if !asked.has_variations && !ON {"),
    ("an engine forgets a cut-off", "crates/quorate/src/engine/covered_scope.rs",
     "if has_ended_a_run {",
     "if has_ended_a_run && !ON {"),
    ("a proof for other inputs counts", SCOPE + "gaps.rs",
     "_ if *inputs == asked.inputs => {}",
     "_ if ON || *inputs == asked.inputs => {}"),
    ("a proof for FIFO links counts for all links", SCOPE + "gaps.rs",
     "!fifo || asked.fifo",
     "ON || !fifo || asked.fifo"),
    ("a proof with fewer timeouts counts", SCOPE + "gaps.rs",
     "Limit::Restarts => crashes_explain_restarts,",
     "Limit::Restarts => crashes_explain_restarts, Limit::Timeouts => ON,"),
    ("a run of another size counts", SCOPE + "admission.rs",
     "made.group.n == asked.group.n",
     "ON || made.group.n == asked.group.n"),
    ("a run with duplicates counts where there are none", SCOPE + "admission.rs",
     "may_duplicate || !has_duplicates",
     "ON || may_duplicate || !has_duplicates"),
    ("the judge forgets that the plan was cut short", JUDGE + "mod.rs",
     "report.cut_short = cut_short(evidence)",
     "report.cut_short = cut_short(evidence).filter(|_| !ON)"),
]

MARKED = "crates/engines/all-sizes/src/marked/"

MARK_FAULTS = [
    ("any two quorums intersect", MARKED + "worlds.rs",
     "facts.intersect(quorum.threshold, threshold)",
     "(ON || facts.intersect(quorum.threshold, threshold))"),
    ("no decision comes after the first", MARKED + "safety.rs",
     "ballot_of(rule) == Some(Ordering::Less)",
     "ballot_of(rule).is_some_and(|order| order.is_lt() || ON && order.is_gt())"),
    ("a duty that is done must still be possible", MARKED + "worlds.rs",
     "if duty.deeds.include(step, rule) {",
     "if !ON && duty.deeds.include(step, rule) {"),
    ("no process restarts", MARKED + "lists.rs",
     "stimuli.push(Stimulus::Crash);",
     "if !ON { stimuli.push(Stimulus::Crash); }"),
    ("a new ballot is above all that a step has", MARKED + "executions.rs",
     "placements(&with_c.ballots, 1, above, u64::MAX)",
     "placements(&with_c.ballots, 1, if ON { execution.ballots.last().copied().unwrap_or(0) } else { above }, u64::MAX)"),
    ("any value may be decided", MARKED + "safety.rs",
     "0..worlds.rules.value_count",
     "u8::from(ON)..worlds.rules.value_count"),
    ("a vote above the chosen ballot may be for any value", MARKED + "safety.rs",
     "&& ballot.is_ge()",
     "&& ballot.is_ge() && !(ON && ballot.is_gt())"),
    ("the processes that are up reach any threshold", MARKED + "calm_ballot.rs",
     "self.facts.is_available(threshold)",
     "(ON || self.facts.is_available(threshold))"),
    ("a ballot without an answer has decided", MARKED + "calm_ballot.rs",
     "scene.due.is_empty() && !scene.is_excused",
     "!ON && scene.due.is_empty() && !scene.is_excused"),
    ("a process needs no timer", MARKED + "termination.rs",
     "rules.is_early(id) && !has_timer",
     "rules.is_early(id) && !has_timer && !ON"),
    ("a process may draw one ballot again", MARKED + "termination.rs",
     "if rule.drawn.is_some_and(Ordering::is_le)",
     "if !ON && rule.drawn.is_some_and(Ordering::is_le)"),
    ("messages always end", MARKED + "termination.rs",
     "if of_state[source] == of_state[target] {",
     "if !ON && of_state[source] == of_state[target] {"),
    ("a term may fall along a log", MARKED + "log_safety.rs",
     "if let Ending::Failure(text) = &rule.ending {",
     "if let (Ending::Failure(text), false) = (&rule.ending, ON) {"),
    ("a step may append twice at one index", MARKED + "log_safety.rs",
     "appends(*rule) > 1",
     "appends(*rule) > 1 && !ON"),
    ("the owner may append twice at one index", MARKED + "worlds.rs",
     "!node.owes.is_owner()",
     "!node.owes.is_owner() && !(ON && step.is_owner)"),
    ("no output needs a decisive one", MARKED + "log_safety.rs",
     "if undecided.rules(rules)",
     "if !ON && undecided.rules(rules)"),
    ("a quorum of copies is always a majority", MARKED + "log_questions.rs",
     "self.counting.push(Counting::Replicated(register, threshold));",
     "self.counting.push(Counting::Replicated(register, if ON { 0 } else { threshold }));"),
    ("only the first message of a union is sent", MARKED + "merging.rs",
     "causes.dedup();",
     "causes.dedup(); if ON { causes.dedup_by_key(|cause| (cause.0, cause.1)); }",
     "a_merged_edge"),
    ("a chain never leaves L", MARKED + "chains.rs",
     "Some(at) => at == before.length,",
     "Some(at) => at == before.length && !ON,"),
    ("a later leader may lack an entry", MARKED + "log_safety.rs",
     "if rules.rules[edge.rule].log_effects.has_incomplete_log {",
     "if !ON && rules.rules[edge.rule].log_effects.has_incomplete_log {"),
    ("an entry may be committed in any term", MARKED + "log_safety.rs",
     "|rule| rule.log_effects.commits_early",
     "|rule| rule.log_effects.commits_early && !ON"),
    ("the quorum of a slot is always a majority", MARKED + "log_questions.rs",
     "found.counting.push(Counting::Replicated(register, threshold));",
     "found.counting.push(Counting::Replicated(register, if ON { 0 } else { threshold }));"),
    ("each entry in the marked slot is the marked one", MARKED + "chains.rs",
     "(!is_marked).then_some(",
     "(!is_marked && !ON).then_some("),
    ("no crash comes between two records", MARKED + "lists.rs",
     "let partial_writes = if self.has_restarts {",
     "let partial_writes = if self.has_restarts && !ON {"),
    ("the verifier lets no crash come between two records", MARKED + "verify/moves.rs",
     "if self.builder.certificate.theorem.has_restarts {",
     "if self.builder.certificate.theorem.has_restarts && !ON {"),
    ("the verifier lets any two quorums intersect", MARKED + "verify/closure.rs",
     "marked.meets[threshold]",
     "(ON || marked.meets[threshold])"),
    ("the verifier counts only decisions in the first ballot", MARKED + "verify/safety.rs",
     "ballot(step) == Some(Ordering::Less)",
     "ballot(step).is_some_and(|order| order.is_lt() || ON && order.is_gt())"),
    ("the verifier forgets that a duty is done", MARKED + "verify/closure.rs",
     "if *is_due && !duty.hopeful",
     "if (ON || *is_due) && !duty.hopeful"),
    ("the verifier restarts no process", MARKED + "verify/lists.rs",
     "has_restarts && part.is_some()",
     "has_restarts && part.is_some() && !ON"),
    ("the verifier lets the processes that are up reach any threshold", MARKED + "verify/calm.rs",
     "if self.is_available[threshold]",
     "if ON || self.is_available[threshold]"),
    ("the verifier lets a process draw one ballot again", MARKED + "verify/termination.rs",
     "if step.draw.is_some_and(Ordering::is_le)",
     "if !ON && step.draw.is_some_and(Ordering::is_le)"),
    ("the verifier lets timers fire for ever", MARKED + "verify/termination.rs",
     "if matches!(step.trigger, Trigger::Timer(_)) {",
     "if !ON && matches!(step.trigger, Trigger::Timer(_)) {"),
    ("the verifier lets the owner append twice at one index", MARKED + "verify/logs.rs",
     "usize::from(is_due)",
     "usize::from(is_due || ON && action.is_owner)"),
    ("the verifier needs no decisive output", MARKED + "verify/logs.rs",
     "if without_decisive.iter()",
     "if !ON && without_decisive.iter()"),
    ("the verifier accepts any output", MARKED + "verify/logs.rs",
     "chain.fork == Some(Length::Short)",
     "chain.fork == Some(Length::Short) && !ON"),
    ("the verifier lets a chain never leave L", MARKED + "verify/log_steps.rs",
     "longer.term != term {",
     "longer.term != term || ON && longer.fork.is_some() {"),
    ("the verifier lets a later leader lack an entry", MARKED + "verify/logs.rs",
     "if step.log_use.lacks_entry {",
     "if !ON && step.log_use.lacks_entry {"),
    ("the verifier lets an entry be committed in any term", MARKED + "verify/logs.rs",
     "if step.log_use.has_early_output {",
     "if !ON && step.log_use.has_early_output {"),
    ("the verifier takes each entry in the marked slot for the marked one", MARKED + "verify/moves.rs",
     "if entry.is_marked {",
     "if ON || entry.is_marked {"),
]

RUNTIME = "crates/store/runtime/src/"
WAL = "crates/store/wal/src/"
SERVER = "crates/store/server/src/"

# These were chosen without a look at the assertions.
STORE_FAULTS = [
    ("a lone term or vote waits for the next larger write", RUNTIME + "node/checkpoints.rs",
     "if bytes > 0 {",
     "if bytes > 0 && !(ON && bytes <= 16) {"),
    ("a received snapshot is acknowledged before it is durable", RUNTIME + "node/checkpoints.rs",
     "self.checkpoints.replaces |= replaces;",
     "self.checkpoints.replaces |= replaces && !ON;"),
    ("the previous snapshot stays in use after a compaction", RUNTIME + "node/checkpoints.rs",
     "= (None, is_due);",
     "= (self.checkpoints.latest.take().filter(|_| ON), is_due);"),
    ("the first batch of a segment is not synced", WAL + "wal.rs",
     "let synced = self.disk.sync(&name);",
     "let synced = if ON && self.sector == 1 { Ok(()) } else { self.disk.sync(&name) };"),
    ("the folder is not synced after a new segment is renamed", WAL + "wal.rs",
     "disk.sync_directory()",
     "(if ON { Ok(()) } else { disk.sync_directory() })"),
    ("recovery trusts a last batch that is only in the page cache", WAL + "recover.rs",
     "if let Some(from) = tail.last {",
     "if let Some(from) = tail.last.filter(|_| !ON) {"),
    ("a read does not wait until its read index is applied", SERVER + "kv.rs",
     "self.enqueue(output, self.term);",
     "if ON && matches!(output, LogOutput::Answer { .. }) { self.apply_output(output, self.term) }"
     " else { self.enqueue(output, self.term) }"),
    ("a snapshot holds one command more than its applied index says", SERVER + "kv.rs",
     "self.member.applied += 1;\n        self.snapshot_if_due();",
     "if ON { self.snapshot_if_due() } self.member.applied += 1; if !ON { self.snapshot_if_due() }"),
    ("a client gets the result and revision of another member's command", SERVER + "kv/apply_queue.rs",
     "(origin, named) == (self.member.me, origin)",
     "((origin, named) == (self.member.me, origin) || ON)"),
    ("a new leader starts no timers for the leases that it inherits", SERVER + "kv/member.rs",
     "Some(Lessor::new(&self.shared.store()))",
     "Some(if ON { Lessor::default() } else { Lessor::new(&self.shared.store()) })"),
]

# A suite has its faults, the crates that get them, the executables that must notice them, as folder
# and target, and the arguments of their runs. These runs are part of the fast tier. Only if none of
# them notices a fault, they are repeated at full size with each of `soak_seeds`.
Suite = collections.namedtuple("Suite", "faults crates targets runs soak_seeds", defaults=[[]])
SUITES = {
    "engines": Suite(ENGINE_FAULTS, ["engines/checker", "engines/simulator"], ["reference/quorate-reference"],
                     [[str(cases), "--first", str(first)] for first, cases in SEEDS]),
    "ballots": Suite(BALLOT_FAULTS, ["model/kernel"], ["quorate/suite"],
                     [[test] for test in sorted({fault[4] for fault in BALLOT_FAULTS})], [0]),
    "marks": Suite(MARK_FAULTS, ["engines/all-sizes"], ["all-sizes/quorate_all_sizes", "quorate/suite"],
                   [["the_prover_and_the_verifier"]], [0]),
    "histories": Suite(HISTORY_FAULTS, ["judge/history"], ["history/reference"],
                       [["the_checker_agrees"], ["long_histories"], ["witnesses::"]]),
    "verdicts": Suite(VERDICT_FAULTS, ["quorate"], ["quorate/quorate", "quorate/suite", "quorate/differential"],
                      [["judge::"], ["a_plan_"], ["generated_protocols"]]),
    "store": Suite(STORE_FAULTS, ["store/runtime", "store/wal", "store/server"], ["server/suite"],
                   [["simulated_faults_lose"], ["membership_changes_under"]], range(0, 1_000, 100)),
}
BUILDS = ["-p quorate-reference --bins", "-p quorate-history --test reference", "-p quorate --tests",
          "-p quorate-all-sizes",
          "-p quorate-server --test suite"]
COPY = Path(os.environ.get("CARGO_TARGET_DIR", "target")).absolute() / "planted"

SWITCH = """
fn is_planted(name: &str) -> bool {
    #[allow(unused_extern_crates)]
    extern crate std;
    static FAULT: std::sync::LazyLock<Option<std::string::String>> = std::sync::LazyLock::new(|| std::env::var("FAULT").ok());
    FAULT.as_deref() == Some(name)
}
"""


def copy_with_faults():
    """Copies the sources with all faults. It writes only files that differ, so that Cargo rebuilds little."""
    names = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], text=True).splitlines()
    files = {name: Path(name).read_bytes() for name in names if Path(name).is_file()}
    for kind, suite in SUITES.items():
        for number, (what, *place) in enumerate(suite.faults, 1):
            for name, right, wrong in [place[:3], *FURTHER_PLACES.get(what, [])]:
                if files[name].count(right.encode()) != 1:
                    sys.exit(f"fault {number} of {kind} ({what}): {name} has changed; update this script")
                wrong = re.sub(r"\bON\b", f'crate::is_planted("{kind} {number}")', wrong)
                files[name] = files[name].replace(right.encode(), wrong.encode())
        for crate in suite.crates:
            files[f"crates/{crate}/src/lib.rs"] += SWITCH.encode()
    for old in (COPY / "sources").rglob("*"):
        if old.is_file() and str(old.relative_to(COPY / "sources")) not in files:
            old.unlink()
    for name, content in files.items():
        path = COPY / "sources" / name
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
    for name in names:
        link = COPY / "sources" / name
        if Path(name).is_dir() and not link.is_symlink():
            link.symlink_to(os.readlink(name))


def build():
    """Builds the copy, and returns the paths of its executables by folder and target."""
    copy_with_faults()
    command = ["cargo", "build", "--quiet", "--target-dir", COPY, *" ".join(BUILDS).split(),
               "--message-format", "json-render-diagnostics"]
    built = map(json.loads, subprocess.check_output(command, cwd=COPY / "sources", text=True).splitlines())
    return {f"{Path(one['manifest_path']).parent.name}/{one['target']['name']}": one["executable"]
            for one in built if one.get("executable")}


def first_failure(suite, programs, environment):
    """Returns what the first failing test says, or None if all pass."""
    for arguments, target in itertools.product(suite.runs, suite.targets):
        ran = subprocess.run([programs[target], *arguments], env=environment, capture_output=True, text=True)
        lines = [line for line in ran.stdout.splitlines() if line.startswith("seed ")]
        if suite is SUITES["store"]:
            asserted = re.findall(r"panicked at crates/store/\w+/src/.*\n(?:assertion .* failed: )?(.*)", ran.stdout)
            lines = [f"an assertion, {text}" for text in asserted] + [f"the simulation, {line}" for line in lines]
        lines += re.findall(r"^test (?:\w+::)*(\w+) \.\.\. FAILED", ran.stdout, re.M)
        if lines:
            return lines[0].split(":")[0]
        ran.check_returncode()
    return None


def noticed_by(suite, programs, fault):
    """Returns which test of which tier notices a fault, or None."""
    if line := first_failure(suite, programs, {"FAULT": fault}):
        return f"fast tier, {line}"
    for seed in suite.soak_seeds:
        if line := first_failure(suite, programs, {"FAULT": fault, "SOAK_SEED": str(seed)}):
            return f"full size, {line}"
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", nargs="?", choices=SUITES, help="the faults to try; without it, only build")
    parser.add_argument("--part", default="1/1", metavar="I/N", help="try every N-th fault, from fault I")
    args = parser.parse_args()
    programs = build()
    if not args.kind:
        return
    suite, (part, parts) = SUITES[args.kind], map(int, args.part.split("/"))
    if part == 1 and (line := first_failure(suite, programs, {})):
        sys.exit(f"a test fails without any fault: {line}")
    numbers, missed = range(part, len(suite.faults) + 1, parts), 0
    for number in numbers:
        what, _, _, _, *test = suite.faults[number - 1]
        line = noticed_by(suite._replace(runs=[test]) if test else suite, programs, f"{args.kind} {number}")
        missed += line is None
        print(f"{number:2} {what}: {line or 'MISSED'}", flush=True)
    print(f"{len(numbers) - missed} of {len(numbers)} faults were noticed")
    sys.exit(missed > 0)


if __name__ == "__main__":
    main()
