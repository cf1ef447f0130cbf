import { fromBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { AckRequestSchema } from "../../../../gen/danube/danube_api_pb.ts";
import { ack } from "../../../../gen/danube/danube_api_wire.ts";
import { createAckEncoder } from "../../../../src/consumer/partition/ack-encoder.ts";
import { frameMessage } from "../../../../src/transport/grpc/messages.ts";
import type { DeliveredMessage } from "../../../../src/wire/delivered-message.ts";
import { check, uint64, unicode } from "../../../support/property.ts";
import { delivered } from "../messages.ts";

test("encodes an acknowledgement identically to the generated encoder", { tags: "slow" }, async () => {
  const encode = createAckEncoder("s é");
  // The encoder caches by producer, so some values have to repeat.
  const id = fc.oneof(uint64, fc.constantFrom(0n, 1n));
  const name = fc.oneof(unicode, fc.constantFrom("", "/default/t"));
  const msgIds = fc.record({ producerId: id, topicName: name, brokerAddr: name, topicOffset: uint64 });
  const property = fc.property(uint64, msgIds, (requestId, msgId) => {
    const expected = { requestId, msgId: { ...msgId }, subscriptionName: "s é" };
    const encoded = encode(delivered(0, { requestId, msgId }));
    expect(encoded).toEqual(frameMessage(ack.input.encode(expected)));
    expect(fromBinary(AckRequestSchema, encoded.subarray(5))).toMatchObject(expected);
  });
  await check(property, 1_000);
});

test("encodes acks correctly when its producer cache overflows or the message ID is missing", () => {
  const encode = createAckEncoder("s");
  const written = (message: DeliveredMessage) => fromBinary(AckRequestSchema, encode(message).subarray(5)).msgId;
  for (let producer = 0; producer < 300; producer++) {
    const msgId = { producerId: BigInt(producer % 150), topicName: "t", brokerAddr: `b${producer}`, topicOffset: 5n };
    expect(written(delivered(5, { msgId }))).toMatchObject(msgId);
  }
  expect(written(delivered(5, { msgId: undefined }))).toBeUndefined();
});

test.each([1, 3_000, 5_000])("keeps earlier acks intact with a subscription name of %i bytes", (length) => {
  const subscriptionName = "s".repeat(length);
  const messages = Array.from({ length: 200 }, (_, offset) => delivered(offset));
  const acks = messages.map(createAckEncoder(subscriptionName));
  expect(acks.map((encoded) => ack.input.decode(encoded.subarray(5)))).toEqual(
    messages.map(({ requestId, msgId }) => ({ requestId, msgId, subscriptionName })),
  );
});
