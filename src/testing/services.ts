import { toBinary } from "@bufbuild/protobuf";
import { EmptySchema } from "@bufbuild/protobuf/wkt";
import { Code, type ConnectRouter } from "@connectrpc/connect";
import {
  Discovery,
  TopicLookupResponse_LookupType as LookupType,
  ProducerService,
} from "../../gen/danube/danube_api_pb.ts";
import { AuthService, ErrorType, Discovery as LegacyDiscovery } from "../../gen/danube_0_4/danube_api_pb.ts";
import { sleep } from "../lib/timers.ts";
import { type Feature, has, type Version } from "../protocol/features.ts";
import { type AccessRecords, registerSecurityAdmin } from "./admin/access.ts";
import { registerBrokerAdmin, registerNamespaceAdmin } from "./admin/brokers.ts";
import type { AdminServiceOptions } from "./admin/cluster.ts";
import { registerTopicAdmin } from "./admin/topics.ts";
import type { Broker } from "./broker.ts";
import type { Shared } from "./cluster-context.ts";
import type { Around } from "./middleware.ts";
import { producerRequestReader } from "./producer-request.ts";
import type { BrokerFault } from "./types.ts";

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

/** Registers the RPCs that only older brokers have. */
export function registerLegacyServices(
  router: ConnectRouter,
  { shared, around }: { shared: Shared; around: Around },
): void {
  const { metadata, failures, credentials, topicNames } = shared;

  router.rpc(AuthService.method.authenticate, ({ apiKey }, context) =>
    around("Authenticate", context, () => ({ token: credentials.exchange(apiKey) })),
  );

  router.rpc(LegacyDiscovery.method.getSchema, ({ requestId, topic }, context) =>
    around("GetSchema", context, () => {
      // Real brokers assume that all partitions share a schema, and that any topic whose name starts with the requested
      // name is a partition.
      const [first] = metadata.partitionsOf(topicNames(topic));
      if (first === undefined) {
        const message = `Unable to find the requested topic: ${topic}`;
        throw failures.of(message, Code.NotFound, ErrorType.TOPIC_NOT_FOUND);
      }
      const schema = metadata.topics.get(first)?.schema;
      if (!schema) {
        return { requestId };
      }
      const { name, type, definition } = schema;
      return { requestId, schema: { name, typeSchema: type, schemaData: new Uint8Array(definition) } };
    }),
  );
}

/** Path prefixes of RPCs, each paired with the feature that a broker needs in order to serve those RPCs. */
const calls: readonly (readonly [feature: Feature, path: string])[] = [
  ["inlineSchema", "/danube.Discovery/GetSchema"],
  ["apiKeys", "/danube.AuthService/"],
  ["registry", "/danube_schema.SchemaRegistry/"],
  ["topicSchemaConfig", "/danube_schema.SchemaRegistry/ConfigureTopicSchema"],
  ["topicSchemaConfig", "/danube_schema.SchemaRegistry/UpdateTopicValidationPolicy"],
  ["topicSchemaConfig", "/danube_schema.SchemaRegistry/GetTopicSchemaConfig"],
  ["listSubjects", "/danube_schema.SchemaRegistry/ListSubjects"],
  ["nack", "/danube.ConsumerService/Nack"],
  ["leases", "/danube.ConsumerService/ExtendVisibility"],
  ["tasks", "/danube.ConsumerService/ReportProgress"],
  ["tasks", "/danube.ConsumerService/CancelTaskTree"],
  ["adminWithClients", "/danube_admin."],
];

/** Removes from the router the RPCs that the given Danube version does not implement. */
export function removeMissing({ handlers }: ConnectRouter, version: Version, faults: ReadonlySet<BrokerFault>): void {
  const missing = calls.filter(
    ([feature]) => !has(version, feature) || (feature === "leases" && faults.has("ack-timeout-is-fixed")),
  );
  const present = handlers.filter(({ requestPath }) => !missing.some(([, path]) => requestPath.startsWith(path)));
  handlers.splice(0, handlers.length, ...present);
}

/**
 * Registers a broker's admin API, which uses the error messages of Danube 0.15.1. The roles and bindings in `access`
 * are shared by all brokers.
 */
export function registerAdminServices(
  router: ConnectRouter,
  options: AdminServiceOptions,
  access: AccessRecords,
): void {
  registerBrokerAdmin(router, options);
  registerNamespaceAdmin(router, options);
  registerTopicAdmin(router, options);
  registerSecurityAdmin(router, options, access);
}
