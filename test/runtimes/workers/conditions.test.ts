import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startBroker } from "@danube-messaging/client/testing";
import { EdgeRuntime } from "edge-runtime";
import { build } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { type Runtime, runOn } from "../../../scripts/runtimes.ts";
import { pem } from "../../support/pem.ts";
import { serveWorker } from "./workerd.ts";

// A framework resolves the package with one set of export conditions, and an adapter may run the result elsewhere.

const topic = "/default/feedback";
const rounds = [1, 2, 3].map((round) => [1, 2, 3, 4, 5].map((request) => `${round}-${request}`));

type Host = Runtime | "workerd" | "edge-runtime";

/** Bundles a route whose modules are evaluated by its first request, as in Next.js. `main` can call `post`. */
async function bundleRoute(condition: string, url: string, main: string): Promise<string> {
  const contents = `
    let danube, feedback;
    async function post(body) {
      const { connect, lazyProducer } = await import("@danube-messaging/client");
      danube ??= connect({ brokers: "${url}", sendTimeoutMs: 20_000, onEvent() {} });
      feedback ??= lazyProducer(danube, { topic: "${topic}", dispatch: "reliable" });
      return feedback.send(body).then(() => "sent", ({ code, outcome, message }) => [code, outcome, message].join(" "));
    }
    async function postAll() {
      const results = [];
      for (const round of ${JSON.stringify(rounds)}) results.push(...(await Promise.all(round.map(post))));
      await danube.close();
      return JSON.stringify(results);
    }
    ${main}`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: "." },
    bundle: true,
    write: false,
    format: "esm",
    platform: "neutral",
    conditions: [condition],
    external: ["cloudflare:*", "node:*", ...builtinModules],
  });
  return outputFiles[0]?.text ?? "";
}

/** Returns the result of each request. The requests of a round overlap. */
async function postOn(host: Host, condition: string, url: string): Promise<string[]> {
  if (host === "workerd") {
    const main = "export default { fetch: async (request) => Response.json(await post(await request.json())) };";
    const worker = await serveWorker(await bundleRoute(condition, url, main), {
      compatibilityFlags: ["nodejs_compat"],
    });
    onTestFinished(worker.close);
    const results: string[] = [];
    for (const round of rounds) {
      results.push(...(await Promise.all(round.map((body) => worker.request<string>(body)))));
    }
    return results;
  }
  if (host === "edge-runtime") {
    return JSON.parse(await new EdgeRuntime().evaluate(await bundleRoute(condition, url, "postAll();")));
  }
  const folder = mkdtempSync(join(tmpdir(), "danube-route-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "route.mjs");
  writeFileSync(file, await bundleRoute(condition, url, "console.log(await postAll());"));
  const { code, output } = await runOn(host, [file]);
  expect(code, output).toBe(0);
  return JSON.parse(output);
}

const servers: Host[] = ["node", "deno", "bun"];
const pairs = (condition: string, hosts: Host[]) => hosts.map((host) => ({ condition, host }));

test.each([
  ...pairs("node", [...servers, "workerd"]),
  ...pairs("deno", ["deno"]),
  ...pairs("bun", ["bun"]),
  ...pairs("workerd", ["workerd"]),
  ...pairs("edge-light", [...servers, "workerd", "edge-runtime"]),
  ...pairs("browser", [...servers, "workerd", "edge-runtime"]),
])("a build for $condition publishes from overlapping requests on $host", async ({ condition, host }) => {
  await using broker = await startBroker({ web: true });
  // Keeps the requests overlapping on a fast machine.
  broker.fault({ rpc: "SendMessage", delayMs: 20, times: Number.POSITIVE_INFINITY });
  const url = ["edge-light", "browser"].includes(condition) ? broker.webUrl : broker.urls[0];
  expect(new Set(await postOn(host, condition, url as string))).toEqual(new Set(["sent"]));
  expect(
    broker
      .messages(topic)
      .map(({ text }) => text)
      .sort(),
  ).toEqual(rounds.flat());
});

// A dynamic import could report the remedy, but breaks mocks of the module and builds for older syntax.
test.each(servers)("a build for workerd does not load on %s, and the manual explains the error", async (host) => {
  await using broker = await startBroker();
  await expect(postOn(host, "workerd", broker.urls.join())).rejects.toThrow("cloudflare:");
  expect(readFileSync("docs/functions.md", "utf8")).toMatch(/ssr: \{ external[^#]*`cloudflare:`/);
});

test("a build for node rejects TLS on workerd, and reports the remedy", async () => {
  await using broker = await startBroker({ tls: { cert: pem("server.pem"), key: pem("server.key") } });
  const results = new Set(await postOn("workerd", "node", broker.urls.join()));
  expect([...results]).toEqual([expect.stringMatching(/^PROTOCOL not-sent .*serverExternalPackages/)]);
});
