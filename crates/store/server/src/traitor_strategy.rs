//! The ways in which a traitor of a served group can lie.

use std::str::FromStr;

/// How a traitor lies. Each name that `quorate run --traitor` takes is among them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TraitorStrategy {
    /// It does all of the others but `Twins`, some of them in turn.
    Worst,
    /// It sends nothing.
    Silent,
    /// As the leader, it proposes different blocks to different members.
    Equivocate,
    /// With each vote, it casts one that conflicts.
    ConflictingVotes,
    /// As the leader, it leaves out the commands of all others.
    Censor,
    /// It sends old messages, and proposes old batches.
    Replay,
    /// It submits commands that delete all keys, end all leases, or cannot be decoded.
    Forge,
    /// It gives false blocks, manifests and parts to those who catch up.
    FalseSnapshots,
    /// It gives its own clients false values, and tells the others that their states are wrong.
    FalseAnswers,
    /// It sends random bytes.
    Random,
    /// It flips one bit of each message.
    Flip,
    /// It sends many messages that are cheap to make and costly to handle.
    Flood,
    /// It runs twice with one key, and each copy talks to half of the group.
    Twins,
}

impl TraitorStrategy {
    /// All strategies, with their names on the command line.
    pub const ALL: [(Self, &str); 13] = [
        (Self::Worst, "worst"),
        (Self::Silent, "silent"),
        (Self::Equivocate, "equivocate"),
        (Self::ConflictingVotes, "conflicting-votes"),
        (Self::Censor, "censor"),
        (Self::Replay, "replay"),
        (Self::Forge, "forge"),
        (Self::FalseSnapshots, "false-snapshots"),
        (Self::FalseAnswers, "false-answers"),
        (Self::Random, "random"),
        (Self::Flip, "flip"),
        (Self::Flood, "flood"),
        (Self::Twins, "twins"),
    ];

    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        Self::ALL[self as usize].1
    }
}

impl FromStr for TraitorStrategy {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|(_, known)| *known == name);
        found.map(|(strategy, _)| strategy).ok_or_else(|| {
            let names = Self::ALL.map(|(_, name)| name).join(", ");
            format!("a traitor in a store cannot be {name:?}; it can be {names}")
        })
    }
}
