import { inspect } from "node:util";
import { type ConnectOptions, type Danube, json, text } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { protobuf } from "@danube-messaging/client/protobuf";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { connect } from "./connect.ts";
import { type FakeResponse, type RawServer, type ReceivedCall, served, startRawServer } from "./raw-servers.ts";

// Passes distinctive secrets (canaries) through many failures, and searches the output of each test for them.

const token = "eyJhbGciOiJIUzI1NiJ9.Y2FuYXJ5LXRva2VuLXRoYXQtc2luZ3M.C4n4rySignature-0123456789";
const canaries = {
  token,
  password: "canaryPassword",
  payload: "canary payload 4fe1",
  number: 4111222233334444,
  attribute: "canary attribute 9b7d",
  key: "canary key 77aa",
};
const topic = "/default/secrets";

/** Serializes everything reachable from a value, including hidden properties and decoded base64. */
function dumpDeep(value: unknown, seen = new Set<unknown>()): string {
  if (typeof value === "string") {
    const decoded = value.split(/[^\w+/-]+/).map((word) => Buffer.from(word, "base64").toString("latin1"));
    return [value, ...decoded].join("\n");
  }
  if (value instanceof Uint8Array) {
    return Buffer.from(value).toString("latin1");
  }
  if (typeof value !== "object" || value === null || seen.has(value)) {
    return String(value);
  }
  seen.add(value);
  const elements = Symbol.iterator in value ? [...(value as Iterable<unknown>)] : [];
  const properties = Reflect.ownKeys(value).map((name) => [
    name.toString(),
    (value as Record<PropertyKey, unknown>)[name],
  ]);
  return [inspect(value, { depth: 20, showHidden: true }), ...properties.flat(), ...elements]
    .map((value) => dumpDeep(value, seen))
    .join("\n");
}

/** The output of the current test, with its source. */
const found: { location: string; text: string }[] = [];
const record = (location: string, value: unknown) => {
  found.push({ location, text: `${dumpDeep(value)}\n${JSON.stringify(value)}` });
};

const servers: RawServer[] = [];
beforeAll(() => {
  for (const method of ["log", "info", "warn", "error", "debug"] as const) {
    vi.spyOn(console, method).mockImplementation((...args) => record(`console.${method}`, args));
  }
});
afterEach(() => {
  const output = found.splice(0);
  expect(output.length).toBeGreaterThan(0);
  const leaks = output.flatMap(({ location, text }) =>
    Object.entries(canaries)
      .filter(([, secret]) => text.includes(String(secret)))
      .map(([name]) => `${name} in ${location}`),
  );
  expect([...new Set(leaks)], "secrets in errors, status() or console output").toEqual([]);
});
afterAll(() => {
  vi.restoreAllMocks();
  servers.forEach((server) => void server.close());
});

/** Starts a broker that handles `rpc` (or every call, for "*") with `respond`, and other calls normally. */
async function serve(rpc: string, respond: (call: ReceivedCall) => FakeResponse | undefined): Promise<string> {
  const server = await startRawServer((call) => (call.rpc === rpc || rpc === "*" ? respond(call) : served(call)));
  servers.push(server);
  return `http://127.0.0.1:${server.port}`;
}

/** Long timeouts for calls that fail immediately, so that a slow machine cannot cause a TIMEOUT. */
const longTimeouts = { attemptTimeoutMs: 20_000, createTimeoutMs: 20_000, sendTimeoutMs: 20_000 };

/** Runs `operation` on a client that logs to the console, records its errors and status, and returns the error codes. */
async function use(label: string, options: ConnectOptions, operation = sendOne): Promise<string[]> {
  const codes: string[] = [];
  const danube = connect({ token, attemptTimeoutMs: 300, createTimeoutMs: 800, sendTimeoutMs: 800, ...options });
  const fails = async (step: string, promise: Promise<unknown>) => {
    const error = await promise.then(
      () => ({ code: "none" }),
      (reason: unknown) => reason,
    );
    record(`${label}: ${step}`, error);
    codes.push((error as { code?: string }).code ?? (error as Error).name);
  };
  await fails("ready", danube.ready());
  await fails("work", operation(danube));
  record(`${label}: status`, danube.status());
  await danube.close({ timeoutMs: 0 });
  await fails("closed", operation(danube));
  record(`${label}: status when closed`, danube.status());
  return codes;
}

async function sendOne(danube: Danube): Promise<unknown> {
  const { payload, attribute, key } = canaries;
  const { send } = await danube.createProducer({ topic, access: "exclusive" });
  return send(payload, { attributes: { a: attribute }, key });
}

/** Echoes the authorization header everywhere. If `detailed`, also in the status details, which take precedence. */
function echo({ header }: ReceivedCall, status: number, detailed: boolean): FakeResponse {
  const authorization = String(header.authorization);
  const message = `who is ${authorization}? ${authorization} is nobody`;
  // A code and a string: valid both as google.rpc.Status and as the ErrorMessage of older brokers.
  const bin = Buffer.from(
    `\x08${String.fromCharCode(status)}\x12${String.fromCharCode(authorization.length)}${authorization}`,
  );
  const trailer = { "x-heard": authorization, "error-message-bin": bin.toString("base64") };
  return {
    status,
    statusMessage: message,
    header: { "x-heard": authorization, "x-heard-bin": bin.toString("base64") },
    trailer: detailed ? { ...trailer, "grpc-status-details-bin": bin.toString("base64") } : trailer,
  };
}

test("redacts a token that the broker echoes in status messages, headers and trailers", async () => {
  for (const [i, status] of [3, 5, 7, 13, 14, 16].entries()) {
    for (const [j, rpc] of ["HealthCheck", "TopicLookup", "CreateProducer", "SendMessage"].entries()) {
      const brokers = await serve(rpc, (call) => echo(call, status, (i + j) % 2 === 0));
      await use(`${rpc} echoes with ${status}`, { brokers });
    }
  }
  expect(found.filter(({ text }) => text.includes("who is Bearer [secret]?")).length).toBeGreaterThan(10);
  expect(found.length).toBeGreaterThan(100);
  expect(servers.flatMap(({ calls }) => calls).map(({ header }) => header.authorization)).toContain(`Bearer ${token}`);
  expect(found.some(({ location }) => location.startsWith("console."))).toBe(true);
});

test("handles malformed responses that contain the token", async () => {
  const badResponses: Record<string, (call: ReceivedCall) => FakeResponse> = {
    "HTTP 403": ({ header }) => ({
      by(stream) {
        stream.respond({
          ":status": 403,
          "x-heard": header.authorization,
          "content-type": `text/${header.authorization}`,
        });
        stream.end(`<h1>${header.authorization}</h1>`);
      },
    }),
    "a content type": ({ header }) => ({
      by(stream) {
        stream.respond({ ":status": 200, "content-type": `text/html; for=${header.authorization}` });
        stream.end("hello");
      },
    }),
    "an encoding": ({ header }) => ({
      by(stream) {
        stream.respond({ ":status": 200, "content-type": "application/grpc", "grpc-encoding": token });
        stream.end(String(header.authorization));
      },
    }),
    "a GOAWAY frame": ({ header }) => ({
      by(stream) {
        stream.session?.goaway(11, 0, Buffer.from(String(header.authorization)));
        stream.close(2);
        setTimeout(() => stream.session?.destroy(), 20);
      },
    }),
    "a malformed grpc-message": ({ header }) => ({
      by(stream) {
        stream.respond({
          ":status": 200,
          "content-type": "application/grpc",
          "grpc-status": "13",
          "grpc-message": `%zz ${header.authorization}`,
        });
        stream.end();
      },
    }),
    "an invalid grpc-status": ({ header }) => ({
      by(stream) {
        stream.respond({
          ":status": 200,
          "content-type": "application/grpc",
          "grpc-status": String(header.authorization),
        });
        stream.end();
      },
    }),
  };
  for (const [label, respond] of Object.entries(badResponses)) {
    for (const rpc of ["*", "SendMessage"]) {
      const codes = await use(`${label} for ${rpc}`, { brokers: await serve(rpc, respond) });
      expect(codes.at(-1)).toBe("CLOSED");
    }
  }
});

test("reports connection failures as TIMEOUT or UNAVAILABLE", async () => {
  expect(await use("silence", { brokers: await serve("*", () => undefined) })).toContain("TIMEOUT");
  expect(await use("silent sends", { brokers: await serve("SendMessage", () => undefined) })).toContain("TIMEOUT");
  expect(await use("nobody", { brokers: `http://127.0.0.1:${await refusingPort()}` })).toContain("UNAVAILABLE");
  const calls = { by: (stream: { close(code: number): void }) => stream.close(2) };
  expect(await use("reset", { brokers: await serve("SendMessage", () => calls) })).toContain("TIMEOUT");
});

test("rejects invalid messages without revealing their contents", async () => {
  const brokers = await serve("none", served);
  const { payload, number, attribute, key } = canaries;
  let topics = 0;
  const sends = (schema: unknown, value: unknown, options?: object) => async (danube: Danube) => {
    const producer = await danube.createProducer({ topic: `${topic}-${++topics}`, schema } as never);
    return producer.send(value as never, options);
  };
  const order = {
    type: "object",
    properties: { a: { type: "number", maximum: 5, multipleOf: 2 }, b: { enum: ["x"] }, c: { pattern: "^x" } },
  };
  const record = {
    type: "record",
    name: "R",
    fields: [
      { name: "a", type: "int" },
      { name: "b", type: { type: "enum", name: "E", symbols: ["X"] } },
    ],
  };
  const local = await import("@danube-messaging/client/testing");
  const broker = await local.startBroker();
  const real = { brokers: broker.urls, token: undefined };
  const cases: Record<string, [string, ReturnType<typeof sends>, ConnectOptions?]> = {
    "an invalid payload": ["TypeError", sends(undefined, number)],
    "an invalid key": ["TypeError", sends(undefined, payload, { key: number })],
    "an invalid attribute": ["TypeError", sends(undefined, payload, { attributes: { a: number } })],
    "a lone surrogate": [
      "TypeError",
      sends(undefined, `${payload}\ud800`, { attributes: { a: `${attribute}\ud800` }, key: `${key}\ud800` }),
    ],
    "an encoder that returns a string": ["TypeError", sends({ encode: () => payload }, payload)],
    "a number for a text schema": ["TypeError", sends(text("t"), number), real],
    "a JSON value": [
      "SCHEMA_REJECTED",
      sends(json("j", { schema: order }), { a: number, b: payload, c: payload }),
      real,
    ],
    "an Avro value": [
      "SCHEMA_REJECTED",
      sends(avro("a", { schema: record, encoding: "datum" }), { a: number, b: payload }),
      real,
    ],
    "an Avro text": ["SCHEMA_REJECTED", sends(avro("a2", { schema: record }), { a: 1, b: payload }), real],
    "a Protobuf value": ["TypeError", sends(protobuf("p", StreamMessageSchema), { requestId: payload }), real],
    "a Protobuf number": [
      "SCHEMA_REJECTED",
      sends(protobuf("p", StreamMessageSchema), { schemaVersion: number }),
      real,
    ],
    "an oversized payload": ["MESSAGE_TOO_LARGE", sends(undefined, payload.repeat(300_000))],
  };
  for (const [label, [code, operation, options = { brokers }]] of Object.entries(cases)) {
    expect([label, (await use(label, { ...longTimeouts, ...options }, operation))[1]]).toEqual([label, code]);
  }
  const silent = { ...longTimeouts, brokers: await serve("SendMessage", () => undefined) };
  const full = await use("a full queue", silent, async (danube) => {
    const { send } = await danube.createProducer({ topic, maxQueuedMessages: 1 });
    send(payload).catch(() => {});
    return send(payload);
  });
  expect(full).toContain("QUEUE_FULL");
  await broker.close();
});

test.each([
  `JSON Schema validation failed: "${canaries.payload}" is not of type "integer"`,
  `invalid number '${canaries.payload}'`,
])("reports SCHEMA_REJECTED when the broker's validation error quotes the payload (%#)", async (reason) => {
  const brokers = await serve("SendMessage", () => ({
    status: 3,
    statusMessage: `schema validation failed: ${reason}`,
  }));
  expect(await use("quoted", { ...longTimeouts, brokers })).toContain("SCHEMA_REJECTED");
});

test("rejects invalid credentials and URLs without revealing secrets", async () => {
  const brokers = await serve("none", served);
  const { password } = canaries;
  const connectError = (options: object) => {
    try {
      connect(options as ConnectOptions);
      return "no error";
    } catch (error) {
      record(JSON.stringify(Object.keys(options)), error);
      return (error as Error).name;
    }
  };
  for (const options of [
    { brokers: `http://user:${password}@nobody.invalid:6650` },
    { brokers: `http://user:${password}@nobody.invalid:port` },
    { brokers: `http://user:${password}@:` },
    { brokers: `danube://${password}@host` },
    { brokers: `http://host?token=${token}` },
    { brokers: `http://host#${token}` },
    { brokers, token: `${token}\r\nx-admin: 1` },
    { brokers, token: 4111222233334444 },
    { brokers: "http://elsewhere.invalid", token },
  ]) {
    expect([options, connectError(options)]).toEqual([options, "TypeError"]);
  }
  for (const input of [
    `${token}\nx`,
    `${token} x`,
    { token },
    { token: `${token}\0`, expiresAtMs: 1 },
    4111222233334444,
  ]) {
    expect(await use("a token function", { ...longTimeouts, brokers, token: (() => input) as never })).toContain(
      "UNAUTHENTICATED",
    );
  }
});
