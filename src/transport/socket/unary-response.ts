import { readUint32 } from "../../lib/bytes.ts";
import { prefixBytes } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { grpcContentTypePattern } from "../grpc/content-type.ts";
import { toHeaders } from "../grpc/header-fields.ts";
import {
  describeRedirect,
  detectUnknownEncoding,
  failureFromGrpcStatus,
  failureFromHttpStatus,
  isCustomField,
  parseStatus,
} from "../grpc/status.ts";
import type { HeaderFields } from "../http2/fields.ts";

/** Returns the failure for a unary response, or `undefined` on success. */
export function failureOf(
  url: string,
  isSuccess: SuccessCheck,
  header: HeaderFields,
  trailer: HeaderFields | undefined,
  body: Uint8Array,
): CallFailure | undefined {
  if (trailer && isSuccess(header, trailer) && isSingleMessage(body)) {
    return undefined;
  }
  const nonGrpcFailure = detectNonGrpc(url, header);
  if (nonGrpcFailure) {
    return nonGrpcFailure;
  }
  const end = firstMessageEnd(body);
  // The status may be in the headers, but only if the response has no body.
  const statusFields = trailer ?? (body.length === 0 ? header : []);
  const failure = body.length > end ? undefined : failureFromFields(url, header, statusFields);
  if (failure || isSingleMessage(body)) {
    return failure;
  }
  // The broker may or may not have processed the call.
  return body.length > 0 && body.length < end
    ? new CallFailure("garbled", `the response from ${url} has a truncated message`)
    : new CallFailure(
        "lost",
        `the response from ${url} ${body.length === end ? "is compressed" : "does not contain exactly one message"}`,
      );
}

/** Returns the failure for the gRPC status in the final header block (`statusFields`), or `undefined` on success. */
export function failureFromFields(
  url: string,
  header: HeaderFields,
  statusFields: HeaderFields,
): CallFailure | undefined {
  const status = fieldOf(statusFields, "grpc-status");
  // Avoid the `Headers` class, whose first use makes Node load the entire `fetch` implementation. Every client receives
  // error statuses during startup.
  if (status !== null && status !== "0" && !hasCustomMetadata(header) && !hasCustomMetadata(statusFields)) {
    return parseStatus(status, fieldOf(statusFields, "grpc-message"));
  }
  const headers = toHeaders(header);
  return failureFromGrpcStatus(url, headers, statusFields === header ? headers : toHeaders(statusFields));
}

function hasCustomMetadata(fields: HeaderFields): boolean {
  return fields.some((field, i) => i % 2 === 0 && isCustomField(field));
}

/** Returns a failure if the response headers are not valid for gRPC. */
export function detectNonGrpc(url: string, header: HeaderFields): CallFailure | undefined {
  const [, status] = header;
  if (status !== "200") {
    // A gRPC status takes precedence over the HTTP status.
    return (
      (fieldOf(header, "grpc-status") !== null && failureFromFields(url, header, header)) ||
      failureFromHttpStatus(url, Number(status), { detail: describeRedirect(fieldOf(header, "location")) })
    );
  }
  const type = fieldOf(header, "content-type");
  return grpcContentTypePattern.test(type ?? "")
    ? detectUnknownEncoding(url, fieldOf(header, "grpc-encoding"))
    : new CallFailure("garbled", `${url} is not a gRPC server: unsupported content type ${type}`);
}

/** Returns the value of a field. Like `Headers`, it joins repeated values. */
function fieldOf(fields: HeaderFields, name: string): string | null {
  let value: string | null = null;
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] === name) {
      value = value === null ? (fields[i + 1] as string) : `${value}, ${fields[i + 1]}`;
    }
  }
  return value;
}

/** Whether the headers and trailers indicate a successful gRPC response. */
export type SuccessCheck = (header: HeaderFields, trailer: HeaderFields) => boolean;

/**
 * Creates an {@link SuccessCheck} that caches its last successful result. Identical header blocks decode to the same
 * array, and most responses repeat the previous headers and trailers.
 */
export function createSuccessCheck(url: string): SuccessCheck {
  let lastHeader: HeaderFields | undefined;
  let lastTrailer: HeaderFields | undefined;
  return (header, trailer) => {
    if (header === lastHeader && trailer === lastTrailer) {
      return true;
    }
    const isSuccess = !detectNonGrpc(url, header) && fieldOf(trailer, "grpc-status") === "0";
    if (isSuccess) {
      lastHeader = header;
      lastTrailer = trailer;
    }
    return isSuccess;
  };
}

/** Whether a body consists of exactly one uncompressed message. */
function isSingleMessage(body: Uint8Array): boolean {
  return body.length === firstMessageEnd(body) && !isCompressed(body[0] as number);
}

/** Returns the end offset of the first message, which may exceed the length of the body. */
function firstMessageEnd(body: Uint8Array): number {
  return prefixBytes + (body.length < prefixBytes ? 0 : readUint32(body, 1));
}

/** Checks whether the first byte of a message prefix has the compression flag set. */
export function isCompressed(flag: number): boolean {
  return (flag & 1) !== 0;
}
