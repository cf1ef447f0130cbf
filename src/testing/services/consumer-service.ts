import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { ConsumerService } from "../../../gen/danube/danube_api_pb.ts";
import type { Broker } from "../broker.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import { resolveTopicName } from "../topics/topic-name.ts";
import { findMessage } from "./find-message.ts";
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
  const { subscribe, nack, extendVisibility, reportProgress, cancelTaskTree, closeConsumer } = ConsumerService.method;
  router.rpc(subscribe, (request, context) =>
    intercept("Subscribe", context, () => {
      // Real brokers discard the request if the client has disconnected.
      context.signal.throwIfAborted();
      checkInitialPosition(request);
      return {
        requestId: request.requestId,
        consumerId: broker.join(request.topicName, (topic) => joinTopic(topic, request, clusterContext.options)),
        consumerName: request.consumerName,
      };
    }),
  );
  router.rpc(nack, (request, context) =>
    intercept("Nack", context, async () => {
      const { subscription, offset } = findMessage(broker, request, "negatively acknowledging message");
      await subscription.nack(offset, Number(request.delayMs ?? 0n), request.reason);
      return { requestId: request.requestId };
    }),
  );
  router.rpc(extendVisibility, (request, context) =>
    intercept("ExtendVisibility", context, async () => {
      const { requestId, extensionMs } = request;
      const { subscription, offset } = findMessage(broker, request, "extending visibility");
      const success = await subscription
        .extend(offset, Number(extensionMs))
        .catch(rethrowAsInternal("extending visibility"));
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
      const { subscription, offset } = findMessage(broker, request, "reporting progress");
      const accepted = await subscription
        .storeCheckpoint(offset, checkpoint)
        .catch(rethrowAsInternal("reporting progress"));
      if (extensionMs > 0n) {
        await subscription.extend(offset, Number(extensionMs)).catch(rethrowAsInternal("reporting progress"));
      }
      return { requestId, accepted };
    }),
  );
  router.rpc(cancelTaskTree, ({ requestId, topicName, rootMsgId }, context) =>
    intercept("CancelTaskTree", context, async () => {
      const evictedInFlight = await broker.requireLoaded(resolveTopicName(topicName)).cancelTask(rootMsgId);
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
