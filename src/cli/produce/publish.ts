import process from "node:process";
import { unlessAborted } from "../../lib/abort.ts";
import type { Producer } from "../../producer/types.ts";
import { attributesOn } from "../../wire/control-attributes.ts";
import { interrupted, onInterrupt } from "../interrupt.ts";
import { createProgress } from "../progress.ts";
import type { Keyed } from "./key-from.ts";
import type { Line } from "./lines.ts";
import { createOutcome } from "./outcome.ts";
import type { Source } from "./source.ts";

export interface PublishOptions {
  attributes: Record<string, string>;
  /** Returns the key and payload of a line. Throws if a required key is missing. */
  keyOf(line: Uint8Array): Keyed;
  /** Returns the producer for a line that specifies its schema. */
  producerOf?: ((schema: NonNullable<Line["schema"]>) => Promise<Producer<Uint8Array>>) | undefined;
  /** Whether to send a line's original publish time as an attribute. */
  keepsTime?: boolean | undefined;
  quiet: boolean;
  keepGoing: boolean;
  /** Whether lines may arrive in any order. If so, queued lines are still sent after a failure. */
  anyOrder: boolean;
}

/** Publishes one message per line, reports progress, and returns the exit code. */
export async function publish(
  usual: Producer<Uint8Array>,
  source: Source,
  { attributes, keyOf, producerOf, keepsTime, quiet, keepGoing, anyOrder }: PublishOptions,
): Promise<number> {
  let producer = usual;
  const used = new Set([usual]);
  const progress = createProgress(quiet ? { write() {} } : process.stderr);
  const outcome = createOutcome(source, progress, !keepGoing);
  using interrupt = onInterrupt();
  const stop = new AbortController();
  interrupt.signal.addEventListener("abort", () => stop.abort());

  const fail = (line: number, error: unknown) => {
    outcome.failed(line, error);
    if (keepGoing) {
      return;
    }
    stop.abort();
    // Cancel any lines queued after the failed line. If there are none, keep the producer open so that earlier lines
    // can complete.
    if (line < outcome.read && !anyOrder) {
      void producer.close({ timeoutMs: 0 });
    }
  };
  const send = ({ data: given, number, problem, ...own }: Line) => {
    outcome.read = number;
    try {
      if (problem) {
        throw problem;
      }
      const { key = own.key, data } = keyOf(given);
      const time = keepsTime && own.time ? { "x-original-publish-time": own.time } : undefined;
      producer
        .send(data, {
          attributes: own.attributes ? { ...time, ...attributesOn("copy", own.attributes), ...attributes } : attributes,
          key,
        })
        .then(
          () => {
            own.onSent?.();
            outcome.acknowledged(number, data.length);
          },
          (error: unknown) => fail(number, error),
        );
    } catch (error) {
      fail(number, error);
    }
  };

  try {
    for await (const group of until(source.groups, stop.signal)) {
      for (const line of group) {
        const next = line.schema && producerOf ? await producerOf(line.schema) : usual;
        if (next !== producer) {
          // Order is not preserved across producers.
          if (!anyOrder) {
            await producer.flush();
          }
          producer = next;
          used.add(next);
        }
        await producer.ready();
        if (stop.signal.aborted) {
          break;
        }
        send(line);
      }
    }
  } catch (error) {
    outcome.broken(error);
  }
  await Promise.all([...used].map((one) => one.flush()));
  progress.clear();
  if (!quiet) {
    outcome.tell(producer.topic, interrupt.signal.aborted);
  }
  return interrupt.signal.aborted ? interrupted : outcome.isFailure ? 1 : 0;
}

/**
 * Yields items until `signal` aborts, even if the source is blocked, for example on an idle terminal. Does not retain
 * items that have already been yielded.
 */
async function* until<T>(source: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  const items = source[Symbol.asyncIterator]();
  while (!signal.aborted) {
    const next = await unlessAborted(items.next(), signal).catch((reason) => {
      if (signal.aborted) {
        return undefined;
      }
      throw reason;
    });
    if (!next || next.done) {
      return;
    }
    yield next.value;
  }
}
