import { fromBinary } from "@bufbuild/protobuf";
import { StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
import { createCredentials, type TokenSource, tokensOf } from "../../../src/cluster/auth/credentials.ts";
import { type BrokerClient, createBrokerClient } from "../../../src/cluster/connections/broker-client.ts";
import { createEventLog } from "../../../src/events.ts";
import { type CreateTransport, prefixBytes } from "../../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../../src/transport/call-failure.ts";
import { prefixed } from "../../../src/transport/grpc/messages.ts";
import type { BrokerTransportOptions } from "../../../src/transport/transport-options.ts";
import type { RpcMethod } from "../../../src/wire/rpc.ts";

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
 * Creates in-memory transports. `answer` returns the response message or throws the call's failure. Timeouts are not
 * enforced.
 */
export function answeringTransports(answer: (call: ArrivedCall) => unknown): CreateTransport {
  return (url) => ({
    unary({ rpc, request, header, timeoutMs }, listener) {
      const given = new AbortController();
      const message = decoded(rpc, request.slice(prefixBytes));
      const call: ArrivedCall = {
        url,
        method: rpc.name,
        request: message,
        header: new Headers([...header]),
        timeoutMs,
        signal: given.signal,
      };
      new Promise((resolve) => resolve(answer(call))).then(
        (message) => given.signal.aborted || listener.onAnswer(prefixed(rpc.output.encode(message ?? {}))),
        (reason: CallFailure) => given.signal.aborted || listener.onFailure(reason),
      );
      return { cancel: () => given.abort() };
    },
    close() {},
  });
}

/** Decodes a request. SendMessage needs the generated schema, because the client has only an encoder for it. */
function decoded({ name, input }: RpcMethod, bytes: Uint8Array): unknown {
  return name === "SendMessage" ? fromBinary(StreamMessageSchema, bytes) : input.decode(bytes);
}

/** Creates a broker client backed by `answer`. See {@link answeringTransports}. */
export function brokerClient(answer: (call: ArrivedCall) => unknown, token?: TokenSource): BrokerClient {
  return createBrokerClient({
    createTransport: answeringTransports(answer),
    transportOptions: { interceptors: [] },
    credentials: createCredentials(token && tokensOf(token), { allowInsecure: true }),
    // Connection events are ignored, and idle connections are never closed.
    events: createEventLog(() => {}),
    sweeper: { add() {}, close() {} },
    silentMs: 10_000,
  });
}

/** A pending call that the test must settle. */
export interface FakeCall extends ArrivedCall {
  answer(message?: Record<string, unknown>): void;
  fail(reason: unknown): void;
}

export interface FakeTransports {
  readonly createTransport: CreateTransport;
  readonly made: { url: string; options: BrokerTransportOptions; closed: number }[];
  readonly calls: FakeCall[];
}

/** Creates in-memory transports whose calls the test settles manually. */
export function fakeTransports(): FakeTransports {
  const made: FakeTransports["made"] = [];
  const calls: FakeCall[] = [];
  const connect = answeringTransports(
    (call) =>
      new Promise((resolve, reject) => {
        calls.push({ ...call, answer: (message = {}) => resolve(message), fail: reject });
      }),
  );
  const createTransport: CreateTransport = (url, options) => {
    const one = { url, options, closed: 0 };
    made.push(one);
    return { ...connect(url, options), close: () => void one.closed++ };
  };
  return { createTransport, made, calls };
}
