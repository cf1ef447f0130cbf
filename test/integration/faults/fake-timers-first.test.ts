import { onTestFinished, test, vi } from "vitest";
import { defaultFakes, publish, withTimeout } from "./fake-timers.ts";

// This test needs a process of its own, because `vi.resetModules()` does not unload the package.

test("works if the client is imported after fake timers and microtasks are installed", async () => {
  vi.useFakeTimers({ toFake: [...defaultFakes, "queueMicrotask"] });
  onTestFinished(() => void vi.useRealTimers());
  await withTimeout(publish());
});
