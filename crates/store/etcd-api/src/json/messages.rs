//! Bodies in parts: objects that come one after the other, and messages of gRPC.

use axum::body::{Body, BodyDataStream};
use bytes::{Buf, Bytes, BytesMut};
use http_body_util::BodyExt;
use serde::de::IgnoredAny;
use tokio_stream::StreamExt;
use tonic::{Code, Status};

use crate::json::calls::HEAD_BYTES;
use crate::refused;

/// The objects of a body, as they come.
pub(super) struct Objects {
    body: BodyDataStream,
    held: BytesMut,
    /// True if an object may end in what is held.
    may_end: bool,
    /// The number of bytes that an object may have: what a request may have, with keys and values
    /// as letters, which take a third more.
    bytes_max: usize,
}

impl Objects {
    pub(super) fn new(body: Body, request_bytes: usize) -> Self {
        let bytes_max = request_bytes.saturating_mul(2);
        Self { body: body.into_data_stream(), held: BytesMut::new(), may_end: false, bytes_max }
    }

    /// The next object; `None` at the end.
    ///
    /// # Errors
    /// If what comes is no object, or too long for one.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if self.may_end {
                let objects = serde_json::Deserializer::from_slice(&self.held);
                let mut objects = objects.into_iter::<IgnoredAny>();
                match objects.next() {
                    Some(Ok(_)) => {
                        let end = objects.byte_offset();
                        return Ok(Some(self.held.split_to(end).freeze()));
                    }
                    Some(Err(error)) if !error.is_eof() => {
                        return Err(Status::invalid_argument(error.to_string()));
                    }
                    _ => self.may_end = false,
                }
            }
            if self.held.len() > self.bytes_max {
                return Err(refused::too_large());
            }
            match self.body.next().await {
                Some(Ok(more)) => {
                    self.may_end = more.contains(&b'}');
                    self.held.extend_from_slice(&more);
                }
                Some(Err(error)) => return Err(Status::cancelled(error.to_string())),
                None if self.held.trim_ascii().is_empty() => return Ok(None),
                None => return Err(Status::invalid_argument("unexpected EOF")),
            }
        }
    }
}

/// The messages of an answer, and how it ended.
pub(super) struct Frames {
    body: Body,
    held: BytesMut,
    status: Option<Status>,
}

impl Frames {
    pub(super) fn new(body: Body) -> Self {
        Self { body, held: BytesMut::new(), status: None }
    }

    /// The next message; `None` at the end.
    pub(super) async fn next(&mut self) -> Option<Result<Bytes, Status>> {
        loop {
            if let Some(head) = self.held.first_chunk::<HEAD_BYTES>() {
                let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize;
                if self.held.len() >= HEAD_BYTES + length {
                    self.held.advance(HEAD_BYTES);
                    return Some(Ok(self.held.split_to(length).freeze()));
                }
            }
            match self.body.frame().await? {
                Ok(frame) => match frame.into_data() {
                    Ok(more) => self.held.extend_from_slice(&more),
                    Err(frame) => {
                        let trailers = frame.into_trailers().ok();
                        self.status = trailers.and_then(|all| Status::from_header_map(&all));
                    }
                },
                Err(error) => return Some(Err(Status::unavailable(error.to_string()))),
            }
        }
    }

    /// How the call ended: asked after its last message.
    ///
    /// # Errors
    /// If it failed.
    pub(super) fn status(&mut self) -> Result<(), Status> {
        match self.status.take() {
            Some(status) if status.code() != Code::Ok => Err(status),
            _ => Ok(()),
        }
    }
}
