import { getsAll } from "../../protocol/subscription-type.ts";
import { offsetOf } from "../delivery.ts";
import { continuesExpired } from "../tasks/expired-jobs.ts";
import type { ConsumerStream } from "./consumer-stream.ts";
import { createLeases } from "./leases.ts";
import { Ledger } from "./ledger.ts";
import { OffsetGaps } from "./offset-gaps.ts";
import type { SessionView } from "./ports.ts";
import type { Rule } from "./rules/rule.ts";

type Messages = NonNullable<SessionView["messages"]>;

/** Connects the ledger of a session with its leases, its rules and its driver. */
export function createMessages(session: SessionView, rules: readonly Rule[]): Messages {
  const { options, driver, closing } = session;
  const { topicName, type, listener, ackTimeoutMs = 30_000 } = options;
  const stream = () => session.stream as ConsumerStream;

  function onMissed(count: number, from: number, to: number): void {
    const words = `${topicName}: the broker did not deliver ${count} messages (offsets ${from} to ${to})`;
    const older = "a consumer that is away or behind";
    const newer = "what has expired or was cancelled";
    const why = `brokers up to 0.15.1 keep the newest 256 for ${older}, and those from 0.17 on leave out ${newer}`;
    driver.events.warn("MESSAGES_MISSED", `${words}; ${why}`);
    listener.onEvent?.({ type: "missed", count });
  }

  const gaps = getsAll(type) ? new OffsetGaps(onMissed) : undefined;
  const leases = createLeases({
    ackTimeoutMs,
    extend: ({ message }, ms, timeoutMs) =>
      closing.during((signal) => driver.extend(stream().owner, message, ms, { signal, timeoutMs })),
    onGone(delivery) {
      // A consumer that gets all messages gets the copy, if there is one. Of a non-reliable topic the answer means nothing.
      if (!getsAll(type) && ledger.hasOffsets() && !delivery.isHandled && !continuesExpired(delivery, driver.events)) {
        session.lose(true, [delivery]);
      }
    },
  });
  const ledger: Ledger = new Ledger(options, {
    onDelivery(delivery) {
      gaps?.came(offsetOf(delivery.message), ledger.window());
      if (ledger.isBehind() && ledger.isReliable()) {
        const words = `${topicName}: 64 MiB of messages wait to be handled, and no more are read until then`;
        driver.events.warn("SUBSCRIPTION_BEHIND", `${words}; producers of the topic will have to wait`);
      }
      listener.onDelivery(delivery);
    },
    onSettled: (delivery) => listener.onSettled?.(delivery),
    holdsAck: (delivery) => rules.some((rule) => rule.holdsAck?.(delivery, ledger)),
    acknowledge(delivery) {
      driver.acknowledge(stream().owner, delivery.message);
      return !leases.isOver(delivery);
    },
    isLeased: (delivery) => !closing.isOver && (stream().result ? undefined : !leases.isOver(delivery)),
    onAbandoned: (delivery) => session.lose(true, [delivery]),
    onRoom: (bytes) => stream().call?.taken(bytes),
  });
  return { ledger, leases, gaps };
}
