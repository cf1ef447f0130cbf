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

/** Returns the value that `work` throws. Throws if it returns normally. */
export function thrown(work: () => unknown): unknown {
  try {
    work();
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
export function watch<T>(promise: Promise<T>): { state: "pending" | "resolved" | "rejected"; value: unknown } {
  const watched: { state: "pending" | "resolved" | "rejected"; value: unknown } = {
    state: "pending",
    value: undefined,
  };
  promise.then(
    (value) => Object.assign(watched, { state: "resolved", value }),
    (reason: unknown) => Object.assign(watched, { state: "rejected", value: reason }),
  );
  return watched;
}
