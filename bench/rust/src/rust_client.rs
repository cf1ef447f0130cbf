//! Typical use of the Rust client: producers share one client, one connection and one reliable topic. Each producer
//! sends sequentially, because it holds a lock and concurrent sends are no faster.
//!
//! rust-client URL PRODUCERS SECONDS PAYLOAD_BYTES: prints {"perSecond":…,"cpuMicros":…} and exits.

use std::{
    env,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{SystemTime, UNIX_EPOCH},
};

use danube_client::{DanubeClient, Producer};
use figures::{Failure, attributes, measure, noise};
use tokio::task::JoinSet;

mod figures;
mod generated_id;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [url, producers, seconds, bytes] = arguments.as_slice() else {
        return Err("rust-client URL PRODUCERS SECONDS PAYLOAD_BYTES".into());
    };
    let payload = noise(bytes.parse()?);
    let client = DanubeClient::builder().service_url(url).build().await?;
    let acknowledged = Arc::new(AtomicU64::new(0));
    let stopped = Arc::new(AtomicBool::new(false));
    let mut loops = JoinSet::new();
    for producer in create_all(&client, producers.parse()?).await? {
        let (payload, acknowledged, stopped) = (payload.clone(), acknowledged.clone(), stopped.clone());
        loops.spawn(async move {
            while !stopped.load(Relaxed) {
                producer.send(payload.clone(), attributes(acknowledged.load(Relaxed))).await?;
                acknowledged.fetch_add(1, Relaxed);
            }
            Ok::<_, Failure>(())
        });
    }
    let figures = measure(&acknowledged, seconds.parse()?).await;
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
