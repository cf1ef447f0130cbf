import { expect } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { connectGrpc } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/orders";
const redeliveryMs = 300;

/** A consumer with one unacknowledged message whose ack deadline it can extend. */
async function start(sim: Simulation, type: Type = Type.Exclusive) {
  const broker = await sim.startCluster({ redeliveryMs });
  await broker.createTopic(topic);
  const conn = connectGrpc(sim, broker.urls[0]);
  const consumer = await subscriber({ topic, type, over: conn });
  const stream = consumer.receive();
  const publishedAt = sim.now();
  await broker.publish(topic, "long");
  const [message] = await stream.count(1);
  return {
    broker,
    conn,
    consumer,
    stream,
    publishedAt,
    message: message as NonNullable<typeof message>,
    extend: (extensionMs: number) =>
      conn.consumers.extendVisibility({
        requestId: 7n,
        subscriptionName: "s",
        extensionMs: BigInt(extensionMs),
        ...(message?.msgId && { msgId: message.msgId }),
      }),
  };
}

scenario.each([
  ["exclusive", Type.Exclusive],
  ["shared", Type.Shared],
  ["failover", Type.Failover],
  ["key-shared", Type.KeyShared],
] as const)("%s: adds up ack deadline extensions before redelivering a message", async (sim, _, type) => {
  const fixture = await start(sim, type);
  for (let i = 0; i < 2; i++) {
    const before = sim.wallClock();
    const { requestId, success, newDeadlineMs } = await fixture.extend(400);
    expect({ requestId, success }).toEqual({ requestId: 7n, success: true });
    // The reported deadline is relative to now, regardless of the previous deadline.
    expect(Number(newDeadlineMs)).toBeGreaterThanOrEqual(before + 400);
    expect(Number(newDeadlineMs)).toBeLessThanOrEqual(sim.wallClock() + 400);
  }
  await fixture.stream.count(2);
  expect(sim.now() - fixture.publishedAt).toBeGreaterThanOrEqual(redeliveryMs + 800);
});

scenario("does not extend the deadline of an acknowledged message", async (sim) => {
  const fixture = await start(sim);
  await fixture.consumer.ack(fixture.message);
  expect(await fixture.extend(400)).toMatchObject({ requestId: 7n, success: false, newDeadlineMs: 0n });
});

scenario("ReportProgress extends the ack deadline", async (sim) => {
  const { conn, message, stream, publishedAt } = await start(sim);
  const request = { subscriptionName: "s", ...(message.msgId && { msgId: message.msgId }) };
  await conn.consumers.reportProgress({ ...request, checkpoint: new Uint8Array(65_536), extensionMs: 500n });
  await conn.consumers.reportProgress(request);
  await stream.count(2);
  expect(sim.now() - publishedAt).toBeGreaterThanOrEqual(redeliveryMs + 500);
});
