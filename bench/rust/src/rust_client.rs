//! Typical use of the Rust client: producers share one client, one connection and one reliable topic. Each producer
//! sends sequentially, because it holds a lock and concurrent sends are no faster.
//!
//! rust-client rate URL PRODUCERS SECONDS PAYLOAD_BYTES: prints {"perSecond":…,"cpuMicros":…} and exits.
//!
//! rust-client first URL TOPIC DISPATCH PARTITIONS: prints the time from creating a client to its first acknowledged
//! message as {"milliseconds":…}. DISPATCH is "reliable" or "non-reliable". PARTITIONS is 0 for an unpartitioned topic.

use std::{
    env,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Instant, SystemTime, UNIX_EPOCH},
};

use danube_client::{DanubeClient, Producer};
use figures::{Failure, attributes, measure, noise};
use tokio::task::JoinSet;

mod figures;
mod generated_id;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["rate", url, producers, seconds, bytes] => {
            rate(url, producers.parse()?, seconds.parse()?, noise(bytes.parse()?)).await
        }
        ["first", url, topic, dispatch @ ("reliable" | "non-reliable"), partitions] => {
            first(url, topic, *dispatch == "reliable", partitions.parse()?).await
        }
        _ => Err("invalid arguments; see bench/rust/src/rust_client.rs".into()),
    }
}

async fn first(url: &str, topic: &str, is_reliable: bool, partitions: usize) -> Result<(), Failure> {
    let start = Instant::now();
    let client = DanubeClient::builder().service_url(url).build().await?;
    let mut builder = client.new_producer().with_topic(topic).with_name("bench");
    if is_reliable {
        builder = builder.with_reliable_dispatch();
    }
    if partitions > 0 {
        builder = builder.with_partitions(partitions);
    }
    let mut producer = builder.build()?;
    producer.create().await?;
    producer.send(noise(1_024), attributes(0)).await?;
    println!(r#"{{"milliseconds":{}}}"#, start.elapsed().as_secs_f64() * 1e3);
    Ok(())
}

async fn rate(url: &str, producers: usize, seconds: f64, payload: Vec<u8>) -> Result<(), Failure> {
    let client = DanubeClient::builder().service_url(url).build().await?;
    let acknowledged = Arc::new(AtomicU64::new(0));
    let stopped = Arc::new(AtomicBool::new(false));
    let mut loops = JoinSet::new();
    for producer in create_all(&client, producers).await? {
        let (payload, acknowledged, stopped) = (payload.clone(), acknowledged.clone(), stopped.clone());
        loops.spawn(async move {
            while !stopped.load(Relaxed) {
                producer.send(payload.clone(), attributes(acknowledged.load(Relaxed))).await?;
                acknowledged.fetch_add(1, Relaxed);
            }
            Ok::<_, Failure>(())
        });
    }
    let figures = measure(&acknowledged, seconds).await;
    stopped.store(true, Relaxed);
    while let Some(ended) = loops.join_next().await {
        ended??;
    }
    println!("{figures}");
    Ok(())
}

/// Creates the producers on one new topic. A topic per producer is no faster.
async fn create_all(client: &DanubeClient, count: usize) -> Result<Vec<Producer>, Failure> {
    let run = SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos();
    let topic = format!("/default/bench-rust-{run}");
    let mut producers = Vec::new();
    for i in 0..count {
        let name = format!("bench-{i}");
        let mut producer = client.new_producer().with_topic(&topic).with_name(name).with_reliable_dispatch().build()?;
        producer.create().await?;
        producers.push(producer);
    }
    Ok(producers)
}
