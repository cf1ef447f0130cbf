import { getAbortSignalReason, type UniversalClientFn } from "@connectrpc/connect/protocol";
import { concat } from "../../lib/bytes.ts";
import { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import type { PostWeb } from "./calls.ts";

/** An HTTP client for Connect, built on `fetch`. Used for calls that go through Connect. */
export interface FetchHttpClient {
  send: UniversalClientFn;
  /** Aborts all calls, including future ones. */
  close(): void;
}

export function createFetchHttpClient(post: PostWeb): FetchHttpClient {
  const open = new Set<AbortController>();
  let closed = false;

  return {
    async send({ url, header, body, signal }) {
      // Combine the signals manually, because AbortSignal.any leaks memory in Node.
      const ended = new AbortController();
      const abort = () => ended.abort();
      const release = () => {
        signal?.removeEventListener("abort", abort);
        open.delete(ended);
      };
      const told = (reason: unknown) => {
        release();
        const ours = reason instanceof CallFailure ? toConnectError(reason) : reason;
        return signal?.aborted ? getAbortSignalReason(signal) : ours;
      };
      async function* pieces(source: AsyncGenerator<Uint8Array[], void>): AsyncGenerator<Uint8Array> {
        try {
          for await (const frames of source) {
            yield* frames;
          }
        } catch (reason) {
          throw told(reason);
        } finally {
          release();
        }
      }

      open.add(ended);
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
        const answer = await post({ path: new URL(url).pathname, header, body: concat(chunks), signal: ended.signal });
        const answered = { status: 200, header: new Headers(answer.header), trailer: new Headers() };
        // Normalize these two headers: they are already validated, and Connect is stricter than gRPC requires.
        answered.header.delete("grpc-encoding");
        answered.header.set("content-type", "application/grpc-web+proto");
        const rest = pieces(answer.frames);
        // If no body follows, a gRPC status in the headers applies regardless of the HTTP status. Proxies send such
        // responses with HTTP 503.
        const first = answer.header.has("grpc-status") ? (await rest.next()).value : undefined;
        if (first) {
          answered.header.delete("grpc-status");
        }
        return { ...answered, body: first ? prepend(first, rest) : rest };
      } catch (reason) {
        throw told(reason);
      }
    },
    close() {
      closed = true;
      for (const ended of open) {
        ended.abort();
      }
    },
  };
}

async function* prepend<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}
