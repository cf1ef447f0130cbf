import { EventEmitter } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { Readable } from "node:stream";
import "reflect-metadata";
import { EmptySchema } from "@bufbuild/protobuf/wkt";
import * as otelApi from "@opentelemetry/api";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { fullBuild } from "../../src/client/builds/full.ts";
import { connectShared } from "../../src/client/workers/shared-client.ts";
import { connectAdmin } from "../../src/entries/admin.ts";
import { avro } from "../../src/entries/avro.ts";
import * as main from "../../src/entries/main.ts";
import { openTelemetry } from "../../src/entries/otel.ts";
import { protobuf } from "../../src/entries/protobuf.ts";
import { createTestContext, createTestMessage, openReader } from "../../src/entries/testing.ts";
import { nodeTransports } from "../../src/transport/tables/node.ts";
import { createFixture } from "../support/fixture.ts";

vi.mock("cloudflare:sockets", () => ({ connect: undefined }));

// The NestJS package is type-checked separately, against the built client.
const nestjs = "../../packages/nestjs/src/index.ts";
const { DanubeClient, DanubeContext, DanubeRecord, DanubeServer } = await import(nestjs);

const topic = "/default/orders";
const setting = { token: "s3cret" };

type Method = (...args: unknown[]) => unknown;
/** Calls a method on its object, as plain JavaScript can. */
const call = (object: object, name: string, ...args: unknown[]) => (object as Record<string, Method>)[name]?.(...args);

/** The declarations of the API reports, without those that the application implements. */
const report = readdirSync("api")
  .map((file) => readFileSync(`api/${file}`, "utf8").replaceAll(/^\s*(\/\/|\/?\*).*\n/gm, ""))
  .join("\n");

/** Returns how many parameters the function or method that `declaration` starts with has, and if it is async. */
function signatureOf(declaration: string): { count: number; isAsync: boolean } {
  let rest = declaration.replaceAll("=>", ":");
  // Remove nested types, until only the parameter list and the name of the result are left.
  for (let previous = ""; previous !== rest;) {
    previous = rest;
    rest = rest.replaceAll(/<[^<>]*>|\{[^{}]*\}/g, "");
  }
  const line = rest.slice(0, rest.indexOf(";"));
  const parameters = line.slice(line.indexOf("("), line.lastIndexOf(")"));
  return { count: parameters.match(/[(,] ?\w+\??:/g)?.length ?? 0, isAsync: /\) ?: Promise$/.test(line) };
}

async function expectRejection(name: string, declaration: string, invoke: Method): Promise<void> {
  const { count, isAsync } = signatureOf(declaration);
  const args = [...Array(count), setting];
  let error: unknown;
  if (isAsync) {
    error = await (invoke(...args) as Promise<unknown>).catch((reason) => reason);
  } else {
    expect(() => invoke(...args), name).toThrow();
    error = await (async () => invoke(...args))().catch((reason) => reason);
  }
  expect(error, name).toBeInstanceOf(TypeError);
  expect((error as Error).message, name).toMatch(new RegExp(`^too many arguments for ${name}\\(\\); .* as ${name}\\(`));
  expect((error as Error).message).not.toContain(setting.token);
}

/** Checks each method that the report lists for `type`, and that `object` has. */
async function expectChecks(object: object, type: string): Promise<void> {
  const body = new RegExp(`^(?:export )?interface ${type}\\b.*\\n((?: {4}.*\\n)+)`, "m").exec(report)?.[1] ?? "";
  const members = [...body.matchAll(/^ {4}(?:readonly )?(\w+)/gm)];
  const methods = members.filter(([, name = ""]) => typeof Reflect.get(object, name) === "function");
  expect(methods.length, type).toBeGreaterThan(0);
  for (const { 1: name = "", index } of methods) {
    const declaration =
      name === "stop" ? "stop(options: object): void;" : body.slice(index).replace(/\(\((.*)\) \| undefined/, "($1");
    await expectRejection(name, declaration, (...args) => call(object, name, ...args));
  }
}

test.each(readdirSync("src/entries"))("every export of %s rejects an extra argument", async (file) => {
  const entry: Record<string, Method> = await import(`../../src/entries/${file.replace(".ts", "")}.ts`);
  for (const [name, exported] of Object.entries(entry)) {
    const start = new RegExp(`^export (?:function ${name}\\b|class ${name} [^]*?(?=constructor))`, "m").exec(report);
    const isClass = /^[A-Z]/.test(name);
    const declaration = report.slice((start?.index ?? 0) + (start?.[0].length ?? 0));
    await expectRejection(name, declaration, (...args) =>
      isClass ? Reflect.construct(exported, ["CLOSED", "closed", ...args.slice(2)]) : exported(...args),
    );
  }
});

const clients = {
  plain: (brokers: readonly string[]) => main.connect({ brokers, onEvent() {} }),
  traced: (brokers: readonly string[]) => main.connect({ brokers, onEvent() {}, telemetry: openTelemetry(otelApi) }),
  worker: (brokers: readonly string[]) =>
    connectShared({ brokers, onEvent() {} }, fullBuild(nodeTransports), () => () => true),
};

async function setUp(kind: keyof typeof clients = "plain") {
  const { broker, admin } = await createFixture();
  const danube = clients[kind](broker.urls);
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  const producer = await danube.createProducer({ topic, dispatch: "reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "billing" });
  return { broker, admin, danube, producer, subscription };
}

type Fixture = Awaited<ReturnType<typeof setUp>>;
type Objects = Record<string, (fixture: Fixture) => object | Promise<object>>;

/** Returns the arguments of a handler's call. */
async function handled({ producer, subscription }: Fixture): Promise<Parameters<main.Handler<Uint8Array>>> {
  const { promise, resolve } = Promise.withResolvers<Parameters<main.Handler<Uint8Array>>>();
  await producer.send("order");
  await subscription.run((...args) => resolve(args), { limit: 1 });
  return promise;
}

/** By the name of their type in the reports. These objects differ between the kinds of client. */
const clientObjects: Objects = {
  Danube: ({ danube }) => danube,
  Schemas: ({ danube }) => danube.schemas,
  Producer: ({ producer }) => producer,
  LazyProducer: ({ danube }) => main.lazyProducer(danube, { topic }),
  Subscription: ({ subscription }) => subscription,
  Requester: ({ danube }) => danube.createRequester({ topic }),
  Message: async (fixture) => (await handled(fixture))[0],
  HandlerContext: async (fixture) => (await handled(fixture))[1],
};

const otherObjects: Objects = {
  Admin: ({ admin }) => admin,
  AdminBindings: ({ admin }) => admin.bindings,
  AdminBrokers: ({ admin }) => admin.brokers,
  AdminNamespaces: ({ admin }) => admin.namespaces,
  AdminRoles: ({ admin }) => admin.roles,
  AdminSubscriptions: ({ admin }) => admin.subscriptions,
  AdminTokens: ({ admin }) => admin.tokens,
  AdminTopics: ({ admin }) => admin.topics,
  async PeekedMessage({ admin, producer }) {
    await producer.send("order");
    return (await admin.topics.peek(topic))[0] as object;
  },
  async Contents({ danube, subscription }) {
    void subscription.run((message) => message.reply("done"), { limit: 1 });
    return (await danube.createRequester({ topic })).request("order");
  },
  EmbeddedBroker: ({ broker }) => broker,
  async Reader({ broker }) {
    const reader = await openReader({ brokers: broker.urls }, topic);
    onTestFinished(reader.close);
    return reader;
  },
  OpenTelemetry: () => openTelemetry(otelApi),
  Telemetry: () => openTelemetry(otelApi),
};

describe.each(["plain", "traced", "worker"] as const)("a %s client", (kind) => {
  test.each(Object.entries(clientObjects))("rejects an extra argument in every method of %s", async (type, create) =>
    expectChecks(await create(await setUp(kind)), type),
  );

  test("keeps the lengths by which libraries memoize and curry", async () => {
    const { danube, producer } = await setUp(kind);
    expect([danube.createProducer, danube.subscribe, producer.send].map(({ length }) => length)).toEqual([1, 1, 2]);
  });

  test("keeps the length of a lazy producer's send", async () => {
    expect(main.lazyProducer((await setUp(kind)).danube, { topic }).send).toHaveLength(2);
  });

  test("accepts what callbacks receive", async () => {
    const { danube, producer, subscription } = await setUp(kind);
    const producers = await Promise.all([{ topic }, { topic }].map(danube.createProducer));
    expect(producers).toMatchObject([{ topic }, { topic }]);
    await producer.send("order").then(producer.flush);
    await call(producer, "send", "order", undefined, undefined);
    await subscription
      .run((message) => Promise.resolve({ rows: 1 }).then(message.ack), { limit: 2 })
      .then(subscription.flush);
    expect(subscription.status()).toMatchObject({ received: 2, partitions: [{ unacknowledged: 0 }] });

    const server = Object.assign(new EventEmitter(), { stop() {} });
    server.on("exit", subscription.stop).on("SIGTERM", subscription.stop.bind(subscription));
    server.emit("exit", 0);
    server.emit("SIGTERM", "SIGTERM", 15);
    expect(await subscription.run(() => {}).finally(subscription.close)).toMatchObject({ reason: "stopped" });
  });
});

test.each(Object.entries(otherObjects))("rejects an extra argument in every method of %s", async (type, create) =>
  expectChecks(await create(await setUp()), type),
);

test.each<[string, object]>([
  ["Message", createTestMessage()],
  ["HandlerContext", createTestContext()],
  ...[
    ...[main.bytes, main.text, main.int64, main.double, main.json].map((create) => create("s")),
    main.json("s", { schema: { type: "object" } }),
    main.json("s", { schema: z.object({}) }),
    avro("s", { schema: '"string"' }),
    protobuf("s", EmptySchema),
    main.defineTopic({ topic }).producer.schema,
  ].map((schema): [string, object] => ["Schema", schema]),
])("rejects an extra argument in every method of a %s without a broker (row %#)", (type, object) =>
  expectChecks(object, type),
);

test("has an object for every public type with methods", () => {
  const implementedElsewhere = [
    ...["CacheStore", "InstrumentedClient", "ProducerCache"],
    ...["Meter", "ObservableInstrument", "Span", "Tracer"],
  ];
  const covered = [...Object.keys({ ...clientObjects, ...otherObjects }), "Schema", ...implementedElsewhere];
  const types = [...report.matchAll(/^export interface (\w+).*\n((?: {4}.*\n)+)/gm)]
    .filter(([, , body = ""]) => /^ {4}(\w+\??[<(]|readonly \w+\??: (<.*>)?\(+(\)|\w+\??:))/m.test(body))
    .map(([, name = ""]) => name);
  expect(types).toEqual(expect.arrayContaining(["Danube", "Message", "Schema"]));
  expect(types.filter((type) => !covered.includes(type))).toEqual([]);
});

test("every class and method of the NestJS package rejects an extra argument", async () => {
  const { broker } = await createFixture();
  const options = { brokers: broker.urls, onEvent() {} };
  const serverOptions = { ...options, subscription: "billing" };
  expect(() => new DanubeClient(options, setting)).toThrow("too many arguments for DanubeClient()");
  expect(() => new DanubeServer(serverOptions, setting)).toThrow("too many arguments for DanubeServer()");
  expect(() => new DanubeRecord(1, {}, setting)).toThrow("too many arguments for DanubeRecord()");

  const client = new DanubeClient(options);
  const server = new DanubeServer(serverOptions);
  const context = new DanubeContext([createTestMessage(), createTestContext(), "orders"]);
  const calledByNest = ["constructor", "addHandler", "dispatchEvent", "publish"];
  for (const object of [client, server, context]) {
    const names = Object.getOwnPropertyNames(Object.getPrototypeOf(object));
    for (const name of names.filter((name) => typeof object[name] === "function" && !calledByNest.includes(name))) {
      await expect(async () => call(object, name, undefined, undefined, setting)).rejects.toThrow(`for ${name}()`);
    }
  }
  expect(() => client.emit("orders", 1, { key: "k" })).toThrow("emit(pattern, new DanubeRecord(data, options))");
  // Nest uses `close` as a shutdown hook.
  await Promise.all([client.close("SIGTERM"), server.close("SIGTERM")]);
});

test("connect() and connectAdmin() show where the options and the port go", async () => {
  const { broker } = await createFixture();
  const { hostname, host, port } = new URL(broker.adminUrl);
  expect(() => (main.connect as Method)(host, { tls: {}, ...setting })).toThrow(
    'too many arguments for connect(); received 2; call it as connect({ brokers: "host:port", ...options })',
  );
  expect(() => (main.connect as Method)(hostname, Number(port))).toThrow("host:port");
  expect(() => (connectAdmin as Method)(hostname, Number(port))).toThrow('connectAdmin({ url: "host:port"');
});

test("rejects a setting of any type", async () => {
  const { admin, producer, subscription } = await setUp();
  for (const value of [5_000, true, "latin1", () => {}, [topic], AbortSignal.abort(), z.object({}), { force: true }]) {
    await expect(call(producer, "flush", value)).rejects.toThrow("too many arguments");
    await expect(call(admin.topics, "delete", topic, value)).rejects.toThrow("too many arguments");
  }
  expect(() => call(subscription, "stop", 5_000)).toThrow("stop({ timeoutMs })");
  expect(() => (main.isDanubeError as Method)(new Error("failed"), "TIMEOUT")).toThrow("too many arguments");
  // These only resemble the arguments of a callback.
  await expect(call(admin.topics, "describe", topic, 0, ["other"])).rejects.toThrow("too many arguments");
  await expect(call(admin.topics, "describe", topic, "key", new Map())).rejects.toThrow("too many arguments");
  await expect((admin.topics.describe as Method)(topic, 0, setting)).rejects.toThrow("too many arguments");
  await expect((admin.topics.describe as Method)(topic, setting)).rejects.toThrow("too many arguments");
  const { flush } = producer;
  await expect((flush as Method)({ timeoutMs: 5_000 })).rejects.toThrow("too many arguments");
  expect(await admin.subscriptions.list(topic)).toEqual(["billing"]);
});

test("accepts the keys, collections, events and contexts that callbacks receive", async () => {
  const { admin, producer } = await setUp();
  const { list, exists } = admin.subscriptions;
  const lists: unknown[] = [
    ...[topic].map(list),
    ...[topic].map(list.bind(admin.subscriptions)),
    ...Array.from([topic], list),
    ...(await Readable.from([topic]).map(list).toArray()),
    call(admin.subscriptions, "list", topic, undefined, null),
  ];
  new Map([["orders", topic]]).forEach((...args) => void lists.push(call(admin.subscriptions, "list", ...args)));
  expect(await Promise.all(lists)).toEqual(Array(6).fill(["billing"]));
  expect(await Promise.all(["billing"].map(exists.bind(undefined, topic)))).toEqual([true]);

  for (const event of [new Event("abort"), new Error("failed")]) {
    await call(producer, "flush", event);
  }
  await Promise.resolve({}).then(producer.flush);
  await Promise.resolve({ signal: undefined }).then(producer.flush);
  const definitions = { orders: { topic } };
  expect((main.defineTopic as Method)(definitions.orders, "orders", definitions)).toHaveProperty("producer");

  const { encode, decode } = main.text("s");
  expect(
    z
      .string()
      .transform(encode)
      .transform(decode as (bytes: Uint8Array) => string)
      .parse("order"),
  ).toBe("order");
});

test("a checked method keeps its name, and stays recognizable as async", async () => {
  const { admin } = await setUp();
  expect(admin.topics.describe.name).toBe("describe");
  expect(Object.prototype.toString.call(admin.topics.describe)).toBe("[object AsyncFunction]");
});

test("two bytes() schemas with the same arguments are equal", () => {
  expect(main.bytes("s")).toEqual(main.bytes("s"));
});
