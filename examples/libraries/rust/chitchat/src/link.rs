//! The transport that chitchat asks an application for, and messages that can arrive twice.

use std::cell::RefCell;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};

use chitchat::ChitchatEnvelope;
use chitchat::transport::{RecvOutcome, SendOutcome, Socket, Transport, UdpTransport};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::UnboundedReceiver;

const ANY_PORT: ([u8; 4], u16) = ([127, 0, 0, 1], 0);

/// A message cannot be cloned, and only the library's own socket can encode and decode it. So that
/// socket exchanges each one with a plain socket, on the loopback interface.
struct Wire {
    socket: Box<dyn Socket>,
    runtime: Runtime,
    plain: UdpSocket,
}

thread_local! {
    static WIRE: RefCell<Wire> = {
        let runtime = Builder::new_current_thread().enable_io().build().unwrap();
        let socket = runtime.block_on(UdpTransport.open(ANY_PORT.into())).unwrap();
        let plain = UdpSocket::bind(SocketAddr::from(ANY_PORT)).unwrap();
        plain.connect(socket.local_addr().unwrap()).unwrap();
        Wire { socket, runtime, plain }.into()
    };
}

/// The text of a datagram, and its bytes.
#[derive(Clone)]
pub struct Datagram(String, Vec<u8>);

impl Datagram {
    /// The library shuffles the parts of a delta, which are independent, so the text sorts them.
    pub fn new(envelope: ChitchatEnvelope) -> Self {
        let text = format!("{:?}", envelope.message);
        let text = text.split("], serialized_len").next().unwrap_or_default();
        let mut parts =
            Vec::from_iter(text.split("NodeDelta ").map(|it| it.trim_end_matches(", ")));
        parts[1..].sort();
        let text = parts.join(" ");
        let words = text.split([' ', ',', '{', '}', '[', ']', '(', ')', '"']);
        // The names of most types and fields are left out.
        let is_noise = |word: &str| {
            word.is_empty()
                || word.ends_with(':') && !word.contains("127.") && !word.contains("version")
                || ["Digest", "NodeDigest", "Delta", "KeyValueMutation"].contains(&word)
        };
        let text = Vec::from_iter(words.filter(|word| !is_noise(word))).join(" ");
        WIRE.with_borrow_mut(|Wire { runtime, socket, plain }| {
            runtime.block_on(socket.send(plain.local_addr().unwrap(), envelope)).unwrap();
            let mut bytes = [0; 1 << 13];
            let length = plain.recv(&mut bytes).unwrap();
            Self(text.replace(":127.0.0.1", ""), bytes[..length].into())
        })
    }

    pub fn open(&self) -> RecvOutcome {
        WIRE.with_borrow_mut(|Wire { runtime, socket, plain }| {
            plain.send(&self.1).unwrap();
            runtime.block_on(socket.recv()).unwrap()
        })
    }
}

impl std::fmt::Debug for Datagram {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(&self.0)
    }
}

pub type Outbox = Arc<Mutex<Vec<(u64, ChitchatEnvelope)>>>;

/// Both the transport and its only socket.
pub struct Link(pub Mutex<Option<UnboundedReceiver<RecvOutcome>>>, pub Outbox, pub SocketAddr);

#[async_trait::async_trait]
impl Transport for Link {
    async fn open(&self, address: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        Ok(Box::new(Self(self.0.lock().unwrap().take().into(), self.1.clone(), address)))
    }
}

#[async_trait::async_trait]
impl Socket for Link {
    fn local_addr(&self) -> anyhow::Result<SocketAddr> {
        Ok(self.2)
    }

    async fn send(&mut self, to: SocketAddr, it: ChitchatEnvelope) -> anyhow::Result<SendOutcome> {
        self.1.lock().unwrap().push((to.port().into(), it));
        Ok(SendOutcome { num_bytes_sent: 0 })
    }

    async fn recv(&mut self) -> anyhow::Result<RecvOutcome> {
        let inbox = self.0.get_mut().unwrap().as_mut().expect("the socket has the inbox");
        inbox.recv().await.ok_or_else(|| anyhow::anyhow!("the member is gone"))
    }
}
