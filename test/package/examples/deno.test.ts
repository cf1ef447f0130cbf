import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { run } from "../../../scripts/run.ts";
import { numberedTexts, take, textsOf } from "../../support/collect.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { type Brokers, readFrom, startBrokers } from "./brokers.ts";

// Tests examples/deno with only the permissions that it documents.

const lines = ["first", "", "drei ✓", ...Array.from({ length: 200 }, (_, i) => `line ${i}`), "without an end"];
const folder = mkdtempSync(join(tmpdir(), "danube-lines-"));
const file = join(folder, "app.log");
let brokers: Brokers;

beforeAll(async () => {
  writeFileSync(file, lines.join("\n"));
  brokers = await startBrokers();
});

afterAll(async () => {
  rmSync(folder, { recursive: true });
  await brokers.close();
});

function publish(
  topic: string,
  inputMode: "file" | "standard input",
  net = brokers.urls.map((url) => new URL(url).host),
) {
  const permissions = [
    `--allow-net=${net}`,
    "--allow-env=DANUBE_URL",
    ...(inputMode === "file" ? [`--allow-read=${file}`] : []),
  ];
  const deno = ["deno", "run", "--no-prompt", ...permissions, "examples/deno/publish.ts", topic];
  const shell = inputMode === "file" ? '"$@"' : `"$@" < ${file}`;
  const args = ["-c", shell, "sh", ...deno, ...(inputMode === "file" ? [file] : [])];
  return run("sh", args, { env: { DANUBE_URL: brokers.urls.join(",") }, timeoutMs: 60_000 });
}

test.each(["file", "standard input"] as const)(
  "publishes each line from %s as one message, in order",
  async (inputMode) => {
    const topic = `/default/lines-of-${inputMode.replace(" ", "-")}`;
    await using reader = await readFrom(brokers, topic, [{ name: "index" }]);
    const finished = await publish(topic, inputMode);
    expect(finished).toEqual({ code: 0, output: `${lines.length} lines in ${topic}\n` });
    expect((await reader.take(lines.length)).map(({ text }) => text)).toEqual(lines);
  },
);

test("keeps the lines of a new topic for a consumer that starts later", async () => {
  const topic = "/default/unread-lines";
  expect((await publish(topic, "file")).code).toBe(0);
  await using danube = connect({ brokers: [...brokers.urls] });
  expect(textsOf(await take(await danube.subscribe({ topic, subscription: "index" }), lines.length))).toEqual(lines);
});

test("publishes a long file in order", async () => {
  const topic = "/default/many-lines";
  const longFile = join(folder, "long.log");
  const sent = numberedTexts(600);
  writeFileSync(longFile, sent.join("\n"));
  await using broker = await startBroker();
  await using danube = connect({ brokers: broker.urls });
  const index = await danube.subscribe({ topic, subscription: "index", create: { dispatch: "reliable" } });
  const received: string[] = [];
  void index.run(({ text }) => sleep(5).then(() => received.push(text())));

  const args = ["run", "--allow-net", "--allow-env", "--allow-read", "examples/deno/publish.ts", topic, longFile];
  const { code, output } = await run("deno", args, { env: { DANUBE_URL: broker.urls.join() }, timeoutMs: 60_000 });
  expect([code, output]).toEqual([0, expect.stringContaining("600 lines")]);
  await expect.poll(() => received, { timeout: 10_000 }).toEqual(sent);
});

test("reports the missing permission when network access is denied", async () => {
  const { code, output } = await publish("/default/not-allowed", "standard input", [
    `127.0.0.1:${await refusingPort()}`,
  ]);
  expect(code).toBe(1);
  expect(output).toMatch(/Requires net access to "127\.0\.0\.1:\d+", run again with the --allow-net flag/);
}, 20_000);
