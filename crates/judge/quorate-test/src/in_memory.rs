//! Judges a history that a program hands over piece by piece, without printing anything.

use quorate_history::{Limits, StopReason};
use quorate_terminal::command_error::CommandError;

use crate::budget::guarded;
use crate::judge::args::JudgeOptions;
use crate::judge::check;
use crate::judge::history_files::NotJudged;
use crate::judge::report::HistoryReport;

/// The name of the history in a report.
const NAME: &str = "history";

/// The report of `judge`, in each of its forms.
#[derive(Clone, Debug)]
pub struct Judgement {
    /// The report as text, without colours.
    pub text: String,
    /// The report as the JSON object that `--format json` prints.
    pub json: serde_json::Value,
    /// The picture of the first violation as SVG, if there is one.
    pub svg: Option<String>,
}

/// The text of a history, as far as it has been handed over.
#[derive(Debug)]
pub struct PendingHistory {
    options: JudgeOptions,
    limits: Limits,
    /// The text, or the limit that was reached before its end. A part is never judged.
    text: Result<String, StopReason>,
}

impl PendingHistory {
    /// Begins an empty history. The budget counts from this call.
    ///
    /// # Errors
    /// If a limit is invalid.
    pub fn new(options: JudgeOptions) -> Result<Self, CommandError> {
        Ok(Self { limits: options.limits()?, options, text: Ok(String::new()) })
    }

    /// Adds lines. Returns false if a limit has been reached, so that no more are needed.
    pub fn add(&mut self, lines: &str) -> bool {
        if let Some(why) = self.limits.reached() {
            self.text = Err(why);
        }
        self.text.as_mut().map(|text| text.push_str(lines)).is_ok()
    }

    /// Judges the history.
    ///
    /// # Errors
    /// If an option is invalid, or the text is no history.
    pub fn judge(self) -> Result<Judgement, CommandError> {
        let Self { options, limits, text } = self;
        options.query(limits)?;
        let checked = match text {
            Ok(text) => guarded(limits, move || check(&options, limits, NAME, text.as_bytes()))
                .unwrap_or_else(|why| Err(NotJudged::Unfinished(why))),
            Err(why) => Err(NotJudged::Unread(why)),
        };

        let mut report = HistoryReport::default();
        report.add(NAME, checked)?;
        Ok(Judgement { text: report.text(false, false), json: report.json(), svg: report.svg() })
    }
}
