import { now } from "../../lib/time.ts";
import type { LogEntry } from "./stored-message.ts";

/** Maximum number of canceled tasks that real brokers remember. Each entry expires after an hour. */
const maxTasks = 10_000;
const taskTtlMs = 3_600_000;

/** Tracks which messages are withheld from consumers. The state lasts until the topic is unloaded. */
export interface SkipFilter {
  /** Cancels a task. `id` is the task ID in the message attributes, or the offset of the task's first message. */
  cancel(id: string): void;
  /** Whether the message belongs to a canceled task or is past its deadline. */
  includes(entry: LogEntry): boolean;
}

export function createSkipFilter(): SkipFilter {
  const canceledAt = new Map<string, number>();

  function isCanceled(id: string | undefined): boolean {
    const time = id === undefined ? undefined : canceledAt.get(id);
    return time !== undefined && now() - time < taskTtlMs;
  }

  return {
    cancel(id) {
      const [oldest] = canceledAt.keys();
      if (oldest !== undefined && canceledAt.size >= maxTasks) {
        canceledAt.delete(oldest);
      }
      canceledAt.set(id, now());
    },
    includes({ offset, message: { attributes } }) {
      const deadline = attributes["x-danube-deadline-ms"];
      return (
        isCanceled(attributes["x-danube-root-msg-id"]) ||
        isCanceled(attributes["x-danube-parent-msg-id"]) ||
        isCanceled(String(offset)) ||
        (deadline !== undefined && /^\d+$/.test(deadline) && Date.now() > Number(deadline))
      );
    },
  };
}
