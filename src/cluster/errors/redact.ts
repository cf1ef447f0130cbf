import { isError } from "../../lib/cross-realm.ts";
import { detailsOf, withDetails } from "../../lib/error-details.ts";
import { toPrintable } from "../../lib/safe-text.ts";
import { CallFailure, copyWithMessage } from "../../transport/call-failure.ts";
import { findCause, isConnectError } from "../../transport/error-causes.ts";
import { FailedPrecondition } from "../../wire/code.ts";

/** Redacts secrets from `text`. */
export type Redactor = (text: string) => string;

/**
 * Makes a failure safe to expose in errors, events and logs. Only the status, message and redirect of a response are
 * kept. Other metadata and Connect errors are dropped, because a server or proxy may echo request headers in
 * the metadata, including the token.
 */
export function redact(failure: CallFailure, redactor: Redactor): CallFailure {
  const redacted = redactChain([failure], failure, redactor);
  const redirectUrl = failure.status === FailedPrecondition && failure.metadata?.get("x-danube-owner-admin-addr");
  return redirectUrl && isClean(redirectUrl, redactor)
    ? withDetails(redacted, { ...detailsOf(redacted), redirectUrl })
    : redacted;
}

/**
 * Redacts a failure and its causes. Errors thrown by user code may have non-string messages or cyclic causes, so
 * `visited` tracks the failures visited so far.
 */
function redactChain(visited: readonly CallFailure[], failure: CallFailure, redactor: Redactor): CallFailure {
  const message = sanitize(stripPayload(String(failure.message)), redactor);
  const cause = redactCause(visited, failure.cause, redactor);
  return message === failure.message && cause === failure.cause && failure.metadata === undefined
    ? failure
    : copyWithMessage(failure, message, cause);
}

/** Returns the underlying runtime or user error, or `undefined` if there is none or it is not safe to expose. */
function redactCause(visited: readonly CallFailure[], cause: unknown, redactor: Redactor): unknown {
  const underlying = isConnectError(cause) ? findCause(cause, (error) => !isConnectError(error)) : cause;
  if (underlying instanceof CallFailure) {
    return visited.includes(underlying) ? undefined : redactChain([...visited, underlying], underlying, redactor);
  }
  const isUnsafe = (error: unknown) =>
    isConnectError(error) || error instanceof CallFailure || (isError(error) && !isClean(error.message, redactor));
  return findCause(underlying, isUnsafe) === undefined ? underlying : undefined;
}

function sanitize(text: string, redactor: Redactor): string {
  return toPrintable(redactor(text));
}

/**
 * Whether `text` is free of secrets and control characters. Newlines are allowed, since runtime errors contain them.
 */
function isClean(text: unknown, redactor: Redactor): boolean {
  if (typeof text !== "string") {
    return false;
  }
  const singleLine = text.replaceAll("\n", " ");
  return sanitize(singleLine, redactor) === singleLine;
}

/** Removes the details from a broker's validation error, because they may quote part or all of the payload. */
function stripPayload(message: string): string {
  return message
    .replace(/(schema validation failed: invalid number) '.*/is, "$1 (the payload must be a finite decimal number)")
    .replace(
      /(JSON Schema validation failed): .*/is,
      "$1 (configure the producer with this JSON Schema to get details before sending)",
    );
}
