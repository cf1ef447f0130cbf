import { fromBinary } from "@bufbuild/protobuf";
import type { StreamMessage } from "../../gen/danube/danube_api_pb.ts";
import { StreamMessageSchema } from "../../gen/danube/danube_api_pb.ts";
import { ack, sendMessage } from "../../gen/danube/danube_api_wire.ts";
import { has, type Version } from "../protocol/features.ts";
import { receiveMessages } from "../wire/delivered-message.ts";
import type { Around } from "./around.ts";
import type { Broker } from "./broker.ts";
import { messageFinder, queueCommand } from "./consumers/acknowledged-message.ts";
import { deliveries } from "./consumers/deliveries.ts";
import { answer, ofGrpc, refuse } from "./grpc-answer.ts";
import { messageOf } from "./grpc-request.ts";
import type { Exchange, RequestHandler } from "./http2/exchange.ts";
import type { Shared } from "./shared.ts";
import type { Rpc } from "./types.ts";

export interface MessageCallsOptions {
  broker: Broker;
  shared: Shared;
  around: Around;
}

/**
 * Creates the handlers for the per-message RPCs, keyed by path. These handlers bypass Connect, whose overhead would
 * dominate the cost of processing a message.
 */
export function messageCalls({ broker, shared, around }: MessageCallsOptions): ReadonlyMap<string, RequestHandler> {
  const readMessage = messageReader(shared.version);
  const findMessage = messageFinder(broker, shared);

  /** Handles a unary RPC whose response contains only the request ID. */
  function unary<T extends { requestId: bigint }>(
    rpc: Rpc,
    decode: (bytes: Uint8Array) => T,
    work: (request: T, exchange: Exchange) => Promise<unknown> | undefined,
  ): RequestHandler {
    return ofGrpc((exchange) => {
      around(rpc, exchange, async () => {
        const request = messageOf(exchange, decode);
        await work(request, exchange);
        return request.requestId;
      }).then(
        (requestId) => answer(exchange, sendMessage.output.encode({ requestId })),
        (reason) => refuse(exchange, reason),
      );
    });
  }

  return new Map([
    [
      sendMessage.path,
      unary(
        "SendMessage",
        (bytes) => readMessage(fromBinary(StreamMessageSchema, bytes)),
        (message) => broker.publish(message),
      ),
    ],
    [
      ack.path,
      unary("Ack", ack.input.decode, (request, exchange) => {
        const found = findMessage(request, "acknowledging message");
        const canceled = () => new Promise<void>((resolve) => (exchange.onGone = resolve));
        return queueCommand(found, shared, () => found.subscription.ack(found.offset), canceled);
      }),
    ],
    [receiveMessages.path, ofGrpc(deliveries(broker, shared.version, around))],
  ]);
}

/** Returns a function that drops the message fields introduced after `version`. */
function messageReader(version: Version): (message: StreamMessage) => StreamMessage {
  const registry = has(version, "registry");
  const routingKey = has(version, "routingKey");
  return (message) => {
    if (!routingKey) {
      delete message.routingKey;
    }
    if (!registry) {
      delete message.schemaId;
      delete message.schemaVersion;
    }
    return message;
  };
}
