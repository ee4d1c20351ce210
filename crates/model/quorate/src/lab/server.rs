//! A server of one page, for browsers on this machine alone.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use super::group::Group;

/// The most bytes of a question that are read.
const QUESTION_MAX: u64 = 16 << 10;
/// A browser that says nothing for so long is not waited for.
const PATIENCE: Duration = Duration::from_secs(10);

/// The page, and what stands behind it.
pub(super) struct Site<'g> {
    /// What browsers must call this server: a page of another site, whose name leads here, is
    /// refused.
    pub(super) address: String,
    pub(super) page: String,
    pub(super) group: Option<&'g dyn Group>,
}

/// The status of an answer, the type of what it has, and that.
type Answer = (&'static str, &'static str, Vec<u8>);

const TEXT: &str = "text/plain; charset=utf-8";

impl Site<'_> {
    /// Answers until the program ends.
    pub(super) fn serve(&self, listener: &TcpListener) {
        std::thread::scope(|scope| {
            for stream in listener.incoming().flatten() {
                // Whoever goes away before the answer is complete does not need it.
                scope.spawn(move || drop(self.converse(&stream)));
            }
        });
    }

    fn converse(&self, mut stream: &TcpStream) -> std::io::Result<()> {
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_write_timeout(Some(PATIENCE))?;
        let mut lines = BufReader::new(stream.take(QUESTION_MAX)).lines();
        let mut question = Vec::new();
        while let Some(line) = lines.next().transpose()?.filter(|line| !line.is_empty()) {
            question.push(line);
        }
        let (status, kind, body) = self.answer(&question);
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\nCache-Control: \
             no-cache\r\nX-Content-Type-Options: nosniff\r\nCross-Origin-Resource-Policy: \
             same-origin\r\nX-Frame-Options: DENY\r\nConnection: close\r\n\r\n",
            body.len(),
        );
        stream.write_all(head.as_bytes())?;
        stream.write_all(&body)
    }

    /// The answer to the lines of a question.
    fn answer(&self, question: &[String]) -> Answer {
        let header = |wanted: &str| {
            let headers = question.iter().skip(1).filter_map(|line| line.split_once(':'));
            let mut values = headers.filter(|(name, _)| name.eq_ignore_ascii_case(wanted));
            values.next().map(|(_, value)| value.trim())
        };
        let origin = header("origin").and_then(|origin| origin.strip_prefix("http://"));
        let is_ours = header("host") == Some(&self.address)
            && (header("origin").is_none() || origin == Some(&self.address));
        if !is_ours {
            return ("403 Forbidden", TEXT, b"only pages of this server are answered\n".into());
        }
        let first = question.first().map(String::as_str).unwrap_or_default();
        let mut words = first.split(' ');
        let (method, path) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        match (method, path, self.group) {
            ("GET", "/" | "/index.html", _) => {
                ("200 OK", "text/html; charset=utf-8", self.page.clone().into())
            }
            ("GET", "/group", Some(group)) => ("200 OK", "application/json", group.state().into()),
            // A browser names the page that sends an order.
            ("POST", "/group", Some(_)) if origin.is_none() => {
                ("403 Forbidden", TEXT, b"an order needs an origin\n".into())
            }
            ("POST", "/group", Some(group)) => match group.order(&query.replace('+', " ")) {
                Ok(()) => ("200 OK", TEXT, b"done\n".into()),
                Err(why) => ("409 Conflict", TEXT, why.into()),
            },
            ("GET", ..) => ("404 Not Found", TEXT, b"there is no such file\n".into()),
            _ => ("405 Method Not Allowed", TEXT, b"only GET is answered\n".into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::{Group, Site};

    /// A group that writes down its orders.
    #[derive(Default)]
    struct Orders(Mutex<Vec<String>>);

    impl Group for Orders {
        fn state(&self) -> String {
            "{}".into()
        }

        fn order(&self, words: &str) -> Result<(), String> {
            self.0.lock().map_err(|error| error.to_string())?.push(words.into());
            Ok(())
        }
    }

    fn status(lines: &[&str], group: Option<&dyn Group>) -> &'static str {
        let site = Site { address: "127.0.0.1:8000".into(), page: "page".into(), group };
        let question: Vec<String> = lines.iter().map(|line| (*line).to_owned()).collect();
        site.answer(&question).0
    }

    #[test]
    fn only_pages_of_this_server_are_answered() {
        let host = "Host: 127.0.0.1:8000";
        let ours = "origin: http://127.0.0.1:8000";
        assert_eq!(status(&["GET / HTTP/1.1", host], None), "200 OK");
        assert_eq!(status(&["GET /?a HTTP/1.1", ours, host], None), "200 OK");
        assert_eq!(status(&["GET /../secret HTTP/1.1", host], None), "404 Not Found");
        assert_eq!(status(&["GET /group HTTP/1.1", host], None), "404 Not Found");
        assert_eq!(status(&["POST / HTTP/1.1", host], None), "405 Method Not Allowed");
        for foreign in [
            &["GET / HTTP/1.1"][..],
            &["GET / HTTP/1.1", "Host: example.org:8000"],
            &["GET / HTTP/1.1", host, "Origin: http://example.org"],
            &["GET / HTTP/1.1", host, "Origin: null"],
            &["GET / HTTP/1.1", host, "Origin: https://127.0.0.1:8000"],
            &[],
        ] {
            assert_eq!(status(foreign, None), "403 Forbidden", "{foreign:?}");
        }
    }

    #[test]
    fn only_the_page_gives_orders_to_a_group() {
        let orders = Orders::default();
        let host = "Host: 127.0.0.1:8000";
        let order = "POST /group?kill+p1 HTTP/1.1";
        assert_eq!(status(&[order, host], Some(&orders)), "403 Forbidden");
        let foreign = [order, host, "Origin: http://localhost:8000"];
        assert_eq!(status(&foreign, Some(&orders)), "403 Forbidden");
        assert!(orders.0.lock().expect("nobody else has it").is_empty());
        let ours = [order, host, "Origin: http://127.0.0.1:8000"];
        assert_eq!(status(&ours, Some(&orders)), "200 OK");
        assert_eq!(*orders.0.lock().expect("nobody else has it"), ["kill p1"]);
    }
}
