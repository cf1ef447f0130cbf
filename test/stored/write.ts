// Writes a sample of every stored format with the built package. See README.md.
//
//   node test/stored/write.ts FOLDER

import "reflect-metadata";
import { Buffer } from "node:buffer";
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { dirname, resolve } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { cacheIn, connect, json, type Message, replayDeadLetters, type StandardSchema } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { avro } from "@danube-messaging/client/avro";
import { startBroker } from "@danube-messaging/client/testing";
import { PGlite } from "@electric-sql/pglite";
import { PGLiteSocketServer } from "@electric-sql/pglite-socket";
import { lastValueFrom } from "rxjs";
import type { ReportProgressRequest } from "../../gen/danube/danube_api_pb.ts";

const [folder] = process.argv.slice(2);
if (folder === undefined) {
  throw new Error("usage: write.ts FOLDER");
}

await using broker = await startBroker();
const options = { brokers: broker.urls, onEvent() {} };
await using danube = connect(options);
const create = { dispatch: "reliable" } as const;

await writeCache();
await writeDeadLetters();
await writeDeduplication();
await writeTasks();
await writeCrashRecords();
await writeRequests();
await writeNestjs();
await writeAvro();
await writeDefinitions();
await writeServiceTables();
await writeOutboxTables();

async function writeCache(): Promise<void> {
  const entries = new Map<string, string>();
  const cache = cacheIn({ get: (key) => entries.get(key), put: (key, value) => void entries.set(key, value) });
  const cached = connect({ ...options, cache });
  const [healthy, lost] = [{ topic: "/default/clicks" }, { topic: "/default/lost", partitions: 2, ...create }];
  await cached.createProducer(healthy);
  const { send } = await cached.createProducer(lost);
  // The timeout marks the partition's producer as lost.
  broker.fault({ rpc: "SendMessage", delayMs: 2_000 });
  await send("unanswered", { timeoutMs: 500 }).catch(() => {});
  await cached.close();
  saveJson("cache/producers.json", {
    brokers: broker.urls,
    producers: [healthy, lost],
    entries: Object.fromEntries(entries),
  });
}

async function writeDeadLetters(): Promise<void> {
  const [topic, deadLetter] = ["/default/documents", "/default/failed"];
  const schema = json("documents", { schema: { type: "object" } });
  const { send } = await danube.createProducer({ topic, schema, ...create });
  const documents = await danube.subscribe({ topic, subscription: "render", schema, deadLetter });
  await send({ id: 1 }, { key: "ada", attributes: { source: "web" }, task: "report", ttlMs: 60_000 });
  const ids: string[] = [];
  await documents.run(
    async ({ id }, { checkpoint }) => {
      ids.push(id);
      await checkpoint({ page: 70, title: "Über" });
      throw new Error("no font");
    },
    { retries: 0, limit: 1 },
  );
  await using admin = connectAdmin(broker.adminUrl);
  saveJson("dead-letters/letters.json", {
    ids,
    schemas: await versionsOf("documents"),
    subscriptions: await admin.subscriptions.list(deadLetter),
    messages: messagesOf(deadLetter),
  });

  // A replayed message has the checkpoint and its owner.
  await admin.subscriptions.replayDeadLetters(topic, "render", { deadLetterTopic: deadLetter });
  saveJson("tasks/checkpoint-owners.json", { replayed: messagesOf(topic)[1] });
  saveJson("dead-letters/replay-for.json", {
    schemas: await versionsOf("documents"),
    messages: messagesOf(topic).slice(1),
  });

  // A replay appends a copy of a dead letter whose subscription is missing.
  const kept = await danube.createProducer({ topic: "/default/kept", subscriptions: [{ name: "dead-letters" }] });
  await kept.send("order", { attributes: { "x-original-topic": topic, "x-original-subscription": "gone" } });
  await replayDeadLetters(danube, "/default/kept");
  saveJson("dead-letters/copy-of.json", { messages: messagesOf("/default/kept") });
}

async function writeDeduplication(): Promise<void> {
  const topic = "/default/rows";
  const { send } = await danube.createProducer({ topic, deduplicate: true, ...create });
  const rows = await danube.subscribe({ topic, subscription: "s" });
  broker.fault({ rpc: "SendMessage", drop: "response" });
  await send("retried");
  await send("with a custom ID", { deduplicationId: "row 2 ✓" });
  const ids: string[] = [];
  await rows.run(({ id }) => ids.push(id), { limit: 2 });
  saveJson("deduplication/ids.json", { ids, messages: messagesOf(topic) });
}

async function writeTasks(): Promise<void> {
  const topic = "/default/steps";
  const { send } = await danube.createProducer({ topic, ...create });
  const steps = await danube.subscribe({ topic, subscription: "s" });
  await send("root", { task: "report" });
  await steps.run((parent) => send("child", { parent }), { limit: 1 });
  await send("numeric", { task: "42" });
  await send("expiring", { ttlMs: 60_000 });
  saveJson("tasks/attributes.json", Object.fromEntries(messagesOf(topic).map((message) => [message.text, message])));
}

/** Saves the checkpoint that each job has while its handler runs, on the job's third delivery. */
async function writeCrashRecords(): Promise<void> {
  const [topic, subscription] = ["/default/renders", "render"];
  const checkpoints = new Map<bigint | undefined, string>();
  await using observed = connect({
    ...options,
    interceptors: [
      (next) => (request) => {
        if (request.method.name === "ReportProgress") {
          const { msgId, checkpoint } = request.message as ReportProgressRequest;
          checkpoints.set(msgId?.topicOffset, Buffer.from(checkpoint).toString("base64"));
        }
        return next(request);
      },
    ],
  });
  const { send } = await danube.createProducer({ topic, deduplicate: false, subscriptions: [{ name: subscription }] });
  await send("fresh");
  await send("resumed");
  const samples: Record<string, object> = {};
  for (let delivery = 1; delivery <= 3; delivery++) {
    await using jobs = await observed.subscribe({ topic, subscription, deadLetter() {} });
    await jobs.run(
      async ({ id, offset = 0, text, nack }, { checkpoint }) => {
        if (delivery === 1 && text() === "resumed") {
          await checkpoint({ page: 70, title: "Über" });
        }
        samples[text()] = { subscription, id, checkpoint: checkpoints.get(BigInt(offset)) };
        nack({ delayMs: 60_000 });
      },
      { concurrency: 2, order: "none", forMs: 1_000 },
    );
  }
  saveJson("tasks/crash-records.json", samples);
}

async function writeRequests(): Promise<void> {
  const topic = "/default/prices";
  const prices = await danube.subscribe({ topic, subscription: "service", create });
  const serving = prices.run(
    async (message) => {
      if (message.json<{ sku: number }>().sku !== 1) {
        return message.nack({ reason: "no such SKU" });
      }
      await message.reply({ price: 3 }, { attributes: { currency: "EUR" } });
    },
    { retries: 0, limit: 2 },
  );
  const { request } = await danube.createRequester({ topic });
  await request({ sku: 1 }, { key: "ada" });
  const success = lastExchange(topic);
  await request({ sku: 2 }).catch(() => {});
  await serving;
  saveJson("tasks/requests.json", { success, failure: lastExchange(topic) });
}

async function writeNestjs(): Promise<void> {
  // The transport imports the client by its name, which resolves only within the client's own package.
  const client = import.meta.resolve("@danube-messaging/client");
  registerHooks({
    resolve: (name, context, next) => next(name === "@danube-messaging/client" ? client : name, context),
  });
  const { DanubeClient, DanubeRecord, DanubeServer } = await import("../../packages/nestjs/src/index.ts");
  const [server, caller] = [new DanubeServer({ ...options, subscription: "s" }), new DanubeClient(options)];
  server.addHandler('{"cmd":"sum"}', async ([a, b]: [number, number]) => a + b);
  await new Promise((listening) => server.listen(listening));

  const pattern = "order.created";
  const known = broker.topics().map(({ topic }) => topic);
  const record = new DanubeRecord({ sku: 1, note: "✓" }, { key: "ada", attributes: { tenant: "a" } });
  await lastValueFrom(caller.emit(pattern, record));
  const [message] = broker.topics().flatMap(({ topic }) => (known.includes(topic) ? [] : messagesOf(topic)));
  await lastValueFrom(caller.send({ cmd: "sum" }, [1, 2]));
  saveJson("nestjs/messages.json", { events: [{ pattern, message }], sum: lastExchange("/default/cmd-sum") });
  await Promise.all([caller.close(), server.close()]);
}

async function writeAvro(): Promise<void> {
  const topic = "/default/payments";
  const fields = [
    { name: "id", type: "long" },
    { name: "amount", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 } },
    { name: "referrer", type: ["null", "string"] },
  ];
  const schema = avro("payments", { schema: { type: "record", name: "Payment", fields } });
  const { send } = await danube.createProducer({ topic, schema, ...create });
  await send(
    { id: 2n ** 60n + 1n, amount: "12.30", referrer: "mail ✓" },
    { key: "ada", attributes: { source: "web" } },
  );
  saveJson("schemas/avro.json", { schemas: await versionsOf("payments"), messages: messagesOf(topic) });

  const dumps = { schema: [], decimals: ["--schema", "topic", "--avro-decimals", "string"] };
  const consume = ["consume", topic, "--broker", broker.urls.join(), "--from", "beginning", "--count", "1", "--json"];
  for (const [name, flags] of Object.entries(dumps)) {
    const { stdout } = await promisify(execFile)(process.execPath, ["dist/src/cli/main.js", ...consume, ...flags]);
    writeFileSync(pathOf(`dumps/${name}.jsonl`), stdout);
  }
}

async function writeDefinitions(): Promise<void> {
  type Source = { schemas: Record<string, [schema: StandardSchema, input: unknown]> };
  for (const name of ["basic", "unenforced", "ipv6", "outline"]) {
    const { schemas }: Source = await import(`./schemas/definitions-${name}.mjs`);
    const definitions: Record<string, object> = {};
    for (const [key, [schema, field]] of Object.entries(schemas)) {
      const subject = `${name}-${key}`;
      const topic = `/default/${subject}-topic`;
      const { send } = await danube.createProducer({ topic, schema: json(subject, { schema }) });
      await send({ field });
      const { definition } = await danube.schemas.latest(subject);
      definitions[key] = { definition, text: messagesOf(topic)[0]?.text };
    }
    saveJson(`schemas/definitions-${name}.json`, definitions);
  }
}

async function writeServiceTables(): Promise<void> {
  process.env["DATABASE_FILE"] = pathOf("databases/service.db");
  const { saveDeadLetter, saveInvoice } = await import("../../examples/service/database.ts");
  await saveInvoice("/store/orders billing billed", orderOf("billed"), new AbortController().signal);

  const topic = "/default/orders";
  const { send } = await danube.createProducer({ topic, schema: json("orders", { schema: {} }), ...create });
  const orders = await danube.subscribe({ topic, subscription: "billing" });
  for (const id of ["first", "second"]) {
    await send(orderOf(id), { key: "ada", attributes: { tenant: "north" }, deduplicationId: id });
  }
  await orders.run((message: Message<unknown>) => saveDeadLetter(message, new RangeError("no rate")), { limit: 2 });
}

async function writeOutboxTables(): Promise<void> {
  const tables = readFileSync("examples/outbox/tables.sql", "utf8");
  await using db = await PGlite.create();
  await db.exec(tables);
  const server = new PGLiteSocketServer({ db, host: "127.0.0.1", port: 0 });
  await server.start();
  process.env["DATABASE_URL"] = `postgres://postgres@${server.getServerConn()}/postgres`;
  const { markConfirmed, markFailed, saveOrder, takeDue } = await import("../../examples/outbox/outbox.ts");
  const { saveInvoice } = await import("../../examples/outbox/database.ts");
  const { pool } = await import("../../examples/outbox/postgres.ts");

  for (const order of [orderOf("confirmed"), orderOf("unconfirmed"), orderOf("failed", -1), orderOf("sent")]) {
    await saveOrder(order);
  }
  await takeDue({ window: 100, limit: 100, intervalMs: 0 });
  for (const id of ["confirmed", "unconfirmed"]) {
    await saveInvoice(orderOf(id), new AbortController().signal);
  }
  await markConfirmed("confirmed");
  await markFailed("failed", "the total is negative");
  await saveOrder(orderOf("waiting", 0.1 + 0.2));

  const statements = [tables];
  for (const table of ["orders", "outbox", "invoices"]) {
    const insert = `INSERT INTO ${table} SELECT (%L::${table}).*;`;
    const { rows } = await pool.query(`SELECT format('${insert}', ${table}) AS statement FROM ${table}`);
    statements.push(...rows.map(({ statement }) => statement));
  }
  statements.push("SELECT setval('outbox_position_seq', max(position)) FROM outbox;\n");
  writeFileSync(pathOf("databases/outbox.sql"), statements.join("\n"));
  await pool.end();
  await server.stop();
}

function orderOf(id: string, total = 12.5) {
  return { id, customer: "Zoë 😀", total };
}

/** Returns the messages of a topic as the broker received them. The payloads must be text. */
function messagesOf(topic: string) {
  return broker.messages(topic).map(({ producer, publishTime, key, attributes, schemaId, schemaVersion, text }) => {
    return { topic, producer, publishTime, key, attributes, schemaId, schemaVersion, text };
  });
}

function lastExchange(topic: string) {
  return { request: messagesOf(topic).at(-1), reply: messagesOf("/default/_replies").at(-1) };
}

/** Returns all versions of a subject, oldest first. */
async function versionsOf(subject: string) {
  const { schemaId, version: latest } = await danube.schemas.latest(subject);
  const versions = await Promise.all(Array.from({ length: latest }, (_, i) => danube.schemas.get(schemaId, i + 1)));
  return versions.map(({ type, version, definition }) => ({ subject, schemaId, version, type, definition }));
}

function saveJson(file: string, value: unknown): void {
  const text = JSON.stringify(value, (_, one) => (typeof one === "bigint" ? String(one) : one), 2);
  writeFileSync(pathOf(file), `${text}\n`);
}

/** Creates the folder of an output file, and returns the file's path. */
function pathOf(file: string): string {
  const path = resolve(String(folder), file);
  mkdirSync(dirname(path), { recursive: true });
  return path;
}
