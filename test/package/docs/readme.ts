// Checks that examples can share a broker with the README's programs.

import { expect } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import type { AcceptedMessage, EmbeddedBroker } from "../../../src/entries/testing.ts";
import { fedAttribute, runPage } from "./run-page.ts";

export const readme = "README.md";
export const readmeTopic = "/default/orders";
export const readmeDeadLetters = "/default/dead-orders";
export const readmeSubject = "orders-value";

const formatOf = ({ schemaId, text }: AcceptedMessage) =>
  schemaId === undefined ? (text.startsWith("{") ? "JSON" : "text") : `schema ${schemaId}`;

/**
 * Runs the README's producer and consumer, which fail or warn if their topic has another layout, dispatch or schema.
 * Also expects one format in each topic, and one version in the README's subject.
 */
export async function expectReadmeToWork(broker: EmbeddedBroker): Promise<void> {
  await runPage(broker, readme);
  for (const topic of new Set(broker.topics().map((state) => state.topic.replace(/-part-\d+$/, "")))) {
    const messages = broker.messages(topic).filter(({ attributes }) => !attributes[fedAttribute]);
    const formats = [...new Set(messages.map(formatOf))];
    expect(formats.length, `${topic} mixes ${formats.join(" and ")}`).toBeLessThan(2);
  }
  await using danube = connect({ brokers: broker.urls });
  expect(await danube.schemas.versions(readmeSubject)).toHaveLength(1);
}
