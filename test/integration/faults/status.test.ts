import { startBroker } from "@danube-messaging/client/testing";
import { expect, test } from "vitest";
import { connect } from "./connect.ts";

// The client's status(), from the first connection to the end of a recovery.

test("status() reports the errors of recovering partitions", async () => {
  await using broker = await startBroker({ brokers: 2, failoverMs: 600_000, loadMs: 10 });
  await using danube = connect({ brokers: broker.urls, onEvent: () => {} });
  const topic = "/default/told";
  const { send } = await danube.createProducer({ topic, partitions: 2, dispatch: "reliable" });
  await Promise.all([send("1"), send("2")]);
  const before = danube.status();
  expect(before.producers).toMatchObject([{ topic, acknowledged: 2, failed: 0, recovering: [] }]);
  expect(before.counters).toMatchObject({ ownersFound: 2, ownersLost: 0, recoveries: 0, disconnected: 0 });
  expect(before.owners.map((owner) => owner.topic).sort()).toEqual([`${topic}-part-0`, `${topic}-part-1`]);

  const startedAt = Date.now();
  const dead = broker.topics().find((state) => state.topic === `${topic}-part-0`)?.owner as number;
  await broker.kill(dead);
  const sending = Promise.all([send("3"), send("4")]);
  await expect.poll(() => danube.status().producers[0]?.recovering, { timeout: 20_000, interval: 10 }).toHaveLength(1);
  const interimStatus = danube.status();
  const [lost] = interimStatus.producers[0]?.recovering ?? [];
  expect(lost).toMatchObject({ topic: `${topic}-part-0`, error: { name: "DanubeError", code: "UNAVAILABLE" } });
  expect(lost?.since).toBeGreaterThanOrEqual(startedAt);
  expect(interimStatus.owners.map((owner) => owner.topic)).toEqual([`${topic}-part-1`]);
  expect(interimStatus.producers[0]?.queuedMessages).toBeGreaterThan(0);
  expect(interimStatus.counters).toMatchObject({ ownersLost: 1, recoveries: 0, disconnected: 1 });

  await broker.moveTopic(`${topic}-part-0`, 1 - dead);
  await sending;
  const after = danube.status();
  expect(after.producers).toMatchObject([{ acknowledged: 4, failed: 0, queuedMessages: 0, recovering: [] }]);
  expect(after.counters).toMatchObject({ recoveries: 1, messagesAcknowledged: 4, messagesFailed: 0 });
  expect(after.counters.ownersFound).toBeGreaterThan(2);
  expect(after.counters.retries).toBeGreaterThan(0);
  expect(after.connections.map(({ url }) => url)).toContain(broker.urls[1 - dead]);
});
