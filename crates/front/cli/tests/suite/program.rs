//! Helpers that run `crate::PROGRAM` and inspect its output, shared by the suites of all three
//! programs.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value as Json;

/// The exit code, standard output and standard error of one invocation.
#[derive(Debug)]
pub(crate) struct ProgramOutput {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl ProgramOutput {
    /// Parses standard output, which must consist of one JSON value.
    pub(crate) fn json(&self) -> Json {
        match serde_json::from_str(&self.out) {
            Ok(json) => json,
            Err(error) => panic!("{error} in {self:#?}"),
        }
    }

    /// Returns the rest of the first output line that starts with `prefix`.
    pub(crate) fn line(&self, prefix: &str) -> Option<&str> {
        self.out.lines().find_map(|line| line.strip_prefix(prefix)).map(str::trim)
    }
}

/// Returns the file name, without extension, of the executable under test.
fn name() -> &'static str {
    Path::new(crate::PROGRAM).file_stem().and_then(|name| name.to_str()).expect("it has a name")
}

/// Runs the executable under test with these arguments and captures its exit code and output.
pub(crate) fn run_args<S: AsRef<str>>(run_args: &[S]) -> ProgramOutput {
    let out = Command::new(crate::PROGRAM)
        .args(run_args.iter().map(S::as_ref))
        .env("QUORATE_PROGRESS", "off")
        .stdin(Stdio::null())
        .output()
        .expect("the program starts");
    let text = |bytes| String::from_utf8(bytes).expect("the program prints UTF-8");
    let code = out.status.code().expect("the program ends by itself");
    ProgramOutput { code, out: text(out.stdout), err: text(out.stderr) }
}

/// Runs the executable under test with the arguments in `line`, split as a shell would, and
/// captures its output.
pub(crate) fn quorate(line: &str) -> ProgramOutput {
    run_args(&split(line))
}

/// Runs a command line that the executable under test printed, such as a `reproduce:` line. It must
/// start with the executable's name.
pub(crate) fn run_printed(line: &str) -> ProgramOutput {
    let parts = split(line);
    assert_eq!(parts.first().map(String::as_str), Some(name()), "{line}");
    run_args(&parts[1..])
}

/// Splits a command line as a shell would, honouring single quotes and backslashes.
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

/// Creates an empty temporary folder with this name, replacing any earlier one, and returns its
/// path.
///
/// Each test has a parent folder of its own, because tests run side by side. Two tests once derived
/// the same name from their commands, and one deleted the file that the other was about to read.
pub(crate) fn temp_folder(name: &str) -> PathBuf {
    // The standard runner names a thread after its test. The generated cases share unnamed threads,
    // so each of them puts the name of its case into `name`.
    let test = std::thread::current().name().unwrap_or("cases").replace("::", "-");

    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test).join(name);
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).expect("a folder can be made");
    path
}

/// Writes a file and returns its path.
pub(crate) fn write_file(dir: &Path, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = dir.join(name);
    std::fs::write(&path, content).expect("a file can be written");
    path.to_str().expect("paths here are UTF-8").to_string()
}

/// Returns the sorted names of the files in a folder.
pub(crate) fn file_names(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).expect("the folder is there");
    let entry_names = entries.map(|e| e.expect("it can be listed").file_name());
    let mut entry_names: Vec<String> =
        entry_names.map(|n| n.to_string_lossy().into_owned()).collect();
    entry_names.sort();
    entry_names
}

/// Asserts a clean failure: this exit code, no standard output, and an error message without a
/// panic.
pub(crate) fn assert_rejected(output: &ProgramOutput, code: i32, what: &str) {
    assert_eq!(output.code, code, "{what}: {output:#?}");
    assert_eq!(output.out, "", "{what}");
    let err = &output.err;
    assert!(
        err.starts_with(&format!("{}: ", name())) || err.starts_with("error: "),
        "{what}: {err}"
    );
    assert!(err.ends_with('\n') && err.len() > 20, "{what}: {err}");
    for text in ["panicked", "defect", "RUST_BACKTRACE", "unwrap"] {
        assert!(!err.contains(text), "{what}: {err}");
    }
}

/// The maximum number of lines of `-h`, so that it fits a large terminal.
const HELP_LINES_MAX: usize = 45;

/// Returns the subcommands that `--help` lists, except `help`.
pub(crate) fn commands() -> Vec<String> {
    let output = quorate("--help").out;
    let lines = output.split_once("\nOptions:").expect("the options follow the commands").0.lines();
    let entries = lines.filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    entries
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| *name != "help")
        .map(String::from)
        .collect()
}

/// Returns the output of a command line on a terminal of 80 columns.
fn help_at_80_columns(line: &str) -> String {
    let run = Command::new(crate::PROGRAM)
        .args(split(line))
        .env("COLUMNS", "80")
        .output()
        .expect("the program starts");
    String::from_utf8(run.stdout).expect("it prints UTF-8")
}

/// Asserts that a command's `-h` fits one screen and has examples, and, except for `prove`, that
/// its `--help` lists the exit codes.
pub(crate) fn check_help(command: &str) {
    let output = help_at_80_columns(&format!("{command} -h"));
    assert!(output.lines().count() <= HELP_LINES_MAX, "{output}");
    assert!(output.contains("Examples:"), "{output}");
    let long = quorate(&format!("{command} --help")).out;
    assert!(long.contains("Exit codes:") || command == "prove", "{long}");
}

/// Returns the items of a JSON list.
#[track_caller]
pub(crate) fn items(list: &Json) -> &[Json] {
    list.as_array().expect("it is a list")
}

/// Returns the content of a JSON string.
#[track_caller]
pub(crate) fn text(string: &Json) -> &str {
    string.as_str().expect("it is a string")
}

/// Returns the names of the requirements that have this outcome in a JSON verdict.
pub(crate) fn judged<'j>(verdict: &'j Json, outcome: &str) -> Vec<&'j str> {
    let all = items(&verdict["requirements"]).iter();
    all.filter(|it| it["verdict"] == outcome).map(|it| text(&it["name"])).collect()
}

/// Returns the names of the violated requirements of a JSON verdict.
pub(crate) fn violated(verdict: &Json) -> Vec<&str> {
    judged(verdict, "violated")
}
