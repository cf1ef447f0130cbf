import { nextMicrotask } from "./next-microtask.ts";
import { real } from "./time.ts";

/** The runtime's `setImmediate`, if any. Available in Node, Deno, Bun and some other runtimes. */
const afterTurn = real("setImmediate" as keyof typeof globalThis) as ((work: () => void) => unknown) | undefined;

/**
 * Runs `work` after pending I/O has been processed. Falls back to a microtask if the runtime has no `setImmediate`.
 * `work` must not throw.
 */
export const endOfTurn: (work: () => void) => void = afterTurn ? (work) => void afterTurn(work) : nextMicrotask;
