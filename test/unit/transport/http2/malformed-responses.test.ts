import { expect, test } from "vitest";
import {
  data,
  frame,
  good,
  HEADERS,
  headers,
  ok,
  responseFrames,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { ENHANCE_YOUR_CALM, FLOW_CONTROL, PROTOCOL } from "./conditions.ts";
import { harness } from "./harness.ts";

const big = 2 ** 31 - 1;

type Case = [name: string, code: number, bytes: Uint8Array[]];

test.each<Case>([
  ["a response without :status", PROTOCOL, [headers(1, ["content-type", "x"])]],
  [":status after a regular header", PROTOCOL, [headers(1, ["x", "y", ":status", "200"])]],
  ["two statuses", PROTOCOL, [headers(1, [":status", "200", ":status", "200"])]],
  ...["20", "2000", "0200", "abc", "", "099", "-20", "2e2"].map(
    (status): Case => [`the status ${JSON.stringify(status)}`, PROTOCOL, [headers(1, [":status", status])]],
  ),
  ["a request pseudo-header", PROTOCOL, [headers(1, [...ok, ":path", "/"])]],
  ["an empty header name", PROTOCOL, [headers(1, [...ok, "", "x"])]],
  ["an uppercase header name", PROTOCOL, [headers(1, [...ok, "X-a", "x"])]],
  ["a header name that is not a token", PROTOCOL, [headers(1, [...ok, "x a", "x"])]],
  ...["connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade"].map(
    (name): Case => [`the header ${name}`, PROTOCOL, [headers(1, [...ok, name, "x"])]],
  ),
  ...["a\rb", "a\nb", "a\0b"].map(
    (value): Case => [`the header value ${JSON.stringify(value)}`, PROTOCOL, [headers(1, [...ok, "x-a", value])]],
  ),
  ["a pseudo-header in trailers", PROTOCOL, [headers(1, ok), headers(1, [":status", "200"], true)]],
  ["an uppercase name in trailers", PROTOCOL, [headers(1, ok), headers(1, ["Grpc-status", "0"], true)]],
  ["trailers without END_STREAM", PROTOCOL, [headers(1, ok), headers(1, good)]],
  ["a second response", PROTOCOL, [headers(1, ok), headers(1, ok)]],
  ["an interim response with END_STREAM", PROTOCOL, [headers(1, [":status", "103"], true)]],
  ["status 101", PROTOCOL, [headers(1, [":status", "101"])]],
  ["DATA before HEADERS", PROTOCOL, [data(1, "a")]],
  ["DATA after only an interim response", PROTOCOL, [headers(1, [":status", "100"]), data(1, "a")]],
  ["DATA that exceeds the window", FLOW_CONTROL, [headers(1, ok), ...Array(65).fill(data(1, new Uint8Array(16_384)))]],
  ["a WINDOW_UPDATE of 0", PROTOCOL, [windowUpdate(1, 0)]],
  ["a window overflow", FLOW_CONTROL, [windowUpdate(1, big)]],
])("on receiving %s, resets the stream with error code %d", (_, code, bytes) => {
  const { call, feed, sent, connection } = harness();
  const [first, other] = [call(undefined, { consume: false }), call()];
  sent();
  feed(...bytes, responseFrames(3));
  expect(first.events.at(-1)).toBe(`failed malformed ${code}`);
  expect(sent().filter((text) => text.startsWith("RST"))).toEqual([`RST 1 ${code}`]);
  expect(other.events.at(-1)).toBe("headers grpc-status 0 end");
  // Frames that were in flight for the reset stream are ignored.
  feed(headers(1, good, true));
  expect([connection.acceptsRequests(), connection.streamCount()]).toEqual([true, 0]);
});

test("keeps the connection open after receiving a header bomb", () => {
  const { connection, call, feed, sent } = harness();
  const [first, canceled] = [call(), call()];
  connection.cancel(canceled.stream);
  sent();
  // 16,000 times ":status 200": one byte each on the wire, but 42 bytes each toward the header list size.
  const bomb = new Uint8Array(16_000).fill(0x88);
  feed(frame(HEADERS, 5, 1, bomb), frame(HEADERS, 5, 3, bomb));
  expect(first.events).toEqual([`failed malformed ${ENHANCE_YOUR_CALM}`]);
  expect(sent()).toEqual([`RST 1 ${ENHANCE_YOUR_CALM}`]);
  expect(connection.acceptsRequests()).toBe(true);
});
