import { toBinary } from "@bufbuild/protobuf";
import { EmptySchema } from "@bufbuild/protobuf/wkt";
import type { ConnectRouter } from "@connectrpc/connect";
import {
  Discovery,
  TopicLookupResponse_LookupType as LookupType,
  ProducerService,
} from "../../gen/danube/danube_api_pb.ts";
import { sleep } from "../lib/sleep.ts";
import { has } from "../protocol/features.ts";
import type { Around } from "./around.ts";
import type { Broker } from "./broker.ts";
import { producerRequestReader } from "./producer-request.ts";
import type { Shared } from "./shared.ts";

/** How long a real broker takes to write the metadata of a new topic. */
const creationMs = 10;

/** The addresses that a broker advertises to clients. */
export interface Advertised {
  connectUrl: string;
  brokerUrl: string;
  /** The `host:port` address that the broker listens on. */
  listening: string;
}

export interface ServicesOptions {
  broker: Broker;
  shared: Shared;
  advertised(index: number): Advertised;
  proxy: boolean;
  around: Around;
}

/** Registers a broker's discovery and CreateProducer RPCs. */
export function registerServices(
  router: ConnectRouter,
  { broker, shared, advertised, proxy, around }: ServicesOptions,
): void {
  const { metadata, version, failures, topicNames } = shared;
  const readProducerRequest = producerRequestReader(version);

  function address(index: number, here: boolean): { connectUrl: string; brokerUrl?: string; proxy?: boolean } {
    const { connectUrl, brokerUrl, listening } = advertised(index);
    if (has(version, "bareAddress")) {
      // If the broker serves the topic itself, it returns its listen address instead of its advertised address.
      return { connectUrl: here ? listening : brokerUrl };
    }
    return { connectUrl, brokerUrl, proxy };
  }

  router.service(Discovery, {
    topicLookup: ({ requestId, topic: given }, context) =>
      around("TopicLookup", context, () => {
        const topic = topicNames(given);
        const here = broker.loaded.has(topic);
        const index = here ? broker.index : metadata.findBroker(topic);
        if (index === undefined) {
          throw failures.topicNotFound(`Unable to find the requested topic: ${topic}`);
        }
        return {
          requestId,
          responseType: here ? LookupType.Connect : LookupType.Redirect,
          ...address(index, here),
        };
      }),
    topicPartitions: ({ requestId, topic }, context) =>
      around("TopicPartitions", context, () => ({
        requestId,
        partitions: metadata.partitionsOf(topicNames(topic)),
      })),
  });

  const { createProducer } = ProducerService.method;
  // An `Empty` message preserves the raw bytes as unknown fields, so that each emulated version can use its own
  // decoder.
  router.rpc({ ...createProducer, input: EmptySchema }, (request, context) =>
    around("CreateProducer", context, async () => {
      const wanted = readProducerRequest(toBinary(EmptySchema, request));
      if (
        shared.dispatch.faults.has("canceled-creation-orphans-topic") &&
        !metadata.topics.has(topicNames(wanted.topic))
      ) {
        await sleep(creationMs, context.signal);
        if (context.signal.aborted) {
          broker.createWithoutOwner(wanted);
          context.signal.throwIfAborted();
        }
      }
      const producerId = broker.createProducer(wanted);
      return { requestId: wanted.requestId, producerId, producerName: wanted.name };
    }),
  );
}
