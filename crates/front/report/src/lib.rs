//! Shows a verdict: the answer, what it covers, one picture, and how to repeat it.
//!
//! A clean verdict about many runs is short, unless the user asks for more. Any other verdict has
//! all its lines and notes, because the reader must then find out what has happened.

mod details;
pub mod failure;
pub mod saved_run;
mod short;
mod sizes_plot;
mod sweep;
pub mod trace_files;

use std::collections::BTreeMap;
use std::path::PathBuf;

use quorate::capabilities::Origin;
use quorate::question::{Expect, Keyword as _};
use quorate::verdict::{Line, Note, Topic};
use quorate::{Fault, Method, Outcome, ProcessSummary, Question, Run, Verdict};
use quorate_diagram::{ShownPredicate, TextOptions};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Process, RequirementClass};
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::write;
use quorate_terminal::output::{OutputArgs, OutputFormat, colour, coloured, print};
use quorate_terminal::text::{hanging, printable};
use quorate_trace::{EventKind, Trace};
use serde_json::{Value as Json, json};

use crate::failure::Failure;
use crate::short::{LINES_MAX, ShortVerdict};
use crate::trace_files::outputs;

/// The longest command of a run that is printed without `-v`, in bytes.
const COMMAND_MAX: usize = 160;
/// The most processes that get a line of their own.
const PROCESSES_MAX: usize = 24;

/// The length from which a state may be missing in the line `shown`. The monitor that writes that
/// line allows 120 characters, but also counts the invisible marks around values.
const STATE_LINE_MAX: usize = 100;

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

/// An answer that is ready to be written and printed.
#[derive(Debug)]
pub struct Rendered {
    files: Vec<(PathBuf, Vec<u8>)>,
    text: String,
    exit_code: u8,
}

impl Rendered {
    /// Writes the files, prints the text, and returns the exit code.
    ///
    /// # Errors
    /// If a file or standard output cannot be written.
    pub fn present(&self) -> Result<u8, Failure> {
        self.files.iter().try_for_each(|(path, bytes)| write(path, bytes))?;
        print(&self.text)?;
        Ok(self.exit_code)
    }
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
        self.render(output)?.present()
    }

    /// Does the part of [`Self::present`] that takes long for a long run, and changes nothing.
    ///
    /// # Errors
    /// If a file would be too large.
    pub fn render(&self, output: &OutputArgs) -> Result<Rendered, Failure> {
        let files = outputs(self.verdict, output)?;
        let wrote = Vec::from_iter(files.iter().map(|(path, _)| path.display().to_string()));
        let exit_code = exit_code(self.verdict);
        if output.format == OutputFormat::Json {
            let mut json = self.json();
            if !wrote.is_empty() {
                json["wrote"] = wrote.into();
            }
            return Ok(Rendered { files, text: format!("{json}\n"), exit_code });
        }

        let wants_run = output.svg.is_some() || output.html.is_some() || output.trace.is_some();
        let mut on_files = Vec::new();
        if !output.quiet && !wrote.is_empty() {
            on_files.push(format!("wrote {}", wrote.join(", ")));
        }
        if !output.quiet && wants_run && self.verdict.run.is_none() {
            on_files.push("wrote no file of a run, because no counterexample was found".into());
        }
        if wants_run && wrote.is_empty() && self.verdict.run.is_some() {
            on_files.push("wrote no file of the run, because it is too long".into());
        }

        let mut text = self.text_within(output, colour(), LINES_MAX - on_files.len());
        for line in on_files {
            text += &format!("{}\n", printable(&line));
        }
        Ok(Rendered { files, text, exit_code })
    }

    /// Returns the verdict alone, without a picture or a file.
    pub fn brief(&self, format: OutputFormat) -> Rendered {
        let text = match format {
            OutputFormat::Json => format!("{}\n", self.json()),
            OutputFormat::Text => {
                self.text(&OutputArgs { quiet: true, ..OutputArgs::default() }, colour())
            }
        };
        Rendered { files: Vec::new(), text, exit_code: exit_code(self.verdict) }
    }

    /// Returns what `--format json` prints.
    pub fn json(&self) -> Json {
        let mut json = self.verdict.json();
        json["command"] = json!(self.command);
        json["reproduce"] = json!(self.reproduce);
        json["notes"] =
            self.verdict.notes.iter().map(Note::with_advice).chain(self.notes.clone()).collect();
        json
    }

    /// Returns the answer as the text that is printed.
    pub fn text(&self, output: &OutputArgs, colour: bool) -> String {
        self.text_within(output, colour, LINES_MAX)
    }

    /// Returns the text of the answer, which has at most `lines_max` lines if it is a short one.
    fn text_within(&self, output: &OutputArgs, colour: bool, lines_max: usize) -> String {
        // The colours of a user's text could not be told from ours, so such an answer has none.
        let plain = self.compose(output, false, lines_max);
        match printable(&plain) {
            shown if colour && shown == plain => self.compose(output, true, lines_max),
            shown => shown.into_owned(),
        }
    }

    fn compose(&self, output: &OutputArgs, colour: bool, lines_max: usize) -> String {
        let verdict = self.verdict;
        let outcome = verdict.leading_outcome();
        let mut head = vec![coloured(outcome.word(), outcome, colour) + &verdict.headline()];
        let mut paragraphs = Vec::new();

        if self.is_short() && !output.verbose {
            let short = ShortVerdict {
                verdict,
                further_notes: &self.notes,
                spell: self.spell.unwrap_or(Question::command),
                verbose_switch: if self.spell.is_some() { "verbose=True" } else { "-v" },
            };
            let room = lines_max - head.len();
            head.extend(if output.quiet { short.quiet_lines(room) } else { short.lines(room) });
        } else if output.quiet {
            head.extend(self.lines(|line| line.is_essential));
            for note in &verdict.notes {
                // Without this note, nothing would say why the verdict is inconclusive.
                if verdict.outcome == Outcome::Inconclusive && note.is_refusal() {
                    paragraphs.push(note.with_advice());
                }
            }
        } else {
            head.extend(self.lines(|_| true));
            let notes = verdict.notes.iter().filter(|note| output.verbose || !note.is_detail());
            let (causes, remarks): (Vec<_>, Vec<_>) = notes.partition(|note| note.is_cause());
            head.extend(causes.iter().map(|cause| format!("  {}", cause.with_advice())));

            paragraphs = pictures_and_tables(verdict, colour, output.verbose);
            let remarks = remarks.into_iter().map(Note::with_advice).chain(self.notes.clone());
            paragraphs.push(Vec::from_iter(remarks).join("\n"));
            if !verdict.is_clean() {
                paragraphs.push(self.commands(output.verbose));
            }
        }

        paragraphs.insert(0, head.join("\n"));
        let trimmed = paragraphs.iter().map(|text| text.trim_matches('\n'));
        Vec::from_iter(trimmed.filter(|text| !text.is_empty())).join("\n\n") + "\n"
    }

    /// Returns true for a clean verdict, unless the user has asked for a run or a table. That is
    /// the answer then, and no detail.
    fn is_short(&self) -> bool {
        let verdict = self.verdict;
        let question = &verdict.asked.question;
        let asks_for_run = question.method == Method::Run
            || question.search.undecided.is_some()
            || only_asks_what_is_reachable(verdict);
        verdict.is_clean() && !asks_for_run && verdict.statistics.probabilities.is_none()
    }

    /// Returns the title of the scenario and the lines of the verdict that are wanted, in full.
    fn lines(&self, is_wanted: fn(&Line) -> bool) -> Vec<String> {
        let title = &self.verdict.asked.question.labels.title;
        let mut lines = Vec::from_iter(title.iter().map(|title| format!("  {title}")));
        for mut line in self.verdict.lines().into_iter().filter(is_wanted) {
            if let (Topic::Counterexample(index), Some(spell)) = (line.topic, self.spell) {
                line.text = spell(&self.verdict.extent.only_if[index].question);
            }
            lines.push(wrapped_line(&line));
        }
        lines
    }

    /// Says how to get at the run, and ends with the line that reproduces the verdict.
    fn commands(&self, is_verbose: bool) -> String {
        let run = self.verdict.violation().and_then(|_| self.verdict.found_run());
        let first = match run.as_ref().map(self.spell.unwrap_or(Question::command)) {
            Some(_) if is_of_library(self.verdict) => {
                "try a repair: add --trace run.jsonl, then quorate replay run.jsonl --node \
                 COMMAND\n"
                    .into()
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

/// Returns the paragraphs between the lines of a verdict and its notes.
fn pictures_and_tables(verdict: &Verdict, colour: bool, is_verbose: bool) -> Vec<String> {
    let options = TextOptions { colour, framed: false, ..TextOptions::default() };
    let statistics = &verdict.statistics;
    let mut paragraphs = Vec::new();

    paragraphs.extend(picture(verdict, &options, is_verbose));
    paragraphs.extend(steps(verdict, options.width));
    if is_verbose || only_asks_what_is_reachable(verdict) {
        paragraphs.extend(reached(verdict, &options));
    }
    if let Some(run) = &verdict.run
        && verdict.asked.question.method == Method::Run
        && !is_of_library(verdict)
    {
        paragraphs.push(processes(run));
    }
    if is_verbose {
        paragraphs.push(details::requirements(verdict, colour));
    }

    if let Some(swept) = &statistics.sweep
        && (is_verbose || verdict.outcome != Outcome::Violated)
    {
        // A library never finishes, so its runs have no duration, and only the counts are shown.
        let kept = if is_of_library(verdict) { 1 } else { usize::MAX };
        paragraphs.extend(sweep::paragraphs(swept, &options, is_verbose).into_iter().take(kept));
    }
    if let Some(proof) = &statistics.all_sizes
        && (is_verbose || verdict.asked.question.is_about_all_sizes())
    {
        paragraphs.push(details::proof(&proof.lemmas, is_verbose));
    }
    if let Some(probabilities) = &statistics.probabilities {
        paragraphs.push(details::probabilities(probabilities));
    }

    if is_verbose {
        paragraphs.push(details::work(verdict));
        paragraphs.push(details::ledger(verdict));
    }
    paragraphs
}

/// Returns true if a protocol requires nothing but that some state can be reached, and it can. The
/// only requirement that is judged is then that no handler fails.
fn only_asks_what_is_reachable(verdict: &Verdict) -> bool {
    let is_reached = |note: &Note| matches!(note, Note::Reached { .. });
    verdict.requirements.len() == 1 && verdict.notes.iter().any(is_reached)
}

/// Returns a line of a verdict with its indent. Long text is wrapped, but a command is not.
pub fn wrapped_line(line: &Line) -> String {
    match line.topic {
        Topic::Counterexample(_) => format!("  {line}"),
        _ => hanging(&format!("  {:<10}  ", line.label), &line.text).trim_end().into(),
    }
}

/// Returns true if a verdict is about a library. Its runs are listed, and not drawn.
fn is_of_library(verdict: &Verdict) -> bool {
    verdict.asked.capabilities.origin == Origin::Library
}

/// Returns the exit code of a verdict, given what its question expects.
pub fn exit_code(verdict: &Verdict) -> u8 {
    let expected = verdict.asked.question.labels.expect;
    if let Some(violation) = verdict.violation() {
        // Whoever expects a named requirement to be violated is not answered by an exception.
        let named = &verdict.asked.question.subject.require;
        let is_other = |name: &&str| is_no_panic(name) && !named.iter().any(|known| known == name);
        let is_unasked = !named.is_empty() && verdict.violated().iter().all(is_other);

        return match (expected, violation.required.class) {
            (Some(Expect::Violated), _) if !is_unasked => exit::AS_EXPECTED,
            (Some(_), _) => exit::NOT_AS_EXPECTED,
            (None, RequirementClass::Safety) => exit::SAFETY,
            (None, RequirementClass::Validity) => exit::VALIDITY,
            (None, _) => exit::TERMINATION,
        };
    }

    // The rest of a check that was cut short might have found a violation. A sweep may use up its
    // budget as planned.
    let is_cut_short = verdict.cut_short.is_some() && verdict.asked.task.is_check();
    match expected {
        _ if !verdict.is_clean() => exit::INCONCLUSIVE,
        None | Some(Expect::Holds) if verdict.extent.is_conditional() => exit::INCONCLUSIVE,
        Some(Expect::Holds) if is_cut_short => exit::INCONCLUSIVE,
        None | Some(Expect::Holds) => exit::AS_EXPECTED,
        Some(_) => exit::NOT_AS_EXPECTED,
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

/// Draws the runs that reach what the protocol says can happen.
fn reached(verdict: &Verdict, options: &TextOptions) -> Vec<String> {
    let drawn = verdict.notes.iter().filter_map(|note| match note {
        Note::Reached { name, trace, .. } => {
            Some(quorate_diagram::counterexample(trace.as_ref()?, name, options))
        }
        _ => None,
    });
    drawn.collect()
}

/// Lists the code and the changes of each step of a counterexample, for a protocol on a network
/// that has a problem or code of its own. The values that a violated predicate reads follow if the
/// line `shown` may lack them, as it does for liveness and for long states.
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
    let is_wanted =
        judged.class.is_some_and(RequirementClass::is_liveness) || has_long_state(trace);
    let property = asked.properties.iter().find(|property| property.name == name && is_wanted);

    // An invariant over outputs reads no variable that could be shown.
    let reads = property.and_then(|property| property.reads());
    let reads = reads.filter(|reads| reads.fields.as_ref().is_none_or(|names| !names.is_empty()));
    let predicate = reads.map(|reads| ShownPredicate {
        caption: &caption,
        fields: reads.fields.as_deref(),
        processes: if reads.other_processes { &[] } else { &judged.witnesses },
    });
    Some(quorate_diagram::code_listing(trace, predicate, width))
}

/// Returns true if the state of some process in a run is too long for one line.
fn has_long_state(trace: &Trace) -> bool {
    trace.events.iter().any(|event| {
        let EventKind::State { fields, .. } = &event.kind else { return false };
        let length = |(name, value): &(String, String)| format!("{name} = {value}, ").len();
        fields.iter().map(length).sum::<usize>() > STATE_LINE_MAX
    })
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
