import type { Interceptor } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { expect, test } from "vitest";
import { cacheIn, type ProducerOptions, type TransportFactory } from "../../src/entries/main.ts";
import { createFixture } from "../support/fixture.ts";
import { stored } from "../support/stored.ts";

type StoredCache = { brokers: string[]; producers: ProducerOptions[]; entries: Record<string, string> };
const unmarked = stored<StoredCache>("cache/producers.json");
const marked = stored<StoredCache>("cache/lost-producers.json");
const checked = stored<StoredCache>("cache/checked-producers.json");
/** The other entries do not say that their brokers are supported. */
const brokerChecks = ["CloseConsumer", "HealthCheck"];

/** Creates a producer from its stored entry, and checks that this takes only the check of its brokers. */
async function resume({ brokers, entries }: StoredCache, options: ProducerOptions, checks = brokerChecks) {
  const { broker, client } = await createFixture();
  const calls: { name: string; message: unknown }[] = [];
  const record: Interceptor = (next) => (request) => {
    calls.push({ name: request.method.name, message: request.message });
    return next(request);
  };
  // The entry contains the address of the original broker. Route every address to this test's broker instead.
  const transport: TransportFactory = () => {
    const baseUrl = String(broker.urls[0]);
    const sessionManager = new Http2SessionManager(baseUrl);
    const grpc = createGrpcTransport({ baseUrl, sessionManager, interceptors: [record] });
    return { ...grpc, close: () => sessionManager.abort() };
  };
  const danube = client({ brokers, transport, cache: cacheIn({ get: (key) => entries[key], put() {} }) });

  const producer = await danube.createProducer(options);
  expect(new Set(calls.splice(0).map(({ name }) => name))).toEqual(new Set(checks));
  expect(producer).toMatchObject({ partitions: options.partitions ?? 0, dispatch: options.dispatch ?? "non-reliable" });

  const [, entry = ""] = Object.entries(entries).find(([key]) => key.endsWith(options.topic)) ?? [];
  function storedSend(partition: number) {
    const [, , , brokerAddr, producerId] = JSON.parse(entry)[4][partition];
    return { name: "SendMessage", message: { msgId: { brokerAddr, producerId: BigInt(producerId) } } };
  }
  return { producer, calls, storedSend };
}

test.each(unmarked.producers)(
  "creates a producer of $topic from its stored cache entry without a lookup",
  async (options) => {
    const { producer, calls, storedSend } = await resume(unmarked, options);
    // This broker does not know the stored producer ID, so the client recreates the producer after the first attempt.
    const { partition = 0 } = await producer.send("hello");
    expect(calls[0]).toMatchObject(storedSend(partition));
  },
);

test.each(marked.producers)("does not send with the producer of $topic that is marked as lost", async (options) => {
  const checks = options.partitions ? brokerChecks : [];
  const { producer, calls, storedSend } = await resume(marked, { ...options, route: () => 0 }, checks);
  await producer.send("hello");
  const sends = calls.filter(({ name }) => name === "SendMessage");
  expect(sends).toHaveLength(1);
  expect(sends[0]).not.toMatchObject(storedSend(0));
});

test("sends with the stored producer of a partition that is not marked as lost", async () => {
  const options = { ...(marked.producers[1] as ProducerOptions), route: () => 1 };
  const { producer, calls, storedSend } = await resume(marked, options);
  await producer.send("hello");
  expect(calls[0]).toMatchObject(storedSend(1));
});

test.each(checked.producers)("creates a producer of $topic from its checked entry without a call", async (options) => {
  const { producer, calls, storedSend } = await resume(
    checked,
    { ...options, route: () => (options.partitions ? 1 : 0) },
    [],
  );
  const { partition = 0 } = await producer.send("hello");
  expect(calls[0]).toMatchObject(storedSend(partition));
});
