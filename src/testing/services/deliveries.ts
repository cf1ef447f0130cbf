import { Code, ConnectError } from "@connectrpc/connect";
import { frameMessage } from "../../transport/grpc/messages.ts";
import { receiveMessages } from "../../wire/delivered-message.ts";
import type { Broker } from "../broker.ts";
import type { Attachment } from "../consumers/consumer.ts";
import { encodeForDelivery } from "../consumers/stored-message.ts";
import type { ConsumerEntry } from "../consumers/subscription.ts";
import type { Exchange, RequestHandler } from "../http2/exchange.ts";
import { decodeRequest } from "../server/grpc-request.ts";
import { grpcHeaders, grpcOkTrailers, sendError } from "../server/grpc-response.ts";
import type { RpcInterceptor } from "../server/middleware.ts";

/** Handles ReceiveMessages, the stream that delivers a consumer's messages. */
export function createReceiveHandler(broker: Broker, intercept: RpcInterceptor): RequestHandler {
  /**
   * Selects the error for a failed call. Real brokers look up the consumer before they check permissions, so an unknown
   * ID takes precedence over an injected PERMISSION_DENIED.
   */
  function selectError(exchange: Exchange, reason: unknown): unknown {
    if (ConnectError.from(reason).code === Code.PermissionDenied) {
      try {
        findConsumer(broker, exchange);
      } catch (error) {
        return error;
      }
    }
    return reason;
  }

  return (exchange) => {
    intercept("ReceiveMessages", exchange, () => openStream(broker, exchange)).then(
      (stream) => deliver(exchange, stream),
      // The status goes in the headers, because clients treat headers without a status as an open stream.
      (reason) => sendError(exchange, selectError(exchange, reason)),
    );
  };
}

function findConsumer(broker: Broker, exchange: Exchange): ConsumerEntry {
  const { consumerId } = decodeRequest(exchange, receiveMessages.input.decode);
  const entry = broker.findConsumer(consumerId);
  if (entry) {
    return entry;
  }
  const message = `The consumer with the id ${consumerId} is not on this broker any more, subscribe again`;
  throw new ConnectError(message, Code.Unavailable);
}

function openStream(broker: Broker, exchange: Exchange): Attachment {
  if (exchange.isEnded()) {
    // Discard the request, as Subscribe does. The client would not read this stream, and attaching it would end any
    // newer stream of the consumer.
    throw new ConnectError("the client disconnected", Code.Aborted);
  }
  const { consumer, subscription } = findConsumer(broker, exchange);
  const stream = consumer.attach();
  exchange.onAbort = () => {
    if (stream.detach()) {
      subscription.onStreamChanged(consumer);
    }
    exchange.onSent();
  };
  subscription.onStreamChanged(consumer);
  return stream;
}

async function deliver(exchange: Exchange, stream: Attachment): Promise<void> {
  // Send the headers before the first message, so that clients know that the stream is open.
  exchange.respond(grpcHeaders);
  for (let entry = await stream.next(); entry; entry = await stream.next()) {
    if (!exchange.write(frameMessage(encodeForDelivery(entry))) && !exchange.isEnded()) {
      await new Promise<void>((resolve) => (exchange.onSent = resolve));
    }
  }
  exchange.end(grpcOkTrailers);
}
