import { type DanubeEvent, int64, reliable, text } from "@danube-messaging/client";
import { type AcceptedMessage, type BrokerOptions, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, test } from "vitest";
import { freePort } from "../../support/external-programs.ts";
import { connect } from "./connect.ts";

// Compatibility with older broker versions, including upgrades and downgrades while a client is running.

const topic = "/default/generations";
const fastBackoff = { backoff: () => 20 };

async function code(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => "no error",
    (error: { code?: string }) => error.code ?? error,
  );
}

describe("protocol version detection", () => {
  test.each(["0.4", "0.5"] as const)("detects protocol %s once for all producers", async (generation) => {
    await using broker = await startBroker({ generation, brokers: 2, loadMs: 10 });
    const events: DanubeEvent[] = [];
    await using danube = connect({ brokers: broker.urls, ...fastBackoff, onEvent: (event) => events.push(event) });
    expect(danube.status().protocol).toBe("0.6");
    const create = (i: number) => danube.createProducer({ topic: `${topic}${i}`, name: `p${i}`, schema: text("s") });
    const producers = await Promise.all(Array.from({ length: 20 }, (_, i) => create(i)));
    await Promise.all(producers.map(({ send, name }) => send(name)));
    expect(broker.messages(`${topic}7`).map(({ text }) => text)).toEqual(["p7"]);
    expect(events.filter(({ type }) => type === "protocol-found")).toEqual([
      { type: "protocol-found", protocol: generation, url: expect.stringContaining("http://") },
    ]);
    expect(danube.status().protocol).toBe(generation);
    // At most one probe per broker.
    expect(broker.calls("ListVersions")).toBeLessThanOrEqual(2);
  });

  test.each(["0.7", "0.15"] as const)("does not probe the protocol version of Danube %s", async (generation) => {
    await using broker = await startBroker({ generation });
    await using danube = connect({ brokers: broker.urls, ...fastBackoff });
    const { send } = await danube.createProducer({ topic, schema: text("s") });
    await send("x");
    expect(broker.calls("ListVersions")).toBe(0);
    expect(danube.status().events.some(({ type }) => type === "protocol-found")).toBe(false);
  });

  test.each(["reliable", "non-reliable"] as const)(
    "keeps publishing to a %s topic across broker upgrades and downgrades",
    async (dispatch) => {
      const generations = ["0.4", "0.5", "0.6", "0.7", "0.15", "0.5", "0.15", "0.4"] as const;
      const port = await freePort();
      let broker = await startBroker({ generation: generations[0], port, loadMs: 10 });
      const events: DanubeEvent[] = [];
      const danube = connect({ brokers: broker.urls, ...fastBackoff, onEvent: (event) => events.push(event) });
      try {
        const schema = int64("numbers");
        const { send } = await danube.createProducer({
          topic,
          schema,
          dispatch: dispatch === "reliable" ? reliable({ segmentSizeMb: 7 }) : dispatch,
        });
        await send(0n);
        expect(broker.messages(topic)[0]?.text).toBe("0");
        expect(broker.topics()[0]).toMatchObject({ dispatch, schema: { type: "int64" } });
        for (const [i, generation] of generations.entries()) {
          await broker.close();
          broker = await startBroker({ generation, port, loadMs: 10 });
          // The first message is encoded for the previous broker, and finds that its producer no longer exists.
          await send(BigInt(i));
          await send(77n);
          const inline = generation === "0.4" || generation === "0.5";
          const read = ({ text, payload }: AcceptedMessage) => (inline ? text : String(schema.decode?.(payload)));
          expect(broker.messages(topic).map(read)).toEqual([String(i), "77"]);
          expect(broker.messages(topic).map(({ schemaVersion }) => schemaVersion)).toEqual(
            inline ? [undefined, undefined] : [1, 1],
          );
          expect(broker.topics()[0]?.schema?.type).toBe(inline ? "int64" : undefined);
        }
        const found = events.flatMap((event) => (event.type === "protocol-found" ? [event.protocol] : []));
        expect(found).toEqual(["0.4", "0.5", "0.6", "0.5", "0.6", "0.4"]);
      } finally {
        await danube.close();
        await broker.close();
      }
    },
  );

  test("keeps authenticating with a token across broker upgrades and downgrades", async () => {
    for (const token of ["a-token", () => "a-token"]) {
      const port = await freePort();
      let broker = await startBroker({ generation: "0.7", tokens: ["a-token"], port, loadMs: 10 });
      const danube = connect({ brokers: broker.urls, token, ...fastBackoff });
      try {
        const { send } = await danube.createProducer({ topic });
        for (const generation of ["0.15", "0.7", "0.15"] as const) {
          await broker.close();
          broker = await startBroker({ generation, port, tokens: ["a-token"], loadMs: 10 });
          await send(generation);
          await danube.ready();
          expect(broker.messages(topic).map(({ text }) => text)).toEqual([generation]);
        }
      } finally {
        await danube.close();
        await broker.close();
      }
    }
  });

  test("no longer rejects a schema version as UNSUPPORTED after a broker upgrade", async () => {
    const port = await freePort();
    let broker = await startBroker({ generation: "0.4", port, loadMs: 10 });
    const danube = connect({ brokers: broker.urls, ...fastBackoff });
    try {
      await danube.createProducer({ topic: "/default/first" });
      const schema = text("s", { version: 2 });
      expect(await code(danube.createProducer({ topic, schema }))).toBe("UNSUPPORTED");
      await broker.close();
      broker = await startBroker({ port });
      expect(await code(danube.createProducer({ topic, schema }))).toBe("SCHEMA_NOT_FOUND");
    } finally {
      await danube.close();
      await broker.close();
    }
  });

  test("requires an explicit dispatch mode to add partitions on Danube 0.4", async () => {
    await using broker = await startBroker({ generation: "0.4", brokers: 2, loadMs: 10 });
    await using danube = connect({ brokers: broker.urls, ...fastBackoff });
    await danube.createProducer({ topic, name: "first", partitions: 2, dispatch: "reliable" });
    const grown = { topic, name: "second", partitions: 4, grow: true };
    expect(await code(danube.createProducer(grown))).toBe("UNSUPPORTED");
    expect(broker.topics()).toHaveLength(2);
    // After a failed lookup, a partition may seem to be missing.
    broker.fault({ rpc: "TopicLookup", code: 5, times: 1 });
    await using other = connect({ brokers: broker.urls, ...fastBackoff });
    await other.createProducer({ topic, name: "same", partitions: 2, grow: true });
    await danube.createProducer({ ...grown, dispatch: "reliable" });
    expect(broker.topics().map(({ dispatch }) => dispatch)).toEqual(["reliable", "reliable", "reliable", "reliable"]);
  });

  test('skips version detection if the "protocol" option is set', async () => {
    await using broker = await startBroker({ generation: "0.5", loadMs: 10 });
    await using matchingClient = connect({ brokers: broker.urls, protocol: "0.5", ...fastBackoff });
    const { send } = await matchingClient.createProducer({ topic, schema: text("s") });
    await send("x");
    for (const protocol of ["0.4", "0.6"] as const) {
      await using misconfigured = connect({ brokers: broker.urls, protocol, ...fastBackoff });
      const error = await misconfigured
        .createProducer({ topic, schema: text("s"), dispatch: "reliable" })
        .catch((e) => e);
      expect(error).toMatchObject({ code: "PROTOCOL" });
      expect(error.message).toContain(`"protocol" ${protocol}`);
    }
    expect(broker.calls("ListVersions")).toBe(0);
  });
});

describe("API keys", () => {
  const withKey: BrokerOptions = { generation: "0.4", apiKeys: ["the key"], loadMs: 10 };

  test("exchanges the API key for a token only once for all producers", async () => {
    await using broker = await startBroker({ ...withKey, brokers: 2 });
    await using danube = connect({ brokers: broker.urls, apiKey: "the key", ...fastBackoff });
    const create = (i: number) => danube.createProducer({ topic: `${topic}${i}`, schema: text("s") });
    const producers = await Promise.all(Array.from({ length: 10 }, (_, i) => create(i)));
    await Promise.all(producers.map(({ send }) => send("x")));
    expect(broker.calls("Authenticate")).toBe(1);
  });

  test("requests a new token when a restarted broker rejects the old token", async () => {
    const port = await freePort();
    let broker = await startBroker({ ...withKey, port });
    const danube = connect({ brokers: broker.urls, apiKey: "the key", ...fastBackoff });
    try {
      const { send } = await danube.createProducer({ topic });
      await send("before");
      await broker.close();
      broker = await startBroker({ ...withKey, port });
      await send("after");
      expect(broker.messages(topic).map(({ text }) => text)).toEqual(["after"]);
      expect(broker.calls("Authenticate")).toBe(1);
    } finally {
      await danube.close();
      await broker.close();
    }
  });

  test("fails with UNAUTHENTICATED on an invalid API key, without revealing the key", async () => {
    await using broker = await startBroker(withKey);
    await using danube = connect({ brokers: broker.urls, apiKey: "a wrong key", ...fastBackoff });
    const error = await danube.createProducer({ topic }).catch((e) => e);
    expect(error).toMatchObject({ code: "UNAUTHENTICATED" });
    expect(String(error)).not.toContain("a wrong key");
    expect(await code(danube.ready())).toBe("UNAUTHENTICATED");
  });

  test("retries the API key exchange until the broker is available", async () => {
    const port = await freePort();
    const danube = connect({ brokers: `http://127.0.0.1:${port}`, apiKey: "the key", ...fastBackoff });
    const creating = danube.createProducer({ topic });
    await new Promise((resolve) => setTimeout(resolve, 100));
    const broker = await startBroker({ ...withKey, port });
    try {
      const { send } = await creating;
      await send("x");
      expect(broker.messages(topic)).toHaveLength(1);
    } finally {
      await danube.close();
      await broker.close();
    }
  });

  test('suggests the "token" option if the broker does not support API keys', async () => {
    await using broker = await startBroker({ tokens: ["a token"] });
    await using danube = connect({ brokers: broker.urls, apiKey: "the key", ...fastBackoff });
    const error = await danube.createProducer({ topic }).catch((e) => e);
    expect(error).toMatchObject({ code: "UNSUPPORTED" });
    expect(error.message).toContain('"token"');
  });

  test("sends a token without the Bearer prefix to Danube 0.7", async () => {
    for (const token of ["a token", () => "a token".replace(" ", "-")] as const) {
      const good = typeof token === "string" ? "a-token" : token();
      await using broker = await startBroker({ generation: "0.7", tokens: [good], loadMs: 10 });
      await using danube = connect({
        brokers: broker.urls,
        token: typeof token === "string" ? good : token,
        ...fastBackoff,
      });
      const { send } = await danube.createProducer({ topic });
      await send("x");
      await using misconfigured = connect({ brokers: broker.urls, token: "another", ...fastBackoff });
      expect(await code(misconfigured.createProducer({ topic }))).toBe("UNAUTHENTICATED");
    }
  });
});

describe("an existing topic", () => {
  test.each(["0.4", "0.5", "0.6", "0.15"] as const)(
    "uses the existing partitions of a topic on Danube %s",
    async (generation) => {
      await using broker = await startBroker({ generation, brokers: 2, loadMs: 10 });
      await using danube = connect({ brokers: broker.urls, ...fastBackoff });
      await danube.createProducer({ topic, name: "first", partitions: 3 });
      const { partitions, send } = await danube.createProducer({ topic, name: "second" });
      expect(partitions).toBe(3);
      await send("x");
      expect(
        broker
          .topics()
          .map(({ topic: name }) => name)
          .sort(),
      ).toEqual([0, 1, 2].map((i) => `${topic}-part-${i}`));
    },
  );
});
