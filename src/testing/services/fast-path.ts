import { fromBinary } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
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
import type { Rpc } from "../types.ts";
import { createReceiveHandler } from "./deliveries.ts";
import { findMessage } from "./find-message.ts";

export interface FastPathOptions {
  broker: Broker;
  intercept: RpcInterceptor;
}

/**
 * Creates the handlers for the most frequent RPCs, keyed by path. These handlers bypass Connect, whose overhead would
 * dominate the cost of a message, and of an idle consumer.
 */
export function createFastPathHandlers({ broker, intercept }: FastPathOptions): ReadonlyMap<string, RequestHandler> {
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
    const message = decodeRequest(exchange, (bytes) => fromBinary(StreamMessageSchema, bytes));
    broker.publish(message);
    return sendMessage.output.encode({ requestId: message.requestId });
  }

  async function handleAck(exchange: Exchange): Promise<Uint8Array> {
    const request = decodeRequest(exchange, ack.input.decode);
    const { subscription, offset } = findMessage(broker, request, "acknowledging message");
    await subscription.ack(offset);
    return ack.output.encode({ requestId: request.requestId });
  }

  async function handleHealthCheck(exchange: Exchange): Promise<Uint8Array> {
    const { client, id } = decodeRequest(exchange, healthCheck.input.decode);
    if (client !== ClientType.Producer && client !== ClientType.Consumer) {
      throw new ConnectError("Invalid client type", Code.InvalidArgument);
    }
    const consumer = broker.findConsumer(id)?.consumer;
    if (client === ClientType.Consumer) {
      consumer?.keepAlive();
    }
    const isKnown = client === ClientType.Producer ? broker.hasProducer(id) : consumer !== undefined;
    return healthCheck.output.encode({ status: isKnown ? ClientStatus.OK : ClientStatus.CLOSE });
  }

  return new Map([
    [sendMessage.path, unary("SendMessage", handleSend)],
    [ack.path, unary("Ack", handleAck)],
    [healthCheck.path, unary("HealthCheck", handleHealthCheck)],
    [receiveMessages.path, requireGrpc(createReceiveHandler(broker, intercept))],
  ]);
}
