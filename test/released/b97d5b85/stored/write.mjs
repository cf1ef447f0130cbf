import { connect, json } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { startBroker } from "@danube-messaging/client/testing";
import { checkpointsOf, messagesOf, save, saveDump, versionsOf } from "../../record.mjs";
import { schemas } from "./standard-schemas.mjs";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const dispatch = "reliable";

{
  const [topic, deadLetter] = ["/default/documents", "/default/failed"];
  const documents = await danube.subscribe({ topic, subscription: "render", create: { dispatch }, deadLetter });
  for (const id of [1, 2]) {
    const definition = { type: "object", ...(id === 2 && { properties: { note: { type: "string" } } }) };
    const schema = json("documents", { schema: definition, register: "evolve" });
    const { send } = await danube.createProducer({ topic, name: `v${id}`, schema });
    const more = { key: "ada", attributes: { source: "web" }, task: "report", ttlMs: 60_000, deduplicationId: "row-1" };
    await send({ id }, id === 1 ? more : {});
  }
  async function fail({ json }, { checkpoint }) {
    if (json().id === 1) {
      await checkpoint({ page: 70 });
    }
    throw new Error("no font");
  }
  await documents.run(fail, { retries: 0, limit: 2 });
  save("dead-letters.json", {
    schemas: await versionsOf(danube, "documents"),
    messages: messagesOf(broker, deadLetter),
  });
}

const values = { json: { page: 70, title: "Über" }, text: "page ✓", bytes: Uint8Array.of(0, 251, 255, 254) };
save("checkpoints.json", await checkpointsOf(broker, connect, values));

{
  const topic = "/default/outbox";
  const sends = [
    ["first", "row-1", false],
    ["first again", "row-1", true],
    ["second", "row 2 ✓", false],
  ];
  for (const [text, deduplicationId, deduplicate] of sends) {
    const producer = await danube.createProducer({ topic, dispatch, deduplicate });
    await producer.send(text, { deduplicationId });
    await producer.close();
  }
  const { send } = await danube.createProducer({ topic: "/default/rows", dispatch, partitions: 2 });
  await send("partition 0", { deduplicationId: "row-3" });
  await send("partition 1", { deduplicationId: "row-3" });
  save("deduplication-ids.json", {
    messages: messagesOf(broker, topic),
    partitioned: [0, 1].flatMap((i) => messagesOf(broker, `/default/rows-part-${i}`)),
  });
}

{
  const topic = "/default/payments";
  const payer = { type: "record", name: "Payer", fields: [{ name: "name", type: "string" }] };
  const types = {
    id: "long",
    referrer: ["null", "string"],
    payer: ["null", payer],
    amount: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 },
    day: { type: "int", logicalType: "date" },
    at: { type: "long", logicalType: "timestamp-millis" },
    status: { type: "enum", name: "Status", symbols: ["NEW", "PAID"] },
    data: "bytes",
    hash: { type: "fixed", name: "Hash", size: 2 },
    rates: { type: "map", values: ["null", "double"] },
    tags: { type: "array", items: ["int", "string"] },
    paid: "boolean",
  };
  const fields = Object.entries(types).map(([name, type]) => ({ name, type }));
  const schema = avro("payments", { schema: { type: "record", name: "Payment", fields }, encoding: "plain-json" });
  const { send } = await danube.createProducer({ topic, dispatch, schema });
  await send({
    id: 2n ** 60n + 1n,
    referrer: "mail ✓",
    payer: { name: "Ada" },
    amount: "12.30",
    day: "2026-07-01",
    at: new Date("2026-07-01T10:00:00.123Z"),
    status: "PAID",
    data: Uint8Array.of(0, 251, 255),
    hash: Uint8Array.of(1, 254),
    rates: { eur: 1.5, usd: null },
    tags: [1, "two"],
    paid: true,
  });
  const empty = { data: new Uint8Array(), hash: new Uint8Array(2), rates: {}, tags: [], paid: false };
  await send({ id: -1, amount: "-0.05", day: 0, at: 0, status: "NEW", ...empty });
  save("plain-json.json", { schemas: await versionsOf(danube, "payments"), messages: messagesOf(broker, topic) });
}

{
  const topic = "/default/users";
  const fields = [
    { name: "id", type: "int" },
    { name: "name", type: "string" },
    { name: "age", type: "int" },
  ];
  const producers = [];
  for (const count of [1, 2, 3]) {
    const definition = { type: "record", name: "User", fields: fields.slice(0, count) };
    const schema = avro("users", { schema: definition, encoding: "datum", register: "evolve" });
    producers.push(await danube.createProducer({ topic, name: `v${count}`, dispatch, schema }));
    await danube.schemas.setCompatibility("users", "forward");
  }
  for (const [i, version] of [3, 1, 3].entries()) {
    const user = Object.entries({ id: 100 * i, name: "Ada", age: 36 }).slice(0, version);
    await producers[version - 1].send(Object.fromEntries(user), { key: "ada", attributes: { source: "web" } });
  }
  await saveDump("dump.jsonl", broker, topic, 3);
}

{
  const stored = {};
  for (const [subject, [schema, field]] of Object.entries(schemas)) {
    const topic = `/default/${subject}`;
    await (await danube.createProducer({ topic, dispatch, schema: json(subject, { schema }) })).send({ field });
    stored[subject] = {
      definition: (await danube.schemas.latest(subject)).definition,
      text: broker.messages(topic)[0].text,
    };
  }
  save("definitions.json", stored);
}

await danube.close();
await broker.close();
