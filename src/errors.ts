import { bunBuildHint } from "./lib/bun-build-hint.ts";
import { detailsOf, withDetails } from "./lib/error-details.ts";
import { safeText } from "./lib/safe-text.ts";
import { CallFailure } from "./transport/call-failure.ts";

/** Stable identifier of a failure. Branch on the code, not on the error message. */
export type DanubeErrorCode =
  /** The broker rejected the topic name. */
  | "INVALID_TOPIC"
  /** The topic's namespace does not exist. Brokers create topics automatically, but not namespaces. */
  | "NAMESPACE_NOT_FOUND"
  /** The topic does not exist, and the broker configuration or the options do not allow creating it. */
  | "TOPIC_NOT_FOUND"
  /** The topic exists with a different partition layout, or its name conflicts with another topic. */
  | "TOPIC_CONFLICT"
  /** The topic exists with a different dispatch strategy. */
  | "DISPATCH_MISMATCH"
  /** The schema subject or the requested version is not registered. */
  | "SCHEMA_NOT_FOUND"
  /** The topic is bound to a different schema subject, or the subject has a different type or definition. */
  | "SCHEMA_MISMATCH"
  /** The new schema version violates the subject's compatibility mode. */
  | "SCHEMA_INCOMPATIBLE"
  /** The message does not match the schema, or the registry rejected the schema definition as invalid. */
  | "SCHEMA_REJECTED"
  /** The topic has an exclusive producer, or exclusive access was requested while it has other producers. */
  | "EXCLUSIVE_PRODUCER"
  /** Another consumer has exclusive access to the subscription, or the operation requires that it has no consumers. */
  | "EXCLUSIVE_CONSUMER"
  /** The namespace's limit on producers per topic was reached. */
  | "PRODUCER_LIMIT"
  /** The namespace's limit on consumers or subscriptions was reached. */
  | "CONSUMER_LIMIT"
  /** The encoded message exceeds `maxMessageBytes` or the broker's size limit. */
  | "MESSAGE_TOO_LARGE"
  /**
   * A message handler failed. Reported when too many messages of a subscription have failed, in which case `cause` is
   * the last handler error. Also reported to a requester when the handler that received its request has failed.
   */
  | "HANDLER_FAILED"
  /** Credentials are missing, or the broker rejected them. */
  | "UNAUTHENTICATED"
  /** The credentials lack the required permission, or the runtime denied network access (Deno's `--allow-net`). */
  | "PERMISSION_DENIED"
  /** The operation timed out. `cause` is the last failure before the timeout, if any. */
  | "TIMEOUT"
  /** No broker was reachable, or the broker could not serve the request. */
  | "UNAVAILABLE"
  /**
   * The caller's `AbortSignal` was aborted, or the task that a request belongs to was canceled. Also reported when a
   * consumer writes a checkpoint for a message that it no longer holds.
   */
  | "CANCELED"
  /** The producer or client was closed. */
  | "CLOSED"
  /** The send queue is full, so the message was not queued. */
  | "QUEUE_FULL"
  /** The broker version or the imported entry point does not support the operation. */
  | "UNSUPPORTED"
  /** The server does not implement the Danube protocol, or does not support it over this transport. */
  | "PROTOCOL";

/**
 * Delivery state of a message after a failed `send`:
 *
 * - `"not-sent"`: no broker received the message.
 * - `"unknown"`: the message was in flight, and the broker may have accepted it.
 * - `"rejected"`: the broker responded and rejected the message.
 */
export type SendOutcome = "not-sent" | "unknown" | "rejected";

/** Options for the {@link DanubeError} constructor. */
export interface DanubeErrorOptions {
  /** The underlying error. */
  cause?: unknown;
  /** Whether a retry may succeed. Default: `true` for `TIMEOUT`, `UNAVAILABLE` and `QUEUE_FULL`, otherwise `false`. */
  retryable?: boolean | undefined;
  /** Delivery state of the message, for errors from `send`. */
  outcome?: SendOutcome | undefined;
}

// Lets two copies of the package in one application (npm and JSR, for example) recognize each other's errors.
const brand: symbol = Symbol.for("@danube-messaging/client/DanubeError");

/** Codes that are retryable by default. */
const retryableCodes: ReadonlySet<DanubeErrorCode> = new Set(["TIMEOUT", "UNAVAILABLE", "QUEUE_FULL"]);

/**
 * The error type for failed operations. Invalid arguments cause a `TypeError` instead.
 *
 * The output of `JSON.stringify` includes the error message, as well as the name and code of the cause. The message of
 * the cause is included only if the cause is a `DanubeError` or a {@link CallFailure}.
 *
 * @example
 * ```ts
 * try {
 *   await producer.send("hello");
 * } catch (error) {
 *   if (error instanceof DanubeError && error.code === "TIMEOUT" && error.outcome === "not-sent") {
 *     // Safe to retry without creating a duplicate.
 *   }
 * }
 * ```
 */
export class DanubeError extends Error {
  /** Always `"DanubeError"`. */
  override readonly name: string = "DanubeError";
  /** Stable identifier of the failure. */
  readonly code: DanubeErrorCode;
  /** Whether the failure is transient, so that retrying the same call may succeed. */
  readonly retryable: boolean;
  /** Delivery state of the message, for errors from `send`. */
  readonly outcome: SendOutcome | undefined;

  /** Creates an error. Use it in tests to simulate client failures. */
  constructor(code: DanubeErrorCode, message: string, options: DanubeErrorOptions = {}) {
    super(safeText(String(message)), options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = options.retryable ?? retryableCodes.has(code);
    this.outcome = options.outcome;
    Object.defineProperty(this, brand, { value: true });
  }

  static {
    // Keep toJSON out of the class type, so that applications can mock errors and subclasses can define their own.
    Object.defineProperty(DanubeError.prototype, "toJSON", { value: inJson, writable: true, configurable: true });
  }

  /** Makes `instanceof` recognize errors from other copies of this package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // Subclasses keep the default behavior; only the base class recognizes other copies of itself.
    // biome-ignore-start lint/complexity/noThisInStatic: `this` is the right operand of instanceof
    if (this !== DanubeError) {
      return Function.prototype[Symbol.hasInstance].call(this, value);
    }
    // biome-ignore-end lint/complexity/noThisInStatic: `this` is the right operand of instanceof
    return isDanubeError(value);
  }
}

/** Implements `toJSON`, adding the non-enumerable message and a summary of the cause. */
function inJson(this: DanubeError): object {
  const { name, code, message, cause } = this;
  return Object.assign({ name, code, message }, this, cause !== undefined && { cause: inShort(cause) });
}

/** Summarizes a cause for JSON. Omits third-party error messages, which may contain secrets from a token function. */
function inShort(cause: unknown): object {
  try {
    const { name, code, message } = Object(cause) as Record<string, unknown>;
    return {
      ...(typeof name === "string" && { name }),
      ...(typeof code === "string" && { code }),
      ...((isDanubeError(cause) || cause instanceof CallFailure) && { message }),
    };
  } catch {
    // A getter on the cause threw.
    return {};
  }
}

/**
 * Returns whether `value` is a {@link DanubeError}, including one from another copy of this package.
 *
 * @example
 * ```ts
 * if (isDanubeError(error) && error.code === "QUEUE_FULL") {
 *   await producer.ready();
 * }
 * ```
 */
export function isDanubeError(value: unknown): value is DanubeError {
  try {
    return typeof value === "object" && value !== null && (value as Record<symbol, unknown>)[brand] === true;
  } catch {
    // Anything can be thrown, even a proxy whose traps throw.
    return false;
  }
}

/** Returns a copy of `error` with the given outcome. */
export function withOutcome(error: DanubeError, outcome: SendOutcome): DanubeError {
  const { code, message, cause, retryable } = error;
  return withDetails(new DanubeError(code, message, { cause, retryable, outcome }), detailsOf(error));
}

/** Creates the error for a call on a closed object. */
export function closedError(what: string): DanubeError {
  return new DanubeError("CLOSED", `${what} is closed`);
}

/** Creates the error for a missing topic that the operation cannot create. */
export function topicNotFound(topic: string): DanubeError {
  return withDetails(new DanubeError("TOPIC_NOT_FOUND", `${topic} does not exist`), { isTopicMissing: true });
}

/** Creates the error for a feature that the publish-only entry points lack. */
export function inFullEntries(name: string): DanubeError {
  return new DanubeError(
    "UNSUPPORTED",
    `${name} is not available in this entry point; import from @danube-messaging/client/web/full or @danube-messaging/client/edge/full${bunBuildHint}`,
  );
}
