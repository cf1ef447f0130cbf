import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Empty, EmptySchema } from "@bufbuild/protobuf/wkt";
import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { type ConsumerRequest, ConsumerRequestSchema, ConsumerService } from "../../../gen/danube/danube_api_pb.ts";
import { untilAborted } from "../../lib/abort.ts";
import { has, type Version } from "../../protocol/features.ts";
import type { Broker } from "../broker.ts";
import type { Shared } from "../cluster-context.ts";
import type { Around } from "../middleware.ts";
import { decode } from "../prost.ts";
import { messageFinder, queueCommand } from "./acknowledged-message.ts";
import { joinTopic } from "./subscribe.ts";

const maxCheckpointBytes = 65_536;

export interface ConsumerServiceOptions {
  broker: Broker;
  shared: Shared;
  around: Around;
}

/** Registers a broker's consumer RPCs, except Ack and ReceiveMessages (see message-calls.ts). */
export function registerConsumerService(
  router: ConnectRouter,
  { broker, shared, around }: ConsumerServiceOptions,
): void {
  const { options, version } = shared;
  const { subscribe, nack, extendVisibility, reportProgress, cancelTaskTree } = ConsumerService.method;
  const findMessage = messageFinder(broker, shared);
  const readSubscribe = subscribeReader(version);
  router.rpc({ ...subscribe, input: EmptySchema }, (bytes, context) =>
    around("Subscribe", context, async () => {
      const request = readSubscribe(bytes);
      // Real brokers discard the request if the client has disconnected.
      context.signal.throwIfAborted();
      return {
        requestId: request.requestId,
        consumerId: await broker.join(request.topicName, (topic) =>
          joinTopic(topic, request, options, version, shared.dispatch.faults, context.signal),
        ),
        consumerName: request.consumerName,
      };
    }),
  );
  router.rpc(nack, (request, context) =>
    around("Nack", context, async () => {
      const found = findMessage(request, "negatively acknowledging message");
      const command = () => found.subscription.nack(found.offset, Number(request.delayMs ?? 0n), request.reason);
      await queueCommand(found, shared, command, () => untilAborted(context.signal));
      return { requestId: request.requestId };
    }),
  );
  router.rpc(extendVisibility, (request, context) =>
    around("ExtendVisibility", context, async () => {
      const { requestId, extensionMs } = request;
      const { topic, subscription, offset } = findMessage(request, "extending visibility");
      const extending = subscription.extend(offset, Number(extensionMs));
      const success = await topic.lock.holdShared(extending).catch(failed("extending visibility"));
      // The message's actual deadline may be later than the reported one.
      return { requestId, success, newDeadlineMs: success ? BigInt(Date.now()) + extensionMs : 0n };
    }),
  );
  router.rpc(reportProgress, (request, context) =>
    around("ReportProgress", context, async () => {
      const { requestId, checkpoint, extensionMs } = request;
      if (checkpoint.length > maxCheckpointBytes) {
        throw new ConnectError("checkpoint exceeds 64 KiB limit", Code.InvalidArgument);
      }
      const { topic, subscription, offset } = findMessage(request, "reporting progress");
      const reporting = subscription.report(offset, checkpoint);
      const accepted = await topic.lock.holdShared(reporting).catch(failed("reporting progress"));
      if (extensionMs > 0n) {
        await subscription.extend(offset, Number(extensionMs)).catch(failed("reporting progress"));
      }
      return { requestId, accepted };
    }),
  );
  router.rpc(cancelTaskTree, ({ requestId, topicName, rootMsgId }, context) =>
    around("CancelTaskTree", context, async () => {
      const name = shared.topicNames(topicName);
      const topic = broker.loaded.get(name);
      if (!topic) {
        throw new ConnectError(`Error cancelling task tree: Topic ${name} not found in registry`, Code.Internal);
      }
      const evictedInFlight = await topic.lock.holdShared(topic.cancelTask(rootMsgId));
      return { requestId, cancelled: true, evictedInFlight };
    }),
  );
}

/**
 * Returns a rejection handler that throws the real broker's error for a request that was still queued when the topic
 * was unloaded.
 */
function failed(doing: string): (reason: Error) => never {
  return ({ message }) => {
    throw new ConnectError(`Error ${doing}: ${message}`, Code.Internal);
  };
}

const keyFilters = ConsumerRequestSchema.field.keyFilters.number;

/**
 * Returns a function that decodes Subscribe requests like a broker of the given version, with the same decoding errors.
 * The request is passed as an `Empty` message, which preserves the raw bytes. Older brokers do not recognize the key
 * filters field and skip it.
 */
function subscribeReader(version: Version): (request: Empty) => ConsumerRequest {
  if (has(version, "keyShared")) {
    return (request) => decode(ConsumerRequestSchema, toBinary(EmptySchema, request));
  }
  return (request) => {
    const known = (request.$unknown ?? []).filter(({ no }) => no !== keyFilters);
    return fromBinary(ConsumerRequestSchema, toBinary(EmptySchema, { ...request, $unknown: known }));
  };
}
