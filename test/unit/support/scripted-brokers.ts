import { fromBinary } from "@bufbuild/protobuf";
import { StreamMessageSchema } from "../../../gen/danube/danube_api_pb.ts";
import { type BrokerClient, createBrokerClient } from "../../../src/cluster/broker-client.ts";
import { createCredentials, type TokenSource, tokensOf } from "../../../src/cluster/credentials.ts";
import { createEventLog } from "../../../src/events.ts";
import { type CreateTransport, prefixBytes } from "../../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../../src/transport/call-failure.ts";
import { prefixed } from "../../../src/transport/grpc/messages.ts";
import type { BrokerTransportOptions } from "../../../src/transport/transport-options.ts";
import type { RpcMethod } from "../../../src/wire/rpc.ts";

// One of the two stand-ins for brokers beside the embedded one: the test answers each call itself.

/** A call as it arrives at a broker. */
export interface ArrivedCall {
  readonly url: string;
  readonly method: string;
  readonly request: unknown;
  readonly header: Headers;
  readonly timeoutMs: number;
  /** Aborted when the client gives the call up. */
  readonly signal: AbortSignal;
}

/**
 * Transports without a network. `answer` gives the message of the answer, or throws what the call fails with. Time-outs are the
 * test's own.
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

/** Messages have an encoder of their own, and the client does not read them. */
function decoded({ name, input }: RpcMethod, bytes: Uint8Array): unknown {
  return name === "SendMessage" ? fromBinary(StreamMessageSchema, bytes) : input.decode(bytes);
}

/** A client's calls to brokers that exist only here. `answer` as {@link answeringTransports} has it. */
export function brokerClient(answer: (call: ArrivedCall) => unknown, token?: TokenSource): BrokerClient {
  return createBrokerClient({
    createTransport: answeringTransports(answer),
    transportOptions: { interceptors: [] },
    credentials: createCredentials(token && tokensOf(token), { allowInsecure: true }),
    // What becomes of connections is not looked at, and none is let go.
    events: createEventLog(() => {}),
    sweeper: { add() {}, close() {} },
    silentMs: 10_000,
  });
}

/** A call that waits for the test to answer it. */
export interface FakeCall extends ArrivedCall {
  answer(message?: Record<string, unknown>): void;
  fail(reason: unknown): void;
}

export interface FakeTransports {
  readonly createTransport: CreateTransport;
  readonly made: { url: string; options: BrokerTransportOptions; closed: number }[];
  readonly calls: FakeCall[];
}

/** Transports without a network; every call is settled by hand. */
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
