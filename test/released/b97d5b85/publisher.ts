import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { type BinaryData, bytes, connect, json } from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { startBroker } from "@danube-messaging/client/testing";
import { z } from "zod";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const texts = (topic: string) => broker.messages(topic).map(({ text }) => text);

async function open(topic: string): Promise<string> {
  await broker.createTopic(topic);
  return topic;
}

// A client's first producer of a topic distributes messages without a key round-robin, starting at partition 0.
{
  const { send } = await danube.createProducer({ topic: "/default/clicks", partitions: 3 });
  const partitions: unknown[] = [];
  for (const text of ["a", "b", "c", "d"]) {
    partitions.push((await send(text)).partition);
  }
  deepEqual(partitions, [0, 1, 2, 0]);
}

// A payload can be an ArrayBuffer or any view.
{
  const topic = await open("/default/blobs");
  const { buffer } = Uint8Array.of(97, 98, 99, 100);
  const payloads: BinaryData[] = [buffer, new DataView(buffer, 1, 2), new Uint16Array(buffer, 2, 1)];
  const plain = await danube.createProducer({ topic });
  const typed = await danube.createProducer({ topic: "/default/files", schema: bytes("files") });
  for (const payload of payloads) {
    await plain.send(payload);
    await typed.send(payload);
  }
  await broker.publish(topic, buffer);
  deepEqual(texts(topic), ["abcd", "bc", "cd", "abcd"]);
  deepEqual(texts("/default/files"), ["abcd", "bc", "cd"]);
}

// A message that an outbox sends again after a restart is handled once.
{
  const topic = await open("/default/outbox");
  const billing = await danube.subscribe({ topic, subscription: "billing" });
  for (const row of ["row-1", "row-1", "row-2"]) {
    const producer = await danube.createProducer({ topic });
    await producer.send(row, { deduplicationId: row });
    await producer.close();
  }
  const ids: string[] = [];
  await billing.run(({ id }) => ids.push(id), { limit: 2 });
  deepEqual(ids, ["row-1", "row-2"]);
  equal(billing.status().duplicates, 1);
  match(broker.messages(topic)[0]?.attributes["x-application-deduplication-id"] ?? "", /^\d+ \/default\/outbox row-1$/);
}

// A Standard Schema validates the JSON form of a value.
{
  const topic = await open("/default/visits");
  const Visit = z.object({ at: z.date(), views: z.bigint(), seen: z.iso.datetime() });
  const schema = json("visits", { schema: Visit });
  const visits = await danube.subscribe({ topic, subscription: "s", schema });
  const { send } = await danube.createProducer({ topic, schema });
  const iso = "2026-07-01T10:00:00.000Z";
  const at = new Date(iso);
  // JavaScript callers can pass a Date for z.iso.datetime().
  await send({ at, views: 2n ** 60n, seen: at as unknown as string });
  await rejects(send({ at, views: 1n, seen: "yesterday" }), { code: "SCHEMA_REJECTED" });
  deepEqual(JSON.parse(texts(topic).join()), { at: iso, views: "1152921504606846976", seen: iso });
  const received: z.output<typeof Visit>[] = [];
  await visits.run(({ payload }) => received.push(payload), { limit: 1 });
  deepEqual(received, [{ at, views: 2n ** 60n, seen: iso }]);
}

// JSON rejects objects that would lose their content.
{
  const { send } = await danube.createProducer({ topic: "/default/maps", schema: json("maps") });
  await rejects(async () => send({ tags: new Set(["a"]) }), TypeError);
}

// Avro's "plain-json" encoding has no union wrappers.
{
  const topic = await open("/default/signups");
  const fields = [
    { name: "id", type: "long" },
    { name: "referrer", type: ["null", "string"] },
  ];
  const schema = avro<{ id: number; referrer: string | null }>("signups", {
    schema: { type: "record", name: "Signup", fields },
    encoding: "plain-json",
  });
  const signups = await danube.subscribe({ topic, subscription: "s", schema });
  const { send } = await danube.createProducer({ topic, schema });
  const values = [
    { id: 1, referrer: "mail" },
    { id: 2, referrer: null },
  ];
  for (const value of values) {
    await send(value);
  }
  deepEqual(texts(topic), ['{"id":1,"referrer":"mail"}', '{"id":2,"referrer":null}']);
  const received: unknown[] = [];
  await signups.run(({ payload }) => received.push({ ...payload }), { limit: 2 });
  deepEqual(received, values);
}

await danube.close();
await broker.close();
