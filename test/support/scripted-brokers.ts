import { fromBinary } from "@bufbuild/protobuf";
import { StreamMessageSchema } from "../../gen/danube/danube_api_pb.ts";
import { createCredentials, type TokenSource, toTokenProvider } from "../../src/cluster/auth/credentials.ts";
import { type BrokerClient, createBrokerClient } from "../../src/cluster/connections/broker-client.ts";
import { createEventLog } from "../../src/events.ts";
import { type CreateTransport, prefixBytes } from "../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../src/transport/call-failure.ts";
import { frameMessage } from "../../src/transport/grpc/messages.ts";
import type { BrokerTransportOptions } from "../../src/transport/transport-options.ts";
import type { RpcMethod } from "../../src/wire/rpc.ts";

// Fake transports for which the test scripts every response.

/** A call as it arrives at a broker. */
export interface ArrivedCall {
  readonly url: string;
  readonly method: string;
  readonly request: unknown;
  readonly header: Headers;
  readonly timeoutMs: number;
  /** Aborted when the client cancels the call. */
  readonly signal: AbortSignal;
}

/**
 * Creates in-memory transports. `respond` returns the response message or throws the call's failure. Timeouts are not
 * enforced.
 */
export function respondingTransports(respond: (call: ArrivedCall) => unknown): CreateTransport {
  return (url) => ({
    unary({ rpc, request, header, timeoutMs }, listener) {
      const controller = new AbortController();
      const message = decoded(rpc, request.slice(prefixBytes));
      const call: ArrivedCall = {
        url,
        method: rpc.name,
        request: message,
        header: new Headers([...header]),
        timeoutMs,
        signal: controller.signal,
      };
      new Promise((resolve) => resolve(respond(call))).then(
        (message) => controller.signal.aborted || listener.onResponse(frameMessage(rpc.output.encode(message ?? {}))),
        (reason: CallFailure) => controller.signal.aborted || listener.onFailure(reason),
      );
      return { cancel: () => controller.abort() };
    },
    close() {},
  });
}

/** Decodes a request. SendMessage needs the generated schema, because the client has only an encoder for it. */
function decoded({ name, input }: RpcMethod, bytes: Uint8Array): unknown {
  return name === "SendMessage" ? fromBinary(StreamMessageSchema, bytes) : input.decode(bytes);
}

/** Creates a broker client backed by `respond`. See {@link respondingTransports}. */
export function brokerClient(respond: (call: ArrivedCall) => unknown, token?: TokenSource): BrokerClient {
  return createBrokerClient({
    createTransport: respondingTransports(respond),
    transportOptions: { interceptors: [] },
    credentials: createCredentials(token && toTokenProvider(token), { allowInsecure: true }),
    // Connection events are ignored, and idle connections are never closed.
    events: createEventLog(() => {}),
    sweeper: { add() {}, close() {} },
    maxUnresponsiveMs: 10_000,
  });
}

/** A pending call that the test must settle. */
export interface FakeCall extends ArrivedCall {
  respond(message?: Record<string, unknown>): void;
  fail(reason: unknown): void;
}

export interface FakeTransports {
  readonly createTransport: CreateTransport;
  readonly created: { url: string; options: BrokerTransportOptions; closed: number }[];
  readonly calls: FakeCall[];
}

/** Creates in-memory transports whose calls the test settles manually. */
export function fakeTransports(): FakeTransports {
  const created: FakeTransports["created"] = [];
  const calls: FakeCall[] = [];
  const connect = respondingTransports(
    (call) =>
      new Promise((resolve, reject) => {
        calls.push({ ...call, respond: (message = {}) => resolve(message), fail: reject });
      }),
  );
  const createTransport: CreateTransport = (url, options) => {
    const entry = { url, options, closed: 0 };
    created.push(entry);
    return { ...connect(url, options), close: () => void entry.closed++ };
  };
  return { createTransport, created, calls };
}
