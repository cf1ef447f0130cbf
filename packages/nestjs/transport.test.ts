import { Logger } from "@nestjs/common";
import { RpcException } from "@nestjs/microservices";
import "reflect-metadata";
import { concat, delay, from, lastValueFrom, of, throwError } from "rxjs";
import { expect, onTestFinished, test, vi } from "vitest";
import { createFixture, pollOptions } from "../../test/support/fixture.ts";
import { heldBytes } from "../../test/support/held-bytes.ts";
import { attemptOf } from "./src/attempt.ts";
import { DanubeClient, type DanubeContext, DanubeRecord, DanubeServer } from "./src/index.ts";

async function service(add: (server: DanubeServer) => void, consumer: object = { retries: 0 }) {
  const { broker } = await createFixture();
  const options = { brokers: broker.urls, onEvent: () => {} };
  const [server, client] = [new DanubeServer({ ...options, subscription: "s", consumer }), new DanubeClient(options)];
  onTestFinished(async () => void (await Promise.all([server.close(), client.close()])));
  add(server);
  return { broker, server, client, failure: await new Promise((resolve) => server.listen(resolve)) };
}

test("forwards an observable's values and final error to the caller", async () => {
  const { client } = await service((server) =>
    server.addHandler("count", async () =>
      concat(
        of(1, 2),
        throwError(() => ({ code: 7 })),
      ),
    ),
  );
  const got: unknown[] = [];
  await client
    .send("count", {})
    .forEach((value) => void got.push(value))
    .catch((error) => got.push(error));
  expect(got).toEqual([1, 2, { code: 7 }]);
});

test("fails the liveness check when a failing event handler blocks delivery", async () => {
  const failing = async () =>
    concat(
      of(1).pipe(delay(10)),
      throwError(() => "no"),
    );
  const { client, server } = await service((server) => server.addHandler("orders", failing, true));
  await Promise.all([1, 2, 3, 4, 5].map((n) => lastValueFrom(client.emit("orders", n))));
  await expect.poll(() => server.health("live"), pollOptions).toMatchObject({ danube: { status: "down" } });
});

test("close() flushes a pending event", async () => {
  const { client, broker } = await service(() => {});
  client.emit("orders", "tea");
  await client.close();
  expect(broker.messages("/default/orders")).toMatchObject([{ text: '"tea"' }]);
});

test("reports an event that cannot be serialized, even without a subscriber", async () => {
  using log = vi.spyOn(console, "error").mockImplementation(() => {});
  const { client } = await service(() => {});
  const errors: unknown[] = [];
  client.on("error", (error) => errors.push(error));
  client.emit("orders", { id: 7n });
  await client.close();
  expect(errors).toEqual([expect.any(TypeError)]);
  expect(log.mock.calls).toEqual([[expect.stringContaining("failed to publish an event to /default/orders")]]);
});

test("rejects data and results that JSON would change", async () => {
  using log = vi.spyOn(Logger.prototype, "error").mockImplementation(() => {});
  const { client } = await service((server) => server.addHandler("ratio", async (n: number) => ({ ratio: 1 / n })));
  await expect(lastValueFrom(client.send("ratio", Number.NaN))).rejects.toThrow('"payload" is NaN');
  await expect(lastValueFrom(client.send("ratio", 0))).rejects.toMatchObject({ message: "Internal server error" });
  expect(String(log.mock.calls[0]?.[0])).toContain('ratio" is Infinity');
});

test("logs and hides what a filter throws, unless it is a reply", async () => {
  using log = vi.spyOn(Logger.prototype, "error").mockImplementation(() => {});
  const thrown = [Object.assign(new Error("HTTP 500"), { token: "secret" }), new RpcException("no"), { code: 7 }];
  // Nest rejects the handler's promise with the filter's error.
  const { client } = await service((server) => server.addHandler("pay", (i: number) => Promise.reject(thrown[i])));
  const errors = await Promise.all(thrown.map((_, i) => lastValueFrom(client.send("pay", i)).catch((error) => error)));
  expect(errors).toEqual([
    { status: "error", message: "Internal server error" },
    expect.objectContaining({ error: "no" }),
    { code: 7 },
  ]);
  expect(log.mock.calls).toEqual([[thrown[0]]]);
});

test("a plain requester receives a filter's reply, but not what a filter throws", async () => {
  using _ = vi.spyOn(Logger.prototype, "error").mockImplementation(() => {});
  const thrown = [new Error("secret"), new RpcException("unknown item")];
  const { server } = await service((server) => server.addHandler("pay", (i: number) => Promise.reject(thrown[i])));
  const { request } = await server.unwrap().createRequester({ topic: "/default/pay" });
  const errors = await Promise.all(thrown.map((_, i) => request(i).catch(({ message }) => message.split(": ")[1])));
  expect(errors).toEqual(["Internal server error", "unknown item"]);
});

test.each([
  { kind: "event", readsSignal: true },
  { kind: "event", readsSignal: false },
  { kind: "request", readsSignal: true },
  { kind: "request", readsSignal: false },
])("a late $kind is acknowledged unless its handler reads the signal ($readsSignal)", async ({ kind, readsSignal }) => {
  const started = Promise.withResolvers<void>();
  const handler = async (_: unknown, context: DanubeContext) => {
    const { signal } = readsSignal ? context : attemptOf(context);
    started.resolve();
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    return "late";
  };
  const { broker, client, server } = await service((server) => server.addHandler("job", handler, kind === "event"));
  const result = lastValueFrom(kind === "event" ? client.emit("job", 1) : client.send("job", 1));
  await started.promise;
  await server.unwrap().close({ timeoutMs: 5_000 });

  let runs = 0;
  const next = new DanubeServer({ brokers: broker.urls, subscription: "s" });
  onTestFinished(() => next.close());
  next.addHandler("job", async () => `run ${++runs}`, kind === "event");
  await next.listen(() => {});
  await broker.acknowledged("/default/job", "s");
  expect(runs).toBe(readsSignal ? 1 : 0);
  const value = await result;
  if (kind === "request") {
    expect(value).toBe(readsSignal ? "run 1" : "late");
  }
});

test.each(["concurrency", "order", "retries", "blockingRetries", "handlerTimeoutMs"])(
  "fails before it subscribes for exactly those values of %s that run() rejects",
  async (name) => {
    const { broker, danube } = await createFixture();
    const { run } = await danube.subscribe({
      topic: "/default/direct",
      subscription: "s",
      create: { dispatch: "non-reliable" },
    });
    for (const value of [undefined, null, -1, 0, 1, 1.5, Infinity, "8", "key", "partition", "none", false, () => 1]) {
      const [{ status }] = await Promise.allSettled([run(() => {}, { [name]: value, forMs: 1 })]);
      const subscribesBefore = broker.calls("Subscribe");
      const server = new DanubeServer({ brokers: broker.urls, subscription: "s", consumer: { [name]: value } });
      server.addHandler("orders", async () => {}, true);
      const failure = await new Promise((resolve) => server.listen(resolve));
      await server.close();
      expect([failure, broker.calls("Subscribe") > subscribesBefore], String(value)).toEqual(
        status === "rejected" ? [expect.any(TypeError), false] : [undefined, true],
      );
    }
  },
);

test.each([{ intent: "task_queue" }, { create: { intent: "task_queue" } }] as const)(
  "with %j, a failed event goes to the intent's dead-letter topic",
  async (consumer) => {
    const { broker } = await createFixture();
    const options = { ...consumer, retries: 0 };
    const server = new DanubeServer({ brokers: broker.urls, subscription: "s", consumer: options, onEvent() {} });
    server.addHandler("jobs", () => Promise.reject(new Error("failed")), true);
    await new Promise((resolve) => server.listen(resolve));
    await broker.publish("/default/jobs", "{}");
    await broker.acknowledged("/default/jobs", "s");
    await server.close();
    expect(broker.messages("/default/jobs-dlq")).toHaveLength(1);
  },
);

test.each([
  [{ create: { partitions: 3 } }, {}, "reliable"],
  [{ create: { dispatch: undefined } }, {}, "reliable"],
  [{}, { create: { partitions: 3 } }, "reliable"],
  [{ create: undefined }, { create: {} }, "reliable"],
  [{ create: { dispatch: "non-reliable" } }, { create: { partitions: 3 } }, "non-reliable"],
  [{ create: { intent: "realtime" } }, { create: { partitions: 3 } }, "non-reliable"],
  [{ create: { dispatch: "non-reliable" } }, { create: { dispatch: "reliable" } }, "reliable"],
  [{}, { create: { dispatch: "non-reliable" } }, "non-reliable"],
])("server options %j and handler options %j create a %s topic", async (consumer, danube, dispatch) => {
  const { broker, failure } = await service(
    (server) => server.addHandler("orders", async () => {}, true, { danube }),
    consumer,
  );
  expect(failure).toBeUndefined();
  expect(new Set(broker.topics().map((topic) => topic.dispatch))).toEqual(new Set([dispatch]));
});

test.each([
  [{}, expect.objectContaining({ code: "DISPATCH_MISMATCH" })],
  [{ create: { dispatch: "non-reliable" } }, undefined],
  [{ create: true }, expect.any(TypeError)],
] as const)("a server starts on a non-reliable topic only if it asks for one (%j)", async (danube, failure) => {
  const { broker } = await createFixture();
  await broker.createTopic("/default/orders", { dispatch: "non-reliable" });
  const server = new DanubeServer({ brokers: broker.urls, subscription: "s" });
  onTestFinished(() => server.close());
  server.addHandler("orders", async () => {}, true, { danube });
  expect(await new Promise((resolve) => server.listen(resolve))).toEqual(failure);
});

test.each([
  [{ dispatch: undefined }, "missing", 1],
  [{ dispatch: undefined }, "non-reliable", 1],
  [{ dispatch: undefined }, "reliable", 0],
  [{ dispatch: "non-reliable" }, "missing", 0],
  [{}, "missing", 0],
] as const)("producer options %o publish to a %s topic with %i warning(s)", async (producer, dispatch, count) => {
  using warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const { broker } = await createFixture();
  if (dispatch !== "missing") {
    await broker.createTopic("/default/orders", { dispatch });
  }
  const client = new DanubeClient({ brokers: broker.urls, onEvent() {}, producer });
  await Promise.all([1, 2].map((n) => lastValueFrom(client.emit("orders", n)))).finally(() => client.close());
  expect(warn.mock.calls).toEqual(Array(count).fill([expect.stringContaining("/default/orders is non-reliable")]));
});

test("a client's partitions keep the topic reliable", async () => {
  const { broker } = await createFixture();
  const client = new DanubeClient({ brokers: broker.urls, onEvent() {}, producer: { partitions: 2 } });
  await lastValueFrom(client.emit("orders", 1)).finally(() => client.close());
  expect(broker.topics().map(({ dispatch }) => dispatch)).toEqual(["reliable", "reliable"]);
});

test("rejects two patterns that map to the same topic", async () => {
  const { failure } = await service((server) =>
    ["a.b", "a-b"].map((pattern) => server.addHandler(pattern, async () => {})),
  );
  expect(String(failure)).toContain("both map to topic /default/a-b");
});

test("resumes event delivery when a failing handler recovers", async () => {
  let isReady = false;
  const saved: unknown[] = [];
  const save = async (order: unknown) => (isReady ? saved.push(order) : Promise.reject(new Error("no database")));
  const { client, server } = await service((server) => server.addHandler("orders", save, true));
  await Promise.all([1, 2, 3, 4, 5, 6, 7].map((n) => lastValueFrom(client.emit("orders", n))));
  await expect.poll(() => server.health(), pollOptions).toMatchObject({ danube: { status: "down" } });
  isReady = true;
  await expect.poll(() => saved.toSorted()).toEqual([1, 2, 3, 4, 5, 6, 7]);
  expect(server.health()).toMatchObject({ danube: { status: "up" } });
});

test("reports up again when another replica has taken over the failed events", async () => {
  const consumer = { retries: 0, type: "failover", name: "only" } as const;
  const failing = () => Promise.reject(new Error("no database"));
  const { broker, client, server } = await service((server) => server.addHandler("orders", failing, true), consumer);
  await Promise.all([1, 2, 3, 4, 5].map((n) => lastValueFrom(client.emit("orders", n))));
  await expect.poll(() => server.health("live"), pollOptions).toMatchObject({ danube: { status: "down" } });
  const replica = new DanubeServer({ brokers: broker.urls, subscription: "s", consumer });
  onTestFinished(() => replica.close());
  replica.addHandler("orders", async () => {}, true);
  await replica.listen(() => {});
  await broker.acknowledged("/default/orders", "s");
  await expect.poll(() => server.health("live")).toMatchObject({ danube: { status: "up" } });
});

test("merges the options of handlers that share a pattern", async () => {
  const two = (first: object, second: object) =>
    service((server) => [first, second].map((danube) => server.addHandler("orders", async () => {}, true, { danube })));
  const { server } = await two(
    { retries: 1, create: { dispatch: "reliable" } },
    { subscription: "second", create: { dispatch: "reliable" } },
  );
  expect(server.unwrap().status().subscriptions).toMatchObject([{ subscription: "second" }]);
  expect(String((await two({ retries: 1 }, { retries: 2 })).failure)).toContain('conflicting values for "retries"');
});

test.each([
  ["orders.*", 1],
  ["orders/+/paid", 1],
  ["orders.>", 1],
  ["orders.#", 1],
  ["c++", 0],
  ["order#7", 0],
])("pattern %s logs %i wildcard warning(s)", async (pattern, count) => {
  using warn = vi.spyOn(Logger.prototype, "warn").mockImplementation(() => {});
  await service((server) => server.addHandler(pattern, async () => {}, true));
  expect(warn.mock.calls).toEqual(Array(count).fill([expect.stringContaining("wildcard")]));
});

test("rejects a pattern that consists only of a wildcard", async () => {
  using _ = vi.spyOn(Logger.prototype, "warn").mockImplementation(() => {});
  const { failure } = await service((server) => server.addHandler("#", async () => {}, true));
  expect(String(failure)).toContain("must contain a letter or digit");
});

test.each(["order.part.1", "/shop/new orders"])(
  "rejects pattern %s, which is not a valid topic name",
  async (pattern) => {
    const { failure } = await service((server) => server.addHandler(pattern, async () => {}, true));
    expect(String(failure)).toContain('"topic" must');
  },
);

test.each([undefined, "drop"] as const)(
  "controlAttributes: %s forwards only the application attributes of a request",
  async (controlAttributes) => {
    const { client, broker } = await service((server) =>
      server.addHandler("checkout", async (_: unknown, { message: { attributes } }) => {
        await lastValueFrom(client.emit("placed", new DanubeRecord(1, { attributes, controlAttributes })));
      }),
    );
    await lastValueFrom(client.send("checkout", new DanubeRecord(1, { attributes: { tenant: "north" } })));
    expect(broker.messages("/default/placed").map(({ attributes }) => attributes)).toEqual([
      { tenant: "north", "x-deduplication-id": expect.any(String) },
    ]);
  },
);

test("reports the status as connected again after an outage", async () => {
  const { server, broker } = await service((server) => server.addHandler("orders", async () => {}, true));
  const statuses: unknown[] = [];
  server.status.subscribe((status) => statuses.push(status));
  await broker.kill(0);
  await expect.poll(() => statuses).toContain("disconnected");
  await broker.restart(0);
  await expect.poll(() => statuses).toEqual(["connected", "disconnected", "connected"]);
});

test("reports the status as connected if the client is reused before close() has finished", async () => {
  const { client } = await service(() => {});
  const statuses: unknown[] = [];
  client.status.subscribe((status) => statuses.push(status));
  const first = await client.connect();
  const { close } = first;
  vi.spyOn(first, "close").mockImplementation(() => lastValueFrom(client.emit("orders", 1)).then(() => close()));
  await client.close();
  await lastValueFrom(client.emit("orders", 2));
  expect(statuses.at(-1)).toBe("connected");
});

test("does not retain the values of an event handler's observable", async () => {
  let growth = Number.NaN;
  async function* exportRows() {
    const before = await heldBytes();
    for (let row = 0; row < 100; row++) {
      yield new Uint8Array(1_000_000);
    }
    growth = (await heldBytes()) - before;
  }
  const { broker, client } = await service((server) => server.addHandler("rows", async () => from(exportRows()), true));
  await lastValueFrom(client.emit("rows", {}));
  await broker.acknowledged("/default/rows", "s");
  expect(growth).toBeLessThan(50_000_000);
});
