import { cpSync, globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@danube-messaging/client";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { pack } from "../../../scripts/pack.ts";
import { take } from "../../support/collect.ts";
import { install, pinnedInstall, runOrThrow, startProgram } from "../../support/example-project.ts";
import { startBrokers } from "./brokers.ts";

// Installs, builds and runs packages/nestjs as a user would, with examples/nestjs and the README's examples.

const packages = [".", "./packages/nestjs"];
const manual = readFileSync("packages/nestjs/README.md", "utf8");
const [readme = "", ...examples] = [...manual.matchAll(/```typescript\n(.*?)```/gs)].map(([, code = ""]) => code);

beforeAll(() => runOrThrow("tsc", ["-p", "packages/nestjs"]), 300_000);

/** Adds a CommonJS application to a project. Each of the README's later examples is a class, followed by its calls. */
function addCommonJsApp(folder: string): void {
  const parts = examples.map((code) => code.split(/(?<=^}\n)/m));
  const source = readFileSync("test/package/examples/nestjs-app.cts", "utf8")
    .replace("// README classes", parts.map(([declaration]) => declaration).join(""))
    .replace("// README calls", parts.map(([, calls]) => calls).join(""))
    .replace("// README retries", /^ *retries: .*/m.exec(manual)?.[0] ?? "");
  writeFileSync(join(folder, "app.cts"), source);
}

/** Runs that application, checks what all NestJS versions have in common, and returns its report. */
async function runCommonJsApp(folder: string): Promise<unknown> {
  const app = startProgram(["dist/app.cjs"], {}, folder);
  expect(await app.ended, app.output).toEqual([0, null]);
  for (const line of [
    "shipping A1",
    "in stock: 12",
    "rejected: unknown item milk",
    "handler failed: filtered",
    "ada visited /tea { shop: 'north' }",
  ]) {
    expect(app.output).toContain(line);
  }
  const report = JSON.parse(/^report (.*)/m.exec(app.output)?.[1] ?? "");
  expect(report.deadLetters).toEqual({
    "/default/refunds": "Error: the amount must be positive",
    "/default/filtered": "Error: filtered",
    "/default/intercepted": "Error: only handler",
    "/default/joined": "Error: second handler",
    "/default/swallowed": "Error: behind an interceptor",
    "/default/logged": "Error: only logged",
    "/default/generator": expect.stringContaining("returned a generator"),
    "/default/last": expect.stringContaining("returned a generator"),
  });
  expect(report.unanswered).toEqual({ status: "error", message: "no answer" });
  expect(report.rethrown).toEqual({ status: "error", message: "Internal server error" });
  expect(report.delays).toEqual([5_000, 100, false]);
  return report;
}

/** Renames `rpc-proxy.js` in the installed Nest, as a later release may. */
function moveRpcProxy(folder: string): void {
  const nest = join(folder, "node_modules/@nestjs/microservices");
  renameSync(join(nest, "context/rpc-proxy.js"), join(nest, "context/moved.js"));
  for (const file of globSync(join(nest, "**/*.js"))) {
    writeFileSync(file, readFileSync(file, "utf8").replaceAll("/rpc-proxy.js", "/moved.js"));
  }
}

test("a CommonJS application works on NestJS 11", { timeout: 300_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "danube-nestjs-11-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  const example = JSON.parse(readFileSync("examples/nestjs/package.json", "utf8"));
  const dependencies = {
    "@nestjs/common": "11.2.12",
    "@nestjs/core": "11.2.12",
    "@nestjs/microservices": "11.2.12",
    "@types/node": example.devDependencies["@types/node"],
    "reflect-metadata": example.dependencies["reflect-metadata"],
    rxjs: example.dependencies.rxjs,
  };
  writeFileSync(join(folder, "package.json"), JSON.stringify({ dependencies }));
  const tarballs = await Promise.all(packages.map((source) => pack(folder, source)));
  await runOrThrow("npm", [...pinnedInstall, "--strict-peer-deps", ...tarballs], folder);
  cpSync("examples/nestjs/tsconfig.json", join(folder, "tsconfig.json"));
  writeFileSync(join(folder, "readme.ts"), readme);
  addCommonJsApp(folder);
  await runOrThrow("tsc", ["-p", folder]);
  expect(await runCommonJsApp(folder)).toMatchObject({ loggedRefunds: 0, innerSubscriptions: 1 });
});

// Both share one installation, which takes most of the time.
test("the example and a CommonJS application work on NestJS 12", { timeout: 300_000 }, async () => {
  const folder = await install("nestjs", packages);
  const brokers = await startBrokers();
  onTestFinished(brokers.close);
  const [url = ""] = brokers.urls;
  writeFileSync(join(folder, "readme.ts"), readme.replace("http://127.0.0.1:6650", url));
  addCommonJsApp(folder);
  await runOrThrow("npm", ["run", "build"], folder);
  expect(await runCommonJsApp(folder)).toMatchObject({ loggedRefunds: 4, innerSubscriptions: 0 });

  // Without Nest's private file, the transport loads, and still dead-letters every failed event.
  moveRpcProxy(folder);
  expect(await runCommonJsApp(folder)).toMatchObject({ innerSubscriptions: 1 });

  const first = startProgram(["dist/readme.js"], {}, folder);
  await first.prints("ordered 1");
  await first.prints("price 3");

  const application = startProgram(["dist/main.js"], { DANUBE_URL: url }, folder);
  await application.prints("waiting for orders");
  await using danube = connect(url);
  const request = async (topic: string, data: string) =>
    (await (await danube.createRequester({ topic })).request(data)).json();
  expect(await request("/default/health", "{}")).toMatchObject({ status: "ok", info: { danube: { status: "up" } } });
  await expect(request("/default/cmd-price", '"milk"')).rejects.toThrow("item milk not found");

  const { send } = await danube.createProducer({ topic: "/default/order-created" });
  await Promise.all(['{"item":"milk"}', "no JSON", '{"item":"tea"}'].map((order) => send(order, { key: "k" })));
  await application.prints("billing tea");
  // Nest re-raises the signal after running the shutdown hooks.
  expect(await application.kill("SIGTERM"), application.output).toEqual([null, "SIGTERM"]);
  const [invoice] = await take(await danube.subscribe({ topic: "/default/invoices", subscription: "accounting" }), 1);
  expect([invoice?.key, invoice?.json()]).toEqual(["k", { item: "tea", total: 3 }]);
  const letters = await take(
    await danube.subscribe({ topic: "/default/failed-orders", subscription: "dead-letters" }),
    2,
  );
  expect(letters.map(({ deadLetter }) => deadLetter?.attempts)).toEqual([3, 1]);
});
