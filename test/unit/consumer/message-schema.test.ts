import { expect, test } from "vitest";
import { iterateMessages } from "../../../src/consumer/dispatch/loops.ts";
import { createDispatcherFixture } from "./messages.ts";

test.each([
  ["no schema", {}, undefined],
  ["an ID and a version", { schemaId: 7n, schemaVersion: 3 }, '{"schemaId":"7","version":3}'],
  ["an ID alone, which means the first version", { schemaId: 7n }, '{"schemaId":"7","version":1}'],
])("message.schema can be stored as JSON if the producer has attached %s", async (_, attached, expected) => {
  const { dispatcher, partition } = createDispatcherFixture();
  dispatcher.receive(partition.deliver(0, attached));
  const { value: message } = await iterateMessages(dispatcher).next();
  expect(JSON.stringify(message.schema)).toBe(expected);
});
