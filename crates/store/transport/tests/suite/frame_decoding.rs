//! Tests of frame decoding and message reassembly, without sockets.

use quorate_transport::protocol::fragmentation::{FRAGMENT_MAX, MessageReassembler, put_fragment};
use quorate_transport::protocol::frame::{
    self, FRAME_MAX, Frame, FrameDecoder, FrameError, FrameKind, HEADER_BYTES,
};

use crate::fuzz_corpus::neighbours;
use crate::fuzz_wire;

#[test]
fn decoding_is_independent_of_chunking() {
    let bytes = fuzz_wire::seed(0).concat();
    let whole = fuzz_wire::run(&[&bytes]);
    assert_eq!((whole.0.len(), &whole.1), (5, &None));
    for size in 1..bytes.len() {
        assert_eq!(fuzz_wire::run(&bytes.chunks(size).collect::<Vec<_>>()), whole, "{size}");
    }
}

#[test]
fn long_message_is_reassembled_in_bounded_memory() {
    let message: Vec<u8> = (0..5 * FRAGMENT_MAX / 2).map(|at| (at % 251) as u8).collect();
    let (mut bytes, mut left) = (Vec::new(), Some(&message[..]));
    while let Some(rest) = left {
        left = put_fragment(&mut bytes, 1, rest);
    }
    let mut decoder = FrameDecoder::new(FRAME_MAX);
    let (mut assembler, mut found, mut fed) = (MessageReassembler::new(4 << 20), Vec::new(), 0);
    for piece in bytes.chunks(9_999) {
        decoder.read_buffer().extend(piece);
        fed += piece.len();
        while let Some(frame) = decoder.frame().expect("it is whole") {
            found.extend(assembler.take(frame).expect("it is in order"));
        }
        // The decoder holds one frame and one read. A vector may have twice the room it needs.
        assert!(decoder.allocated() <= 2 * (FRAME_MAX + (1 << 16)));
        assert!(assembler.allocated() <= 2 * fed);
    }
    assert!(found == [(1, message.into())]);
}

/// Replays the inputs near the seeds of the fuzz target `wire`.
#[test]
fn corrupted_stream_yields_exactly_the_frames_before_the_damage() {
    for bytes in (0..5).map(|from| fuzz_wire::seed(from).concat()) {
        for damaged in neighbours(&bytes, 1) {
            let intact = bytes.iter().zip(&damaged).take_while(|(one, other)| one == other).count();
            assert_eq!(fuzz_wire::run(&[&damaged]).0, fuzz_wire::run(&[&bytes[..intact]]).0);
        }
    }
}

/// The damage is behind valid checksums, as a hostile peer would send it.
#[test]
fn forged_frames_are_read_as_they_were_written_or_refused() {
    for bytes in (0..5).map(|from| fuzz_wire::seed(from).concat()) {
        for (kind, payload) in fuzz_wire::run(&[&bytes]).0 {
            for payload in neighbours(&payload, 1) {
                fuzz_wire::check_frame(Frame { kind, payload: &payload });
                fuzz_wire::check_frame(Frame { kind: FrameKind::Last, payload: &payload });
            }
        }
        for header in neighbours(&bytes[..HEADER_BYTES - 4], 1) {
            let checksum = crc32c::crc32c(&header).to_le_bytes();
            fuzz_wire::run(&[&header, &checksum, &bytes[HEADER_BYTES..]]);
        }
    }
}

fn decode(bytes: &[u8], max: usize) -> Result<usize, FrameError> {
    let mut decoder = FrameDecoder::new(max);
    decoder.read_buffer().extend(bytes);
    let mut frames = 0;
    while decoder.frame()?.is_some() {
        frames += 1;
    }
    Ok(frames)
}

#[test]
fn every_flipped_bit_is_found_at_once() {
    let mut bytes = Vec::new();
    frame::put(&mut bytes, FrameKind::Keepalive, &[]);
    frame::put(&mut bytes, FrameKind::Ack, &[&7_u64.to_le_bytes()]);
    put_fragment(&mut bytes, 3, &[0; 200]);
    put_fragment(&mut bytes, 4, b"a message");
    assert_eq!(decode(&bytes, FRAME_MAX), Ok(4));
    for bit in 0..8 * bytes.len() {
        bytes[bit / 8] ^= 1 << (bit % 8);
        assert!(decode(&bytes, FRAME_MAX).is_err(), "bit {bit} is not missed");
        bytes[bit / 8] ^= 1 << (bit % 8);
    }
}

#[test]
fn version_mismatch_is_distinguished_from_noise() {
    let mut bytes = Vec::new();
    frame::put(&mut bytes, FrameKind::Keepalive, &[]);
    bytes[2] = 9;
    let error = decode(&bytes[..3], FRAME_MAX).expect_err("it is another version");
    assert_eq!(error, FrameError::Version { theirs: 9 });
    assert!(error.to_string().contains("version 9"), "{error}");
    assert_eq!(decode(b"GET / HTTP/1.1", FRAME_MAX), Err(FrameError::Magic));
}

#[test]
fn oversized_frames_and_messages_are_rejected_early() {
    let mut bytes = Vec::new();
    frame::put(&mut bytes, FrameKind::Hello, &[&[0; 65]]);
    let error = decode(&bytes[..HEADER_BYTES], 64).expect_err("it is too long");
    assert_eq!(error, FrameError::FrameTooLong { bytes: 65, max: 64 });
    assert_eq!(decode(&bytes, 65), Ok(1));
    let mut assembler = MessageReassembler::new(10);
    let mut take = |kind, sequence: u64, bytes: usize| {
        let payload = [&sequence.to_le_bytes()[..], &vec![1; bytes]].concat();
        let taken = assembler.take(Frame { kind, payload: &payload });
        taken.map(|message| message.map(|(sequence, bytes)| (sequence, bytes.len())))
    };
    assert_eq!(take(FrameKind::Last, 1, 10), Ok(Some((1, 10))));
    assert_eq!(take(FrameKind::Last, 2, 11), Err(FrameError::MessageTooLong { max: 10 }));
    assert_eq!(take(FrameKind::Part, 2, 6), Ok(None));
    assert_eq!(take(FrameKind::Last, 3, 1), Err(FrameError::Sequence { expected: 2, received: 3 }));
    assert_eq!(take(FrameKind::Part, 2, 5), Err(FrameError::MessageTooLong { max: 10 }));
    assert_eq!(take(FrameKind::Last, 2, 4), Ok(Some((2, 10))));
    assert_eq!(
        take(FrameKind::Part, 3, 0),
        Err(FrameError::InvalidPayload { kind: FrameKind::Part })
    );
    assert_eq!(
        take(FrameKind::Keepalive, 3, 0),
        Err(FrameError::Unexpected { kind: FrameKind::Keepalive })
    );
}
