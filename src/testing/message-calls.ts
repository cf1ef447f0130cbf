import { fromBinary } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { type StreamMessage, StreamMessageSchema } from "../../gen/danube/danube_api_pb.ts";
import {
  ack,
  HealthCheckResponse_ClientStatus as ClientStatus,
  HealthCheckRequest_ClientType as ClientType,
  healthCheck,
  sendMessage,
} from "../../gen/danube/danube_api_wire.ts";
import { has, type Version } from "../protocol/features.ts";
import { receiveMessages } from "../wire/delivered-message.ts";
import type { Broker } from "./broker.ts";
import type { Shared } from "./cluster-context.ts";
import { messageFinder, queueCommand } from "./consumers/acknowledged-message.ts";
import { deliveries } from "./consumers/deliveries.ts";
import { messageOf } from "./grpc-request.ts";
import { answer, ofGrpc, refuse } from "./grpc-response.ts";
import type { Exchange, RequestHandler } from "./http2/exchange.ts";
import type { Around } from "./middleware.ts";
import type { Rpc } from "./types.ts";

export interface MessageCallsOptions {
  broker: Broker;
  shared: Shared;
  around: Around;
}

/**
 * Creates the handlers for the most frequent RPCs, keyed by path. These handlers bypass Connect, whose overhead would
 * dominate the cost of a message, and of an idle consumer.
 */
export function messageCalls({ broker, shared, around }: MessageCallsOptions): ReadonlyMap<string, RequestHandler> {
  const readMessage = messageReader(shared.version);
  const findMessage = messageFinder(broker, shared);
  const healthOfKnown = !shared.dispatch.faults.has("subscribe-counts-as-connected");

  /** `handle` resolves with the encoded response. */
  function unary(rpc: Rpc, handle: (exchange: Exchange) => Promise<Uint8Array>): RequestHandler {
    return ofGrpc((exchange) => {
      around(rpc, exchange, () => handle(exchange)).then(
        (response) => answer(exchange, response),
        (reason) => refuse(exchange, reason),
      );
    });
  }

  async function handleSend(exchange: Exchange): Promise<Uint8Array> {
    const message = messageOf(exchange, (bytes) => readMessage(fromBinary(StreamMessageSchema, bytes)));
    await broker.publish(message);
    return sendMessage.output.encode({ requestId: message.requestId });
  }

  async function handleAck(exchange: Exchange): Promise<Uint8Array> {
    const request = messageOf(exchange, ack.input.decode);
    const found = findMessage(request, "acknowledging message");
    const canceled = () => new Promise<void>((resolve) => (exchange.onGone = resolve));
    await queueCommand(found, shared, () => found.subscription.ack(found.offset), canceled);
    return ack.output.encode({ requestId: request.requestId });
  }

  async function handleHealthCheck(exchange: Exchange): Promise<Uint8Array> {
    const { client, id } = messageOf(exchange, healthCheck.input.decode);
    if (client !== ClientType.Producer && client !== ClientType.Consumer) {
      throw shared.failures.of("Invalid client type", Code.InvalidArgument);
    }
    await broker.lockOf(id)?.exclusiveReleased();
    const consumer = broker.findConsumer(id)?.consumer;
    const isKnown =
      client === ClientType.Producer ? broker.knowsProducer(id) : consumer && (healthOfKnown || consumer.isActive());
    return healthCheck.output.encode({ status: isKnown ? ClientStatus.OK : ClientStatus.CLOSE });
  }

  return new Map([
    [sendMessage.path, unary("SendMessage", handleSend)],
    [ack.path, unary("Ack", handleAck)],
    [healthCheck.path, unary("HealthCheck", handleHealthCheck)],
    [receiveMessages.path, ofGrpc(deliveries(broker, shared.version, shared.dispatch.faults, around))],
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
