import { expect } from "vitest";
import type { Handler, Message, RunOptions, SubscribeOptions } from "../../../src/entries/main.ts";
import { failure, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/videos";
const forever = Number.POSITIVE_INFINITY;
const noRetries = { handlerTimeoutMs: 1_000, retries: 0 };
const discard = { deadLetter: async () => {} };

/** Subscribes, and publishes one message per text. A message's key is the first letter of its text. */
async function open(sim: Simulation, texts: string[], options: Partial<SubscribeOptions> = {}, partitions = 0) {
  const { cluster, app, danube } = await setUp(sim);
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", partitions: partitions || undefined });
  const videos = await danube.subscribe({ topic, subscription: "encoder", ...options });
  for (const text of texts) {
    await send(text, { key: text.slice(0, 1) });
  }
  await sim.sleep(100);
  const openedAt = sim.now();
  /** The time since the setup, rounded to 100 ms. */
  const elapsed = (at = sim.now()) => 100 * Math.round((at - openedAt) / 100);
  const starts: string[] = [];

  /** Returns a handler that works until its signal aborts, needs `stopMs` to stop, and then calls `last`. */
  function stopsIn(stopMs: number, last?: (message: Message) => unknown): Handler<Uint8Array> {
    return async (message, { signal }) => {
      starts.push(`${message.text()} at ${elapsed()}`);
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      if (stopMs > 0) {
        await (stopMs === forever ? new Promise(() => {}) : app.sleep(stopMs));
      }
      await last?.(message);
    };
  }

  const timesOf = (type: string) => app.events.filter((event) => event.type === type).map(({ at }) => elapsed(at));
  return { cluster, app, danube, videos, starts, elapsed, stopsIn, timesOf };
}

scenario("a timed-out handler overlaps neither its retry nor the next message", async (sim) => {
  const { videos, starts, elapsed, stopsIn, timesOf } = await open(sim, ["a1", "a2"], discard);
  const retries = (_: unknown, attempt: number) => attempt === 1 && 0;
  const result = await videos.run(stopsIn(500), { handlerTimeoutMs: 1_000, retries, limit: 2 });
  expect(starts).toEqual(["a1 at 0", "a1 at 1500", "a2 at 3000", "a2 at 4500"]);
  expect(timesOf("handler-failed")).toEqual([1_000, 2_500, 4_000, 5_500]);
  expect(timesOf("dead-lettered")).toEqual([2_500, 5_500]);
  expect([result, elapsed()]).toEqual([{ handled: 0, failed: 2, reason: "limit" }, 6_000]);
});

scenario.each([
  [200, 1_500],
  [800, 1_800],
])("a retry delay of %i ms is measured from the timeout", async (sim, delayMs, retryAt) => {
  const { videos, starts, stopsIn } = await open(sim, ["a1"], discard);
  const retries = (_: unknown, attempt: number) => attempt === 1 && delayMs;
  await videos.run(stopsIn(500), { handlerTimeoutMs: 1_000, retries, limit: 1 });
  expect(starts).toEqual(["a1 at 0", `a1 at ${retryAt}`]);
});

scenario.each([
  [1_000, 2_000],
  [8_000, 13_000],
])("with a timeout of %i ms, a handler that never settles is abandoned at %i ms", async (sim, handlerTimeoutMs, at) => {
  const { app, danube, videos, starts, stopsIn } = await open(sim, ["a1", "a2"], discard);
  await videos.run(stopsIn(forever), { handlerTimeoutMs, retries: 0, limit: 2 });
  await danube.close();
  expect(starts).toEqual(["a1 at 0", `a2 at ${at}`]);
  expect(app.warnings()).toEqual([]);
  expect(app.handles().referenced).toBe(0);
});

scenario.each([0, 3])("a timed-out handler holds only its own key (%i partitions)", async (sim, partitions) => {
  const { videos, starts, stopsIn } = await open(sim, ["a1", "a2", "b1", "b2"], discard, partitions);
  const [slow, quick] = [stopsIn(900), stopsIn(200)];
  const handler: Handler<Uint8Array> = (message, context) => (message.key === "a" ? slow : quick)(message, context);
  await videos.run(handler, { ...noRetries, concurrency: 4, limit: 4 });
  expect(starts.toSorted()).toEqual(["a1 at 0", "a2 at 1900", "b1 at 0", "b2 at 1200"]);
});

scenario("run() waits for a timed-out handler after forMs, and requeues its message", async (sim) => {
  const { videos, elapsed, stopsIn } = await open(sim, ["a1"], discard);
  expect(await videos.run(stopsIn(500), { ...noRetries, forMs: 300 })).toMatchObject({ failed: 0, reason: "time" });
  expect(elapsed()).toBe(1_500);
  expect(await videos.run(() => {}, { limit: 1 })).toMatchObject({ handled: 1 });
});

scenario("a handler that acknowledged its message before the timeout keeps its key", async (sim) => {
  const { videos, starts, stopsIn } = await open(sim, ["a1", "a2"]);
  const handler: Handler<Uint8Array> = (message, context) => {
    message.ack();
    return stopsIn(500)(message, context);
  };
  expect(await videos.run(handler, { ...noRetries, limit: 2 })).toMatchObject({ handled: 2 });
  expect(starts).toEqual(["a1 at 0", "a2 at 1500"]);
});

scenario.each([
  ["ack", 0],
  ["ack", 500],
  ["nack", 0],
  ["nack", 500],
])("%s() has no effect %i ms after the timeout", async (sim, method, stopMs) => {
  const { videos, starts, stopsIn } = await open(sim, ["a1"], discard);
  const handler = stopsIn(stopMs, ({ ack, nack }) => (method === "ack" ? ack() : nack({ delayMs: 60_000 })));
  await videos.run(handler, { handlerTimeoutMs: 1_000, retries: (_, attempt) => attempt === 1 && 500, limit: 1 });
  expect(starts).toEqual(["a1 at 0", "a1 at 1500"]);
  expect(videos.status()).toMatchObject({ handled: 0, deadLettered: 1 });
});

scenario("a requester gets the error at the timeout, despite a late reply", async (sim) => {
  const { app, danube, videos, elapsed, stopsIn } = await open(sim, []);
  const { request } = await danube.createRequester({ topic });
  const running = videos.run(
    stopsIn(900, ({ reply }) => reply("late")),
    { ...noRetries, limit: 1 },
  );
  await expect(request("a1")).rejects.toMatchObject(failure("HANDLER_FAILED", /failed: DanubeError TIMEOUT$/));
  const failedAt = elapsed();
  await running;
  expect(elapsed() - failedAt).toBe(900);
  expect(app.warnings()).toEqual([]);
});

scenario.each([
  ["before", 3_000],
  ["after", 4_500],
])("close() that is called %s the timeout waits for the handler to stop", async (sim, _, closeAt) => {
  const { app, videos, elapsed, stopsIn } = await open(sim, ["a1"]);
  void videos.run(stopsIn(3_000), { handlerTimeoutMs: 4_000 });
  await sim.sleep(closeAt);
  await videos.close();
  expect(elapsed()).toBe(7_000);
  expect(app.warnings()).toEqual([]);
});

scenario.each([
  ["stop", 4_500, 0, 4_500],
  ["stop", 4_500, 2_000, 6_500],
  ["stop", 1_000, 1_000, 4_000],
  ["close", 4_500, 0, 4_500],
  ["close", 4_500, 2_000, 6_500],
  ["close", 3_000, 3_000, 6_000],
])("%s() at %i ms with a timeout of %i ms ends run() at %i ms", async (sim, method, at, timeoutMs, endAt) => {
  const { app, videos, elapsed, stopsIn } = await open(sim, ["a1"]);
  const running = videos.run(stopsIn(forever), { handlerTimeoutMs: 4_000 });
  await sim.sleep(at);
  await Promise.all([running, method === "stop" ? videos.stop({ timeoutMs }) : videos.close({ timeoutMs })]);
  expect(elapsed()).toBe(endAt);
  expect(app.warnings()).toEqual([]);
});

scenario("a run() that follows an expired stop() waits for timed-out handlers again", async (sim) => {
  const { videos, elapsed, stopsIn } = await open(sim, ["a1"], discard);
  const options: RunOptions = { ...noRetries, limit: 1 };
  const first = videos.run(stopsIn(forever), options);
  await sim.sleep(500);
  videos.stop({ timeoutMs: 0 });
  await first;
  await videos.run(stopsIn(500), options);
  expect(elapsed()).toBe(2_500);
});

scenario("a timed-out handler can await close()", async (sim) => {
  const { app, videos, elapsed, stopsIn } = await open(sim, ["a1"]);
  await videos.run(
    stopsIn(500, () => videos.close()),
    { handlerTimeoutMs: 4_000 },
  );
  expect(elapsed()).toBe(4_500);
  expect(app.warnings()).toEqual([]);
});

scenario("a stopped shared subscription keeps a message until its timed-out handler has stopped", async (sim) => {
  const { videos, elapsed, stopsIn } = await open(sim, ["a1"]);
  void videos.run(stopsIn(3_000), { handlerTimeoutMs: 4_000 });
  const other = await sim.spawn().connect().subscribe({ topic, subscription: "encoder" });
  videos.stop();
  await other.run(() => {}, { limit: 1 });
  expect(elapsed()).toBeGreaterThanOrEqual(7_000);
});
