// The clock and timers are captured at load time. An application's tests may install fake ones while calls are in
// flight, which would make messages time out too early or never.

/** The fake clock, if installed. Sinon's fake timers (used by Vitest and Jest) store the real functions on it. */
const { clock } = globalThis.setTimeout as { clock?: Record<string, unknown> };
export const getRealGlobal = <K extends keyof typeof globalThis>(name: K): (typeof globalThis)[K] =>
  (clock?.[`_${name}`] ?? globalThis[name]) as (typeof globalThis)[K];

const performance: Performance = getRealGlobal("performance");

/**
 * A monotonic clock in milliseconds, for durations. Use `Date.now()` only for times that are shared or stored, such as
 * token expiry, publish times and the age of a `cacheIn` entry.
 */
export const now: () => number = performance.now.bind(performance);

export const setTimeout: typeof globalThis.setTimeout = getRealGlobal("setTimeout");
export const clearTimeout: typeof globalThis.clearTimeout = getRealGlobal("clearTimeout");
export const setInterval: typeof globalThis.setInterval = getRealGlobal("setInterval");
export const clearInterval: typeof globalThis.clearInterval = getRealGlobal("clearInterval");
