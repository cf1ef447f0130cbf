import { Code, ConnectError, type ConnectRouter, createConnectRouter, createContextValues } from "@connectrpc/connect";
import type { UniversalServerResponse } from "@connectrpc/connect/protocol";
import { toFields, toHeaders } from "../../transport/grpc/header-fields.ts";
import { type Exchange, headerOf, maxBodyBytes, type RequestHandler } from "../http2/exchange.ts";
import { exchangeKey } from "./middleware.ts";

/** Handles RPCs with Connect. */
export function createConnectHandler(routes: (router: ConnectRouter) => void): RequestHandler {
  const router = createConnectRouter({
    // This limit exceeds the broker's, so that an oversized message is rejected by the broker instead of by Connect.
    readMaxBytes: maxBodyBytes,
    // Real brokers support only uncompressed gRPC.
    acceptCompression: [],
    connect: false,
    grpcWeb: false,
  });
  routes(router);
  const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));

  return (exchange) => {
    const { path, fields, body } = exchange;
    const handler = handlers.get(path);
    if (!handler) {
      // Like tonic, send UNIMPLEMENTED without a message.
      exchange.respond([":status", "200", "content-type", "application/grpc", "grpc-status", "12"], true);
      return;
    }
    const controller = new AbortController();
    exchange.onAbort = () => controller.abort(new ConnectError("the client disconnected", Code.Aborted));
    const request = {
      httpVersion: "2.0",
      method: headerOf(exchange, ":method") as string,
      url: `http://broker${path}`,
      header: toHeaders(fields),
      body: toAsyncIterable(body),
      signal: controller.signal,
      contextValues: createContextValues().set(exchangeKey, exchange),
    };
    handler(request)
      .then((response) => send(exchange, response, handler.method.methodKind === "unary"))
      .catch((reason) => {
        if (ConnectError.from(reason).code !== Code.Aborted) {
          console.error(`the embedded broker failed to handle ${path}`, reason);
        }
      });
  };
}

async function* toAsyncIterable(body: Uint8Array): AsyncGenerator<Uint8Array> {
  yield body;
}

async function send(exchange: Exchange, response: UniversalServerResponse, isUnary: boolean): Promise<void> {
  const { status, header, body, trailer } = response;
  const fields = [":status", String(status), ...(header ? toFields(header) : [])];
  if (!body && !trailer) {
    exchange.respond(fields, true);
    return;
  }
  let hasSentHeaders = !isUnary;
  if (hasSentHeaders) {
    exchange.respond(fields);
  }
  for await (const bytes of body ?? []) {
    if (!hasSentHeaders) {
      hasSentHeaders = true;
      exchange.respond(fields);
    }
    exchange.write(bytes);
  }
  const trailerFields = trailer ? toFields(trailer) : [];
  if (hasSentHeaders) {
    exchange.end(trailerFields);
  } else {
    // Like tonic, report a failed unary call in the headers, where `fetch` can read its status.
    exchange.respond([...fields, ...trailerFields], true);
  }
}
