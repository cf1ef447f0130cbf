// Type tests for the values that `send` accepts with each schema. This file is only compiled, by `npm run check`.
import type { BinaryData } from "@danube-messaging/client";
import {
  bytes,
  connect,
  type Danube,
  double,
  int64,
  json,
  type MessageId,
  type Producer,
  type Schema,
  text,
} from "@danube-messaging/client";
import { avro } from "@danube-messaging/client/avro";
import { protobuf } from "@danube-messaging/client/protobuf";
import { type StreamMessage, StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
const assertSameType = <A, B>(_: Equal<A, B>): void => {};

interface Order {
  id: string;
  total: number;
}

export async function types(danube: Danube): Promise<void> {
  const topic = "/default/types";

  const plainProducer = await danube.createProducer({ topic });
  assertSameType<typeof plainProducer, Producer<BinaryData | string>>(true);
  assertSameType<typeof plainProducer, Producer>(true);
  plainProducer satisfies Producer<Uint8Array | string>;
  await plainProducer.send(new ArrayBuffer(1));
  // @ts-expect-error: a Blob has to be awaited
  await plainProducer.send(new Blob());
  assertSameType<Awaited<ReturnType<typeof plainProducer.send>>, MessageId>(true);
  await plainProducer.send("text");
  await plainProducer.send(new Uint8Array());
  // @ts-expect-error: a number is not a payload
  await plainProducer.send(5);
  // @ts-expect-error: an object requires a schema
  await plainProducer.send({ id: "1" });

  // @ts-expect-error: encoding an Order requires a schema
  await danube.createProducer<Order>({ topic });
  // @ts-expect-error: a producer without a schema accepts only bytes and strings
  const invalid: Producer<Order> = plainProducer;
  // @ts-expect-error: text() does not accept numbers
  const schemaOfMore: Schema<string | number> = text("subject");
  await danube.createProducer<string | number>({ topic, schema: schemaOfMore });
  await invalid.close();

  const raw = await danube.createProducer({ topic, schema: bytes("subject") });
  await raw.send(new Uint8Array());
  // @ts-expect-error: bytes() requires bytes
  await raw.send("text");

  const { send: sendText } = await danube.createProducer({ topic, schema: text("subject") });
  await sendText("text", { key: "k" });
  // @ts-expect-error: text() requires a string
  await sendText(new Uint8Array());

  const int64Producer = await danube.createProducer({ topic, schema: int64("subject") });
  await int64Producer.send(1n);
  await int64Producer.send(1);
  // @ts-expect-error: int64() does not accept a string
  await int64Producer.send("1");

  const real = await danube.createProducer({ topic, schema: double("subject") });
  await real.send(0.5);
  // @ts-expect-error: double() does not accept a bigint
  await real.send(1n);

  const orders = await danube.createProducer({ topic, schema: json<Order>("orders", { schema: { type: "object" } }) });
  assertSameType<typeof orders, Producer<Order>>(true);
  await orders.send({ id: "1", total: 2 });
  // @ts-expect-error: the total is missing
  await orders.send({ id: "1" });
  // @ts-expect-error: a string is not an Order
  await orders.send("1");

  const users = await danube.createProducer({
    topic,
    schema: avro<Order>("orders", { schema: { type: "record" } }),
  });
  await users.send({ id: "1", total: 2 });
  // @ts-expect-error: id must be a string
  await users.send({ id: 1, total: 2 });
  // @ts-expect-error: "binary" is not an encoding
  avro("orders", { schema: { type: "record" }, encoding: "binary" });

  const messages = await danube.createProducer({ topic, schema: protobuf("messages", StreamMessageSchema) });
  await messages.send({ producerName: "p" });
  // @ts-expect-error: producerName must be a string
  await messages.send({ producerName: 1 });
  const schema = protobuf("messages", StreamMessageSchema);
  assertSameType<ReturnType<NonNullable<typeof schema.decode>>, StreamMessage>(true);

  const rows: Schema<string[]> = { subject: "rows", encode: (row) => new TextEncoder().encode(row.join(",")) };
  const customProducer = await danube.createProducer({ topic, schema: rows });
  await customProducer.send(["a", "b"]);
  // @ts-expect-error: the row must contain strings
  await customProducer.send([1]);

  const lines = orders.writable({ key: (order) => order.id });
  assertSameType<typeof lines, WritableStream<Order>>(true);
  new ReadableStream<string>().pipeTo(plainProducer.writable<string>({ key: (line) => line.slice(0, 1) }));

  // @ts-expect-error: a misspelt option
  await danube.createProducer({ topic, partition: 3 });
  // @ts-expect-error: a mode that does not exist
  await danube.schemas.setCompatibility("orders", "sideways");
}

export const client: Danube = connect("http://127.0.0.1:6650");
