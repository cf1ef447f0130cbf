import { createHash } from "node:crypto";
import { sleep } from "../../src/lib/timers.ts";
import type { CallFailure } from "../../src/transport/call-failure.ts";
import { dialNode } from "../../src/transport/dial/node.ts";
import { prepareFields } from "../../src/transport/http2/hpack/encoder.ts";
import { createPeerLimits } from "../../src/transport/socket/peer-limits.ts";
import { startRequest } from "../../src/transport/socket/request.ts";
import { createSocketSession } from "../../src/transport/socket/session.ts";
import type { TlsOptions } from "../../src/transport/transport-options.ts";

/** Summary of a response. */
export interface ResponseSummary {
  status: string | undefined;
  bytes: number;
  /** SHA-256 of the body. */
  digest: string;
  trailer: string[];
}

interface PostOptions {
  body?: Uint8Array;
  /** Additional headers, as alternating names and values. */
  fields?: string[];
  /** Milliseconds to wait before consuming each chunk of the response. */
  slowMs?: number;
}

export interface OpenSession {
  post(path: string, options?: PostOptions): Promise<ResponseSummary>;
  close(): void;
}

/** Opens a plain HTTP/2 session, without gRPC, to test requests and responses directly. */
export function openSession(url: string, tls?: TlsOptions): OpenSession {
  const { host } = new URL(url);
  const scheme = url.startsWith("https:") ? "https" : "http";
  const session = createSocketSession({
    url,
    options: { tls },
    dial: dialNode,
    limits: createPeerLimits()(url),
  });
  const post = (
    path: string,
    { body = new Uint8Array(), fields: extraFields = [], slowMs = 0 }: PostOptions = {},
  ): Promise<ResponseSummary> =>
    new Promise((resolve, reject) => {
      const hash = createHash("sha256");
      const response: ResponseSummary = { status: undefined, bytes: 0, digest: "", trailer: [] };
      let readLoop: Promise<void> = Promise.resolve();
      const finish = () => resolve({ ...response, digest: hash.digest("hex") });
      const fields = [":method", "POST", ":scheme", scheme, ":path", path, ":authority", host];
      const running = startRequest(session, {
        // Adds a header that varies between requests and does not fit in small frames or HPACK tables.
        head: {
          prepared: prepareFields(fields),
          rest: ["x-long", `${path}-${body.length},`.repeat(20), ...extraFields],
        },
        body,
        onHeaders(fields, end) {
          if (fields[0] === ":status") {
            response.status = fields[1];
          } else {
            response.trailer = [...fields];
          }
          if (end) {
            finish();
          }
        },
        onData(bytes, end) {
          response.bytes += bytes.length;
          hash.update(bytes);
          readLoop = readLoop
            .then(() => (slowMs > 0 ? sleep(slowMs) : undefined))
            .then(() => running.consume(bytes.length));
          if (end) {
            finish();
          }
        },
        onFailure: (failure: CallFailure) => reject(failure),
      });
    });
  return { post, close: () => session.close() };
}

/** Computes {@link ResponseSummary.digest} for a complete body. */
export function digestOf(body: Uint8Array): string {
  return createHash("sha256").update(body).digest("hex");
}
