import type { ConnectOptions, DanubeError, DanubeEvent } from "@danube-messaging/client";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { connect } from "./connect.ts";

// Finding a topic's owner through proxies and with unroutable addresses.

async function start(options: BrokerOptions): Promise<EmbeddedBroker> {
  const broker = await startBroker({ loadMs: 20, failoverMs: 200, ...options });
  onTestFinished(() => broker.close());
  return broker;
}

function client(options: ConnectOptions) {
  const events: DanubeEvent[] = [];
  const danube = connect({ onEvent: (event) => events.push(event), ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return { danube, events };
}

describe("a proxy in front of the cluster", () => {
  test("routes all calls to the topic's owner through the proxy", async () => {
    const broker = await start({ brokers: 3, proxy: true });
    const { danube } = client({ brokers: broker.urls });
    const topics = Array.from({ length: 6 }, (_, i) => `/default/proxied${i}`);
    for (const topic of topics) {
      const { send } = await danube.createProducer({ topic });
      await send("x");
      expect(broker.messages(topic)).toHaveLength(1);
    }
    expect(new Set(danube.status().owners.map(({ brokerUrl }) => brokerUrl)).size).toBe(3);
    expect(new Set(danube.status().owners.map(({ url }) => url))).toEqual(new Set(broker.urls));
  });

  test("reaches the broker through an external proxy advertised as connectUrl", async () => {
    const broker = await start({ connectUrl: "http://danube.invalid:6650" });
    const [url] = broker.urls as [string];
    const mapBrokerUrl = (advertised: string) => (advertised === "http://danube.invalid:6650" ? url : advertised);
    await client({ brokers: url }).danube.createProducer({ topic: "/default/proxied" });
    const { danube } = client({ brokers: url, mapBrokerUrl });
    const { send } = await danube.createProducer({ topic: "/default/proxied" });
    await send("x");
    expect(danube.status().connections).toMatchObject([{ url }, { url, brokerUrl: url }]);
  });

  test("recovers when the topic's owner crashes behind the proxy", async () => {
    const broker = await start({ brokers: 3, proxy: true });
    const { send } = await client({ brokers: broker.urls }).danube.createProducer({
      topic: "/default/proxied",
      dispatch: "reliable",
    });
    await send("before");
    await broker.kill(broker.topics()[0]?.owner as number);
    await send("after");
    expect(broker.messages("/default/proxied").map(({ text }) => text)).toEqual(["before", "after"]);
  });
});

describe("advertised addresses", () => {
  test("does not connect to the advertised address 0.0.0.0 if the seed broker owns the topic", async () => {
    const broker = await start({ brokers: 1, advertisedHost: "0.0.0.0" });
    const { danube } = client({ brokers: broker.urls });
    const { send } = await danube.createProducer({ topic: "/default/unspecified" });
    await send("x");
    expect(danube.status().connections.map(({ url }) => url)).toEqual(broker.urls);
  });

  test("suggests mapBrokerUrl if an advertised host name does not resolve", async () => {
    const broker = await start({ brokers: 3, advertisedHost: "danube-broker.invalid" });
    // A seed that is not the owner.
    const { danube: anySeedClient } = client({ brokers: broker.urls });
    const creating = anySeedClient.createProducer({ topic: "/default/named" }).catch(() => {});
    await expect.poll(() => broker.topics()[0]?.owner, { timeout: 20_000 }).toBeDefined();
    await anySeedClient.close({ timeoutMs: 0 });
    await creating;
    const other = (broker.topics()[0]?.owner as number) === 0 ? 1 : 0;
    const seed = broker.urls[other] as string;
    const { danube, events } = client({ brokers: seed });
    const error = (await danube
      .createProducer({ topic: "/default/named", createTimeoutMs: 1_500 })
      .catch((reason) => reason)) as DanubeError;
    expect(error.code).toBe("TIMEOUT");
    expect(error.message).toContain("danube-broker.invalid");
    expect(error.message).toContain(seed);
    expect(error.message).toContain("mapBrokerUrl");
    expect(events.filter(({ type }) => type === "warning")).toMatchObject([{ code: "BROKER_ADDRESS" }]);
  });

  test("rewrites advertised addresses with mapBrokerUrl", async () => {
    const broker = await start({ brokers: 3, advertisedHost: "danube-broker.invalid" });
    const mapBrokerUrl = (url: string) => url.replace("danube-broker.invalid", "127.0.0.1");
    for (const seed of broker.urls) {
      const { send } = await client({ brokers: seed, mapBrokerUrl }).danube.createProducer({
        topic: "/default/mapped",
      });
      await send(seed);
    }
    expect(broker.messages("/default/mapped").map(({ text }) => text)).toEqual(broker.urls);
  });
});
