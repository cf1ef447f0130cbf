import { connect, json } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { avro } from "@danube-messaging/client/avro";
import { startBroker } from "@danube-messaging/client/testing";
import { messagesOf, save, saveDump, versionsOf } from "../../record.mjs";
import { schemas } from "./standard-schemas.mjs";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const admin = connectAdmin(broker.adminUrl);
const dispatch = "reliable";

{
  const [topic, deadLetterTopic] = ["/default/documents", "/default/failed"];
  const partition = `${topic}-part-0`;
  const { send } = await danube.createProducer({ topic, dispatch, partitions: 2 });
  const render = await danube.subscribe({ topic, subscription: "render", deadLetter: deadLetterTopic });
  await send("manual.pdf", { attributes: { source: "web" } });
  const fail = () => Promise.reject(new Error("no font"));
  await render.run((_, { checkpoint }) => checkpoint({ page: 70 }).then(fail), { retries: 0, limit: 1 });

  // The replay carries the checkpoint of "render" to "index", which dead-letters the message again.
  const index = await danube.subscribe({ topic, subscription: "index", deadLetter: deadLetterTopic });
  await admin.subscriptions.replayDeadLetters(partition, "render", { deadLetterTopic });
  await index.run(fail, { retries: 0, limit: 1 });
  save("checkpoint-owners.json", {
    replayed: messagesOf(broker, partition)[1],
    deadLetter: messagesOf(broker, deadLetterTopic)[1],
  });
}

{
  const topic = "/default/payments";
  const decimal = (precision, scale) => ({ type: "bytes", logicalType: "decimal", precision, scale });
  const types = {
    amount: decimal(30, 2),
    units: decimal(9, 0),
    rate: { ...decimal(9, 4), type: "fixed", name: "Rate", size: 4 },
    tip: ["null", decimal(9, 2)],
    fee: ["string", decimal(9, 2)],
    parts: { type: "array", items: decimal(9, 2) },
    data: "bytes",
  };
  const fields = Object.entries(types).map(([name, type]) => ({ name, type }));
  const schema = avro("payments", { schema: { type: "record", name: "Payment", fields }, encoding: "datum" });
  const { send } = await danube.createProducer({ topic, dispatch, schema });
  const data = new TextEncoder().encode("12");
  const amount = "1234567890123456789012345678.90";
  await send({ amount, units: "12", rate: "1.0825", tip: "167.06", fee: { bytes: "0.30" }, parts: ["12.30"], data });
  await send({ amount: "-0.05", units: "0", rate: "-1", tip: null, fee: { string: "0.30" }, parts: [], data });
  await saveDump("dump-decimals.jsonl", broker, topic, 2, ["--schema", "topic", "--avro-decimals", "string"]);
  // A dump of decoded payloads has no schema.
  save("decimals.json", {
    schemas: await versionsOf(danube, "payments"),
    payloadsBase64: broker.messages(topic).map(({ payload }) => Buffer.from(payload).toString("base64")),
  });
}

{
  const stored = {};
  for (const [subject, [schema, field]] of Object.entries(schemas)) {
    const topic = `/default/${subject}-topic`;
    await (await danube.createProducer({ topic, dispatch, schema: json(subject, { schema }) })).send({ field });
    stored[subject] = {
      definition: (await danube.schemas.latest(subject)).definition,
      text: broker.messages(topic)[0].text,
    };
  }
  save("definitions.json", stored);
}

await danube.close();
await admin.close();
await broker.close();
