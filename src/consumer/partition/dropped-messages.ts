import type { DeliveredMessage } from "../../wire/delivered-message.ts";
import { offsetOf } from "../delivery.ts";
import type { SessionView } from "./interfaces.ts";

const causes = {
  // Handling them now would overwrite the results of the newer messages that the other consumer receives.
  takeover: "another consumer with the same name has taken over; to keep them, use a reliable topic",
  contention:
    "they arrived while it was checking for another consumer with the same name; grant it ManageTopic, or use a reliable topic",
};

/** Whether it is proven that the broker keeps a message that the session ignores. Never rejects. */
export async function isRedeliverable(session: SessionView, message: DeliveredMessage): Promise<boolean> {
  if (offsetOf(message) > 0 || message.deliveryCount > 1) {
    return true;
  }
  return (await session.closing.withSignal((signal) => session.resolveDispatch(signal))) === "reliable";
}

/** Reports messages that a session has left to another consumer, if the broker will not redeliver them. Never rejects. */
export async function reportIfDropped(session: SessionView, cause: keyof typeof causes, count: number): Promise<void> {
  const { closing, driver, options } = session;
  if (count > 0 && session.dispatch === "unknown") {
    await closing.withSignal((signal) => session.resolveDispatch(signal));
  }
  if (count > 0 && session.dispatch === "non-reliable") {
    options.listener.onEvent?.({ type: "dropped", count, wasDelivered: cause === "takeover" });
    const problem = `subscription ${options.subscription} is dropping unhandled messages from non-reliable topic ${options.topic} (see status().dropped)`;
    driver.events.warn("MESSAGES_DROPPED", `${problem}: ${causes[cause]}`);
  }
}
