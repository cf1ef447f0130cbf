//! Helpers shared by the benchmarks of the Rust client.

use std::{
    collections::HashMap,
    error::Error,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use tokio::time::sleep;

use crate::generated_id;

pub type Failure = Box<dyn Error + Send + Sync>;

/// The same warm-up time as for the other rows.
const SETTLE: Duration = Duration::from_millis(300);

/// Measures for `seconds` after the warm-up, and returns {"perSecond":…,"cpuMicros":…}.
pub async fn measure(messages: &AtomicU64, seconds: f64) -> String {
    sleep(SETTLE).await;
    let (start, count, cpu) = (Instant::now(), messages.load(Relaxed), cpu_micros());
    sleep(Duration::from_secs_f64(seconds)).await;
    let counted = (messages.load(Relaxed) - count) as f64;
    let cpu_used = cpu_micros() - cpu;
    let took = start.elapsed().as_secs_f64();
    format!(r#"{{"perSecond":{},"cpuMicros":{}}}"#, counted / took, cpu_used / counted)
}

/// Returns the attributes that a default producer of the TypeScript client sends.
pub fn attributes(sequence: u64) -> Option<HashMap<String, String>> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
    Some(HashMap::from([(generated_id::NAME.into(), generated_id::format("0123456789abcdef", sequence, now))]))
}

/// Generates incompressible bytes with xorshift.
pub fn noise(bytes: usize) -> Vec<u8> {
    let mut state: u32 = 0x9e37_79b9;
    (0..bytes)
        .map(|_| {
            state ^= state << 13;
            state ^= state >> 17;
            state ^= state << 5;
            state as u8
        })
        .collect()
}

/// User and system CPU time of this process so far.
pub fn cpu_micros() -> f64 {
    // SAFETY: an all-zero rusage is valid, and getrusage only writes to the struct that it receives.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_SELF, &mut usage);
        usage
    };
    let micros = |time: libc::timeval| time.tv_sec as f64 * 1e6 + time.tv_usec as f64;
    micros(usage.ru_utime) + micros(usage.ru_stime)
}
