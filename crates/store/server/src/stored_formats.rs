//! Pins the bytes of every record that a member writes to its log, because users' logs have them.
//!
//! `#[derive(Data)]` encodes a variant by its position, and fields in their order. So to move or to
//! delete one, even an unused one, would give existing logs another meaning.
//!
//! Each line of a file in `tests/golden` has an encoding and its meaning. The encoding never
//! changes, and the meaning only if a name does. A new variant goes last, and gets a new line.

use std::collections::BTreeSet;
use std::time::Duration;

use quorate_kernel::engine::decode;
use quorate_kernel::{Coded, DataType, Form, Group, Process, Reflect, Term, encoded};
use quorate_mvcc::{Expirable, Store};
use quorate_protocols::log::raft::{self, Raft};
use quorate_protocols::log::simplex;
use quorate_runtime::{
    LogIdAndLength, LogOwner, Recovery, RecoveryError, ScannedStorage, SnapshotStream, Storage,
};
use quorate_wal::Wal;
use quorate_wal::memory::MemoryDisk;

use crate::config::MEMBER_SLOTS_MAX;
use crate::kv::expiry_votes::{ExpiryVotes, LeaseCommand};
use crate::kv::snapshot::StoreSnapshot;
use crate::replication::{ElectionTiming, LogCommand, LogProtocol};

/// The variants of enums, each by the name of its enum and its own.
type Variants = BTreeSet<(&'static str, &'static str)>;

fn bytes(digits: &str) -> Vec<u8> {
    hex::decode(digits.replace(' ', "")).expect("they are hexadecimal digits")
}

/// Collects the variants of all enums that a value of this type can hold. No stored type is
/// recursive.
fn possible_variants(data_type: DataType, found: &mut Variants) {
    let parts = match data_type {
        DataType::Option(item) | DataType::List(item) | DataType::Set(item) => vec![item],
        DataType::Map(key, value) => vec![key, value],
        DataType::Tuple(parts) => parts.into(),
        DataType::Named(named) => {
            if named.is_enum {
                found.extend(named.variants.iter().map(|variant| (named.name, variant.name)));
            }
            let fields = named.variants.iter().flat_map(|variant| variant.fields);
            fields.map(|(_, field)| *field).collect()
        }
        _ => Vec::new(),
    };
    parts.into_iter().for_each(|part| possible_variants(part(), found));
}

/// Collects the variants that `term`, a value of this type, holds.
fn present_variants(term: &Term, data_type: DataType, found: &mut Variants) {
    match (term, data_type) {
        (Term::None, _) => {}
        (_, DataType::Option(content)) => present_variants(term, content(), found),
        (Term::List(items), DataType::List(item)) | (Term::Set(items), DataType::Set(item)) => {
            items.iter().for_each(|term| present_variants(term, item(), found));
        }
        (Term::Tuple(terms), DataType::Tuple(parts)) => {
            terms.iter().zip(parts).for_each(|(term, part)| present_variants(term, part(), found));
        }
        (Term::Map(entries), DataType::Map(key_type, value_type)) => {
            for (key, value) in entries {
                present_variants(key, key_type(), found);
                present_variants(value, value_type(), found);
            }
        }
        (Term::Node(node), DataType::Named(named)) => {
            let variant = named.variants.iter().find(|variant| variant.name == node.name);
            let variant = variant.expect("a term has a variant of its type");
            if named.is_enum {
                found.insert((named.name, variant.name));
            }
            for ((_, term), (_, field)) in node.fields.iter().zip(variant.fields) {
                present_variants(term, field(), found);
            }
        }
        _ => {}
    }
}

/// Asserts that each line of `golden` is read as it says and written again as it is, and that the
/// lines together have every variant that a `T` can hold.
fn assert_pinned<T: Coded + Reflect>(golden: &str, name: &str) {
    let (mut possible, mut present) = (Variants::new(), Variants::new());
    for line in golden.lines() {
        let (digits, meaning) = line.split_once(' ').expect("a line has two parts");
        let value: T = decode(&bytes(digits), MEMBER_SLOTS_MAX, None).expect(line);
        let term = value.to_term(Form::Exact);
        assert_eq!(format!("{term:?}"), meaning, "the meaning of {digits} has changed");
        assert_eq!(hex::encode(encoded(&value)), digits, "the bytes of {meaning} have changed");
        present_variants(&term, T::data_type(), &mut present);
    }

    possible_variants(T::data_type(), &mut possible);
    assert_eq!(possible, present, "each variant needs a line in tests/golden/{name}.txt");
}

macro_rules! assert_pinned {
    ($type:ty, $name:literal) => {
        assert_pinned::<$type>(include_str!(concat!("../tests/golden/", $name, ".txt")), $name)
    };
}

#[test]
fn records_and_state_of_raft() {
    assert_pinned!(raft::Record<LogCommand>, "raft-record");
    assert_pinned!(raft::PersistentState<LogCommand>, "raft-state");
}

#[test]
fn records_and_state_of_simplex() {
    assert_pinned!(simplex::Record<LogCommand>, "simplex-record");
    assert_pinned!(simplex::Durable<LogCommand>, "simplex-state");
}

#[test]
fn commands_and_votes_about_leases() {
    assert_pinned!(LeaseCommand, "lease-command");
    assert_pinned!(ExpiryVotes, "expiry-votes");

    let renewal = LeaseCommand::Renew(Expirable::Session(7).parts());
    assert_eq!(renewal.bytes(), bytes("ff 00 01 0e"));
    assert_eq!(LeaseCommand::read(&bytes("ff 00 01 0e")), Some(renewal));
}

#[test]
fn header_of_a_command() {
    for (command, pinned, deadline) in [
        (LogCommand::with_origin(Process(1), 2, b"c"), "0100 0200000000000000 63", None),
        (
            LogCommand::with_deadline(Process(1), 2, 3, b"c"),
            "0180 0200000000000000 0300000000000000 63",
            Some(3),
        ),
    ] {
        assert_eq!(*command.0, bytes(pinned));
        assert_eq!(command.parts(), Some((Process(1), 2, &b"c"[..])));
        assert_eq!(command.deadline(), deadline);
    }
}

/// The tests of `quorate-mvcc` pin the rest of a snapshot.
#[test]
fn header_of_a_snapshot() {
    let (store, mut written) = (Store::default(), Vec::new());
    StoreSnapshot::new(&store, 3, 4, &ExpiryVotes::default()).write_all(&mut written);
    let header = bytes("0300000000000000 0400000000000000 0200000000000000 0000");
    assert_eq!(written, [header, store.save()].concat());
}

/// One record of each kind that the runtime has, in the order of a log.
const RUNTIME_RECORDS: [&str; 4] = [
    // A chunk of the snapshot.
    "07 6162",
    // The base: the cluster, the process, the id of the log, the last chunk, and Raft's state.
    "08 0b00000000000000 0100 0c00000000000000 0100000000000000 63 \
     04 00 00 000000000000 00 00 00 00 00 00 00",
    // Two of Raft's records, each after its length.
    "01 04000000 00050102 02000000 0609",
    // The id and the length of the log of p2.
    "04 0200 0d00000000000000 0e00000000000000",
];

/// An application that only collects the chunks of its snapshot.
#[derive(Default)]
struct Chunks(Vec<u8>);

impl Recovery<Raft<LogCommand>> for Chunks {
    fn restore(
        &mut self,
        chunk: &[u8],
        _: Option<&raft::PersistentState<LogCommand>>,
    ) -> Result<(), String> {
        self.0.extend(chunk);
        Ok(())
    }

    fn replay(
        &mut self,
        _: Process,
        _: &raft::Config,
        _: &mut raft::PersistentState<LogCommand>,
    ) -> Result<(), String> {
        Ok(())
    }
}

/// Writes the records to a new log, and reads that as a member does.
fn read_log(
    records: &[Vec<u8>],
    chunks: &mut Chunks,
) -> Result<ScannedStorage<Raft<LogCommand>, MemoryDisk>, RecoveryError> {
    let (disk, small) = (MemoryDisk::new(0), quorate_wal::Settings { segment_bytes: 4 << 10 });
    let mut wal = Wal::open(disk.clone(), small).expect("the disk is empty").wal;
    records.iter().try_for_each(|record| wal.append(record)).expect("they are short");
    wal.commit().expect("there is room");

    let second = Duration::from_secs(1);
    let timing = ElectionTiming { heartbeat: second, election: 2 * second };
    let config = Raft::<LogCommand>::configure_store("raft", Group { n: 3, f: 1 }, timing, &[]);
    Storage::read(disk, None, (&config.expect("it is valid"), 3), chunks)
}

#[test]
fn records_of_the_runtime() {
    let mut chunks = Chunks::default();
    let log = read_log(&RUNTIME_RECORDS.map(bytes), &mut chunks).expect("it is a log");
    assert_eq!(chunks.0, b"abc");
    assert_eq!(log.owner, LogOwner { cluster: 11, process: Process(1), log: 12 });
    let raft::PersistentState { term, voted_for, stored_commit, .. } = log.stable;
    assert_eq!((term, voted_for, stored_commit), (5, Some(Process(2)), 9));
    assert_eq!(log.logs().of(Process(2)), LogIdAndLength { log: 13, batches: 14 });
}

/// The match in `Replay::take` has a default, so only this notices a new kind of record.
#[test]
fn the_runtime_has_no_further_kind_of_record() {
    let pinned = RUNTIME_RECORDS.map(bytes);
    for tag in (0..=u8::MAX).filter(|tag| pinned.iter().all(|record| record[0] != *tag)) {
        for at in 0..pinned.len() {
            let mut records = pinned.clone();
            records[at][0] = tag;
            let error = read_log(&records, &mut Chunks::default()).err();
            let is_refused =
                matches!(error, Some(RecoveryError::ForeignRecord { record }) if record == at);
            assert!(is_refused, "a record with the tag {tag} needs a sample: {error:?}");
        }
    }
}
