// Type tests for the payloads of a subscription with each schema. This file is only compiled, by `npm run check`.
import {
  bytes,
  type Danube,
  double,
  type Handler,
  int64,
  json,
  type Message,
  type RunResult,
  type SubscribeOptions,
  type Subscription,
  text,
} from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { protobuf } from "@danube-messaging/client/protobuf";
import { z } from "zod";
import { type StreamMessage, StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
const assertSameType = <A, B>(_: Equal<A, B>): void => {};

interface Order {
  id: string;
  total: number;
}

export async function webApis(danube: Danube): Promise<void> {
  for await (const message of await danube.subscribe<Uint8Array<ArrayBuffer>>({ topic: "/a/b", subscription: "s" })) {
    new Response(message.payload);
  }
}

export async function payloads(danube: Danube): Promise<void> {
  const names = { topic: "/default/types", subscription: "s" };

  const plainSubscription = await danube.subscribe(names);
  assertSameType<typeof plainSubscription, Subscription<Uint8Array>>(true);

  const orders = await danube.subscribe({ ...names, schema: json<Order>("orders") });
  assertSameType<typeof orders, Subscription<Order>>(true);
  for await (const message of orders) {
    assertSameType<typeof message, Message<Order>>(true);
    assertSameType<typeof message.payload, Order>(true);
    assertSameType<ReturnType<typeof message.text>, string>(true);
    assertSameType<ReturnType<typeof message.json>, unknown>(true);
    message.json<Order>().total.toFixed();
    // @ts-expect-error: messages are read-only
    message.payload = { id: "1", total: 1 };
  }
  const withDefault = z.object({ total: z.number().default(0) });
  const sent = await danube.subscribe({ ...names, schema: json("orders", { schema: withDefault, validate: false }) });
  assertSameType<typeof sent, Subscription<{ total?: number | undefined }>>(true);
  const validated = await danube.subscribe({
    ...names,
    schema: json("orders", { schema: withDefault }),
  });
  assertSameType<typeof validated, Subscription<{ total: number }>>(true);
  for await (const batch of orders.batches({ limit: 10 })) {
    assertSameType<typeof batch, Message<Order>[]>(true);
  }

  assertSameType<typeof subscriptions.text, Subscription<string>>(true);
  assertSameType<typeof subscriptions.int64, Subscription<bigint>>(true);
  assertSameType<typeof subscriptions.double, Subscription<number>>(true);
  assertSameType<typeof subscriptions.avro, Subscription<Order>>(true);
  assertSameType<typeof subscriptions.protobuf, Subscription<StreamMessage>>(true);
  assertSameType<typeof subscriptions.own, Subscription<number>>(true);
  const subscriptions = {
    bytes: await danube.subscribe({ ...names, schema: bytes() }),
    text: await danube.subscribe({ ...names, schema: text("t") }),
    int64: await danube.subscribe({ ...names, schema: int64("i") }),
    double: await danube.subscribe({ ...names, schema: double("d") }),
    avro: await danube.subscribe({ ...names, schema: avro<Order>("a", { schema: "{}", encoding: "datum" }) }),
    protobuf: await danube.subscribe({ ...names, schema: protobuf("p", StreamMessageSchema) }),
    own: await danube.subscribe({ ...names, schema: { decode: (input: Uint8Array) => input.length } }),
  };
}

export async function handlers(orders: Subscription<Order>, handle: Handler<Order>): Promise<void> {
  assertSameType<Awaited<ReturnType<typeof orders.run>>, RunResult>(true);
  await orders.run(handle, { concurrency: 8, order: "key", retries: (_error, attempt) => attempt < 3 && 100 });
  // A handler may return any value.
  await orders.run(({ payload }) => payload.total, { limit: 1 });
  await orders.run(async ({ payload }, { signal }) => void (await fetch(payload.id, { signal })));
  // @ts-expect-error: the handler expects a different payload type
  await orders.run((message: Message<string>) => message.payload.length);
}

export function options(danube: Danube): void {
  const typedOptions: SubscribeOptions<Order> = {
    topic: "/default/t",
    subscription: "s",
    schema: json<Order>("orders"),
  };
  void danube.subscribe({
    ...typedOptions,
    partitions: { share: 0, of: 3 },
    create: { dispatch: "reliable", partitions: 3 },
  });
  void danube.subscribe({ ...typedOptions, partitions: [0, 2], type: "exclusive", ack: "manual" });
  void danube.subscribe({ ...typedOptions, deadLetter: "/default/dead" });
  void danube.subscribe({
    ...typedOptions,
    deadLetter: ({ payload, deadLetter }) => payload.total + (deadLetter?.attempts ?? 0),
  });
  void danube.subscribe({ ...typedOptions, type: "key-shared", keys: ["eu-*"] });
  void danube.subscribe({ ...typedOptions, type: "failover" });
  // @ts-expect-error: keys must be an array
  void danube.subscribe({ ...typedOptions, type: "key-shared", keys: "eu-*" });
  // @ts-expect-error: subscription is required
  void danube.subscribe({ topic: "/default/t" });
  // @ts-expect-error: unknown subscription type
  void danube.subscribe({ ...typedOptions, type: "single" });
}
