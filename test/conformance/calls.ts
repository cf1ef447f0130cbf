import { create } from "@bufbuild/protobuf";
import type {
  ClientCompatRequest,
  ClientResponseResult,
} from "../../.conformance/gen/connectrpc/conformance/v1/client_compat_pb.ts";
import { type Header, HeaderSchema } from "../../.conformance/gen/connectrpc/conformance/v1/service_pb.ts";
import type { TlsOptions } from "../../src/transport/transport-options.ts";

/** Executes the calls that the runner requests. */
export interface Calls {
  /** Rejects if the outcome of the call cannot be determined. */
  call(request: ClientCompatRequest): Promise<ClientResponseResult>;
  close(): void;
}

/** Lazily creates one value per server. */
export function forEachServer<T>(make: (url: string, tls: TlsOptions) => T): {
  of(request: ClientCompatRequest): T;
  all(): Iterable<T>;
} {
  const made = new Map<string, T>();
  return {
    of({ host, port, serverTlsCert, clientTlsCreds }) {
      const url = `${serverTlsCert.length > 0 ? "https" : "http"}://${host}:${port}`;
      const { cert, key } = clientTlsCreds ?? {};
      const one = made.get(url) ?? make(url, { ca: serverTlsCert, cert, key });
      made.set(url, one);
      return one;
    },
    all: () => made.values(),
  };
}

export function requestHeader({ requestHeaders }: ClientCompatRequest): Headers {
  return new Headers(requestHeaders.flatMap(({ name, value }) => value.map((one): [string, string] => [name, one])));
}

export function toHeaderList(from: Headers): Header[] {
  return [...from].map(([name, value]) => create(HeaderSchema, { name, value: value.split(", ") }));
}
