//! Renders the result of `prove` as text and as JSON.

use std::fmt::Write;
use std::path::PathBuf;

use quorate::verdict::runs_json;
use quorate_prover::{
    Answer, ExecutionsExamined, ProofSearchResult, Question, RoundModel, SearchStopped,
};
use quorate_terminal::command_error::exit;
use quorate_terminal::output::{OutputFormat, Verdict, coloured};
use quorate_terminal::text::{grouped, plural, quoted, wrapped};
use serde_json::{Value as Json, json};

use super::args::{ExpectedSolvability, ProofOutputArgs};
use super::picture::draw_chain;

/// The maximum number of executions of an indistinguishability chain that are printed without `-v`.
const PRINTED_CHAIN_MAX: usize = 12;

/// A solvability question for the prover, with the `prove` subcommand and command line that pose
/// it.
pub(super) struct ProofRequest {
    pub(super) theorem: &'static str,
    pub(super) question: Question,
    /// The command line that repeats the proof.
    pub(super) line: String,
}

/// The prover's answer to a request, or the reason why it stopped.
pub(super) struct ProofResult {
    pub(super) request: ProofRequest,
    pub(super) proof: Result<ProofSearchResult, SearchStopped>,
    pub(super) seconds: f64,
    pub(super) certificate: Option<PathBuf>,
}

/// Summarises a solvability question in one line: problem, group size, model and rounds.
pub(super) fn question_text(question: &Question) -> String {
    let Question { model, n, f, rounds, losses } = *question;
    let rounds = plural(rounds.into(), "round");
    match model {
        RoundModel::Loss | RoundModel::LossFew => {
            let lost = match model {
                RoundModel::LossFew => format!("{} lost in all", plural(f.into(), "message")),
                _ => format!("{} lost", super::loss_patterns::losses_text(&losses)),
            };
            format!("coordinated attack, 2 armies that both send, {lost}, {rounds}")
        }
        RoundModel::LossInTurn => {
            let messages = plural(question.rounds.into(), "message");
            format!("coordinated attack, 2 armies, {messages} in turn")
        }
        RoundModel::Late => format!(
            "consensus, n = {n}, asynchronous, each may miss {} in a round, {rounds}",
            others(f)
        ),
        RoundModel::LateOrder => format!(
            "the Byzantine generals, n = {n}, asynchronous, each may miss {} in a round, {rounds}",
            others(f)
        ),
        RoundModel::LateSigned => format!(
            "consensus, n = {n}, f = {f}, byzantine faults, signed messages, each may miss {} in a \
             round, {rounds}",
            others(f)
        ),
        RoundModel::ImmediateSnapshot => {
            format!("consensus, n = {n}, wait-free, an immediate snapshot a round, {rounds}")
        }
        RoundModel::Snapshot => {
            format!("consensus, n = {n}, wait-free, a snapshot a round, {rounds}")
        }
        _ => {
            let signed = if model == RoundModel::Signed { ", signed messages" } else { "" };
            format!("consensus, n = {n}, f = {f}, {} faults{signed}, {rounds}", faults(model))
        }
    }
}

fn others(count: u16) -> String {
    if count == 1 { "one other".into() } else { format!("{count} others") }
}

fn faults(model: RoundModel) -> &'static str {
    match model {
        RoundModel::Crash => "crash",
        RoundModel::Byzantine | RoundModel::Signed | RoundModel::LateSigned => "byzantine",
        _ => "none",
    }
}

impl ProofResult {
    fn verdict_word(&self) -> &'static str {
        match &self.proof {
            Ok(ProofSearchResult { answer: Answer::Impossible { .. }, .. }) => "impossible",
            Ok(ProofSearchResult { answer: Answer::Solvable { .. }, .. }) => "solvable",
            Err(_) => "inconclusive",
        }
    }

    pub(super) fn exit_code(&self, expect: Option<ExpectedSolvability>) -> u8 {
        let expected = expect.map(|answer| match answer {
            ExpectedSolvability::Impossible => "impossible",
            ExpectedSolvability::Solvable => "solvable",
        });
        match (self.verdict_word(), expected) {
            ("inconclusive", _) => exit::INCONCLUSIVE,
            (answer, Some(expected)) if answer != expected => exit::NOT_AS_EXPECTED,
            _ => exit::AS_EXPECTED,
        }
    }

    pub(super) fn render(&self, output: &ProofOutputArgs, colour: bool) -> String {
        match output.format {
            OutputFormat::Json => format!("{}\n", self.json()),
            OutputFormat::Text => self.text(output, colour),
        }
    }

    fn text(&self, output: &ProofOutputArgs, colour: bool) -> String {
        let question = &self.request.question;
        let paint = match &self.proof {
            Ok(ProofSearchResult { answer: Answer::Solvable { .. }, .. }) => Verdict::Proved,
            Ok(_) => Verdict::Violated,
            Err(_) => Verdict::Inconclusive,
        };
        let word = coloured(self.verdict_word(), paint, colour);
        let mut out = format!("{word}: {}\n", question_text(question));
        let proof = match &self.proof {
            Ok(_) if output.quiet => return out,
            Ok(proof) => proof,
            Err(stopped) => {
                let _ = writeln!(out, "{}", wrapped(&stopped_text(*stopped), "  "));
                let _ = writeln!(out, "\nreproduce: {}", self.request.line);
                return out;
            }
        };
        match &proof.answer {
            Answer::Impossible { chain } => {
                let most = if output.verbose { usize::MAX } else { PRINTED_CHAIN_MAX };
                let shortest = proof.method == ExecutionsExamined::Whole;
                let _ = writeln!(out, "{}", wrapped(&chain_text(chain.len(), shortest), "  "));
                let _ = writeln!(out, "\n{}", draw_chain(question, chain, most).trim_end());
                if chain.len() > most {
                    let _ = writeln!(out, "\n-v prints the whole chain");
                }
            }
            Answer::Solvable { table } => {
                let views = plural(table.decisions.len() as u128, "view");
                let names = if table.names { "" } else { "; it needs no process identities" };
                let text = format!(
                    "An algorithm exists: a table with a decision for each of the {views} that a \
                     process can have{names}."
                );
                let _ = writeln!(out, "{}", wrapped(&text, "  "));
            }
        }
        let _ = writeln!(out, "\n{}", wrapped(&self.work_text(proof), ""));
        for note in self.notes() {
            let _ = writeln!(out, "{}", wrapped(&note, ""));
        }
        let _ = writeln!(out, "\nreproduce: {}", self.request.line);
        if let Some(path) = &self.certificate {
            let path = quoted(&path.display().to_string());
            let _ = writeln!(out, "verify:    quorate prove verify {path}");
        }
        out
    }

    fn work_text(&self, proof: &ProofSearchResult) -> String {
        let counts = &proof.counts;
        let means = match proof.method {
            ExecutionsExamined::Whole => "",
            ExecutionsExamined::FewExecutions => {
                " (only those with sorted proposals and at most one crash a round, which suffice \
                 for a chain)"
            }
            ExecutionsExamined::Covering => {
                let late = matches!(
                    self.request.question.model,
                    RoundModel::Late | RoundModel::LateSigned
                );
                let made = match late {
                    true => "a partition into groups that do not hear of each other",
                    false => "a ring with two copies of each process",
                };
                return format!("built from {made}, {:.2} s", self.seconds);
            }
            ExecutionsExamined::WithoutNames => {
                " (anonymous views, which suffice for an algorithm)"
            }
        };
        format!(
            "{} of {}, {} in {}{means}, {:.2} s, {} MB",
            plural(counts.runs, "execution"),
            plural(self.request.question.rounds.into(), "round"),
            plural(counts.views.into(), "final view"),
            plural(counts.components.into(), "component"),
            self.seconds,
            grouped((counts.bytes / 1_000_000).max(1).into()),
        )
    }

    /// Returns notes that relate the prover's answer to known theorems in the literature.
    fn notes(&self) -> Vec<String> {
        let Question { model, n, f, rounds, losses } = self.request.question;
        let Ok(proof) = &self.proof else { return Vec::new() };
        let impossible = !matches!(proof.answer, Answer::Solvable { .. });
        let note = match model {
            RoundModel::Loss
                if impossible && losses.all() == [super::loss_patterns::AT_MOST_ONE] =>
            {
                "one lost message a round already prevents agreement (Santoro, Widmayer 1989)"
            }
            RoundModel::LossFew if impossible => {
                "with at most k losses in total, k + 1 rounds are enough (Godard, Perdereau \
                 2020)"
            }
            RoundModel::Loss if !losses.is_empty() => {
                "if no round loses both messages, agreement in r rounds is solvable exactly if \
                 some loss pattern of those rounds is ruled out (Godard, Perdereau 2020)"
            }
            RoundModel::Loss | RoundModel::LossInTurn if impossible => {
                "no number of messages is enough (Akkoyunlu, Ekanadham, Huber 1975; Gray 1978)"
            }
            RoundModel::Late if impossible && n <= 2 * f => {
                "if messages may be late, two partitioned halves can decide differently in any \
                 number of rounds: n > 2f is needed (Bracha, Toueg 1985; Dwork, Lynch, Stockmeyer \
                 1988)"
            }
            RoundModel::Late if impossible => {
                "one late process already prevents agreement (Fischer, Lynch, Paterson 1985); for \
                 a run of a protocol that stays undecided: quorate prove asynchrony paxos"
            }
            RoundModel::LateOrder if impossible => {
                "a slow commander is indistinguishable from a silent one in any number of rounds, \
                 so the others cannot always decide its order"
            }
            RoundModel::LateSigned if impossible => {
                "if messages may be late, Byzantine agreement needs n > 3f, signed or not \
                 (Bracha, Toueg 1985; Dwork, Lynch, Stockmeyer 1988)"
            }
            RoundModel::Snapshot | RoundModel::ImmediateSnapshot if impossible => {
                "agreement is not wait-free (Loui, Abu-Amara 1987; Herlihy 1991)"
            }
            RoundModel::Byzantine if impossible && n <= 3 * f => {
                "unsigned agreement needs n > 3f (Pease, Shostak, Lamport 1980; the ring \
                 is of Fischer, Lynch, Merritt 1986); with signatures n > 2f is enough: --signed"
            }
            RoundModel::Signed if impossible && n <= 2 * f => {
                "consensus on what the correct processes propose needs n > 2f, signed or not; a \
                 signed order of one general reaches all for any n > f: quorate explain sm"
            }
            _ if matches!(self.request.theorem, "rounds" | "traitors")
                && impossible
                && rounds <= f
                && f + 2 <= n =>
            {
                "f + 1 rounds are needed if f <= n - 2 (Fischer, Lynch 1982; Dolev, Strong 1983)"
            }
            RoundModel::Crash if !impossible && rounds <= f && f + 1 == n => {
                "f rounds are enough here: the bound of f + 1 rounds needs f <= n - 2, and f = n \
                    - 1"
            }
            _ => return Vec::new(),
        };
        vec![note.into()]
    }

    fn json(&self) -> Json {
        let Question { model, n, f, rounds, .. } = self.request.question;
        let timing = match model {
            RoundModel::Late | RoundModel::LateOrder | RoundModel::LateSigned => "asynchronous",
            RoundModel::Snapshot | RoundModel::ImmediateSnapshot => "asynchronous",
            _ => "synchronous",
        };
        let signed = matches!(model, RoundModel::Signed | RoundModel::LateSigned);
        let word = self.verdict_word();
        let (agreement, validity) = match model {
            RoundModel::LateOrder => ("ic1", "ic2"),
            _ if model.is_byzantine() => ("agreement", "integrity"),
            _ => ("agreement", "validity-all"),
        };
        let names = [agreement, validity, "termination"];
        let requirements =
            names.map(|name| json!({"name": name, "verdict": word, "witness": null}));
        let counts = self.proof.as_ref().map(|proof| proof.counts).unwrap_or_default();
        let chain = match self.proof.as_ref().map(|proof| &proof.answer) {
            Ok(Answer::Impossible { chain }) => json!(chain),
            _ => Json::Null,
        };
        let mut notes = self.notes();
        notes.extend(self.proof.as_ref().err().map(|stopped| stopped_text(*stopped)));
        json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "prove",
            "theorem": self.request.theorem,
            "n": n,
            "f": f,
            "rounds": rounds,
            "model": {
                "timing": timing, "faults": faults(model), "signed": signed,
                "rounds": model,
            },
            "verdict": word,
            "requirements": requirements,
            "work": {
                "runs": runs_json(counts.runs), "states": counts.states,
                "transitions": counts.unions, "depth": rounds, "seconds": self.seconds,
            },
            "views": counts.views,
            "components": counts.components,
            "bytes": counts.bytes,
            "means": self.proof.as_ref().ok().map(|proof| means_name(proof.method)),
            "chain": chain,
            "certificate": self.certificate,
            "notes": notes,
            "reproduce": self.request.line,
        })
    }
}

fn means_name(means: ExecutionsExamined) -> &'static str {
    match means {
        ExecutionsExamined::Whole => "whole",
        ExecutionsExamined::FewExecutions => "few-executions",
        ExecutionsExamined::WithoutNames => "without-names",
        ExecutionsExamined::Covering => "covering",
    }
}

fn chain_text(executions: usize, shortest: bool) -> String {
    let shortest = if shortest { " No shorter chain exists." } else { "" };
    format!(
        "Here is a chain of {} executions. The first must decide 0 and the last 1. Some process \
         cannot tell each from the next, so all decide the same: a contradiction.{shortest}",
        grouped(executions as u128)
    )
}

fn stopped_text(stopped: SearchStopped) -> String {
    let more = match stopped {
        SearchStopped::Time => "give more --budget, or take a smaller size",
        SearchStopped::Memory => "give more --memory, or take a smaller size",
        SearchStopped::Size => "take a smaller size",
        SearchStopped::Inconclusive => "take other numbers of processes or faults",
        SearchStopped::UnsupportedByzantineCount => {
            "take -f 1, or use quorate prove rounds: its lower bounds for f crashes hold for f \
             traitors too"
        }
    };
    format!("{stopped}, and nothing is known: {more}")
}
