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
export interface Writing {
  format(message: Message<Payload>): Uint8Array | Promise<Uint8Array>;
  wants(message: Message<Payload>): boolean;
  /** Writes data to the output. Resolves with `false` if the reader has closed the output. */
  write(data: Uint8Array): Promise<boolean>;
  /** Resolves with `true` once the reader has consumed all output. Not set if reads cannot be detected. */
  taken: ((signal: AbortSignal) => Promise<boolean>) | undefined;
  limit: number | undefined;
  end: RangeEnd | undefined;
  /** Maximum time to wait for a message before stopping, in milliseconds. */
  idleMs: number | undefined;
  signal: AbortSignal;
  /** Whether to continue after a message that cannot be decoded. */
  keepGoing: boolean;
}

export interface Written {
  messages: number;
  undecodable: number;
  hasReader: boolean;
}

/** Writes messages until a stop condition is met. Each message is acknowledged after it is written. */
export async function writeAll(
  subscription: Subscription<Payload>,
  { format, wants, write, taken, limit, end, idleMs, signal, keepGoing }: Writing,
): Promise<Written> {
  const written: Written = { messages: 0, undecodable: 0, hasReader: true };
  for await (const message of until(subscription, { end, idleMs, signal })) {
    if (!wants(message)) {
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
      written.undecodable++;
      continue;
    }
    written.hasReader = await write(data);
    if (!written.hasReader || (taken && !(await taken(signal)))) {
      break;
    }
    if (++written.messages === limit) {
      message.ack();
      break;
    }
  }
  return written;
}

const lookMs = 50;
const askMs = 1_000;

/**
 * Yields messages until the end of the range or the idle timeout. Time spent waiting for a slow reader or an
 * unavailable broker does not count as idle.
 */
async function* until(
  { messages, stop, status }: Subscription<Payload>,
  { end, idleMs, signal }: Pick<Writing, "end" | "idleMs" | "signal">,
): AsyncGenerator<Message<Payload>> {
  const over = new AbortController();
  let waitingSince = now();

  async function watch(): Promise<void> {
    for (let [askedAt, awayAt] = [now(), 0]; !over.signal.aborted; await sleep(lookMs, over.signal)) {
      if (!status().ready) {
        awayAt = now();
      }
      const quietMs = now() - Math.max(waitingSince, awayAt);
      if (idleMs !== undefined && quietMs >= idleMs) {
        return stop();
      }
      if (end && Math.min(quietMs, now() - askedAt) >= askMs) {
        askedAt = now();
        if (await end.isCaughtUp(quietMs).catch(() => false)) {
          return stop();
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
    over.abort();
  }
}
