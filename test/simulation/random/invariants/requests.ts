import { isException } from "../../../support/exceptions.ts";
import { requestTopic } from "../messages.ts";
import { replyTo } from "../requests.ts";
import { type Analysis, seconds, slackMs, type Violation } from "./analysis.ts";

/** Requests settle in time with their own reply. They succeed without a fault, and again once the faults have ended. */
export function* requestsGetReplies({ history, scenario, isHealthy }: Analysis): Iterable<Violation> {
  const timeoutMs = 1_000 * (scenario.requester?.timeoutS ?? 0);
  for (const { text, process, startedAt, settledAt = Number.POSITIVE_INFINITY, reply, error } of history.requests) {
    if (settledAt - startedAt > timeoutMs + slackMs(process, startedAt, settledAt)) {
      yield { kind: "request settled late", message: `${text} settled after ${seconds(settledAt - startedAt)}` };
    }
    if (!error && reply !== replyTo(text)) {
      yield { kind: "wrong reply", message: `${text} received the reply "${reply}"` };
    }
    if (error && (isHealthy || startedAt >= history.quietAt)) {
      const stall = history.bugStalls.find(({ topic, to }) => topic === requestTopic && to >= startedAt);
      yield {
        kind: isHealthy ? "healthy request failed" : "requests did not resume",
        message: `${text} failed at ${seconds(settledAt)}: ${error.message}`,
        exception: stall && isException(stall.bug) ? stall.bug : undefined,
      };
    }
  }
}
