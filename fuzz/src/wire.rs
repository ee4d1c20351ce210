//! The target `wire`: peers' frames, the handshake and message reassembly. Each part is the
//! result of one read.

use quorate_transport::DeliveryGuarantee;
use quorate_transport::protocol::fragmentation::{MessageReassembler, put_fragment};
use quorate_transport::protocol::frame::{
    self, FRAME_MAX, Frame, FrameDecoder, FrameError, FrameKind,
};
use quorate_transport::protocol::handshake::{
    HandshakeRefusal, Hello, LogIdAndLength, read_number,
};

const MESSAGE_MAX: usize = 1_000;

fn hello(from: u16, to: u16) -> Hello {
    let log = LogIdAndLength { log: 5, batches: 9 };
    let delivery = DeliveryGuarantee::Reliable;
    Hello { cluster: 7, fingerprint: 8, incarnation: 1, from, to, delivery, log }
}

/// Returns the parts of a valid input in which process `from` dials.
pub fn seed(from: u16) -> Vec<Vec<u8>> {
    let (mut first, mut second) = (Vec::new(), Vec::new());
    frame::put(&mut first, FrameKind::Hello, &[&hello(from, 0).payload()]);
    if let Err(refusal) = hello(from, 0).check_compatible(&hello(0, 1), 3) {
        frame::put(&mut first, FrameKind::Refused, &[&refusal.payload()]);
    }
    frame::put(&mut first, FrameKind::Ack, &[&7_u64.to_le_bytes()]);
    frame::put(&mut second, FrameKind::Part, &[&1_u64.to_le_bytes(), b"a mes"]);
    put_fragment(&mut second, 1, b"sage");
    vec![first, second]
}

/// Asserts that the refused peer reads the same mismatch, with the two sides swapped.
fn check_refusal(why: HandshakeRefusal, refused: &Hello) {
    use HandshakeRefusal::{Cluster, Delivery, Fingerprint};
    let expected = match why {
        Cluster { local, remote } => Cluster { local: remote, remote: local },
        Fingerprint { local, remote } => Fingerprint { local: remote, remote: local },
        Delivery { .. } => Delivery { local: refused.delivery },
        other => other,
    };
    let frame = Frame { kind: FrameKind::Refused, payload: &why.payload() };
    assert_eq!(HandshakeRefusal::read(frame, refused), Ok(expected), "{why}");
}

/// Reads a frame as each message of the handshake.
pub fn check_frame(frame: Frame<'_>) {
    let own = hello(0, 1);
    if let Ok(hello) = Hello::read(frame) {
        assert_eq!((FrameKind::Hello, &hello.payload()[..]), (frame.kind, frame.payload));
        hello.check_compatible(&own, 3).unwrap_or_else(|why| check_refusal(why, &hello));
    }
    if let Ok(why) = HandshakeRefusal::read(frame, &own) {
        assert!(frame.payload.len() == 9 && !why.to_string().is_empty());
    }
    assert_eq!(read_number(frame, frame.kind).is_ok(), frame.payload.len() == 8);
}

/// Runs one input. Returns its frames up to the first error, and that error.
pub fn run(parts: &[&[u8]]) -> (Vec<(FrameKind, Vec<u8>)>, Option<FrameError>) {
    let mut decoder = FrameDecoder::new(FRAME_MAX);
    let mut assembler = MessageReassembler::new(MESSAGE_MAX);
    let mut frames = Vec::new();
    for part in parts {
        decoder.read_buffer().extend(*part);
        while let Some(frame) = decoder.frame().transpose() {
            let Ok(frame) = frame else { return (frames, frame.err()) };
            check_frame(frame);
            if let Ok(Some((_, message))) = assembler.take(frame) {
                assert!(message.len() <= MESSAGE_MAX);
            }
            frames.push((frame.kind, frame.payload.to_vec()));
        }
        assert!(decoder.allocated() <= 4 * FRAME_MAX && assembler.allocated() <= 4 * MESSAGE_MAX);
    }
    (frames, None)
}
