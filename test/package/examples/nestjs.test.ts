import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@danube-messaging/client";
import { expect, onTestFinished, test } from "vitest";
import { take } from "../../support/collect.ts";
import { install, runOrThrow, startProgram } from "../../support/example-project.ts";
import { startBrokers } from "./brokers.ts";

// Installs, builds and runs packages/nestjs as a user would, with examples/nestjs and the README's example.

test("the NestJS example works end to end", { timeout: 300_000 }, async () => {
  await runOrThrow("tsc", ["-p", "packages/nestjs"]);
  const folder = await install("nestjs", [".", "./packages/nestjs"]);
  const brokers = await startBrokers();
  onTestFinished(brokers.close);
  const [url = ""] = brokers.urls;
  const [, readme = ""] = /```typescript\n(.*?)```/s.exec(readFileSync("packages/nestjs/README.md", "utf8")) ?? [];
  writeFileSync(join(folder, "readme.ts"), readme.replace("http://127.0.0.1:6650", url));
  await runOrThrow("npm", ["run", "build"], folder);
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
