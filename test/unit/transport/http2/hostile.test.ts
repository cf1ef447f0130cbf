import { expect, test } from "vitest";
import {
  block,
  CONTINUATION,
  DATA,
  data,
  END_HEADERS,
  frame,
  good,
  HEADERS,
  headers,
  ok,
  PRIORITY,
  ping,
  priority,
  responseFrames,
  rst,
  settings,
  settingsAck,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { busy, CLOSED, COMPRESSION, ENHANCE_YOUR_CALM, FLOW_CONTROL, FRAME_SIZE, PROTOCOL } from "./conditions.ts";
import { harness } from "./harness.ts";

const big = 2 ** 31 - 1;
const promise = frame(5, END_HEADERS, 1, [0, 0, 0, 2, 0x88]);
const open = frame(HEADERS, 0, 1, block(ok));

type Case = [name: string, code: number, bytes: Uint8Array[]];

/** Stream 1 is open, 3 is closed, 5 was reset by the peer, 7 has received headers, and 9 was canceled. */
const violations: Case[] = [
  ["an oversized frame", FRAME_SIZE, [frame(DATA, 0, 7, new Uint8Array(16_385))]],
  ["the header of an oversized frame", FRAME_SIZE, [frame(0x42, 0, 0, new Uint8Array(70_000)).subarray(0, 9)]],
  ["DATA on stream 0", PROTOCOL, [data(0, "a")]],
  ["DATA on an idle stream", PROTOCOL, [data(99, "a")]],
  ["DATA on a server-initiated stream", PROTOCOL, [data(2, "a")]],
  ["DATA on a stream that has ended", CLOSED, [data(3, "a")]],
  ["DATA on a stream that the peer has reset", CLOSED, [data(5, "a")]],
  ["HEADERS on stream 0", PROTOCOL, [headers(0, ok)]],
  ["HEADERS on an idle stream", PROTOCOL, [headers(11, ok)]],
  ["HEADERS on a server-initiated stream", PROTOCOL, [headers(2, ok)]],
  ["HEADERS on a stream that has ended", CLOSED, [headers(3, good, true)]],
  ["RST_STREAM on stream 0", PROTOCOL, [rst(0, 8)]],
  ["RST_STREAM on an idle stream", PROTOCOL, [rst(11, 8)]],
  ["RST_STREAM with an invalid length", FRAME_SIZE, [frame(3, 0, 1, [0, 0, 0])]],
  ["WINDOW_UPDATE on an idle stream", PROTOCOL, [windowUpdate(11, 8)]],
  ["WINDOW_UPDATE on a server-initiated stream", PROTOCOL, [windowUpdate(2, 8)]],
  ["WINDOW_UPDATE with an invalid length", FRAME_SIZE, [frame(8, 0, 1, [0, 0, 0, 0, 1])]],
  ["a connection WINDOW_UPDATE of 0", PROTOCOL, [windowUpdate(0, 0)]],
  ["a WINDOW_UPDATE of 0 with the reserved bit set", PROTOCOL, [windowUpdate(0, 2 ** 31)]],
  ["a connection window overflow", FLOW_CONTROL, [windowUpdate(0, big - 65_535), windowUpdate(0, 1)]],
  ["a stream window overflow caused by SETTINGS", FLOW_CONTROL, [windowUpdate(1, 65_536), settings([4, big])]],
  ["PUSH_PROMISE", PROTOCOL, [promise]],
  ["CONTINUATION without HEADERS", PROTOCOL, [frame(CONTINUATION, 4, 1, block(ok))]],
  ["CONTINUATION after END_HEADERS", PROTOCOL, [headers(1, ok), frame(CONTINUATION, 4, 1, [])]],
  ["CONTINUATION on another stream", PROTOCOL, [open, frame(CONTINUATION, 4, 7, [])]],
  ["CONTINUATION on stream 0", PROTOCOL, [open, frame(CONTINUATION, 4, 0, [])]],
  ["PING inside a header block", PROTOCOL, [open, ping()]],
  ["DATA inside a header block", PROTOCOL, [open, data(1, "a")]],
  ["an unknown frame inside a header block", PROTOCOL, [open, frame(0x77, 0, 1)]],
  ["HEADERS inside a header block", PROTOCOL, [open, headers(1, ok)]],
  ["too many CONTINUATION frames", ENHANCE_YOUR_CALM, [open, ...Array(100).fill(frame(CONTINUATION, 0, 1))]],
  [
    "an oversized header block",
    ENHANCE_YOUR_CALM,
    [open, ...Array(5).fill(frame(CONTINUATION, 0, 1, new Uint8Array(16_384)))],
  ],
  ["SETTINGS on a stream", PROTOCOL, [frame(4, 0, 1)]],
  ["SETTINGS with an invalid length", FRAME_SIZE, [frame(4, 0, 0, [0, 1, 0, 0, 0])]],
  ["a SETTINGS ack with a payload", FRAME_SIZE, [frame(4, 1, 0, [0, 1, 0, 0, 0, 0])]],
  ["an ENABLE_PUSH value of 1", PROTOCOL, [settings([2, 1])]],
  ["a non-boolean ENABLE_PUSH value", PROTOCOL, [settings([2, 2])]],
  ["an INITIAL_WINDOW_SIZE above 2^31-1", FLOW_CONTROL, [settings([4, 2 ** 31])]],
  ["a MAX_FRAME_SIZE below the minimum", PROTOCOL, [settings([5, 16_383])]],
  ["a MAX_FRAME_SIZE above the maximum", PROTOCOL, [settings([5, 2 ** 24])]],
  ["an invalid setting after a valid one", PROTOCOL, [settings([4, 5], [5, 0])]],
  ["PING on a stream", PROTOCOL, [frame(6, 0, 1, new Uint8Array(8))]],
  ["PING with an invalid length", FRAME_SIZE, [frame(6, 0, 0, new Uint8Array(7))]],
  ["GOAWAY on a stream", PROTOCOL, [frame(7, 0, 1, new Uint8Array(8))]],
  ["GOAWAY with an invalid length", FRAME_SIZE, [frame(7, 0, 0, new Uint8Array(7))]],
  ["PRIORITY on stream 0", PROTOCOL, [priority(0)]],
  ["PRIORITY with an invalid length", FRAME_SIZE, [frame(PRIORITY, 0, 1, [0, 0, 0, 0])]],
  ["padded DATA without a Pad Length field", FRAME_SIZE, [frame(DATA, 8, 7)]],
  ["DATA whose padding exceeds the payload", PROTOCOL, [frame(DATA, 8, 7, [3, 0, 0])]],
  ["padded HEADERS without a Pad Length field", FRAME_SIZE, [frame(HEADERS, 12, 1)]],
  ["HEADERS whose padding exceeds the payload", PROTOCOL, [frame(HEADERS, 12, 1, [9, 0x88])]],
  ["HEADERS whose padding overlaps the priority fields", PROTOCOL, [frame(HEADERS, 44, 1, [3, 0, 0, 0, 0, 0, 0, 0])]],
  ["HEADERS with truncated priority fields", FRAME_SIZE, [frame(HEADERS, 36, 1, [0, 0, 0, 0])]],
  ["an unknown HPACK index", COMPRESSION, [frame(HEADERS, 4, 1, [0x88, 0xff, 0x7f])]],
  ["HPACK index 0", COMPRESSION, [frame(HEADERS, 4, 1, [0x80])]],
  ["a truncated header block", COMPRESSION, [frame(HEADERS, 4, 1, block(ok).subarray(0, -1))]],
  ["a table size above the limit", COMPRESSION, [frame(HEADERS, 4, 1, [0x3f, 0x61, 0x88])]],
  ["invalid HPACK on a canceled stream", COMPRESSION, [frame(HEADERS, 4, 9, [0x80])]],
];

test.each(violations)("on %s, closes the connection with error code %d", (_, code, bytes) => {
  const { feed, calls, sent, events, socket, connection } = busy();
  feed(...bytes);
  expect(events.filter((event) => !event.startsWith("table"))).toEqual([`end ${code}`]);
  expect(sent().at(-1)).toBe(`GOAWAY ${code}`);
  expect(socket.ended).toBe(1);
  // Only the call whose header block is too large gets the code.
  const first = code === ENHANCE_YOUR_CALM ? `failed malformed ${code}` : "failed malformed";
  expect([calls[0], calls[3]].map((call) => call?.events.at(-1))).toEqual([first, "failed malformed"]);
  expect([connection.streamCount(), connection.acceptsRequests()]).toEqual([0, false]);
});

test.each<Case>([
  ["a PING", PROTOCOL, [ping(), settings()]],
  ["a SETTINGS ack", PROTOCOL, [settingsAck]],
  ["a response", PROTOCOL, [responseFrames(1)]],
  ["an HTTP/1.1 response", FRAME_SIZE, [new TextEncoder().encode("HTTP/1.1 400 Bad Request\r\n\r\n")]],
  ["SETTINGS with an invalid length", FRAME_SIZE, [frame(4, 0, 0, [1])]],
])("if the peer first sends %s, closes the connection with error code %d", (_, code, bytes) => {
  const { feed, call, sent, events } = harness({}, false);
  const testCall = call();
  feed(...bytes);
  expect(events).toEqual([`end ${code}`]);
  expect(sent().at(-1)).toBe(`GOAWAY ${code}`);
  expect(testCall.events).toEqual(["failed malformed"]);
});
