import { vi } from "vitest";

// The client captures the clock and timers when it loads. In unit tests it uses the current globals instead, so that
// tests can fake them.
vi.mock("../../src/lib/time.ts", () => ({
  getRealGlobal: (name: keyof typeof globalThis) => globalThis[name],
  now: () => performance.now(),
  setTimeout: (...args: Parameters<typeof setTimeout>) => setTimeout(...args),
  clearTimeout: (timer: ReturnType<typeof setTimeout>) => clearTimeout(timer),
  setInterval: (...args: Parameters<typeof setInterval>) => setInterval(...args),
  clearInterval: (timer: ReturnType<typeof setInterval>) => clearInterval(timer),
}));
