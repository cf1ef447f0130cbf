import { fromBinary } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { type StreamMessage, StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
import {
  ack,
  HealthCheckResponse_ClientStatus as ClientStatus,
  HealthCheckRequest_ClientType as ClientType,
  healthCheck,
  sendMessage,
} from "../../../gen/danube/danube_api_wire.ts";
import { receiveMessages } from "../../wire/delivered-message.ts";
import type { Broker } from "../broker.ts";
import type { Exchange, RequestHandler } from "../http2/exchange.ts";
import { decodeRequest } from "../server/grpc-request.ts";
import { requireGrpc, sendError, sendResponse } from "../server/grpc-response.ts";
import type { RpcInterceptor } from "../server/middleware.ts";
import type { ClusterContext } from "../state/cluster-context.ts";
import type { Rpc } from "../types.ts";
import { hasFeature, type Version } from "../versions/features.ts";
import { createMessageFinder, queueCommand } from "./ack-commands.ts";
import { createReceiveHandler } from "./deliveries.ts";

export interface FastPathOptions {
  broker: Broker;
  clusterContext: ClusterContext;
  intercept: RpcInterceptor;
}

/**
 * Creates the handlers for the most frequent RPCs, keyed by path. These handlers bypass Connect, whose overhead would
 * dominate the cost of a message, and of an idle consumer.
 */
export function createFastPathHandlers({
  broker,
  clusterContext,
  intercept,
}: FastPathOptions): ReadonlyMap<string, RequestHandler> {
  const dropUnsupportedFields = createFieldFilter(clusterContext.version);
  const findMessage = createMessageFinder(broker, clusterContext);
  const inactiveIsHealthy = !clusterContext.dispatch.faults.has("subscribe-counts-as-connected");

  /** `handle` resolves with the encoded response. */
  function unary(rpc: Rpc, handle: (exchange: Exchange) => Promise<Uint8Array>): RequestHandler {
    return requireGrpc((exchange) => {
      intercept(rpc, exchange, () => handle(exchange)).then(
        (response) => sendResponse(exchange, response),
        (reason) => sendError(exchange, reason),
      );
    });
  }

  async function handleSend(exchange: Exchange): Promise<Uint8Array> {
    const message = decodeRequest(exchange, (bytes) => dropUnsupportedFields(fromBinary(StreamMessageSchema, bytes)));
    await broker.publish(message);
    return sendMessage.output.encode({ requestId: message.requestId });
  }

  async function handleAck(exchange: Exchange): Promise<Uint8Array> {
    const request = decodeRequest(exchange, ack.input.decode);
    const target = findMessage(request, "acknowledging message");
    const whenCanceled = () => new Promise<void>((resolve) => (exchange.onAbort = resolve));
    await queueCommand(target, clusterContext, () => target.subscription.ack(target.offset), whenCanceled);
    return ack.output.encode({ requestId: request.requestId });
  }

  async function handleHealthCheck(exchange: Exchange): Promise<Uint8Array> {
    const { client, id } = decodeRequest(exchange, healthCheck.input.decode);
    if (client !== ClientType.Producer && client !== ClientType.Consumer) {
      throw clusterContext.errors.create("Invalid client type", Code.InvalidArgument);
    }
    await broker.lockOf(id)?.waitForExclusiveRelease();
    const consumer = broker.findConsumer(id)?.consumer;
    if (client === ClientType.Consumer) {
      consumer?.keepAlive();
    }
    const isKnown =
      client === ClientType.Producer ? broker.hasProducer(id) : consumer && (inactiveIsHealthy || consumer.isActive());
    return healthCheck.output.encode({ status: isKnown ? ClientStatus.OK : ClientStatus.CLOSE });
  }

  return new Map([
    [sendMessage.path, unary("SendMessage", handleSend)],
    [ack.path, unary("Ack", handleAck)],
    [healthCheck.path, unary("HealthCheck", handleHealthCheck)],
    [
      receiveMessages.path,
      requireGrpc(createReceiveHandler(broker, clusterContext.version, clusterContext.dispatch.faults, intercept)),
    ],
  ]);
}

/** Returns a function that drops the message fields introduced after `version`. */
function createFieldFilter(version: Version): (message: StreamMessage) => StreamMessage {
  const hasRegistry = hasFeature(version, "registry");
  const hasRoutingKey = hasFeature(version, "routingKey");
  return (message) => {
    if (!hasRoutingKey) {
      delete message.routingKey;
    }
    if (!hasRegistry) {
      delete message.schemaId;
      delete message.schemaVersion;
    }
    return message;
  };
}
