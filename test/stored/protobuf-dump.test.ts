import { create, createFileRegistry, type DescMessage } from "@bufbuild/protobuf";
import { FieldDescriptorProto_Type as FieldType, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { expect, test } from "vitest";
import { protobuf } from "../../src/entries/protobuf.ts";
import { run } from "../support/command.ts";
import { createFixture } from "../support/fixture.ts";
import { storedText, take } from "../support/stored.ts";

const topic = "/default/copy";
const field = [
  { name: "id", number: 1, type: FieldType.STRING },
  { name: "cents", number: 2, type: FieldType.INT64 },
];
const file = [{ name: "order.proto", syntax: "proto3", messageType: [{ name: "Order", field }] }];
const order = createFileRegistry(create(FileDescriptorSetSchema, { file })).getMessage("Order") as DescMessage;
const schema = protobuf("orders-value", order);
const orders = [
  { key: "k", attributes: { region: "eu" }, payload: { id: "a", cents: 9_007_199_254_740_993n } },
  { payload: { id: "é", cents: 0n } },
  { payload: { id: "", cents: 0n } },
];

test.each([
  ["a new subject", false, 1],
  ["the subject of a protobuf() producer", true, 1],
  ["a new subject, from a line without a definition", false, 3],
])("publishes the Protobuf messages of a dump to %s", async (_, hasProducer, firstLine) => {
  const { broker, danube } = await createFixture();
  await broker.createTopic(topic);
  if (hasProducer) {
    await danube.createProducer({ topic, schema });
  }
  const flags = ["--json", "--quiet", "--from-line", String(firstLine), "--broker", broker.urls.join()];
  const { code, stderr } = await run(["produce", topic, ...flags], storedText("dumps/protobuf.jsonl"));
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });

  const expected = orders.slice(firstLine - 1);
  const { schemaId, type } = await danube.schemas.latest("orders-value");
  expect(type).toBe("bytes");
  expect(broker.messages(topic)).toMatchObject(expected.map(() => ({ schemaId, schemaVersion: 1 })));
  const subscription = await danube.subscribe({ topic, subscription: "s", from: "beginning", schema });
  expect(await take(subscription, expected.length)).toMatchObject(expected);
});
