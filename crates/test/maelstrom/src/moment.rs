//! The events of a run, for pictures.

use serde_json::Value as Json;

/// Something that happened at a time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Moment {
    /// The time in microseconds, virtual.
    pub at: u64,
    /// The node at which it happened.
    pub node: usize,
    /// The event.
    pub what: Happened,
}

/// An event at a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Happened {
    /// Its client asks this.
    Asked(String),
    /// It answers its client.
    Answered(String),
    /// It sends this to another node.
    Sent(usize, String),
    /// It receives the message that was sent in this moment, by its place among all.
    Received(usize),
    /// The message that was sent in this moment does not reach it.
    Lost(usize),
    /// It stops for so many microseconds.
    Paused(u64),
    /// It crashes.
    Crashed,
    /// It starts again.
    Started,
}

/// The body of a message in few words: its type, and what it has beside the numbers of messages.
pub(crate) fn spoken(body: &Json) -> String {
    let fields = body.as_object().into_iter().flatten();
    let said = fields.filter(|(name, _)| !["type", "msg_id", "in_reply_to"].contains(&&***name));
    let said: Vec<String> = said.map(|(_, value)| value.to_string()).collect();
    format!("{} {}", body["type"].as_str().unwrap_or("?"), said.join(" ")).trim_end().into()
}
