//! Refuses a gRPC message that is too large with `RESOURCE_EXHAUSTED`, as etcd does.
//!
//! tonic would answer `OUT_OF_RANGE`, which clients of etcd take for a compacted revision.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use tonic::Status;
use tonic::codegen::StdError;

/// The size of the prefix of a gRPC message: a compression flag and the length.
pub(crate) const GRPC_PREFIX_BYTES: usize = 5;

/// Returns the status for a message of at least `bytes` bytes, in the words of etcd.
pub(crate) fn message_too_large(bytes: usize, bytes_max: usize) -> Status {
    let text = format!("grpc: received message larger than max ({bytes} vs. {bytes_max})");
    Status::resource_exhausted(text)
}

/// The body of a request. It fails as soon as a prefix announces a message above the limit.
pub(crate) struct LimitedMessages<B> {
    body: B,
    bytes_max: usize,
    /// The next prefix, of which the first `prefix_bytes` bytes have arrived.
    prefix: [u8; GRPC_PREFIX_BYTES],
    prefix_bytes: usize,
    /// The number of bytes of the present message that are still to come.
    remaining: usize,
}

impl<B> LimitedMessages<B> {
    pub(crate) fn new(body: B, bytes_max: usize) -> Self {
        Self { body, bytes_max, prefix: [0; GRPC_PREFIX_BYTES], prefix_bytes: 0, remaining: 0 }
    }

    /// Checks the prefixes within the next bytes of the body.
    fn check(&mut self, mut bytes: &[u8]) -> Result<(), Status> {
        loop {
            let skipped = self.remaining.min(bytes.len());
            self.remaining -= skipped;
            let [byte, rest @ ..] = &bytes[skipped..] else { return Ok(()) };
            bytes = rest;

            self.prefix[self.prefix_bytes] = *byte;
            self.prefix_bytes = (self.prefix_bytes + 1) % GRPC_PREFIX_BYTES;
            if self.prefix_bytes == 0 {
                let [_, length @ ..] = self.prefix;
                self.remaining = u32::from_be_bytes(length) as usize;
                if self.remaining > self.bytes_max {
                    return Err(message_too_large(self.remaining, self.bytes_max));
                }
            }
        }
    }
}

impl<B: Body<Data = Bytes, Error: Into<StdError>> + Unpin> Body for LimitedMessages<B> {
    type Data = Bytes;
    type Error = StdError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, StdError>>> {
        let polled = ready!(Pin::new(&mut self.body).poll_frame(context));
        Poll::Ready(polled.map(|frame| {
            let frame = frame.map_err(Into::into)?;
            if let Some(bytes) = frame.data_ref() {
                self.check(bytes)?;
            }
            Ok(frame)
        }))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_is_found_however_the_body_is_divided() {
        let allowed = [&[0, 0, 0, 0, 9][..], &[255; 9], &[0; 5], &[1, 0, 0, 0, 1, 255]].concat();
        let too_large = [&allowed[..], &[0, 0, 0, 0, 10]].concat();
        for size in 1..=too_large.len() {
            for (body, is_allowed) in [(&allowed, true), (&too_large, false)] {
                let mut limited = LimitedMessages::new((), 9);
                let checked = body.chunks(size).try_for_each(|part| limited.check(part));
                assert_eq!(checked.is_ok(), is_allowed, "in parts of {size} bytes");
            }
        }
    }
}
