import { create } from "@bufbuild/protobuf";
import type {
  ClientCompatRequest,
  ClientResponseResult,
} from "../../../.conformance/gen/connectrpc/conformance/v1/client_compat_pb.ts";
import { type Header, HeaderSchema } from "../../../.conformance/gen/connectrpc/conformance/v1/service_pb.ts";
import type { TlsOptions } from "../../../src/transport/transport-options.ts";

/** Executes the calls that the runner requests. */
export interface Calls {
  /** Rejects if the outcome of the call cannot be determined. */
  call(request: ClientCompatRequest): Promise<ClientResponseResult>;
  close(): void;
}

/** Lazily creates one value per server. */
export function forEachServer<T>(create: (url: string, tls: TlsOptions) => T): {
  get(request: ClientCompatRequest): T;
  all(): Iterable<T>;
} {
  const cache = new Map<string, T>();
  return {
    get({ host, port, serverTlsCert, clientTlsCreds }) {
      const url = `${serverTlsCert.length > 0 ? "https" : "http"}://${host}:${port}`;
      const { cert, key } = clientTlsCreds ?? {};
      const instance = cache.get(url) ?? create(url, { ca: serverTlsCert, cert, key });
      cache.set(url, instance);
      return instance;
    },
    all: () => cache.values(),
  };
}

export function requestHeader({ requestHeaders }: ClientCompatRequest): Headers {
  return new Headers(
    requestHeaders.flatMap(({ name, value }) => value.map((candidate): [string, string] => [name, candidate])),
  );
}

export function toHeaderList(from: Headers): Header[] {
  return [...from].map(([name, value]) => create(HeaderSchema, { name, value: value.split(", ") }));
}
