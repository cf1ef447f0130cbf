import type { Metadata } from "../broker-transport.ts";
import { requestFields, toFields } from "./header-fields.ts";

/** Returns the header fields of a call, in the order that gRPC specifies. */
export function callFields(url: string, path: string, metadata: Metadata, timeoutMs: number | undefined): string[] {
  const { protocol, host } = new URL(url);
  return [
    ...requestFields(protocol, host, path, timeoutMs === undefined ? null : `${timeoutMs}m`),
    ...["content-type", "application/grpc+proto", "user-agent", userAgent],
    ...toFields(metadata),
  ];
}

/**
 * Returns the headers of a gRPC-Web call. Uses `x-user-agent`, because browsers cannot set `user-agent`. If `timeoutMs`
 * is `undefined`, the call has no timeout.
 */
export function webRequestHeader(metadata: Metadata, timeoutMs: number | undefined): Headers {
  const header = new Headers([...metadata]);
  header.set("content-type", "application/grpc-web+proto");
  header.set("x-grpc-web", "1");
  header.set("x-user-agent", userAgent);
  if (timeoutMs !== undefined) {
    header.set("grpc-timeout", `${timeoutMs}m`);
  }
  return header;
}

const userAgent = "danube-client-ts";
