//! Recognises a name or a file that is meant for another command, and says which command takes it.

use std::path::Path;

use quorate::Catalogue;
use quorate_course::vocabulary::Name;
use quorate_files::has_ending;
use quorate_terminal::text::quoted;

use crate::failure::Failure;

/// The libraries that README names, which a reader may take for built-in protocols.
const LIBRARIES: [&str; 6] = ["etcd", "etcd-raft", "raft-rs", "omnipaxos", "pysyncobj", "cowsql"];

pub(crate) fn is_history(file: &str) -> bool {
    has_ending(file, ".jsonl") || has_ending(file, ".edn")
}

/// Refuses a file that a question cannot be about, a file whose `.py` was left out, and the name
/// of a library.
///
/// # Errors
/// If the word is one of those. The error names the commands that take the file.
pub(crate) fn refuse_other_file(catalogue: &Catalogue, word: &str) -> Result<(), Failure> {
    if [".tla", ".cfg", ".pml", ".qnt", ".als"].iter().any(|ending| has_ending(word, ending)) {
        return Err(Failure::usage(format!(
            "{word} is for another model checker. Quorate checks designs in Python, and its book \
             has a page for users of TLA+. Try\n  quorate new --design my_design.py"
        )));
    }
    if LIBRARIES.contains(&&*word.to_lowercase()) && !Path::new(&format!("{word}.py")).is_file() {
        return Err(Failure::usage(format!(
            "{word} is not built in. A library is checked through an adapter, such as those in \
             examples/libraries, and a running system by its history. Try\n  quorate new --adapter \
             node.py\n  quorate judge HISTORY"
        )));
    }
    if word == "-" {
        return Err(Failure::usage(
            "this command does not read standard input. Try\n  quorate check PROTOCOL\n  quorate judge HISTORY",
        ));
    }
    let python = format!("{word}.py");
    let is_unknown = catalogue.find(word).is_none() && commands_for(catalogue, word).is_none();
    let (file, what) = if is_history(word) {
        (word, "is no protocol")
    } else if is_unknown && Path::new(&python).is_file() {
        (&*python, "is not built in")
    } else {
        return Ok(());
    };
    let commands = commands_for(catalogue, file).unwrap_or_default();
    Err(Failure::usage(format!("{word} {what}. Try{commands}")))
}

/// Returns the commands that take a name or a file, each on a line of its own.
pub(crate) fn commands_for(catalogue: &Catalogue, word: &str) -> Option<String> {
    let commands = match word.to_lowercase().rsplit_once('.').map(|(_, ending)| ending) {
        Some("py" | "toml") => vec![format!("check {}", quoted(word))],
        Some("jsonl" | "edn") => {
            ["judge", "replay"].map(|command| format!("{command} {}", quoted(word))).into()
        }
        _ => Name::new(catalogue, word).commands(),
    };
    let lines = commands.iter().map(|command| format!("\n  quorate {command}"));
    (!commands.is_empty()).then(|| lines.collect())
}
