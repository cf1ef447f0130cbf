import { ConnectError } from "@connectrpc/connect";
import { prefixed } from "../transport/grpc/messages.ts";
import type { HeaderFields } from "../transport/http2/fields.ts";
import { type Exchange, headerOf, type RequestHandler } from "./http2/exchange.ts";

/** What an answer begins with, and ends with where all went well. */
export const grpcHead: HeaderFields = [":status", "200", "content-type", "application/grpc"];
export const grpcOk: HeaderFields = ["grpc-status", "0"];

/** Leaves to a handler what is a gRPC call. gRPC-Web, for one, is refused as Connect does with other calls. */
export function ofGrpc(handler: RequestHandler): RequestHandler {
  return (exchange) => {
    const type = headerOf(exchange, "content-type");
    if (type === "application/grpc" || type === "application/grpc+proto") {
      handler(exchange);
    } else {
      exchange.respond([":status", "415"], true);
    }
  };
}

/** Answers a call with its one message. */
export function answer(exchange: Exchange, message: Uint8Array): void {
  exchange.respond(grpcHead);
  exchange.write(prefixed(message));
  exchange.end(grpcOk);
}

/** Refuses a call as tonic does: with its status in the headers, and nothing behind them. */
export function refuse(exchange: Exchange, reason: unknown): void {
  const { code, rawMessage, metadata } = ConnectError.from(reason);
  const fields = [...grpcHead, "grpc-status", String(code), "grpc-message", encodeURIComponent(rawMessage)];
  for (const [name, value] of metadata) {
    fields.push(name, value);
  }
  exchange.respond(fields, true);
}
