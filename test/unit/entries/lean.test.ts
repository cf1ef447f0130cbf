import type { Interceptor, Transport } from "@connectrpc/connect";
import { describe, expect, onTestFinished, test } from "vitest";
import { publishOnlyBuild } from "../../../src/client/builds/publish-only.ts";
import { connectWith } from "../../../src/client/create-client.ts";
import type { Danube } from "../../../src/client/danube.ts";
import type { ConnectOptions } from "../../../src/client/options.ts";
import { connect as connectWeb } from "../../../src/entries/web.ts";
import { connect as connectWebFull } from "../../../src/entries/web-full.ts";
import { ownSchema } from "../../../src/schema/custom-schema.ts";
import { json } from "../../../src/schema/json/json.ts";
import { bytes, text } from "../../../src/schema/primitives.ts";
import type { Schema } from "../../../src/schema/schema.ts";
import { startBroker } from "../../../src/testing/start.ts";
import type { EmbeddedBroker } from "../../../src/testing/types.ts";
import { dialNode } from "../../../src/transport/dial/node.ts";
import type { BuiltInTransport, TransportTable } from "../../../src/transport/select-transport.ts";
import { socketTransport } from "../../../src/transport/socket/transport.ts";
import { rejection } from "../../support/outcomes.ts";

// Checks which features the publish-only build includes. It runs over Node sockets here.

const full = "@danube-messaging/client/x/full";
const builtIn: BuiltInTransport = { create: socketTransport(dialNode), checkDialOptions() {} };
const transports: TransportTable = {
  auto: builtIn,
  socket: builtIn,
  node: "none",
  fetch: "none",
  adapt: `Connect is in ${full}`,
};
const build = publishOnlyBuild(transports, full);

async function client(
  options: Partial<ConnectOptions> = {},
  brokers = 1,
): Promise<{ danube: Danube; broker: EmbeddedBroker }> {
  const broker = await startBroker({ brokers });
  const danube = connectWith({ brokers: broker.urls, onEvent() {}, ...options }, build);
  onTestFinished(() => broker.close());
  onTestFinished(() => danube.close());
  return { danube, broker };
}

const rows: Schema<string[]> = { subject: "rows", encode: (row) => new TextEncoder().encode(row.join(",")) };

test.each<[string, Schema<never, unknown> | undefined, unknown]>([
  ["no schema", undefined, "a"],
  ["a bytes schema without a subject", bytes(), Uint8Array.of(1)],
  ["a bytes schema with a subject", bytes("b"), Uint8Array.of(1)],
  ["a text schema", text("t"), "a"],
  ["a JSON schema", json("j"), { a: 1 }],
  ["a custom schema", rows, ["a", "b"]],
  ["a custom schema from ownSchema()", ownSchema(rows), ["a", "b"]],
])("publishes with %s", async (_, schema, value) => {
  const { danube } = await client();
  const { send } = await danube.createProducer({ topic: "/default/lean", ...(schema && { schema }) });
  expect((await send(value as never)).sequence).toBe(1);
});

test("supports task queue options in the publish-only build", async () => {
  const { danube, broker } = await client({}, 3);
  const { send, dispatch } = await danube.createProducer({ topic: "/default/lean", create: { intent: "task_queue" } });
  await send("job", { ttlMs: 60_000, task: "report" });
  expect(dispatch).toBe("reliable");
  expect(broker.messages("/default/lean")[0]?.attributes).toEqual({
    "x-danube-deadline-ms": expect.stringMatching(/^\d+$/),
    "x-danube-root-msg-id": "report",
    "x-deduplication-id": expect.any(String),
  });
});

test.each<[string, (danube: Danube) => unknown]>([
  ["subscribe()", ({ subscribe }) => subscribe({ topic: "/default/lean", subscription: "s" })],
  ["createRequester()", ({ createRequester }) => createRequester({ topic: "/default/lean" })],
  ["cancel()", ({ cancel }) => cancel({ topics: ["/default/lean"], task: "t" })],
  ["health()", ({ health }) => health()],
])("rejects %s with UNSUPPORTED before connecting", async (name, use) => {
  const { danube } = await client();
  await expect(async () => use(danube)).rejects.toMatchObject({
    code: "UNSUPPORTED",
    message: expect.stringContaining(
      `${name} is not available in this entry point; import from @danube-messaging/client/web/full`,
    ),
  });
  expect(danube.status().counters.transports).toBe(0);
});

test("creates the listed subscriptions", async () => {
  const { danube, broker } = await client();
  await danube.createProducer({ topic: "/default/lean", subscriptions: [{ name: "s" }] });
  expect([broker.calls("Subscribe"), broker.calls("ReceiveMessages")]).toEqual([1, 0]);
});

test("rejects danube.schemas calls and suggests the full entry point", async () => {
  const { danube } = await client();
  expect(await rejection(danube.schemas.latest("s"))).toMatchObject({
    code: "UNSUPPORTED",
    message: `schemas.latest is not available in this entry point; import from ${full}`,
  });
});

describe("connect() in the publish-only build", () => {
  const expectRejected = (options: Partial<ConnectOptions>) =>
    expect(() => connectWith({ brokers: "http://b", ...options }, build));

  test("rejects interceptors and custom transports", () => {
    const interceptor: Interceptor = (next) => next;
    expectRejected({ interceptors: [interceptor] }).toThrow(
      /^"interceptors" is not supported in this entry point: Connect is in .*full$/,
    );
    expectRejected({ transport: () => ({}) as Transport }).toThrow(
      /^"transport" cannot be a function in this entry point: .*full$/,
    );
  });

  test("rejects the telemetry option", () => {
    const options = { brokers: "http://b", telemetry: { instrument: (danube: Danube) => danube } };
    expect(() => connectWith(options, build)).toThrow(/^"telemetry" is not available .*full$/);
  });
});

test("the full web entry point accepts options that the publish-only build rejects", async () => {
  const options: ConnectOptions = { brokers: "http://b", interceptors: [(next) => next] };
  expect(() => connectWeb(options)).toThrow(TypeError);
  await connectWebFull(options).close();
});
