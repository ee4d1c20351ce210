//! A minimal HTTP server that serves the web page of `quorate lab` to browsers on this machine.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

/// The maximum size of an HTTP request head.
const REQUEST_BYTES_MAX: u64 = 16 << 10;
/// The read and write timeout of a connection.
const IO_TIMEOUT: Duration = Duration::from_secs(10);

/// The HTTP server of `quorate lab`, with the web page that it serves.
pub(super) struct LabHttpServer {
    /// The required `Host` header. Checking it prevents DNS rebinding attacks.
    pub(super) address: String,
    pub(super) page: String,
}

/// An HTTP response: status line, content type and body.
type HttpResponse = (&'static str, &'static str, Vec<u8>);

const TEXT: &str = "text/plain; charset=utf-8";

impl LabHttpServer {
    /// Serves connections until the program exits.
    pub(super) fn serve(&self, listener: &TcpListener) {
        std::thread::scope(|scope| {
            for stream in listener.incoming().flatten() {
                // Ignore I/O errors: they mean that the client has disconnected.
                scope.spawn(move || drop(self.handle_connection(&stream)));
            }
        });
    }

    fn handle_connection(&self, mut stream: &TcpStream) -> std::io::Result<()> {
        stream.set_read_timeout(Some(IO_TIMEOUT))?;
        stream.set_write_timeout(Some(IO_TIMEOUT))?;
        let mut lines = BufReader::new(stream.take(REQUEST_BYTES_MAX)).lines();
        let mut request = Vec::new();
        while let Some(line) = lines.next().transpose()?.filter(|line| !line.is_empty()) {
            request.push(line);
        }
        let (status, kind, body) = self.respond(&request);
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\nCache-Control: \
             no-cache\r\nX-Content-Type-Options: nosniff\r\nCross-Origin-Resource-Policy: \
             same-origin\r\nX-Frame-Options: DENY\r\nConnection: close\r\n\r\n",
            body.len(),
        );
        stream.write_all(head.as_bytes())?;
        stream.write_all(&body)
    }

    /// Returns the response to a request, given as its request line and header lines.
    fn respond(&self, request: &[String]) -> HttpResponse {
        let header = |wanted: &str| {
            let headers = request.iter().skip(1).filter_map(|line| line.split_once(':'));
            let mut values = headers.filter(|(name, _)| name.eq_ignore_ascii_case(wanted));
            values.next().map(|(_, value)| value.trim())
        };
        let origin = header("origin").and_then(|origin| origin.strip_prefix("http://"));
        let hosts = [self.address.clone(), self.address.replace("127.0.0.1", "localhost")];
        let is_ours = header("host").is_some_and(|host| hosts.iter().any(|it| it == host))
            && (header("origin").is_none() || origin == header("host"));
        if !is_ours {
            return ("403 Forbidden", TEXT, b"only pages of this server are answered\n".into());
        }
        let first = request.first().map(String::as_str).unwrap_or_default();
        let mut parts = first.split(' ');
        let (method, path) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let (path, _) = path.split_once('?').unwrap_or((path, ""));
        match (method, path) {
            ("GET", "/" | "/index.html") => {
                ("200 OK", "text/html; charset=utf-8", self.page.clone().into())
            }
            ("GET", _) => ("404 Not Found", TEXT, b"there is no such file\n".into()),
            _ => ("405 Method Not Allowed", TEXT, b"only GET is answered\n".into()),
        }
    }
}

#[cfg(test)]
mod tests {

    use super::LabHttpServer;

    fn status(lines: &[&str]) -> &'static str {
        let site = LabHttpServer { address: "127.0.0.1:8000".into(), page: "page".into() };
        let request: Vec<String> = lines.iter().map(|line| (*line).to_owned()).collect();
        site.respond(&request).0
    }

    #[test]
    fn rejects_foreign_host_and_origin() {
        let host = "Host: 127.0.0.1:8000";
        let ours = "origin: http://127.0.0.1:8000";
        assert_eq!(status(&["GET / HTTP/1.1", host]), "200 OK");
        assert_eq!(status(&["GET /?a HTTP/1.1", ours, host]), "200 OK");
        assert_eq!(status(&["GET /../secret HTTP/1.1", host]), "404 Not Found");
        assert_eq!(status(&["POST / HTTP/1.1", host]), "405 Method Not Allowed");
        for foreign in [
            &["GET / HTTP/1.1"][..],
            &["GET / HTTP/1.1", "Host: example.org:8000"],
            &["GET / HTTP/1.1", host, "Origin: http://example.org"],
            &["GET / HTTP/1.1", host, "Origin: null"],
            &["GET / HTTP/1.1", host, "Origin: https://127.0.0.1:8000"],
            &[],
        ] {
            assert_eq!(status(foreign), "403 Forbidden", "{foreign:?}");
        }
    }
}
