#!/usr/bin/env bash
# One would expect: answers that wait on many streams of one HTTP/2 connection leave in few writes.
# What happens: h2 0.4.20, which is under hyper and tonic, joins them only below 256 bytes of data. From
# 256 bytes on, each DATA frame is a write and a flush of its own, so a buffered writer does not help.
set -uo pipefail
version=0.4.20

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET_DIR

mkdir src
cat >Cargo.toml <<EOF2
[package]
name = "writes"
version = "0.0.0"
edition = "2021"

[dependencies]
h2 = "=$version"
http = "1"
tokio = { version = "1", features = ["io-util", "macros", "net", "rt"] }
EOF2
cat >src/main.rs <<'EOF2'
use std::io::{IoSlice, Result};
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::task::{Context, Poll};
use tokio::io::{AsyncWrite, BufWriter};
use tokio::net::{tcp::OwnedWriteHalf, TcpListener, TcpStream};

static WRITES: AtomicUsize = AtomicUsize::new(0);
struct Counted(OwnedWriteHalf);

impl AsyncWrite for Counted {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context, all: &[u8]) -> Poll<Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(all)])
    }
    fn poll_write_vectored(mut self: Pin<&mut Self>, cx: &mut Context, all: &[IoSlice]) -> Poll<Result<usize>> {
        WRITES.fetch_add(1, Relaxed);
        Pin::new(&mut self.0).poll_write_vectored(cx, all)
    }
    fn is_write_vectored(&self) -> bool { true }
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context) -> Poll<Result<()>> { Poll::Ready(Ok(())) }
    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context) -> Poll<Result<()>> { Poll::Ready(Ok(())) }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let bytes: usize = std::env::args().nth(1).unwrap().parse().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (read, write) = listener.accept().await.unwrap().0.into_split();
        let stream = tokio::io::join(read, BufWriter::with_capacity(1 << 20, Counted(write)));
        let mut server = h2::server::handshake(stream).await.unwrap();
        let mut waiting = Vec::new();
        while waiting.len() < 50 {
            waiting.push(server.accept().await.unwrap().unwrap());
        }
        WRITES.store(0, Relaxed);
        for (_, answer) in &mut waiting {
            let mut body = answer.send_response(http::Response::new(()), false).unwrap();
            body.send_data(vec![7; bytes].into(), true).unwrap();
        }
        server.accept().await;
    });
    let (mut client, connection) = h2::client::handshake(TcpStream::connect(address).await.unwrap()).await.unwrap();
    tokio::spawn(connection);
    let mut answers = Vec::new();
    for _ in 0..50 {
        client = client.ready().await.unwrap();
        answers.push(client.send_request(http::Request::get("http://here/").body(()).unwrap(), true).unwrap().0);
    }
    for answer in answers {
        answer.await.unwrap().into_body().data().await.unwrap().unwrap();
    }
    println!("{}", WRITES.load(Relaxed));
}
EOF2
cargo build --quiet || cannot "h2 $version cannot be built"
small=$(timeout 20 target/debug/writes 255) && large=$(timeout 20 target/debug/writes 256) || cannot "it does not run"
((small <= 3)) || changed "50 answers of 255 bytes take $small writes"
((large >= 50)) || changed "50 answers of 256 bytes take $large writes"
echo "h2 $version, writes for 50 answers behind a BufWriter: $small with 255 bytes each, $large with 256"
