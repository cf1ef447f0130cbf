import { getsAll } from "../../protocol/subscription-type.ts";
import { offsetOf } from "../delivery.ts";
import { continuesExpired } from "../jobs/expired-jobs.ts";
import type { ConsumerStream } from "./consumer-stream.ts";
import { createLeases } from "./leases.ts";
import { Ledger } from "./ledger.ts";
import { LossThrottle, republishAdvice } from "./loss-reports.ts";
import { type GapListener, OffsetGaps } from "./offset-gaps.ts";
import type { SessionView } from "./ports.ts";
import type { Rule } from "./workarounds/workaround.ts";

type Messages = NonNullable<SessionView["messages"]>;

/** Connects the ledger of a session with its leases, its rules and its driver. */
export function createMessages(session: SessionView, rules: readonly Rule[]): Messages {
  const { options, driver, closing } = session;
  const { topicName, type, listener, ackTimeoutMs = 30_000 } = options;
  const stream = () => session.stream as ConsumerStream;

  let isLossDoubtful = false;
  const losses = new LossThrottle((loss) => {
    const doubt = isLossDoubtful ? "unless another replica took over while this one was disconnected, " : "";
    isLossDoubtful = false;
    const problem = `${doubt}the broker skipped ${loss.count} message(s) of subscription ${options.subscription} on ${topicName}`;
    const older = "a disconnected or lagging consumer";
    const newer = "expired and cancelled messages";
    const why = `Danube 0.16 and earlier retain only the newest 256 messages for ${older}, and later versions skip ${newer}`;
    const condition = options.recoversGaps ? "unless a topic move recovers them (see status().missed), " : "";
    driver.events.warn("MESSAGES_MISSED", `${problem} (${why}); ${condition}${republishAdvice(loss)}`);
  });
  const gapListener: GapListener = {
    onMissed(loss, isDoubtful) {
      isLossDoubtful ||= isDoubtful;
      listener.onEvent?.({ type: "missed", count: loss.count, isGap: true });
      losses.add(loss);
    },
    onRecovered: (count) => listener.onEvent?.({ type: "missed", count: -count }),
  };
  const gaps = getsAll(type) ? new OffsetGaps(gapListener) : undefined;
  const leases = createLeases({
    ackTimeoutMs,
    // A blocked subscription keeps the request in its queue, which the retries after a short timeout would fill.
    extend: ({ message }, ms) =>
      closing.during((signal) => driver.extend(stream().owner, message, ms, { signal, timeoutMs: ms })),
    onGone(delivery) {
      // An exclusive consumer receives any redelivery itself. For a non-reliable topic, the response is meaningless.
      if (!getsAll(type) && ledger.hasOffsets() && !delivery.isHandled && !continuesExpired(delivery, driver.events)) {
        session.lose(true, [delivery]);
      }
    },
  });
  const ledger: Ledger = new Ledger(options, {
    onDelivery(delivery) {
      gaps?.came(offsetOf(delivery.message), delivery.message.publishTime, ledger.window());
      if (ledger.isBehind() && ledger.isReliable()) {
        const words = `paused reading from ${topicName}: 64 MiB of messages are waiting to be handled`;
        driver.events.warn(
          "SUBSCRIPTION_BEHIND",
          `${words}; the topic's producers will block until the consumer catches up`,
        );
      }
      listener.onDelivery(delivery);
    },
    onSettled: (delivery) => listener.onSettled?.(delivery),
    holdsAck: (delivery) => rules.some((rule) => rule.holdsAck?.(delivery, ledger)),
    acknowledge(delivery) {
      driver.acknowledge(stream().owner, delivery.message, listener.onAckConfirmed?.bind(listener, delivery));
      return !leases.isOver(delivery);
    },
    isLeased: (delivery) => !closing.isOver && (stream().result ? undefined : !leases.isOver(delivery)),
    onAbandoned: (delivery) => session.lose(true, [delivery]),
    onRoom: (bytes) => stream().call?.taken(bytes),
  });
  return { ledger, leases, gaps, losses };
}
