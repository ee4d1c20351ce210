//! The format of the certificates that prove agreement solvable or impossible in a number of
//! rounds. These are the only definitions that the search and the verifier share.

use serde::{Deserialize, Serialize};

/// The identifier of the certificate format.
pub const SCHEMA: &str = "quorate/certificate";
/// The version of the certificate format.
pub const VERSION: u32 = 1;

/// A solvability question with its answer and the evidence for it.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub struct Certificate {
    /// The identifier of the certificate's file format, which is always [`SCHEMA`].
    pub schema: String,
    /// The version of the certificate format, which is [`VERSION`].
    pub version: u32,
    /// A checksum of question and answer (FNV-1a, 64 bits), against damage and not against forgery.
    pub digest: String,
    /// The solvability question (model, n, f and rounds) that the certificate answers.
    pub question: Question,
    /// Whether agreement is solvable, with the evidence: an algorithm or an impossibility proof.
    #[serde(flatten)]
    pub answer: Answer,
}

impl Certificate {
    /// Returns a certificate in the current format, with its digest.
    #[must_use]
    pub fn new(question: Question, answer: Answer) -> Self {
        let mut certificate = Self {
            schema: SCHEMA.into(),
            version: VERSION,
            digest: String::new(),
            question,
            answer,
        };
        certificate.digest = certificate.computed_digest();
        certificate
    }

    /// Computes the certificate's checksum (64-bit FNV-1a, in hexadecimal) over its question and
    /// answer.
    #[must_use]
    pub fn computed_digest(&self) -> String {
        struct Fnv(u64);
        impl std::io::Write for Fnv {
            fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
                for byte in bytes {
                    self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
                }
                Ok(bytes.len())
            }
            fn flush(&mut self) -> std::io::Result<()> {
                Ok(())
            }
        }
        let mut sum = Fnv(0xcbf2_9ce4_8422_2325);
        let written = serde_json::to_writer(&mut sum, &(&self.question, &self.answer));
        written.expect("plain data can be written");
        format!("{:016x}", sum.0)
    }
}

/// A solvability question: can n processes, at most f of them faulty, solve binary consensus
/// within a given number of rounds?
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The communication and fault model.
    pub model: RoundModel,
    /// The number of processes.
    pub n: u16,
    /// The maximum number of faulty processes. In the models with late messages, it is the number
    /// of senders that a process may miss in a round. With [`RoundModel::LossFew`], it is the
    /// maximum number of lost messages.
    pub f: u16,
    /// The number of rounds by which processes must decide.
    pub rounds: u16,
    /// With [`RoundModel::Loss`], the loss patterns allowed in each round; the last entry also
    /// applies to later rounds, and an empty list allows all. Each entry is a bit mask: 1 for no
    /// loss, 2 for the loss of p0's message, 4 for that of p1's, 8 for both.
    #[serde(default, skip_serializing_if = "SmallByteList::is_empty")]
    pub losses: SmallByteList,
}

impl Question {
    /// Returns the question for consensus in a fixed number of rounds.
    #[must_use]
    pub fn new(model: RoundModel, n: u16, f: u16, rounds: u16) -> Self {
        Self { model, n, f, rounds, losses: SmallByteList::default() }
    }
}

/// A list of at most 32 bytes that is `Copy`.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[serde(try_from = "Vec<u8>", into = "Vec<u8>")]
pub struct SmallByteList {
    listed: [u8; Self::CAPACITY],
    count: u8,
}

impl SmallByteList {
    /// The maximum number of bytes in the list.
    pub const CAPACITY: usize = 32;

    /// Returns whether the list is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Returns the elements as a slice.
    #[must_use]
    pub fn all(&self) -> &[u8] {
        &self.listed[..usize::from(self.count)]
    }

    /// Returns the element at index `at`, if there is one.
    #[must_use]
    pub fn get(&self, at: usize) -> Option<u8> {
        self.all().get(at).copied()
    }
}

impl std::fmt::Debug for SmallByteList {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.all().fmt(out)
    }
}

impl TryFrom<Vec<u8>> for SmallByteList {
    type Error = &'static str;

    fn try_from(all: Vec<u8>) -> Result<Self, Self::Error> {
        let mut numbers = Self { count: all.len() as u8, ..Self::default() };
        let room = numbers.listed.get_mut(..all.len()).ok_or("a list of numbers is too long")?;
        room.copy_from_slice(&all);
        Ok(numbers)
    }
}

impl From<SmallByteList> for Vec<u8> {
    fn from(numbers: SmallByteList) -> Self {
        numbers.all().to_vec()
    }
}

/// The communication and fault model: what the adversary may do in a round.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "kebab-case")]
pub enum RoundModel {
    /// Crash faults: in its last round, a faulty process reaches any subset of the others.
    Crash,
    /// Two generals who both send in every round. The question lists the allowed loss patterns.
    Loss,
    /// Two generals who both send in every round. At most f messages are lost.
    LossFew,
    /// Two generals who send alternately, p0 first. Any message may be lost.
    LossInTurn,
    /// Asynchronous rounds: no process fails, but each may miss the messages of f others in every
    /// round.
    Late,
    /// Asynchronous rounds in which each process may miss the messages of f others, and all must
    /// decide the input of p0 (the commander's order).
    LateOrder,
    /// Asynchronous rounds with signatures: each process hears from all but f others, which are
    /// late or faulty and silent. A faulty process may lie about itself, but can only relay or
    /// withhold the messages of others.
    LateSigned,
    /// Iterated immediate snapshot: no process fails, and in every round each sees the processes in
    /// one immediate snapshot of shared memory.
    ImmediateSnapshot,
    /// Iterated atomic snapshot: like `ImmediateSnapshot`, but snapshots need not be immediate.
    Snapshot,
    /// Byzantine faults: a faulty process may report any view, and a different one to each
    /// receiver.
    Byzantine,
    /// Byzantine faults with signatures: a faulty process can only relay or withhold the messages
    /// of others.
    Signed,
}

/// The answer to a solvability question, with its evidence.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
#[serde(tag = "verdict", rename_all = "kebab-case")]
pub enum Answer {
    /// No algorithm solves consensus: an indistinguishability chain leads from an execution that
    /// must decide 0 to one that must decide 1.
    Impossible {
        /// The indistinguishability chain: a sequence of executions. For each two adjacent
        /// executions, some process cannot tell them apart, so both must have the same decision.
        chain: Vec<ChainLink>,
    },
    /// An algorithm exists that solves the agreement problem in the given number of rounds.
    Solvable {
        /// The algorithm that solves the problem, as a decision for each full-information view of a
        /// process.
        table: DecisionMap,
    },
}

/// One execution in an indistinguishability chain.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub struct ChainLink {
    /// The inputs and faults of the execution.
    pub execution: Execution,
    /// The process that cannot distinguish this execution from the next. `None` in the last link.
    pub same: Option<u16>,
}

/// An execution of the full-information protocol, determined by its inputs and faults.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Hash, Debug)]
#[serde(deny_unknown_fields)]
pub struct Execution {
    /// The input of each process.
    pub inputs: Vec<u8>,
    /// The faulty processes.
    pub faulty: Vec<u16>,
    /// The faults in command-line syntax: `crash p0@1:p1`, `omit p0@1:p1`, `miss p1@1:p0`, `lose
    /// p0@1:p1`, `lie p0@2:p1=(0,1,-)`. A lie in round 1 claims an input; a later one claims what
    /// was received from each process in the previous round.
    pub faults: Vec<String>,
}

/// An algorithm as a table from views to decisions.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub struct DecisionMap {
    /// Whether views record the sender of each message. If not, a view is the process's own
    /// previous view followed by the sorted multiset of views received.
    pub names: bool,
    /// The views of rounds 1, 2, ... Each view is a list of indices into the previous round. With
    /// names, it has the owner first, then one index per process, or -1 if nothing was received. In
    /// round 0, the view of process p with input v has index 2p + v, or v without names.
    pub views: Vec<Vec<Vec<i32>>>,
    /// The decision for each view of the last round.
    pub decisions: Vec<u8>,
}
