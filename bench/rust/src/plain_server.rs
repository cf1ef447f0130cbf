//! A gRPC server that responds to producers immediately, without storage or validation. Consumers receive the topic's
//! first message repeatedly, as fast as they acknowledge it. Throughput against this server shows the limit of the
//! client, or of gRPC on this machine. All other calls return UNIMPLEMENTED.
//!
//! plain-server [PORT [THREADS]]: prints its URL and runs until it is terminated. THREADS defaults to one per core.

use std::{
    env,
    error::Error,
    pin::Pin,
    sync::{Arc, OnceLock, RwLock},
};

use danube::{
    AckRequest, AckResponse, CloseConsumerRequest, CloseConsumerResponse, ConsumerRequest, ConsumerResponse,
    HealthCheckRequest, HealthCheckResponse, MessageResponse, MsgId, ProducerRequest, ProducerResponse, ReceiveRequest,
    StreamMessage, TopicLookupRequest, TopicLookupResponse, TopicPartitionsResponse,
    consumer_service_server::{ConsumerService, ConsumerServiceServer},
    discovery_server::{Discovery, DiscoveryServer},
    health_check_response::ClientStatus,
    health_check_server::{HealthCheck, HealthCheckServer},
    producer_service_server::{ProducerService, ProducerServiceServer},
    topic_lookup_response::LookupType,
};
use tokio::{net::TcpListener, runtime::Builder, sync::Semaphore};
use tokio_stream::{Stream, StreamExt};
use tonic::{
    Request, Response, Status,
    transport::{Server, server::TcpIncoming},
};

mod generated_id;
mod danube {
    tonic::include_proto!("danube");
}

/// Maximum unacknowledged messages per consumer. The broker default of ten would make the network the bottleneck.
const WINDOW: usize = 1_000;

#[derive(Clone)]
struct Plain {
    url: String,
    /// The 1-based position of a topic is the ID of its producers and consumers.
    topics: Arc<RwLock<Vec<Arc<Topic>>>>,
}

/// A topic that a producer has created.
struct Topic {
    name: String,
    /// Remaining flow-control credit of the consumer.
    window: Semaphore,
    first_message: OnceLock<StreamMessage>,
}

/// Returns `first` as its producer would have sent it at another offset.
fn repeat(first: &StreamMessage, topic_offset: u64) -> StreamMessage {
    let mut message = first.clone();
    message.request_id += topic_offset;
    message.msg_id = message.msg_id.map(|id| MsgId { topic_offset, ..id });
    if let Some(id) = message.attributes.get_mut(generated_id::NAME) {
        let session = id.split('-').next().unwrap_or_default();
        *id = generated_id::format(session, message.request_id, message.publish_time);
    }
    message
}

impl Plain {
    fn id(&self, name: &str) -> Option<u64> {
        self.topics.read().unwrap().iter().position(|topic| topic.name == name).map(|at| at as u64 + 1)
    }

    fn topic(&self, id: u64) -> Result<Arc<Topic>, Status> {
        let at = (id as usize).wrapping_sub(1);
        self.topics.read().unwrap().get(at).cloned().ok_or_else(|| Status::not_found("unknown id"))
    }
}

#[tonic::async_trait]
impl Discovery for Plain {
    async fn topic_lookup(
        &self,
        request: Request<TopicLookupRequest>,
    ) -> Result<Response<TopicLookupResponse>, Status> {
        Ok(Response::new(TopicLookupResponse {
            request_id: request.into_inner().request_id,
            response_type: LookupType::Connect.into(),
            connect_url: self.url.clone(),
            broker_url: self.url.clone(),
            proxy: false,
        }))
    }

    async fn topic_partitions(
        &self,
        request: Request<TopicLookupRequest>,
    ) -> Result<Response<TopicPartitionsResponse>, Status> {
        let TopicLookupRequest { request_id, topic } = request.into_inner();
        // Empty until a producer creates the topic.
        let partitions = self.id(&topic).map(|_| topic).into_iter().collect();
        Ok(Response::new(TopicPartitionsResponse { request_id, partitions }))
    }
}

#[tonic::async_trait]
impl ProducerService for Plain {
    async fn create_producer(&self, request: Request<ProducerRequest>) -> Result<Response<ProducerResponse>, Status> {
        let ProducerRequest { request_id, producer_name, topic_name, .. } = request.into_inner();
        let producer_id = self.id(&topic_name).unwrap_or_else(|| {
            let mut topics = self.topics.write().unwrap();
            let topic = Topic { name: topic_name, window: Semaphore::new(WINDOW), first_message: OnceLock::new() };
            topics.push(Arc::new(topic));
            topics.len() as u64
        });
        Ok(Response::new(ProducerResponse { request_id, producer_id, producer_name }))
    }

    async fn send_message(&self, request: Request<StreamMessage>) -> Result<Response<MessageResponse>, Status> {
        let message = request.into_inner();
        let request_id = message.request_id;
        let topic = self.topic(message.msg_id.as_ref().map_or(0, |id| id.producer_id))?;
        topic.first_message.get_or_init(|| message);
        Ok(Response::new(MessageResponse { request_id }))
    }
}

#[tonic::async_trait]
impl ConsumerService for Plain {
    async fn subscribe(&self, request: Request<ConsumerRequest>) -> Result<Response<ConsumerResponse>, Status> {
        let ConsumerRequest { request_id, topic_name, consumer_name, .. } = request.into_inner();
        let consumer_id = self.id(&topic_name).ok_or_else(|| Status::not_found("topic not found"))?;
        Ok(Response::new(ConsumerResponse { request_id, consumer_id, consumer_name }))
    }

    async fn receive_messages(
        &self,
        request: Request<ReceiveRequest>,
    ) -> Result<Response<Pin<Box<dyn Stream<Item = Result<StreamMessage, Status>> + Send>>>, Status> {
        let topic = self.topic(request.into_inner().consumer_id)?;
        let messages = tokio_stream::iter(0..).then(move |topic_offset| {
            let topic = topic.clone();
            async move {
                topic.window.acquire().await.map_err(|_| Status::cancelled("topic was closed"))?.forget();
                let first = topic.first_message.get().ok_or_else(|| Status::failed_precondition("topic is empty"))?;
                Ok(repeat(first, topic_offset))
            }
        });
        Ok(Response::new(Box::pin(messages)))
    }

    async fn ack(&self, request: Request<AckRequest>) -> Result<Response<AckResponse>, Status> {
        let AckRequest { request_id, msg_id, .. } = request.into_inner();
        self.topic(msg_id.unwrap_or_default().producer_id)?.window.add_permits(1);
        Ok(Response::new(AckResponse { request_id }))
    }

    /// The client refuses a server without this call, as an older broker.
    async fn close_consumer(
        &self,
        request: Request<CloseConsumerRequest>,
    ) -> Result<Response<CloseConsumerResponse>, Status> {
        Ok(Response::new(CloseConsumerResponse { request_id: request.into_inner().request_id }))
    }
}

#[tonic::async_trait]
impl HealthCheck for Plain {
    async fn health_check(&self, _: Request<HealthCheckRequest>) -> Result<Response<HealthCheckResponse>, Status> {
        Ok(Response::new(HealthCheckResponse { status: ClientStatus::Ok.into() }))
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = env::args().skip(1);
    let port: u16 = arguments.next().map_or(Ok(0), |port| port.parse())?;
    let threads: usize = arguments.next().map_or(Ok(0), |threads| threads.parse())?;
    let mut builder = Builder::new_multi_thread();
    if threads > 0 {
        builder.worker_threads(threads);
    }
    builder.enable_all().build()?.block_on(serve(port))
}

async fn serve(port: u16) -> Result<(), Box<dyn Error>> {
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    let plain = Plain { url: format!("http://{}", listener.local_addr()?), topics: Arc::default() };
    println!("{}", plain.url);
    Server::builder()
        .add_service(DiscoveryServer::new(plain.clone()))
        .add_service(ProducerServiceServer::new(plain.clone()))
        .add_service(ConsumerServiceServer::new(plain.clone()))
        .add_service(HealthCheckServer::new(plain))
        .serve_with_incoming(TcpIncoming::from(listener).with_nodelay(Some(true)))
        .await?;
    Ok(())
}
