//! The facts of `now` that say which nodes are up. Only Quorate knows the truth about those.

use quorate_kernel::Process;

use crate::members::Members;

/// The key whose value lists the nodes that are up.
pub(crate) const ALIVE: &str = "alive";

/// Other words for [`ALIVE`]. They may also name a counter, so only names such as `p2` make their
/// value a list of nodes.
const LIKE_ALIVE: [&str; 5] = ["live", "up", "online", "available", "reachable"];

/// The key whose value is one node that is up.
pub(crate) const LEADER: &str = "leader";

/// Returns true for a value of [`LEADER`] that says that there is none.
fn names_nobody(value: &str) -> bool {
    let first = value.split_whitespace().next().unwrap_or("-").to_lowercase();
    ["-", "none", "null", "nil", "nobody", "unknown", "undefined", "-1"].contains(&first.as_str())
}

/// What a node believes about who is up.
#[derive(Clone, Copy)]
pub(crate) enum View {
    /// Just these nodes are up.
    Alive(Members),
    /// This node leads, so it is up.
    Leader(Process),
    /// No node leads, so too few are up to elect one.
    NoLeader,
}

impl View {
    /// Reads `now KEY VALUE` in a group of `n`. Returns `None` if it says nothing about who is up.
    pub(crate) fn read(key: &str, value: &str, n: u16) -> Option<Self> {
        if key == LEADER && names_nobody(value) {
            return Some(Self::NoLeader);
        }

        let is_separator = |letter: char| letter.is_whitespace() || ",[]{}()'\"".contains(letter);
        let words = value.split(is_separator).filter(|word| !word.is_empty() && *word != "-");
        let words = Vec::from_iter(words);
        let nodes: Vec<Process> = words.iter().map(|word| node(word, n)).collect::<Option<_>>()?;

        let has_names = !words.is_empty() && words.iter().all(|word| word.starts_with('p'));
        if key == ALIVE || has_names && LIKE_ALIVE.contains(&key) {
            return Some(Self::Alive(nodes.into_iter().fold(Members::default(), Members::with)));
        }
        match nodes[..] {
            [leader] if key == LEADER => Some(Self::Leader(leader)),
            _ => None,
        }
    }
}

/// Reads `p2` or `2`. An incarnation may follow, as in `p2.7`.
fn node(word: &str, n: u16) -> Option<Process> {
    let (name, incarnation) = word.split_once('.').unwrap_or((word, "0"));
    incarnation.parse::<u64>().ok()?;
    let number = name.strip_prefix('p').unwrap_or(name).parse().ok()?;
    (number < n).then_some(Process(number))
}
