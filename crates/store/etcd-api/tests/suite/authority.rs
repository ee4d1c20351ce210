//! Requests whose `:authority` is no host, in each form that HPACK and HTTP/2 can give them.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::local::TestServer;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload]
        .concat()
}

/// Returns the frames of `GET /version`: one, one with padding and priority, or two.
fn request(stream: u32, authority: &[u8]) -> Vec<u8> {
    let block = [b"\x82\x86", authority, b"\x04\x08/version"].concat();
    match stream % 3 {
        0 => frame(1, 0x05, stream, &block),
        1 => frame(1, 0x2d, stream, &[&[2, 0, 0, 0, 0, 9], &block[..], &[0, 0]].concat()),
        _ => [frame(1, 0x01, stream, &block[..4]), frame(9, 0x04, stream, &block[4..])].concat(),
    }
}

/// Reads up to the next response. Returns false if the stream or the connection is reset instead.
async fn is_answered(link: &mut TcpStream) -> bool {
    let mut head = [0; 9];
    while link.read_exact(&mut head).await.is_ok() && ![3, 7].contains(&head[3]) {
        let mut payload = vec![0; usize::from(head[1]) << 8 | usize::from(head[2])];
        link.read_exact(&mut payload).await.expect("the frame is whole");
        if head[3] == 1 {
            // This is `:status: 200`.
            return payload[0] == 0x88;
        }
    }
    false
}

#[tokio::test]
async fn every_authority_is_ignored() {
    let server = TestServer::start(Default::default()).await;
    let plain =
        ["a:1,b:2,c:3", "a:1%2Cb:2", "#initially=[a:1;b:2]", "%2Frun%2Fs", "http://a:1", ""];
    let mut values = plain.map(|text| [&[text.len() as u8], text.as_bytes()].concat()).to_vec();
    // Four slashes in Huffman's code, and 255 commas.
    values.extend([b"\x83\x61\x86\x18".into(), [&b"\x7f\x80\x01"[..], &[b','; 255]].concat()]);
    let names: [&[u8]; 6] = [
        b"\x41",
        b"\x01",
        b"\x11",
        b"\x7e",
        b"\x40\x0a:authority",
        b"\x40\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f",
    ];
    for piece in [1, 1_000] {
        let mut link =
            TcpStream::connect(&server.url["http://".len()..]).await.expect("it listens");
        link.set_nodelay(true).expect("it is open");
        let mut bytes = [&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..], &frame(4, 0, 0, &[])].concat();
        // The last two requests name the newest entry of the table, and the static one.
        let forms = |value: &Vec<u8>| {
            names.map(|name| [name, value].concat()).into_iter().chain([vec![0xbe], vec![0x81]])
        };
        for (stream, field) in (1..).step_by(2).zip(values.iter().flat_map(forms)) {
            bytes.extend(request(stream, &field));
            for piece in std::mem::take(&mut bytes).chunks(piece) {
                link.write_all(piece).await.expect("it is open");
                tokio::task::yield_now().await;
            }
            assert!(is_answered(&mut link).await, "{}", field.escape_ascii());
        }
    }
}
