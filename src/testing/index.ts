/**
 * For tests: {@link startBroker} starts the embedded broker, {@link openReader} reads back what was published,
 * and {@link createTestMessage} and {@link createTestContext} create the arguments of a handler.
 *
 * @module @danube-messaging/client/testing
 */

export type { AdminRpc } from "./admin/rpc.ts";
export type { BrokerGeneration } from "./generations.ts";
export { openReader } from "./open-reader.ts";
export type { Reader, Reading, ReadMessage } from "./reader.ts";
export { startBroker } from "./start.ts";
export type { TestContext, TestMessage } from "./test-message.ts";
export { createTestContext, createTestMessage } from "./test-message.ts";
export type {
  AcceptedMessage,
  BrokerFault,
  BrokerOptions,
  EmbeddedBroker,
  Fault,
  NewTopicOptions,
  PublishOptions,
  Rpc,
  TopicRetention,
  TopicState,
} from "./types.ts";
