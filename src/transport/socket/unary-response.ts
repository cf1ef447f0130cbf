import { readUint32 } from "../../lib/bytes.ts";
import { prefixBytes } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { toHeaders } from "../grpc/header-fields.ts";
import {
  byHttpStatus,
  failureByStatus,
  isCustomField,
  parseStatus,
  redirectTo,
  unknownCoding,
} from "../grpc/status.ts";
import type { HeaderFields } from "../http2/fields.ts";

/** Returns the failure for a unary response, or `undefined` on success. */
export function failureOf(
  url: string,
  isGood: AnswerCheck,
  header: HeaderFields,
  trailer: HeaderFields | undefined,
  body: Uint8Array,
): CallFailure | undefined {
  if (trailer && isGood(header, trailer) && isMessage(body)) {
    return undefined;
  }
  const other = notGrpc(url, header);
  if (other) {
    return other;
  }
  const end = endOfFirst(body);
  // The status may be in the headers, but only if the response has no body.
  const last = trailer ?? (body.length === 0 ? header : []);
  const failure = body.length > end ? undefined : failureByFields(url, header, last);
  if (failure || isMessage(body)) {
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

/** Returns the failure for the gRPC status in the final header block (`last`), or `undefined` on success. */
export function failureByFields(url: string, header: HeaderFields, last: HeaderFields): CallFailure | undefined {
  const status = fieldOf(last, "grpc-status");
  // Avoid the `Headers` class, whose first use makes Node load the entire `fetch` implementation. Every client receives
  // error statuses during startup.
  if (status !== null && status !== "0" && !hasCustomMetadata(header) && !hasCustomMetadata(last)) {
    return parseStatus(status, fieldOf(last, "grpc-message"));
  }
  const all = toHeaders(header);
  return failureByStatus(url, all, last === header ? all : toHeaders(last));
}

function hasCustomMetadata(fields: HeaderFields): boolean {
  return fields.some((field, i) => i % 2 === 0 && isCustomField(field));
}

/** Returns a failure if the response headers are not valid for gRPC. */
export function notGrpc(url: string, header: HeaderFields): CallFailure | undefined {
  const [, status] = header;
  if (status !== "200") {
    // A gRPC status takes precedence over the HTTP status.
    return (
      (fieldOf(header, "grpc-status") !== null && failureByFields(url, header, header)) ||
      byHttpStatus(url, Number(status), { said: redirectTo(fieldOf(header, "location")) })
    );
  }
  const type = fieldOf(header, "content-type");
  return contentType.test(type ?? "")
    ? unknownCoding(url, fieldOf(header, "grpc-encoding"))
    : new CallFailure("garbled", `${url} is not a gRPC server: unsupported content type ${type}`);
}

/** Matches the content types of gRPC over HTTP/2 with Protobuf messages. */
export const contentType: RegExp = /^application\/grpc(\+proto(buf)?)? *(;|$)/i;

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
export type AnswerCheck = (header: HeaderFields, trailer: HeaderFields) => boolean;

/**
 * Creates an {@link AnswerCheck} that caches its last successful result. Identical header blocks decode to the same
 * array, and most responses repeat the previous headers and trailers.
 */
export function createAnswerCheck(url: string): AnswerCheck {
  let lastHeader: HeaderFields | undefined;
  let lastTrailer: HeaderFields | undefined;
  return (header, trailer) => {
    if (header === lastHeader && trailer === lastTrailer) {
      return true;
    }
    const isGood = !notGrpc(url, header) && fieldOf(trailer, "grpc-status") === "0";
    if (isGood) {
      lastHeader = header;
      lastTrailer = trailer;
    }
    return isGood;
  };
}

/** Whether a body consists of exactly one uncompressed message. */
function isMessage(body: Uint8Array): boolean {
  return body.length === endOfFirst(body) && !isCompressed(body[0] as number);
}

/** Returns the end offset of the first message, which may exceed the length of the body. */
function endOfFirst(body: Uint8Array): number {
  return prefixBytes + (body.length < prefixBytes ? 0 : readUint32(body, 1));
}

/** Checks whether the first byte of a message prefix has the compression flag set. */
export function isCompressed(flag: number): boolean {
  return (flag & 1) !== 0;
}
