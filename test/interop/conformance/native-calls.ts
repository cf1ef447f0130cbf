import { create, fromBinary } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { findTrailerError } from "@connectrpc/connect/protocol-grpc";
import {
  type ClientCompatRequest,
  type ClientResponseResult,
  ClientResponseResultSchema,
} from "../../../.conformance/gen/connectrpc/conformance/v1/client_compat_pb.ts";
import {
  ConformancePayloadSchema,
  ConformanceService,
  ErrorSchema,
  UnaryResponseSchema,
} from "../../../.conformance/gen/connectrpc/conformance/v1/service_pb.ts";
import { now } from "../../../src/lib/time.ts";
import { expireAfter } from "../../../src/lib/timeout.ts";
import {
  type Cancelable,
  maxReceiveBytes,
  maxTimeoutMs,
  prefixBytes,
} from "../../../src/transport/broker-transport.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { toConnectError } from "../../../src/transport/connect/connect-errors.ts";
import { dialNode } from "../../../src/transport/dial/node.ts";
import { toHeaders } from "../../../src/transport/grpc/header-fields.ts";
import { frameMessage } from "../../../src/transport/grpc/messages.ts";
import type { HeaderFields } from "../../../src/transport/http2/fields.ts";
import { prepareFields } from "../../../src/transport/http2/hpack/encoder.ts";
import type { SocketSession } from "../../../src/transport/socket/session.ts";
import { createSocketStreams } from "../../../src/transport/socket/stream.ts";
import { createSessionFactory } from "../../../src/transport/socket/transport.ts";
import { createSocketUnary } from "../../../src/transport/socket/unary.ts";
import { messageType } from "../../../src/wire/message.ts";
import { rpcMethod } from "../../../src/wire/rpc.ts";
import { type Calls, forEachServer, requestHeader, toHeaderList } from "./calls.ts";
import { detailsOf } from "./connect-calls.ts";

/** Makes native calls (`BrokerTransport.unary` and `stream`) over the "socket" transport. */
export function createNativeCalls(): Calls {
  const dial = createSessionFactory(dialNode);
  const sessions = forEachServer((url, tls) => ({ url, session: dial(url, { tls }) }));
  return {
    call(request) {
      const { url, session } = sessions.get(request);
      return new Promise((resolve) => startCall(request, url, session, resolve));
    },
    close() {
      for (const { session } of sessions.all()) {
        session.close();
      }
    },
  };
}

function startCall(
  request: ClientCompatRequest,
  url: string,
  shared: SocketSession,
  onResult: (result: ClientResponseResult) => void,
): void {
  const result = create(ClientResponseResultSchema);
  const seen: ResponseMetadata = { header: undefined, trailer: undefined };
  const endsAt = now() + (request.timeoutMs ?? Number.POSITIVE_INFINITY);
  const session = observeSession(shared, seen, (fields) => withRunnerTimeout(fields, request));
  const cancel = request.cancel?.cancelTiming;
  const rpc = rpcMethod(
    ConformanceService.typeName,
    request.method ?? "",
    messageType<unknown>({}),
    messageType<unknown>({}),
  );
  const [message] = request.requestMessages.map(({ value }) => value);
  const call = { rpc, request: frameMessage(message ?? new Uint8Array()), header: requestHeader(request) };
  let cancelDeadline: (() => void) | undefined;

  function finish(): void {
    cancelDeadline?.();
    onResult(result);
  }

  function succeed(): void {
    result.responseHeaders = toHeaderList(seen.header ?? new Headers());
    result.responseTrailers = toHeaderList(seen.trailer ?? new Headers());
    finish();
  }

  function recordResponse(response: Uint8Array): void {
    // All response types have their payload in the same field.
    const { payload } = fromBinary(UnaryResponseSchema, response.subarray(prefixBytes));
    result.payloads.push(payload ?? create(ConformancePayloadSchema));
  }

  function fail(failure: CallFailure): void {
    const trailer = seen.trailer ?? new Headers();
    // A deadline failure does not keep the server's message, so read it from the trailer.
    const byTrailer = findTrailerError(trailer);
    const message = failure.kind === "deadline" ? byTrailer?.rawMessage : failure.message;
    result.error = create(ErrorSchema, {
      code: codeOf(failure, now() >= endsAt),
      message: message ?? failure.message,
      details: detailsOf(byTrailer),
    });
    result.responseHeaders = toHeaderList(seen.header ?? new Headers());
    result.responseTrailers = toHeaderList(failure.metadata ?? trailer);
    finish();
  }

  /** A canceled call does not notify its listener, but the runner expects a CANCELED status. */
  function cancelCall(running: Cancelable): void {
    running.cancel();
    result.error = create(ErrorSchema, { code: Code.Canceled });
    finish();
  }

  function begin(): Cancelable {
    if (request.method !== "ServerStream") {
      const timeoutMs = request.timeoutMs ?? maxTimeoutMs;
      return createSocketUnary(session, url, maxReceiveBytes).unary(
        { ...call, timeoutMs },
        {
          onResponse(response) {
            recordResponse(response);
            succeed();
          },
          onFailure: fail,
        },
      );
    }
    if (request.timeoutMs !== undefined) {
      // The client's streams have no deadline, so enforce the runner's here.
      cancelDeadline = expireAfter(() => {
        stream.cancel();
        fail(new CallFailure("deadline", `the stream from ${url} timed out`));
      }, request.timeoutMs);
    }
    const stream = createSocketStreams(
      session,
      url,
      maxReceiveBytes,
    )(call, {
      onOpen() {},
      onMessage(message) {
        recordResponse(message);
        stream.release(message.length);
        if (cancel?.case === "afterNumResponses" && result.payloads.length === cancel.value) {
          cancelCall(stream);
        }
      },
      onEnd: succeed,
      onFailure: fail,
    });
    return stream;
  }

  const running = begin();
  if (cancel?.case === "afterCloseSendMs") {
    setTimeout(() => cancelCall(running), cancel.value);
  }
}

/** Derives the gRPC status for failures that the client classifies only by kind. */
function codeOf(failure: CallFailure, isLate: boolean): Code {
  const { kind, message } = failure;
  if (kind === "reset" && isLate) {
    // The server also enforces the deadline, and may reset the stream first.
    return Code.DeadlineExceeded;
  }
  if (message.includes("does not contain exactly one message")) {
    return Code.Unimplemented;
  }
  return /ended without a status|compression was not requested|has the unsupported encoding|is compressed$/.test(
    message,
  )
    ? Code.Internal
    : toConnectError(failure).code;
}

/** Response headers and trailers, which the transport does not expose. */
interface ResponseMetadata {
  header: Headers | undefined;
  trailer: Headers | undefined;
}

/** Wraps a session to send the request fields that `rewrite` returns, and to record headers and trailers in `seen`. */
function observeSession(
  session: SocketSession,
  seen: ResponseMetadata,
  rewrite: (fields: HeaderFields) => HeaderFields,
): SocketSession {
  return {
    ...session,
    acquire() {
      const peer = session.acquire();
      if (peer instanceof CallFailure) {
        return peer;
      }
      const request: typeof peer.connection.request = (head, body, hasMore, call) =>
        peer.connection.request({ ...head, prepared: prepareFields(rewrite(head.prepared.fields)) }, body, hasMore, {
          onHeaders(fields, end) {
            seen[seen.header || end ? "trailer" : "header"] = toHeaders(fields);
            call.onHeaders(fields, end);
          },
          onData: (bytes, end) => call.onData(bytes, end),
          onFailure: (failure) => call.onFailure(failure),
        });
      return { ...peer, connection: { ...peer.connection, request } };
    },
  };
}

/** The client sends `grpc-timeout` with every unary call and with no stream, but the runner decides for each case. */
function withRunnerTimeout(fields: HeaderFields, { method, timeoutMs }: ClientCompatRequest): HeaderFields {
  if (timeoutMs === undefined) {
    return fields.filter((_, i) => fields[i - (i % 2)] !== "grpc-timeout");
  }
  return method === "ServerStream" ? [...fields, "grpc-timeout", `${timeoutMs}m`] : fields;
}
