//! Fits a clean verdict into six lines, or as few more as it needs.
//!
//! Like a test runner, Quorate prints little for a success. Each fact about the verdict becomes a
//! *row*, and the rows compete for the five lines below the first. A row that could change the
//! reader's decision is always shown, even if the verdict then has more lines. The closing line
//! *mentions* other rows that do not fit in a few words. `-v` and the JSON always have everything.

use quorate::verdict::{Line, Note, Topic, Weight, abridged};
use quorate::{Outcome, Question, Verdict};
use quorate_terminal::text::plural;

use crate::sweep;

/// The most lines of a clean verdict, with its first, unless rows that are always shown need more.
pub(crate) const LINES_MAX: usize = 6;
/// The most characters of a line. Only a command or a single long word can exceed it.
const WIDTH: usize = 100;
/// The indent of a note, and of the text after a label.
const NOTE_INDENT: &str = "  ";
const TEXT_INDENT: &str = "              ";

/// The order in which rows get their lines. What limits the verdict comes before what it covers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Rank {
    /// A bound, a restriction, or an assumption that the proof is known to need.
    Limit,
    /// A requirement that is not proved, or work that was left undone.
    Unproved,
    /// The faults, the timing and the links.
    Model,
    /// A note or an assumption that could change the reader's decision.
    Caveat,
    /// What is proved or measured, if the first line does not say it.
    Result,
    /// The requirements that were left out.
    Unasked,
    /// Any other assumption.
    Assumption,
    /// Anything else, which only fills lines that are left.
    Extra,
}

/// The last rank whose rows are always shown.
const LAST_ALWAYS_SHOWN: Rank = Rank::Caveat;

/// One fact about the verdict.
struct Row {
    rank: Rank,
    /// The lines of the whole text.
    whole: Vec<String>,
    /// The lines of the shortest text that is still true.
    brief: Vec<String>,
    /// The words by which the closing line names the row, if the reader must know of it.
    mention: Option<String>,
    /// The lines that the row has been given. There are none if it is left out.
    shown: Vec<String>,
}

impl Row {
    fn new(rank: Rank, whole: Vec<String>, brief: Vec<String>) -> Self {
        Self { rank, whole, brief, mention: None, shown: Vec::new() }
    }

    fn of_line(rank: Rank, line: &Line) -> Self {
        Self::new(rank, labelled(line.label, &line.text), labelled(line.label, &line.brief))
    }

    /// Creates a row that has only one form.
    fn fixed(rank: Rank, lines: Vec<String>) -> Self {
        Self::new(rank, lines.clone(), lines)
    }

    fn mentioned_as(self, mention: impl Into<String>) -> Self {
        Self { mention: Some(mention.into()), ..self }
    }
}

/// What a short verdict is made of, besides its first line.
pub(crate) struct ShortVerdict<'v> {
    pub(crate) verdict: &'v Verdict,
    /// The notes that a front end adds to those of the verdict. Each is taken for a caveat.
    pub(crate) further_notes: &'v [String],
    /// Writes a question as the user would type it.
    pub(crate) spell: fn(&Question) -> String,
    /// What the user must add to get everything, such as `-v`.
    pub(crate) verbose_switch: &'static str,
}

impl ShortVerdict<'_> {
    /// Returns lines that fit `room` if they can. The last says what is left out, and where it is.
    pub(crate) fn lines(&self, room: usize) -> Vec<String> {
        let mut rows = self.rows(&self.verdict.lines());
        rows.extend(self.note_rows());
        allot(&mut rows, room.saturating_sub(1));

        let mut mentions: Vec<&str> = Vec::new();
        let mut left_out = Vec::from_iter(rows.iter().filter(|row| row.shown.is_empty()));
        // That code was not exercised never displaces a row, so it is mentioned early instead.
        left_out.sort_by_key(|row| if row.rank == Rank::Extra { Rank::Model } else { row.rank });
        for mention in left_out.iter().filter_map(|row| row.mention.as_deref()) {
            if !mentions.contains(&mention) {
                mentions.push(mention);
            }
        }

        let has_lemmas =
            self.verdict.statistics.all_sizes.iter().any(|proof| !proof.lemmas.is_empty());
        let what = if has_lemmas { "the proof" } else { "details" };
        let mut closing = format!("Add {} for {what}", self.verbose_switch);
        if !mentions.is_empty() {
            closing += if has_lemmas { ", and for: " } else { ": " };
            closing += &abridged(&mentions, ", ", WIDTH - closing.len() - 1);
        }

        let mut lines = Vec::from_iter(rows.iter().flat_map(|row| row.shown.clone()));
        lines.push(closing + ".");
        lines
    }

    /// Returns the lines for `-q`: only those without which the first could mislead.
    pub(crate) fn quiet_lines(&self, room: usize) -> Vec<String> {
        let mut essential = self.verdict.lines();
        essential.retain(|line| line.is_essential);
        let mut rows = self.rows(&essential);

        // No closing line could mention the assumptions, so they are always shown.
        for row in &mut rows {
            if row.rank == Rank::Assumption {
                row.rank = LAST_ALWAYS_SHOWN;
            }
        }
        allot(&mut rows, room);
        rows.into_iter().flat_map(|row| row.shown).collect()
    }

    /// Turns the lines of the verdict into rows, in the order in which they are printed.
    fn rows(&self, lines: &[Line]) -> Vec<Row> {
        let verdict = self.verdict;
        let extent = &verdict.extent;
        let mut rows = Vec::new();
        if let Some(title) = &verdict.asked.question.labels.title {
            rows.push(Row::fixed(Rank::Extra, wrapped(NOTE_INDENT, NOTE_INDENT, title)));
        }

        for (index, line) in lines.iter().enumerate() {
            let is_first_of_topic =
                lines[..index].iter().all(|earlier| earlier.topic != line.topic);
            rows.push(match line.topic {
                Topic::Bounds => Row::of_line(Rank::Limit, line),
                Topic::Restrictions => Row::of_line(Rank::Limit, line),
                Topic::OnlyIf => self.only_if_row(line, is_first_of_topic),
                Topic::Isolation | Topic::Acceptance => Row::of_line(Rank::Limit, line),
                Topic::Termination => Row::of_line(Rank::Limit, line),
                Topic::Claim => Row::of_line(Rank::Limit, line),
                Topic::CutShort => Row::of_line(Rank::Unproved, line),
                Topic::Requirements(outcome) if is_first_of_topic => {
                    self.requirements_row(outcome, lines)
                }
                Topic::Model => Row::fixed(Rank::Model, labelled(line.label, &line.brief)),
                Topic::Unchanged => Row::of_line(Rank::Caveat, line),
                Topic::Assumptions => {
                    let mut listed = extent.assumes.clone();
                    listed.retain(|assumed| {
                        !assumed.is_usually_false() && !assumed.is_condition_of_termination()
                    });
                    if listed.iter().any(|assumed| extent.always_shows(assumed)) {
                        Row::of_line(Rank::Caveat, line)
                    } else {
                        Row::of_line(Rank::Assumption, line)
                            .mentioned_as(plural(listed.len() as u128, "assumption"))
                    }
                }
                Topic::Uncovered => self.uncovered_row(line),
                Topic::Unbounded => Row::of_line(Rank::Extra, line),
                _ => continue,
            });
        }
        rows
    }

    /// Returns the row of an assumption that a proof needs. Only the first such row has the command
    /// that shows the counterexample.
    fn only_if_row(&self, line: &Line, is_first: bool) -> Row {
        let brief = labelled(line.label, &line.brief);
        let mut whole = brief.clone();
        if is_first {
            let command = (self.spell)(&self.verdict.extent.only_if[0].question);
            whole = labelled(line.label, &line.text);
            whole.push(format!("{TEXT_INDENT}{command}"));
        }
        Row::new(Rank::Limit, whole, brief)
    }

    /// Returns one row for all requirements with this outcome. In `lines`, they have a line for
    /// each reason.
    fn requirements_row(&self, outcome: Outcome, lines: &[Line]) -> Row {
        let verdict = self.verdict;
        let names = verdict.names(outcome);

        let mut same = lines.iter().filter(|line| line.topic == Topic::Requirements(outcome));
        let first = same.next().expect("the caller has found such a line");
        let mut row = match verdict.unproved_line() {
            Some(line) if outcome == Outcome::NoViolation => Row::of_line(Rank::Unproved, &line),
            _ if same.next().is_none() => Row::of_line(Rank::Unproved, first),
            _ => {
                let brief = abridged(&names, ", ", WIDTH - TEXT_INDENT.len());
                let whole = labelled(first.label, &names.join(", "));
                Row::new(Rank::Unproved, whole, labelled(first.label, &brief))
            }
        };

        match outcome {
            Outcome::Proved | Outcome::Holds if verdict.headline_names_requirements() => {
                row.rank = Rank::Extra;
                row
            }
            Outcome::Proved | Outcome::Holds => Row { rank: Rank::Result, ..row },
            _ => row,
        }
    }

    /// Returns the row of the code that no run has exercised. A long list is only counted.
    fn uncovered_row(&self, line: &Line) -> Row {
        let extent = &self.verdict.extent;
        let mention = match extent.idle_rules.len() {
            0 => "code not exercised".to_owned(),
            rules => format!("{} not exercised", plural(rules as u128, "rule")),
        };

        let lines = labelled(line.label, &line.text);
        let fitting = if lines.len() == 1 { lines } else { Vec::new() };
        Row::fixed(Rank::Extra, fitting).mentioned_as(mention)
    }

    /// Returns the rows of the notes, and of what a sweep has measured.
    fn note_rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        let mut notes = self.verdict.notes.clone();

        if let Some(swept) = &self.verdict.statistics.sweep {
            // A library never finishes, so its runs have no duration.
            if !crate::is_of_library(self.verdict) {
                rows.push(Row::fixed(Rank::Result, labelled("measured", &sweep::in_brief(swept))));
            }
            if swept.tally.broken > 0 {
                notes.push(Note::LateMessages(swept.tally.broken));
            }
        }

        for note in &notes {
            let statement = wrapped(NOTE_INDENT, NOTE_INDENT, &note.to_string());
            let whole = with_advice(&statement, note.advice());
            match note.weight() {
                Weight::Caveat => rows.push(Row::new(Rank::Caveat, whole, statement)),
                Weight::Unasked => {
                    let row = Row::new(Rank::Unasked, whole, statement);
                    rows.push(row.mentioned_as("requirements not checked"));
                }
                Weight::Remark => rows.push(Row::fixed(Rank::Extra, whole)),
                Weight::Background => {}
            }
        }
        for note in self.further_notes {
            let lines = wrapped(NOTE_INDENT, NOTE_INDENT, note);
            rows.push(Row::fixed(Rank::Caveat, lines));
        }
        rows
    }
}

/// Gives the rows `room` lines in all, or as many as those need that are always shown.
///
/// First each row that matters gets its brief form, by rank. Lines that are left then complete
/// those rows, and only after that go to the extras.
fn allot(rows: &mut [Row], mut room: usize) {
    let mut by_rank = Vec::from_iter(rows.iter_mut());
    by_rank.sort_by_key(|row| row.rank);
    let first_extra = by_rank.partition_point(|row| row.rank < Rank::Extra);
    let (important, extras) = by_rank.split_at_mut(first_extra);

    for row in &mut *important {
        if row.rank == Rank::Limit {
            row.brief.clone_from(&row.whole);
        }
        if row.rank <= LAST_ALWAYS_SHOWN || row.brief.len() <= room {
            room = room.saturating_sub(row.brief.len());
            row.shown.clone_from(&row.brief);
        }
    }

    for row in &mut *important {
        let is_worth_more = row.rank != Rank::Result && !row.shown.is_empty();
        if is_worth_more && row.whole.len() <= room + row.shown.len() {
            room = room + row.shown.len() - row.whole.len();
            row.shown.clone_from(&row.whole);
        }
    }

    // An extra such as "for any inputs" would claim too much if the model were missing.
    if important.iter().any(|row| row.shown.is_empty()) {
        return;
    }
    // Of the extras, those that would have to be mentioned come first.
    extras.sort_by_key(|row| row.mention.is_none());
    for row in extras {
        if row.brief.len() <= room {
            room -= row.brief.len();
            row.shown.clone_from(&row.brief);
        }
    }
}

/// Appends advice to the lines of a note. It may hold a command, so it is never wrapped.
fn with_advice(statement: &[String], advice: Option<String>) -> Vec<String> {
    let mut lines = statement.to_vec();
    let Some(advice) = advice else { return lines };
    match lines.last_mut() {
        Some(last) if last.chars().count() + 1 + advice.chars().count() <= WIDTH => {
            *last += &format!(" {advice}");
        }
        _ => lines.push(format!("{NOTE_INDENT}{advice}")),
    }
    lines
}

/// Wraps a text that follows a label.
fn labelled(label: &str, text: &str) -> Vec<String> {
    wrapped(&format!("  {label:<10}  "), TEXT_INDENT, text)
}

/// Breaks a text into lines between its words. `start` begins the first line, and `indent` the
/// rest.
fn wrapped(start: &str, indent: &str, text: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            None => lines.push(format!("{start}{word}")),
            Some(last) if last.chars().count() + 1 + word.chars().count() <= WIDTH => {
                *last += &format!(" {word}");
            }
            Some(_) => lines.push(format!("{indent}{word}")),
        }
    }
    lines
}
