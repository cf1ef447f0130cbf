/** Brokers store one setting at a time, so a larger group would only bring its last call closer to the timeout. */
const groupSize = 16;

/** Writes a setting of each partition, in groups that overlap their round trips. Starts no group after a failure. */
export async function writeEach<T>(partitions: readonly T[], write: (partition: T) => Promise<unknown>): Promise<void> {
  for (let i = 0; i < partitions.length; i += groupSize) {
    // A write that outlasted the rejection could overwrite the caller's next one.
    const results = await Promise.allSettled(partitions.slice(i, i + groupSize).map(write));
    const failure = results.find((result) => result.status === "rejected");
    if (failure) {
      throw failure.reason;
    }
  }
}
