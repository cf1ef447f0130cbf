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
  { host: "::1", brokers: 2, generation: "0.7" },
];

test.each(brokers)("brokers at ::1 are reached by their URLs: %j", async (options) => {
  await using broker = await startBroker(options);
  await using danube = connect({ brokers: broker.urls, onEvent: () => {} });
  const { send } = await danube.createProducer({ topic: "/default/ipv6", partitions: 3 });
  for (const key of ["a", "b", "c", "d"]) {
    await send(key, { key });
  }
});

test("and in whatever way it is written", async () => {
  await using broker = await startBroker({ host: "::1" });
  const port = Number(new URL(broker.urls[0] as string).port);
  // With a port of four digits, `::1:6650` could be an address of its own.
  for (const url of spellings
    .map((spelling) => spelling(port))
    .filter((one) => port > 9_999 || !one.startsWith("::"))) {
    await using danube = connect({ brokers: url, onEvent: () => {} });
    await (await danube.createProducer({ topic: "/default/ipv6" })).send(url);
  }
  expect(broker.messages("/default/ipv6").length).toBeGreaterThanOrEqual(3);
});
