//! Plays a run that `--trace FILE.lines` has saved, and judges the facts that the nodes state now.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;

use crate::{Node, Server};

/// The first words of the lines that must stay as they were saved, if the file says `exact`.
const COMPARED: [&str; 8] = ["send", "timer", "task", "done", "end", "reach", "members", "now"];

/// Gives the events of a file from `quorate check --trace FILE.lines` to new nodes, and returns how
/// many have happened. The run ends early if the library now acts so that it cannot go on.
///
/// # Errors
/// If the nodes violate a requirement, or the file cannot be read or has no events.
pub fn play<N: Node>(path: impl AsRef<Path>) -> Result<usize, String> {
    let name = path.as_ref().display();
    let text = std::fs::read_to_string(&path).map_err(|why| format!("{name}: {why}"))?;
    if !text.lines().any(|line| line.starts_with("> boot ")) {
        return Err(format!("{name} has no events: save a run with --trace FILE.lines"));
    }

    let (mut server, mut player) = (Server::<N>::default(), Player::default());
    let (mut played, mut saved) = (0, Vec::new());
    for (index, line) in text.lines().enumerate() {
        let at_line = |why: String| format!("{name}:{}: {why}", index + 1);
        match split(line) {
            (">", setting) if setting.starts_with('!') => {
                if let Some(me) = setting.strip_prefix("!use ") {
                    player.me = number(me);
                }
                server.answer(setting);
            }
            (">", event) => {
                let Some(event) = player.as_it_can_happen(event) else { break };
                let answer = server.answer(&event).unwrap_or_default();
                player.answers.insert(player.me, answer.lines().map(String::from).collect());
                player.judge().map_err(at_line)?;
                played += 1;
                saved.clear();
            }
            (".", _) if !player.can_go_on(&saved) => break,
            ("exact", _) => player.is_exact = true,
            ("traitor", node) => player.traitors.push(number(node)),
            ("clocks", times) => player.clocks = times.split(' ').map(time).collect(),
            ("stuck", why) => return Err(at_line(format!("violated: {why}"))),
            _ => saved.push(line),
        }
    }
    Ok(played)
}

#[derive(Default)]
struct Player {
    is_exact: bool,
    traitors: Vec<u64>,
    /// The node that has the present event.
    me: u64,
    /// What all clocks show during that event. The clock of a node that is down is infinite.
    clocks: Vec<f64>,
    /// The last answer of each node.
    answers: BTreeMap<u64, Vec<String>>,
    /// How much more often each node has written each line `send` than in the saved run.
    surplus: HashMap<(u64, String), i64>,
    /// The first value of each key, with the node that has stated it.
    values: HashMap<String, (String, u64)>,
    /// The highest index that a node has reached, and what that was when each read began.
    reached: u64,
    reads: HashMap<String, u64>,
}

impl Player {
    /// Returns what follows a keyword in each line of a node's last answer.
    fn said(&self, node: u64, keyword: &str) -> Vec<String> {
        let lines = self.answers.get(&node).into_iter().flatten().map(|line| split(line));
        lines.filter(|(first, _)| *first == keyword).map(|(_, rest)| rest.into()).collect()
    }

    /// Returns the line of a saved event, or `None` if the event cannot happen any more.
    fn as_it_can_happen(&self, event: &str) -> Option<String> {
        let (verb, rest) = split(event);
        let (first, rest) = split(rest);
        let can_happen = match verb {
            "recv" => {
                let send = (number(first), format!("send {} {rest}", self.me));
                self.surplus.get(&send).is_some_and(|surplus| *surplus >= 0)
            }
            "timer" | "task" => self.said(self.me, verb).iter().any(|line| split(line).0 == first),
            _ => true,
        };

        // A repaired library may store something else, and restarts with that.
        let (n, disk) = split(rest);
        let is_restart = verb == "boot" && disk != "-";
        if is_restart
            && !self.said(self.me, "unsynced").iter().any(|unsynced| unsynced == disk)
            && let Some(disk) = self.said(self.me, "disk").pop()
        {
            return Some(format!("boot {first} {n} {disk}"));
        }
        can_happen.then(|| event.into())
    }

    /// Compares the last answer with the `saved` one.
    fn can_go_on(&mut self, saved: &[&str]) -> bool {
        let answer = self.answers.get(&self.me).into_iter().flatten().map(String::as_str);
        let mut compared = [Vec::from_iter(answer), saved.to_vec()];

        for (lines, change) in compared.iter_mut().zip([1, -1]) {
            lines.retain(|line| COMPARED.contains(&split(line).0));
            lines.sort_unstable();
            for line in lines.iter().filter(|line| line.starts_with("send ")) {
                *self.surplus.entry((self.me, (*line).into())).or_default() += change;
            }
        }
        !self.is_exact || compared[0] == compared[1]
    }

    /// Judges the facts of the last answer.
    fn judge(&mut self) -> Result<(), String> {
        let me = self.me;
        if let Some(why) = self.said(me, "error").pop() {
            return Err(format!("the adapter reports an error: {why}"));
        }
        if self.traitors.contains(&me) {
            return Ok(());
        }
        if let Some(why) = self.said(me, "panic").pop() {
            return Err(format!("violated: no-panic: p{me} panics {why}"));
        }

        for fact in self.said(me, "agree") {
            let (key, value) = split(&fact);
            let (first, by) = self.values.entry(key.into()).or_insert((value.into(), me));
            if first != value {
                return Err(format!(
                    "violated: agreement: p{by} says {key} = {first}, and p{me} says {key} = \
                     {value}"
                ));
            }
        }

        // What a step reaches counts last, because the order of its lines means nothing.
        for id in self.said(me, "begin") {
            self.reads.insert(id, self.reached);
        }
        for fact in self.said(me, "end") {
            let (id, index) = split(&fact);
            if let Some(due) = self.reads.get(id).filter(|due| number(index) < **due) {
                return Err(format!(
                    "violated: fresh-reads: read {id} ends at {index} on p{me}, but a node had \
                     reached {due} before it began"
                ));
            }
        }
        for index in self.said(me, "reach") {
            self.reached = self.reached.max(number(&index));
        }

        for rival in self.answers.keys().filter(|node| **node != me) {
            if let Some(key) = self.held(me).iter().find(|key| self.held(*rival).contains(key)) {
                return Err(format!("violated: mutual-exclusion: p{rival} and p{me} hold {key}"));
            }
        }
        Ok(())
    }

    /// Returns the keys that a node holds during the present event.
    fn held(&self, node: u64) -> Vec<String> {
        let clock = self.clocks.get(node as usize).copied().unwrap_or(f64::INFINITY);
        let mut keys = Vec::new();
        for hold in self.said(node, "holds") {
            let (key, until) = split(&hold);
            if clock < time(until) && !self.traitors.contains(&node) {
                keys.push(key.into());
            }
        }
        keys
    }
}

/// Returns the first word and the rest.
fn split(line: &str) -> (&str, &str) {
    line.split_once(' ').unwrap_or((line, ""))
}

fn number(text: &str) -> u64 {
    text.parse().unwrap_or_default()
}

/// Reads a time in milliseconds. A hold without one lasts for ever.
fn time(text: &str) -> f64 {
    text.parse().unwrap_or(f64::INFINITY)
}
