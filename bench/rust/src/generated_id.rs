//! The ID attribute that a default producer of the TypeScript client adds to each message.

pub const NAME: &str = "x-deduplication-id";

pub fn format(session: &str, sequence: u64, publish_time: u64) -> String {
    format!("{session}-{sequence}-{publish_time}")
}
