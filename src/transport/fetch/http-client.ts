import { getAbortSignalReason, type UniversalClientFn } from "@connectrpc/connect/protocol";
import { concat } from "../../lib/bytes.ts";
import { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import type { GrpcWebClient } from "./grpc-web-client.ts";

/** An HTTP client for Connect, built on `fetch`. Used for calls that go through Connect. */
export interface FetchHttpClient {
  send: UniversalClientFn;
  /** Aborts all calls, including future ones. */
  close(): void;
}

export function createFetchHttpClient(client: GrpcWebClient): FetchHttpClient {
  const activeCalls = new Set<AbortController>();
  let closed = false;

  return {
    async send({ url, header, body, signal }) {
      // Combine the signals manually, because AbortSignal.any leaks memory in Node.
      const controller = new AbortController();
      const abort = () => controller.abort();
      const release = () => {
        signal?.removeEventListener("abort", abort);
        activeCalls.delete(controller);
      };
      const handleFailure = (reason: unknown) => {
        release();
        const error = reason instanceof CallFailure ? toConnectError(reason) : reason;
        return signal?.aborted ? getAbortSignalReason(signal) : error;
      };
      async function* flattenFrames(source: AsyncGenerator<Uint8Array[], void>): AsyncGenerator<Uint8Array> {
        try {
          for await (const frames of source) {
            yield* frames;
          }
        } catch (reason) {
          throw handleFailure(reason);
        } finally {
          release();
        }
      }

      activeCalls.add(controller);
      signal?.addEventListener("abort", abort, { once: true });
      if (closed || signal?.aborted) {
        abort();
      }
      try {
        // Buffer the request body, because browsers cannot stream it.
        const chunks: Uint8Array[] = [];
        for await (const chunk of body ?? []) {
          chunks.push(chunk);
        }
        // Browsers control the `user-agent` header. Browsers that allow overriding it require CORS permission to do so.
        header.delete("user-agent");
        const response = await client.post({
          path: new URL(url).pathname,
          header,
          body: concat(chunks),
          signal: controller.signal,
        });
        const connectResponse = { status: 200, header: new Headers(response.header), trailer: new Headers() };
        // Normalize these two headers: they are already validated, and Connect is stricter than gRPC requires.
        connectResponse.header.delete("grpc-encoding");
        connectResponse.header.set("content-type", "application/grpc-web+proto");
        const rest = flattenFrames(response.frames);
        // If no body follows, a gRPC status in the headers applies regardless of the HTTP status. Proxies send such
        // responses with HTTP 503.
        const first = response.header.has("grpc-status") ? (await rest.next()).value : undefined;
        if (first) {
          connectResponse.header.delete("grpc-status");
        }
        return { ...connectResponse, body: first ? prepend(first, rest) : rest };
      } catch (reason) {
        throw handleFailure(reason);
      }
    },
    close() {
      closed = true;
      for (const controller of activeCalls) {
        controller.abort();
      }
      client.close();
    },
  };
}

async function* prepend<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}
