import { create, fromBinary } from "@bufbuild/protobuf";
import { type CallOptions, Code, ConnectError, createClient, type Interceptor } from "@connectrpc/connect";
import { ClientResponseResultSchema } from "../../../.conformance/gen/connectrpc/conformance/v1/client_compat_pb.ts";
import {
  type ConformancePayload,
  ConformancePayloadSchema,
  ConformanceService,
  type Error as ErrorMessage,
  ErrorSchema,
  IdempotentUnaryRequestSchema,
  ServerStreamRequestSchema,
  UnaryRequestSchema,
} from "../../../.conformance/gen/connectrpc/conformance/v1/service_pb.ts";
import { mayBeStored } from "../../../src/cluster/errors/error-table.ts";
import { CallFailure, type FailureKind } from "../../../src/transport/call-failure.ts";
import { dialNode } from "../../../src/transport/dial/node.ts";
import { findCause } from "../../../src/transport/error-causes.ts";
import { guardInterceptors } from "../../../src/transport/guard-interceptors.ts";
import { createNodeConnectTransport } from "../../../src/transport/node/transport.ts";
import { socketConnect } from "../../../src/transport/socket/intercepted.ts";
import { type Calls, forEachServer, requestHeader, toHeaderList } from "./calls.ts";

const testNameHeader = "x-test-case-name";

/** The runner's server requires this header, so a call that bypasses the interceptor fails. */
const restoreTestName: Interceptor = (next) => (request) => {
  request.header.set(testNameHeader, request.header.get(`hidden-${testNameHeader}`) ?? "");
  return next(request);
};

function hideTestName(header: Headers): Headers {
  header.set(`hidden-${testNameHeader}`, header.get(testNameHeader) ?? "");
  header.delete(testNameHeader);
  return header;
}

/** Makes calls with a Connect client over a built-in transport, through an interceptor. */
export function byConnect(name: string): Calls {
  const connect = name === "node" ? createNodeConnectTransport : socketConnect(dialNode);
  const interceptors = [guardInterceptors([restoreTestName], console.error, mayBeStored)];
  const transports = forEachServer((url, tls) => connect(url, { tls, interceptors }));
  return {
    async call(request) {
      const client = createClient(ConformanceService, transports.get(request));
      const result = create(ClientResponseResultSchema);
      const [message] = request.requestMessages.map(({ value }) => value);
      const abort = new AbortController();
      const options: CallOptions = {
        headers: hideTestName(new Headers(requestHeader(request))),
        signal: abort.signal,
        ...(request.timeoutMs !== undefined && { timeoutMs: request.timeoutMs }),
        onHeader(header) {
          result.responseHeaders = toHeaderList(header);
        },
        onTrailer(trailer) {
          result.responseTrailers = toHeaderList(trailer);
        },
      };
      const recordResponse = ({ payload }: { payload?: ConformancePayload | undefined }) => {
        result.payloads.push(payload ?? create(ConformancePayloadSchema));
        if (cancel?.case === "afterNumResponses" && result.payloads.length === cancel.value) {
          abort.abort();
        }
      };
      const cancel = request.cancel?.cancelTiming;
      if (cancel?.case === "afterCloseSendMs") {
        setTimeout(() => abort.abort(), cancel.value);
      }
      try {
        if (request.method === "Unary") {
          recordResponse(await client.unary(fromBinary(UnaryRequestSchema, message as Uint8Array), options));
        } else if (request.method === "IdempotentUnary") {
          recordResponse(
            await client.idempotentUnary(fromBinary(IdempotentUnaryRequestSchema, message as Uint8Array), options),
          );
        } else if (request.method === "Unimplemented") {
          await client.unimplemented({}, options);
        } else {
          for await (const response of client.serverStream(
            fromBinary(ServerStreamRequestSchema, message as Uint8Array),
            options,
          )) {
            recordResponse(response);
          }
        }
      } catch (reason) {
        const { error, metadata } = describeFailure(reason);
        result.error = error;
        result.responseTrailers = toHeaderList(metadata);
      }
      return result;
    },
    close() {
      for (const transport of transports.all()) {
        transport.close();
      }
    },
  };
}

type Codes = Partial<Record<FailureKind, Code>>;
/** Failure kinds that take precedence over the code of the underlying `ConnectError`. */
const codes: Codes = { aborted: Code.Canceled, deadline: Code.DeadlineExceeded };
/** Fallbacks if there is no underlying `ConnectError`. All other kinds mean that there is no connection. */
const otherCodes: Codes = { reset: Code.Internal, garbled: Code.Internal };

/** Converts a {@link CallFailure} to a gRPC error. Rethrows any other error. */
function describeFailure(reason: unknown): { error: ErrorMessage; metadata: Headers } {
  const failure = findCause(reason, (cause) => cause instanceof CallFailure) as CallFailure | undefined;
  if (!failure) {
    throw reason;
  }
  const connectError = findCause(failure, (cause) => cause instanceof ConnectError) as ConnectError | undefined;
  const error = create(ErrorSchema, {
    code: codes[failure.kind] ?? connectError?.code ?? otherCodes[failure.kind] ?? Code.Unavailable,
    message: connectError?.rawMessage ?? failure.message,
    details: detailsOf(connectError),
  });
  return { error, metadata: connectError?.metadata ?? new Headers() };
}

/** Converts error details to the runner's format. */
export function detailsOf(error: ConnectError | undefined): { typeUrl: string; value: Uint8Array }[] {
  return (error?.details ?? [])
    .filter((detail) => "type" in detail)
    .map(({ type, value }) => ({ typeUrl: `type.googleapis.com/${type}`, value }));
}
