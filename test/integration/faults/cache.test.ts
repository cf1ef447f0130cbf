import { type CacheStore, type ConnectOptions, cacheIn, type DanubeEvent } from "@danube-messaging/client";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { connect } from "./connect.ts";

// The producer cache that successive clients share, with valid and invalid entries.

const topic = "/default/cached";

async function start(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ loadMs: 20, failoverMs: 200, ...options });
  onTestFinished(() => broker.close());
  return broker;
}

/** Creates an in-memory store that records its writes. */
function createStore() {
  const values = new Map<string, string>();
  const written: string[] = [];
  const store: CacheStore = {
    get: async (key) => values.get(key) ?? null,
    async put(key, value) {
      values.set(key, value);
      written.push(value);
    },
  };
  return { store, values, written };
}

/** Publishes with a new client, then closes it. */
async function publish(
  store: CacheStore,
  options: ConnectOptions,
  { messages = ["one"], partitions }: { messages?: string[]; partitions?: number } = {},
) {
  const events: DanubeEvent[] = [];
  const danube = connect({ ...options, cache: cacheIn(store), onEvent: (event) => events.push(event) });
  try {
    const { send, ...producer } = await danube.createProducer({ topic, partitions });
    for (const message of messages) {
      await send(message);
    }
    return { events, status: danube.status(), partitions: producer.partitions };
  } finally {
    await danube.close();
  }
}

const callCounts = (broker: EmbeddedBroker) => [
  broker.calls("TopicLookup"),
  broker.calls("TopicPartitions"),
  broker.calls("CreateProducer"),
];

describe("the producer cache", () => {
  test.each<[string, BrokerOptions, number | undefined]>([
    ["one broker", {}, undefined],
    ["a cluster", { brokers: 3 }, undefined],
    ["partitions", { brokers: 3 }, 3],
    ["a proxy", { brokers: 3, proxy: true }, undefined],
  ])("skips the topic lookup on a cache hit with %s", async (_, options, partitions) => {
    const broker = await start(options);
    const { store, written } = createStore();
    const extraOptions = { messages: ["1", "2", "3"], ...(partitions !== undefined && { partitions }) };
    await publish(store, { brokers: broker.urls }, extraOptions);
    const before = callCounts(broker);
    expect(written).toHaveLength(1);
    for (let i = 0; i < 3; i++) {
      expect((await publish(store, { brokers: broker.urls }, extraOptions)).partitions).toBe(partitions ?? 0);
    }
    expect(callCounts(broker)).toEqual(before);
    expect(written).toHaveLength(1);
    expect(broker.topics().map(({ servedBy, producers }) => [servedBy.length, producers.length])).toEqual(
      broker.topics().map(() => [1, 1]),
    );
  });

  test("discovers added partitions once the cache entry is a minute old", async () => {
    const broker = await start();
    const { store, values } = createStore();
    const options = { brokers: broker.urls };
    await publish(store, options, { partitions: 2 });
    expect((await publish(store, options)).partitions).toBe(2);
    const [key, value] = [...values].find(([, entry]) => JSON.parse(JSON.parse(entry)[0])[4] === null) as [
      string,
      string,
    ];
    const danube = connect(options);
    onTestFinished(() => danube.close());
    await danube.createProducer({ topic, partitions: 3, grow: true });
    const old = JSON.parse(value);
    old[1] -= 60_000;
    values.set(key, JSON.stringify(old));
    expect((await publish(store, options)).partitions).toBe(3);
  });

  test("looks up a moved topic and updates the cache entry", async () => {
    const broker = await start({ brokers: 3 });
    const { store, written } = createStore();
    const options = { brokers: broker.urls };
    await publish(store, options);
    await broker.moveTopic(topic, ((broker.topics()[0]?.owner ?? 0) + 1) % 3);
    const { status } = await publish(store, options);
    expect(status.counters).toMatchObject({ ownersLost: 1, messagesAcknowledged: 1 });
    expect(written).toHaveLength(2);
    const before = callCounts(broker);
    await publish(store, options);
    expect(callCounts(broker)).toEqual(before);
  });

  test("recovers when the cached topic owner is down", async () => {
    const broker = await start({ brokers: 3 });
    const { store } = createStore();
    const options = { brokers: broker.urls };
    await publish(store, options);
    await broker.kill(broker.topics()[0]?.owner ?? 0);
    expect((await publish(store, options)).status.counters.messagesAcknowledged).toBe(1);
  });

  describe("cache entries written by version 0.1.0", () => {
    /** An entry that records the topic as non-reliable. */
    const textOf = (url: string, producerId: string) =>
      String.raw`["[[\"${url}\"],false,\"${topic}\",\"danube-js\",null,null,\"shared\"]",1798075099190,0,"non-reliable",[["${url}","",false,"${url}","${producerId}",true]]]`;

    async function startWith(dispatch: "reliable" | "non-reliable") {
      const broker = await start();
      await broker.createTopic(topic, { dispatch });
      const { store, values, written } = createStore();
      const options = { brokers: broker.urls };
      await publish(store, options);
      const [[key, value = ""] = []] = values;
      const [, , , , [[url, , , , producerId]]] = JSON.parse(value);
      values.set(key as string, textOf(url, producerId));
      return { broker, store, written, options, before: callCounts(broker) };
    }

    test("uses a cached entry without a topic lookup", async () => {
      const { broker, store, options, before } = await startWith("non-reliable");
      await publish(store, options);
      expect(callCounts(broker)).toEqual(before);
    });

    test("corrects a stale dispatch mode in the cache", async () => {
      const { broker, store, written, options, before } = await startWith("reliable");
      await publish(store, options);
      expect(callCounts(broker)).toEqual(before);
      await broker.moveTopic(topic, 0);
      await publish(store, options);
      expect(JSON.parse(written.at(-1) as string)[3]).toBe("reliable");
    });
  });

  test("does not store tokens or payloads", async () => {
    const broker = await start({ tokens: ["a-token-to-be-kept-secret"] });
    const { store, written, values } = createStore();
    await publish(
      store,
      { brokers: broker.urls, token: "a-token-to-be-kept-secret" },
      { messages: ["a secret message"] },
    );
    expect(written).toHaveLength(1);
    expect(JSON.stringify([...values])).not.toMatch(/secret/);
  });
});

describe("an invalid or failing producer cache", () => {
  test("treats an invalid cache entry as a cache miss", async () => {
    const broker = await start();
    const other = await start();
    const options = { brokers: broker.urls };
    const ownStore = createStore();
    await publish(ownStore.store, options);
    const otherStore = createStore();
    await publish(otherStore.store, { brokers: other.urls });
    const [validEntry] = ownStore.written as [string];
    const changed = (change: (value: unknown[]) => void) => {
      const value = JSON.parse(validEntry) as unknown[];
      change(value);
      return JSON.stringify(value);
    };
    const part = (change: (part: unknown[]) => void) =>
      changed((value) => change((value[4] as unknown[][])[0] as unknown[]));
    const refusingUrl = `http://127.0.0.1:${await refusingPort()}`;
    const corruptValues: unknown[] = [
      ...["", "{", "null", "[]", "[1,2,3]", '"x"', "0", `${validEntry} `.slice(0, -5), "x".repeat(2_000_000)],
      ...[42, {}, [], true, new Uint8Array(3)],
      ...otherStore.written,
      changed((value) => value.splice(2, 1, 7)),
      changed((value) => value.splice(2, 1, -1)),
      changed((value) => value.splice(3, 1, "sometimes")),
      changed((value) => value.splice(4, 1, [])),
      changed((value) => value.splice(4, 1, null)),
      part((fields) => fields.splice(0, 1, refusingUrl)),
      part((fields) => fields.splice(0, 1, null)),
      part((fields) => fields.splice(0, 2, "", "ftp://elsewhere")),
      part((fields) => fields.splice(4, 1, "many")),
      part((fields) => fields.splice(4, 1, String(2n ** 64n))),
      part((fields) => fields.splice(4, 1, "-1")),
    ];
    for (const corruptValue of corruptValues) {
      const before = broker.calls("TopicLookup");
      const { status, events } = await publish({ get: () => corruptValue as string, put() {} }, options);
      expect(status.counters.messagesAcknowledged).toBe(1);
      expect(events.filter(({ type }) => type === "warning")).toEqual([]);
      expect(broker.calls("TopicLookup"), String(corruptValue).slice(0, 200)).toBe(before + 1);
    }
    expect(other.messages(topic)).toHaveLength(1);
  });

  test("detects a stale cache entry on the first send", async () => {
    const broker = await start();
    const otherBroker = await start();
    await otherBroker.close();
    const options = { brokers: broker.urls };
    const { store, written } = createStore();
    await publish(store, options);
    const [validEntry] = written as [string];
    for (const [index, length, ...replacements] of [
      [4, 1, "12345"],
      [0, 2, "", otherBroker.urls[0] as string],
    ] as [number, number, ...string[]][]) {
      const value = JSON.parse(validEntry);
      value[4][0].splice(index, length, ...replacements);
      const { status } = await publish({ get: () => JSON.stringify(value), put() {} }, options);
      expect(status.counters).toMatchObject({ messagesAcknowledged: 1, ownersLost: 1 });
    }
    expect(broker.messages(topic)).toHaveLength(3);
  });

  test("ignores a cached plaintext address when the client uses TLS", async () => {
    const broker = await start({ tls: { cert: pem("server.pem"), key: pem("server.key") } });
    const evil = await start();
    const { store, written } = createStore();
    const options = { brokers: broker.urls, tls: { ca: pem("ca.pem") }, token: "a-token" };
    await publish(store, options);
    const value = JSON.parse(written[0] as string);
    value[4][0].splice(0, 2, "", evil.urls[0]);
    const corruptStore = { get: () => JSON.stringify(value), put() {} };
    expect((await publish(corruptStore, options)).status.counters).toMatchObject({
      messagesAcknowledged: 1,
      ownersLost: 0,
    });
    expect(evil.calls("SendMessage")).toBe(0);
  });

  test("does not connect to a cached address that mapBrokerUrl rejects", async () => {
    const broker = await start();
    const evil = await start();
    const { store, values, written } = createStore();
    const seen: string[] = [];
    const options: ConnectOptions = {
      brokers: broker.urls,
      mapBrokerUrl(url) {
        seen.push(url);
        throw new Error("not there");
      },
    };
    await publish(store, options);
    const value = JSON.parse(written[0] as string);
    value[4][0].splice(0, 2, "", evil.urls[0]);
    const corruptStore = { get: () => JSON.stringify(value), put() {} };
    expect(values.size).toBe(1);
    expect((await publish(corruptStore, options)).status.counters.messagesAcknowledged).toBe(1);
    expect(seen).toEqual(evil.urls);
    expect(evil.calls("SendMessage")).toBe(0);
  });

  test.each<[string, CacheStore]>([
    ["throws", { get: fails, put: fails }],
    ["rejects", { get: async () => fails(), put: async () => fails() }],
    ["hangs", { get: () => new Promise(() => {}), put: () => new Promise(() => {}) }],
  ])("warns and keeps publishing if the cache store %s", async (label, store) => {
    const broker = await start();
    const { status } = await publish(store, { brokers: broker.urls }, { messages: ["one", "two"] });
    expect(status.counters.messagesAcknowledged).toBe(2);
    expect(status.warnings.map(({ code, message }) => [code, message.split(":")[0]])).toEqual([
      ["CACHE_FAILED", "cache get() failed"],
      ...(label === "hangs" ? [] : [["CACHE_FAILED", "cache put() failed"]]),
    ]);
  });

  test("rejects an invalid store or cache option", () => {
    for (const store of [{}, { put() {} }, new Map()]) {
      expect(() => cacheIn(store as never)).toThrow(TypeError);
    }
    expect(() => connect({ brokers: "http://b", cache: {} as never })).toThrow(/"cache" must be/);
  });
});

function fails(): never {
  throw new Error("store unavailable");
}
