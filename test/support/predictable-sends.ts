// Removes the two random parts of a send, for tests that are about something else.

/** Returns a round-robin `route` that starts at partition 0. */
export function rotationFromZero(): (message: unknown, partitions: number) => number {
  let next = 0;
  return (_, partitions) => next++ % partitions;
}

/** Returns the attributes of a message on the wire, without the ID that every producer adds. */
export function withoutGeneratedId(attributes: Readonly<Record<string, string>> = {}): Record<string, string> {
  const { "x-deduplication-id": _, ...others } = attributes;
  return others;
}
