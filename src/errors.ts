import { checkArguments, directCall } from "./lib/arguments.ts";
import { bunBuildHint } from "./lib/bun-build-hint.ts";
import { detailsOf, withDetails } from "./lib/error-details.ts";
import { sanitizeText } from "./lib/safe-text.ts";
import { CallFailure } from "./transport/call-failure.ts";

/** Stable identifier of a failure. Branch on the code, not on the error message. */
export type DanubeErrorCode =
  /** The broker rejected the topic name. */
  | "INVALID_TOPIC"
  /** The topic's namespace does not exist. Brokers create topics automatically, but not namespaces. */
  | "NAMESPACE_NOT_FOUND"
  /** The topic does not exist. The broker configuration or the client options prevent its automatic creation. */
  | "TOPIC_NOT_FOUND"
  /** The topic exists with a different partition layout, or its name conflicts with another topic. */
  | "TOPIC_CONFLICT"
  /** The topic exists with a different dispatch strategy. */
  | "DISPATCH_MISMATCH"
  /** The schema subject or the requested version is not registered. */
  | "SCHEMA_NOT_FOUND"
  /**
   * The topic is bound to a different schema subject. Also reported when the subject is registered with a different
   * schema type or definition.
   */
  | "SCHEMA_MISMATCH"
  /** The new schema version violates the subject's compatibility mode. */
  | "SCHEMA_INCOMPATIBLE"
  /** The message does not match the schema, or the registry rejected the schema definition as invalid. */
  | "SCHEMA_REJECTED"
  /**
   * The topic already has an exclusive producer. Also reported when a producer requests exclusive access to a topic
   * that has other producers.
   */
  | "EXCLUSIVE_PRODUCER"
  /**
   * Another consumer has exclusive access to the subscription. Also reported when a connected consumer prevents an
   * operation on the subscription.
   */
  | "EXCLUSIVE_CONSUMER"
  /** The namespace's limit on producers per topic was reached. */
  | "PRODUCER_LIMIT"
  /** The namespace's limit on consumers or subscriptions was reached. */
  | "CONSUMER_LIMIT"
  /** The encoded message exceeds `maxMessageBytes` or the broker's size limit. */
  | "MESSAGE_TOO_LARGE"
  /**
   * A message handler failed. This code is used in these cases:
   *
   * - The handler failed on a single message. The `handler-failed` event contains the error.
   * - Too many messages of a subscription have failed. `cause` is the last handler error.
   * - The handler for a request failed. The requester receives the error's name and code, or the reason given to `nack`.
   */
  | "HANDLER_FAILED"
  /** Credentials are missing, the broker rejected them, or the token function failed until the call timed out. */
  | "UNAUTHENTICATED"
  /**
   * The credentials lack the required permission. Also reported when the runtime denies network access, as Deno does
   * without `--allow-net`.
   */
  | "PERMISSION_DENIED"
  /** The operation timed out. `cause` is the last failure before the timeout, if any. */
  | "TIMEOUT"
  /** No broker was reachable, or the broker could not serve the request. */
  | "UNAVAILABLE"
  /**
   * The operation was canceled for one of these reasons:
   *
   * - The caller's `AbortSignal` was aborted.
   * - The request belongs to a task that was canceled.
   * - A consumer tried to write a checkpoint for a message that is no longer assigned to it.
   */
  | "CANCELED"
  /** The producer or client was closed. */
  | "CLOSED"
  /** The send queue is full, so the message was not queued. */
  | "QUEUE_FULL"
  /** The broker version or the imported entry point does not support the operation. */
  | "UNSUPPORTED"
  /** The server does not support the Danube protocol over the selected transport. */
  | "PROTOCOL";

/**
 * Delivery state of a message after a failed `send`:
 *
 * - `"not-sent"`: the message did not reach a broker that serves its topic.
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
  /** Delivery state of the message. Applies only to errors from `send`. */
  outcome?: SendOutcome | undefined;
}

// Lets two copies of the package in one application (npm and JSR, for example) recognize each other's errors.
const brand: symbol = Symbol.for("@danube-messaging/client/DanubeError");

/** Codes that are retryable by default. */
const retryableCodes: ReadonlySet<DanubeErrorCode> = new Set(["TIMEOUT", "UNAVAILABLE", "QUEUE_FULL"]);

/**
 * The error type for failed operations. Invalid arguments cause a `TypeError` instead.
 *
 * `JSON.stringify` includes the error message in its output. It also includes the name and code of the cause. The
 * message of the cause is included only if the cause is a `DanubeError` or a {@link CallFailure}.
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
  static {
    // The NestJS package can import only the public API, and every entry point exports this class.
    Object.defineProperty(DanubeError, Symbol.for("@danube-messaging/client/check-arguments"), {
      value: (form: string, count: number, args: IArguments) => checkArguments(form, count, args, directCall),
    });
  }

  /** Always `"DanubeError"`. */
  override readonly name: string = "DanubeError";
  /** Stable identifier of the failure. */
  readonly code: DanubeErrorCode;
  /** Whether the failure is transient. If `true`, retrying the same call may succeed. */
  readonly retryable: boolean;
  /** Delivery state of the message. Set only on errors from `send`. */
  readonly outcome: SendOutcome | undefined;

  /** Creates a `DanubeError`. Use this constructor in tests to simulate client failures. */
  constructor(code: DanubeErrorCode, message: string, options: DanubeErrorOptions = {}) {
    // Unknown keys are accepted, so that a catch block can pass another error as the options.
    super(sanitizeText(String(message)), options.cause === undefined ? undefined : { cause: options.cause });
    checkArguments("DanubeError(code, message, options)", 3, arguments);
    this.code = code;
    this.retryable = options.retryable ?? retryableCodes.has(code);
    this.outcome = options.outcome;
    Object.defineProperty(this, brand, { value: true });
  }

  /** Returns the error's properties for `JSON.stringify`, including its message and a summary of its cause. */
  toJSON(): object {
    const { name, code, message, cause } = this;
    return Object.assign({ name, code, message }, this, cause !== undefined && { cause: summarizeCause(cause) });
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

/** Summarizes a cause for JSON. Omits third-party error messages, which may contain secrets from a token function. */
function summarizeCause(cause: unknown): object {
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
 * Returns whether `value` is a {@link DanubeError}. Also recognizes errors from other copies of this package.
 *
 * @example
 * ```ts
 * if (isDanubeError(error) && error.code === "QUEUE_FULL") {
 *   await producer.ready();
 * }
 * ```
 */
export function isDanubeError(value: unknown): value is DanubeError {
  checkArguments("isDanubeError(value)", 1, arguments);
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
export function closedError(resource: string): DanubeError {
  return new DanubeError("CLOSED", `${resource} is closed`);
}

/** Creates the error for a missing topic that the operation cannot create. */
export function topicNotFound(topic: string): DanubeError {
  return withDetails(new DanubeError("TOPIC_NOT_FOUND", `${topic} does not exist`), { isTopicMissing: true });
}

/** Creates the error for a feature that the publish-only entry points lack. */
export function fullEntryRequiredError(name: string): DanubeError {
  return new DanubeError(
    "UNSUPPORTED",
    `${name} is not available in this entry point; import from @danube-messaging/client/web/full or @danube-messaging/client/edge/full${bunBuildHint}`,
  );
}
