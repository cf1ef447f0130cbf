/**
 * Test utilities. {@link startBroker} starts the embedded broker, {@link openReader} reads published messages, and
 * {@link createTestMessage} and {@link createTestContext} create the arguments for a handler.
 *
 * @module @danube-messaging/client/testing
 */

export type { AdminRpc } from "../testing/admin-rpc.ts";
export { startBroker } from "../testing/start.ts";
export type {
  AcceptedMessage,
  BrokerFault,
  BrokerOptions,
  EmbeddedBroker,
  Fault,
  NewTopicOptions,
  PublishOptions,
  Rpc,
  TopicState,
  WebOptions,
} from "../testing/types.ts";
export { openReader } from "../testing/utilities/open-reader.ts";
export type { Reader, Reading, ReadMessage } from "../testing/utilities/reader.ts";
export type { TestContext, TestMessage } from "../testing/utilities/test-message.ts";
export { createTestContext, createTestMessage } from "../testing/utilities/test-message.ts";
