import process from "node:process";
import { unlessAborted } from "../../lib/single-flight.ts";
import type { Producer } from "../../producer/producer.ts";
import { attributesOn } from "../../wire/control-attributes.ts";
import { interrupted, onInterrupt } from "../interrupt.ts";
import { createProgress } from "../progress.ts";
import type { Keyed } from "./key-from.ts";
import type { Line } from "./lines.ts";
import { createOutcome } from "./outcome.ts";
import type { Source } from "./source.ts";

export interface PublishOptions {
  attributes: Record<string, string>;
  /** The key of a line, if it has one, and the line; throws where it should have one. */
  keyOf(line: Uint8Array): Keyed;
  /** The producer of a line that names its schema. */
  producerOf?: ((schema: NonNullable<Line["schema"]>) => Promise<Producer<Uint8Array>>) | undefined;
  /** Whether the time that a line names becomes an attribute. */
  keepsTime?: boolean | undefined;
  quiet: boolean;
  keepGoing: boolean;
  /** Whether lines may arrive in any order. Those that wait when one fails are then sent all the same. */
  anyOrder: boolean;
}

/** Publishes a message a line, tells how that goes, and gives the exit code. */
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
    // Lines after this one are given up. Those before it are not to blame, and are still sent where that is possible.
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
          () => outcome.acknowledged(number, data.length),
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
          // There is no order between producers.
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

/** Ends with `signal`, also while the source gives nothing: a terminal may never. Nothing outlives its turn. */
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
