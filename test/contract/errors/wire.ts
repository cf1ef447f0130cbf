import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { createAsyncIterable } from "@connectrpc/connect/protocol";
import type { Rpc } from "./row.ts";

/** A recorded call. A stream is recorded as OK when it opens, and recorded again if it later fails. */
interface WireCall {
  rpc: string;
  /** 0 for OK. */
  status: Code | 0;
  message: string;
}

/** A client's calls, as recorded by an interceptor. */
export interface Wire {
  calls(rpc?: Rpc): WireCall[];
  /** Resolves with the first failure of `rpc` from now on. */
  failed(rpc: Rpc): Promise<WireCall>;
}

/**
 * Modifies calls in flight, so that a real broker receives a request that the client would not send, or the client
 * receives a response that the broker would not currently return.
 */
export interface Tamper {
  rpc: Rpc;
  /** Number of calls to modify. Default: all. */
  times?: number;
  request?: (message: object, header: Headers) => void;
  onResponse?: (message: object) => void;
  /** Calls this method of the same service instead. */
  method?: string;
}

/** Creates a {@link Tamper} that modifies requests of type `T`. */
export function changed<T extends object>(rpc: Rpc, request: (message: T, header: Headers) => void): Tamper {
  return { rpc, request: request as (message: object, header: Headers) => void };
}

/** Creates a {@link Tamper} that modifies responses of type `T`. */
export function tamperResponse<T extends object>(rpc: Rpc, onResponse: (message: T) => void): Tamper {
  return { rpc, onResponse: onResponse as (message: object) => void };
}

export function once(tamper: Tamper): Tamper {
  return { ...tamper, times: 1 };
}

export interface WireTap extends Wire {
  interceptor(tampers: readonly Tamper[]): Interceptor;
}

export function tapWire(): WireTap {
  const calls: WireCall[] = [];
  const listeners = new Set<(call: WireCall) => void>();

  function record(call: WireCall): void {
    calls.push(call);
    for (const listener of [...listeners]) {
      listener(call);
    }
  }

  return {
    calls: (rpc) => calls.filter((call) => rpc === undefined || call.rpc === rpc),
    failed: (rpc) =>
      new Promise((resolve) => {
        const listener = (call: WireCall) => {
          if (call.rpc === rpc && call.status !== 0) {
            listeners.delete(listener);
            resolve(call);
          }
        };
        listeners.add(listener);
      }),
    interceptor(tampers) {
      const remaining = new Map(tampers.map((tamper) => [tamper, tamper.times ?? Number.POSITIVE_INFINITY]));
      const take = (rpc: string): Tamper | undefined => {
        const tamper = tampers.find((candidate) => candidate.rpc === rpc && (remaining.get(candidate) ?? 0) > 0);
        if (tamper) {
          remaining.set(tamper, (remaining.get(tamper) ?? 0) - 1);
        }
        return tamper;
      };
      return (next) => async (request) => {
        const rpc = request.method.name;
        const fail = (reason: unknown) => {
          const error = ConnectError.from(reason);
          record({ rpc, status: error.code, message: error.rawMessage });
        };
        const tamper = take(rpc);
        // A server-streaming call also has one request. Read it now, because headers are sent before the body is read.
        const messages = request.stream ? await all(request.message) : [request.message];
        for (const message of messages) {
          tamper?.request?.(message, request.header);
        }
        const url = tamper?.method === undefined ? request.url : request.url.replace(/[^/]+$/, tamper.method);
        try {
          const response = await next(
            request.stream ? { ...request, url, message: createAsyncIterable(messages) } : { ...request, url },
          );
          record({ rpc, status: 0, message: "" });
          if (response.stream) {
            return { ...response, message: observeStream(response.message, request.signal, fail) };
          }
          tamper?.onResponse?.(response.message);
          return response;
        } catch (reason) {
          fail(reason);
          throw reason;
        }
      };
    },
  };
}

async function all<T>(messages: AsyncIterable<T>): Promise<T[]> {
  const read: T[] = [];
  for await (const message of messages) {
    read.push(message);
  }
  return read;
}

/** Passes `messages` through, and calls `onFailure` if the stream fails without being aborted by the client. */
async function* observeStream<T>(
  messages: AsyncIterable<T>,
  signal: AbortSignal,
  onFailure: (reason: unknown) => void,
): AsyncGenerator<T, void> {
  try {
    yield* messages;
  } catch (reason) {
    if (!signal.aborted) {
      onFailure(reason);
    }
    throw reason;
  }
}

/** Returns the name of a gRPC status, such as NOT_FOUND. */
export function statusName(status: Code | 0): string {
  return status === 0 ? "OK" : (Code[status] ?? String(status)).replace(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
}
