//! Calls any gRPC method by name, with messages built at run time by reflection.

use std::sync::OnceLock;

use bytes::{Buf, BufMut};
use prost::Message;
use prost_reflect::{
    DescriptorPool, DynamicMessage, Kind, MethodDescriptor, ReflectMessage, Value,
};
use tokio_stream::StreamExt;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Status};

/// A gRPC codec that passes messages through as raw bytes.
#[derive(Clone, Copy, Default)]
struct RawCodec;

impl Codec for RawCodec {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        *self
    }

    fn decoder(&mut self) -> Self {
        *self
    }
}

impl Encoder for RawCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put_slice(&item);
        Ok(())
    }
}

impl Decoder for RawCodec {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        let mut item = vec![0; from.remaining()];
        from.copy_to_slice(&mut item);
        Ok(Some(item))
    }
}

/// Returns the descriptors of all gRPC methods.
pub(crate) fn calls() -> Vec<MethodDescriptor> {
    static POOL: OnceLock<DescriptorPool> = OnceLock::new();
    let pool = POOL.get_or_init(|| {
        DescriptorPool::decode(quorate_etcd_api::proto::DESCRIPTORS).expect("they are whole")
    });
    pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()).collect()
}

pub(crate) fn call(name: &str) -> MethodDescriptor {
    let found = calls().into_iter().find(|call| call.name() == name);
    found.unwrap_or_else(|| panic!("there is no call {name}"))
}

/// Sends one request message and returns the first response, if any.
pub(crate) async fn send(
    channel: &Channel,
    call: &MethodDescriptor,
    message: Vec<u8>,
    token: Option<&str>,
) -> Result<Option<DynamicMessage>, Status> {
    let path = format!("/{}/{}", call.parent_service().full_name(), call.name());
    let path = PathAndQuery::try_from(path).expect("it is a path");
    let mut grpc = tonic::client::Grpc::new(channel.clone());
    grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
    // A request stream stays open while the response is awaited.
    let more = tokio_stream::pending().take(usize::from(call.is_client_streaming()));
    let mut request = Request::new(tokio_stream::once(message).chain(more));
    if let Some(token) = token {
        request.metadata_mut().insert("token", token.parse().expect("it is a word"));
    }
    let mut responses = grpc.streaming(request, path, RawCodec).await?.into_inner();
    let response = responses.next().await.transpose()?;
    if !call.is_server_streaming() {
        // The call's status arrives after the message.
        responses.next().await.transpose()?;
    }
    let response = response.map(|bytes| DynamicMessage::decode(call.output(), &bytes[..]));
    response.transpose().map_err(|error| Status::data_loss(error.to_string()))
}

/// Encodes a request for `call` with its fields populated. Every string and bytes field is set to
/// `text`.
pub(crate) fn filled(call: &MethodDescriptor, text: &str) -> Vec<u8> {
    fn fill(message: &mut DynamicMessage, text: &str, depth: usize) {
        for field in message.descriptor().fields() {
            // Only the first field of a `oneof` is set.
            let first =
                |one: prost_reflect::OneofDescriptor| one.fields().next() == Some(field.clone());
            if depth == 0 || !field.containing_oneof().is_none_or(first) {
                continue;
            }
            let one = match field.kind() {
                Kind::String => Value::String(text.into()),
                Kind::Bytes => Value::Bytes(text.as_bytes().to_vec().into()),
                Kind::Int64 => Value::I64(1),
                Kind::Uint64 => Value::U64(1),
                Kind::Message(inner) => {
                    let mut inner = DynamicMessage::new(inner);
                    fill(&mut inner, text, depth - 1);
                    Value::Message(inner)
                }
                _ => continue,
            };
            message.set_field(&field, if field.is_list() { Value::List(vec![one]) } else { one });
        }
    }
    let mut message = DynamicMessage::new(call.input());
    fill(&mut message, text, 4);
    message.encode_to_vec()
}
