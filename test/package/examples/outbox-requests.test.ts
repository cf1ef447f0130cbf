// Runs a copy of examples/outbox whose schema changes its input, on a real PostgreSQL.

import { cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, test } from "vitest";
import { startProgram } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";
import { startPostgres } from "../../support/postgres.ts";

const fields = `total: z.string().transform((euros) => Number(euros) * 100), account: z.bigint(), gift: z.stringbool(),
  reference: z.uuid().default(() => crypto.randomUUID()),`;

test("an order is transformed once, a repeated one is accepted, and a different one is a conflict", async () => {
  // Inside the project, so that the copy still imports the package by its name.
  mkdirSync(".test-results", { recursive: true });
  using folder = mkdtempDisposableSync(".test-results/outbox-");
  cpSync("examples/outbox", folder.path, { recursive: true });
  const edit = (file: string, from: string, to: string) =>
    writeFileSync(join(folder.path, file), readFileSync(join(folder.path, file), "utf8").replace(from, to));
  edit("config.ts", "total: z.number(),", fields);
  edit("config.ts", "schema: Order,", '$& asPassed: ["total"],');
  edit("consumer.ts", "await saveInvoice(", "console.log([message.payload.account + 1n, message.payload.gift]); $&");

  await using postgres = await startPostgres();
  await postgres.query(readFileSync("examples/outbox/tables.sql", "utf8"));
  await using broker = await startBroker();
  const env = { DANUBE_URL: broker.urls.join(), DATABASE_URL: postgres.url };
  const start = (name: string, PORT = "0") => startProgram([join(folder.path, name)], { ...env, PORT, NO_COLOR: "1" });
  await start("deploy.ts").ended;
  const port = String(await freePort());
  await start("publisher.ts", port).prints("accepting");
  const post = async (body: string) => (await fetch(`http://127.0.0.1:${port}`, { method: "POST", body })).status;
  const order = '{"id":"o-1","customer":"c","total":"12.5","account":9007199254740993,"gift":"no","secret":"hunter2"}';
  const reordered = order.replace('"id":"o-1",', "").replace("}", ', "id": "o-1"}');
  const other = order.replace("993", "992");

  expect(await Promise.all([order, order, reordered].map(post))).toEqual([202, 202, 202]);
  expect([await post(other), await post(order.replace('"no"', '"perhaps"'))]).toEqual([409, 400]);
  const payload = expect.not.stringContaining("hunter2");
  expect(await postgres.query("SELECT payload FROM outbox")).toEqual([{ payload }]);

  await start("consumer.ts").prints("[ 9007199254740994n, false ]");
  await expect.poll(() => postgres.query("SELECT id FROM outbox"), { timeout: 60_000 }).toEqual([]);
  expect(await postgres.query("SELECT total FROM invoices")).toEqual([{ total: "1250" }]);
  expect(await postgres.query("SELECT total FROM orders")).toEqual([{ total: "1250" }]);
  expect([await post(order), await post(other)]).toEqual([202, 409]);
  expect(await postgres.query("SELECT id FROM outbox")).toEqual([]);
});
