// Loads the data files of test/stored, and restores them on an embedded broker.
import { readFileSync } from "node:fs";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { expect, onTestFinished, vi } from "vitest";
import { DispatchStrategy, ProducerService } from "../../gen/danube/danube_api_pb.ts";
import type { Danube, Message, SchemaType, Subscription } from "../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../src/entries/testing.ts";

export interface StoredMessage {
  topic: string;
  producer: string;
  publishTime: string;
  key?: string;
  attributes: Record<string, string>;
  schemaId?: string;
  schemaVersion?: number;
  text: string;
}

export interface StoredSchema {
  subject: string;
  schemaId: string;
  version: number;
  type: SchemaType;
  definition: string;
}

export interface StoredTopic {
  schemas: StoredSchema[];
  messages: StoredMessage[];
}

export interface StoredExchange {
  request: StoredMessage;
  reply: StoredMessage;
}

export function storedText(file: string): string {
  return readFileSync(new URL(`../stored/${file}`, import.meta.url), "utf8");
}

export function stored<T>(file: string): T {
  return JSON.parse(storedText(file));
}

/** Stops `Date` at a stored time until the test ends, because deadlines and deduplication IDs contain the time. */
export function setTime(ms: string | number): void {
  vi.setSystemTime(Number(ms));
  onTestFinished(() => void vi.useRealTimers());
}

/** Publishes messages unchanged, each at its original time. The clock then stays at the time of the last message. */
export async function restore(broker: EmbeddedBroker, ...messages: StoredMessage[]): Promise<void> {
  for (const { topic, text, publishTime, schemaId, ...options } of messages) {
    setTime(publishTime);
    await broker.publish(topic, text, { ...options, schemaId: schemaId === undefined ? undefined : BigInt(schemaId) });
  }
}

/**
 * Like `restore`, for the messages of a reliable topic that have a generated ID. The files omit the request ID, which
 * every version of the client has set to the sequence number.
 */
export async function restoreWithRequestIds(broker: EmbeddedBroker, messages: StoredMessage[]): Promise<void> {
  const baseUrl = broker.urls[0] as string;
  const sessionManager = new Http2SessionManager(baseUrl);
  const service = createClient(ProducerService, createGrpcTransport({ baseUrl, sessionManager }));
  for (const { topic: topicName, producer: producerName, publishTime, attributes, text } of messages) {
    const dispatchStrategy = DispatchStrategy.Reliable;
    const { producerId } = await service.createProducer({ producerName, topicName, dispatchStrategy });
    await service.sendMessage({
      requestId: BigInt(attributes["x-deduplication-id"]?.split("-")[1] ?? 0),
      msgId: { producerId, topicName },
      payload: new TextEncoder().encode(text),
      publishTime: BigInt(publishTime),
      producerName,
      attributes,
    });
  }
  sessionManager.abort();
}

/** Registers schemas in an empty registry, under their original IDs and versions. */
export async function restoreSchemas({ schemas }: Danube, versions: StoredSchema[]): Promise<void> {
  for (let id = 1; id < Number(versions[0]?.schemaId); id++) {
    await schemas.register(`unused-${id}`, { type: "string" });
  }
  for (const { subject, schemaId, version, type, definition } of versions) {
    expect(await schemas.register(subject, { type, definition })).toMatchObject({
      schemaId: BigInt(schemaId),
      version,
    });
  }
}

/** Waits for a request on the topic of a stored exchange, and publishes the stored reply with its correlation ID. */
export async function respond(broker: EmbeddedBroker, { request, reply }: StoredExchange): Promise<void> {
  const correlation = "x-danube-correlation-id";
  await expect.poll(() => broker.messages(request.topic)).toHaveLength(1);
  const id = String(broker.messages(request.topic)[0]?.attributes[correlation]);
  await restore(broker, { ...reply, attributes: { ...reply.attributes, [correlation]: id } });
}

/** Handles the next `limit` messages, and returns them. */
export async function take<T>(subscription: Subscription<T>, limit: number): Promise<Message<T>[]> {
  const messages: Message<T>[] = [];
  await subscription.run((message) => messages.push(message), { limit, forMs: 10_000 });
  return messages;
}
