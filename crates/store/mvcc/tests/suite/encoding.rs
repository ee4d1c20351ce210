//! Tests the binary encoding of commands and snapshots.

use quorate_mvcc::{
    Command, CommandResult, CorruptData, DEPTH_MAX, Error, Put, PutResult, Range, Store, Txn,
    TxnOperation,
};

use crate::fuzz_corpus::neighbours;
use crate::request_generator::RequestGenerator;
use crate::{fuzz_store, random_stores};

#[test]
fn decoded_command_equals_direct_request() {
    let (mut one, mut other) = (Store::default(), Store::default());
    let mut generator = RequestGenerator::new(1);
    for _ in 0..3000 {
        let command = generator.command();
        let bytes = command.encode();
        let done = other.apply(&Command::decode(&bytes).expect("it was written"));
        let expected = match &command {
            Command::Put(put) => one.put(put).map(CommandResult::Put),
            Command::Delete(delete) => one.delete(delete).map(CommandResult::Delete),
            Command::Txn(txn) => one.txn(txn).map(CommandResult::Txn),
            Command::Compact(revision) => {
                one.compact(*revision).map(|()| CommandResult::Compact(one.revision()))
            }
            other => panic!("{other:?} was not to be drawn"),
        };
        assert_eq!(done, expected);
        generator.revision = one.revision();
        generator.compacted = one.compacted().unwrap_or(0);
    }
    random_stores::assert_equivalent(&one, &other);
}

/// Pins the binary encoding of commands to fixed bytes, so that later versions can read existing
/// logs.
#[test]
fn command_encoding_is_stable() {
    let put = Put { key: b"ab".into(), value: b"c".into(), lease: -2, ..Put::default() };
    let put = Command::Put(Put { previous: true, ..put });
    assert_eq!(put.encode(), b"\x01\x00\x02ab\x01c\x03\x01");
    let range = TxnOperation::Range(Range { limit: 300, ..Range::default() });
    let txn = Command::Txn(Txn { failure: vec![range], ..Txn::default() });
    let bytes = b"\x01\x02\x00\x00\x01\x03\x00\x00\xd8\x04\x00\x00\x00\x00\x00\x00\x00\x00";
    assert_eq!(txn.encode(), bytes);
    assert_eq!(Command::Compact(i64::MAX).encode()[..2], [1, 3]);
}

#[test]
fn varints_round_trip_at_their_limits() {
    for revision in [0, 1, -1, 63, 64, -64, -65, i64::MAX, i64::MIN, i64::MIN + 1] {
        let command = Command::Compact(revision);
        assert_eq!(Command::decode(&command.encode()), Ok(command));
    }
    // The first varint overflows 64 bits; the second has a redundant trailing zero byte.
    for long in [&[1, 3, 255, 255, 255, 255, 255, 255, 255, 255, 255, 2][..], &[1, 3, 0x81, 0]] {
        assert_eq!(Command::decode(long), Err(CorruptData::Byte(long.len() - 1)));
    }
}

fn nested(depth: usize) -> Command {
    let put = TxnOperation::Put(Put { key: b"a".into(), ..Put::default() });
    let mut txn = Txn { success: vec![put], ..Txn::default() };
    for _ in 0..depth {
        txn = Txn { success: vec![TxnOperation::Txn(txn)], ..Txn::default() };
    }
    Command::Txn(txn)
}

/// The limit is a count, which leaves most of the stack free: this thread has a quarter of one.
#[test]
fn txn_nesting_is_limited() {
    let thread = std::thread::Builder::new().stack_size(512 << 10).spawn(check_nesting);
    thread.expect("a thread can be started").join().expect("the checks pass");
}

fn check_nesting() {
    let (deep, mut store) = (nested(DEPTH_MAX), Store::default());
    assert!(store.work(&deep) > 0 && store.apply(&deep).is_ok() && store.len() == 1);
    assert_eq!(store.apply(&nested(DEPTH_MAX + 1)), Err(Error::TooManyOperations));
    assert_eq!(Command::decode(&deep.encode()), Ok(deep));
    assert_eq!([0, 1].map(|more| nested(DEPTH_MAX + more).check().is_ok()), [true, false]);
    let bytes = nested(DEPTH_MAX + 1).encode();
    assert!(matches!(Command::decode(&bytes), Err(CorruptData::Byte(_))));
    // A million nested transactions would overflow the stack.
    let mut bytes = vec![1, 2];
    bytes.extend([0, 1, 2].repeat(1_000_000));
    assert!(Command::decode(&bytes).is_err());
}

/// A length that exceeds the input is rejected before memory is allocated for it.
#[test]
fn oversized_length_prefix_is_rejected() {
    let mut bytes = vec![1, 0];
    bytes.extend([0xff; 9]);
    bytes.push(1);
    assert_eq!(Command::decode(&bytes), Err(CorruptData::Truncated));
    let mut bytes = vec![1, 2];
    bytes.extend([0xff, 0xff, 0xff, 0xff, 0x0f]);
    assert_eq!(Command::decode(&bytes), Err(CorruptData::Truncated));
}

#[test]
fn every_truncated_command_is_rejected() {
    let mut generator = RequestGenerator::new(2);
    for number in 0..300 {
        (generator.leases, generator.users) = (number % 2 == 1, number % 3 == 1);
        let command = generator.command();
        let bytes = command.encode();
        assert_eq!(Command::decode(&bytes), Ok(command));
        for cut in 0..bytes.len() {
            assert_eq!(Command::decode(&bytes[..cut]), Err(CorruptData::Truncated));
        }
    }
}

#[test]
fn loaded_snapshot_behaves_like_the_original() {
    for seed in 0..30 {
        let mut generator = RequestGenerator::new(seed);
        generator.leases = seed % 2 == 1;
        let mut store = random_stores::random_store(&mut generator, 100);
        let mut loaded = Store::load(&store.save()).expect("it was saved");
        random_stores::assert_equivalent(&store, &loaded);
        for _ in 0..50 {
            let request = generator.random_request();
            let (one, other) = (&mut store, &mut loaded);
            assert_eq!(
                random_stores::execute(one, &request),
                random_stores::execute(other, &request)
            );
        }
        random_stores::assert_equivalent(&store, &loaded);
    }
    random_stores::assert_equivalent(
        &Store::default(),
        &Store::load(&Store::default().save()).expect("saved"),
    );
}

#[test]
fn every_bit_flip_and_truncation_of_a_snapshot_is_rejected() {
    for seed in 0..4 {
        let mut generator = RequestGenerator::new(seed);
        generator.leases = seed % 2 == 1;
        let bytes = random_stores::random_store(&mut generator, 60).save();
        assert!(bytes.len() > 100);
        for at in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[at / 8] ^= 1 << (at % 8);
            assert!(Store::load(&flipped).is_err(), "bit {at}");
        }
        for cut in 0..bytes.len() {
            assert!(Store::load(&bytes[..cut]).is_err(), "cut at {cut}");
        }
        assert!(Store::load(&[&bytes[..], &[0]].concat()).is_err());
    }
}

/// Replays seeds of the fuzz target `store`, and the inputs near them.
#[test]
fn corrupted_input_is_rejected_or_canonical() {
    let (mut commands, mut snapshots) = ([0; 2], [0; 2]);
    for seed in [18, 20, 30].map(fuzz_store::seed) {
        let parts: Vec<&[u8]> = seed.iter().map(Vec::as_slice).collect();
        assert_eq!(fuzz_store::run(&parts), parts.len());
        for snapshot in neighbours(parts[0], 1) {
            snapshots[fuzz_store::run(&[&snapshot])] += 1;
        }
        for command in parts[1..].iter().flat_map(|command| neighbours(command, 2)) {
            commands[fuzz_store::run(&[&[], &command])] += 1;
        }
    }
    // Both outcomes must occur often enough for the test to be meaningful.
    assert!([commands, snapshots].concat().iter().all(|count| *count > 50));
}

#[test]
fn decode_errors_are_descriptive() {
    let cut = Store::load(&Store::default().save()[..9]).expect_err("it is cut");
    assert_eq!(cut.to_string(), "the data is truncated: use another copy");
    assert_eq!(Command::decode(&[2]), Err(CorruptData::Version));
    assert_eq!(Store::load(b"another kind of file"), Err(CorruptData::Version));
    let mut store = Store::default();
    let put = Put { key: b"a".into(), ..Put::default() };
    let done = CommandResult::Put(PutResult { revision: 2, previous: None });
    assert_eq!(store.apply(&Command::Put(put)), Ok(done));
    assert_eq!(store.apply(&Command::Compact(3)), Err(Error::FutureRevision));
}

#[test]
fn snapshot_of_another_format_is_refused() {
    let mut saved = Store::default().save();
    for version in [saved[7] - 1, saved[7] + 1] {
        saved[7] = version;
        assert_eq!(Store::load(&saved), Err(CorruptData::Version));
        assert_eq!(Store::default().snapshot_decoder().push(&saved), Err(CorruptData::Version));
    }
}

/// Keys are written and the history is compacted between chunks. The snapshot must still hold the
/// state at its start.
#[test]
fn incremental_snapshot_ignores_concurrent_writes() {
    let mut store = Store::default();
    let put = |store: &mut Store, number: usize| {
        let (key, value) = (format!("k{}", number % 300).into_bytes(), vec![7; 1_000]);
        store.put(&Put { key, value: value.into(), ..Put::default() }).expect("it has a key");
    };
    (0..2_000).for_each(|number| put(&mut store, number));
    let (then, mut encoder) = (store.save(), store.snapshot_encoder());
    let bytes = loop {
        if let Some(bytes) = encoder.measure() {
            break bytes;
        }
        put(&mut store, 1);
    };
    let (mut saved, mut parts) = (Vec::new(), 0);
    while encoder.write(&mut saved) {
        parts += 1;
        (0..10).for_each(|number| put(&mut store, 17 * parts + number));
        store.compact(store.revision() - 3).expect("it has come");
    }
    assert!(parts > 5, "it is written in {parts} parts");
    assert_eq!((saved.len(), saved == then), (bytes, true));
}
