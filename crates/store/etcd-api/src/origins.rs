//! Keeps web pages away from the store.
//!
//! A browser lets any page send a POST or open a WebSocket to any address, even to loopback. It
//! always names the page in the header `Origin`, which other clients have no need to send. So such
//! a request is refused before it has any effect, unless its origin is allowed.

use std::net::IpAddr;
use std::sync::Arc;

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, header};

/// The origins of the web pages that may use the store, as etcd's `--cors` lists them. By default
/// there is none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AllowedOrigins(Arc<[String]>);

impl AllowedOrigins {
    /// Allows the origins in `list`, such as `https://example.org`. The entry `*` allows all.
    ///
    /// # Errors
    /// Returns the first entry that is no origin.
    pub fn new(list: &[String]) -> Result<Self, &str> {
        let mut origins = Vec::new();
        for entry in list {
            let origin = if entry == "*" { Some(entry.clone()) } else { as_browsers_send(entry) };
            origins.push(origin.ok_or(entry.as_str())?);
        }
        Ok(Self(origins.into()))
    }

    /// Returns true if a request with these headers may be served, although it names `origin`.
    pub(crate) fn allow(&self, origin: &HeaderValue, headers: &HeaderMap) -> bool {
        let Ok(origin) = origin.to_str() else { return false };
        let is_listed = |allowed: &String| allowed == "*" || allowed.eq_ignore_ascii_case(origin);
        self.0.iter().any(is_listed) || is_this_server(origin, headers)
    }
}

/// Returns an origin without a final slash and a default port, or `None` if `text` is no origin.
fn as_browsers_send(text: &str) -> Option<String> {
    let text = text.strip_suffix('/').unwrap_or(text).to_ascii_lowercase();
    let (scheme, host) = text.split_once("://")?;
    if scheme.is_empty() || host.contains(['*', '@']) || host.parse::<Authority>().is_err() {
        return None;
    }
    let without_port = match scheme {
        "http" => text.strip_suffix(":80"),
        "https" => text.strip_suffix(":443"),
        _ => None,
    };
    Some(without_port.unwrap_or(&text).into())
}

/// Returns true if `origin` is the very address to which the request was sent. Some libraries for
/// WebSocket send that, and no page has it, because this server has no pages.
///
/// A name in DNS does not count. Its owner can serve a page, and then point the name at this server
/// (DNS rebinding), so that `Origin` and `Host` agree.
fn is_this_server(origin: &str, headers: &HeaderMap) -> bool {
    let Some((_, address)) = origin.split_once("://") else { return false };
    let Ok(authority) = address.parse::<Authority>() else { return false };
    let host = authority.host().trim_matches(['[', ']']);

    // Without a port, `http://HOST` and `https://HOST` would be two servers with one `Host`.
    authority.port().is_some()
        && headers.get(header::HOST).is_some_and(|target| target == address)
        && (host == "localhost" || host.parse::<IpAddr>().is_ok())
}

/// Adds the headers with which a browser shows a response to the page at `origin`.
pub(crate) fn add_cors_headers(headers: &mut HeaderMap, origin: HeaderValue) {
    let fixed = [
        (header::ACCESS_CONTROL_ALLOW_HEADERS, "accept, content-type, authorization"),
        (header::ACCESS_CONTROL_ALLOW_METHODS, "POST, GET, OPTIONS, PUT, DELETE"),
        (header::VARY, "origin"),
    ];
    for (name, value) in fixed {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
}
