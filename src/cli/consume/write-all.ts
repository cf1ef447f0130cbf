import type { Message } from "../../consumer/message.ts";
import type { Subscription } from "../../consumer/subscription.ts";
import { isDanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";
import { describeError } from "../describe-error.ts";
import { printError } from "../output.ts";
import type { Payload } from "./payload.ts";
import type { RangeEnd } from "./range.ts";

/** Options for {@link writeAll}. */
export interface WriteOptions {
  format(message: Message<Payload>): Uint8Array | Promise<Uint8Array>;
  filter(message: Message<Payload>): boolean;
  /** Writes data to the output. Resolves with `false` if the reader has closed the output. */
  write(data: Uint8Array): Promise<boolean>;
  /** Resolves with `true` once the reader has consumed all output. Not set if reads cannot be detected. */
  waitForDrain: ((signal: AbortSignal) => Promise<boolean>) | undefined;
  limit: number | undefined;
  end: RangeEnd | undefined;
  /** Maximum time to wait for a message before stopping, in milliseconds. */
  idleMs: number | undefined;
  signal: AbortSignal;
  /** Whether to continue after a message that cannot be decoded. */
  keepGoing: boolean;
}

export interface WriteResult {
  messages: number;
  undecodable: number;
  hasReader: boolean;
}

/** Writes messages until a stop condition is met. Each message is acknowledged after it is written. */
export async function writeAll(
  subscription: Subscription<Payload>,
  { format, filter, write, waitForDrain, limit, end, idleMs, signal, keepGoing }: WriteOptions,
): Promise<WriteResult> {
  const result: WriteResult = { messages: 0, undecodable: 0, hasReader: true };
  for await (const message of readUntilDone(subscription, { end, idleMs, signal })) {
    if (!filter(message)) {
      continue;
    }
    let data: Uint8Array;
    try {
      data = await format(message);
    } catch (error) {
      if (!keepGoing || !isDanubeError(error)) {
        throw error;
      }
      printError(`danube: ${describeError(error)}`);
      result.undecodable++;
      continue;
    }
    result.hasReader = await write(data);
    if (!result.hasReader || (waitForDrain && !(await waitForDrain(signal)))) {
      break;
    }
    if (++result.messages === limit) {
      message.ack();
      break;
    }
  }
  return result;
}

const pollIntervalMs = 50;
const queryIntervalMs = 1_000;

/**
 * Yields messages until the end of the range or the idle timeout. Time spent waiting for a slow reader or an
 * unavailable broker does not count as idle.
 */
async function* readUntilDone(
  { messages, stop, status }: Subscription<Payload>,
  { end, idleMs, signal }: Pick<WriteOptions, "end" | "idleMs" | "signal">,
): AsyncGenerator<Message<Payload>> {
  const controller = new AbortController();
  let waitingSince = now();

  async function watch(): Promise<void> {
    // A stalled broker still looks ready, so the idle time for `end` runs only while queries get responses.
    let respondingSince: number | undefined;
    for (
      let [queriedAt, unavailableAt] = [now(), 0];
      !controller.signal.aborted;
      await sleep(pollIntervalMs, controller.signal)
    ) {
      if (!status().ready) {
        unavailableAt = now();
      }
      const waitedMs = now() - Math.max(waitingSince, unavailableAt);
      if (idleMs !== undefined && waitedMs >= idleMs) {
        return stop();
      }
      if (waitedMs < now() - queriedAt) {
        respondingSince = undefined;
      }
      if (end && Math.min(waitedMs, now() - queriedAt) >= queryIntervalMs) {
        queriedAt = now();
        try {
          if (await end.isCaughtUp(queryIntervalMs + queriedAt - (respondingSince ?? queriedAt))) {
            return stop();
          }
          respondingSince ??= now();
        } catch {
          respondingSince = undefined;
        }
      }
    }
  }

  if (end || idleMs) {
    void watch();
  }
  try {
    for await (const message of messages({ signal })) {
      waitingSince = Number.POSITIVE_INFINITY;
      yield message;
      waitingSince = now();
      if (end?.isLast(message)) {
        stop();
      }
    }
  } finally {
    controller.abort();
  }
}
