import { createHash } from "node:crypto";
import { sleep } from "../../src/lib/timers.ts";
import type { CallFailure } from "../../src/transport/call-failure.ts";
import { dialNode } from "../../src/transport/dial/node.ts";
import { prepareFields } from "../../src/transport/http2/hpack/encoder.ts";
import { createQuiets } from "../../src/transport/socket/keepalive.ts";
import { startRequest } from "../../src/transport/socket/request.ts";
import { createSocketSession } from "../../src/transport/socket/session.ts";
import type { TlsOptions } from "../../src/transport/transport-options.ts";

/** Summary of a response. */
export interface Answer {
  status: string | undefined;
  bytes: number;
  /** SHA-256 of the body. */
  digest: string;
  trailer: string[];
}

interface Asked {
  body?: Uint8Array;
  /** Additional headers, as alternating names and values. */
  fields?: string[];
  /** Milliseconds to wait before consuming each chunk of the response. */
  slowMs?: number;
}

export interface OpenSession {
  post(path: string, asked?: Asked): Promise<Answer>;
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
    quiet: createQuiets()(url),
  });
  const post = (
    path: string,
    { body = new Uint8Array(), fields: more = [], slowMs = 0 }: Asked = {},
  ): Promise<Answer> =>
    new Promise((resolve, reject) => {
      const hash = createHash("sha256");
      const answer: Answer = { status: undefined, bytes: 0, digest: "", trailer: [] };
      let reading: Promise<void> = Promise.resolve();
      const over = () => resolve({ ...answer, digest: hash.digest("hex") });
      const fields = [":method", "POST", ":scheme", scheme, ":path", path, ":authority", host];
      const running = startRequest(session, {
        // Adds a header that varies between requests and does not fit in small frames or HPACK tables.
        head: { prepared: prepareFields(fields), rest: ["x-long", `${path}-${body.length},`.repeat(20), ...more] },
        body,
        onHeaders(fields, end) {
          if (fields[0] === ":status") {
            answer.status = fields[1];
          } else {
            answer.trailer = [...fields];
          }
          if (end) {
            over();
          }
        },
        onData(bytes, end) {
          answer.bytes += bytes.length;
          hash.update(bytes);
          reading = reading
            .then(() => (slowMs > 0 ? sleep(slowMs) : undefined))
            .then(() => running.consume(bytes.length));
          if (end) {
            over();
          }
        },
        onFailure: (failure: CallFailure) => reject(failure),
      });
    });
  return { post, close: () => session.close() };
}

/** Computes {@link Answer.digest} for a complete body. */
export function digestOf(body: Uint8Array): string {
  return createHash("sha256").update(body).digest("hex");
}
