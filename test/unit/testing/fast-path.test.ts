import { once } from "node:events";
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";

let broker: EmbeddedBroker;
let session: ClientHttp2Session;

beforeAll(async () => {
  broker = await startBroker();
  session = connect(broker.urls[0] as string);
});
afterAll(async () => {
  session.destroy();
  await broker.close();
});

/** Sends a call with this body and returns the response headers. */
async function sendRaw(path: string, body: number[], fields = {}): Promise<IncomingHttpHeaders> {
  const common = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
  const stream = session.request({ ...common, ...fields });
  stream.end(Uint8Array.from(body));
  const [headers] = (await once(stream, "response")) as [IncomingHttpHeaders];
  stream.resume();
  return headers;
}

const rejections = [
  { what: "no message", body: [], status: "13", message: "Missing request message." },
  {
    what: "a compressed message",
    body: [1, 0, 0, 0, 1, 0],
    fields: { "grpc-encoding": "gzip" },
    status: "12",
    message: "Content is compressed with `gzip` which isn't supported",
  },
  { what: "a truncated message", body: [0, 0, 0, 0, 9, 8], status: "13", message: "Unexpected EOF decoding stream." },
  {
    what: "an oversized message",
    body: [0, 0, 64, 0, 1],
    status: "11",
    message: "Error, decoded message length too large: found 4194305 bytes, the limit is: 4194304 bytes",
  },
  {
    what: "a malformed message",
    body: [0, 0, 0, 0, 2, 0x1a, 9],
    status: "13",
    message: expect.stringContaining("failed to decode Protobuf message: "),
  },
];
const paths = [
  "/danube.ProducerService/SendMessage",
  "/danube.ConsumerService/Ack",
  "/danube.ConsumerService/ReceiveMessages",
];

test.each(paths.flatMap((path) => rejections.map((rejection) => ({ path, ...rejection }))))(
  "rejects a request to $path that contains $what",
  async ({ path, body, fields, status, message }) => {
    const response = await sendRaw(path, body, fields);
    const text = decodeURIComponent(String(response["grpc-message"]));
    expect({ status: response["grpc-status"], words: text }).toEqual({ status, words: message });
  },
);

test.each(paths)("rejects %s over gRPC-Web", async (path) => {
  const response = await sendRaw(path, [0, 0, 0, 0, 0], { "content-type": "application/grpc-web+proto" });
  expect(response[":status"]).toBe(415);
});
