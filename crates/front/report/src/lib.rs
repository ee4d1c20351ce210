//! Shows a verdict: the answer, what it covers, one picture, and how to repeat it.

mod details;
pub mod failure;
mod sizes_plot;
mod sweep;
pub mod trace_files;

use std::collections::BTreeMap;

use quorate::capabilities::Origin;
use quorate::question::{Expect, Keyword as _};
use quorate::verdict::{Line, Note};
use quorate::{Fault, Method, Outcome, ProcessSummary, Question, Run, Verdict};
use quorate_diagram::{ShownPredicate, TextOptions};
use quorate_kernel::{Process, RequirementClass};
use quorate_terminal::command_error::exit;
use quorate_terminal::output::{OutputArgs, OutputFormat, colour, coloured, print};
use quorate_terminal::text::hanging;
use serde_json::{Value as Json, json};

use crate::failure::Failure;
use crate::trace_files::write_outputs;

/// The longest command of a run that is printed without `-v`, in bytes.
const COMMAND_MAX: usize = 160;
/// The most processes that get a line of their own.
const PROCESSES_MAX: usize = 24;

/// The most events that are shown without `-v` of a library's run that violates nothing.
const LISTED_MAX: usize = 30;

/// A verdict, with what a front end adds to it.
#[derive(Clone, Debug)]
pub struct Answer<'v> {
    verdict: &'v Verdict,
    /// The name of the command that has asked the question.
    pub command: &'static str,
    /// The command that gives the verdict again.
    pub reproduce: String,
    /// Further paragraphs, which are printed as they are.
    pub notes: Vec<String>,
    /// The function that writes a question, if questions are not shown as command lines.
    spell: Option<fn(&Question) -> String>,
}

impl<'v> Answer<'v> {
    /// Creates an answer that adds nothing to the verdict.
    pub fn new(verdict: &'v Verdict) -> Self {
        Self {
            verdict,
            command: verdict.asked.question.method.word(),
            reproduce: verdict.reproduce(),
            notes: Vec::new(),
            spell: None,
        }
    }

    /// Shows questions in another language than that of the shell.
    pub fn spell_with(&mut self, spell: fn(&Question) -> String) {
        self.reproduce = spell(&self.verdict.again());
        self.spell = Some(spell);
    }

    /// Writes the files that are asked for, prints the answer, and returns the exit code.
    ///
    /// # Errors
    /// If a file or standard output cannot be written.
    pub fn present(&self, output: &OutputArgs) -> Result<u8, Failure> {
        let wrote = write_outputs(self.verdict, output)?;
        if output.format == OutputFormat::Json {
            let mut json = self.json();
            if !wrote.is_empty() {
                json["wrote"] = wrote.into();
            }
            print(&format!("{json}\n"))?;
            return Ok(exit_code(self.verdict));
        }
        let mut text = self.text(output, colour());
        let wants_run = output.svg.is_some() || output.html.is_some() || output.trace.is_some();
        if !output.quiet && !wrote.is_empty() {
            text += &format!("wrote {}\n", wrote.join(", "));
        }
        if !output.quiet && wants_run && self.verdict.run.is_none() {
            text += "wrote no file of a run: no run that breaks a requirement was found\n";
        }
        if wants_run && wrote.is_empty() && self.verdict.run.is_some() {
            text += "wrote no file of the run: it is too long\n";
        }
        print(&text)?;
        Ok(exit_code(self.verdict))
    }

    /// Returns what `--format json` prints.
    pub fn json(&self) -> Json {
        let mut json = self.verdict.json();
        json["command"] = json!(self.command);
        json["reproduce"] = json!(self.reproduce);
        json["notes"] =
            self.verdict.notes.iter().map(Note::to_string).chain(self.notes.clone()).collect();
        json
    }

    /// Returns the answer as the text that is printed.
    pub fn text(&self, output: &OutputArgs, colour: bool) -> String {
        let (verdict, statistics, is_verbose) =
            (self.verdict, &self.verdict.statistics, output.verbose);
        let title = &verdict.asked.question.labels.title;
        let mut head = vec![
            coloured(verdict.leading_outcome().word(), verdict.leading_outcome(), colour)
                + &verdict.headline(),
        ];
        head.extend(title.iter().map(|title| format!("  {title}")));
        let lines = verdict.lines().into_iter().filter(|line| line.is_essential || !output.quiet);
        let mut conditions = verdict.extent.only_if.iter();
        for mut line in lines {
            if let Some(condition) = line.label.is_empty().then(|| conditions.next()).flatten() {
                line.text = self.spell.unwrap_or(Question::command)(&condition.question);
            }
            head.push(wrapped_line(&line));
        }
        let mut paragraphs = Vec::new();
        if !output.quiet {
            let notes = verdict.notes.iter().filter(|note| is_verbose || !note.is_detail());
            let (causes, notes): (Vec<_>, Vec<_>) = notes.partition(|note| note.is_cause());
            head.extend(causes.iter().map(|cause| format!("  {cause}")));
            let notes: Vec<String> =
                notes.iter().map(|note| note.to_string()).chain(self.notes.clone()).collect();
            let options = TextOptions { colour, framed: false, ..TextOptions::default() };
            paragraphs.extend(picture(verdict, &options, is_verbose));
            paragraphs.extend(steps(verdict, options.width));
            paragraphs.extend(reached(verdict, &options, is_verbose));
            paragraphs.extend(
                verdict
                    .run
                    .iter()
                    .filter(|_| verdict.asked.question.method == Method::Run)
                    .filter(|_| !is_of_library(verdict))
                    .map(|run| processes(run)),
            );
            paragraphs.extend(is_verbose.then(|| details::requirements(verdict, colour)));
            let sweep = statistics
                .sweep
                .iter()
                .filter(|_| is_verbose || verdict.outcome != Outcome::Violated);
            // A library never finishes, so its runs have no duration.
            let kept = if is_of_library(verdict) { 1 } else { usize::MAX };
            paragraphs.extend(
                sweep.flat_map(|swept| sweep::paragraphs(swept, &options, is_verbose)).take(kept),
            );
            paragraphs.extend(
                statistics
                    .all_sizes
                    .iter()
                    .map(|proved| details::proof(&proved.lemmas, is_verbose)),
            );
            paragraphs.extend(statistics.probabilities.iter().map(details::probabilities));
            paragraphs.extend(is_verbose.then(|| details::work(verdict)));
            paragraphs.extend(is_verbose.then(|| details::ledger(verdict)));
            paragraphs.push(notes.join("\n"));
            paragraphs.extend((!verdict.is_clean()).then(|| self.commands(is_verbose)));
        } else if verdict.outcome == Outcome::Inconclusive {
            let is_reason = |note: &&Note| matches!(note, Note::NoBallotProof(..));
            paragraphs.extend(verdict.notes.iter().filter(is_reason).map(Note::to_string));
        }
        paragraphs.insert(0, head.join("\n"));
        let paragraphs: Vec<&str> = paragraphs
            .iter()
            .map(|text| text.trim_matches('\n'))
            .filter(|text| !text.is_empty())
            .collect();
        paragraphs.join("\n\n") + "\n"
    }

    /// Says how to get at the run, and ends with the line that reproduces the verdict.
    fn commands(&self, is_verbose: bool) -> String {
        let run = self.verdict.violation().and_then(|_| self.verdict.found_run());
        let first = match run.as_ref().map(self.spell.unwrap_or(Question::command)) {
            Some(_) if is_of_library(self.verdict) => {
 "try a repair: add --trace run.jsonl, then quorate replay run.jsonl --node COMMAND\n".into()
}
Some(command) if is_verbose || command.len() <= COMMAND_MAX => {
                format!("this run:  {command}\n")
            }
            Some(_) if self.spell.is_none() => {
                "change it: add --trace run.toml, edit that file, then quorate run run.toml\n"
                    .into()
            }
            _ => String::new(),
        };
        format!("{first}reproduce: {}", self.reproduce)
    }
}

/// Returns a line of a verdict with its indent. Long text is wrapped, but a command is not.
pub fn wrapped_line(line: &Line) -> String {
    match line.label {
        "" => format!("  {line}"),
        label => hanging(&format!("  {label:<10}  "), &line.text).trim_end().into(),
    }
}

/// Returns true if a verdict is about a library. Its runs are listed, and not drawn.
fn is_of_library(verdict: &Verdict) -> bool {
    verdict.asked.capabilities.origin == Origin::Library
}

/// Returns the exit code of a verdict, given what its question expects.
pub fn exit_code(verdict: &Verdict) -> u8 {
    match (
        verdict.asked.question.labels.expect,
        verdict.violation().map(|judged| judged.required.class),
    ) {
        _ if matches!(verdict.outcome, Outcome::Inconclusive | Outcome::NotTested) => {
            exit::INCONCLUSIVE
        }
        // A counterexample is known, and only a rule that nobody has declared excludes it.
        (Some(Expect::Holds), None) if !verdict.extent.only_if.is_empty() => exit::NOT_AS_EXPECTED,
        (None | Some(Expect::Holds), None) | (Some(Expect::Violated), Some(_)) => exit::AS_EXPECTED,
        (Some(_), _) => exit::NOT_AS_EXPECTED,
        (None, Some(RequirementClass::Safety)) => exit::SAFETY,
        (None, Some(RequirementClass::Validity)) => exit::VALIDITY,
        (None, Some(_)) => exit::TERMINATION,
    }
}

/// Draws the run of a verdict: all of it, or what leads to its violation. A mere example is drawn
/// only with `is_whole`.
pub fn picture(verdict: &Verdict, options: &TextOptions, is_whole: bool) -> Option<String> {
    let (trace, Question { method, search, .. }) = (verdict.trace()?, &verdict.asked.question);
    match verdict.violation() {
        violation if is_of_library(verdict) => {
            let events = if is_whole || violation.is_some() { usize::MAX } else { LISTED_MAX };
            Some(quorate_diagram::listing(trace, options.width, events, is_whole))
        }
        _ if is_whole => Some(
            quorate_diagram::text(trace, options) + "\n" + &quorate_diagram::table(trace, options),
        ),
        Some(violation) => {
            Some(quorate_diagram::counterexample(trace, violation.required.name, options))
        }
        // A run that stays undecided has no milestones.
        None if search.undecided.is_some() => Some(quorate_diagram::text(trace, options)),
        None if *method == Method::Run || search.weakest_bound => {
            Some(quorate_diagram::overview(trace, options))
        }
        None => None,
    }
}

/// Draws the runs that reach what the protocol says can happen, unless they only guard a proof.
fn reached(verdict: &Verdict, options: &TextOptions, is_verbose: bool) -> Vec<String> {
    let drawn = verdict.notes.iter().filter_map(|note| match note {
        Note::Reached { name, trace, .. } if is_verbose || verdict.requirements.len() == 1 => {
            Some(quorate_diagram::counterexample(trace.as_ref()?, name, options))
        }
        _ => None,
    });
    drawn.collect()
}

/// Lists the code and the changes of each step of a counterexample, for a protocol on a network
/// that has a problem or code of its own. The values that a violated predicate reads follow, unless
/// the line `shown` has them.
pub fn steps(verdict: &Verdict, width: usize) -> Option<String> {
    let (trace, asked) = (verdict.trace()?, &verdict.asked);
    let (time, name) = (trace.header.time.as_ref()?, verdict.violation()?.required.name);
    let is_own = asked.descriptor.has_own_problem || !asked.code_points.is_empty();
    if !is_own || asked.descriptor.in_rounds || is_of_library(verdict) {
        return None;
    }
    let judged = trace.footer.requirements.iter().find(|judged| judged.name == name)?;
    let caption = match (judged.class, time.plan.cycle_start) {
        (Some(RequirementClass::Response), Some(_)) => {
            format!("The second condition of {name} stays false in the loop. At its end it reads:")
        }
        (Some(RequirementClass::Persistence), Some(_)) => {
            format!("{name} is false in each pass of the loop. At its end it reads:")
        }
        _ => format!("At the end, {name} reads:"),
    };
    let is_wanted = judged.class.is_some_and(RequirementClass::is_liveness)
        || judged.because.contains("(see -v)");
    let property = asked.properties.iter().find(|property| property.name == name && is_wanted);
    let predicate = property.and_then(|property| property.reads()).map(|reads| ShownPredicate {
        caption: &caption,
        fields: reads.fields.as_deref(),
        processes: if reads.other_processes { &[] } else { &judged.witnesses },
    });
    Some(quorate_diagram::code_listing(trace, predicate, width))
}

/// Returns the plot that `--plot` asks for, as SVG.
pub(crate) fn plot(verdict: &Verdict) -> Option<String> {
    let sweep = verdict.statistics.sweep.as_ref().map(sweep::distributions);
    sweep.map(|all| quorate_diagram::plot::histogram_svg(&all)).or_else(|| {
        let all = verdict.statistics.all_sizes.as_ref().filter(|all| !all.grid.is_empty())?;
        let code = Question { subject: verdict.asked.explicit().subject, ..Question::default() };
        let of = if all.is_of_quorums { "The quorums of " } else { "" };
        Some(sizes_plot::svg(&format!("{of}{code}"), &all.grid))
    })
}

/// Says what each process proposed and decided, and when, and what the run has cost.
fn processes(run: &Run) -> String {
    let (proposed, decided, silent) = match run.experiment.descriptor.problem {
        "multicast" => ("multicast", "", "delivered nothing"),
        "failure-detection" => ("was given", "", "suspected nobody"),
        "leader-election" => ("was given", "", "follows nobody"),
        "replicated-log" => ("requested", "", "learned nothing"),
        _ => ("proposed", "decided ", "did not decide"),
    };
    let output = |one: &ProcessSummary| match (&one.output, one.further_outputs) {
        (Some((value, at)), 0) => format!("{decided}{value} {}", at.phrase()),
        (Some((value, at)), more) => format!("{decided}{value} {}, and {more} more", at.phrase()),
        _ if one.fault == Some(Fault::Traitor) => "(a traitor)".into(),
        _ => silent.into(),
    };
    let input = |one: &ProcessSummary| {
        one.input.as_ref().map(|input| format!("{proposed} {input}")).unwrap_or_default()
    };
    let width = run.processes.iter().map(|one| input(one).len()).max().unwrap_or(0).clamp(14, 24);
    let (mut out, mut rest) = (String::new(), BTreeMap::<String, usize>::new());
    let ids = (0..run.processes.len().min(PROCESSES_MAX) as u16).map(Process);
    let names = Vec::from_iter(ids.map(|who| run.experiment.names.process(who)));
    let name_width = names.iter().map(|name| name.chars().count()).fold(5, usize::max);
    for (name, one) in names.iter().zip(&run.processes) {
        let fault = match one.fault {
            Some(Fault::Crash) => "  (crashed)",
            Some(Fault::Omission) => "  (loses messages)",
            Some(Fault::Flip) => "  (hit by a flipped bit)",
            _ => "",
        };
        let leads = one.leads.as_ref().map(|text| format!("  ({text})")).unwrap_or_default();
        out +=
            &format!("  {name:name_width$} {:<width$} {}{fault}{leads}\n", input(one), output(one));
    }
    run.processes
        .iter()
        .skip(PROCESSES_MAX)
        .for_each(|one| *rest.entry(output(one)).or_default() += 1);
    out.extend(rest.iter().take(8).map(|(what, count)| format!("  {count} more {what}\n")));
    format!("{out}\ncost: {}", details::cost(run.cost, run.formula))
}
