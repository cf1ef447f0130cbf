import { now } from "../../lib/time.ts";
import { errorMessage } from "../../lib/user-callbacks.ts";
import type { Dispatcher } from "../dispatcher.ts";
import type { PartitionConsumer } from "../partition/ports.ts";

/** Something that keeps messages from a program, as the client sees it. */
export interface Finding {
  /** `health()` reports `"standby"` and `"degraded"` without failing, and omits `"note"`. */
  readonly level: "dead" | "unready" | "degraded" | "standby" | "note";
  readonly text: string;
}

export function findingsOf<T>(
  dispatcher: Dispatcher<T>,
  consumers: readonly PartitionConsumer[],
  stuckAfterMs: number = Number.POSITIVE_INFINITY,
): Finding[] {
  const { failure, reader, queue, inFlight, counts } = dispatcher;
  if (failure) {
    return [{ level: "dead", text: `it has failed, and has to be subscribed again: ${failure.message}` }];
  }
  const found: Finding[] = [];
  const add = (level: Finding["level"], text: string) => found.push({ level, text });
  const partitions = consumers.map((one) => ({ ...one.status(), isFull: one.isFull() }));
  for (const { topic, state, error } of partitions) {
    if (state === "recovering") {
      add("unready", `the client is looking for the broker of ${topic}${error ? `: ${error.message}` : ""}`);
    } else if (state === "standby") {
      add("standby", `it stands by: another consumer of its name has ${topic}, until that one is closed`);
    }
  }
  if (dispatcher.isStopped()) {
    add("unready", "stop() or close() has ended the reading");
  } else if (dispatcher.runFailure) {
    add("unready", `run() has failed, and nothing reads it: ${errorMessage(dispatcher.runFailure.error)}`);
  } else if (!reader) {
    add("note", `no loop or run() reads it, and ${queue.size()} messages wait for one`);
  }
  const oldest = [...inFlight].find(({ throughAt }) => throughAt === undefined);
  const waiting = partitions.reduce((sum, one) => sum + one.unacknowledged, 0) - inFlight.size;
  if (oldest) {
    const ms = Math.round(now() - oldest.handedAt);
    const words = `a handler or loop has had message ${oldest.message.id} for ${ms} ms, and ${Math.max(0, waiting)} others are open`;
    add(
      ms >= stuckAfterMs ? "dead" : "note",
      `${words}: if it is stuck, give what it awaits a time limit; if it is slow, raise "concurrency"`,
    );
  }
  const unanswered = [...inFlight].filter(({ throughAt, outcome }) => throughAt !== undefined && !outcome).length;
  if (unanswered > 0) {
    add(
      "note",
      `${unanswered} messages wait for message.ack(): call it or nack() for each, also for those that you skip`,
    );
  }
  if (reader && waiting > 0 && counts.setAside > 0) {
    add("note", 'messages whose handler kept failing were set aside: the next run() or "deadLetter" takes them');
  } else if (reader && waiting > 0 && inFlight.size === 0) {
    add("note", `${waiting} messages wait for another attempt: the event "handler-failed" has the errors`);
  }
  for (const { topic, unacknowledged } of partitions.filter(({ isFull }) => isFull)) {
    add(
      "note",
      `the window of ${topic} is full: the broker sends no more until one of ${unacknowledged} messages is acknowledged`,
    );
  }
  return found;
}
