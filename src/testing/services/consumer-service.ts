import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Empty, EmptySchema } from "@bufbuild/protobuf/wkt";
import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { type ConsumerRequest, ConsumerRequestSchema, ConsumerService } from "../../../gen/danube/danube_api_pb.ts";
import { untilAborted } from "../../lib/abort.ts";
import type { Broker } from "../broker.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import { decode } from "../server/prost.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import { hasFeature, type Version } from "../versions/features.ts";
import { createMessageFinder, queueCommand, unloadedTopicError } from "./ack-commands.ts";
import { checkInitialPosition, joinTopic } from "./subscribe.ts";

const maxCheckpointBytes = 65_536;

export interface ConsumerServiceOptions {
  broker: Broker;
  clusterContext: ClusterContext;
  intercept: RpcInterceptor;
}

/** Registers a broker's consumer RPCs, except Ack and ReceiveMessages (see fast-path.ts). */
export function registerConsumerService(
  router: ConnectRouter,
  { broker, clusterContext, intercept }: ConsumerServiceOptions,
): void {
  const { options, version } = clusterContext;
  const { subscribe, nack, extendVisibility, reportProgress, cancelTaskTree, closeConsumer } = ConsumerService.method;
  const findMessage = createMessageFinder(broker, clusterContext);
  const decodeSubscribe = createSubscribeDecoder(version);
  router.rpc({ ...subscribe, input: EmptySchema }, (bytes, context) =>
    intercept("Subscribe", context, async () => {
      const request = decodeSubscribe(bytes);
      // Real brokers discard the request if the client has disconnected.
      context.signal.throwIfAborted();
      checkInitialPosition(request, version);
      return {
        requestId: request.requestId,
        consumerId: await broker.join(request.topicName, (topic) =>
          joinTopic(topic, request, options, version, clusterContext.dispatch.faults, context.signal),
        ),
        consumerName: request.consumerName,
      };
    }),
  );
  router.rpc(nack, (request, context) =>
    intercept("Nack", context, async () => {
      const topic = broker.loadedTopics.get(request.msgId?.topicName ?? "");
      // Real brokers need the topic's lock to find out that a subscription is missing.
      if (topic?.lock.isHeldExclusively() && !topic.subscriptions.has(request.subscriptionName)) {
        await topic.lock.waitForExclusiveRelease();
      }
      const target = findMessage(request, "negatively acknowledging message");
      const command = () => target.subscription.nack(target.offset, Number(request.delayMs ?? 0n), request.reason);
      await queueCommand(target, clusterContext, command, () => untilAborted(context.signal));
      return { requestId: request.requestId };
    }),
  );
  router.rpc(extendVisibility, (request, context) =>
    intercept("ExtendVisibility", context, async () => {
      const { requestId, extensionMs } = request;
      const { topic, subscription, offset } = findMessage(request, "extending visibility");
      const pendingExtension = subscription.extend(offset, Number(extensionMs));
      const success = await topic.lock.holdShared(pendingExtension).catch(rethrowAsInternal("extending visibility"));
      // The message's actual deadline may be later than the reported one.
      return { requestId, success, newDeadlineMs: success ? BigInt(Date.now()) + extensionMs : 0n };
    }),
  );
  router.rpc(reportProgress, (request, context) =>
    intercept("ReportProgress", context, async () => {
      const { requestId, checkpoint, extensionMs } = request;
      if (checkpoint.length > maxCheckpointBytes) {
        throw new ConnectError("checkpoint exceeds 64 KiB limit", Code.InvalidArgument);
      }
      const { topic, subscription, offset } = findMessage(request, "reporting progress");
      const pendingReport = subscription.storeCheckpoint(offset, checkpoint);
      const accepted = await topic.lock.holdShared(pendingReport).catch(rethrowAsInternal("reporting progress"));
      if (extensionMs > 0n) {
        await subscription.extend(offset, Number(extensionMs)).catch(rethrowAsInternal("reporting progress"));
      }
      return { requestId, accepted };
    }),
  );
  router.rpc(cancelTaskTree, ({ requestId, topicName, rootMsgId }, context) =>
    intercept("CancelTaskTree", context, async () => {
      const name = clusterContext.resolveTopicName(topicName);
      const topic = broker.loadedTopics.get(name);
      if (!topic) {
        throw unloadedTopicError(clusterContext, name, "cancelling task tree");
      }
      const evictedInFlight = await topic.lock.holdShared(topic.cancelTask(rootMsgId));
      return { requestId, cancelled: true, evictedInFlight };
    }),
  );
  router.rpc(closeConsumer, ({ requestId, consumerId }, context) =>
    intercept("CloseConsumer", context, () => {
      broker.closeConsumer(consumerId);
      return { requestId };
    }),
  );
}

/**
 * Returns a rejection handler that throws the real broker's error for a request that was still queued when the topic
 * was unloaded.
 */
function rethrowAsInternal(operation: string): (reason: Error) => never {
  return ({ message }) => {
    throw new ConnectError(`Error ${operation}: ${message}`, Code.Internal);
  };
}

const keyFiltersFieldNumber = ConsumerRequestSchema.field.keyFilters.number;

/**
 * Returns a function that decodes Subscribe requests like a broker of the given version, with the same decoding errors.
 * The request is passed as an `Empty` message, which preserves the raw bytes. Older brokers do not recognize the key
 * filters field and skip it.
 */
function createSubscribeDecoder(version: Version): (request: Empty) => ConsumerRequest {
  if (hasFeature(version, "keyShared")) {
    return (request) => decode(ConsumerRequestSchema, toBinary(EmptySchema, request));
  }
  return (request) => {
    const supportedFields = (request.$unknown ?? []).filter(({ no }) => no !== keyFiltersFieldNumber);
    return fromBinary(ConsumerRequestSchema, toBinary(EmptySchema, { ...request, $unknown: supportedFields }));
  };
}
