// Reads stored topics and payloads. See test/stored/README.md.
import "reflect-metadata";
import { concat, lastValueFrom, of, throwError } from "rxjs";
import { expect, onTestFinished, test } from "vitest";
import { createFixture } from "../../test/support/fixture.ts";
import {
  respond,
  restore,
  type StoredExchange,
  type StoredMessage,
  setTime,
  stored,
} from "../../test/support/stored.ts";
import { DanubeClient, type DanubeContext, DanubeRecord, DanubeServer } from "./src/index.ts";

type Stored = {
  events: { pattern: string | object; message: StoredMessage }[];
  sum: StoredExchange;
  count: StoredExchange;
};
const { events, sum, count } = stored<Stored>("nestjs/messages.json");
const order = { sku: 1, note: "✓" };

async function service(add: (server: DanubeServer) => void = () => {}) {
  const { broker } = await createFixture();
  const options = { brokers: broker.urls, onEvent: () => {} };
  const [server, client] = [new DanubeServer({ ...options, subscription: "s" }), new DanubeClient(options)];
  onTestFinished(async () => void (await Promise.all([server.close(), client.close()])));
  add(server);
  expect(await new Promise((resolve) => server.listen(resolve))).toBeUndefined();
  return { broker, client };
}

test.each(events)("handles and emits the stored event of pattern $pattern", async ({ pattern, message }) => {
  const received: unknown[] = [];
  const handle = async (data: unknown, context: DanubeContext) =>
    received.push([data, context.message.key, context.getMetadata()]);
  const { broker, client } = await service((server) => server.addHandler(pattern, handle, true));
  await restore(broker, message);
  await expect.poll(() => received).toEqual([[order, "ada", { tenant: "a" }]]);

  const { topic, text, key, attributes } = message;
  await lastValueFrom(client.emit(pattern, new DanubeRecord(order, { key, attributes })));
  expect(broker.messages(topic)[1]).toMatchObject({ text, key, attributes });
});

const exchanges = [
  { ...sum, pattern: { cmd: "sum" }, handler: async ([a, b]: [number, number]) => a + b, outcome: [3] },
  {
    ...count,
    pattern: "count",
    handler: async () =>
      concat(
        of(1, 2),
        throwError(() => ({ code: 7 })),
      ),
    outcome: [1, 2, { code: 7 }],
  },
];

test.each(exchanges)(
  "replies to the stored request of pattern $pattern",
  async ({ pattern, handler, request, reply }) => {
    const { broker } = await service((server) => server.addHandler(pattern, handler));
    await broker.createTopic(reply.topic);
    await restore(broker, request);
    await expect
      .poll(() => broker.messages(reply.topic))
      .toMatchObject([{ text: reply.text, attributes: reply.attributes }]);
  },
);

test.each(exchanges)("reads the stored reply of pattern $pattern", async ({ pattern, request, reply, outcome }) => {
  const { broker, client } = await service();
  await broker.createTopic(request.topic);
  setTime(request.publishTime);
  const received: unknown[] = [];
  const receiving = client.send(pattern, JSON.parse(request.text)).forEach((value) => void received.push(value));
  await Promise.all([receiving.catch((error) => received.push(error)), respond(broker, { request, reply })]);
  expect(received).toEqual(outcome);
});
