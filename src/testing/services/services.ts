import { toBinary } from "@bufbuild/protobuf";
import { EmptySchema } from "@bufbuild/protobuf/wkt";
import { Code, type ConnectRouter } from "@connectrpc/connect";
import {
  Discovery,
  TopicLookupResponse_LookupType as LookupType,
  ProducerService,
} from "../../../gen/danube/danube_api_pb.ts";
import { AuthService, ErrorType, Discovery as LegacyDiscovery } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { sleep } from "../../lib/timers.ts";
import { type AccessRecords, registerSecurityAdmin } from "../admin/access.ts";
import { registerBrokerAdmin, registerNamespaceAdmin } from "../admin/brokers.ts";
import type { AdminServiceOptions } from "../admin/cluster.ts";
import { registerTopicAdmin } from "../admin/topics.ts";
import type { Broker } from "../broker.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import { createProducerRequestDecoder } from "../topics/producer-request.ts";
import type { BrokerFault } from "../types.ts";
import { type Feature, hasFeature, type Version } from "../versions/features.ts";

/** How long a real broker takes to write the metadata of a new topic. */
const creationMs = 10;

/** The addresses that a broker advertises to clients. */
export interface AdvertisedAddresses {
  connectUrl: string;
  brokerUrl: string;
  /** The `host:port` address that the broker listens on. */
  listenAddress: string;
}

export interface ServicesOptions {
  broker: Broker;
  clusterContext: ClusterContext;
  addressesOf(index: number): AdvertisedAddresses;
  proxy: boolean;
  intercept: RpcInterceptor;
}

/** Registers a broker's discovery and CreateProducer RPCs. */
export function registerServices(
  router: ConnectRouter,
  { broker, clusterContext, addressesOf, proxy, intercept }: ServicesOptions,
): void {
  const { metadata, version, errors, resolveTopicName } = clusterContext;
  const decodeProducerRequest = createProducerRequestDecoder(version);

  function getLookupAddress(
    index: number,
    isLocal: boolean,
  ): { connectUrl: string; brokerUrl?: string; proxy?: boolean } {
    const { connectUrl, brokerUrl, listenAddress } = addressesOf(index);
    if (hasFeature(version, "bareAddress")) {
      // If the broker serves the topic itself, it returns its listen address instead of its advertised address.
      return { connectUrl: isLocal ? listenAddress : brokerUrl };
    }
    return { connectUrl, brokerUrl, proxy };
  }

  router.service(Discovery, {
    topicLookup: ({ requestId, topic: requestedName }, context) =>
      intercept("TopicLookup", context, () => {
        const topic = resolveTopicName(requestedName);
        const isLocal = broker.loadedTopics.has(topic);
        const index = isLocal ? broker.index : metadata.findBroker(topic);
        if (index === undefined) {
          throw errors.topicNotFound(`Unable to find the requested topic: ${topic}`);
        }
        return {
          requestId,
          responseType: isLocal ? LookupType.Connect : LookupType.Redirect,
          ...getLookupAddress(index, isLocal),
        };
      }),
    topicPartitions: ({ requestId, topic }, context) =>
      intercept("TopicPartitions", context, () => ({
        requestId,
        partitions: metadata.partitionsOf(resolveTopicName(topic)),
      })),
  });

  const { createProducer } = ProducerService.method;
  // An `Empty` message preserves the raw bytes as unknown fields, so that each emulated version can use its own
  // decoder.
  router.rpc({ ...createProducer, input: EmptySchema }, (request, context) =>
    intercept("CreateProducer", context, async () => {
      const producerRequest = decodeProducerRequest(toBinary(EmptySchema, request));
      if (
        clusterContext.dispatch.faults.has("canceled-creation-orphans-topic") &&
        !metadata.topics.has(resolveTopicName(producerRequest.topic))
      ) {
        await sleep(creationMs, context.signal);
        if (context.signal.aborted) {
          broker.createWithoutOwner(producerRequest);
          context.signal.throwIfAborted();
        }
      }
      const producerId = await broker.createProducer(producerRequest);
      return { requestId: producerRequest.requestId, producerId, producerName: producerRequest.name };
    }),
  );
}

/** Registers the RPCs that only older brokers have. */
export function registerLegacyServices(
  router: ConnectRouter,
  { clusterContext, intercept }: { clusterContext: ClusterContext; intercept: RpcInterceptor },
): void {
  const { metadata, errors, authenticator, resolveTopicName } = clusterContext;

  router.rpc(AuthService.method.authenticate, ({ apiKey }, context) =>
    intercept("Authenticate", context, () => ({ token: authenticator.exchange(apiKey) })),
  );

  router.rpc(LegacyDiscovery.method.getSchema, ({ requestId, topic }, context) =>
    intercept("GetSchema", context, () => {
      // Real brokers assume that all partitions share a schema, and that any topic whose name starts with the requested
      // name is a partition.
      const [first] = metadata.partitionsOf(resolveTopicName(topic));
      if (first === undefined) {
        const message = `Unable to find the requested topic: ${topic}`;
        throw errors.create(message, Code.NotFound, ErrorType.TOPIC_NOT_FOUND);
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
const featureGatedPaths: readonly (readonly [feature: Feature, path: string])[] = [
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
  ["closeConsumer", "/danube.ConsumerService/CloseConsumer"],
  ["adminOnClientPort", "/danube_admin."],
];

/** Removes from the router the RPCs that the given Danube version does not implement. */
export function removeUnsupportedRpcs(
  { handlers }: ConnectRouter,
  version: Version,
  faults: ReadonlySet<BrokerFault>,
): void {
  const unsupported = featureGatedPaths.filter(
    ([feature]) => !hasFeature(version, feature) || (feature === "leases" && faults.has("ack-timeout-is-fixed")),
  );
  const supported = handlers.filter(({ requestPath }) => !unsupported.some(([, path]) => requestPath.startsWith(path)));
  handlers.splice(0, handlers.length, ...supported);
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
