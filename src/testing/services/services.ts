import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  Discovery,
  TopicLookupResponse_LookupType as LookupType,
  ProducerService,
} from "../../../gen/danube/danube_api_pb.ts";
import { StorageService } from "../../../gen/danube/danube_storage_pb.ts";
import { sleep } from "../../lib/timers.ts";
import { type AccessRecords, registerSecurityAdmin } from "../admin/access.ts";
import { registerBrokerAdmin, registerNamespaceAdmin } from "../admin/brokers.ts";
import type { AdminServiceOptions } from "../admin/cluster.ts";
import { registerTopicAdmin } from "../admin/topics.ts";
import type { Broker } from "../broker.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import { toRequestedProducer } from "../topics/producer-request.ts";
import { resolveTopicName } from "../topics/topic-name.ts";

/** How long a real broker takes to write the metadata of a new topic. */
const creationMs = 10;

/** The addresses that a broker advertises to clients. */
export interface AdvertisedAddresses {
  connectUrl: string;
  brokerUrl: string;
}

export interface ServicesOptions {
  broker: Broker;
  clusterContext: ClusterContext;
  addressesOf(index: number): AdvertisedAddresses;
  proxy: boolean;
  intercept: RpcInterceptor;
}

/** Registers a broker's discovery, storage and CreateProducer RPCs. */
export function registerServices(
  router: ConnectRouter,
  { broker, clusterContext, addressesOf, proxy, intercept }: ServicesOptions,
): void {
  const { metadata } = clusterContext;

  router.service(Discovery, {
    topicLookup: ({ requestId, topic: requestedName }, context) =>
      intercept("TopicLookup", context, () => {
        const topic = resolveTopicName(requestedName);
        const isLocal = broker.loadedTopics.has(topic);
        const index = isLocal ? broker.index : metadata.findBroker(topic);
        if (index === undefined) {
          throw new ConnectError(`Unable to find the requested topic: ${topic}`, Code.NotFound);
        }
        return {
          requestId,
          responseType: isLocal ? LookupType.Connect : LookupType.Redirect,
          ...addressesOf(index),
          proxy,
        };
      }),
    topicPartitions: ({ requestId, topic }, context) =>
      intercept("TopicPartitions", context, () => ({
        requestId,
        partitions: metadata.partitionsOf(resolveTopicName(topic)),
      })),
  });

  router.rpc(StorageService.method.listSegmentDescriptors, ({ topic, afterOffset = -1n }, context) =>
    intercept("ListSegmentDescriptors", context, () => {
      const { storedLength = 0, storedAt = 0, lost } = metadata.topics.get(topic) ?? {};
      const listsLost = lost && clusterContext.dispatch.faults.has("lost-log-stays-listed");
      const segments = [{ length: storedLength, at: storedAt }, ...(listsLost ? [lost] : [])].map(({ length, at }) => ({
        endOffset: BigInt(length - 1),
        createdAt: BigInt(Math.floor(at / 1_000)),
      }));
      const isShared = !clusterContext.standalone && clusterContext.options.storage !== "local";
      return { segments: isShared ? segments.filter(({ endOffset }) => endOffset > afterOffset) : [] };
    }),
  );

  router.rpc(ProducerService.method.createProducer, (request, context) =>
    intercept("CreateProducer", context, async () => {
      const producerRequest = toRequestedProducer(request);
      if (
        clusterContext.dispatch.faults.has("canceled-creation-orphans-topic") &&
        !metadata.topics.has(producerRequest.topic)
      ) {
        await sleep(creationMs, context.signal);
        if (context.signal.aborted) {
          broker.createWithoutOwner(producerRequest);
          context.signal.throwIfAborted();
        }
      }
      const producerId = broker.createProducer(producerRequest);
      return { requestId: request.requestId, producerId, producerName: producerRequest.name };
    }),
  );
}

/** Registers a broker's admin API. The roles and bindings in `access` are shared by all brokers. */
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
