// An application with its own, newer Connect. It passes an interceptor and a transport of that version to the client.
import assert from "node:assert/strict";
import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { type ConnectOptions, connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const broker = await startBroker();
const codes: Code[] = [];
const recordErrors: Interceptor = (next) => (request) =>
  next(request).catch((error) => {
    assert(error instanceof ConnectError);
    codes.push(error.code);
    throw error;
  });
const custom: ConnectOptions["transport"] = (baseUrl, { interceptors = [] }) =>
  createGrpcTransport({ baseUrl, interceptors });

for (const [i, transport] of (["socket", "node", custom] as const).entries()) {
  const danube = connect({ brokers: broker.urls, transport, interceptors: [recordErrors] });
  const topic = `/default/topic${i}`;
  const messages = await danube.subscribe({ topic, subscription: "s", create: { dispatch: "reliable" } });
  await (await danube.createProducer({ topic })).send("hello");
  for await (const message of messages.messages({ limit: 1 })) {
    assert.equal(message.text(), "hello");
  }
  codes.length = 0;
  await assert.rejects(danube.createProducer({ topic: "/missing/topic" }), { code: "NAMESPACE_NOT_FOUND" });
  assert(codes.includes(Code.Unavailable));
  await danube.close();
}
await broker.close();
console.log("works beside another Connect");
