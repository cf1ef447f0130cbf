import { type CreateStreamingTransport, maxReceiveBytes, type StreamRequest } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { type PromisedStream, promisedStream, type StreamReading } from "../grpc/promised-stream.ts";
import { webRequestHeader } from "../grpc/request-header.ts";
import { createPostWeb, type PostWeb } from "./calls.ts";
import { brokenOff } from "./failure.ts";
import { isTrailer } from "./grpc-web-frames.ts";
import { failureOf } from "./grpc-web-trailer.ts";
import { createFetchUnary } from "./unary.ts";

/** Creates a streaming gRPC-Web transport that uses `fetch`. The runtime and the proxy control idle timeouts. */
export const streamingFetchTransport: CreateStreamingTransport = (url) => {
  const post = createPostWeb(url, maxReceiveBytes);
  const unary = createFetchUnary(post, url, maxReceiveBytes);
  const open = new Set<PromisedStream>();
  let closed = false;
  const giveUp = ({ fail }: PromisedStream) =>
    fail(new CallFailure("lost", `the connection to ${url} was closed by the client`));

  return {
    ...unary,
    stream(request, listener) {
      const stream = promisedStream(url, request.timeoutMs, listener, (reading) =>
        read(post, url, request, reading).finally(() => open.delete(stream)),
      );
      open.add(stream);
      if (closed) {
        giveUp(stream);
      }
      return stream;
    },
    close() {
      closed = true;
      open.forEach(giveUp);
      unary.close();
    },
  };
};

async function read(
  post: PostWeb,
  url: string,
  { rpc, request, header, timeoutMs }: StreamRequest,
  { signal, onOpen, onMessage }: StreamReading,
): Promise<void> {
  try {
    // Copy the body, because workerd does not copy it, and a proxy may respond before the whole body has been sent.
    const body = request.slice();
    const answer = await post({ path: rpc.path, header: webRequestHeader(header, timeoutMs), body, signal });
    let isOpen = !answer.header.has("grpc-status");
    if (isOpen) {
      onOpen();
    }
    let trailer: Uint8Array | undefined;
    for await (const frames of answer.frames) {
      for (const frame of frames) {
        if (isTrailer(frame)) {
          trailer = frame;
        } else {
          if (!isOpen) {
            isOpen = true;
            onOpen();
          }
          const full = onMessage(frame);
          if (full) {
            await full;
          }
        }
      }
    }
    const failure = failureOf(url, answer.header, trailer);
    if (failure) {
      throw failure;
    }
  } catch (reason) {
    throw reason instanceof CallFailure ? reason : brokenOff(reason, url);
  }
}
