import { Code, ConnectError } from "@connectrpc/connect";
import { frameMessage } from "../../transport/grpc/messages.ts";
import { receiveMessages } from "../../wire/delivered-message.ts";
import type { Broker } from "../broker.ts";
import type { Attachment, Consumer } from "../consumers/consumer.ts";
import { encodeForDelivery } from "../consumers/stored-message.ts";
import type { ConsumerEntry, DispatchSettings } from "../consumers/subscription.ts";
import type { Exchange, RequestHandler } from "../http2/exchange.ts";
import { decodeRequest } from "../server/grpc-request.ts";
import { grpcHeaders, grpcOkTrailers, sendError } from "../server/grpc-response.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import { hasFeature, type Version } from "../versions/features.ts";

type Faults = DispatchSettings["faults"];

/** Disconnects that wait for a blocked subscription. Until they complete, the consumer's next one goes unnoticed. */
const stuckDisconnects = new WeakMap<Consumer, Promise<void>>();

/** Handles ReceiveMessages, the stream that delivers a consumer's messages. */
export function createReceiveHandler(
  broker: Broker,
  version: Version,
  faults: Faults,
  intercept: RpcInterceptor,
): RequestHandler {
  const looksUpConsumerFirst = hasFeature(version, "topicScopedPermissions");
  const countsDeliveries = !hasFeature(version, "oldConsumers");

  /**
   * Selects the error for a failed call. Danube versions with the `looksUpConsumerFirst` feature look up the consumer
   * before they check permissions, so an unknown ID takes precedence over an injected PERMISSION_DENIED.
   */
  function selectError(exchange: Exchange, reason: unknown): unknown {
    if (looksUpConsumerFirst && ConnectError.from(reason).code === Code.PermissionDenied) {
      try {
        findConsumer(broker, version, exchange);
      } catch (error) {
        return error;
      }
    }
    return reason;
  }

  return (exchange) => {
    intercept("ReceiveMessages", exchange, () => openStream(broker, version, exchange, faults)).then(
      (stream) => deliver(exchange, stream, countsDeliveries),
      // The status goes in the headers, because clients treat headers without a status as an open stream.
      (reason) => sendError(exchange, selectError(exchange, reason)),
    );
  };
}

function findConsumer(broker: Broker, version: Version, exchange: Exchange): ConsumerEntry {
  const { consumerId } = decodeRequest(exchange, receiveMessages.input.decode);
  const entry = broker.findConsumer(consumerId);
  if (entry) {
    return entry;
  }
  if (hasFeature(version, "oldRouting")) {
    throw new ConnectError(`The consumer with the id ${consumerId} does not exist`, Code.NotFound);
  }
  const message = `The consumer with the id ${consumerId} is not on this broker any more, subscribe again`;
  throw new ConnectError(message, Code.Unavailable);
}

function openStream(
  broker: Broker,
  version: Version,
  exchange: Exchange,
  faults: Faults,
): Attachment | Promise<Attachment> {
  const unlocked = broker
    .lockOf(decodeRequest(exchange, receiveMessages.input.decode).consumerId)
    ?.waitForExclusiveRelease();
  if (unlocked) {
    return unlocked.then(() => openStream(broker, version, exchange, faults));
  }
  if (exchange.isEnded()) {
    // Discard the request, as Subscribe does. The client would not read this stream, and attaching it would end any
    // newer stream of the consumer.
    throw new ConnectError("the client disconnected", Code.Aborted);
  }
  const { consumer, subscription } = findConsumer(broker, version, exchange);
  const stream = consumer.attach();
  function detach(): void {
    if (stream.detach()) {
      const isStuck = subscription.isFull() && faults.has("blocked-subscription-locks-topic");
      const redelivery = subscription.redeliver(consumer);
      if (isStuck) {
        stuckDisconnects.set(
          consumer,
          redelivery.then(() => void stuckDisconnects.delete(consumer)),
        );
      }
    }
  }
  exchange.onAbort = () => {
    void (stuckDisconnects.get(consumer)?.then(detach) ?? detach());
    exchange.onSent();
  };
  subscription.onAttached(consumer);
  return stream;
}

async function deliver(exchange: Exchange, stream: Attachment, countsDeliveries: boolean): Promise<void> {
  // Send the headers before the first message, so that clients know that the stream is open.
  exchange.respond(grpcHeaders);
  for (let entry = await stream.next(); entry; entry = await stream.next()) {
    const encoded = encodeForDelivery(entry, countsDeliveries ? (entry.deliveryCount ?? 1) : 0);
    if (!exchange.write(frameMessage(encoded)) && !exchange.isEnded()) {
      await new Promise<void>((resolve) => (exchange.onSent = resolve));
    }
  }
  exchange.end(grpcOkTrailers);
}
