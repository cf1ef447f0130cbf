// Connect's own transports can also speak JSON, which brokers cannot, and which would be a tenth of a bundle that subscribes. This one is
// made of the same parts without that. test/conformance holds it against both protocols.

import { type DescMessage, type DescMethod, fromBinary, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError, createContextValues, type Interceptor, type Transport } from "@connectrpc/connect";
import {
  createMethodUrl,
  encodeEnvelope,
  envelopeDecompress,
  runStreamingCall,
  runUnaryCall,
  transformSplitEnvelope,
  type UniversalClientFn,
} from "@connectrpc/connect/protocol";
import * as overHttp2 from "@connectrpc/connect/protocol-grpc";
import * as overWeb from "@connectrpc/connect/protocol-grpc-web";
import { maxReceiveBytes } from "../broker-transport.ts";

type Post<I extends DescMessage, O extends DescMessage> = {
  method: { input: I; output: O };
  url: string;
  header: Headers;
  signal: AbortSignal;
};

/** In gRPC-Web the trailer is the last frame of the body. */
export function binaryTransport(
  protocol: "grpc" | "grpc-web",
  baseUrl: string,
  httpClient: UniversalClientFn,
  interceptors: Interceptor[],
): Transport {
  const isWeb = protocol === "grpc-web";
  const headerOf = isWeb ? overWeb.requestHeaderWithCompression : overHttp2.requestHeaderWithCompression;
  const validate = isWeb ? overWeb.validateResponseWithCompression : overHttp2.validateResponseWithCompression;

  function describe<M extends DescMethod>(
    method: M,
    timeoutMs: number | undefined,
    given: Parameters<typeof headerOf>[2],
  ) {
    const [url, header] = [createMethodUrl(baseUrl, method), headerOf(true, timeoutMs, given, [], null, true)];
    return { service: method.parent, method, requestMethod: "POST", url, header };
  }

  async function post<I extends DescMessage, O extends DescMessage>(
    { method, url, header: sent, signal }: Post<I, O>,
    requests: AsyncIterable<MessageShape<I>> | MessageShape<I>[],
  ) {
    async function* write(): AsyncGenerator<Uint8Array> {
      for await (const request of requests) {
        yield encodeEnvelope(
          0,
          orInternal(() => toBinary(method.input, request)),
        );
      }
    }
    async function* read(): AsyncGenerator<MessageShape<O>> {
      let isOver = false;
      for await (const frame of transformSplitEnvelope(maxReceiveBytes)(body)) {
        const { flags, data } = await envelopeDecompress(frame, null, maxReceiveBytes);
        if (isOver) {
          throw new ConnectError("the answer goes on after its trailer", Code.Internal);
        }
        isOver = isWeb && (flags & overWeb.trailerFlag) !== 0;
        if (isOver) {
          overWeb.trailerParse(data).forEach((value, name) => void trailer.append(name, value));
        } else {
          yield orInternal(() => fromBinary(method.output, data));
        }
      }
      overHttp2.validateTrailer(trailer, header);
    }
    const { status, header, body, trailer } = await httpClient({
      url,
      method: "POST",
      header: sent,
      signal,
      body: write(),
    });
    return { header, trailer, answers: read(), refusal: validate([], status, header).headerError };
  }

  return {
    unary: (method, signal, timeoutMs, given, message, contextValues = createContextValues()) =>
      runUnaryCall({
        interceptors,
        ...(signal && { signal }),
        ...(timeoutMs && { timeoutMs }),
        req: { ...describe(method, timeoutMs, given), stream: false, message, contextValues },
        async next(request) {
          const { header, trailer, answers, refusal } = await post(request, [request.message]);
          let only: MessageShape<typeof method.output> | undefined;
          for await (const answer of answers) {
            if (only) {
              throw new ConnectError("the answer has more than one message", Code.Unimplemented);
            }
            only = answer;
          }
          if (!only) {
            throw refusal ?? new ConnectError("the answer has no message", Code.Unimplemented);
          }
          if (refusal) {
            throw new ConnectError("the answer has a message after its status", Code.Unknown);
          }
          return { stream: false, service: method.parent, method, header, message: only, trailer };
        },
      }),
    stream: (method, signal, timeoutMs, given, message, contextValues = createContextValues()) =>
      runStreamingCall({
        interceptors,
        ...(signal && { signal }),
        ...(timeoutMs && { timeoutMs }),
        req: { ...describe(method, timeoutMs, given), stream: true, message, contextValues },
        async next(request) {
          const { header, trailer, answers, refusal } = await post(request, request.message);
          if (refusal) {
            throw refusal;
          }
          return { ...request, header, trailer, message: answers };
        },
      }),
  };
}

function orInternal<T>(convert: () => T): T {
  try {
    return convert();
  } catch (reason) {
    throw ConnectError.from(reason, Code.Internal);
  }
}
