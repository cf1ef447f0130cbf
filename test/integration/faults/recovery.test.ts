import { type ConnectOptions, type Danube, DanubeError, type DanubeEvent } from "@danube-messaging/client";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { rotationFromZero } from "../../support/predictable-sends.ts";
import { connect } from "./connect.ts";

// Producer recovery from cluster failures, on Node, Deno and Bun. The embedded broker runs in this process so that
// faults can be timed precisely.

const topic = "/default/faults";

async function cluster(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ brokers: 3, failoverMs: 300, loadMs: 10, ...options });
  onTestFinished(() => broker.close());
  return broker;
}

function client(
  broker: EmbeddedBroker,
  options: Partial<ConnectOptions> = {},
): { danube: Danube; events: DanubeEvent[] } {
  const events: DanubeEvent[] = [];
  const danube = connect({ brokers: broker.urls, onEvent: (event) => events.push(event), ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return { danube, events };
}

const ownerOf = (broker: EmbeddedBroker, name = topic) =>
  broker.topics().find((state) => state.topic === name)?.owner as number;
const texts = (broker: EmbeddedBroker, name = topic) => broker.messages(name).map(({ text }) => text);

/** Waits for several retries, because the first one may only reveal that a connection has ended. */
async function retried(events: readonly DanubeEvent[]): Promise<void> {
  await expect.poll(() => events.filter(({ type }) => type === "retrying").length).toBeGreaterThan(2);
}

async function failure(promise: Promise<unknown>): Promise<DanubeError> {
  const error = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(DanubeError);
  return error as DanubeError;
}

describe("send recovery", () => {
  for (const dispatch of ["reliable", "non-reliable"] as const) {
    test(`sends to the new owner of a ${dispatch} topic after a failover`, async () => {
      const broker = await cluster();
      const { danube, events } = client(broker);
      const { send } = await danube.createProducer({ topic, dispatch });
      await send("before");
      const owner = ownerOf(broker);
      await broker.kill(owner);
      await send("after");
      expect(ownerOf(broker)).not.toBe(owner);
      expect(texts(broker)).toEqual(["before", "after"]);
      expect(events.map(({ type }) => type)).toContain("recovered");
    });
  }

  test("recreates the producer after the owner restarts", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic, dispatch: "reliable" });
    await send("before");
    await broker.restart(ownerOf(broker));
    await send("after");
    expect(texts(broker)).toEqual(["before", "after"]);
    expect(broker.calls("CreateProducer")).toBeGreaterThan(2);
  });

  test("keeps sending after a reliable topic is moved or unloaded", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic, dispatch: "reliable" });
    await send("1");
    await broker.moveTopic(topic, (ownerOf(broker) + 1) % 3);
    await send("2");
    await broker.unloadTopic(topic);
    await send("3");
    expect(texts(broker)).toEqual(["1", "2", "3"]);
  });

  test("completes a pending send after all brokers restart", async () => {
    const broker = await cluster();
    const { danube, events } = client(broker);
    const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
    await send("before");
    await Promise.all([0, 1, 2].map((i) => broker.kill(i)));
    events.length = 0;
    const sending = send("after");
    await Promise.race([sending, retried(events)]);
    await Promise.all([0, 1, 2].map((i) => broker.restart(i)));
    await sending;
    expect(texts(broker)).toEqual(["before", "after"]);
  });

  test("preserves the order of queued messages across a topic move and a failover", async () => {
    const broker = await cluster();
    const { danube } = client(broker);
    const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
    const expected = Array.from({ length: 120 }, (_, i) => String(i));
    const sends = expected.map((text) => send(text));
    await sends[30];
    await broker.moveTopic(topic, (ownerOf(broker) + 1) % 3);
    await sends[60];
    await broker.kill(ownerOf(broker));
    await Promise.all(sends);
    // First occurrences are in order. A message whose response was lost may be duplicated.
    expect([...new Set(texts(broker))]).toEqual(expected);
  });

  test("recreates the producer only once for many pending sends", async () => {
    const broker = await cluster();
    const { danube } = client(broker);
    const { send } = await danube.createProducer({ topic, dispatch: "reliable", order: "none" });
    await send("first");
    const created = broker.calls("CreateProducer");
    await broker.restart(ownerOf(broker));
    await Promise.all(Array.from({ length: 100 }, (_, i) => send(String(i))));
    expect(broker.calls("CreateProducer") - created).toBe(1);
    expect(new Set(texts(broker)).size).toBe(101);
  });
});

describe("send outcomes", () => {
  test("duplicates a message when retrying after a lost response", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic, dispatch: "reliable" });
    broker.fault({ rpc: "SendMessage", drop: "response" });
    await send("twice");
    expect(texts(broker)).toEqual(["twice", "twice"]);
  });

  test("does not duplicate a message when retrying after a lost request", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic, dispatch: "reliable" });
    broker.fault({ rpc: "SendMessage", drop: "request" });
    await send("once");
    expect(texts(broker)).toEqual(["once"]);
  });

  test('times out with outcome "not-sent" if no broker is reachable', async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic });
    await Promise.all([0, 1, 2].map((i) => broker.kill(i)));
    // A write to a dying connection has an unknown outcome. This send makes the client detect the dead connection.
    await failure(send("first", { timeoutMs: 500 }));
    const error = await failure(send("x", { timeoutMs: 1_000 }));
    expect(error).toMatchObject({ code: "TIMEOUT", outcome: "not-sent", retryable: true });
    expect(error.cause).toMatchObject({ code: "UNAVAILABLE" });
  });

  test('times out with outcome "unknown" if the broker does not respond', async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic });
    broker.fault({ rpc: "SendMessage", delayMs: 600_000 });
    expect(await failure(send("x", { timeoutMs: 200 }))).toMatchObject({ code: "TIMEOUT", outcome: "unknown" });
  });

  test("retries a send after attemptTimeoutMs if the broker hangs", async () => {
    const broker = await cluster();
    const { send } = await client(broker, { attemptTimeoutMs: 300 }).danube.createProducer({
      topic,
      dispatch: "reliable",
    });
    broker.fault({ rpc: "SendMessage", delayMs: 2_000 });
    await send("x");
    expect(broker.calls("SendMessage")).toBeGreaterThan(1);
    expect(texts(broker)).toContain("x");
  });

  test("reports whether an aborted send may have reached the broker", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic });
    broker.fault({ rpc: "SendMessage", delayMs: 600_000 });
    const aborted = new AbortController();
    const sends = [failure(send("1", { signal: aborted.signal })), failure(send("2", { signal: aborted.signal }))];
    await expect.poll(() => broker.calls("SendMessage"), { timeout: 10_000 }).toBe(1);
    aborted.abort();
    expect(await Promise.all(sends)).toMatchObject([
      { code: "CANCELED", outcome: "unknown" },
      { code: "CANCELED", outcome: "not-sent" },
    ]);
  });

  test('reports outcome "rejected" if the broker rejects the message', async () => {
    const broker = await cluster({ maxMessageSize: 10 });
    const { send } = await client(broker).danube.createProducer({ topic });
    expect(await failure(send("more than ten bytes"))).toMatchObject({
      code: "MESSAGE_TOO_LARGE",
      outcome: "rejected",
      retryable: false,
    });
    await send("short");
  });

  test("rejects pending sends with CLOSED when the close() timeout expires", async () => {
    const broker = await cluster();
    const producer = await client(broker).danube.createProducer({ topic });
    broker.fault({ rpc: "SendMessage", delayMs: 600_000 });
    const sends = [failure(producer.send("1")), failure(producer.send("2"))];
    await producer.close({ timeoutMs: 100 });
    expect(await Promise.all(sends)).toMatchObject([
      { code: "CLOSED", outcome: "unknown" },
      { code: "CLOSED", outcome: "not-sent" },
    ]);
  });
});

describe("a partitioned topic", () => {
  test("cleans up the producer if one partition cannot be created", async () => {
    const broker = await cluster();
    const { danube } = client(broker);
    // Fails the third partition. The cluster responds to the first two CreateProducer calls with "redo the lookup".
    broker.fault({ rpc: "CreateProducer", code: 7, message: "no binding grants Produce on Topic", broker: 2 });
    const error = await failure(danube.createProducer({ topic, partitions: 6, access: "exclusive" }));
    expect(error).toMatchObject({ code: "PERMISSION_DENIED" });
    expect(danube.status().producers).toEqual([]);
    const producer = await danube.createProducer({ topic, partitions: 6, access: "exclusive" });
    await Promise.all(Array.from({ length: 12 }, (_, i) => producer.send(String(i))));
    expect(producer.partitions).toBe(6);
  });

  test("keeps sending to healthy partitions while a failed partition recovers", async () => {
    const broker = await cluster({ failoverMs: 2_000 });
    const { danube } = client(broker);
    const { send } = await danube.createProducer({
      topic,
      partitions: 6,
      dispatch: "reliable",
      route: rotationFromZero(),
    });
    const dead = ownerOf(broker, `${topic}-part-0`);
    await broker.kill(dead);
    const settled: number[] = [];
    const ids = await Promise.all(
      Array.from({ length: 60 }, (_, i) =>
        send(String(i)).then((id) => {
          settled.push(id.partition ?? -1);
          return id;
        }),
      ),
    );
    expect(new Set(ids.map(({ partition }) => partition)).size).toBe(6);
    // Partitions on healthy brokers did not wait for the failover.
    const first = settled.slice(0, 20);
    expect(first).not.toContain(0);
    for (let i = 0; i < 6; i++) {
      const numbers = [...new Set(texts(broker, `${topic}-part-${i}`))].map(Number);
      expect(numbers).toEqual(Array.from({ length: 10 }, (_, turn) => turn * 6 + i));
    }
  });
});

describe("cleanup after failures", () => {
  test("times out a send if the token function hangs", async () => {
    const broker = await cluster();
    let hang = false;
    const token = () => (hang ? new Promise<string>(() => {}) : { token: "t", expiresAtMs: Date.now() + 100 });
    const { danube } = client(broker, { token, attemptTimeoutMs: 200 });
    const { send } = await danube.createProducer({ topic });
    await send("before");
    hang = true;
    // Let the token expire, because a send falls back to one that is still valid.
    await new Promise((resolve) => setTimeout(resolve, 150));
    const error = await failure(send("while it hangs", { timeoutMs: 400 }));
    expect(error).toMatchObject({ code: "TIMEOUT", outcome: "not-sent" });
    hang = false;
    await send("after");
    // Attempts that timed out were retried, so duplicates are possible.
    expect([...new Set(texts(broker))]).toEqual(["before", "after"]);
  });

  test("omits the error message of a failing token function from events", async () => {
    const broker = await cluster({ tokens: ["good"] });
    let tokenCalls = 0;
    const token = () => {
      if (++tokenCalls < 3) {
        throw new Error("client_secret=hunter2");
      }
      return "good";
    };
    const { danube, events } = client(broker, { token });
    await (await danube.createProducer({ topic })).send("x");
    expect(tokenCalls).toBe(3);
    expect(JSON.stringify(events)).not.toContain("hunter2");
    expect(events.flatMap((event) => ("error" in event ? [event.error.message] : [])).join()).not.toContain("hunter2");
  });
});

describe("closing during createProducer()", () => {
  for (const microtasks of [0, 1, 2, 4, 8, 16, 32]) {
    test(`leaves no open producer if the client is closed ${microtasks} microtasks after the lookup`, async () => {
      const broker = await cluster({ brokers: 1 });
      let found = () => {};
      const owner = new Promise<void>((resolve) => (found = resolve));
      const danube = connect({ brokers: broker.urls, onEvent: ({ type }) => type === "owner-found" && found() });
      const creating = danube.createProducer({ topic }).catch((reason: DanubeError) => reason);
      await owner;
      for (let i = 0; i < microtasks; i++) {
        await undefined;
      }
      await danube.close();
      const result = await creating;
      expect(result instanceof DanubeError ? result : await failure(result.send("x"))).toMatchObject({
        code: "CLOSED",
      });
      expect(danube.status().producers).toEqual([]);
    });
  }
});

describe("persistent and unrecognized failures", () => {
  test("reports that no broker serves a topic without an owner", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic, dispatch: "non-reliable" });
    await send("before");
    const forever = { times: Number.POSITIVE_INFINITY };
    broker.fault({ rpc: "SendMessage", code: 14, message: "is not served by this broker any more", ...forever });
    broker.fault({ rpc: "TopicLookup", code: 5, message: "Unable to find the requested topic", ...forever });
    const error = await failure(send("after", { timeoutMs: 1_500 }));
    expect(error.code).toBe("TIMEOUT");
    expect(error.message).toContain("no broker serves it");
  });

  test("fails a send on an unrecognized error if the producer is still registered", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic });
    broker.fault({ rpc: "SendMessage", code: 7, message: "Unable to publish the message: the stars are wrong" });
    expect(await failure(send("x"))).toMatchObject({ code: "PERMISSION_DENIED", outcome: "rejected" });
    expect(broker.calls("HealthCheck")).toBe(1);
    await send("y");
  });

  test("recreates an unregistered producer after an unrecognized error", async () => {
    const broker = await cluster();
    const { send } = await client(broker).danube.createProducer({ topic, dispatch: "reliable" });
    await broker.moveTopic(topic, (ownerOf(broker) + 1) % 3);
    broker.fault({ rpc: "SendMessage", code: 5, message: "who are you?" });
    await send("x");
    expect(texts(broker)).toEqual(["x"]);
  });

  test("limits the number of retries for a recurring error", async () => {
    const broker = await cluster();
    const { send } = await client(broker, { backoff: { initialMs: 1 } }).danube.createProducer({ topic });
    broker.fault({
      rpc: "SendMessage",
      code: 7,
      message: "Unable to publish the message: wal writer channel closed",
      times: 100,
    });
    expect(await failure(send("x"))).toMatchObject({ code: "UNAVAILABLE", outcome: "unknown" });
    expect(broker.calls("SendMessage")).toBeLessThan(10);
  });
});

describe("creating a producer", () => {
  test("waits for an unavailable broker to start", async () => {
    const broker = await cluster({ brokers: 1, mode: "cluster" });
    await broker.kill(0);
    const { danube, events } = client(broker);
    const creating = danube.createProducer({ topic });
    await Promise.race([creating, retried(events)]);
    await broker.restart(0);
    await (await creating).send("x");
  });

  test("rejects a second producer if the broker enforces exclusive access", async () => {
    const broker = await cluster({ enforceExclusive: true });
    await client(broker).danube.createProducer({ topic, name: "first", access: "exclusive" });
    const second = client(broker).danube.createProducer({ topic, name: "second" });
    expect(await failure(second)).toMatchObject({
      code: "EXCLUSIVE_PRODUCER",
    });
  });

  test("reports PRODUCER_LIMIT and TOPIC_NOT_FOUND errors from the broker", async () => {
    const broker = await cluster({ maxProducersPerTopic: 1, autoCreateTopics: true });
    const { danube } = client(broker);
    await danube.createProducer({ topic, name: "first" });
    expect(await failure(danube.createProducer({ topic, name: "second" }))).toMatchObject({ code: "PRODUCER_LIMIT" });
    const strict = await cluster({ autoCreateTopics: false });
    expect(await failure(client(strict).danube.createProducer({ topic }))).toMatchObject({ code: "TOPIC_NOT_FOUND" });
  });

  test("rejects with CANCELED when the signal is aborted", async () => {
    const broker = await cluster();
    broker.fault({ rpc: "TopicLookup", delayMs: 600_000, times: 10 });
    const aborted = new AbortController();
    const creating = failure(client(broker).danube.createProducer({ topic, signal: aborted.signal }));
    aborted.abort();
    expect(await creating).toMatchObject({ code: "CANCELED" });
  });

  test("tries the next seed broker if the first hangs", async () => {
    const broker = await cluster();
    broker.fault({ rpc: "TopicLookup", broker: 0, delayMs: 600_000 });
    // Both the delay and the attempt timeout exceed the test timeout.
    const { send } = await client(broker, { attemptTimeoutMs: 600_000 }).danube.createProducer({ topic });
    await send("x");
  });
});
