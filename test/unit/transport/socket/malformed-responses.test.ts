import { createClient } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { ProducerService } from "../../../../gen/danube/danube_api_pb.ts";
import type { BrokerTransport } from "../../../../src/transport/broker-transport.ts";
import type { ConnectTransport } from "../../../../src/transport/connect/adapter.ts";
import { data, good, headers, join, ok, rst } from "../../../support/http2-frames.ts";
import { type FakePeer, turn } from "./fake-peer.ts";
import { message, outcome, short, start, startConnect } from "./test-unary.ts";

// The native unary call path must interpret each response as Connect does.

const empty = new Uint8Array(5);
const type = ["content-type", "application/grpc"];

type ResponseCase = [name: string, frames: (id: number) => Uint8Array[]];

const error = ["grpc-status", "9", "grpc-message", "a%20b", "x-trailer", "c"];
const details = (base64: string) => ["grpc-status-details-bin", base64];
const head = (...extraFields: string[]) => [":status", "200", ...type, ...extraFields];

const responses: ResponseCase[] = [
  ["a successful response", (id) => [headers(id, ok), data(id, message), headers(id, good, true)]],
  ["an empty message", (id) => [headers(id, ok), data(id, empty), headers(id, good, true)]],
  ["an error", (id) => [headers(id, head("x-header", "a", "x-header", "b")), headers(id, error, true)]],
  ["a trailers-only error", (id) => [headers(id, head(...error), true)]],
  ["an error after a message", (id) => [headers(id, ok), data(id, message), headers(id, error, true)]],
  [
    "an error after two messages",
    (id) => [headers(id, ok), data(id, message), data(id, message), headers(id, error, true)],
  ],
  [
    "an error after a partial message",
    (id) => [headers(id, ok), data(id, message.subarray(0, 6)), headers(id, error, true)],
  ],
  ["unknown flags", (id) => [headers(id, ok), data(id, join([0xfe], message.subarray(1))), headers(id, good, true)]],
  ["an unrecognized status code", (id) => [headers(id, head("grpc-status", "99"), true)]],
  ["a non-numeric status", (id) => [headers(id, ok), data(id, message), headers(id, ["grpc-status", "x"], true)]],
  ["a duplicate status", (id) => [headers(id, ok), data(id, message), headers(id, [...good, ...good], true)]],
  ["two messages", (id) => [headers(id, ok), data(id, empty), data(id, empty), headers(id, good, true)]],
  ["no message", (id) => [headers(id, ok), headers(id, good, true)]],
  ["a trailers-only success", (id) => [headers(id, head(...good), true)]],
  ["no status", (id) => [headers(id, ok), data(id, message, true)]],
  ["no status in the trailers", (id) => [headers(id, ok), data(id, message), headers(id, ["x", "y"], true)]],
  ["headers without a status", (id) => [headers(id, ok, true)]],
  ["a truncated message", (id) => [headers(id, ok), data(id, message.subarray(0, -1)), headers(id, good, true)]],
  ["a truncated prefix", (id) => [headers(id, ok), data(id, message.subarray(0, 3)), headers(id, good, true)]],
  ["a status before the body", (id) => [headers(id, head("grpc-status", "9")), data(id, empty), headers(id, [], true)]],
  ["HTTP 400", (id) => [headers(id, [":status", "400", ...type], true)]],
  ["HTTP 404 with an HTML body", (id) => [headers(id, [":status", "404"]), data(id, "<html>", true)]],
  ["HTTP 503", (id) => [headers(id, [":status", "503", "content-type", "text/plain"], true)]],
  ["HTTP 204", (id) => [headers(id, [":status", "204"], true)]],
  ["an unexpected content type", (id) => [headers(id, [":status", "200", "content-type", "image/jpeg"], true)]],
  ["no content type", (id) => [headers(id, [":status", "200"]), data(id, message), headers(id, good, true)]],
  ["gRPC-Web", (id) => [headers(id, [":status", "200", "content-type", "application/grpc-web"], true)]],
  ...["application/grpc+proto", "application/grpc;x=y", "Application/GRPC"].map(
    (other): ResponseCase => [
      `the content type ${other}`,
      (id) => [headers(id, [":status", "200", "content-type", other]), data(id, message), headers(id, good, true)],
    ],
  ),
  [
    "identity encoding",
    (id) => [headers(id, head("grpc-encoding", "Identity")), data(id, message), headers(id, good, true)],
  ],
  [
    "a compressed message",
    (id) => [headers(id, ok), data(id, join([1], message.subarray(1))), headers(id, good, true)],
  ],
  ["RST_STREAM", (id) => [rst(id, 2)]],
  ["RST_STREAM after headers", (id) => [headers(id, ok), rst(id, 8)]],
  ["RST_STREAM after a message", (id) => [headers(id, ok), data(id, message), rst(id, 0)]],
  ["an HTTP/2 protocol error", (id) => [headers(id, ["x", "y"])]],
];

/** Only Connect parses status details, which brokers do not send. */
const withDetails: ResponseCase[] = [
  ["empty status details", (id) => [headers(id, head("grpc-status", "9", ...details("CAA=")), true)]],
  ["invalid status details", (id) => [headers(id, head(...error, ...details("%%")), true)]],
  ["truncated status details", (id) => [headers(id, head(...error, ...details("CAkSA2E=")), true)]],
  ["valid status details", (id) => [headers(id, head(...error, ...details("CAkSA2FiYw==")), true)]],
];

async function outcomeOf<T extends BrokerTransport | ConnectTransport>(
  { transport, lines, accept }: FakePeer & { transport: T },
  call: (transport: T) => Promise<unknown>,
  frames: ResponseCase[1],
) {
  const outcomeOf = outcome(call(transport));
  await turn();
  accept().send(...frames(1));
  const result = await outcomeOf;
  transport.close();
  expect(lines).toHaveLength(1);
  return result;
}

test.each(responses)("native and Connect calls have the same outcome for %s", async (_, frames) => {
  const byConnect = await outcomeOf(
    startConnect(),
    (transport) => createClient(ProducerService, transport).sendMessage({}),
    frames,
  );
  expect(await outcomeOf(start(), short, frames)).toEqual(byConnect);
});

test.each(withDetails)("uses grpc-status and ignores %s", async (_, frames) => {
  expect(await outcomeOf(start(), short, frames)).toMatchObject({ kind: "status", status: 9 });
});

const responseWith = (id: number, ...extraFields: string[]) => [
  headers(id, head(...extraFields)),
  data(id, message),
  headers(id, good, true),
];

test.each<[...ResponseCase, told: object]>([
  [
    "a grpc-message with invalid percent-encoding",
    (id) => [headers(id, head("grpc-status", "9", "grpc-message", "100%"), true)],
    { kind: "status", status: 9, message: "100%" },
  ],
  [
    "HTTP 401 with a gRPC status",
    (id) => [headers(id, [":status", "401", ...type, "grpc-status", "16"], true)],
    { kind: "status", status: 16 },
  ],
  [
    "a truncated second message",
    (id) => [headers(id, ok), data(id, join(message, [0, 0])), headers(id, good, true)],
    { kind: "lost" },
  ],
  ["an unknown encoding", (id) => responseWith(id, "grpc-encoding", "foo"), { kind: "garbled" }],
  [
    "a JSON content type",
    (id) => [headers(id, [":status", "200", "content-type", "application/grpc+json"]), headers(id, good, true)],
    { kind: "garbled" },
  ],
])("native calls report the expected failure for %s", async (_, frames, expected) => {
  expect(await outcomeOf(start(), short, frames)).toMatchObject(expected);
});

test("ignores status details if grpc-status is 0", async () => {
  const frames = (id: number) => [
    headers(id, ok),
    data(id, message),
    headers(id, [...good, ...details("CAkSA2FiYw==")], true),
  ];
  expect(await outcomeOf(start(), short, frames)).toBe("answered");
});
