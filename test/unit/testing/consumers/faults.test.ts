import { once } from "node:events";
import { connect } from "node:http2";
import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  ReceiveRequestSchema,
  ConsumerRequest_SubscriptionType as Type,
} from "../../../../gen/danube/danube_api_pb.ts";
import { startBroker } from "../../../../src/testing/start.ts";
import { brokerFaults, resolveFaults } from "../../../../src/testing/state/broker-faults.ts";
import type { BrokerOptions } from "../../../../src/testing/types.ts";
import { connection, numbered, sleep, subscriber } from "./fixture.ts";

// test/simulation/broker/faults.test.ts covers the other emulated bugs.

const topic = "/default/orders";

test("emulates unread-stream-blocks-subscription", async () => {
  for (const [faults, expected] of [
    [[], numbered(30)],
    [["unread-stream-blocks-subscription"], expect.toSatisfy(({ length }) => length > 0 && length < 15)],
  ] as const) {
    await using broker = await startBroker({ maxUnackedMessages: 100, faults });
    await broker.createTopic(topic);
    const type = Type.Shared;
    const session = connect(broker.urls[0] as string);
    const unread = await subscriber({ topic, type, name: "unread", over: connection(broker.urls[0]) });
    const body = toBinary(ReceiveRequestSchema, create(ReceiveRequestSchema, { consumerId: unread.id }));
    const fields = { ":method": "POST", ":path": "/danube.ConsumerService/ReceiveMessages" };
    const call = session.request({ ...fields, "content-type": "application/grpc", te: "trailers" });
    call.end(Uint8Array.of(0, 0, 0, 0, body.length, ...body));
    await once(call, "response");
    const stream = (await subscriber({ topic, type, name: "reads", over: connection(broker.urls[0]) })).receive();
    await stream.accepted;
    const texts = numbered(60).map((text) => text.padEnd(20_000));
    // The unread stream does not block producers.
    for (const text of texts) {
      await broker.publish(topic, text);
    }
    await stream.count(faults.length === 0 ? 30 : 1);
    await sleep(500);
    expect(stream.texts()).toEqual(faults.length === 0 ? texts.filter((_, i) => i % 2 === 1) : expected);
    session.destroy();
  }
});

test('"0.23" enables every bug that does not depend on how a broker is set up', () => {
  expect(brokerFaults.filter((name) => !resolveFaults("0.23").has(name))).toEqual([
    "concurrent-sends-disorder-log",
    "cold-reads-give-up",
    "long-log-hides-end",
    "restart-loses-log",
    "lost-log-stays-listed",
  ]);
  expect(resolveFaults(undefined).size).toBe(0);
});

test("rejects unknown faults", async () => {
  const startWithFaults = (faults: unknown) => startBroker({ faults } as BrokerOptions);
  await expect(startWithFaults(["idle"])).rejects.toThrow(
    '"faults" must be one of "unread-stream-blocks-subscription", ',
  );
  await expect(startWithFaults("0.15")).rejects.toThrow(
    '"faults" must be "0.23" or an array of fault names; received "0.15"',
  );
});
