import {
  getAbortSignalReason,
  type UniversalClientFn,
  type UniversalClientResponse,
} from "@connectrpc/connect/protocol";
import { toConnectError } from "../connect/connect-errors.ts";
import { toCallFailure } from "../connect/failure.ts";
import * as ErrorCode from "../http2/error-code.ts";
import { errorCodeName, StreamFailure } from "../http2/failures.ts";
import { createIncomingAnswer } from "../socket/incoming-answer.ts";
import type { NodeRequest, NodeSession } from "./session.ts";

type NodeStream = NodeRequest["stream"];

/** Connect's idea of an HTTP client, over node:http2. */
export function createNodeHttpClient(session: NodeSession, url: string): UniversalClientFn {
  const told = (reason: unknown) => {
    const facts = { url, signal: undefined, spokeHttp2: session.spokeHttp2(), connected: session.connected() };
    return toConnectError(toCallFailure(reason, facts));
  };

  return ({ url: to, header, body, signal }) =>
    new Promise<UniversalClientResponse>((resolve, reject) => {
      let request: NodeRequest | undefined;
      let answered = false;
      let over = false;
      const incoming = createIncomingAnswer(url, () => fail(new Error("the rest of the answer is not wanted")));
      const abort = () => fail(getAbortSignalReason(signal as AbortSignal));
      function finish(): void {
        over = true;
        signal?.removeEventListener("abort", abort);
      }
      function fail(reason: unknown): void {
        if (!over) {
          finish();
          incoming.fail(reason);
          reject(reason);
          request?.giveUp();
        }
      }

      function begin(begun: NodeRequest): void {
        request = begun;
        const { stream } = begun;
        stream.on("response", ({ ":status": status = 0, ...fields }) => {
          answered = true;
          resolve(incoming.begin(status, copyInto(new Headers(), fields), () => void stream.resume()));
        });
        stream.on("data", (chunk: Uint8Array) => {
          stream.pause();
          incoming.push(chunk);
        });
        stream.on("trailers", (fields) => void copyInto(incoming.trailer, fields));
        stream.on("end", () => {
          // What is broken off ends as well, and is told when it is closed.
          if (answered && stream.rstCode === ErrorCode.noError) {
            finish();
            incoming.end();
          }
        });
        // A reset is told when the stream is closed, which comes next: its code is known then.
        stream.on("error", (reason) => isReset(reason) || fail(told(reason)));
        stream.on("close", () => fail(told(closedWith(stream.rstCode))));
        send(stream).catch(fail);
      }

      async function send(stream: NodeStream): Promise<void> {
        for await (const chunk of body ?? []) {
          if (over) {
            break;
          }
          await new Promise<void>((resolve) => void stream.write(chunk, () => resolve()));
        }
        stream.end();
      }

      signal?.addEventListener("abort", abort);
      if (signal?.aborted) {
        abort();
        return;
      }
      session
        .request(new URL(to).pathname, Object.fromEntries(header), signal)
        .then(begin, (reason) => fail(told(reason)));
    });
}

function isReset(reason: unknown): boolean {
  return (reason as { code?: unknown }).code === "ERR_HTTP2_STREAM_ERROR";
}

function closedWith(code: number): Error {
  return code === ErrorCode.noError
    ? new Error("the stream was closed without an answer")
    : new StreamFailure("reset", `stream closed with error code ${errorCodeName(code)}`, { code });
}

function copyInto(header: Headers, fields: Readonly<Record<string, string | string[] | undefined>>): Headers {
  for (const [name, value = []] of Object.entries(fields)) {
    for (const one of [value].flat()) {
      header.append(name, one);
    }
  }
  return header;
}
