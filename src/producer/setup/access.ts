import { DanubeError } from "../../errors.ts";

/**
 * Registers a producer on a topic, and returns a function that unregisters it. Throws `EXCLUSIVE_PRODUCER` if an
 * exclusive producer would share the topic with another producer.
 */
export type EnterTopic = (topic: string, access: Access) => () => void;

/** Enforces exclusive access within one client, because Danube 0.15.1 and earlier do not enforce it. */
export function createAccessControl(): EnterTopic {
  const producers = new Map<string, { access: Access; count: number }>();
  return (topic, access) => {
    const here = producers.get(topic);
    if (here && (here.access === "exclusive" || access === "exclusive")) {
      const what = here.access === "exclusive" ? "an exclusive producer" : "other producers";
      throw new DanubeError("EXCLUSIVE_PRODUCER", `${topic} already has ${what} in this client`);
    }
    const entry = here ?? { access, count: 0 };
    entry.count++;
    producers.set(topic, entry);
    let inside = true;
    return () => {
      if (inside && --entry.count === 0) {
        producers.delete(topic);
      }
      inside = false;
    };
  };
}

/** Whether other producers may publish to the same topic. See `ProducerOptions.access`. */
export type Access = "shared" | "exclusive";
