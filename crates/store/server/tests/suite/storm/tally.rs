//! What happened.

use std::fmt;

macro_rules! tally {
    ($($name:ident: $text:literal,)*) => {
        /// What happened in some runs.
        #[derive(Clone, Default, Debug)]
        pub(crate) struct Tally {
            $(pub(crate) $name: u64,)*
        }

        impl Tally {
            /// Adds another.
            pub(crate) fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)*
            }
        }

        impl fmt::Display for Tally {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                $(writeln!(out, "{:>12}  {}", self.$name, $text)?;)*
                Ok(())
            }
        }
    };
}

tally! {
    runs: "runs",
    five: "of these with five processes",
    crashes: "crashes",
    in_commits: "of these in an operation of the disk",
    in_openings: "of these while the log was opened",
    torn: "ends of a log that were torn",
    fails: "operations of a disk that failed",
    full: "commits for which there was no room",
    flips: "bits flipped on a disk",
    silent: "writes that a disk lost, misdirected or made light of",
    refused: "damaged logs refused",
    replaced: "disks replaced by an older copy or an empty one",
    remembered: "of these refused by what the others remembered",
    pauses: "pauses",
    cuts: "partitions",
    handed_over: "leads handed over",
    lost: "messages lost",
    doubled: "messages doubled",
    checkpoints: "logs begun anew with a state",
    beside: "of these with the state written while the log went on",
    installed: "states taken over from a leader",
    brought: "states taken over with votes",
    compared: "states compared at the same place",
    digests: "parts of states that the servers themselves found to be the same",
    acknowledged: "commands acknowledged",
    unknown: "commands and reads whose outcome is unknown",
    reads: "linearizable reads",
    renewed: "leases renewed",
    ended: "leases that ended since nobody renewed them",
    changes: "changes of the members asked for",
    left: "processes that heard that they are no members any more",
    undecided: "histories too large to be judged",
}
