//! Splits HTTP bodies into consecutive JSON objects or gRPC messages.

use axum::body::{Body, BodyDataStream};
use bytes::{Buf, Bytes, BytesMut};
use http_body_util::BodyExt;
use serde::de::IgnoredAny;
use tokio_stream::StreamExt;
use tonic::{Code, Status};

use crate::message_limit::{GRPC_PREFIX_BYTES, message_too_large};

/// Reads consecutive JSON objects from a streaming body.
pub(super) struct JsonObjectReader {
    body: BodyDataStream,
    buffered: BytesMut,
    /// True if the buffered bytes may contain the end of a JSON object, so that parsing is worth
    /// trying.
    may_end: bool,
    /// The size limit of one JSON object in bytes: twice that of a message, because base64 makes
    /// keys and values a third larger.
    bytes_max: usize,
}

impl JsonObjectReader {
    pub(super) fn new(body: Body, message_bytes: usize) -> Self {
        let bytes_max = message_bytes.saturating_mul(2);
        Self { body: body.into_data_stream(), buffered: BytesMut::new(), may_end: false, bytes_max }
    }

    /// Returns the next JSON object of the HTTP body, or `None` at its end.
    ///
    /// # Errors
    /// Fails if the input is not valid JSON or the object is too large.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if self.may_end {
                let objects = serde_json::Deserializer::from_slice(&self.buffered);
                let mut objects = objects.into_iter::<IgnoredAny>();
                match objects.next() {
                    Some(Ok(_)) => {
                        let end = objects.byte_offset();
                        return Ok(Some(self.buffered.split_to(end).freeze()));
                    }
                    Some(Err(error)) if !error.is_eof() => {
                        return Err(Status::invalid_argument(error.to_string()));
                    }
                    _ => self.may_end = false,
                }
            }
            if self.buffered.len() > self.bytes_max {
                return Err(message_too_large(self.buffered.len(), self.bytes_max));
            }
            match self.body.next().await {
                Some(Ok(more)) => {
                    self.may_end = more.contains(&b'}');
                    self.buffered.extend_from_slice(&more);
                }
                Some(Err(error)) => return Err(Status::cancelled(error.to_string())),
                None if self.buffered.trim_ascii().is_empty() => return Ok(None),
                None => return Err(Status::invalid_argument("unexpected EOF")),
            }
        }
    }
}

/// Reads the messages and the final status from a gRPC response body.
pub(super) struct GrpcMessageReader {
    body: Body,
    buffered: BytesMut,
    status: Option<Status>,
}

impl GrpcMessageReader {
    pub(super) fn new(body: Body) -> Self {
        Self { body, buffered: BytesMut::new(), status: None }
    }

    /// Returns the next gRPC message of the response body, or `None` at its end.
    pub(super) async fn next(&mut self) -> Option<Result<Bytes, Status>> {
        loop {
            if let Some(head) = self.buffered.first_chunk::<GRPC_PREFIX_BYTES>() {
                let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize;
                if self.buffered.len() >= GRPC_PREFIX_BYTES + length {
                    self.buffered.advance(GRPC_PREFIX_BYTES);
                    return Some(Ok(self.buffered.split_to(length).freeze()));
                }
            }
            match self.body.frame().await? {
                Ok(frame) => match frame.into_data() {
                    Ok(more) => self.buffered.extend_from_slice(&more),
                    Err(frame) => {
                        let trailers = frame.into_trailers().ok();
                        self.status = trailers.and_then(|all| Status::from_header_map(&all));
                    }
                },
                Err(error) => return Some(Err(Status::unavailable(error.to_string()))),
            }
        }
    }

    /// Returns the gRPC call's final status from its trailers. Call it after the last message.
    ///
    /// # Errors
    /// Returns the status if the call failed.
    pub(super) fn status(&mut self) -> Result<(), Status> {
        match self.status.take() {
            Some(status) if status.code() != Code::Ok => Err(status),
            _ => Ok(()),
        }
    }
}
