//! Reads the names that a user gives to processes on a command line.

/// The options whose values name processes.
const PROCESS_OPTIONS: [&str; 15] = [
    "--traitor",
    "--crash",
    "--restart",
    "--partition",
    "--pause",
    "--clock",
    "--flip",
    "--faulty",
    "--lie",
    "--omit",
    "--omit-receive",
    "--message",
    "--timeout",
    "--request",
    "--commander",
];

/// Returns the values of an option in a command line.
pub(crate) fn values_of<'a>(line: &'a [String], option: &'a str) -> impl Iterator<Item = &'a str> {
    line.windows(2).filter(move |pair| pair[0] == option).map(|pair| &*pair[1])
}

/// Replaces the names of `--names` by ids in the options that name processes. Without that option,
/// the generals' C, L1, L2, ... are understood, and then used in the output too.
pub(crate) fn name_processes(line: &mut Vec<String>) {
    let given = values_of(line, "--names").next().map(String::from);
    // C is p0, which would be a lie under another commander.
    if given.is_none() && values_of(line, "--commander").any(|it| !matches!(it, "p0" | "C")) {
        return;
    }
    let generals = || (1..10).fold("C".to_owned(), |names, it| format!("{names},L{it}"));
    let (names, before) = (given.clone().unwrap_or_else(generals), line.clone());
    let to_id = |part: &str| {
        let word = part.trim_end_matches(|it: char| !it.is_alphanumeric());
        match names.split(',').position(|name| name == word && !word.is_empty()) {
            Some(id) => format!("p{id}{}", &part[word.len()..]),
            None => part.to_owned(),
        }
    };
    for at in (1..line.len()).filter(|at| PROCESS_OPTIONS.contains(&&*before[at - 1])) {
        // What follows `=` is a value, a strategy or a time.
        let (target, value) = before[at].split_at(before[at].find('=').unwrap_or(before[at].len()));
        let parts = target.split_inclusive(|it: char| !it.is_alphanumeric());
        line[at] = parts.map(to_id).collect::<String>() + value;
    }
    if given.is_none() && *line != before {
        line.extend(["--names".into(), names]);
    }
}
