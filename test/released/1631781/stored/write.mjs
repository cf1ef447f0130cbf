import "reflect-metadata";
import { connect, json } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { DanubeClient, DanubeRecord, DanubeServer } from "@danube-messaging/nestjs";
import { concat, lastValueFrom, of, throwError } from "rxjs";
import { checkpointsOf, messagesOf, save, saveDump, versionsOf } from "../../record.mjs";

const broker = await startBroker({ generation: "0.19" });
const options = { brokers: broker.urls, onEvent() {} };
const danube = connect(options);
const create = { dispatch: "reliable" };

{
  const [topic, deadLetter] = ["/default/documents", "/default/failed"];
  const schema = json("documents", { schema: { type: "object" } });
  const documents = await danube.subscribe({ topic, subscription: "render", schema, create, deadLetter });
  const { send } = await danube.createProducer({ topic, schema });
  await send({ id: 1 }, { key: "ada", attributes: { source: "web" }, task: "report", ttlMs: 60_000 });
  const fail = (_, { checkpoint }) => checkpoint({ page: 70 }).then(() => Promise.reject(new Error("no font")));
  await documents.run(fail, { retries: 0, limit: 1 });
  save("dead-letters.json", {
    schemas: await versionsOf(danube, "documents"),
    messages: messagesOf(broker, deadLetter),
  });
}

const values = { json: { page: 70, title: "Über" }, text: "page ✓", bytes: Uint8Array.of(0, 251, 255, 254) };
save("checkpoints.json", await checkpointsOf(broker, connect, values));

{
  const topic = "/default/steps";
  const steps = await danube.subscribe({ topic, subscription: "s", create });
  const { send } = await danube.createProducer({ topic });
  await send("root", { task: "report" });
  await steps.run((parent) => send("child", { parent }), { limit: 1 });
  await send("numeric", { task: "42" });
  await send("expiring", { ttlMs: 60_000 });
  save("tasks.json", Object.fromEntries(messagesOf(broker, topic).map((message) => [message.text, message])));
}

{
  const topic = "/default/prices";
  const prices = await danube.subscribe({ topic, subscription: "service", create });
  const handle = ({ json, reply }) =>
    json().sku === 1
      ? reply({ price: 3 }, { attributes: { currency: "EUR" } })
      : Promise.reject(new Error("no such SKU"));
  const serving = prices.run(handle, { retries: 0, limit: 2 });
  const { request } = await danube.createRequester({ topic });
  await request({ sku: 1 }, { key: "ada" });
  await request({ sku: 2 }).catch(() => {});
  await serving;
  const [requests, replies] = [messagesOf(broker, topic), messagesOf(broker, "/default/_replies")];
  save("requests.json", {
    success: { request: requests[0], reply: replies[0] },
    failure: { request: requests[1], reply: replies[1] },
  });
}

{
  const topic = "/default/logs";
  const { send } = await danube.createProducer({
    topic,
    name: "web",
    dispatch: "reliable",
    partitions: 2,
    route: () => 1,
  });
  await send('two\nlines "✓"', { key: "ada", attributes: { source: "web" } });
  await send(Uint8Array.of(0, 251, 255, 254));
  await send('{"id":12345678901234567890}');
  await saveDump("dump.jsonl", broker, topic, 3);
  await saveDump("dump-dead-letters.jsonl", broker, "/default/failed", 1);
}

{
  const server = new DanubeServer({ ...options, subscription: "s" });
  const client = new DanubeClient(options);
  const count = async () =>
    concat(
      of(1, 2),
      throwError(() => ({ code: 7 })),
    );
  server.addHandler('{"cmd":"sum"}', async (numbers) => numbers[0] + numbers[1]);
  server.addHandler("count", count);
  await new Promise((resolve) => server.listen(resolve));

  const events = [];
  for (const pattern of ["order.created", "user_signed-up", { role: "mail", cmd: "send" }, "/default/Full.name"]) {
    const before = broker.topics().map(({ topic }) => topic);
    const record = new DanubeRecord({ sku: 1, note: "✓" }, { key: "ada", attributes: { tenant: "a" } });
    await lastValueFrom(client.emit(pattern, record));
    const { topic } = broker.topics().find(({ topic }) => !before.includes(topic));
    events.push({ pattern, message: messagesOf(broker, topic)[0] });
  }
  const exchange = async (pattern, data, topic) => {
    await lastValueFrom(client.send(pattern, data)).catch(() => {});
    return { request: messagesOf(broker, topic)[0], reply: messagesOf(broker, "/default/_replies").at(-1) };
  };
  save("nestjs.json", {
    events,
    sum: await exchange({ cmd: "sum" }, [1, 2], "/default/cmd-sum"),
    count: await exchange("count", {}, "/default/count"),
  });
  await Promise.all([client.close(), server.close()]);
}

await danube.close();
await broker.close();
