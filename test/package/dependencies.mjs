// Exercises every dependency and optional peer dependency.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { TimestampSchema } from "@bufbuild/protobuf/wkt";
import { connect, json } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { openTelemetry } from "@danube-messaging/client/otel";
import { protobuf } from "@danube-messaging/client/protobuf";
import { startBroker } from "@danube-messaging/client/testing";
import * as api from "@opentelemetry/api";

const broker = await startBroker();
const [url = ""] = broker.urls;

/** Sends an invalid and a valid value, and consumes the valid one. */
async function tryOut(transport, name, schema, value, wrong) {
  const calls = [];
  const interceptors = [(next) => (request) => next(request).finally(() => calls.push(request.method.name))];
  const danube = connect({ brokers: url, transport, interceptors, telemetry: openTelemetry(api) });
  const topic = `/default/${transport}-${name}`;
  const orders = await danube.subscribe({ topic, subscription: "s", schema, create: { dispatch: "reliable" } });
  const producer = await danube.createProducer({ topic, schema });
  await assert.rejects(producer.send(wrong));
  await producer.send(value);
  for await (const { payload } of orders.messages({ limit: 1 })) {
    assert.partialDeepStrictEqual({ ...payload }, value);
  }
  await danube.close();
  assert(calls.includes("SendMessage"));
}

const order = { type: "object", properties: { id: { type: "integer" } }, required: ["id"] };
const record = { type: "record", name: "Order", fields: [{ name: "id", type: "int" }] };
for (const transport of ["socket", "node"]) {
  await tryOut(transport, "json", json(`${transport}-json`, { schema: order }), { id: 1 }, { id: "1" });
  const binary = avro(`${transport}-avro`, { schema: record, encoding: "datum" });
  await tryOut(transport, "avro", binary, { id: 1 }, { id: "1" });
  const time = protobuf(`${transport}-protobuf`, TimestampSchema);
  await tryOut(transport, "protobuf", time, { seconds: 1n, nanos: 2 }, { seconds: "one" });
}

await writeFile("order.avsc", JSON.stringify(record));
const command = "node_modules/@danube-messaging/client/dist/src/cli/main.js";
const schema = ["--schema", "avro:file", "--schema-file", "order.avsc", "--avro-encoding", "datum"];
const produce = ["produce", "/default/file", "-m", '{"id":1}', ...schema, "--broker", url];
await promisify(execFile)(process.execPath, [command, ...produce]);
assert.deepEqual([...broker.messages("/default/file")[0].payload], [2]);

await broker.close();
console.log("json, avro and protobuf over socket and node, and an .avsc file");
