/** Returns the rejection reason of `promise`. Throws if it resolves. */
export async function rejection(promise: Promise<unknown>): Promise<unknown> {
  let value: unknown;
  try {
    value = await promise;
  } catch (reason) {
    return reason;
  }
  throw new Error(`expected a rejection, but the promise resolved with ${String(value)}`);
}

/** Returns the value that `fn` throws. Throws if it returns normally. */
export function thrown(fn: () => unknown): unknown {
  try {
    fn();
  } catch (reason) {
    return reason;
  }
  throw new Error("expected the function to throw");
}

/** Flushes pending microtasks, without running real or fake timers. */
export async function settled(): Promise<void> {
  for (let i = 0; i < 50; i++) {
    await Promise.resolve();
  }
}

/** Tracks the state and result of `promise`. */
export function trackPromise<T>(promise: Promise<T>): { state: "pending" | "resolved" | "rejected"; value: unknown } {
  const tracked: { state: "pending" | "resolved" | "rejected"; value: unknown } = {
    state: "pending",
    value: undefined,
  };
  promise.then(
    (value) => Object.assign(tracked, { state: "resolved", value }),
    (reason: unknown) => Object.assign(tracked, { state: "rejected", value: reason }),
  );
  return tracked;
}
