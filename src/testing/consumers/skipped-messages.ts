import { now } from "../../lib/time.ts";
import type { Stored } from "./stored-message.ts";

/** Maximum number of cancelled tasks that real brokers remember. Each entry expires after an hour. */
const maxTasks = 10_000;
const taskMs = 3_600_000;

/** Tracks which messages are withheld from consumers. The state lasts until the topic is unloaded. */
export interface Skipped {
  /** Cancels a task. `id` is the task ID in the message attributes, or the offset of the task's first message. */
  cancel(id: string): void;
  /** Whether the message belongs to a cancelled task or is past its deadline. */
  includes(stored: Stored): boolean;
}

export function createSkipped(): Skipped {
  const cancelledAt = new Map<string, number>();

  function isCancelled(id: string | undefined): boolean {
    const at = id === undefined ? undefined : cancelledAt.get(id);
    return at !== undefined && now() - at < taskMs;
  }

  return {
    cancel(id) {
      const [oldest] = cancelledAt.keys();
      if (oldest !== undefined && cancelledAt.size >= maxTasks) {
        cancelledAt.delete(oldest);
      }
      cancelledAt.set(id, now());
    },
    includes({ offset, message: { attributes } }) {
      const deadline = attributes["x-danube-deadline-ms"];
      return (
        isCancelled(attributes["x-danube-root-msg-id"]) ||
        isCancelled(attributes["x-danube-parent-msg-id"]) ||
        isCancelled(String(offset)) ||
        (deadline !== undefined && /^\d+$/.test(deadline) && Date.now() > Number(deadline))
      );
    },
  };
}
