//! Fuzzes the peer wire protocol: frames, the handshake and message reassembly. Each part is the
//! result of one read.
#![no_main]

use quorate_fuzz::{parts, write_seeds};
use quorate_transport::DeliveryGuarantee;
use quorate_transport::protocol::fragmentation::{MessageReassembler, put_fragment};
use quorate_transport::protocol::frame::{self, FRAME_MAX, FrameDecoder, FrameKind};
use quorate_transport::protocol::handshake::{
    HandshakeRefusal, Hello, LogIdAndLength, read_number,
};

const MESSAGE_MAX: usize = 1_000;

fn hello(from: u16, to: u16) -> Hello {
    let log = LogIdAndLength { log: 5, batches: 9 };
    let delivery = DeliveryGuarantee::Reliable;
    Hello { cluster: 7, fingerprint: 8, incarnation: 1, from, to, delivery, log }
}

fn seed(from: u16) -> Vec<Vec<u8>> {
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

libfuzzer_sys::fuzz_target!(init: write_seeds((0..5).map(seed)), |input: &[u8]| {
    let mut decoder = FrameDecoder::new(FRAME_MAX);
    let mut assembler = MessageReassembler::new(MESSAGE_MAX);
    let own = hello(0, 1);
    for part in parts(input) {
        decoder.read_buffer().extend(part);
        loop {
            let frame = match decoder.frame() {
                Ok(Some(frame)) => frame,
                Ok(None) => break,
                Err(error) => return drop(error.to_string()),
            };
            if let Ok(hello) = Hello::read(frame) {
                assert_eq!(hello.payload(), frame.payload);
                let _ = hello.check_compatible(&own, 3).map_err(|refusal| refusal.to_string());
            }
            let _ = HandshakeRefusal::read(frame, &own).map(|refusal| refusal.to_string());
            let _ = read_number(frame, frame.kind);
            if let Ok(Some((_, message))) = assembler.take(frame) {
                assert!(message.len() <= MESSAGE_MAX);
            }
        }
        assert!(decoder.allocated() <= 4 * FRAME_MAX && assembler.allocated() <= 4 * MESSAGE_MAX);
    }
});
