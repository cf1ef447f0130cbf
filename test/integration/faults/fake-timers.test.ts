import { afterEach, describe, expect, test, vi } from "vitest";

// Application tests may fake timers and the date while publishing to the embedded broker. Neither the client nor the
// broker may stall, and messages must not time out early or wait forever.

const topic = "/default/fake-timers";
const real = { setTimeout, clearTimeout };
// On Deno and Bun, the runtime's connections depend on setImmediate.
const immediate: "setImmediate"[] = "Deno" in globalThis || "Bun" in globalThis ? [] : ["setImmediate"];
const defaultFakes = ["setTimeout", "setInterval", "Date", "performance", ...immediate] as const;

/** Rejects after a real timeout if `promise` is waiting for a fake timer. */
async function withTimeout<T>(promise: Promise<T>): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = real.setTimeout(() => reject(new Error("timed out after 20 s")), 20_000);
  });
  return Promise.race([promise, late]).finally(() => real.clearTimeout(timer));
}

async function publish(): Promise<void> {
  const { connect } = await import("@danube-messaging/client");
  const { startBroker } = await import("@danube-messaging/client/testing");
  vi.setSystemTime(new Date("2001-01-01"));
  const broker = await startBroker({ brokers: 3, failoverMs: 20, loadMs: 10 });
  const danube = connect({ brokers: broker.urls, onEvent: () => {} });
  const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
  await send("1");
  vi.setSystemTime(new Date("2031-01-01"));
  await send("2");
  vi.setSystemTime(new Date("2001-01-01"));
  await broker.moveTopic(topic, 1);
  await send("3");
  await broker.kill(1);
  await send("4");
  await broker.restart(1);
  broker.fault({ rpc: "SendMessage", delayMs: 60_000 });
  await expect(send("5", { timeoutMs: 50 })).rejects.toMatchObject({ code: "TIMEOUT" });
  expect(broker.messages(topic).map(({ text }) => text)).toEqual(["1", "2", "3", "4"]);
  await danube.close({ timeoutMs: 10 });
  await broker.close();
}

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

  test("works if the client is imported after fake timers are installed", async () => {
    vi.resetModules();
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
