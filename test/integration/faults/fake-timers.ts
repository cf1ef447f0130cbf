import { expect, vi } from "vitest";

type Fake = "setTimeout" | "setInterval" | "setImmediate" | "Date" | "performance";

const topic = "/default/fake-timers";
const real = { setTimeout, clearTimeout };
// On Deno and Bun, the runtime's connections depend on setImmediate.
export const immediate: Fake[] = "Deno" in globalThis || "Bun" in globalThis ? [] : ["setImmediate"];
export const defaultFakes: Fake[] = ["setTimeout", "setInterval", "Date", "performance", ...immediate];

/** Rejects after a real timeout if `promise` is waiting for a fake timer. */
export async function withTimeout<T>(promise: Promise<T>): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = real.setTimeout(() => reject(new Error("timed out after 20 s")), 20_000);
  });
  return Promise.race([promise, late]).finally(() => real.clearTimeout(timer));
}

export async function publish(): Promise<void> {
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
