import { afterAll, vi } from "vitest";

const realGlobals = { performance, setTimeout, clearTimeout, setInterval, clearInterval };
let globals: typeof realGlobals = globalThis;

// In a shared worker, this file's copy of the sources can outlive it, and must not use the next file's fake timers.
afterAll(() => {
  globals = realGlobals;
});

// The client captures the clock and timers when it loads. In unit tests it uses the current globals instead, so that
// tests can fake them.
vi.mock("../../src/lib/time.ts", () => ({
  getRealGlobal: (name: keyof typeof globalThis) => globalThis[name],
  now: () => globals.performance.now(),
  setTimeout: (...args: Parameters<typeof setTimeout>) => globals.setTimeout(...args),
  clearTimeout: (timer: ReturnType<typeof setTimeout>) => globals.clearTimeout(timer),
  setInterval: (...args: Parameters<typeof setInterval>) => globals.setInterval(...args),
  clearInterval: (timer: ReturnType<typeof setInterval>) => globals.clearInterval(timer),
}));
