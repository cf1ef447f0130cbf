import { generateKeyPairSync } from "node:crypto";
import { inspect } from "node:util";
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, test } from "vitest";
import { avro } from "../../src/entries/avro.ts";
import { json, type Message, type PayloadDecoder } from "../../src/entries/main.ts";
import { run } from "../support/command.ts";
import { createFixture } from "../support/fixture.ts";
import { folderWith } from "../support/folder.ts";

const topic = "/default/t";
const secret = "tulip-42";
const red = "\x1b[31m";
const malformed = `{"password":'${secret}'}`;
const hasControls = /[^\P{Cc}\n\t]|\u202e/u;

describe("the library", () => {
  type Handler = (message: Message<unknown>) => unknown;
  const readPayload: Handler = ({ payload }) => payload;

  async function outcomeOf(payload: string, schema: PayloadDecoder<unknown> | undefined, handler: Handler) {
    const { broker, danube } = await createFixture();
    await broker.createTopic(topic);
    const subscription = await danube.subscribe({ topic, subscription: "s", schema });
    await broker.publish(topic, payload);
    const error = await subscription.run(handler, { retries: 0 }).catch((error) => error);
    expect(error).toMatchObject({ code: "HANDLER_FAILED" });
    return { ...danube.status(), error };
  }

  test.each<[string, string, PayloadDecoder<unknown> | undefined, Handler]>([
    ["json()", malformed, json("s"), readPayload],
    ["message.json()", malformed, undefined, (message) => message.json()],
    ["Avro JSON decoding", malformed, avro("s", { schema: { type: "int" }, encoding: "json" }), readPayload],
    ["a Valibot type error", `"${secret}"`, json("s", { schema: v.number() }), readPayload],
    ["a Valibot action", `"${secret}"`, json("s", { schema: v.pipe(v.string(), v.email()) }), readPayload],
    ["an ArkType error", `"${secret}"`, json("s", { schema: type("string.email") }), readPayload],
  ])("%s does not leak the payload in events or error causes", async (_, payload, schema, handler) => {
    expect(inspect(await outcomeOf(payload, schema, handler), { depth: 9 })).not.toContain(secret);
  });

  test("omits the payload from the error's message when JSON.parse() throws in a handler", async () => {
    const { error } = await outcomeOf(malformed, undefined, ({ text }) => JSON.parse(text()));
    expect(error.message).toMatch(/SyntaxError: invalid JSON; to continue/);
  });

  test("strips control characters from a handler's error", async () => {
    const { error } = await outcomeOf(`${red}a\n\u202eb`, undefined, ({ text }) => Promise.reject(new Error(text())));
    expect(error.message).toMatch(/Error: {2}\[31ma b; to continue/);
  });
});

describe("the CLI", () => {
  const pem = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }) as string;
  const body = pem.split("\n")[1] as string;
  const produce = ["produce", topic, "-m", "x", "-b", "https://127.0.0.1:1"];

  test.each<[string, string[], Record<string, string>, string]>([
    ["--tls-key", [`--tls-key=${pem}`], {}, body],
    ["--tls-key without armor", [`--tls-key=${body}`], {}, body],
    ["--tls-cert", [`--tls-cert=${pem}`], {}, body],
    ["DANUBE_TLS_KEY in base64", [], { DANUBE_TLS_KEY: btoa(pem) }, btoa(pem).slice(40, 80)],
    ["an unknown option", [pem], {}, body],
  ])("does not print a private key that is passed as %s", async (_, args, environment, text) => {
    const { code, stderr } = await run([...produce, ...args], "", environment);
    expect([code, stderr]).toEqual([2, expect.not.stringContaining(text)]);
  });

  test("does not print the token when reporting a syntax error in contexts.toml", async () => {
    const folder = folderWith({ "contexts.toml": `[contexts.dev]\ntoken = "${secret}" oops\n` });
    const { code, stderr } = await run([...produce, "--context", "dev"], "", { DANUBE_CONFIG_DIR: folder });
    expect([code, stderr]).toEqual([2, expect.stringMatching(/line 2 of .* is not valid TOML/)]);
    expect(stderr).not.toContain(secret);
  });

  test("prints no control characters from names or payloads", async () => {
    const { broker, danube } = await createFixture();
    const subscription = `${red}a\u009b\u202eb`;
    await broker.createTopic(topic);
    await (await danube.subscribe({ topic, subscription, type: "shared" })).close();
    await broker.publish(topic, `${red}ERROR`);
    const cli = (...args: string[]) => run([...args, "-b", broker.adminUrl]);
    const results = await Promise.all([
      cli("subscriptions", "list", topic, "--json"),
      cli("subscriptions", "list", topic),
      cli("topics", "describe", topic),
      cli("consume", topic, "-s", subscription, "--count", "1", "--schema", "json"),
    ]);
    expect(JSON.parse(results[0].stdout)).toEqual([subscription]);
    expect(results.map(({ code }) => code)).toEqual([0, 0, 0, 1]);
    expect(results.map(({ stdout, stderr }) => stdout + stderr).join("")).not.toMatch(hasControls);
  });
});
