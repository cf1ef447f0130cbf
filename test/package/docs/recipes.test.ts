// Runs the recipes in docs/functions.md against the embedded broker. The handlers for Next.js, SvelteKit and Lambda
// are called directly, because installing those frameworks takes minutes.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, onTestFinished, test } from "vitest";
import { commandOf, type Runtime, runOn } from "../../../scripts/runtimes.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { recipesPage } from "../../support/doc-blocks.ts";
import { freePort, startProgram } from "../../support/external-programs.ts";
import { startReaderBroker } from "./reader-broker.ts";
import { expectReadmeToWork, readme } from "./readme.ts";
import { runPage } from "./run-page.ts";

/** Inside the package, so that the recipes can import it by name. */
const scratch = resolve(".test-results/recipes");
const topic = "/default/feedback";
/** A text, and bytes that are not valid UTF-8. */
const bodies = [[...Buffer.from("first")], [0, 255, 200]];
/** `size` pads the body. The last one can never be published. */
const requests: { method: string; bytes?: number[]; size?: number }[] = [
  { method: "GET" },
  ...bodies.map((bytes) => ({ method: "POST", bytes })),
  { method: "POST", bytes: [1], size: 5_000_000 },
];

/** Serves a recipe, makes each of `requests`, and returns the HTTP status codes. */
type Recipe = (folder: string, brokerUrl: string) => Promise<number[]>;

/** Saves the files of one section in a folder of their own, so that a recipe cannot depend on another. */
function copyRecipe(heading: string): string {
  const folder = join(scratch, heading.replaceAll(/\W/g, "-"));
  const sections = readFileSync(recipesPage, "utf8").split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  rmSync(folder, { recursive: true, force: true });
  for (const [, file = "", code = ""] of section.matchAll(/^```\w+\n\/\/ (\S+)\n(.*?)^```$/gms)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), code);
  }
  return folder;
}

async function requestAll(url: string | URL): Promise<number[]> {
  const statuses: number[] = [];
  for (const { method, bytes, size } of requests) {
    statuses.push(
      (await fetch(url, { method, body: bytes ? Buffer.concat([Buffer.from(bytes)], size) : null })).status,
    );
  }
  return statuses;
}

/** Evaluates `status` for each request, with the exports of `file` as `route`. The process must exit by itself. */
function requestRecipe(file: string, status: string): Recipe {
  return async (folder, brokerUrl) => {
    const contents = `import * as route from "./${file}";
      console.error = () => {};
      for (const { method, bytes, size } of ${JSON.stringify(requests)}) {
        const body = bytes && Buffer.concat([Buffer.from(bytes)], size);
        const request = new Request("http://localhost/feedback", { method, body });
        console.log(${status});
      }`;
    const outfile = join(folder, `${file}.bundle.mjs`);
    await build({
      stdin: { contents, resolveDir: folder },
      bundle: true,
      format: "esm",
      packages: "external",
      outfile,
    });
    const { code, output } = await runOn("node", [outfile], { env: { DANUBE_URL: brokerUrl }, timeoutMs: 20_000 });
    expect(code, output).toBe(0);
    return output.trim().split("\n").map(Number);
  };
}

function serving(runtime: Runtime, file: string): Recipe {
  return async (folder, brokerUrl) => {
    const port = await freePort();
    const settings = [`DANUBE_URL=${brokerUrl}`, `PORT=${port}`, `DENO_SERVE_ADDRESS=tcp:127.0.0.1:${port}`];
    const server = await startProgram("env", [...settings, ...commandOf(runtime), join(folder, file)], port);
    onTestFinished(() => server.end());
    return requestAll(`http://127.0.0.1:${port}`);
  };
}

async function worker(folder: string, brokerUrl: string): Promise<number[]> {
  const { outputFiles } = await build({
    entryPoints: [join(folder, "src/index.ts")],
    bundle: true,
    format: "esm",
    conditions: ["workerd"],
    external: ["cloudflare:*"],
    write: false,
  });
  const miniflare = new Miniflare(
    convertV4MiniflareOptions({
      modules: true,
      script: outputFiles[0]?.text ?? "",
      compatibilityDate: "2026-07-01",
      bindings: { DANUBE_URL: brokerUrl },
      cf: false,
    }),
  );
  onTestFinished(() => miniflare.dispose());
  return requestAll(await miniflare.ready);
}

const lambdaEvent = `{
  requestContext: { http: { method } },
  isBase64Encoded: body?.includes(255),
  body: body?.toString(body.includes(255) ? "base64" : "utf8"),
}`;
const lambdaContext = "{ getRemainingTimeInMillis: () => 15_000 }";

const recipes: Record<string, Recipe> = {
  "Next.js": requestRecipe("app/feedback/route.ts", "(await route[method]?.(request))?.status ?? 405"),
  SvelteKit: requestRecipe("src/routes/feedback/+server.ts", "(await route[method]?.({ request }))?.status ?? 405"),
  "Cloudflare Workers": worker,
  "Deno.serve": serving("deno", "main.ts"),
  Bun: serving("bun", "server.ts"),
  "AWS Lambda": requestRecipe("index.mjs", `(await route.handler(${lambdaEvent}, ${lambdaContext})).statusCode`),
};

for (const [name, recipe] of Object.entries(recipes)) {
  test(`the ${name} recipe publishes each POST body with one producer, on the README's broker`, async () => {
    await using broker = await startReaderBroker();
    await runPage(broker, readme);
    const producersBefore = broker.calls("CreateProducer");
    expect(await recipe(copyRecipe(name), broker.urls[0] as string)).toEqual([405, 202, 202, 413]);
    const producers = broker.calls("CreateProducer") - producersBefore;
    await expectReadmeToWork(broker);

    // One call creates the topic, and one registers the producer that both messages share.
    expect(producers).toBe(2);
    await broker.expectNothingLost();
    expect(broker.messages(topic).map(({ payload }) => [...payload])).toEqual(bodies);
    // The recipes share their topic, so all must create it with this layout.
    expect(broker.topics()).toContainEqual(expect.objectContaining({ topic, dispatch: "reliable" }));
  });
}

test.each([
  ["deno", "SIGTERM", "Deno.serve", "main.ts"],
  ["deno", "SIGINT", "Deno.serve", "main.ts"],
  ["bun", "SIGTERM", "Bun", "server.ts"],
  ["bun", "SIGINT", "Bun", "server.ts"],
] as const)("the %s recipe finishes an active request after %s, and exits", async (runtime, signal, heading, file) => {
  await using broker = await startBroker();
  const port = await freePort();
  const [command, ...flags] = commandOf(runtime);
  const env = { DANUBE_URL: broker.urls[0], PORT: String(port), DENO_SERVE_ADDRESS: `tcp:127.0.0.1:${port}` };
  const server = spawn(command, [...flags, join(copyRecipe(heading), file)], { env: { ...process.env, ...env } });
  onTestFinished(() => void server.kill("SIGKILL"));
  const exited = once(server, "exit");
  const post = () => fetch(`http://127.0.0.1:${port}`, { method: "POST", body: "x" }).then(({ status }) => status);
  await expect.poll(post, { timeout: 30_000 }).toBe(202);

  broker.fault({ rpc: "SendMessage", delayMs: 1_000 });
  const active = post();
  await expect.poll(() => broker.calls("SendMessage"), { timeout: 30_000 }).toBe(2);
  server.kill(signal);
  expect([await active, await exited]).toEqual([202, [0, null]]);
});
