//! Tests of frame decoding and message reassembly, without sockets.

use quorate_transport::protocol::fragmentation::{MessageReassembler, put_fragment};
use quorate_transport::protocol::frame::{
    self, FRAME_MAX, Frame, FrameDecoder, FrameError, FrameKind, HEADER_BYTES,
};

use crate::stream_fuzzing::{self, FuzzCoverageCounts};

const SEEDS: u64 = 1_500;

#[test]
fn decoding_is_independent_of_chunking() {
    let mut tally = FuzzCoverageCounts::default();
    for seed in 0..SEEDS {
        stream_fuzzing::chunked(seed, &mut tally);
    }
    assert!(tally.messages > 4 * SEEDS && tally.frames > tally.messages, "{tally:?}");
    assert!(tally.fragmented > SEEDS / 500, "{tally:?}");
}

#[test]
fn corrupted_stream_never_yields_an_unwritten_frame() {
    let mut tally = FuzzCoverageCounts::default();
    for seed in 0..SEEDS {
        stream_fuzzing::mutated(seed, &mut tally);
    }
    assert!(tally.refused > SEEDS / 2 && tally.refused < SEEDS, "{tally:?}");
}

#[test]
fn hellos_are_read_as_they_were_written_or_refused() {
    let mut tally = FuzzCoverageCounts::default();
    for seed in 0..10 * SEEDS {
        stream_fuzzing::hellos(seed, &mut tally);
    }
    assert!(tally.hellos > SEEDS && tally.hellos < 10 * SEEDS, "{tally:?}");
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
