import { Code, ConnectError } from "@connectrpc/connect";
import { has, type Version } from "../../protocol/features.ts";
import { prefixed } from "../../transport/grpc/messages.ts";
import { receiveMessages } from "../../wire/delivered-message.ts";
import type { Broker } from "../broker.ts";
import { messageOf } from "../grpc-request.ts";
import { grpcHead, grpcOk, refuse } from "../grpc-response.ts";
import type { Exchange, RequestHandler } from "../http2/exchange.ts";
import type { Around } from "../middleware.ts";
import type { Attachment, Consumer } from "./consumer.ts";
import { delivered } from "./stored-message.ts";
import type { Dispatch, KnownConsumer } from "./subscription.ts";

type Faults = Dispatch["faults"];

/** Disconnects that wait for a blocked subscription. Until they complete, the consumer's next one goes unnoticed. */
const stuckDisconnects = new WeakMap<Consumer, Promise<void>>();

/** Handles ReceiveMessages, the stream that delivers a consumer's messages. */
export function deliveries(broker: Broker, version: Version, faults: Faults, around: Around): RequestHandler {
  const rightsOfKnown = has(version, "rightsOfKnown");

  /**
   * Selects the error for a failed call. Danube versions with the `rightsOfKnown` feature look up the consumer before
   * they check permissions, so NOT_FOUND takes precedence over an injected PERMISSION_DENIED.
   */
  function failureOf(exchange: Exchange, reason: unknown): unknown {
    if (rightsOfKnown && ConnectError.from(reason).code === Code.PermissionDenied) {
      try {
        findConsumer(broker, exchange);
      } catch (unknown) {
        return unknown;
      }
    }
    return reason;
  }

  return (exchange) => {
    around("ReceiveMessages", exchange, () => openStream(broker, exchange, faults)).then(
      (stream) => deliver(exchange, stream),
      // The status goes in the headers, because clients treat headers without a status as an open stream.
      (reason) => refuse(exchange, failureOf(exchange, reason)),
    );
  };
}

function findConsumer(broker: Broker, exchange: Exchange): KnownConsumer {
  const { consumerId } = messageOf(exchange, receiveMessages.input.decode);
  const found = broker.findConsumer(consumerId);
  if (!found) {
    throw new ConnectError(`The consumer with the id ${consumerId} does not exist`, Code.NotFound);
  }
  return found;
}

function openStream(broker: Broker, exchange: Exchange, faults: Faults): Attachment | Promise<Attachment> {
  const unlocked = broker.lockOf(messageOf(exchange, receiveMessages.input.decode).consumerId)?.exclusiveReleased();
  if (unlocked) {
    return unlocked.then(() => openStream(broker, exchange, faults));
  }
  if (exchange.isOver()) {
    // Discard the request, as Subscribe does. The client would not read this stream, and attaching it would end any
    // newer stream of the consumer.
    throw new ConnectError("the client disconnected", Code.Aborted);
  }
  const { consumer, subscription } = findConsumer(broker, exchange);
  const stream = consumer.attach();
  function detach(): void {
    if (stream.detach()) {
      const isStuck = subscription.isFull() && faults.has("blocked-subscription-locks-topic");
      const redelivering = subscription.redeliver(consumer);
      if (isStuck) {
        stuckDisconnects.set(
          consumer,
          redelivering.then(() => void stuckDisconnects.delete(consumer)),
        );
      }
    }
  }
  exchange.onGone = () => {
    void (stuckDisconnects.get(consumer)?.then(detach) ?? detach());
    exchange.onSent();
  };
  subscription.attached(consumer);
  return stream;
}

async function deliver(exchange: Exchange, stream: Attachment): Promise<void> {
  // Send the headers before the first message, so that clients know that the stream is open.
  exchange.respond(grpcHead);
  for (let stored = await stream.next(); stored; stored = await stream.next()) {
    if (!exchange.write(prefixed(delivered(stored))) && !exchange.isOver()) {
      await new Promise<void>((resolve) => (exchange.onSent = resolve));
    }
  }
  exchange.end(grpcOk);
}
