import { readUint32 } from "../../lib/uint32.ts";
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

/** What an answer to a unary call failed with, if it is none. */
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
  // The status may stand in the fields that the answer begins with, but only where they are all of it.
  const last = trailer ?? (body.length === 0 ? header : []);
  const failure = body.length > end ? undefined : failureByFields(url, header, last);
  if (failure || isMessage(body)) {
    return failure;
  }
  // It is not known what the broker did.
  return body.length > 0 && body.length < end
    ? new CallFailure("garbled", `the answer of ${url} ends within a message`)
    : new CallFailure("lost", `the answer of ${url} ${body.length === end ? "is compressed" : "has not one message"}`);
}

/** What an answer failed with by its status, which is in `last`. */
export function failureByFields(url: string, header: HeaderFields, last: HeaderFields): CallFailure | undefined {
  const status = fieldOf(last, "grpc-status");
  // Errors are part of every start, and the first `Headers` makes Node load all of `fetch`.
  if (status !== null && status !== "0" && !hasCustomMetadata(header) && !hasCustomMetadata(last)) {
    return parseStatus(status, fieldOf(last, "grpc-message"));
  }
  const all = toHeaders(header);
  return failureByStatus(url, all, last === header ? all : toHeaders(last));
}

function hasCustomMetadata(fields: HeaderFields): boolean {
  return fields.some((field, i) => i % 2 === 0 && isCustomField(field));
}

/** What an answer is that does not begin as one of gRPC does. */
export function notGrpc(url: string, header: HeaderFields): CallFailure | undefined {
  const [, status] = header;
  if (status !== "200") {
    // Beside it, gRPC's counts.
    return (
      (fieldOf(header, "grpc-status") !== null && failureByFields(url, header, header)) ||
      byHttpStatus(url, Number(status), { said: redirectTo(fieldOf(header, "location")) })
    );
  }
  const type = fieldOf(header, "content-type");
  return contentType.test(type ?? "")
    ? unknownCoding(url, fieldOf(header, "grpc-encoding"))
    : new CallFailure("garbled", `${url} does not speak gRPC: unsupported content type ${type}`);
}

/** Of gRPC over HTTP/2, with messages in Protobuf. */
export const contentType: RegExp = /^application\/grpc(\+proto(buf)?)? *(;|$)/i;

/** As `Headers` has it: values of the same name are one. */
function fieldOf(fields: HeaderFields, name: string): string | null {
  let value: string | null = null;
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] === name) {
      value = value === null ? (fields[i + 1] as string) : `${value}, ${fields[i + 1]}`;
    }
  }
  return value;
}

/** Whether the fields of an answer are as they should be. */
export type AnswerCheck = (header: HeaderFields, trailer: HeaderFields) => boolean;

/** A check for the answers of one connection. Equal blocks of fields are the same array: most answers begin and end as the one before. */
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

/** Whether a body is one message that can be read, and nothing else. */
function isMessage(body: Uint8Array): boolean {
  return body.length === endOfFirst(body) && !isCompressed(body[0] as number);
}

/** Where the first message of a body ends, which may be beyond what there is. */
function endOfFirst(body: Uint8Array): number {
  return prefixBytes + (body.length < prefixBytes ? 0 : readUint32(body, 1));
}

/** By the first byte of a message. */
export function isCompressed(flag: number): boolean {
  return (flag & 1) !== 0;
}
