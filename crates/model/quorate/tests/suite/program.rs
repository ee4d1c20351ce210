//! Runs `crate::PROGRAM`, and looks at what it said. The suites of all three programs share this.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value as Json;

/// What the program said, and how it ended.
#[derive(Debug)]
pub(crate) struct Said {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Said {
    /// The verdict that it printed as JSON; nothing else may stand on standard output.
    pub(crate) fn json(&self) -> Json {
        match serde_json::from_str(&self.out) {
            Ok(json) => json,
            Err(error) => panic!("{error} in {self:#?}"),
        }
    }

    /// The rest of the first line that begins like this.
    pub(crate) fn line(&self, begin: &str) -> Option<&str> {
        self.out.lines().find_map(|line| line.strip_prefix(begin)).map(str::trim)
    }
}

/// The name of the program.
fn name() -> &'static str {
    Path::new(crate::PROGRAM).file_stem().and_then(|name| name.to_str()).expect("it has a name")
}

/// Runs the program with these words.
pub(crate) fn words<S: AsRef<str>>(words: &[S]) -> Said {
    let out = Command::new(crate::PROGRAM)
        .args(words.iter().map(S::as_ref))
        .stdin(Stdio::null())
        .output()
        .expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    let code = out.status.code().expect("the program ends by itself");
    Said { code, out: text(out.stdout), err: text(out.stderr) }
}

/// Runs a command line, without the name of the program.
pub(crate) fn quorate(line: &str) -> Said {
    words(&split(line))
}

/// Runs a command line that the program printed, with the name of the program.
pub(crate) fn pasted(line: &str) -> Said {
    let parts = split(line);
    assert_eq!(parts.first().map(String::as_str), Some(name()), "{line}");
    words(&parts[1..])
}

/// Splits a command line as a shell would: blanks, single quotes, backslashes.
pub(crate) fn split(line: &str) -> Vec<String> {
    let mut parts = Vec::new();
    let mut part: Option<String> = None;
    let mut quoted = false;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            '\'' => {
                quoted = !quoted;
                part.get_or_insert_default();
            }
            '\\' if !quoted => part.get_or_insert_default().extend(chars.next()),
            c if c.is_whitespace() && !quoted => parts.extend(part.take()),
            c => {
                assert!(quoted || !";&|<>$`*?(){}~\"".contains(c), "{c:?} is not quoted: {line}");
                part.get_or_insert_default().push(c);
            }
        }
    }
    parts.extend(part);
    parts
}

/// An empty folder of this name.
pub(crate) fn folder(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).expect("a folder can be made");
    path
}

/// A file with this content.
pub(crate) fn file(folder: &Path, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = folder.join(name);
    std::fs::write(&path, content).expect("a file can be written");
    path.to_str().expect("paths here are UTF-8").to_string()
}

/// The names of a folder's files.
pub(crate) fn names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).expect("the folder is there");
    let names = entries.map(|e| e.expect("it can be listed").file_name());
    let mut names: Vec<String> = names.map(|n| n.to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

/// Nothing on standard output, one message on standard error, and this code.
pub(crate) fn refused(said: &Said, code: i32, what: &str) {
    assert_eq!(said.code, code, "{what}: {said:#?}");
    assert_eq!(said.out, "", "{what}");
    let err = &said.err;
    assert!(
        err.starts_with(&format!("{}: ", name())) || err.starts_with("error: "),
        "{what}: {err}"
    );
    assert!(err.ends_with('\n') && err.len() > 20, "{what}: {err}");
    for word in ["panicked", "defect", "RUST_BACKTRACE", "unwrap"] {
        assert!(!err.contains(word), "{what}: {err}");
    }
}

/// The most lines that `-h` may have: a large terminal shows them at once.
const SCREEN: usize = 45;

/// The commands, as the program lists them.
pub(crate) fn commands() -> Vec<String> {
    let said = quorate("--help").out;
    let list = said.split("Commands:").nth(1).and_then(|rest| rest.split("\n\n").next());
    let lines = list.expect("it lists its commands").lines();
    let names = lines.filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    names
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| *name != "help")
        .map(String::from)
        .collect()
}

/// The text that the program prints on a terminal of 80 columns.
fn narrow(line: &str) -> String {
    let run = Command::new(crate::PROGRAM)
        .args(split(line))
        .env("COLUMNS", "80")
        .output()
        .expect("the program starts");
    String::from_utf8(run.stdout).expect("it prints UTF-8")
}

/// Asserts that `-h` of a command fits one screen and has examples, and `--help` the exit codes.
pub(crate) fn check_help(command: &str) {
    let said = narrow(&format!("{command} -h"));
    assert!(said.lines().count() <= SCREEN, "{said}");
    assert!(said.contains("Examples:"), "{said}");
    let long = quorate(&format!("{command} --help")).out;
    assert!(long.contains("Exit codes:") || command == "prove", "{long}");
}
