//! `Question`: the options of a check, run or sweep (protocol, group size, fault model and
//! requirements), as one value.
//!
//! Each field is declared once, which defines its option, its key in a scenario file, its help and
//! its position in the `reproduce:` line. `-h` prints the first paragraph of a comment.

pub(crate) mod keyword;
mod list_values;
mod settings;

use std::fmt::{self, Display};

use clap::{Args, ValueEnum};
use quorate_cli::output::HEADING as OUTPUT;
use quorate_cli::text::quoted;
use quorate_kernel::{Faults, Links, Timing};
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

pub use self::list_values::{CommaSeparatedList, ValueDomainSpec};
pub(crate) use self::settings::read_setting;
use super::shell_completion::ShellCompletionParser;

/// The help heading of the options about faults.
pub(crate) const FAULTS: &str = "Faults";
/// The help heading of the options about the network.
pub(crate) const NETWORK: &str = "Network";
/// The help heading of the options about the search.
pub(crate) const SEARCH: &str = "Search";
/// The help heading of the options that script individual events. `check` tries all events, and
/// hides these.
pub(crate) const SCRIPT: &str = "Events of a run";

/// The specification of a check, run or sweep: the protocol, group, model and requirements, and for
/// a single run its scripted events. Unset fields default to the values in the protocol's
/// description.
///
/// The fields are the command-line options and the keys of a scenario file. Scripted events use the
/// same string syntax. [`Display`] prints the options, and `parse` reads a scenario.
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
    /// A one-line description of what a scenario file with these options demonstrates
    #[arg(skip)]
    pub title: Option<String>,
    /// A protocol, a built-in scenario, or a scenario file
    ///
    /// `quorate list` and `quorate list --scenarios` print the names.
    #[arg(value_name = "PROTOCOL|FILE", required = true)]
    #[arg(value_parser = ShellCompletionParser::subject())]
    pub protocol: Option<String>,
    /// Number of processes [default: the fewest for f]
    #[arg(short = 'n', value_name = "N", allow_negative_numbers = true)]
    pub n: Option<i64>,
    /// Number of faults tolerated [default: the most for n]
    #[arg(short = 'f', value_name = "F", allow_negative_numbers = true)]
    pub f: Option<i64>,
    /// The values that can be proposed: how many (3), or their names (1pm,3pm,4pm) [default: 2]
    #[arg(long, value_name = "K|NAME,...")]
    pub values: Option<ValueDomainSpec>,
    /// Set a parameter of the protocol
    ///
    /// `quorate explain PROTOCOL` lists them.
    #[arg(long, value_name = "KEY=VALUE", value_parser = read_setting)]
    #[serde(with = "settings")]
    pub set: Vec<(String, String)>,
    /// Run a mutant: the protocol with a known bug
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
    /// The fault model
    #[arg(long, value_name = "KIND", help_heading = FAULTS)]
    #[arg(value_parser = keyword::parser::<Faults>())]
    #[serde(with = "keyword")]
    pub faults: Option<Faults>,
    /// Number of rounds [default: as many as the protocol needs]
    #[arg(long, value_name = "R")]
    pub rounds: Option<u16>,
    /// The value that each process proposes: 0,1,1,0
    ///
    /// For generals: the order of the commander alone.
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    pub inputs: Option<CommaSeparatedList>,
    /// Crash a process: p3@2 (round 2), or p3@150ms
    ///
    /// p3@2 crashes before it sends in round 2. With p3@2:p0,p1 its messages of that round reach
    /// only p0 and p1.
    ///
    /// p3@150ms crashes at that time. With p3@150ms:p0 it crashes in its next step after that time,
    /// and only its messages to p0 are sent. With p3@150ms/2 its disk loses the last two records.
    #[arg(long, value_name = "P@R[:Q,...]", help_heading = SCRIPT)]
    pub crash: Vec<String>,
    /// Restart a crashed process: p3@900ms
    #[arg(long, value_name = "P@TIME", help_heading = SCRIPT)]
    pub restart: Vec<String>,
    /// Partition the network for a time interval: 'p0,p1|p2,p3@100ms..2s'
    ///
    /// With > in place of |, only messages from the left to the right are lost.
    #[arg(long, value_name = "P,...|P,...@FROM..TO", help_heading = SCRIPT)]
    pub partition: Vec<String>,
    /// Pause a process for a time interval, without its noticing: p1@10ms..40ms
    #[arg(long, value_name = "P@FROM..TO", help_heading = SCRIPT)]
    pub pause: Vec<String>,
    /// Step a clock or change its rate: p1@20ms+5ms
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
    /// The other strategies are random, equivocate, flip and worst. The default, worst, searches
    /// for lies that violate a requirement.
    #[arg(long, value_name = "P[=STRATEGY]", help_heading = FAULTS)]
    pub traitor: Vec<String>,
    /// Count a process as faulty although it follows the protocol: p3
    #[arg(long, value_name = "P", help_heading = SCRIPT)]
    pub faulty: Vec<String>,
    /// Change one message of a Byzantine process: p3@2:p1=0
    ///
    /// p3@2:p1=0 sends 0 to p1 in round 2, and p3@2:p1= sends nothing. In a timed run, 'p3>p1#2=0'
    /// changes message 2 from p3 to p1, counting from 0.
    #[arg(long, value_name = "P@R:Q=VALUE", help_heading = SCRIPT)]
    pub lie: Vec<String>,
    /// Drop a message at its sender (send omission): p3@2:p1
    ///
    /// With p3@2:p1, p3 does not send to p1 in round 2. In a timed run, 'p3>p1#2' omits message 2
    /// from p3 to p1, counting from 0.
    #[arg(long, value_name = "P@R:Q", help_heading = SCRIPT)]
    pub omit: Vec<String>,
    /// Drop a message at its receiver (receive omission): p3@2:p1
    ///
    /// With p3@2:p1, p3 does not receive the message of p1 in round 2. In a timed run, 'p1>p3#2'
    /// drops message 2 from p1 to p3, counting from 0.
    ///
    /// In rounds with --links lossy, the link loses the message, and no process is faulty.
    #[arg(long, value_name = "P@R:Q", help_heading = SCRIPT)]
    pub omit_receive: Vec<String>,
    /// Send a request to a process at a time: p1@7.5ms=1
    ///
    /// The default requests are then not made.
    #[arg(long, value_name = "P@TIME=V", help_heading = NETWORK)]
    pub request: Vec<String>,
    /// Set the outcome of one message: 'p0>p1#2=25ms', =lost, =twice or =never
    ///
    /// 'p0>p1#2=25ms' delays message 2 from p0 to p1, counting from 0, by 25 ms. With =never, the
    /// message is still in flight when the run ends.
    #[arg(long, value_name = "P>Q#K=OUTCOME", help_heading = SCRIPT)]
    pub message: Vec<String>,
    /// Set the results of the processes' random choices: random, first, or p1=2,0
    ///
    /// random derives them from the seed, and first always takes the first option. p1=2,0 sets the
    /// first two choices of p1.
    #[arg(long, value_name = "MODE|P=K,...", help_heading = SCRIPT)]
    pub choices: Vec<String>,
    /// Set the length of one timeout: 'p1#2=5ms', or =never
    ///
    /// 'p1#2=5ms' applies to timer 2 of those that p1 sets, counting from 0.
    #[arg(long, value_name = "P#K=TIME", help_heading = SCRIPT)]
    pub timeout: Vec<String>,
    /// Protect data against flipped bits: parity, crc, secded, tmr [default: none]
    ///
    /// The protocol itself is not changed. `messages=crc,states=secded,records=crc` gives each kind
    /// of data its own code. A message with a detected error is dropped. A process that detects an
    /// error in its state stops. The bit number of a scripted flip counts the data bits first, and
    /// then the check bits.
    #[arg(long, value_name = "CODE", help_heading = FAULTS)]
    #[arg(value_parser = ShellCompletionParser::codes())]
    pub protect: Option<String>,
    /// The timing model: what is assumed about message delays
    #[arg(long, value_name = "KIND", help_heading = NETWORK)]
    #[arg(value_parser = keyword::parser::<Timing>())]
    #[serde(with = "keyword")]
    pub timing: Option<Timing>,
    /// The link model
    ///
    /// Strong links deliver every message. Reliable links may lose a message if an endpoint
    /// crashes. Lossy (fair-loss) links lose and duplicate messages, but deliver one that is
    /// retransmitted for ever.
    #[arg(long, value_name = "KIND", help_heading = NETWORK)]
    #[arg(value_parser = keyword::parser::<Links>())]
    #[serde(with = "keyword")]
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
    /// Percentage of messages that are duplicated before GST
    #[arg(long, value_name = "PERCENT", help_heading = SCRIPT)]
    pub duplicate: Option<String>,
    /// Global stabilisation time: after it, there are no more faults and all delays are bounded
    #[arg(long, value_name = "TIME", help_heading = SCRIPT)]
    pub gst: Option<String>,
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
    /// Let a crash lose records that the disk had already acknowledged
    #[arg(long, help_heading = FAULTS)]
    pub lossy_disks: bool,
    /// Requirements to check [default: all claimed ones]
    #[arg(long, value_name = "NAME,...")]
    pub require: Option<CommaSeparatedList>,
    /// Seed of all random choices
    #[arg(long, value_name = "S", help_heading = SEARCH)]
    pub seed: Option<u64>,
    /// Exit with code 0 if this is the verdict, else with 1
    #[arg(long, value_enum, help_heading = OUTPUT)]
    pub expect: Option<ExpectedVerdict>,
    /// Stop after this time: 500ms, 60s, 5m
    #[arg(long, value_name = "TIME", help_heading = SEARCH)]
    pub budget: Option<String>,
    /// The bounds and method of a model-checking search. Only `check` uses them
    #[arg(skip)]
    pub search: SearchBounds,
}

/// The bounds of a model-checking search, which its verdict states, and its method. In a scenario
/// file they form the table `[search]`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[command(about = None, long_about = None, next_help_heading = SEARCH)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct SearchBounds {
    /// Prove the protocol for every n and f within its bound, or find the smallest size that breaks
    ///
    /// For protocols whose handlers only count messages. With -n or -f, only the other varies. With
    /// --set THRESHOLD=?, list the formulas for that threshold that are proved.
    #[arg(long)]
    pub all_sizes: bool,
    /// Find the weakest bound n >= af + b for which the protocol is proved, and a run just below it
    #[arg(long)]
    pub weakest_bound: bool,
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
    /// Largest number of messages that links lose; they duplicate none [default: no limit]
    ///
    /// It implies --links lossy. Messages to and from a process that crashes do not count.
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub max_losses: Option<u8>,
    /// After GST: how often other timers may fire before a pending one must [default: 2]
    ///
    /// Between 1 and 15.
    #[arg(long, value_name = "K", value_parser = clap::value_parser!(u8).range(1..=15))]
    pub timer_ratio: Option<u8>,
    /// Deliver each message at most once over lossy links [default: any number of times]
    #[arg(long, help_heading = NETWORK)]
    pub no_duplicates: bool,
    /// Make the requests of time 0 before any message is delivered [default: at any time]
    #[arg(long, help_heading = NETWORK)]
    pub requests_first: bool,
    /// Compare states by 128-bit fingerprints [default: 64 bits]
    #[arg(long)]
    pub wide_fingerprints: bool,
    /// Explore every order of deliveries, even where they commute
    #[arg(long)]
    pub no_reduction: bool,
    /// Let the adversary choose the results of coin flips in infinite runs [default: random]
    #[arg(long)]
    pub adversarial_coins: bool,
    /// Disable symmetry reduction over processes and values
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
    pub probabilities: Option<u32>,
    /// How Byzantine processes are modelled [default: messages]
    #[arg(long, value_enum, help_heading = FAULTS)]
    pub adversary: Option<ByzantineAdversary>,
    /// The fairness assumption; only fair infinite runs can violate liveness [default: weak]
    #[arg(long, value_enum)]
    pub fairness: Option<Fairness>,
}

/// The verdict that `--expect` requires for exit code 0.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectedVerdict {
    /// No requirement is violated
    Holds,
    /// A requirement is violated
    Violated,
    /// An impossibility theorem applies
    Impossible,
}

/// How a search models Byzantine processes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ByzantineAdversary {
    /// A Byzantine process sends any message that the receiver can distinguish
    Messages,
    /// A Byzantine process is two correct copies with one identity, each with its own input
    Twins,
}

/// The fairness assumption for infinite runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fairness {
    /// A step that stays enabled is eventually taken
    Weak,
    /// A step that is enabled infinitely often is eventually taken
    Strong,
}

/// Generates a builder method for each listed field.
macro_rules! setters {
    ($($field:ident $(.$inner:ident)? => $name:ident: $kind:ty,)*) => {
        $(
            #[doc = concat!("Returns the question with `", stringify!($name), "` set.")]
            #[must_use]
            pub fn $name(mut self, value: $kind) -> Self {
                self.$field$(.$inner)? = Some(value.into());
                self
            }
        )*
    };
}

impl Question {
    /// Creates a question about `n` processes, of which at most `f` are faulty.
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
        inputs => inputs: impl Into<CommaSeparatedList>,
        max_flips => max_flips: u16,
        search.max_timeouts => max_timeouts: u8,
        search.max_crashes => max_crashes: u8,
        search.max_restarts => max_restarts: u8,
        search.max_lies => max_lies: u16,
        search.max_losses => max_losses: u8,
    }

    /// Adds requirements to check. Once any is named, only the named ones are checked.
    #[must_use]
    pub fn require(mut self, names: impl Into<CommaSeparatedList>) -> Self {
        self.require.get_or_insert(CommaSeparatedList(Vec::new())).0.extend(names.into().0);
        self
    }

    /// Asks for a proof for every n and f within the protocol's bound.
    #[must_use]
    pub fn all_sizes(mut self) -> Self {
        self.search.all_sizes = true;
        self
    }

    /// Sets a parameter of the protocol.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl Display) -> Self {
        self.set.push((key.into(), value.to_string()));
        self
    }

    /// Returns the name of the protocol or scenario file to examine; empty if there is none.
    pub(crate) fn subject(&self) -> &str {
        self.protocol.as_deref().unwrap_or_default()
    }

    /// Returns the requirement names given with `--require`.
    pub(crate) fn required(&self) -> &[String] {
        self.require.as_ref().map_or(&[], |names| &names.0)
    }

    /// Returns the options that are set as a TOML table, in declaration order except that the seed
    /// comes last.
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

    /// Returns these options of a scenario file, overridden by the command-line `options`. Those
    /// replace single values and add to the lists of scripted events.
    pub(crate) fn overlay(&self, options: &Self) -> Self {
        let without_seed = |one: &Self| Self { seed: None, ..one.clone() }.table();
        let mut table = without_seed(self);
        for (key, given) in without_seed(options).into_iter().filter(|(key, _)| key != "protocol") {
            match (table.get_mut(&key), given) {
                (Some(Value::Table(mine)), Value::Table(given)) => mine.extend(given),
                (Some(Value::Array(mine)), Value::Array(given))
                    if !COMMA_LIST_KEYS.contains(&&*key) =>
                {
                    mine.extend(given);
                }
                (_, given) => drop(table.insert(key, given)),
            }
        }
        let both = table.try_into().expect("each key has a value that a question had");
        Self { seed: options.seed.or(self.seed), ..both }
    }

    /// Returns true if no option is set other than `keys`, `protocol`, `expect` and `budget`.
    pub(crate) fn sets_only(&self, keys: &[&str]) -> bool {
        let is_allowed =
            |key: &str| keys.contains(&key) || ["protocol", "expect", "budget"].contains(&key);
        self.table().keys().all(|key| is_allowed(key))
    }

    /// Returns the command line `quorate <verb> ...` that has these options.
    pub(crate) fn command(&self, verb: &str) -> String {
        format!("quorate {verb} {self}")
    }

    /// Returns the fault kinds that the scripted faults imply.
    pub(crate) fn scripted_fault_kinds(&self) -> Vec<Faults> {
        let all = [
            (&self.crash, Faults::Crash),
            (&self.omit, Faults::Omission),
            (&self.omit_receive, Faults::GeneralOmission),
            (&self.lie, Faults::Byzantine),
        ];
        all.into_iter().filter(|(values, _)| !values.is_empty()).map(|(_, kind)| kind).collect()
    }
}

/// The options whose list is a single comma-separated value on the command line.
const COMMA_LIST_KEYS: [&str; 3] = ["values", "inputs", "require"];

/// Appends the command-line arguments that set `key` to `value`.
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
        Value::Array(all) if COMMA_LIST_KEYS.contains(&key) => {
            push(&all.iter().map(text).collect::<Vec<_>>().join(","));
        }
        Value::Array(all) => all.iter().for_each(|one| push(&text(one))),
        _ => push(&text(value)),
    }
}

/// Formats the options as command-line arguments, quoted for a shell.
impl Display for Question {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = Vec::new();
        self.table().iter().for_each(|(key, value)| push_option(key, value, &mut all));
        out.write_str(&all.join(" "))
    }
}
