import { DanubeError } from "../../errors.ts";

/**
 * Registers a producer on a topic, and returns a function that unregisters it. Throws `EXCLUSIVE_PRODUCER` if an
 * exclusive producer would share the topic with another producer.
 */
export type AcquireAccess = (topic: string, access: Access) => () => void;

/** Enforces exclusive access within one client, because brokers do not enforce it. */
export function createAccessControl(): AcquireAccess {
  const producers = new Map<string, { access: Access; count: number }>();
  return (topic, access) => {
    const existing = producers.get(topic);
    if (existing && (existing.access === "exclusive" || access === "exclusive")) {
      const conflict = existing.access === "exclusive" ? "an exclusive producer" : "other producers";
      throw new DanubeError("EXCLUSIVE_PRODUCER", `${topic} already has ${conflict} in this client`);
    }
    const entry = existing ?? { access, count: 0 };
    entry.count++;
    producers.set(topic, entry);
    let isHeld = true;
    return () => {
      if (isHeld && --entry.count === 0) {
        producers.delete(topic);
      }
      isHeld = false;
    };
  };
}

/** Whether other producers may publish to the same topic. See `ProducerOptions.access`. */
export type Access = "shared" | "exclusive";
