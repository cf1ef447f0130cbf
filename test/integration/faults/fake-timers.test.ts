import { afterEach, describe, expect, test, vi } from "vitest";
import { defaultFakes, immediate, publish, withTimeout } from "./fake-timers.ts";

// Application tests may fake timers and the date while publishing to the embedded broker. Neither the client nor the
// broker may stall, and messages must not time out early or wait forever.

afterEach(() => void vi.useRealTimers());

describe.each<[string, Parameters<typeof vi.useFakeTimers>[0]]>([
  ["", { toFake: [...defaultFakes] }],
  [" and microtasks", { toFake: [...defaultFakes, "queueMicrotask"] }],
])("with fake timers%s", (_, options) => {
  test("works if the client is imported before fake timers are installed", async () => {
    await import("@danube-messaging/client/testing");
    vi.useFakeTimers(options);
    await withTimeout(publish());
  });
});

if (immediate.length === 0) {
  test("warns that faking setImmediate stalls connections on Deno and Bun", async () => {
    const { startBroker } = await import("@danube-messaging/client/testing");
    const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
    const warned = new Promise<string>((resolve) => warn.mockImplementation(resolve));
    vi.useFakeTimers();
    const broker = await startBroker();
    expect(await withTimeout(warned)).toContain("setImmediate is faked");
    vi.useRealTimers();
    warn.mockRestore();
    await broker.close();
  });
}
