import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { type DescMethodServerStreaming, type DescMethodUnary, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Empty, EmptySchema } from "@bufbuild/protobuf/wkt";
import {
  ConnectError,
  type ConnectRouter,
  createConnectRouter,
  createContextKey,
  createContextValues,
  type HandlerContext,
} from "@connectrpc/connect";
import { setTrailerStatus } from "@connectrpc/connect/protocol-grpc-web";
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from "@connectrpc/connect-node";
import { file_danube_danube_api, TopicLookupResponseSchema } from "../../../gen/danube/danube_api_pb.ts";
import { topicLookup } from "../../../gen/danube/danube_api_wire.ts";
import { file_danube_admin_danube_admin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { file_danube_schema_schema_registry } from "../../../gen/danube_schema/schema_registry_pb.ts";
import { maxBodyBytes } from "../http2/exchange.ts";
import { forwardCall, type Upstream } from "./forwarded-call.ts";

/** Finds the running broker with the given advertised URL, or any running broker if the URL is `undefined`. */
export type Route = (brokerUrl: string | undefined) => Upstream | undefined;

const methods = [file_danube_danube_api, file_danube_schema_schema_registry, file_danube_admin_danube_admin]
  .flatMap((file) => file.services)
  .flatMap((service) => service.methods);

const responseKey = createContextKey<ServerResponse | undefined>(undefined);
const grpcWebHeaders = { "content-type": "application/grpc-web+proto" };

/** Creates a request handler that forwards gRPC-Web calls to the brokers. */
export function createGrpcWebHandler(
  route: Route,
): (request: IncomingMessage, response: ServerResponse) => Promise<void> {
  const router = createConnectRouter({ connect: false, grpc: false, readMaxBytes: maxBodyBytes });
  registerMethods(router, route);
  const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));

  return async (request, response) => {
    const handler = handlers.get(request.url ?? "");
    if (!handler) {
      response.writeHead(200, { ...grpcWebHeaders, "grpc-status": "12" }).end();
      return;
    }
    const values = createContextValues().set(responseKey, response);
    const result = await handler(universalRequestFromNodeRequest(request, response, undefined, values));
    if (response.headersSent && result.body) {
      await pipeline(result.body, response);
    } else {
      await universalResponseToNodeResponse(result, response);
    }
  };
}

function registerMethods(router: ConnectRouter, route: Route): void {
  function forward(request: Empty, context: HandlerContext, onOpen = () => {}): AsyncGenerator<Uint8Array> {
    const { requestHeader: header, signal, url } = context;
    const upstream = route(header.get("x-danube-broker-url") ?? undefined);
    const message = toBinary(EmptySchema, request);
    return forwardCall(upstream, { path: new URL(url).pathname, header, message, signal, onOpen });
  }

  async function unary(request: Empty, context: HandlerContext): Promise<Empty> {
    const { pathname, origin } = new URL(context.url);
    let response: Uint8Array = new Uint8Array();
    for await (const message of forward(request, context)) {
      response = pathname === topicLookup.path ? advertiseGateway(message, origin) : message;
    }
    return fromBinary(EmptySchema, response);
  }

  /**
   * Forwards a server-streaming call and sends the response headers early. Connect would delay them until the first
   * message, but clients need them to know that the stream is open.
   */
  async function* stream(request: Empty, context: HandlerContext): AsyncGenerator<Empty> {
    const response = context.values.get(responseKey);
    const sendHeaders = () => {
      response?.writeHead(200, grpcWebHeaders).flushHeaders();
      // Older versions of Deno send the headers only with the first write.
      response?.write("");
    };
    try {
      for await (const message of forward(request, context, sendHeaders)) {
        yield fromBinary(EmptySchema, message);
      }
    } catch (error) {
      // Clients treat headers without a status as an open stream, so a rejected stream's status goes in the headers.
      setTrailerStatus(context.responseHeader, ConnectError.from(error));
      throw error;
    }
  }

  for (const method of methods) {
    // An `Empty` message keeps all fields as unknown fields, so the bytes pass through unchanged.
    const opaque = { ...method, input: EmptySchema, output: EmptySchema };
    if (method.methodKind === "unary") {
      router.rpc(opaque as DescMethodUnary<typeof EmptySchema, typeof EmptySchema>, unary);
    } else {
      router.rpc(opaque as DescMethodServerStreaming<typeof EmptySchema, typeof EmptySchema>, stream);
    }
  }
}

/**
 * Rewrites a lookup response to advertise the gateway's URL, as the broker's `--connect-url` flag does. Clients that do
 * not use the gateway still connect to the brokers directly.
 */
function advertiseGateway(lookupResponse: Uint8Array, gatewayUrl: string): Uint8Array {
  const response = fromBinary(TopicLookupResponseSchema, lookupResponse);
  return toBinary(TopicLookupResponseSchema, { ...response, connectUrl: gatewayUrl, proxy: true });
}
