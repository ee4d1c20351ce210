//! A minimal HTTP server that serves the web page of `quorate lab`, and answers that page's calls.
//!
//! It has one path, which is a random token: `GET` returns the page, and `POST` makes a call. The
//! token keeps out other users of the machine. Other web sites do not know it either, and are also
//! refused by their `Origin`, or by their `Host` if they rebind a name to this address.
//!
//! A link from somebody else's lab lacks the token. It gets a refusal with a script, which goes on
//! to the path that the page has left in this browser's storage. So a link works in a browser that
//! has opened the printed address, and tells no other client anything.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::time::Duration;

use subtle::ConstantTimeEq as _;

use super::lab_worker::Workers;
use crate::failure::Failure;

/// The maximum size of an HTTP request head.
const HEAD_BYTES_MAX: u64 = 16 << 10;
/// The maximum size of a call.
const CALL_BYTES_MAX: u64 = 1 << 20;
/// The read and write timeout of a connection.
const IO_TIMEOUT: Duration = Duration::from_secs(10);

/// The answer to a link without the token. `main.js` of the lab stores the path that it reads.
const FORWARD: &str = r#"<!doctype html><title>Quorate lab</title>
<p>First open the address that <code>quorate lab</code> has printed, and then this link again.</p>
<script>
const path = localStorage.getItem("lab");
if (/^\/[0-9a-f]{32}\/$/.test(path) && path !== location.pathname) {
  location.replace(path + location.hash);
}
</script>
"#;

/// The HTTP server of `quorate lab`, with the web page that it serves.
pub(super) struct LabHttpServer {
    /// The address on which it listens, as in a `Host` header.
    address: String,
    /// The only path that is answered. It is a secret.
    path: String,
    page: String,
    workers: Workers,
}

/// What the head of a request leads to.
enum Route {
    Page,
    /// A browser has followed a link that lacks the token.
    Link,
    /// A call, which follows the head and has this many bytes.
    Call(u64),
    /// An HTTP status, and its reason for the user.
    Refusal(&'static str, &'static str),
}

impl LabHttpServer {
    /// Creates a server with a new token.
    pub(super) fn new(address: String, page: String, workers: Workers) -> Result<Self, Failure> {
        let mut token = [0; 16];
        getrandom::fill(&mut token)
            .map_err(|error| Failure::internal(format!("there are no random numbers: {error}")))?;
        Ok(Self { address, path: format!("/{:032x}/", u128::from_le_bytes(token)), page, workers })
    }

    /// Returns the address of the page, with the token.
    pub(super) fn url(&self) -> String {
        format!("http://{}{}", self.address, self.path)
    }

    /// Serves connections until the program exits.
    pub(super) fn serve(&self, listener: &TcpListener) {
        std::thread::scope(|scope| {
            for stream in listener.incoming() {
                let Ok(stream) = stream else {
                    // Without a free file descriptor, this fails at once until a connection ends.
                    std::thread::sleep(Duration::from_millis(100));
                    continue;
                };
                // An I/O error means that the client has gone. Without a thread, it is turned away.
                let handle = move || drop(self.handle_connection(&stream));
                let _ = std::thread::Builder::new().spawn_scoped(scope, handle);
            }
        });
    }

    fn handle_connection(&self, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(IO_TIMEOUT))?;
        stream.set_write_timeout(Some(IO_TIMEOUT))?;
        stream.set_nodelay(true)?;
        let mut reader = BufReader::new(stream);
        let lines = reader.by_ref().take(HEAD_BYTES_MAX).lines();
        let head = lines.take_while(|line| !line.as_ref().is_ok_and(String::is_empty));
        match self.route(&head.collect::<io::Result<Vec<_>>>()?) {
            Route::Page => respond(stream, "200 OK", "text/html", &self.page),
            Route::Link => respond(stream, "403 Forbidden", "text/html", FORWARD),
            Route::Call(length) => {
                let mut call = Vec::new();
                reader.take(length).read_to_end(&mut call)?;
                respond(stream, "200 OK", "application/x-ndjson", "")?;
                self.workers.answer(&call, &mut stream)
            }
            Route::Refusal(status, reason) => {
                respond(stream, status, "text/plain", &format!("{reason}\n"))?;
                // Closing with unread input would reset the connection, and lose the reason.
                stream.shutdown(Shutdown::Write)?;
                io::copy(&mut reader.take(4 * CALL_BYTES_MAX), &mut io::sink()).map(drop)
            }
        }
    }

    /// Decides on a request, given as its request line and header lines.
    fn route(&self, head: &[String]) -> Route {
        let header = |wanted: &str| {
            let headers = head.iter().skip(1).filter_map(|line| line.split_once(':'));
            let mut values = headers.filter(|(name, _)| name.eq_ignore_ascii_case(wanted));
            values.next().map(|(_, value)| value.trim())
        };
        let mut words = head.first().map(String::as_str).unwrap_or_default().split([' ', '?']);
        let (method, path) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        let host = header("host").unwrap_or_default();
        let is_our_host = host.replace("localhost", "127.0.0.1") == self.address;
        // A browser names the origin of every POST.
        let is_our_origin =
            header("origin").map_or(method == "GET", |origin| origin == format!("http://{host}"));
        let has_token = bool::from(path.as_bytes().ct_eq(self.path.as_bytes()));
        let wants_page = header("accept").is_some_and(|kinds| kinds.contains("text/html"));
        if is_our_host && is_our_origin && !has_token && method == "GET" && wants_page {
            return Route::Link;
        }
        if !(is_our_host && is_our_origin && has_token) {
            return Route::Refusal(
                "403 Forbidden",
                "open the address that `quorate lab` has printed",
            );
        }
        match (method, header("content-length").and_then(|length| length.parse().ok())) {
            ("GET", _) => Route::Page,
            ("POST", Some(length @ ..=CALL_BYTES_MAX)) => Route::Call(length),
            ("POST", Some(_)) => {
                Route::Refusal("413 Content Too Large", "this question is too long for the lab")
            }
            ("POST", None) => Route::Refusal("411 Length Required", "a call needs Content-Length"),
            _ => Route::Refusal("405 Method Not Allowed", "only GET and POST are answered"),
        }
    }
}

/// Writes the head of a response, and the start of its body. The body ends with the connection.
fn respond(mut stream: &TcpStream, status: &str, kind: &str, body: &str) -> io::Result<()> {
    let response = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}; charset=utf-8\r\nCache-Control: no-store\r\n\
         X-Content-Type-Options: nosniff\r\nCross-Origin-Resource-Policy: same-origin\r\n\
         Referrer-Policy: same-origin\r\nX-Frame-Options: DENY\r\nConnection: close\r\n\r\n{body}"
    );
    stream.write_all(response.as_bytes())
}
