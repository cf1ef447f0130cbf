import { createDeadlines, type Due } from "../../lib/deadlines.ts";
import { now } from "../../lib/time.ts";
import type { BrokerTransport, Metadata, UnaryRequest } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { webRequestHeader } from "../grpc/request-header.ts";
import type { PostWeb } from "./calls.ts";
import { brokenOff } from "./failure.ts";
import { failureOf } from "./grpc-web-trailer.ts";

// Unary calls that bypass Connect. Interceptors are not supported.

interface FetchCall extends Due<FetchCall> {
  /** Cancels the call and reports `failure`. */
  fail(failure: CallFailure): void;
}

/** Creates a transport for unary calls to one URL. Responses larger than `maxBytes` are rejected. */
export function createFetchUnary(post: PostWeb, url: string, maxBytes: number): BrokerTransport {
  const deadlines = createDeadlines<FetchCall>(({ fail }) =>
    fail(new CallFailure("deadline", `${url} did not respond in time`)),
  );
  const open = deadlines.group();
  let last: { header: Metadata; timeoutMs: number; all: Headers } | undefined;
  let closed = false;

  /** Returns the request headers, which are cached because consecutive calls usually share them. */
  function headerOf(header: Metadata, timeoutMs: number): Headers {
    if (last?.header !== header || last.timeoutMs !== timeoutMs) {
      last = { header, timeoutMs, all: webRequestHeader(header, timeoutMs) };
    }
    return last.all;
  }

  /** Sends the request and resolves to the response message. */
  async function ask({ rpc, request, header, timeoutMs }: UnaryRequest, signal: AbortSignal): Promise<Uint8Array> {
    // Copy the body, because workerd does not copy it, and a proxy may respond before the whole body has been sent.
    const body = request.slice();
    const answer = await post({ path: rpc.path, header: headerOf(header, timeoutMs), body, signal });
    const all: Uint8Array[] = [];
    let length = 0;
    for await (const frames of answer.frames) {
      for (const frame of frames) {
        all.push(frame);
        length += frame.length;
      }
      if (length > maxBytes) {
        throw new CallFailure("garbled", `the response from ${url} exceeds the limit of ${maxBytes} bytes`);
      }
    }
    return messageOf(url, answer.header, all);
  }

  const givenUp = () => new CallFailure("lost", `the connection to ${url} was closed by the client`);

  return {
    unary(request, listener) {
      const ended = new AbortController();
      const call: FetchCall = {
        deadline: now() + request.timeoutMs,
        older: undefined,
        newer: undefined,
        fail(failure) {
          cancel();
          listener.onFailure(failure);
        },
      };
      let over = false;
      const cancel = () => {
        finish();
        ended.abort();
      };
      /** Marks the call as finished and returns whether it was still in flight. */
      const finish = () => {
        const first = !over;
        over = true;
        open.delete(call);
        return first;
      };
      if (closed) {
        call.fail(givenUp());
        return { cancel };
      }
      open.add(call);
      ask(request, ended.signal).then(
        (answer) => finish() && listener.onAnswer(answer),
        (reason) => {
          if (finish()) {
            listener.onFailure(reason instanceof CallFailure ? reason : brokenOff(reason, url));
          }
        },
      );
      return { cancel };
    },
    close() {
      closed = true;
      for (const call of [...open]) {
        call.fail(givenUp());
      }
      deadlines.close();
    },
  };
}

/**
 * Returns the response message, including its prefix, or throws the failure. The trailers are in the last frame, or in
 * the headers if there are no frames.
 */
function messageOf(url: string, header: Headers, frames: readonly Uint8Array[]): Uint8Array {
  const trailer = frames.at(-1);
  const failure = failureOf(url, header, trailer);
  if (failure) {
    throw failure;
  }
  const [message] = frames;
  if (message && frames.length === 2) {
    return message;
  }
  // The broker may or may not have processed the call.
  const messages = Math.max(0, frames.length - 1);
  throw new CallFailure("lost", `invalid unary response from ${url}: expected 1 message, received ${messages}`);
}
