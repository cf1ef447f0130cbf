import { nextMicrotask } from "./next-microtask.ts";

/**
 * Returns a setter for whether to keep the process alive; `apply` performs the ref or unref. The unref is deferred by a
 * microtask, because a loop that awaits one operation at a time would otherwise ref and unref in every iteration, which
 * costs as much as the operation.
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
