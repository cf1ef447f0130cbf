// Serves each Worker in examples/workers with the command from the README, against the embedded broker. Checks the
// HTTP responses and the messages that the broker received.
import { deepStrictEqual, match } from "node:assert/strict";
import { spawn } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import process from "node:process";
import { test } from "vitest";
import { environment } from "../../../scripts/run.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";

const folder = "examples/workers";

/** The requests and assertions for each example, given the URL that it prints. */
const examples: Record<string, (url: string, broker: EmbeddedBroker) => Promise<void>> = {
  async webhooks(url, broker) {
    const headers = { "content-type": "application/json", "x-github-event": "push" };
    for (const body of ['{"ref":"main"}', '{"ref":"next"}']) {
      const { status, answer } = await post(url, { headers, body });
      deepStrictEqual([status, answer["topic"]], [202, "/default/hooks"]);
      match(String(answer["id"]), /^[0-9a-f]{16}-1$/);
    }
    deepStrictEqual(
      broker
        .messages("/default/hooks")
        .map(({ text, key, attributes: { "user-agent": _, ...more } }) => [text, key, withoutGeneratedId(more)]),
      ['{"ref":"main"}', '{"ref":"next"}'].map((text) => [text, "github", headers]),
    );
    deepStrictEqual(
      broker.topics().map(({ dispatch, producers }) => [dispatch, producers.length]),
      [["reliable", 1]],
    );
    const tooLarge = await post(url, { body: new Uint8Array(5_000_000) });
    deepStrictEqual([tooLarge.status, tooLarge.answer["error"]], [413, "MESSAGE_TOO_LARGE"]);
    deepStrictEqual((await post(new URL("/elsewhere", url).href, {})).status, 404);
    deepStrictEqual((await fetch(url)).status, 405);
    broker.fault({ rpc: "SendMessage", code: 7, message: "not you" });
    const rejected = await post(url, { body: "x" });
    deepStrictEqual([rejected.status, rejected.answer["error"]], [500, "PERMISSION_DENIED"]);
  },
  async "durable-object"(url, broker) {
    for (let i = 1; i <= 3; i++) {
      deepStrictEqual(await post(url, { body: `said ${i}` }), {
        status: 202,
        answer: { room: "kitchen", sequence: i },
      });
    }
    deepStrictEqual(
      broker.messages("/default/rooms").map(({ text, key }) => [text, key]),
      [1, 2, 3].map((i) => [`said ${i}`, "kitchen"]),
    );
    deepStrictEqual((await post(new URL("/elsewhere", url).href, {})).status, 404);
    deepStrictEqual((await post(url, { body: new Uint8Array(5_000_000) })).status, 413);
  },
};

async function post(url: string, init: RequestInit) {
  const response = await fetch(url, { method: "POST", ...init });
  return { status: response.status, answer: (await response.json()) as Record<string, unknown> };
}

for (const [name, check] of Object.entries(examples)) {
  test(`${name}.ts publishes request bodies`, () => serve(name, check));
}

test("every example has a test and is listed in the README", () => {
  const files = globSync(`${folder}/*.ts`, { exclude: ["**/*.d.ts"] }).map((file) => basename(file, ".ts"));
  const readme = readFileSync(`${folder}/README.md`, "utf8");
  deepStrictEqual(files.sort(), [...Object.keys(examples), "serve"].sort());
  deepStrictEqual(
    files.filter((file) => !readme.includes(`(${file}.ts)`)),
    [],
  );
});

/** Serves an example until `check` has finished. */
async function serve(name: string, check: (url: string, broker: EmbeddedBroker) => Promise<void>): Promise<void> {
  await using broker = await startBroker({ tokens: ["valid-token"] });
  const env = { ...environment(), DANUBE_URL: broker.urls[0] as string, DANUBE_TOKEN: "valid-token", PORT: "0" };
  const child = spawn(process.execPath, [`${folder}/serve.ts`, name], { env, stdio: ["ignore", "pipe", "pipe"] });
  const timer = setTimeout(() => child.kill("SIGKILL"), 30_000);
  const ended = new Promise<number | null>((resolve) => child.once("close", resolve));
  let output = "";
  const url = new Promise<string>((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        output += chunk.toString();
        const address = /try: curl -i (\S+)/.exec(output)?.[1];
        if (address) {
          resolve(address);
        }
      });
    }
    void ended.then((code) => reject(new Error(`exited with code ${code}: ${output}`)));
  });
  try {
    await check(await url, broker);
  } finally {
    child.kill("SIGTERM");
    const code = await ended;
    clearTimeout(timer);
    // 143 is the exit code for SIGTERM. Miniflare stops workerd first.
    deepStrictEqual(code, 143);
  }
}
