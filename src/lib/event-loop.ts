import { real } from "./time.ts";

const settled = Promise.resolve();

/**
 * Runs `work` after the microtasks that are already queued. `work` must not throw. Uses a promise, because
 * `queueMicrotask` costs more than all the HTTP/2 processing of a message.
 */
export function nextMicrotask(work: () => void): void {
  void settled.then(work);
}

/** The runtime's `setImmediate`, if any. Available in Node, Deno, Bun and some other runtimes. */
const afterTurn = real("setImmediate" as keyof typeof globalThis) as ((work: () => void) => unknown) | undefined;

/**
 * Runs `work` after pending I/O has been processed. Falls back to a microtask if the runtime has no `setImmediate`.
 * `work` must not throw.
 */
export const endOfTurn: (work: () => void) => void = afterTurn ? (work) => void afterTurn(work) : nextMicrotask;

/**
 * Returns a function that sets whether the process is kept alive. The `apply` callback performs the ref or unref.
 *
 * The unref is deferred by one microtask. Otherwise, a loop that awaits one operation at a time would ref and unref in
 * every iteration, which costs as much as the operation itself.
 */
export function createEventLoopRef(apply: (on: boolean) => void): (needed: boolean) => void {
  let needed = true;
  let held = true;

  function adjust(): void {
    if (held !== needed) {
      held = needed;
      apply(held);
    }
  }

  return (on) => {
    needed = on;
    if (on) {
      adjust();
    } else {
      nextMicrotask(adjust);
    }
  };
}
