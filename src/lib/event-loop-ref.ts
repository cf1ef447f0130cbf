import { nextMicrotask } from "./next-microtask.ts";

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
