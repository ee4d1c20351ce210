//! The question: all that decides an answer, as one value.
//!
//! Each field is declared once. Its option, its key in a scenario file, its help and its place in
//! the line `reproduce:` all come from that. The first paragraph of a comment is what `-h` prints.

pub(crate) mod kind;
mod list;
mod settings;

use std::fmt::{self, Display};

use clap::{Args, ValueEnum};
use quorate_cli::output::HEADING as OUTPUT;
use quorate_cli::text::quoted;
use quorate_kernel::{Faults, Links, Timing};
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

pub use self::list::{List, Values};
pub(crate) use self::settings::read_setting;
use super::known::Known;

/// The headings of the options in the help.
pub(crate) const FAULTS: &str = "Faults";
pub(crate) const NETWORK: &str = "Network";
pub(crate) const SEARCH: &str = "Search";
/// The heading of the options that fix single events. A search tries them all, and hides these.
pub(crate) const SCRIPT: &str = "Events of a run";

/// What is asked about a protocol: the group, the model, the requirements, and for a single run
/// its events. All that is not set has the default that the protocol's description gives it.
///
/// The fields are the options of the command line and the keys of a scenario file. Single events
/// are written as they are there. [`Display`] prints the options, and `parse` reads a scenario.
///
/// ```
/// use quorate::prelude::*;
///
/// let question = Question::new(3, 1).protocol("om").faults(Faults::Byzantine);
/// assert_eq!(question.to_string(), "om -n 3 -f 1 --faults byzantine");
/// quorate::check(&question)?.assert_violated("ic2");
///
/// let crash = Question { crash: vec!["p0@3ms".into()], ..Question::default() };
/// quorate::run(&crash.protocol("paxos"))?.assert_no_violation();
/// # Ok::<(), quorate::Error>(())
/// ```
#[derive(Args, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[command(about = None, long_about = None, next_help_heading = "Question")]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct Question {
    /// One line that says what the question shows
    #[arg(skip)]
    pub title: Option<String>,
    /// A protocol, a built-in scenario, or a scenario file
    ///
    /// `quorate list` and `quorate list --scenarios` print the names.
    #[arg(value_name = "PROTOCOL|FILE", required = true, value_parser = Known::subject())]
    pub protocol: Option<String>,
    /// Number of processes [default: the fewest for f]
    #[arg(short = 'n', value_name = "N", allow_negative_numbers = true)]
    pub n: Option<i64>,
    /// Largest number of faults [default: the most for n]
    #[arg(short = 'f', value_name = "F", allow_negative_numbers = true)]
    pub f: Option<i64>,
    /// The values that can be proposed: how many (3), or their names (1pm,3pm,4pm) [default: 2]
    #[arg(long, value_name = "K|NAME,...")]
    pub values: Option<Values>,
    /// Set a parameter of the protocol
    ///
    /// `quorate explain PROTOCOL` lists them.
    #[arg(long, value_name = "KEY=VALUE", value_parser = read_setting)]
    #[serde(with = "settings")]
    pub set: Vec<(String, String)>,
    /// Run the protocol with a known mistake
    ///
    /// `quorate explain PROTOCOL` lists them.
    #[arg(long, value_name = "NAME")]
    pub mutant: Option<String>,
    /// The commander, the first king or the first leader [default: p0]
    #[arg(long, value_name = "P")]
    pub commander: Option<String>,
    /// Use the variant of the protocol that signs its messages
    #[arg(long)]
    pub signed: bool,
    /// The kind of faults
    #[arg(long, value_name = "KIND", help_heading = FAULTS)]
    #[arg(value_parser = kind::parser::<Faults>())]
    #[serde(with = "kind")]
    pub faults: Option<Faults>,
    /// Number of rounds [default: as many as the protocol needs]
    #[arg(long, value_name = "R")]
    pub rounds: Option<u16>,
    /// The value that each process proposes: 0,1,1,0
    ///
    /// For generals: the order of the commander alone.
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    pub inputs: Option<List>,
    /// Crash a process: p3@2 in round 2, p3@150ms in time
    ///
    /// p3@2 crashes before it sends in round 2. With p3@2:p0,p1 its messages of that round reach
    /// p0 and p1, and nobody else.
    ///
    /// p3@150ms crashes at that time. With p3@150ms:p0 it crashes in its next step after that
    /// time, and only the messages to p0 leave. With p3@150ms/2 its disk loses the last two
    /// records.
    #[arg(long, value_name = "P@R[:Q,...]", help_heading = SCRIPT)]
    pub crash: Vec<String>,
    /// Restart a crashed process: p3@900ms
    #[arg(long, value_name = "P@TIME", help_heading = SCRIPT)]
    pub restart: Vec<String>,
    /// Separate groups for a while: 'p0,p1|p2,p3@100ms..2s'
    ///
    /// With > in place of |, only messages from the left to the right are lost.
    #[arg(long, value_name = "P,...|P,...@FROM..TO", help_heading = SCRIPT)]
    pub partition: Vec<String>,
    /// Stop a process for a while; it does not notice: p1@10ms..40ms
    #[arg(long, value_name = "P@FROM..TO", help_heading = SCRIPT)]
    pub pause: Vec<String>,
    /// Change a clock: p1@20ms+5ms
    ///
    /// With p1@20ms+5ms the timers of p1 fire 5 ms early, with -5ms late. With p1@20ms*1.1 its
    /// clock runs 10 % fast from then on.
    #[arg(long, value_name = "P@TIME+TIME", help_heading = SCRIPT)]
    pub clock: Vec<String>,
    /// Flip a bit (a single event upset): p2@3 in round 3, p2@30ms at a time
    ///
    /// p2@3 flips a bit of the state or of a message of p2. p2@3#5 flips bit 5 of its state, and
    /// p2@3:p1#0 flips bit 0 of its message to p1. p2@30ms:disk0#1 flips bit 1 of its first stored
    /// record. p2@30ms:p1+1#0 lets one message to p1 pass, and hits the next.
    #[arg(long, value_name = "P@R[:Q][#BIT]", help_heading = SCRIPT)]
    pub flip: Vec<String>,
    /// Make a process Byzantine: p3, p3=silent
    ///
    /// Other manners are random, equivocate, flip and worst. The default is worst: the lies that
    /// break a requirement, if there are any.
    #[arg(long, value_name = "P[=MANNER]", help_heading = FAULTS)]
    pub traitor: Vec<String>,
    /// Count a process as faulty although it follows the protocol: p3
    #[arg(long, value_name = "P", help_heading = SCRIPT)]
    pub faulty: Vec<String>,
    /// Change one message of a Byzantine process: p3@2:p1=0
    ///
    /// p3@2:p1=0 sends 0 to p1 in round 2, and p3@2:p1= sends nothing. On a network, 'p3>p1#2=0'
    /// changes the message number 2 from p3 to p1; the first has the number 0.
    #[arg(long, value_name = "P@R:Q=WORD", help_heading = SCRIPT)]
    pub lie: Vec<String>,
    /// Drop a message at its sender: p3@2:p1
    ///
    /// p3@2:p1 does not send to p1 in round 2. On a network, 'p3>p1#2' does not send the message
    /// number 2 from p3 to p1; the first has the number 0.
    #[arg(long, value_name = "P@R:Q", help_heading = SCRIPT)]
    pub omit: Vec<String>,
    /// Drop a message at its receiver: p3@2:p1
    ///
    /// p3@2:p1 does not receive what p1 sends to it in round 2. On a network, 'p1>p3#2' does not
    /// receive the message number 2 from p1 to p3; the first has the number 0.
    ///
    /// In rounds with --links lossy, the link loses the message, and nobody is faulty.
    #[arg(long, value_name = "P@R:Q", help_heading = SCRIPT)]
    pub miss: Vec<String>,
    /// Send a request to a process at a time: p1@7.5ms=1
    ///
    /// There are no other requests then.
    #[arg(long, value_name = "P@TIME=V", help_heading = NETWORK)]
    pub ask: Vec<String>,
    /// Set what happens to one message: 'p0>p1#2=25ms', =lost, =twice or =never
    ///
    /// 'p0>p1#2=25ms' delays the message number 2 from p0 to p1 by 25 ms; the first has the
    /// number 0. Of a message that never arrives, the run ends before it does.
    #[arg(long, value_name = "P>Q#K=FATE", help_heading = SCRIPT)]
    pub message: Vec<String>,
    /// Set the results of random choices of processes: drawn, plain, or p1=2,0
    ///
    /// drawn takes them from the seed, and plain always takes the first option. p1=2,0 sets the
    /// first two choices of p1.
    #[arg(long, value_name = "WORD|P=K,...", help_heading = SCRIPT)]
    pub lots: Vec<String>,
    /// Set the length of one timeout: 'p1#2=5ms', or =never
    ///
    /// 'p1#2=5ms' is for the timer number 2 that p1 sets; the first has the number 0.
    #[arg(long, value_name = "P#K=TIME", help_heading = SCRIPT)]
    pub timeout: Vec<String>,
    /// Protect data against flipped bits: parity, crc, secded, tmr [default: none]
    ///
    /// The protocol itself is not changed. `messages=crc,states=secded,records=crc` gives each kind
    /// of data its own code. A message with a detected error is dropped, and a process with one in
    /// its state stops. Flips then name bits of the codeword: the data come first.
    #[arg(long, value_name = "CODE", help_heading = FAULTS, value_parser = Known::codes())]
    pub protect: Option<String>,
    /// What is known about delays
    #[arg(long, value_name = "KIND", help_heading = NETWORK)]
    #[arg(value_parser = kind::parser::<Timing>())]
    #[serde(with = "kind")]
    pub timing: Option<Timing>,
    /// The kind of links
    ///
    /// Strong links deliver every message. Reliable ones may lose it if an end crashes. Lossy ones
    /// lose and repeat messages, but deliver what is sent again and again.
    #[arg(long, value_name = "KIND", help_heading = NETWORK)]
    #[arg(value_parser = kind::parser::<Links>())]
    #[serde(with = "kind")]
    pub links: Option<Links>,
    /// Delay of messages: 5ms, or 1ms..10ms
    #[arg(long, value_name = "TIME[..TIME]", help_heading = SCRIPT)]
    pub delay: Option<String>,
    /// Percentage of messages that are lost before GST
    #[arg(long, value_name = "PERCENT", help_heading = SCRIPT)]
    pub loss: Option<String>,
    /// Percentage of messages that take up to ten times as long
    ///
    /// With partial synchrony, only before GST.
    #[arg(long, value_name = "PERCENT", help_heading = SCRIPT)]
    pub slow: Option<String>,
    /// Percentage of messages that arrive twice before GST
    #[arg(long, value_name = "PERCENT", help_heading = SCRIPT)]
    pub repeat: Option<String>,
    /// Time after which there are no more faults and all delays are bounded (GST)
    #[arg(long, value_name = "TIME", visible_alias = "gst", help_heading = SCRIPT)]
    pub calm: Option<String>,
    /// Latest time at which the run ends
    #[arg(long, value_name = "TIME", help_heading = SCRIPT)]
    pub until: Option<String>,
    /// Largest number of bits that flip in a run, in states, messages and stored records
    #[arg(long, alias = "flips", value_name = "K", help_heading = FAULTS)]
    #[serde(alias = "flips")]
    pub max_flips: Option<u16>,
    /// Deliver the messages of each link in the order of sending
    #[arg(long, help_heading = NETWORK)]
    pub fifo: bool,
    /// Let disks lose, in a crash, records that they had confirmed
    #[arg(long, help_heading = FAULTS)]
    pub forgetful: bool,
    /// Requirements to test [default: all promised ones]
    #[arg(long, value_name = "NAME,...")]
    pub require: Option<List>,
    /// Seed of everything random
    #[arg(long, value_name = "S", help_heading = SEARCH)]
    pub seed: Option<u64>,
    /// Exit with code 0 if this is the verdict, else with 1
    #[arg(long, value_enum, help_heading = OUTPUT)]
    pub expect: Option<Expect>,
    /// Stop after this time: 500ms, 60s, 5m
    #[arg(long, value_name = "TIME", help_heading = SEARCH)]
    pub budget: Option<String>,
    /// The bounds and the method of a search. Only `check` reads them
    #[arg(skip)]
    pub search: Bounds,
}

/// The bounds of a search, which its verdict names, and its method. In a scenario file they are
/// the table `[search]`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[command(about = None, long_about = None, next_help_heading = SEARCH)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct Bounds {
    /// Largest number of timeouts before the last fault [default: 2]
    #[arg(long, alias = "timers", value_name = "K")]
    pub max_timeouts: Option<u8>,
    /// Largest number of crashes [default: f; one more if processes restart]
    #[arg(long, alias = "crashes", value_name = "K", help_heading = FAULTS)]
    pub max_crashes: Option<u8>,
    /// Largest number of restarts [default: 1 if processes restart, else 0]
    #[arg(long, alias = "restarts", value_name = "K", help_heading = FAULTS)]
    pub max_restarts: Option<u8>,
    /// Largest number of messages from Byzantine processes [default: no limit]
    #[arg(long, alias = "lies", value_name = "K", help_heading = FAULTS)]
    pub max_lies: Option<u16>,
    /// Largest number of messages that links lose; they repeat none [default: no limit]
    ///
    /// It implies --links lossy. Messages to and from a process that crashes do not count.
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub max_losses: Option<u8>,
    /// After the last fault: how often other timers may fire before a pending one must [default: 2]
    ///
    /// Between 1 and 15.
    #[arg(long, value_name = "K", value_parser = clap::value_parser!(u8).range(1..=15))]
    pub pace: Option<u8>,
    /// Deliver each message at most once over lossy links [default: any number of times]
    #[arg(long, help_heading = NETWORK)]
    pub once: bool,
    /// Make the requests of time 0 before any message arrives [default: at any time]
    #[arg(long, help_heading = NETWORK)]
    pub requests_first: bool,
    /// Compare states by 128-bit fingerprints [default: 64 bits]
    #[arg(long)]
    pub wide: bool,
    /// Search every order of deliveries, also where the order makes no difference
    #[arg(long)]
    pub no_reduction: bool,
    /// Let the adversary choose the results of coins in infinite runs [default: chance does]
    #[arg(long)]
    pub any_lots: bool,
    /// Search also what differs only in the names of processes or values
    #[arg(long)]
    pub no_symmetry: bool,
    /// Show a fair run that stays undecided for this many steps
    ///
    /// The run begins in a state from which both decisions can still be reached (a bivalent
    /// state), and each of its steps keeps both within reach. This is the run of the theorem of
    /// Fischer, Lynch and Paterson.
    #[arg(long, value_name = "STEPS", value_parser = clap::value_parser!(u32).range(1..=2_000))]
    pub undecided: Option<u32>,
    /// Compute the probability that all correct processes have decided by round 1, 2, ... R
    ///
    /// Prints the exact minimum and maximum over all schedules and faults.
    #[arg(long, value_name = "R", value_parser = clap::value_parser!(u32).range(1..=64))]
    pub odds: Option<u32>,
    /// How a Byzantine process lies [default: words]
    #[arg(long, value_enum, help_heading = FAULTS)]
    pub liar: Option<Lying>,
    /// Which infinite runs are fair: only those can violate termination [default: weak]
    #[arg(long, value_enum)]
    pub fairness: Option<Fairness>,
}

/// The verdict that a script expects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expect {
    /// No requirement is violated
    Holds,
    /// A requirement is violated
    Violated,
    /// A theorem says that it is impossible
    Impossible,
}

/// The way in which a Byzantine process lies.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Lying {
    /// It sends any message that a receiver can tell from the others
    Words,
    /// It is two correct copies of the process under one name, each with its own input
    Twins,
}

/// The fairness that infinite runs have.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fairness {
    /// A step that stays possible is taken at some time
    Weak,
    /// A step that is possible again and again is taken at some time
    Strong,
}

/// A method for each field that is named, which sets it.
macro_rules! setters {
    ($($field:ident $(.$inner:ident)? => $name:ident: $kind:ty,)*) => {
        $(
            #[doc = concat!("The same question with `", stringify!($name), "` set.")]
            #[must_use]
            pub fn $name(mut self, value: $kind) -> Self {
                self.$field$(.$inner)? = Some(value.into());
                self
            }
        )*
    };
}

impl Question {
    /// A question about `n` processes of which at most `f` fail.
    pub fn new(n: u16, f: u16) -> Self {
        Self { n: Some(n.into()), f: Some(f.into()), ..Self::default() }
    }

    setters! {
        protocol => protocol: &str,
        mutant => mutant: &str,
        faults => faults: Faults,
        timing => timing: Timing,
        links => links: Links,
        rounds => rounds: u16,
        seed => seed: u64,
        inputs => inputs: impl Into<List>,
        max_flips => max_flips: u16,
        search.max_timeouts => max_timeouts: u8,
        search.max_crashes => max_crashes: u8,
        search.max_restarts => max_restarts: u8,
        search.max_lies => max_lies: u16,
        search.max_losses => max_losses: u8,
    }

    /// The same question with more requirements to test. Once any is named, no other is tested.
    #[must_use]
    pub fn require(mut self, names: impl Into<List>) -> Self {
        self.require.get_or_insert(List(Vec::new())).0.extend(names.into().0);
        self
    }

    /// The same question with a parameter of the protocol set.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl Display) -> Self {
        self.set.push((key.into(), value.to_string()));
        self
    }

    /// The name of the protocol or of the scenario; empty if there is none.
    pub(crate) fn subject(&self) -> &str {
        self.protocol.as_deref().unwrap_or_default()
    }

    /// The names of the requirements that are asked for.
    pub(crate) fn required(&self) -> &[String] {
        self.require.as_ref().map_or(&[], |names| &names.0)
    }

    /// The fields that say something, by their keys, in the order of their declaration.
    pub(crate) fn table(&self) -> Table {
        fn prune(table: &mut Table) {
            table.retain(|_, value| match value {
                Value::Boolean(is_set) => *is_set,
                Value::Array(all) => !all.is_empty(),
                Value::Table(inner) => {
                    prune(inner);
                    !inner.is_empty()
                }
                _ => true,
            });
        }
        // The integers of TOML are signed, so a seed may not fit.
        let mut table = Table::try_from(Self { seed: None, ..self.clone() }).unwrap_or_default();
        let seed =
            |seed: u64| seed.try_into().map_or_else(|_| seed.to_string().into(), Value::Integer);
        table.extend(self.seed.map(|one| ("seed".into(), seed(one))));
        prune(&mut table);
        table
    }

    /// A scenario with options added. They replace its single values, and add to its events.
    pub(crate) fn overlay(&self, options: &Self) -> Self {
        let without_seed = |one: &Self| Self { seed: None, ..one.clone() }.table();
        let mut table = without_seed(self);
        for (key, given) in without_seed(options).into_iter().filter(|(key, _)| key != "protocol") {
            match (table.get_mut(&key), given) {
                (Some(Value::Table(mine)), Value::Table(given)) => mine.extend(given),
                (Some(Value::Array(mine)), Value::Array(given)) if !LISTS.contains(&&*key) => {
                    mine.extend(given);
                }
                (_, given) => drop(table.insert(key, given)),
            }
        }
        let both = table.try_into().expect("each key has a value that a question had");
        Self { seed: options.seed.or(self.seed), ..both }
    }

    /// True if no field is set but those with these keys, and those that do not change a run.
    pub(crate) fn says_only(&self, keys: &[&str]) -> bool {
        let is_allowed =
            |key: &str| keys.contains(&key) || ["protocol", "expect", "budget"].contains(&key);
        self.table().keys().all(|key| is_allowed(key))
    }

    /// The command line that asks this question.
    pub(crate) fn command(&self, verb: &str) -> String {
        format!("quorate {verb} {self}")
    }

    /// The kinds of failure that are said to happen.
    pub(crate) fn kinds(&self) -> Vec<Faults> {
        let all = [
            (&self.crash, Faults::Crash),
            (&self.omit, Faults::Omission),
            (&self.miss, Faults::GeneralOmission),
            (&self.lie, Faults::Byzantine),
        ];
        all.into_iter().filter(|(said, _)| !said.is_empty()).map(|(_, kind)| kind).collect()
    }
}

/// The keys whose lists are one value, with commas on the command line.
const LISTS: [&str; 3] = ["values", "inputs", "require"];

/// Adds the arguments that give a key its value.
fn push_option(key: &str, value: &Value, out: &mut Vec<String>) {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), String::from);
    let mut push = |text: &str| {
        let dashes = if key.len() == 1 { "-" } else { "--" };
        out.push(format!("{dashes}{key} {}", quoted(text)));
    };
    match value {
        _ if key == "title" => {}
        _ if key == "protocol" => out.push(quoted(&text(value))),
        Value::Boolean(_) => out.push(format!("--{key}")),
        Value::Table(all) if key == "set" => {
            all.iter().for_each(|(name, value)| push(&format!("{name}={}", text(value))));
        }
        Value::Table(all) => all.iter().for_each(|(key, value)| push_option(key, value, out)),
        Value::Array(all) if LISTS.contains(&key) => {
            push(&all.iter().map(text).collect::<Vec<_>>().join(","));
        }
        Value::Array(all) => all.iter().for_each(|one| push(&text(one))),
        _ => push(&text(value)),
    }
}

/// The arguments of the command line, quoted for a shell.
impl Display for Question {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = Vec::new();
        self.table().iter().for_each(|(key, value)| push_option(key, value, &mut all));
        out.write_str(&all.join(" "))
    }
}
