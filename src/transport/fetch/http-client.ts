import { getAbortSignalReason, type UniversalClientFn } from "@connectrpc/connect/protocol";
import { concat } from "../../lib/concat.ts";
import { CallFailure } from "../call-failure.ts";
import { toConnectError } from "../connect/connect-errors.ts";
import type { PostWeb } from "./calls.ts";

/** Connect's idea of an HTTP client, over `fetch`: for every call that has no way of its own. */
export interface FetchHttpClient {
  send: UniversalClientFn;
  /** Ends the calls in flight, and those to come. */
  close(): void;
}

export function createFetchHttpClient(post: PostWeb): FetchHttpClient {
  const open = new Set<AbortController>();
  let closed = false;

  return {
    async send({ url, header, body, signal }) {
      // Not AbortSignal.any, of which Node keeps something.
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
        // Browsers send a body only whole.
        const chunks: Uint8Array[] = [];
        for await (const chunk of body ?? []) {
          chunks.push(chunk);
        }
        // For pages this is the browser's to say; and where it is not, CORS asks whether it may be said.
        header.delete("user-agent");
        const answer = await post({ path: new URL(url).pathname, header, body: concat(chunks), signal: ended.signal });
        const answered = { status: 200, header: new Headers(answer.header), trailer: new Headers() };
        // Both were looked at, and Connect is stricter than gRPC.
        answered.header.delete("grpc-encoding");
        answered.header.set("content-type", "application/grpc-web+proto");
        const rest = pieces(answer.frames);
        // A status in the header counts where no body follows, whatever HTTP's status is: proxies say 503 beside it.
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
