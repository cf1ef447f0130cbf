import { type CreateStreamingTransport, maxReceiveBytes, type StreamRequest } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { type AsyncMessageStream, createAsyncStream, type StreamSink } from "../grpc/async-stream.ts";
import { webRequestHeader } from "../grpc/request-header.ts";
import { interruptedFailure } from "./failure.ts";
import { createGrpcWebClient, type GrpcWebClient } from "./grpc-web-client.ts";
import { isTrailer } from "./grpc-web-frames.ts";
import { failureOf } from "./grpc-web-trailer.ts";
import { createFetchUnary } from "./unary.ts";

/** Creates a streaming transport that uses `fetch`. The runtime and the proxy control idle timeouts. */
export const streamingFetchTransport: CreateStreamingTransport = (url, options) => {
  const client = createGrpcWebClient(url, maxReceiveBytes, options.isReplacement);
  const unary = createFetchUnary(client, url, maxReceiveBytes);
  const openStreams = new Set<AsyncMessageStream>();
  let closed = false;
  const failAsClosed = ({ fail }: AsyncMessageStream) =>
    fail(new CallFailure("lost", `the connection to ${url} was closed by the client`));

  return {
    ...unary,
    stream(request, listener) {
      const stream = createAsyncStream(listener, (sink) =>
        read(client, url, request, sink).finally(() => openStreams.delete(stream)),
      );
      openStreams.add(stream);
      if (closed) {
        failAsClosed(stream);
      }
      return stream;
    },
    close() {
      closed = true;
      openStreams.forEach(failAsClosed);
      unary.close();
    },
  };
};

async function read(
  client: GrpcWebClient,
  url: string,
  { rpc, request, header, onSent }: StreamRequest,
  { signal, onOpen, onMessage }: StreamSink,
): Promise<void> {
  try {
    // Copy the body, because workerd does not copy it, and a proxy may respond before the whole body has been sent.
    const body = request.slice();
    onSent?.();
    const response = await client.post({ path: rpc.path, header: webRequestHeader(header, undefined), body, signal });
    let isOpen = !response.header.has("grpc-status");
    if (isOpen) {
      onOpen();
    }
    let trailer: Uint8Array | undefined;
    for await (const frames of response.frames) {
      for (const frame of frames) {
        if (isTrailer(frame)) {
          trailer = frame;
        } else {
          if (!isOpen) {
            isOpen = true;
            onOpen();
          }
          const backpressure = onMessage(frame);
          if (backpressure) {
            await backpressure;
          }
        }
      }
    }
    const failure = failureOf(url, response.header, trailer);
    if (failure) {
      throw failure;
    }
  } catch (reason) {
    throw reason instanceof CallFailure ? reason : interruptedFailure(reason, url);
  }
}
