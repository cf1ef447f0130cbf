import { create, fromBinary } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { findTrailerError } from "@connectrpc/connect/protocol-grpc";
import {
  type ClientCompatRequest,
  type ClientResponseResult,
  ClientResponseResultSchema,
} from "../../.conformance/gen/connectrpc/conformance/v1/client_compat_pb.ts";
import {
  ConformancePayloadSchema,
  ConformanceService,
  ErrorSchema,
  UnaryResponseSchema,
} from "../../.conformance/gen/connectrpc/conformance/v1/service_pb.ts";
import { now } from "../../src/lib/time.ts";
import { type Cancelable, maxReceiveBytes, maxTimeoutMs, prefixBytes } from "../../src/transport/broker-transport.ts";
import { CallFailure } from "../../src/transport/call-failure.ts";
import { toConnectError } from "../../src/transport/connect/connect-errors.ts";
import { dialNode } from "../../src/transport/dial/node.ts";
import { toHeaders } from "../../src/transport/grpc/header-fields.ts";
import { prefixed } from "../../src/transport/grpc/messages.ts";
import { prepareFields } from "../../src/transport/http2/hpack/encoder.ts";
import type { SocketSession } from "../../src/transport/socket/session.ts";
import { createSocketStreams } from "../../src/transport/socket/stream.ts";
import { socketSessions } from "../../src/transport/socket/transport.ts";
import { createSocketUnary } from "../../src/transport/socket/unary.ts";
import { messageType } from "../../src/wire/message.ts";
import { rpcMethod } from "../../src/wire/rpc.ts";
import { type Calls, forEachServer, requestHeader, toHeaderList } from "./calls.ts";
import { detailsOf } from "./connect-calls.ts";

/** Makes native calls (`BrokerTransport.unary` and `stream`) over the "socket" transport. */
export function ownCalls(): Calls {
  const dial = socketSessions(dialNode);
  const sessions = forEachServer((url, tls) => ({ url, session: dial(url, { tls }) }));
  return {
    call(request) {
      const { url, session } = sessions.of(request);
      return new Promise((resolve) => make(request, url, session, resolve));
    },
    close() {
      for (const { session } of sessions.all()) {
        session.close();
      }
    },
  };
}

function make(
  asked: ClientCompatRequest,
  url: string,
  shared: SocketSession,
  resolve: (result: ClientResponseResult) => void,
): void {
  const result = create(ClientResponseResultSchema);
  const seen: Seen = { header: undefined, trailer: undefined };
  const endsAt = now() + (asked.timeoutMs ?? Number.POSITIVE_INFINITY);
  const session = watched(shared, seen, asked.timeoutMs !== undefined);
  const cancel = asked.cancel?.cancelTiming;
  const rpc = rpcMethod(
    ConformanceService.typeName,
    asked.method ?? "",
    messageType<unknown>({}),
    messageType<unknown>({}),
  );
  const [message] = asked.requestMessages.map(({ value }) => value);
  const call = { rpc, request: prefixed(message ?? new Uint8Array()), header: requestHeader(asked) };

  function succeed(): void {
    result.responseHeaders = toHeaderList(seen.header ?? new Headers());
    result.responseTrailers = toHeaderList(seen.trailer ?? new Headers());
    resolve(result);
  }

  function came(answer: Uint8Array): void {
    // All response types have their payload in the same field.
    const { payload } = fromBinary(UnaryResponseSchema, answer.subarray(prefixBytes));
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
    resolve(result);
  }

  /** A cancelled call does not notify its listener, but the runner expects a CANCELED status. */
  function giveUp(running: Cancelable): void {
    running.cancel();
    result.error = create(ErrorSchema, { code: Code.Canceled });
    resolve(result);
  }

  function begin(): Cancelable {
    if (asked.method !== "ServerStream") {
      const timeoutMs = asked.timeoutMs ?? maxTimeoutMs;
      return createSocketUnary(session, url, maxReceiveBytes).unary(
        { ...call, timeoutMs },
        {
          onAnswer(answer) {
            came(answer);
            succeed();
          },
          onFailure: fail,
        },
      );
    }
    const stream = createSocketStreams(
      session,
      url,
      maxReceiveBytes,
    )(
      { ...call, timeoutMs: asked.timeoutMs },
      {
        onOpen() {},
        onMessage(message) {
          came(message);
          stream.taken(message.length);
          if (cancel?.case === "afterNumResponses" && result.payloads.length === cancel.value) {
            giveUp(stream);
          }
        },
        onEnd: succeed,
        onFailure: fail,
      },
    );
    return stream;
  }

  const running = begin();
  if (cancel?.case === "afterCloseSendMs") {
    setTimeout(() => giveUp(running), cancel.value);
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
interface Seen {
  header: Headers | undefined;
  trailer: Headers | undefined;
}

/**
 * Wraps a session to record headers and trailers in `seen`. `timed`: whether the call has a timeout. The client's unary
 * calls always have one, but the runner's may not.
 */
function watched(session: SocketSession, seen: Seen, timed: boolean): SocketSession {
  return {
    ...session,
    take() {
      const peer = session.take();
      if (peer instanceof CallFailure) {
        return peer;
      }
      const request: typeof peer.connection.request = (head, body, hasMore, call) =>
        peer.connection.request(
          timed ? head : { ...head, prepared: prepareFields(untimed(head.prepared.fields)) },
          body,
          hasMore,
          {
            onHeaders(fields, end) {
              seen[seen.header || end ? "trailer" : "header"] = toHeaders(fields);
              call.onHeaders(fields, end);
            },
            onData: (bytes, end) => call.onData(bytes, end),
            onFailure: (failure) => call.onFailure(failure),
          },
        );
      return { ...peer, connection: { ...peer.connection, request } };
    },
  };
}

function untimed(fields: readonly string[]): string[] {
  return fields.filter((_, i) => fields[i - (i % 2)] !== "grpc-timeout");
}
