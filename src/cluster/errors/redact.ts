import { isError } from "../../lib/cross-realm.ts";
import { printable } from "../../lib/safe-text.ts";
import { CallFailure, reworded } from "../../transport/call-failure.ts";
import { findCause, isConnectError } from "../../transport/error-causes.ts";

/** Redacts secrets from `text`. */
export type Hide = (text: string) => string;

/**
 * Makes a failure safe to expose in errors, events and logs. Only the status and message of a response are kept.
 * Response metadata and Connect errors are dropped, because a server or proxy may echo request headers in the metadata,
 * including the token.
 */
export function redact(failure: CallFailure, hide: Hide): CallFailure {
  return redactIn([failure], failure, hide);
}

/**
 * Redacts a failure and its causes. Errors thrown by user code may have non-string messages or cyclic causes, so
 * `outer` tracks the failures visited so far.
 */
function redactIn(outer: readonly CallFailure[], failure: CallFailure, hide: Hide): CallFailure {
  const message = clean(withoutPayload(String(failure.message)), hide);
  const cause = redactCause(outer, failure.cause, hide);
  return message === failure.message && cause === failure.cause && failure.metadata === undefined
    ? failure
    : reworded(failure, message, cause);
}

/** Returns the underlying runtime or user error, or `undefined` if there is none or it is not safe to expose. */
function redactCause(outer: readonly CallFailure[], cause: unknown, hide: Hide): unknown {
  const own = isConnectError(cause) ? findCause(cause, (one) => !isConnectError(one)) : cause;
  if (own instanceof CallFailure) {
    return outer.includes(own) ? undefined : redactIn([...outer, own], own, hide);
  }
  const dirty = (one: unknown) =>
    isConnectError(one) || one instanceof CallFailure || (isError(one) && !isClean(one.message, hide));
  return findCause(own, dirty) === undefined ? own : undefined;
}

function clean(text: string, hide: Hide): string {
  return printable(hide(text));
}

/**
 * Whether `text` is free of secrets and control characters. Newlines are allowed, since runtime errors contain them.
 */
function isClean(text: unknown, hide: Hide): boolean {
  if (typeof text !== "string") {
    return false;
  }
  const plain = text.replaceAll("\n", " ");
  return clean(plain, hide) === plain;
}

/** Removes the details from a broker's JSON validation error, because they may quote part or all of the payload. */
function withoutPayload(words: string): string {
  return words.replace(
    /(JSON Schema validation failed): .*/is,
    "$1 (configure the producer with this JSON Schema to get details before sending)",
  );
}
