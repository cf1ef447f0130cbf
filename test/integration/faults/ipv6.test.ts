// These tests need the IPv6 loopback address, which some containers lack.
import { type BrokerOptions, startBroker } from "@danube-messaging/client/testing";
import { expect, test } from "vitest";
import { connect } from "./connect.ts";

const spellings: ((port: number) => string)[] = [
  (port) => `http://[::1]:${port}`,
  (port) => `[::1]:${port}`,
  (port) => `::1:${port}`,
  (port) => `http://[0:0:0:0:0:0:0:1]:${port}/`,
];

const brokers: BrokerOptions[] = [
  { host: "::1" },
  { host: "[::1]", advertisedHost: "::1", brokers: 3 },
  { host: "::1", brokers: 2, proxy: true },
];

test.each(brokers)("publishes to brokers on ::1 with the options %j", async (options) => {
  await using broker = await startBroker(options);
  await using danube = connect({ brokers: broker.urls, onEvent: () => {} });
  const { send } = await danube.createProducer({ topic: "/default/ipv6", partitions: 3 });
  for (const key of ["a", "b", "c", "d"]) {
    await send(key, { key });
  }
});

test("accepts bracketed, unbracketed and expanded IPv6 addresses", async () => {
  await using broker = await startBroker({ host: "::1" });
  const port = Number(new URL(broker.urls[0] as string).port);
  // With a four-digit port, `::1:6650` is itself a valid IPv6 address.
  for (const url of spellings
    .map((spelling) => spelling(port))
    .filter((address) => port > 9_999 || !address.startsWith("::"))) {
    await using danube = connect({ brokers: url, onEvent: () => {} });
    await (await danube.createProducer({ topic: "/default/ipv6" })).send(url);
  }
  expect(broker.messages("/default/ipv6").length).toBeGreaterThanOrEqual(3);
});
