import { once } from "node:events";
import * as http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { type ConnectOptions, connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

const topic = "/default/orders";

type Rejection = http2.OutgoingHttpHeaders;

/** Starts a broker behind a gateway, which responds by itself if `reject` returns headers. */
async function start(options: Partial<ConnectOptions> = {}) {
  const broker = await startBroker();
  await broker.createTopic(topic);
  const upstream = http2.connect(broker.urls[0] as string).on("error", () => {});
  const sessions = new Set<http2.Http2Session>();
  const gateway = {
    reject: (_path: string, _authorization: string): Rejection | undefined => undefined,
    disconnect: () => sessions.forEach((session) => void session.destroy()),
  };
  const server = http2.createServer().on("session", (session) => sessions.add(session));
  server.on("stream", (stream: http2.ServerHttp2Stream, headers) => {
    stream.on("error", () => {});
    const rejection = gateway.reject(String(headers[":path"]), headers.authorization ?? "");
    if (rejection) {
      stream.resume().respond(rejection, { endStream: true });
    } else {
      forward(stream, upstream.request(headers));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const brokers = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const danube = connect({ brokers, backoff: () => 5, onEvent() {}, ...options });
  onTestFinished(async () => {
    await danube.close({ timeoutMs: 0 });
    gateway.disconnect();
    upstream.destroy();
    server.close();
    await broker.close();
  });
  return { broker, gateway, danube };
}

function forward(stream: http2.ServerHttp2Stream, call: http2.ClientHttp2Stream): void {
  let trailers = {};
  stream.on("close", () => call.close(http2.constants.NGHTTP2_CANCEL)).pipe(call);
  call.on("error", () => {}).on("trailers", (received) => (trailers = received));
  call.on("response", (headers) => {
    if (stream.destroyed) {
      return;
    }
    if ("grpc-status" in headers) {
      stream.respond(headers, { endStream: true });
    } else {
      stream.respond(headers, { waitForTrailers: true });
      call.pipe(stream).on("wantTrailers", () => stream.sendTrailers(trailers));
    }
  });
}

function outage(status: number): () => Rejection | undefined {
  let calls = 0;
  return () => (calls++ < 12 ? { ":status": status } : undefined);
}

const withoutRoute = (method: string, status: number) => (path: string) =>
  path.endsWith(method) ? { ":status": status } : undefined;

test.each([404, 500, 521])("a running consumer outlasts HTTP %i", async (status) => {
  const { broker, gateway, danube } = await start();
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  gateway.reject = outage(status);
  gateway.disconnect();
  await broker.publish(topic, "order");
  const received: string[] = [];
  await orders.run(({ text }) => void received.push(text()), { limit: 1 });
  expect(received).toEqual(["order"]);
});

test.each([404, 521])("a send outlasts HTTP %i, unless it must not be resent", async (status) => {
  const { broker, gateway, danube } = await start();
  const retrying = await danube.createProducer({ topic });
  const atMostOnce = await danube.createProducer({ topic, resend: "never" });
  gateway.reject = outage(status);
  await expect(atMostOnce.send("first")).rejects.toMatchObject({ outcome: "unknown" });
  await retrying.send("second");
  expect(broker.messages(topic)).toMatchObject([{ text: "second" }]);
});

test("a send that gets HTTP 500 fails without a retry", async () => {
  const { gateway, danube } = await start();
  const { send } = await danube.createProducer({ topic });
  gateway.reject = outage(500);
  await expect(send("order")).rejects.toMatchObject({ code: "PROTOCOL", outcome: "unknown" });
});

test.each(["", "Subscribe", "ReceiveMessages", "CreateProducer", "SendMessage"])(
  "a gateway that has never routed *%s causes PROTOCOL",
  async (method) => {
    const { gateway, danube } = await start();
    gateway.reject = withoutRoute(method, 404);
    const result = danube
      .subscribe({ topic, subscription: "billing" })
      .then(() => danube.createProducer({ topic }))
      .then(({ send }) => send("order"));
    await expect(result).rejects.toMatchObject({ code: "PROTOCOL" });
  },
);

const grpcError = (code: number, message: string): Rejection => ({
  "content-type": "application/grpc",
  "grpc-status": code,
  "grpc-message": message,
});

test.each(
  [grpcError(7, "access denied"), { ":status": 400 }, { ":status": 403 }].flatMap((withoutPrefix) => [
    { withoutPrefix, message: "expired", hasWorked: true },
    { withoutPrefix, message: "invalid token", hasWorked: true },
    { withoutPrefix, message: "expired", hasWorked: false },
  ]),
)("a rejected token does not drop the Bearer prefix: %j", async ({ withoutPrefix, message, hasWorked }) => {
  let token = "monday";
  const { broker, gateway, danube } = await start({ token: () => token });
  const publish = async () => (await danube.createProducer({ topic })).send(token);
  if (hasWorked) {
    await publish();
  }
  gateway.reject = (_, authorization) => {
    if (!authorization.startsWith("Bearer ")) {
      return withoutPrefix;
    }
    return authorization === "Bearer tuesday" ? undefined : grpcError(16, message);
  };
  await expect(publish()).rejects.toThrow();
  token = "tuesday";
  await publish();
  expect(broker.messages(topic).at(-1)?.text).toBe("tuesday");
});
