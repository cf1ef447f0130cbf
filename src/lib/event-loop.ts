import { getRealGlobal, setTimeout } from "./time.ts";

const settled = Promise.resolve();

/**
 * Runs `callback` after the microtasks that are already queued. `callback` must not throw. Uses a promise, because
 * `queueMicrotask` costs more than all the HTTP/2 processing of a message.
 */
export function nextMicrotask(callback: () => void): void {
  void settled.then(callback);
}

/** The runtime's `setImmediate`, if any. Available in Node, Deno, Bun and some other runtimes. */
const nativeSetImmediate = getRealGlobal("setImmediate" as keyof typeof globalThis) as
  | ((callback: () => void) => unknown)
  | undefined;

/**
 * Runs `callback` after pending I/O has been processed. Falls back to a microtask if the runtime has no `setImmediate`.
 * `callback` must not throw.
 */
export const endOfTurn: (callback: () => void) => void = nativeSetImmediate
  ? (callback) => void nativeSetImmediate(callback)
  : nextMicrotask;

/** Resolves after timers and I/O have had a turn, on every runtime. Never rejects. */
export function nextTurn(): Promise<void> {
  const schedule = nativeSetImmediate ?? ((callback: () => void) => setTimeout(callback, 0));
  // A Worker cannot schedule anything outside a request.
  return new Promise<void>((resolve) => schedule(resolve)).catch(() => {});
}

/**
 * Returns a function that sets whether the process is kept alive. The `apply` callback performs the ref or unref.
 *
 * The unref is deferred by one microtask. Otherwise, a loop that awaits one operation at a time would ref and unref in
 * every iteration, which costs as much as the operation itself.
 */
export function createEventLoopRef(apply: (shouldRef: boolean) => void): (isNeeded: boolean) => void {
  let isNeeded = true;
  let isReferenced = true;

  function updateRef(): void {
    if (isReferenced !== isNeeded) {
      isReferenced = isNeeded;
      apply(isReferenced);
    }
  }

  return (shouldRef) => {
    isNeeded = shouldRef;
    if (shouldRef) {
      updateRef();
    } else {
      nextMicrotask(updateRef);
    }
  };
}

/** Keeps the current request of a Worker running until `work` settles, even after its response or cancellation. */
export type WaitUntil = (work: Promise<unknown>) => void;
