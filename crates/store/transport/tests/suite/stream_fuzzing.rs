//! Seeded generation, chunking and corruption of frame streams.

use quorate_transport::DeliveryGuarantee;
use quorate_transport::protocol::fragmentation::{FRAGMENT_MAX, MessageReassembler, put_fragment};
use quorate_transport::protocol::frame::{
    self, FRAME_MAX, Frame, FrameDecoder, FrameError, FrameKind, HEADER_BYTES, VERSION,
};
use quorate_transport::protocol::handshake::{
    HandshakeRefusal, Hello, LogIdAndLength, read_number,
};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64;

/// Bound on a decoder's buffer in bytes: one frame and one read, doubled for vector growth.
const DECODER_MAX: usize = 2 * (FRAME_MAX + (1 << 16));
/// The maximum message size in these tests.
const MESSAGE_MAX: usize = 4 << 20;

/// Counts of the frames, messages, streams with fragmented messages, decoding errors and valid
/// hellos that the fuzzing exercised.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct FuzzCoverageCounts {
    pub(crate) frames: u64,
    pub(crate) messages: u64,
    pub(crate) fragmented: u64,
    pub(crate) refused: u64,
    pub(crate) hellos: u64,
}

/// Returns a seeded generator of random numbers below a given bound.
pub(crate) fn random_source(seed: u64) -> impl FnMut(u64) -> u64 {
    let mut rng = Pcg64::seed_from_u64(seed);
    move |count| rng.next_u64() % count.max(1)
}

/// A frame's type and a copy of its payload.
type OwnedFrame = (FrameKind, Vec<u8>);

/// An encoded stream, with the frames and messages that it should decode to.
struct GeneratedFrameStream {
    bytes: Vec<u8>,
    frames: Vec<OwnedFrame>,
    /// The byte offset at which each frame starts in the encoded stream.
    starts: Vec<usize>,
    messages: Vec<Vec<u8>>,
}

impl GeneratedFrameStream {
    fn draw(draw: &mut impl FnMut(u64) -> u64) -> Self {
        let mut stream = Self {
            bytes: Vec::new(),
            frames: Vec::new(),
            starts: Vec::new(),
            messages: Vec::new(),
        };
        let long = draw(150) == 0;
        for _ in 0..1 + draw(12) {
            match draw(4) {
                0 => stream.short(draw),
                _ => {
                    let max = if long { 3 * FRAGMENT_MAX as u64 } else { 300 };
                    let mut message = vec![draw(256) as u8; draw(max) as usize];
                    message.iter_mut().take(64).for_each(|byte| *byte = draw(256) as u8);
                    stream.message(message);
                }
            }
        }
        stream
    }

    fn short(&mut self, draw: &mut impl FnMut(u64) -> u64) {
        let kinds = [
            FrameKind::Hello,
            FrameKind::Welcome,
            FrameKind::Begin,
            FrameKind::Ack,
            FrameKind::Keepalive,
        ];
        let kind = kinds[draw(5) as usize];
        let payload: Vec<u8> = (0..draw(64)).map(|_| draw(256) as u8).collect();
        self.starts.push(self.bytes.len());
        frame::put(&mut self.bytes, kind, &[&payload]);
        self.frames.push((kind, payload));
    }

    fn message(&mut self, message: Vec<u8>) {
        let sequence = self.messages.len() as u64 + 1;
        let mut left = Some(&message[..]);
        while let Some(rest) = left {
            let from = self.bytes.len();
            left = put_fragment(&mut self.bytes, sequence, rest);
            let kind = if left.is_some() { FrameKind::Part } else { FrameKind::Last };
            self.starts.push(from);
            self.frames.push((kind, self.bytes[from + HEADER_BYTES..].to_vec()));
        }
        self.messages.push(message);
    }
}

/// The frames, messages and error decoded from a stream.
#[derive(Default)]
struct DecodedFrameStream {
    frames: Vec<OwnedFrame>,
    messages: Vec<Vec<u8>>,
    error: Option<FrameError>,
}

/// Decodes a stream in random chunks of at most `max` bytes, and checks the memory bounds.
fn read(
    bytes: &[u8],
    max: u64,
    draw: &mut impl FnMut(u64) -> u64,
    context: &str,
) -> DecodedFrameStream {
    let (mut decoder, mut assembler) =
        (FrameDecoder::new(FRAME_MAX), MessageReassembler::new(MESSAGE_MAX));
    let mut found = DecodedFrameStream::default();
    let (mut left, mut fed) = (bytes, 0);
    while !left.is_empty() && found.error.is_none() {
        let room = decoder.read_buffer();
        let free = (room.capacity() - room.len()).min(1 + draw(max) as usize);
        let (piece, after) = left.split_at(left.len().min(free));
        room.extend(piece);
        (left, fed) = (after, fed + piece.len());
        found.error = drain(&mut decoder, &mut assembler, &mut found).err();
        let allocated = (decoder.allocated(), assembler.allocated());
        assert!(allocated.0 <= DECODER_MAX, "{context}: {} bytes for a frame", allocated.0);
        assert!(allocated.1 <= 2 * fed, "{context}: {} bytes for {fed}", allocated.1);
    }
    found
}

fn drain(
    decoder: &mut FrameDecoder,
    assembler: &mut MessageReassembler,
    found: &mut DecodedFrameStream,
) -> Result<(), FrameError> {
    while let Some(frame) = decoder.frame()? {
        found.frames.push((frame.kind, frame.payload.to_vec()));
        if matches!(frame.kind, FrameKind::Part | FrameKind::Last)
            && let Some((_, message)) = assembler.take(frame)?
        {
            found.messages.push(message.to_vec());
        }
    }
    Ok(())
}

/// Draws the maximum size of the pieces in which a stream is fed to the frame decoder.
fn max_chunk(stream: &GeneratedFrameStream, draw: &mut impl FnMut(u64) -> u64) -> u64 {
    let max = if stream.bytes.len() > 10_000 { [1 << 14, 1 << 20] } else { [1, 500] };
    max[draw(2) as usize]
}

/// Checks that a stream decodes correctly however it is chunked.
pub(crate) fn chunked(seed: u64, counts: &mut FuzzCoverageCounts) {
    let mut draw = random_source(seed);
    let stream = GeneratedFrameStream::draw(&mut draw);
    let max = max_chunk(&stream, &mut draw);
    let found = read(&stream.bytes, max, &mut draw, &format!("seed {seed}"));
    assert_eq!(found.error, None, "seed {seed}");
    assert!(found.frames == stream.frames, "seed {seed}: other frames came");
    assert!(found.messages == stream.messages, "seed {seed}: other messages came");
    counts.frames += found.frames.len() as u64;
    counts.messages += found.messages.len() as u64;
    counts.fragmented += u64::from(stream.frames.iter().any(|(kind, _)| *kind == FrameKind::Part));
}

/// Corrupts a stream. Checks that frames before the corruption decode correctly, and that no frame
/// is invented.
pub(crate) fn mutated(seed: u64, counts: &mut FuzzCoverageCounts) {
    let mut draw = random_source(seed);
    let stream = GeneratedFrameStream::draw(&mut draw);
    let mut bytes = stream.bytes.clone();
    let mut intact = bytes.len();
    let mut forged = Vec::new();
    for _ in 0..1 + draw(3) {
        intact = intact.min(mutate(&stream, &mut bytes, &mut forged, &mut draw));
    }
    let max = max_chunk(&stream, &mut draw);
    let context = format!("seed {seed}");
    let found = read(&bytes, max, &mut draw, &context);
    let ends = stream.starts.iter().skip(1).copied().chain([stream.bytes.len()]);
    let before = ends.filter(|end| *end <= intact).count();
    assert!(found.frames.len() >= before, "{context}: a frame is missing before byte {intact}");
    assert!(found.frames[..before] == stream.frames[..before], "{context}: another frame came");
    let written = |frame: &OwnedFrame| stream.frames.contains(frame) || forged.contains(&frame.1);
    assert!(found.frames.iter().all(written), "{context}: a frame came that was never written");
    counts.refused += u64::from(found.error.is_some());
}

/// Applies one random corruption to an encoded frame stream, and returns the length of the
/// unchanged prefix.
fn mutate(
    stream: &GeneratedFrameStream,
    bytes: &mut Vec<u8>,
    forged: &mut Vec<Vec<u8>>,
    draw: &mut impl FnMut(u64) -> u64,
) -> usize {
    let at = draw(bytes.len() as u64) as usize;
    let count = (1 + draw(200) as usize).min(bytes.len() - at);
    match draw(6) {
        0 if at < bytes.len() => bytes[at] ^= 1 << draw(8),
        1 => bytes.truncate(at),
        2 => {
            bytes.drain(at..at + count);
        }
        3 => {
            let again = bytes[at..at + count].to_vec();
            bytes.splice(at..at, again);
        }
        4 => {
            let noise: Vec<u8> = (0..count).map(|_| draw(256) as u8).collect();
            bytes.splice(at..at, noise);
        }
        _ => {
            // Insert a header with valid checksums and an arbitrary length and type at a frame
            // boundary.
            let start = stream.starts[draw(stream.starts.len() as u64) as usize].min(bytes.len());
            let length = [draw(64), draw(1 << 20), draw(1 << 32)][draw(3) as usize] as u32;
            let payload: Vec<u8> = (0..draw(64)).map(|_| draw(256) as u8).collect();
            let mut head = vec![b'q', b'w', VERSION, draw(12) as u8];
            head.extend(length.to_le_bytes());
            head.extend(crc32c::crc32c(&payload).to_le_bytes());
            head.extend(crc32c::crc32c(&head).to_le_bytes());
            head.extend(&payload);
            forged.push(payload);
            bytes.splice(start..start, head);
            return start;
        }
    }
    at
}

/// Checks that handshake frames round-trip, and that corrupted ones are handled safely.
pub(crate) fn hellos(seed: u64, counts: &mut FuzzCoverageCounts) {
    let mut draw = random_source(seed);
    let hello = Hello {
        cluster: draw(u64::MAX),
        fingerprint: draw(u64::MAX),
        incarnation: draw(u64::MAX),
        from: draw(1 << 16) as u16,
        to: draw(1 << 16) as u16,
        delivery: [DeliveryGuarantee::Lossy, DeliveryGuarantee::Reliable][draw(2) as usize],
        log: LogIdAndLength { log: draw(u64::MAX), batches: draw(u64::MAX) },
    };
    let payload = hello.payload();
    assert_eq!(Hello::read(Frame { kind: FrameKind::Hello, payload: &payload }), Ok(hello));
    let mut bytes = payload;
    for _ in 0..draw(3) {
        let at = draw(bytes.len() as u64 + 1) as usize;
        match draw(3) {
            0 => bytes.truncate(at),
            1 => bytes.insert(at, draw(256) as u8),
            _ => bytes.iter_mut().skip(at).take(1).for_each(|byte| *byte = draw(256) as u8),
        }
    }
    let frame = |kind| Frame { kind, payload: &bytes };
    if let Ok(read) = Hello::read(frame(FrameKind::Hello)) {
        assert_eq!(read.payload(), bytes, "seed {seed}: it is read otherwise than it is written");
        counts.hellos += 1;
        let _ = read
            .check_compatible(&hello, 9)
            .map_err(|why| check_refusal_round_trip(why, &read, seed));
    }
    assert!(Hello::read(frame(FrameKind::Last)).is_err(), "seed {seed}");
    let answer: Vec<u8> = (0..draw(11)).map(|_| draw(9) as u8).collect();
    let frame = Frame { kind: FrameKind::Refused, payload: &answer };
    if let Ok(why) = HandshakeRefusal::read(frame, &hello) {
        assert!(answer.len() == 9 && !why.to_string().is_empty(), "seed {seed}");
    }
    let frame = Frame { kind: FrameKind::Ack, payload: &answer };
    assert_eq!(read_number(frame, FrameKind::Ack).is_ok(), answer.len() == 8, "seed {seed}");
}

/// Checks that a handshake refusal, once encoded, is decoded by the refused peer as the same
/// mismatch with the two sides swapped.
fn check_refusal_round_trip(why: HandshakeRefusal, refused: &Hello, seed: u64) {
    let payload = why.payload();
    let decoded =
        HandshakeRefusal::read(Frame { kind: FrameKind::Refused, payload: &payload }, refused);
    let expected = match why {
        HandshakeRefusal::Cluster { local: here, remote: there } => {
            HandshakeRefusal::Cluster { local: there, remote: here }
        }
        HandshakeRefusal::Fingerprint { local: here, remote: there } => {
            HandshakeRefusal::Fingerprint { local: there, remote: here }
        }
        HandshakeRefusal::Delivery { .. } => HandshakeRefusal::Delivery { local: refused.delivery },
        other => other,
    };
    assert_eq!(decoded, Ok(expected), "seed {seed}");
}
