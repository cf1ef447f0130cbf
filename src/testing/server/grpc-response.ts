import { ConnectError } from "@connectrpc/connect";
import { frameMessage } from "../../transport/grpc/messages.ts";
import type { HeaderFields } from "../../transport/http2/fields.ts";
import { type Exchange, headerOf, type RequestHandler } from "../http2/exchange.ts";

/** The headers and trailers of a successful response. */
export const grpcHeaders: HeaderFields = [":status", "200", "content-type", "application/grpc"];
export const grpcOkTrailers: HeaderFields = ["grpc-status", "0"];

/**
 * Passes only gRPC requests to the handler. Other requests, such as gRPC-Web, are rejected with HTTP 415, which matches
 * Connect's behavior.
 */
export function requireGrpc(handler: RequestHandler): RequestHandler {
  return (exchange) => {
    const type = headerOf(exchange, "content-type");
    if (type === "application/grpc" || type === "application/grpc+proto") {
      handler(exchange);
    } else {
      exchange.respond([":status", "415"], true);
    }
  };
}

/** Sends a unary response. */
export function sendResponse(exchange: Exchange, message: Uint8Array): void {
  exchange.respond(grpcHeaders);
  exchange.write(frameMessage(message));
  exchange.end(grpcOkTrailers);
}

/** Rejects a call with a trailers-only response, as tonic does. */
export function sendError(exchange: Exchange, reason: unknown): void {
  const { code, rawMessage, metadata } = ConnectError.from(reason);
  const fields = [...grpcHeaders, "grpc-status", String(code), "grpc-message", encodeURIComponent(rawMessage)];
  for (const [name, value] of metadata) {
    fields.push(name, value);
  }
  exchange.respond(fields, true);
}
