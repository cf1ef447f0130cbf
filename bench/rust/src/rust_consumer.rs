//! A typical consumer with the Rust client: a loop that acknowledges each message before it receives the next.
//!
//! rust-consumer rate URL TOPIC SECONDS: reads the backlog of the subscription "bench", prints
//! {"perSecond":…,"cpuMicros":…} and exits.
//!
//! rust-consumer row URL TOPIC: a row of the feature benchmark, with the protocol of bench/features/row-process.ts.
//!
//! rust-consumer latency URL TOPIC SECONDS PAYLOAD_BYTES: sends messages sequentially, and prints the latency from send
//! to receipt as {"medianMs":…,"p99Ms":…}.

use std::{
    env,
    io::stdin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use danube_client::{Consumer, DanubeClient, SubType};
use figures::{Failure, attributes, cpu_micros, measure, noise};
use tokio::sync::mpsc;

mod figures;
mod generated_id;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["rate", url, topic, seconds] => rate(url, topic, seconds.parse()?).await,
        ["row", url, topic] => row(url, topic).await,
        ["latency", url, topic, seconds, bytes] => latency(url, topic, seconds.parse()?, noise(bytes.parse()?)).await,
        _ => Err("invalid arguments; see bench/rust/src/rust_consumer.rs".into()),
    }
}

async fn rate(url: &str, topic: &str, seconds: f64) -> Result<(), Failure> {
    let client = DanubeClient::builder().service_url(url).build().await?;
    let mut consumer = subscribed(&client, topic).await?;
    let mut messages = consumer.receive().await?;
    let acknowledged = Arc::new(AtomicU64::new(0));
    let counted = acknowledged.clone();
    let reading = tokio::spawn(async move {
        while let Some(message) = messages.recv().await {
            consumer.ack(&message).await?;
            counted.fetch_add(1, Relaxed);
        }
        Ok::<_, Failure>(())
    });
    // The stream opens in the background.
    let deadline = Instant::now() + Duration::from_secs(5);
    while acknowledged.load(Relaxed) == 0 && !reading.is_finished() {
        if Instant::now() > deadline {
            return Err(format!("the broker has delivered no message of {topic} for 5 s").into());
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let figures = measure(&acknowledged, seconds).await;
    if reading.is_finished() {
        reading.await??;
        return Err("the stream ended".into());
    }
    println!("{figures}");
    Ok(())
}

async fn row(url: &str, topic: &str) -> Result<(), Failure> {
    let client = DanubeClient::builder().service_url(url).build().await?;
    let mut consumer = subscribed(&client, topic).await?;
    let mut messages = consumer.receive().await?;
    // On a worker thread, the loop needs no wake-up of the main thread for each message.
    tokio::spawn(async move {
        while let Some(line) = tokio::task::block_in_place(|| stdin().lines().next()) {
            for _ in 0..line?.parse::<u64>()? {
                consumer.ack(&messages.recv().await.ok_or("the stream ended")?).await?;
            }
            println!("{}", cpu_micros());
        }
        Ok(())
    })
    .await?
}

async fn latency(url: &str, topic: &str, seconds: f64, payload: Vec<u8>) -> Result<(), Failure> {
    let client = DanubeClient::builder().service_url(url).build().await?;
    let mut producer = client.new_producer().with_topic(topic).with_name("bench").with_reliable_dispatch().build()?;
    producer.create().await?;
    let mut consumer = subscribed(&client, topic).await?;
    let mut messages = consumer.receive().await?;
    let (received, mut receipts) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Some(message) = messages.recv().await {
            received.send(Instant::now())?;
            consumer.ack(&message).await?;
        }
        Ok::<_, Failure>(())
    });
    let mut took = Vec::new();
    let until = Instant::now() + Duration::from_secs_f64(seconds);
    while Instant::now() < until {
        let sent = Instant::now();
        producer.send(payload.clone(), attributes(took.len() as u64)).await?;
        let received = receipts.recv().await.ok_or("the stream ended")?;
        took.push(received.duration_since(sent).as_secs_f64() * 1e3);
    }
    took.sort_by(f64::total_cmp);
    println!(r#"{{"medianMs":{},"p99Ms":{}}}"#, took[took.len() / 2], took[took.len() * 99 / 100]);
    Ok(())
}

async fn subscribed(client: &DanubeClient, topic: &str) -> Result<Consumer, Failure> {
    let named = client.new_consumer().with_topic(topic).with_consumer_name("bench").with_subscription("bench");
    let mut consumer = named.with_subscription_type(SubType::Shared).build()?;
    consumer.subscribe().await?;
    Ok(consumer)
}
