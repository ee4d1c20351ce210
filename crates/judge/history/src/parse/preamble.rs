//! The lines that people and programs put above a history: comments and banners.

use quorate_files::excerpt;

use super::HistoryFormat;
use crate::event::HistoryError;

fn is_comment(line: &str) -> bool {
    let line = line.trim_start();
    // In EDN, `#` also begins a value that is discarded, or the tag of a record.
    let is_edn = HistoryFormat::of(line) == HistoryFormat::Edn
        || (line.starts_with("#_") && !line.starts_with("#__"));
    !is_edn && (line.starts_with(['#', ';']) || line.starts_with("//"))
}

/// Returns true if a text begins with a comment or an empty line, which need not be complete.
pub(super) fn begins_with_comment(text: &str) -> bool {
    text.lines().next().is_none_or(|line| line.trim().is_empty() || is_comment(line))
}

/// Empties the comment lines that begin at `start`, and returns the offset of what follows them.
/// Their line feeds stay, so that every other line keeps its number.
pub(super) fn remove_comments(text: &mut String, start: usize) -> usize {
    let lines = text[start..].split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let comments = lines.take_while(|line| begins_with_comment(line));
    let (count, bytes) =
        comments.fold((0, 0), |(count, bytes), line| (count + 1, bytes + line.len()));
    text.replace_range(start..start + bytes, &"\n".repeat(count));
    start + count
}

/// Returns the error for a text that is no log of Jepsen, if a history in another format begins
/// further down. The lines before it are not skipped, because they may be damaged events.
pub(super) fn banner(text: &str) -> Option<HistoryError> {
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
    let (first, banner) = lines.next()?;
    let (start, _) = lines.find(|(_, line)| {
        HistoryFormat::of(line) != HistoryFormat::JepsenLog || line.trim() == "["
    })?;
    let message = format!(
        "this line is not an event: {}. If the history begins in line {start}, delete the lines \
        above it, or begin them with #",
        excerpt(banner.trim())
    );
    Some(HistoryError { line: first, column: None, message })
}
