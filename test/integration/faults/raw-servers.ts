import {
  createSecureServer,
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  HealthCheckResponseSchema,
  MessageResponseSchema,
  ProducerResponseSchema,
  TopicLookupResponse_LookupType,
  TopicLookupResponseSchema,
  TopicPartitionsResponseSchema,
} from "../../../gen/danube/danube_api_pb.ts";

// A scriptable fake broker that can send arbitrary, including hostile, responses.

/** A response: a message, a custom stream handler, or an error status with optional metadata. */
export type FakeResponse =
  | { message: Uint8Array }
  | { by: (stream: ServerHttp2Stream) => void }
  | { status: number; statusMessage?: string; header?: OutgoingHttpHeaders; trailer?: OutgoingHttpHeaders };

/** A received call. */
export interface ReceivedCall {
  rpc: string;
  header: IncomingHttpHeaders;
}

export interface RawServer {
  port: number;
  calls: ReceivedCall[];
  close(): void;
}

export function responseWith<D extends DescMessage>(schema: D, message: MessageInitShape<D>): FakeResponse {
  return { message: toBinary(schema, create(schema, message)) };
}

/** Builds a Redirect lookup response, which points to a proxy if `proxy` is true. */
export function redirectTo(connectUrl: string, brokerUrl: string = connectUrl, proxy = false): FakeResponse {
  const responseType = TopicLookupResponse_LookupType.Redirect;
  return responseWith(TopicLookupResponseSchema, { responseType, connectUrl, brokerUrl, proxy });
}

/** Starts a fake broker that listens on `host`. If `getResponse` returns `undefined`, the call gets no response. */
export async function startRawServer(
  getResponse: (call: ReceivedCall) => FakeResponse | undefined,
  tls?: { cert: string; key: string },
  host = "127.0.0.1",
): Promise<RawServer> {
  const calls: ReceivedCall[] = [];
  const sockets = new Set<Socket>();
  const server = (tls ? createSecureServer(tls) : createServer()) as Http2Server;
  const keep = (socket: Socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  };
  server.on(tls ? "secureConnection" : "connection", keep);
  server.on("tlsClientError", () => {});
  server.on("session", (session) => session.on("error", () => {}));
  server.on("sessionError", () => {});
  server.on("stream", (stream: ServerHttp2Stream, header) => {
    const call = { rpc: String(header[":path"]).replace(/.*\//, ""), header };
    calls.push(call);
    stream.on("error", () => {});
    stream.resume();
    stream.on("end", () => {
      const response = getResponse(call);
      if (response && !stream.destroyed) {
        respond(stream, response);
      }
    });
  });
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  return {
    port: (server.address() as AddressInfo).port,
    calls,
    close() {
      server.close();
      for (const socket of sockets) {
        socket.destroy();
      }
    },
  };
}

/** Responds like a healthy broker that owns every topic. */
export function served({ rpc, header }: ReceivedCall): FakeResponse {
  const url = `${header[":scheme"]}://${header[":authority"]}`;
  switch (rpc) {
    case "TopicLookup": {
      const responseType = TopicLookupResponse_LookupType.Connect;
      return responseWith(TopicLookupResponseSchema, { responseType, connectUrl: url, brokerUrl: url });
    }
    case "TopicPartitions":
      return responseWith(TopicPartitionsResponseSchema, { partitions: [] });
    case "CreateProducer":
      return responseWith(ProducerResponseSchema, { producerId: 5n });
    case "HealthCheck":
      return responseWith(HealthCheckResponseSchema, {});
    default:
      return responseWith(MessageResponseSchema, { requestId: 1n });
  }
}

const header = { ":status": 200, "content-type": "application/grpc+proto" };

function respond(stream: ServerHttp2Stream, response: FakeResponse): void {
  if ("by" in response) {
    response.by(stream);
    return;
  }
  if ("message" in response) {
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(response.message.length, 1);
    stream.respond(header, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(Buffer.concat([prefix, response.message]));
    return;
  }
  const { status, statusMessage = "", trailer } = response;
  const last = { "grpc-status": String(status), "grpc-message": percentEncoded(statusMessage), ...trailer };
  stream.respond({ ...header, ...response.header }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers(last));
  stream.end();
}

function percentEncoded(message: string): string {
  return encodeURIComponent(message).replace(/%20/g, " ");
}
