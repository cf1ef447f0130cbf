// Lets a stage of the import hold back lines until later ones show how to read them.

import { unlessAborted } from "../../lib/abort.ts";
import { type TimeLimit, timeLimit } from "../../lib/timeout.ts";
import type { Line } from "./lines.ts";

/** Number of lines that are searched for what explains a line. */
export const sampleLines = 20;
/** Maximum wait for those lines, which a pipe such as `tail -f` may never deliver. */
const maxWaitMs = 2_000;

/**
 * Passes on groups of lines. While `isHolding` returns true, it yields `undefined` when the held lines must be released:
 * on a timeout, at the end of the input, and before a read error is thrown.
 */
export async function* withRelease(
  groups: AsyncIterable<Line[]>,
  isHolding: () => boolean,
): AsyncGenerator<Line[] | undefined> {
  const source = groups[Symbol.asyncIterator]();
  let limit: TimeLimit | undefined;
  try {
    for (;;) {
      const pending = source.next();
      if (isHolding()) {
        limit ??= timeLimit(maxWaitMs);
        const result = await unlessAborted(pending, limit.signal).catch(() => undefined);
        if (!result || result.done) {
          yield undefined;
        }
      }
      if (!isHolding()) {
        limit?.end();
        limit = undefined;
      }
      const result = await pending;
      if (result.done) {
        return;
      }
      yield result.value;
    }
  } finally {
    limit?.end();
  }
}

/** Copies lines that are held, because the next read reuses their buffer. */
export function copyLines(lines: readonly Line[]): Line[] {
  return lines.map((line) => ({ ...line, data: new Uint8Array(line.data) }));
}
