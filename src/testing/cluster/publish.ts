import { create } from "@bufbuild/protobuf";
import { type StreamMessage, StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
import { utf8 } from "../../lib/bytes.ts";
import { checkOptions, checkString } from "../../lib/check.ts";
import { asBytes } from "../../lib/cross-realm.ts";
import { defaultRoute, type Route } from "../../producer/routing.ts";
import type { BinaryData } from "../../schema/primitives.ts";
import { randomId } from "../lib/random-id.ts";
import type { PublishOptions } from "../types.ts";
import type { ClusterTopics } from "./cluster-topics.ts";

const optionNames = ["key", "attributes", "producer", "schemaId", "schemaVersion"] as const;

/** Implements `EmbeddedBroker.publish()`. */
export function createPublish(
  topics: ClusterTopics,
): (topic: string, payload: string | BinaryData, options?: PublishOptions) => Promise<void> {
  const producerId = randomId();
  const routes = new Map<string, Route>();
  let requestId = 0n;

  return async (topic, payload, options = {}) => {
    checkOptions("the options of publish()", options, optionNames);
    const { key, attributes = {}, producer = "test", schemaId, schemaVersion } = options;
    const bytes = asBytes(payload);
    if (!bytes) {
      checkString("payload", payload);
    }
    const names = topics.names(topic);
    const route = routes.get(topic) ?? defaultRoute(0);
    routes.set(topic, route);
    const name = names[route({ key, attributes }, names.length)] as string;
    const message: StreamMessage = create(StreamMessageSchema, {
      requestId: ++requestId,
      msgId: { producerId, topicName: name, brokerAddr: "" },
      payload: bytes ? new Uint8Array(bytes) : utf8.encode(payload as string),
      publishTime: BigInt(Date.now()),
      producerName: producer,
      attributes: { ...attributes },
      ...(key !== undefined && { routingKey: key }),
      ...(schemaId !== undefined && { schemaId }),
      ...(schemaVersion !== undefined && { schemaVersion }),
    });
    const served = await topics.waitUntilServed(name);
    served.topic.publish(message, served.broker);
  };
}
