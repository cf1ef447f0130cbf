import { createDeadlines, type DeadlineItem } from "../../lib/deadlines.ts";
import { now } from "../../lib/time.ts";
import type { BrokerTransport, Metadata, UnaryRequest } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { webRequestHeader } from "../grpc/request-header.ts";
import { interruptedFailure } from "./failure.ts";
import type { GrpcWebClient } from "./grpc-web-client.ts";
import { failureOf } from "./grpc-web-trailer.ts";

// Unary calls that bypass Connect. Interceptors are not supported.

interface FetchCall extends DeadlineItem<FetchCall> {
  /** Cancels the call and reports `failure`. */
  fail(failure: CallFailure): void;
}

/** Creates a transport for unary calls to one URL. Responses larger than `maxBytes` are rejected. */
export function createFetchUnary(client: GrpcWebClient, url: string, maxBytes: number): BrokerTransport {
  const deadlines = createDeadlines<FetchCall>(({ fail }) =>
    fail(new CallFailure("deadline", `${url} did not respond in time`)),
  );
  const activeCalls = deadlines.createGroup();
  let headerCache: { header: Metadata; timeoutMs: number; headers: Headers } | undefined;
  let closed = false;

  /** Returns the request headers, which are cached because consecutive calls usually share them. */
  function headerOf(header: Metadata, timeoutMs: number): Headers {
    if (headerCache?.header !== header || headerCache.timeoutMs !== timeoutMs) {
      headerCache = { header, timeoutMs, headers: webRequestHeader(header, timeoutMs) };
    }
    return headerCache.headers;
  }

  /** Sends the request and resolves to the response message. */
  async function send({ rpc, request, header, timeoutMs }: UnaryRequest, signal: AbortSignal): Promise<Uint8Array> {
    // Copy the body, because workerd does not copy it, and a proxy may respond before the whole body has been sent.
    const body = request.slice();
    const response = await client.post({ path: rpc.path, header: headerOf(header, timeoutMs), body, signal });
    const receivedFrames: Uint8Array[] = [];
    let length = 0;
    for await (const frames of response.frames) {
      for (const frame of frames) {
        receivedFrames.push(frame);
        length += frame.length;
      }
      if (length > maxBytes) {
        throw new CallFailure("garbled", `the response from ${url} exceeds the limit of ${maxBytes} bytes`);
      }
    }
    return messageOf(url, response.header, receivedFrames);
  }

  const closedFailure = () => new CallFailure("lost", `the connection to ${url} was closed by the client`);

  return {
    unary(request, listener) {
      const controller = new AbortController();
      const call: FetchCall = {
        deadline: now() + request.timeoutMs,
        older: undefined,
        newer: undefined,
        fail(failure) {
          cancel();
          listener.onFailure(failure);
        },
      };
      let isFinished = false;
      const cancel = () => {
        finish();
        controller.abort();
      };
      /** Marks the call as finished and returns whether it was still in flight. */
      const finish = () => {
        const wasInFlight = !isFinished;
        isFinished = true;
        activeCalls.delete(call);
        return wasInFlight;
      };
      if (closed) {
        call.fail(closedFailure());
        return { cancel };
      }
      activeCalls.add(call);
      send(request, controller.signal).then(
        (response) => finish() && listener.onResponse(response),
        (reason) => {
          if (finish()) {
            listener.onFailure(reason instanceof CallFailure ? reason : interruptedFailure(reason, url));
          }
        },
      );
      return { cancel };
    },
    isPooled: client.isPooled,
    close() {
      closed = true;
      for (const call of [...activeCalls]) {
        call.fail(closedFailure());
      }
      deadlines.close();
      client.close();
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
  const messageCount = Math.max(0, frames.length - 1);
  throw new CallFailure("lost", `invalid unary response from ${url}: expected 1 message, received ${messageCount}`);
}
