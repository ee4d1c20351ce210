//! Gives values and processes their names when a text about a run is finished.

use quorate_kernel::{Process, Value, split_values};

/// The names that a question gives to values and processes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Names {
    /// The names of the values that may be proposed, such as `retreat` and `attack`, in order.
    pub values: Vec<String>,
    /// The names of the first processes, such as `C` and `L1`. The others keep their ids.
    pub processes: Vec<String>,
}

impl Names {
    /// Returns the name of a value, or its number if it has none.
    pub fn of(&self, value: Value) -> String {
        self.values.get(usize::from(value.0)).cloned().unwrap_or_else(|| value.to_string())
    }

    /// Returns the name of a process, or its id if it has none.
    pub fn process(&self, who: Process) -> String {
        self.processes.get(who.index()).cloned().unwrap_or_else(|| who.to_string())
    }

    /// Returns the names of some processes for a sentence, as in `p0, p1 and p2`.
    pub fn list(&self, processes: impl IntoIterator<Item = Process>) -> String {
        let mut names = Vec::from_iter(processes.into_iter().map(|who| self.process(who)));
        let last = names.pop().unwrap_or_default();
        if names.is_empty() { last } else { format!("{} and {last}", names.join(", ")) }
    }

    /// Finishes a text of a protocol or a requirement, in which values are [marked](Value::marked).
    pub fn text(&self, marked: &str) -> String {
        let name = |(value, words): (Option<Value>, &str)| {
            value.map(|value| self.of(value)).unwrap_or_default() + words
        };
        split_values(&self.with_processes(marked)).map(name).collect()
    }

    /// Writes the names of the processes into a text whose values are still marked.
    ///
    /// The author of a label or a sentence writes a process as its id. Data that looks like an id
    /// cannot be mistaken for one, since a value has no name yet and a string is in quotes.
    pub(crate) fn with_processes(&self, marked: &str) -> String {
        if self.processes.is_empty() {
            return marked.into();
        }
        let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
        let (mut text, mut is_quoted, mut is_escaped) = (String::new(), false, false);
        for piece in marked.split_inclusive(is_separator) {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let id = word.strip_prefix('p').and_then(|number| number.parse().ok()).map(Process);
            match id.filter(|id| !is_quoted && id.to_string() == word) {
                Some(who) => text += &(self.process(who) + separator),
                None => text += piece,
            }
            is_escaped &= word.is_empty();
            is_quoted ^= separator == "\"" && !is_escaped;
            is_escaped = separator == "\\" && !is_escaped;
        }
        text
    }
}
