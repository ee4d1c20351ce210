//! Statistics of the faults and operations that the simulation exercised.

use std::fmt;

macro_rules! tally {
    ($($name:ident: $text:literal,)*) => {
        /// Counts of the injected faults and client operations in one or more simulated runs.
        #[derive(Clone, Default, Debug)]
        pub(crate) struct Tally {
            $(pub(crate) $name: u64,)*
        }

        impl Tally {
            /// Adds each fault and operation count of `other` to these statistics.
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
    torn: "torn writes",
    fails: "operations of a disk that failed",
    full: "commits for which there was no room",
    flips: "bits flipped on a disk",
    silent: "lost or misdirected writes and ignored syncs",
    refused: "damaged logs refused",
    replaced: "disks replaced by an older copy or an empty one",
    remembered: "of these refused by what the others remembered",
    pauses: "pauses",
    cuts: "partitions",
    handed_over: "leadership transfers",
    lost: "messages lost",
    doubled: "messages duplicated",
    checkpoints: "log compactions",
    beside: "checkpoints written in the background",
    installed: "snapshots installed from a peer",
    parts: "parts of snapshots sent where members may lie",
    convicted: "runs in which p0 has convicted a traitor",
    compared: "states compared at the same slot",
    digests: "matching hashes in the servers' own corruption check",
    acknowledged: "commands acknowledged",
    unknown: "commands and reads whose outcome is unknown",
    reads: "linearizable reads",
    renewed: "leases renewed",
    ended: "leases that ended since nobody renewed them",
    changes: "membership changes requested",
    left: "members that learnt of their removal",
    undecided: "histories too large to be judged",
}
