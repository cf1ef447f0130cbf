import * as ErrorCode from "./error-code.ts";
import { StreamError } from "./failures.ts";

/** A flat list of alternating header names and values. Each character represents one octet (0 to 0xff). */
export type HeaderFields = readonly string[];

/**
 * Validates response headers (§8.2, §8.3.2) and returns the HTTP status. Throws a {@link StreamError} if the headers
 * are malformed.
 */
export function statusOf(fields: HeaderFields): number {
  const status = fields[0] === ":status" ? fields[1] : undefined;
  if (status === undefined || !/^[1-9]\d\d$/.test(status)) {
    throw protocolError(status === undefined ? "missing :status in response" : `invalid :status ${status}`);
  }
  checkFields(fields, 2);
  return Number(status);
}

/** Connection-specific header fields, which HTTP/2 forbids (§8.2.2). */
const connectionFields: ReadonlySet<string> = new Set([
  "connection",
  "proxy-connection",
  "keep-alive",
  "transfer-encoding",
  "upgrade",
]);

// Valid names are cached, because most header blocks repeat them.
const validNames = new Set<string>();
const maxCachedNames = 1_000;

/**
 * Validates the fields starting at index `from` (§8.2). Pseudo-header fields are rejected, as required for trailers
 * (§8.1). Throws a {@link StreamError}.
 */
export function checkFields(fields: HeaderFields, from: number): void {
  for (let i = from; i < fields.length; i += 2) {
    const name = fields[i] as string;
    if (!validNames.has(name)) {
      checkName(name);
    }
    // §8.2.1: a field value must not contain NUL, CR or LF.
    if (/[\0\r\n]/.test(fields[i + 1] as string)) {
      throw protocolError(`line break or NUL in the value of header ${name}`);
    }
  }
}

function checkName(name: string): void {
  // §8.2.1: no uppercase letters and no colons. Pseudo-header fields must precede the fields checked here.
  if (!/^[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name) || connectionFields.has(name)) {
    throw protocolError(`invalid header name ${JSON.stringify(name.slice(0, 100))}`);
  }
  if (validNames.size < maxCachedNames) {
    validNames.add(name);
  }
}

function protocolError(message: string): StreamError {
  return new StreamError(ErrorCode.protocolError, message);
}
