import { afterEach, expect, test, vi } from "vitest";
import { MsgID, StreamMessage } from "../../../gen/danube/danube_api_wire.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";

const { decode } = receiveMessages.output;
const body = StreamMessage.encode({ requestId: 1n, payload: Uint8Array.of(1, 2), publishTime: 5n, routingKey: "k" });

/** Puts `extra` at the start and the end of the message, and at the end of its ID. */
function deliveryWith(extra: number[], topicOffset: bigint): Uint8Array {
  const id = [...MsgID.encode({ producerId: 7n, topicName: "/default/orders", topicOffset }), ...extra];
  return Uint8Array.of(...extra, 0x12, id.length, ...id, ...body, ...extra);
}

afterEach(() => vi.restoreAllMocks());

test("reads the delivery count without the generated decoder", () => {
  const spy = vi.spyOn(StreamMessage, "decode");
  const counts = [0, 1, 300, 2 ** 32 - 1];
  expect(counts.map((deliveryCount) => decode(StreamMessage.encode({ deliveryCount })).deliveryCount)).toEqual(counts);
  expect(spy).not.toHaveBeenCalled();
});

test.each([
  ["an integer", [0x60, 1]],
  ["a negative integer", [0x60, ...Array(9).fill(0xff), 1]],
  ["a double", [0x61, ...Array(8).fill(0xff)]],
  ["a float", [0x6d, 0xff, 0xff, 0xff, 0xff]],
  ["a string with a two-byte tag", [0xa2, 0x06, 2, 0x08, 0x09]],
])("skips %s without the generated decoders, and rejects it if truncated", (_, extra) => {
  const offsets = [0n, 300n];
  const expected = offsets.map((offset) => decode(deliveryWith([], offset)));
  const spies = [vi.spyOn(StreamMessage, "decode"), vi.spyOn(MsgID, "decode")];
  expect(offsets.map((offset) => decode(deliveryWith(extra, offset)))).toEqual(expected);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
  expect(() => decode(deliveryWith(extra, 1n).subarray(0, -1))).toThrow(RangeError);
});
