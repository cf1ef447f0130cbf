import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CallFailure, lazyProducer, type ProducerOptions } from "../../../src/entries/main.ts";
import { rejection, settled, trackPromise } from "../../support/outcomes.ts";
import { type Handler, scriptedClient } from "../../support/scripted-cluster.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const topic = "/default/t";
const unreachable = new CallFailure("unreachable", "cannot connect to http://a:1");
/** The client's own timer, which sweeps idle connections. */
const clientListeners = 1;
const hanging: Handler = () => new Promise(() => {});

function setUp(handlers: Record<string, Handler> = {}) {
  const client = scriptedClient(handlers);
  const create = async (options: Partial<ProducerOptions> = {}) => ({
    producer: await client.danube.createProducer({ topic, ...options }),
    status: () => client.danube.status().producers[0],
  });
  return { ...client, create };
}

describe("createProducer", () => {
  test("times out after createTimeoutMs and sets the last failure as the error's cause", async () => {
    const { create, placement } = setUp();
    placement.failure = unreachable;
    const result = trackPromise(create({ createTimeoutMs: 1_000 }));
    await vi.advanceTimersByTimeAsync(999);
    expect(result.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(2);
    expect(result.value).toMatchObject({ code: "TIMEOUT", retryable: true, cause: { code: "UNAVAILABLE" } });
    expect(String(result.value)).toContain("cannot connect");
    expect(vi.getTimerCount()).toBeLessThanOrEqual(clientListeners);
  });

  test.each([
    ["exclusive", "shared", "an exclusive producer"],
    ["shared", "exclusive", "other producers"],
  ] as const)("names the conflict of an existing %s producer with a new %s one", async (first, second, conflict) => {
    const { create } = setUp();
    await create({ access: first });
    await expect(create({ access: second })).rejects.toMatchObject({
      code: "EXCLUSIVE_PRODUCER",
      message: `${topic} already has ${conflict} in this client`,
    });
  });

  test("rejects if the signal aborts or the client closes", async () => {
    const { create, danube } = setUp({ createProducer: hanging });
    const controller = new AbortController();
    const [first, second] = [trackPromise(create({ signal: controller.signal })), trackPromise(create())];
    const reason = new Error("mine");
    controller.abort(reason);
    await settled();
    expect(first.value).toMatchObject({ code: "CANCELED", cause: reason });
    expect(second.state).toBe("pending");
    void danube.close();
    await settled();
    expect(second.value).toMatchObject({ code: "CLOSED" });
    expect(vi.getTimerCount()).toBeLessThanOrEqual(clientListeners);
  });

  test("leaves no timer after the producer is created", async () => {
    const { create } = setUp();
    const { producer } = await create({ name: "n", dispatch: "reliable" });
    expect(producer).toMatchObject({ topic, name: "n", partitions: 0, dispatch: "reliable" });
    expect(vi.getTimerCount()).toBeLessThanOrEqual(clientListeners);
  });
});

describe("send", () => {
  test("returns a message ID with a sequence number and a producer session", async () => {
    const { create } = setUp();
    const [first, second] = [(await create()).producer, (await create()).producer];
    const ids = [await first.send("a"), await first.send("b"), await second.send("a")];
    expect(ids).toMatchObject([{ topic, producer: "danube-js", sequence: 1 }, { sequence: 2 }, { sequence: 1 }]);
    expect(ids[0]?.session).toMatch(/^[0-9a-f]{16}$/);
    expect(ids[1]?.session).toBe(ids[0]?.session);
    expect(ids[2]?.session).not.toBe(ids[0]?.session);
  });

  test("does not consume a sequence number when the arguments are invalid", async () => {
    const { create } = setUp();
    const { producer } = await create();
    for (const call of [() => producer.send(1 as never), () => producer.send("x", { timeoutMs: 0 })]) {
      const promise = call();
      expect(await rejection(promise)).toBeInstanceOf(TypeError);
    }
    expect(await rejection(producer.send(new Uint8Array(10_000)))).toMatchObject({
      code: "MESSAGE_TOO_LARGE",
      outcome: "not-sent",
    });
    expect((await producer.send("x")).sequence).toBe(1);
  });

  test("reports whether a timed-out message was in flight or still queued", async () => {
    const { create } = setUp({ sendMessage: hanging });
    const { producer } = await create();
    const [first, second] = [
      trackPromise(producer.send("1", { timeoutMs: 1_000 })),
      trackPromise(producer.send("2", { timeoutMs: 900 })),
    ];
    await vi.advanceTimersByTimeAsync(899);
    expect([first.state, second.state]).toEqual(["pending", "pending"]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(first.value).toMatchObject({ code: "TIMEOUT", outcome: "unknown", retryable: true });
    expect(second.value).toMatchObject({ code: "TIMEOUT", outcome: "not-sent" });
    // The partition's stall detection runs a little longer.
    await vi.advanceTimersByTimeAsync(11_000);
    expect(vi.getTimerCount()).toBeLessThanOrEqual(clientListeners);
  });

  test("sets the connection failure as the cause of a send timeout", async () => {
    const { create, placement } = setUp({ sendMessage: () => Promise.reject(unreachable) });
    const { producer } = await create({ sendTimeoutMs: 500 });
    placement.failure = unreachable;
    const sent = trackPromise(producer.send("x"));
    await vi.advanceTimersByTimeAsync(600);
    expect(sent.value).toMatchObject({ code: "TIMEOUT", outcome: "not-sent", cause: { code: "UNAVAILABLE" } });
  });

  test("allows the buffer to be reused as soon as send() returns", async () => {
    const { create, calls } = setUp();
    const { producer } = await create();
    const buffer = new Uint8Array([1, 2, 3]);
    const sent = [1, 2, 3].map((n) => {
      buffer.fill(n);
      return producer.send(buffer);
    });
    buffer.fill(9);
    await Promise.all(sent);
    const payloads = calls.filter(({ method }) => method === "sendMessage").map(({ request }) => request["payload"]);
    expect(payloads).toEqual([1, 2, 3].map((n) => new Uint8Array([n, n, n])));
  });

  test("rejects in-flight, queued and new sends with CANCELED when the signal aborts", async () => {
    const { create, count } = setUp({ sendMessage: hanging });
    const { producer } = await create();
    const controller = new AbortController();
    const [first, second] = [1, 2].map((n) => trackPromise(producer.send(String(n), { signal: controller.signal })));
    await settled();
    controller.abort("enough");
    await settled();
    expect(first?.value).toMatchObject({ code: "CANCELED", outcome: "unknown", cause: "enough" });
    expect(second?.value).toMatchObject({ code: "CANCELED", outcome: "not-sent" });
    expect(await rejection(producer.send("3", { signal: controller.signal }))).toMatchObject({
      code: "CANCELED",
      outcome: "not-sent",
    });
    expect(count("sendMessage")).toBe(1);
  });

  test("rejects with QUEUE_FULL while the send queue is full", async () => {
    for (const limit of [{ maxQueuedMessages: 2 }, { maxQueuedBytes: 420 }]) {
      const { create } = setUp({ sendMessage: hanging });
      const { producer, status } = await create(limit);
      const sent = [1, 2].map(() => trackPromise(producer.send(new Uint8Array(80), { timeoutMs: 100 })));
      const rejected = await rejection(producer.send(new Uint8Array(80)));
      expect(rejected).toMatchObject({ code: "QUEUE_FULL", outcome: "not-sent", retryable: true });
      expect(status()).toMatchObject({ queuedMessages: 2, failed: 0 });
      await vi.advanceTimersByTimeAsync(200);
      expect(sent.map(({ state }) => state)).toEqual(["rejected", "rejected"]);
      expect(status()).toMatchObject({ queuedMessages: 0, queuedBytes: 0, failed: 2, acknowledged: 0 });
      expect(trackPromise(producer.send("x")).state).toBe("pending");
    }
  });
});

describe("flush", () => {
  test("waits only for sends that started before the flush() call", async () => {
    const open: (() => void)[] = [];
    const { create } = setUp({ sendMessage: () => new Promise((resolve) => open.push(() => resolve({}))) });
    const { producer } = await create({ order: "none" });
    await producer.flush();
    const failing = producer.send("1", { timeoutMs: 100 }).catch(() => {});
    void producer.send("2");
    const flushed = trackPromise(producer.flush());
    void producer.send("3");
    await settled();
    open[2]?.();
    open[1]?.();
    await settled();
    expect(flushed.state).toBe("pending");
    await vi.advanceTimersByTimeAsync(150);
    await failing;
    expect(flushed.state).toBe("resolved");
  });

  test.each([
    ["an eager", 40_000, 1],
    ["a lazy", 3_000, 2_000],
  ])("of %s producer takes linear time for concurrent calls", async (kind, calls, messages) => {
    const { danube, create } = setUp();
    const producer = kind === "a lazy" ? lazyProducer(danube, { topic }) : (await create()).producer;
    const sends = Array.from({ length: messages }, () => producer.send("x"));
    // CPU time does not depend on the machine's load.
    const before = process.cpuUsage();
    await Promise.all([...sends, ...Array.from({ length: calls }, producer.flush)]);
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(3_000);
  });
});

test("preserves the sequence number after a long idle period", async () => {
  const { create, handlers } = setUp();
  const { producer, status } = await create();
  await producer.send("1");
  await vi.advanceTimersByTimeAsync(200_000);
  expect(await producer.send("2")).toMatchObject({ sequence: 2 });
  handlers["sendMessage"] = hanging;
  const slow = trackPromise(producer.send("3", { timeoutMs: 200_000 }));
  await vi.advanceTimersByTimeAsync(400_000);
  expect([slow.value, status()]).toMatchObject([{ code: "TIMEOUT" }, { acknowledged: 2, failed: 1 }]);
});

describe("failed send attempts", () => {
  const statusFailure = (status: number, message: string) => new CallFailure("status", message, { status });
  const lost = new CallFailure("lost", "the connection was lost");
  const unknownProducer = statusFailure(5, "The producer with id 1 does not exist");
  const unknownFailure = statusFailure(7, "words that are new");

  test.each<[string, Partial<ProducerOptions>, CallFailure[], isAlive: boolean, result: object, attempts: number]>([
    [
      "fails on an unrecognized error if the producer still exists",
      {},
      [unknownFailure],
      true,
      { outcome: "rejected" },
      1,
    ],
    [
      "retries the send after an unrecognized error if the producer no longer exists",
      {},
      [unknownFailure],
      false,
      { sequence: 1 },
      2,
    ],
    [
      'reports the outcome "rejected" if no earlier attempt reached the broker',
      {},
      [unreachable, unknownFailure],
      true,
      { outcome: "rejected" },
      2,
    ],
    [
      'reports the outcome "unknown" if an earlier attempt may have reached the broker',
      {},
      [lost, unreachable, unknownFailure],
      true,
      { outcome: "unknown" },
      3,
    ],
    [
      'fails the send after a lost connection if resend is "never"',
      { resend: "never" },
      [lost],
      true,
      { code: "UNAVAILABLE", outcome: "unknown" },
      1,
    ],
    [
      'retries a message that the broker did not accept even if resend is "never"',
      { resend: "never" },
      [unknownProducer, unreachable],
      true,
      { sequence: 1 },
      3,
    ],
    [
      'does not retry after an unrecognized error if resend is "never"',
      { resend: "never" },
      [unknownFailure],
      false,
      { outcome: "unknown" },
      1,
    ],
  ])("%s", async (_, options, failures, isAlive, result, attempts) => {
    const { create, count } = setUp({
      sendMessage: () => (failures.length > 0 ? Promise.reject(failures.shift()) : {}),
      healthCheck: () => ({ status: isAlive ? 0 : 1 }),
    });
    const { producer } = await create(options);
    const [first, next] = [trackPromise(producer.send("1")), trackPromise(producer.send("2"))];
    await vi.advanceTimersByTimeAsync(10_000);
    expect([first.value, next.state, count("sendMessage")]).toMatchObject([result, "resolved", attempts + 1]);
  });

  test("recreates the producer only once after the topic moves to another broker", async () => {
    const { create, placement, count, events } = setUp({
      sendMessage: (_, url) => (url === "http://a:1" ? Promise.reject(unknownProducer) : {}),
    });
    const { producer } = await create({ order: "none", dispatch: "reliable" });
    placement.url = `http://${"b".repeat(60)}:1`;
    const [large, ...others] = [9_870, 1, 1, 1].map((bytes) => trackPromise(producer.send(new Uint8Array(bytes))));
    await vi.advanceTimersByTimeAsync(10_000);
    expect(large?.value).toMatchObject({ code: "MESSAGE_TOO_LARGE" });
    expect(others).toMatchObject(Array(3).fill({ state: "resolved" }));
    expect([count("sendMessage"), count("createProducer")]).toEqual([4 + 3, 2]);
    expect(events.filter(({ type }) => type === "recovered")).toHaveLength(1);
  });
});

describe("close", () => {
  test("drains queued messages, rejects new sends and releases ready() waiters", async () => {
    const open: (() => void)[] = [];
    const { create, danube } = setUp({ sendMessage: () => new Promise((resolve) => open.push(() => resolve({}))) });
    const { producer } = await create({ maxQueuedMessages: 1 });
    const sent = trackPromise(producer.send("x"));
    const ready = trackPromise(producer.ready());
    await settled();
    const closed = [trackPromise(producer.close()), trackPromise(producer.close())];
    await settled();
    expect([ready.state, closed[0]?.state]).toEqual(["resolved", "pending"]);
    expect(await rejection(producer.send("y"))).toMatchObject({ code: "CLOSED", outcome: "not-sent" });
    open[0]?.();
    await settled();
    expect(sent.state).toBe("resolved");
    expect(closed.map(({ state }) => state)).toEqual(["resolved", "resolved"]);
    expect(danube.status().producers).toEqual([]);
    await vi.advanceTimersByTimeAsync(10);
    await danube.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  test("rejects pending sends with CLOSED when a second close() call times out", async () => {
    const { create, danube } = setUp({ sendMessage: hanging });
    const { producer } = await create();
    const [first, second] = [trackPromise(producer.send("1")), trackPromise(producer.send("2"))];
    const closed = trackPromise(producer.close());
    await vi.advanceTimersByTimeAsync(5_000);
    expect(closed.state).toBe("pending");
    void producer.close({ timeoutMs: 100 });
    await vi.advanceTimersByTimeAsync(101);
    expect(first.value).toMatchObject({ code: "CLOSED", outcome: "unknown" });
    expect(second.value).toMatchObject({ code: "CLOSED", outcome: "not-sent" });
    expect(closed.state).toBe("resolved");
    await danube.close();
    expect(vi.getTimerCount()).toBe(0);
  });
});
