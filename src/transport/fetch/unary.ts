import { createDeadlines, type Due } from "../../lib/deadlines.ts";
import { now } from "../../lib/time.ts";
import type { BrokerTransport, Metadata, UnaryRequest } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { webRequestHeader } from "../grpc/request-header.ts";
import type { PostWeb } from "./calls.ts";
import { brokenOff } from "./failure.ts";
import { failureOf } from "./grpc-web-trailer.ts";

// The bytes there and back, without what Connect does around them. No interceptors.

interface FetchCall extends Due<FetchCall> {
  /** Ends it with that. */
  fail(failure: CallFailure): void;
}

/** Unary calls to one URL. `maxBytes`: an answer that is longer is none. */
export function createFetchUnary(post: PostWeb, url: string, maxBytes: number): BrokerTransport {
  const deadlines = createDeadlines<FetchCall>(({ fail }) =>
    fail(new CallFailure("deadline", `${url} did not answer in time`)),
  );
  const open = deadlines.group();
  let last: { header: Metadata; timeoutMs: number; all: Headers } | undefined;
  let closed = false;

  /** What requests begin with: the same for many of them. */
  function headerOf(header: Metadata, timeoutMs: number): Headers {
    if (last?.header !== header || last.timeoutMs !== timeoutMs) {
      last = { header, timeoutMs, all: webRequestHeader(header, timeoutMs) };
    }
    return last.all;
  }

  /** The message of the answer. */
  async function ask({ rpc, request, header, timeoutMs }: UnaryRequest, signal: AbortSignal): Promise<Uint8Array> {
    // A copy: workerd makes none, and a proxy may answer before it has read all of it.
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
        throw new CallFailure("garbled", `the answer of ${url} is longer than ${maxBytes} bytes`);
      }
    }
    return messageOf(url, answer.header, all);
  }

  const givenUp = () => new CallFailure("lost", `the connection to ${url} was given up`);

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
      /** Whether it was still going on. */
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

/** The message in an answer, behind its prefix. Throws what else it is. The last frame has the trailers; without one they are in the header. */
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
  // It is not known what the broker did.
  const messages = Math.max(0, frames.length - 1);
  throw new CallFailure("lost", `the answer of ${url} to a unary call has ${messages} messages`);
}
