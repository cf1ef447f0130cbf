import { onAbort } from "../../lib/abort.ts";
import { concat, utf8 } from "../../lib/bytes.ts";
import { expireAfter } from "../../lib/timeout.ts";
import { delay } from "../../lib/timers.ts";
import type { Dial } from "./byte-stream.ts";

export interface GetOptions {
  readonly proxy: string | undefined;
  readonly connectTimeoutMs: number;
  /** Counts from the open connection to the end of the response. */
  readonly responseTimeoutMs: number;
  readonly maxBytes: number;
  readonly signal: AbortSignal | undefined;
  /** Lets the process exit meanwhile. */
  readonly isBackground?: boolean;
}

/**
 * Fetches a text over HTTP/1.1, without credentials or redirects. Unlike `fetch`, it uses the client's proxy, ignores
 * those of the environment, and tells a port that drops packets from a slow response.
 */
export async function httpGet(dial: Dial, url: string, options: GetOptions): Promise<string> {
  options.signal?.throwIfAborted();
  return parseResponse(await exchange(dial, new URL(url), options));
}

function exchange(dial: Dial, { origin, host, pathname, search }: URL, options: GetOptions): Promise<Uint8Array> {
  const { proxy, connectTimeoutMs, responseTimeoutMs, maxBytes, signal, isBackground } = options;
  const startTimer = isBackground ? delay : expireAfter;
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let size = 0;
    let cancelTimeout = startTimer(() => fail(`no connection within ${connectTimeoutMs} ms`), connectTimeoutMs);
    const stream = dial(
      origin,
      { proxy, isHttp1: true },
      {
        onOpen() {
          cancelTimeout();
          cancelTimeout = startTimer(() => fail(`no response within ${responseTimeoutMs} ms`), responseTimeoutMs);
        },
        onBytes(chunk) {
          size += chunk.length;
          return size > maxBytes ? fail(`the response exceeds ${maxBytes} bytes`) : void chunks.push(chunk);
        },
        onDrain() {},
        onClose(failure) {
          cancelTimeout();
          stopListening?.();
          return failure ? reject(failure) : resolve(concat(chunks));
        },
      },
    );
    stream.ref(!isBackground);
    const stopListening = onAbort(signal, () => fail("the request was canceled"));
    stream.write(utf8.encode(`GET ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`));

    function fail(message: string): void {
      reject(new Error(message));
      cancelTimeout();
      stream.destroy();
    }
  });
}

const decoder = /* @__PURE__ */ new TextDecoder();
const lineFeed = 0x0a;

function parseResponse(bytes: Uint8Array): string {
  let offset = 0;

  function read(length: number): Uint8Array {
    if (!(length >= 0 && offset + length <= bytes.length)) {
      throw new Error("the response is incomplete, or is not HTTP/1");
    }
    offset += length;
    return bytes.subarray(offset - length, offset);
  }
  const readLine = () => decoder.decode(read((bytes.indexOf(lineFeed, offset) + 1 || Number.NaN) - offset)).trim();

  const [, status] = /^HTTP\/1\.\d (\d{3})/.exec(readLine()) ?? [];
  if (status !== "200") {
    throw new Error(status ? `HTTP ${status}` : "the response is not HTTP/1");
  }
  let head = "";
  for (let line = readLine(); line !== ""; line = readLine()) {
    head += `${line}\n`;
  }
  if (!/^transfer-encoding: *chunked/im.test(head)) {
    const [, length = bytes.length - offset] = /^content-length: *(\d+)/im.exec(head) ?? [];
    return decoder.decode(read(Number(length)));
  }
  const chunks: Uint8Array[] = [];
  for (let length = Number.parseInt(readLine(), 16); length !== 0; length = Number.parseInt(readLine(), 16)) {
    chunks.push(read(length));
    readLine();
  }
  return decoder.decode(concat(chunks));
}
