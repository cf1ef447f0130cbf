import { isRuntimeBefore } from "../../lib/runtime-version.ts";

interface Closable {
  close(): void;
}

const { Deno, Bun } = globalThis as {
  Deno?: { createHttpClient?(options: { http1?: boolean }): Closable };
  Bun?: { FetchSession?: new () => Closable };
};

/** Connections for `fetch`, which use the runtime's proxy and CA settings. */
export interface FetchPool extends Closable {
  fetch(url: string, init: RequestInit): Promise<Response>;
}

/** Short-lived clients share these connections, and need not be closed. */
export const globalPool: FetchPool = { fetch: (url, init) => fetch(url, init), close() {} };

/** Whether the runtime's `fetch` can be restricted to HTTP/2 for this URL. */
export function supportsHttp2(url: string): boolean {
  return Boolean(
    Deno?.createHttpClient || (Bun?.FetchSession && !isRuntimeBefore("Bun", "1.5.0") && url.startsWith("https:")),
  );
}

/**
 * Creates a private pool where the runtime offers one, so that replacing a transport also discards its dead
 * connections. Elsewhere, requests use the global pool.
 */
export function createFetchPool(protocol: "any" | "http2"): FetchPool {
  const isHttp2 = protocol === "http2";
  let pool: Closable | undefined;

  return {
    fetch(url, init) {
      pool ??= openRuntimePool(isHttp2);
      if (pool) {
        // An application may wrap `fetch` to add its own pool, as in `{ client, ...init }` for a client certificate.
        // A property that is not enumerable does not override it.
        Object.defineProperty(init, Deno ? "client" : "session", { value: pool, writable: true, enumerable: isHttp2 });
      }
      return fetch(url, Bun && isHttp2 ? Object.assign(init, { protocol }) : init);
    },
    close() {
      pool?.close();
      pool = undefined;
    },
  };
}

function openRuntimePool(isHttp2: boolean): Closable | undefined {
  try {
    return Bun?.FetchSession ? new Bun.FetchSession() : Deno?.createHttpClient?.(isHttp2 ? { http1: false } : {});
  } catch {
    // A hosted runtime may disable the API.
    return undefined;
  }
}
